package io.github.serfhandler.config.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Fixtures;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.config.ConfigIndex;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.Replica;
import io.github.serfhandler.config.Trust;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateValidator;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.publish.Publisher;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.exec.SocketStore;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.gossip.PeerMessages;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.testing.Budgets;
import io.github.serfhandler.testing.RecordingLog;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.util.MetricSink;
import java.lang.ref.WeakReference;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the message queue of {@code ConfigSync}. The clock is manual, so no periodic work is
 * repeated.
 */
class ConfigSyncTest {
  /** Capacity of the queue in {@code ConfigSync}. */
  private static final int MAX_QUEUE = 4096;

  private static final byte[] INVALID_DIGEST = {};

  @TempDir Path confDir;
  private final FakeAgent agent = FakeAgent.start();
  private final SerfClient client =
      SerfClient.open(SerfClientOptions.builder().address(agent.address()).build());
  private final AtomicLong now = new AtomicLong();
  private final RecordingLog log = new RecordingLog();
  private LocalReplica replica;
  private ConfigSync sync;

  @BeforeEach
  void start() {
    Clock clock = Clock.systemUTC();
    FileStore files = new FileStore(clock, notice -> {});
    LocalStore store = new LocalStore(confDir, files, clock, 1, notice -> {});
    replica = new LocalReplica(store, Trust.EVERYONE, UpdateValidator.ACCEPT_ALL);
    SyncSettings settings =
        new SyncSettings(
            Duration.ofMinutes(1), Publisher.Limits.DEFAULT, Optional.empty(), Optional.empty());
    sync =
        new ConfigSync(
            new Scheduler(Clock.systemUTC(), now::get),
            settings,
            new PeerPort(new SocketStore()),
            replica,
            new ConfigIndex(replica.store().facade(), Clock.systemUTC()),
            client,
            Budgets.unlimited(),
            PeerMessages.none(),
            () -> false,
            () -> false,
            files,
            confDir,
            log);
    subscribe("shop");
  }

  private void subscribe(String product) {
    ProductSubscription one = ProductSubscription.of(List.of(product), List.of());
    Catalog catalog =
        Catalog.of(List.of(Fixtures.member("n2", MemberStatus.ALIVE, "products=shop:other")));
    Snapshot snapshot = new Snapshot("n1", catalog, catalog.view(one), Map.of(), Map.of(), one);
    sync.passed(
        new PassResult(snapshot, List.of(), List.of(), List.of(), List.of(), Optional.empty()));
    awaitProduct(product);
  }

  @AfterEach
  void stop() {
    sync.close();
    client.close();
    agent.close();
  }

