package io.github.serfhandler.config.sync;

import static io.github.serfhandler.config.sync.PeerNode.update;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.config.Announcement;
import io.github.serfhandler.config.Authorship;
import io.github.serfhandler.config.ChangeSet;
import io.github.serfhandler.config.ChangeSetId;
import io.github.serfhandler.config.ConfigStatus;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.KeyChange;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateValidator;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.publish.SetAnnouncement;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.schedule.Scheduler;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests nodes that fetch from each other, with real directories and connections. */
class PeerFetcherTest {
  @TempDir Path temp;

  private PeerNode node(String name, UpdateValidator validator) {
    return new PeerNode(temp.resolve(name), validator);
  }

  private static Announcement announcement(Update update) {
    long size = update.content().orElseThrow().canonical().length;
    return new Announcement(
        update.key(), update.version(), size, Optional.empty(), "node0", Authorship.UNKNOWN);
  }

  @Test
  @Tag("slow")
  void pullsAllNewerVersions() throws Exception {
    PeerNode a = node("a", UpdateValidator.ACCEPT_ALL);
    PeerNode b = node("b", UpdateValidator.ACCEPT_ALL);
    Update[] many = new Update[400];
    for (int i = 0; i < many.length; i++) {
      many[i] = update("key" + i, 1, 10);
    }
    a.store(many);
    a.store(update("large", 1, 300_000), update("longest", 1, 1_000_000), update("gone", 1, 1));
    a.store(
        Update.ofDeletion(new Key("shop", "gone"), 2), update("key0", 2, 1), update("key1", 5, 1));
    b.store(update("gone", 1, 1), update("key1", 6, 1));
    try (PeerServer server = a.serve();
        PeerFetcher fetcher = b.fetcher(server)) {
      fetcher.pull("shop", "node0");
      await().until(() -> !b.log.lines().isEmpty());
      assertThat(b.log.lines())
          .containsExactly("INFO shop compared with node0: 403 keys, 402 fetched");
      assertThat(b.versions())
          .hasSize(many.length + 3)
          .contains("key0 version 2", "key1 version 6", "gone version 2 (deleted)");
    }
  }

  private static SetAnnouncement publishSet(PeerNode node, String... keys)
      throws InterruptedException {
    try (ChangeSet set = new ChangeSet(node.replica.store())) {
      Stream.of(keys).forEach(key -> set.add(update(key, 1, 1)));
      ChangeSetId id = node.replica.publish(set, "publish").id().orElseThrow();
      node.refresh();
      return new SetAnnouncement("shop", id, "node0");
    }
  }

  private static void fetch(PeerFetcher fetcher, PeerNode node, SetAnnouncement set) {
    fetcher.fetch(set);
    await().until(() -> node.log.lines().toString().contains("fetched " + set.set()));
  }

  @Test
  void aNodeThatReturnsGetsASetTogetherWithThoseThatItHasMissed() throws Exception {
    PeerNode a = node("a", UpdateValidator.ACCEPT_ALL);
    PeerNode b = node("b", UpdateValidator.ACCEPT_ALL);
    List<Integer> changes = new CopyOnWriteArrayList<>();
    b.replica.addListener(
        new KeyChange.Listener() {
          @Override
          public void changed(Key key, Version version) {
            changes.add(1);
          }

          @Override
          public void changedTogether(List<KeyChange> set) {
            changes.add(set.size());
          }
        });
    publishSet(a, "missed1", "missed2");
    try (PeerServer server = a.serve();
        PeerFetcher fetcher = b.fetcher(server)) {
      fetch(fetcher, b, publishSet(a, "first1", "first2"));
      fetch(fetcher, b, publishSet(a, "second1", "second2"));
    }
    assertThat(changes).containsExactly(4, 2);
    assertThat(b.log.lines()).filteredOn(line -> line.contains("compared")).hasSize(1);
  }

  @Test
  void aSeriesOfPullsListsOnlyRecentKeysUntilOneFindsNothing() throws Exception {
    PeerNode a = node("a", UpdateValidator.ACCEPT_ALL);
    PeerNode b = node("b", UpdateValidator.ACCEPT_ALL);
    Clock past = Clock.offset(Clock.systemUTC(), Duration.ofHours(-1));
    FileStore files = new FileStore(past, notice -> {});
    LocalStore earlier = new LocalStore(temp.resolve("a"), files, past, 1, notice -> {});
    var unused = earlier.apply(update("first", 1, 1), "test");
    a.refresh();
    try (PeerServer server = a.serve()) {
      Puller puller =
          new Puller(Scheduler.SYSTEM, b.replica, b.keys, new PeerClient(PeerNode.SECRET), b.log);
      assertThat(pull(puller, server, b)).containsExactly("first version 1");

      unused = earlier.apply(update("missed", 1, 1), "test");
      a.store(update("recent", 1, 1));
      assertThat(pull(puller, server, b)).containsExactly("first version 1", "recent version 1");
      assertThat(pull(puller, server, b)).hasSize(2);
      assertThat(pull(puller, server, b)).contains("missed version 1");
    }
  }