  /** Waits until the files of a product have been read. */
  private void awaitProduct(String product) {
    await()
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofMillis(1))
        .until(() -> products().contains(product));
  }

  /** Returns the products that this node compares with others. */
  private Set<String> products() {
    Set<String> found = new HashSet<>();
    MetricSink sink =
        new MetricSink() {
          @Override
          public void gauge(String name, String help, double value, String... labels) {
            if (labels.length > 0) {
              found.add(labels[1]);
            }
          }

          @Override
          public void counter(String name, String help, long value, String... labels) {
            throw new AssertionError(name);
          }
        };
    sync.collect(sink);
    return found;
  }

  @Test
  void handlesAllMessagesOfAFullQueue() throws Exception {
    Update first = PeerNode.update("first", 1, 1);
    Update last = PeerNode.update("last", 1, 1);
    CountDownLatch busy = new CountDownLatch(1);
    CountDownLatch full = new CountDownLatch(1);
    CountDownLatch done = new CountDownLatch(1);
    replica.addListener(
        new Replica.Listener() {
          @Override
          public void changed(Key key, Version version) {
            if (key.equals(last.key())) {
              done.countDown();
              return;
            }
            busy.countDown();
            try {
              full.await();
            } catch (InterruptedException e) {
              throw new AssertionError(e);
            }
          }
        });
    store(first);
    // By this point the replica has also notified ConfigSync, which occupies one queue slot.
    busy.await();
    for (int i = 0; i < MAX_QUEUE - 2; i++) {
      sync.digestReceived(INVALID_DIGEST);
    }
    store(last);
    full.countDown();
    await().until(() -> done.getCount() == 0);
  }

  /**
   * A program may have read the edited file, and would keep using that content unless it is
   * notified.
   */
  @Test
  void reportsAnEditThatWasUndoneBeforeTheNextLook() throws Exception {
    BlockingQueue<String> seen = new LinkedBlockingQueue<>();
    replica.addListener(
        new Replica.Listener() {
          @Override
          public void edited(Key key) {
            seen.add("edited " + key.name());
          }

          @Override
          public void changed(Key key, Version version) {
            seen.add(key.name() + " " + version.number());
          }
        });
    assertThat(replica.store().apply(PeerNode.update("db", 1, 1), "test").changed()).isTrue();
    look(seen, 1);
    Path file = confDir.resolve("shop/db.json");
    byte[] published = Files.readAllBytes(file);
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-r-----"));
    look(seen, 2);
    Files.writeString(file, "{}");
    Files.write(file, published);
    look(seen, 3);
    look(seen, 4);
    assertThat(seen)
        .containsExactly("db 1", "look 1", "look 2", "look 3", "edited db", "db 1", "look 4");
  }

  /**
   * Changes a key as another process would, and waits until {@code ConfigSync} has rescanned the
   * directories.
   */
  private void look(BlockingQueue<String> seen, int number) throws InterruptedException {
    Update update = PeerNode.update("look", number, number);
    assertThat(replica.store().apply(update, "test").changed()).isTrue();
    now.addAndGet(Duration.ofSeconds(6).toNanos());
    sync.productAdded();
    await().until(() -> seen.contains("look " + number));
  }

  @Test
  void sendsWhatIsDueWhileChangesKeepComing() throws Exception {
    CompletableFuture<Boolean> hasSent = new CompletableFuture<>();
    replica.addListener(
        new Replica.Listener() {
          private int changes;

          @Override
          public void changed(Key key, Version version) {
            if (++changes == 3) { // The first changes may come from the index instead of the queue.
              sync.send(key);
            }
            if (changes == 20) {
              hasSent.complete(agent.requests("event").toString().contains("config_updated"));
            } else {
              now.addAndGet(changes < 3 ? 0 : Duration.ofSeconds(1).toNanos());
              store(PeerNode.update("key" + changes, 1, 1));
            }
          }
        });
    store(PeerNode.update("first", 1, 1));
    assertThat(hasSent.get(2, TimeUnit.MINUTES)).isTrue();
  }

  /** Stores and reports an update. The index may notice the file first, so add listeners before. */
  private void store(Update update) {
    try {
      assertThat(replica.store().apply(update, "test").changed()).isTrue();
    } catch (InterruptedException e) {
      throw new AssertionError(e);
    }
    sync.changed(update.key(), update.version());
  }

  @Test
  void reportsAVersionThatIsTooLongForGossipWithoutThePeerPort() throws Exception {
    Update large = PeerNode.update("large", 1, 5_000);
    assertThat(replica.store().applyAll(List.of(large), "test")).hasSize(1);
    await()
        .untilAsserted(() -> {
          sync.send(large.key());
          now.addAndGet(Duration.ofSeconds(4).toNanos());
          assertThat(log.visibleLines())
              .filteredOn(line -> line.contains("cannot send a version to a node that lacks it"))
              .singleElement()
              .asString()
              .contains("shop/large", "peer.listen");
          assertThat(sync.problems()).asString().contains("shop/large", "peer.listen");
        });
  }

  @Test
  void continuesAfterAMessageThatFails() throws Exception {
    Update bad = PeerNode.update("bad", 1, 1);
    Update good = PeerNode.update("good", 1, 1);
    BlockingQueue<Key> changed = new LinkedBlockingQueue<>();
    replica.addListener(
        new Replica.Listener() {
          @Override
          public void changed(Key key, Version version) {
            changed.add(key);
            if (key.equals(bad.key())) {
              throw new IllegalArgumentException("port out of range:-2");
            }
          }
        });
    store(bad);
    assertThat(changed.take()).isEqualTo(bad.key());
    store(good);
    assertThat(changed.take()).isEqualTo(good.key());
    assertThat(log.visibleLines())
        .singleElement()
        .asString()
        .contains("the next anti-entropy round retries the work");
  }

  /** Other cluster members can send digests faster than this node can process them. */
  @Test
  void dropsDigestsThatNeedTooMuchMemory() throws Exception {
    Update first = PeerNode.update("first", 1, 1);
    CountDownLatch busy = new CountDownLatch(1);
    CountDownLatch sent = new CountDownLatch(1);
    replica.addListener(
        new Replica.Listener() {
          @Override
          public void changed(Key key, Version version) {
            busy.countDown();
            try {
              sent.await();
            } catch (InterruptedException e) {
              throw new AssertionError(e);
            }
          }
        });
    store(first);
    busy.await();
    List<WeakReference<byte[]>> digests = new ArrayList<>();
    for (int i = 0; i < 100; i++) {
      byte[] digest = new byte[100_000];
      digests.add(new WeakReference<>(digest));
      sync.digestReceived(digest);
    }
    await()
        .until(() -> {
          System.gc();
          return digests.stream().filter(digest -> digest.get() != null).count() <= 21;
        });
    sent.countDown();
  }

  /**
   * The history file was written but the configuration file was not, for example because the disk
   * was full.
   */
  @Test
  void reportsAChangeOnceItsFileIsWritten() throws Exception {
    Update update = Update.of(new Key("unwatched", "first"), 1, JsonObject.EMPTY);
    Update other = PeerNode.update("other", 1, 1);
    assertThat(replica.store().apply(update, "test").changed()).isTrue();
    Path product = confDir.resolve("unwatched");
    Files.delete(product.resolve("first.json"));
    Files.delete(product);
    Files.createFile(product); // A regular file in place of the directory makes the write fail.
    replica.keep("unwatched");
    awaitProduct("unwatched");
    BlockingQueue<Key> changed = new LinkedBlockingQueue<>();
    replica.addListener(
        new Replica.Listener() {
          @Override
          public void changed(Key key, Version version) {
            changed.add(key);
          }
        });
    sync.changed(update.key(), update.version());
    store(other);
    assertThat(changed.take()).isEqualTo(other.key());
    Files.delete(product);
    Files.createDirectory(product);
    sync.changed(update.key(), update.version());
    assertThat(changed.take()).isEqualTo(update.key());
    assertThat(product.resolve("first.json")).exists();
  }

  /** Advances the clock and wakes the {@code ConfigSync} thread. Always returns false. */
  private boolean later(Duration time) {
    now.addAndGet(time.toNanos());
    sync.digestReceived(INVALID_DIGEST); // Wakes the thread.
    return false;
  }

  @Test
  void sharesAProductThatTheNodeHasLeftUntilItsFilesAreRemoved() throws Exception {
    Update update = PeerNode.update("first", 1, 1);
    assertThat(replica.apply(update, "test").changed()).isTrue();
    BlockingQueue<Key> removed = new LinkedBlockingQueue<>();
    replica.addListener(
        new Replica.Listener() {
          @Override
          public void removed(Key key) {
            removed.add(key);
          }
        });
    Path subscribed = confDir.resolve(StateFile.FOLDER).resolve("subscribed.json");
    await().until(() -> Files.exists(subscribed) || later(Duration.ofSeconds(5)));
    subscribe("other");
    assertThat(products()).containsExactlyInAnyOrder("shop", "other");
    assertThat(removed).isEmpty();
    await().until(() -> !products().contains("shop") || later(UnsubscribedProducts.REMOVAL_DELAY));
    assertThat(removed.take()).isEqualTo(update.key());
  }

  @Test
  @Tag("slow")
  void readsTheFilesOfANewProductWhileMessagesArrive() {
    Update other = Update.ofDeletion(new Key("other", "key"), 1);
    // Repeat many times, because a request is lost only if two threads write at the same moment.
    for (int i = 0; i < 200; i++) {
      for (int n = 0; n < MAX_QUEUE - 100; n++) {
        if (n == 500) {
          replica.keep("product" + i);
        }
        sync.received(other.key(), other.version());
      }
      awaitProduct("product" + i);
    }
  }

  @Test
  void logsOnceWhatSomebodyHasDoneToAFile() throws Exception {
    BlockingQueue<String> seen = new LinkedBlockingQueue<>();
    replica.addListener(
        new Replica.Listener() {
          @Override
          public void changed(Key key, Version version) {
            seen.add(key.name() + " " + version.number());
          }
        });
    assertThat(replica.store().apply(PeerNode.update("db", 1, 1), "test").changed()).isTrue();
    look(seen, 1);
    Files.writeString(confDir.resolve("shop/db.json"), "{");
    Files.writeString(confDir.resolve("shop/hand.json"), "{\"_version\":1}");
    for (int number = 2; number <= 4; number++) {
      look(seen, number);
    }
    assertThat(log.lines())
        .filteredOn(line -> line.contains("shop/db.json"))
        .singleElement()
        .asString()
        .startsWith("WARNING shop/db.json is no longer valid configuration")
        .contains("serf-handler config restore shop db");
    assertThat(log.lines())
        .containsOnlyOnce(
            "INFO shop/hand.json was not published; the file is kept until the key is published");
  }
}