  private static List<String> pull(Puller puller, PeerServer from, PeerNode to)
      throws InterruptedException {
    try (Puller.Transfer transfer = puller.from("node0", from.address(), "shop")) {
      transfer.all(/* mayContinue= */ true, hasAll -> {});
    }
    return to.versions();
  }

  @Test
  void writesWaitForAPullThatIsReceiving() throws Exception {
    CountDownLatch checking = new CountDownLatch(1);
    CountDownLatch released = new CountDownLatch(1);
    PeerNode a = node("a", UpdateValidator.ACCEPT_ALL);
    PeerNode b =
        node(
            "b",
            update -> {
              checking.countDown();
              released.await();
              return Optional.empty();
            });
    a.store(update("db", 3, 1));
    try (PeerServer server = a.serve();
        PeerFetcher fetcher = b.fetcher(server)) {
      assertThat(fetcher.awaitPulls(System.nanoTime())).isTrue();
      fetcher.pull("shop", "node0");
      checking.await();
      assertThat(fetcher.awaitPulls(System.nanoTime())).isFalse();

      released.countDown();
      assertThat(fetcher.awaitPulls(System.nanoTime() + TimeUnit.MINUTES.toNanos(1))).isTrue();
      assertThat(b.versions()).containsExactly("db version 3");
    }
  }

  @Test
  void pullsTheOrderOfTheMembers() throws Exception {
    Key key = new Key("shop", "routes");
    JsonObject written = JsonValue.parse("{\"/login\":1,\"/*\":2}").asObject();
    PeerNode a = node("a", UpdateValidator.ACCEPT_ALL);
    PeerNode b = node("b", UpdateValidator.ACCEPT_ALL);
    a.store(Update.of(key, 1, written));
    // A node that runs an earlier release would have sent the fields sorted.
    b.store(Update.of(key, 1, written.sorted()));
    try (PeerServer server = a.serve();
        PeerFetcher fetcher = b.fetcher(server)) {
      fetcher.pull("shop", "node0");
      await().until(() -> !b.log.lines().isEmpty());
      assertThat(b.log.lines()).containsExactly("INFO shop compared with node0: 1 keys, 1 fetched");
      assertThat(b.replica.newest(key).orElseThrow().content().orElseThrow().compact())
          .isEqualTo("{\"/login\":1,\"/*\":2}");
    }
  }

  @Test
  void asksAnotherNodeIfAnAnnouncedVersionIsNotReceived() throws Exception {
    Update large = update("db", 3, 300_000);
    AtomicInteger attempts = new AtomicInteger();
    PeerNode a = node("a", UpdateValidator.ACCEPT_ALL);
    PeerNode b =
        node(
            "b",
            update -> {
              if (attempts.incrementAndGet() == 1) {
                throw new StoreException(
                    "cannot write", Path.of("db.json"), new IOException("no space left"));
              }
              return Optional.empty();
            });
    a.store(large);
    try (PeerServer server = a.serve();
        PeerServer empty = node("c", UpdateValidator.ACCEPT_ALL).serve();
        PeerFetcher fetcher = b.fetcher(server, empty, server)) {
      fetcher.fetch(announcement(large));
      await().until(() -> b.versions().equals(List.of("db version 3")));
      assertThat(attempts).hasValue(2);
      assertThat(b.log.visibleLines()).singleElement().asString().contains("no space left");
    }
  }

  @Test
  void fetchesWhatIsOfferedBeforeItIsPublished() throws Exception {
    Update next = update("db", 2, 900_000);
    PeerNode a = node("a", UpdateValidator.ACCEPT_ALL);
    PeerNode b = node("b", UpdateValidator.ACCEPT_ALL);
    a.store(update("db", 1, 1));
    a.replica.store().offer(next);
    BlockingQueue<String> problems = new LinkedBlockingQueue<>();
    try (PeerServer server = a.serve();
        PeerFetcher fetcher = b.fetcher(server)) {
      fetcher.fetchOffered(next.key(), next.version(), "node0", problems::add);
      await()
          .until(
              () -> b.replica.store().content(next.key(), next.version()), next.content()::equals);
      assertThat(a.versions()).containsExactly("db version 1");
      assertThat(b.versions()).isEmpty();

      Version other = update("db", 2, 1).version();
      fetcher.fetchOffered(next.key(), other, "node0", problems::add);
      assertThat(problems.poll(60, TimeUnit.SECONDS))
          .contains("the peer no longer offers shop/db version 2");
      fetcher.fetchOffered(next.key(), other, "node7", problems::add);
      assertThat(problems.poll(60, TimeUnit.SECONDS))
          .isEqualTo("node7 has no peer port that this node can reach");
      a.replica.store().withdraw(next.key());
      assertThat(a.replica.store().content(next.key(), next.version())).isEmpty();
    }
  }

  @Test
  void fetchesARejectedVersionOnce() throws Exception {
    AtomicInteger attempts = new AtomicInteger();
    PeerNode a = node("a", UpdateValidator.ACCEPT_ALL);
    PeerNode b =
        node(
            "b",
            update -> {
              attempts.incrementAndGet();
              return Optional.of("/port: type");
            });
    a.store(update("db", 3, 1));
    try (PeerServer server = a.serve();
        PeerFetcher fetcher = b.fetcher(server)) {
      for (int i = 1; i <= 3; i++) {
        int pulls = i;
        fetcher.pull("shop", "node0");
        await()
            .until(() -> b.log.lines().stream().filter(l -> l.contains("comp")).count() == pulls);
      }
      fetcher.fetch(announcement(update("db", 3, 1)));
      assertThat(attempts).hasValue(1);
      assertThat(b.log.visibleLines()).hasSize(2).first().asString().contains("/port: type");
    }
  }

  @Test
  void fetchesFromAnotherProcessOfTheSameNode() {
    PeerNode a = node("a", UpdateValidator.ACCEPT_ALL);
    try (PeerServer server = a.serve();
        PeerFetcher fetcher = a.fetcher()) {
      int port = server.address().getPort();
      fetcher.members(List.of(PeerNode.member("self", "" + port)), "self", "" + port);
      assertThat(fetcher.canPull("self")).isFalse();
      fetcher.members(List.of(PeerNode.member("self", "" + port)), "self", "1");
      assertThat(fetcher.canPull("self")).isTrue();
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "0",
        "65536",
        "-1",
        "x",
        "80 ",
        "\u0661",
        "99999999999",
        "localhost:80",
        "10.1.2:80",
        "127.0.0.2:80",
        "10.1.2.3:80",
        "[2001:db8::1]:80",
        "[fe80::1]:80",
        "0.0.0.0:80"
      })
  void doesNotConnectToAnotherMachine(String tag) {
    assertThat(PeerFetcher.address(PeerNode.member("a", tag))).isNull();
  }

  @Test
  void acceptsTheEndpointAsNodesOfTheFirstFormatWriteIt() {
    for (String tag : new String[] {"7947", "127.0.0.1:7947"}) {
      assertThat(PeerFetcher.address(PeerNode.member("a", tag)))
          .isEqualTo(new InetSocketAddress("127.0.0.1", 7947));
    }
  }

  private static boolean isFetching(PeerNode node) throws InterruptedException {
    return node.replica
        .status("shop/db", Set.of("shop"))
        .map(status -> ConfigStatus.parse(status.payload()))
        .flatMap(ConfigStatus::key)
        .filter(ConfigStatus.KeyStatus::isFetching)
        .isPresent();
  }

  @Test
  void reportsAFetchAndRepeatsItIfThePublisherDropsTheConnection() throws Exception {
    Update large = update("db", 3, 100_000);
    PeerNode a = node("a", UpdateValidator.ACCEPT_ALL);
    PeerNode b = node("b", UpdateValidator.ACCEPT_ALL);
    a.store(large);
    try (ServerSocket overloaded = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
        PeerServer server = a.serve();
        PeerFetcher fetcher = b.fetcher()) {
      fetcher.members(
          List.of(PeerNode.member("node0", "" + overloaded.getLocalPort())), "self", "");
      fetcher.fetch(announcement(large));
      try (var connection = overloaded.accept()) {
        assertThat(isFetching(b)).isTrue();
        assertThat(b.replica.rejections()).as("a fetch is not a problem").isEmpty();
        fetcher.members(
            List.of(PeerNode.member("node0", "" + server.address().getPort())), "self", "");
        connection.shutdownOutput();
        await().until(() -> !isFetching(b));
      }
      assertThat(b.versions()).containsExactly("db version 3");
      assertThat(b.log.visibleLines()).isEmpty();
    }
  }
}
