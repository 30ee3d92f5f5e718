package io.github.serfhandler.config.sync;

import static io.github.serfhandler.config.sync.PeerNode.update;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.StagedVersion;
import io.github.serfhandler.config.StoredSignatures;
import io.github.serfhandler.config.Trust;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateValidator;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.config.sync.Resigner.Finding;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the replacement of signatures, with real directories and connections. */
class ResignerTest {
  private static final SigningKey.Pair OLD = SigningKey.generate("old");
  private static final SigningKey.Pair NEW = SigningKey.generate("new");
  private static final Trust BOTH = Trust.of(List.of(OLD.publicKey(), NEW.publicKey()));
  private static final Key DB = new Key("shop", "db");

  @TempDir Path temp;
  private final Map<String, InetSocketAddress> ports = new HashMap<>();
  private final List<PeerServer> servers = new ArrayList<>();

  @AfterEach
  void stop() {
    servers.forEach(PeerServer::close);
  }

  private PeerNode node(String name, Trust trust, Update... updates) throws InterruptedException {
    PeerNode node = new PeerNode(temp.resolve(name), UpdateValidator.ACCEPT_ALL, trust);
    node.store(updates);
    PeerServer server = node.serve();
    server.routeSignatures(
        SignatureExchange.responder(
            node.replica, Optional.empty(), () -> !name.equals("starting")));
    servers.add(server);
    ports.put(name, server.address());
    return node;
  }

  private static SigningKey key(SigningKey.Pair pair) {
    return SigningKey.parse(pair.text()).forCluster("cluster1");
  }

  private Resigner resigner() {
    return new Resigner(
        PeerNode.SECRET,
        ports,
        one -> BOTH.signer(one.key(), one.version(), one.signature()),
        text -> {});
  }

  private static List<Finding> open(Resigner resigner) throws InterruptedException {
    return resigner.read().stream().filter(one -> one.needsSignature(NEW.publicKey())).toList();
  }

  private Resigner resign() throws InterruptedException {
    Resigner resigner = resigner();
    resigner.sign(open(resigner), key(NEW));
    return resigner;
  }

  @Test
  void keepsAConcurrentChangeAndReportsItAfterwards() throws Exception {
    PeerNode node =
        node(
            "a",
            BOTH,
            key(OLD).sign(update("db", 1, 1)),
            key(OLD).sign(Update.ofDeletion(new Key("shop", "web"), 1)));
    Resigner resigner = resigner();
    List<Finding> before = open(resigner);
    Update changed = key(OLD).sign(update("db", 2, 2));
    Update recreated = key(OLD).sign(update("web", 2, 2));
    node.store(changed, recreated);
    resigner.sign(before, key(NEW));
    assertThat(node.replica.newest(DB)).contains(changed);
    assertThat(node.replica.newest(recreated.key())).contains(recreated);
    assertThat(open(resigner)).hasSize(2);
  }

  @Test
  void keepsAStagedVersionAndTheHistory() throws Exception {
    PeerNode node =
        node("a", BOTH, key(OLD).sign(update("db", 1, 1)), key(OLD).sign(update("db", 2, 2)));
    Update staged = update("db", 3, 3);
    node.replica
        .facade()
        .stage(
            staged,
            new StagedVersion(
                staged.version(),
                1,
                "1/1",
                "a",
                "",
                new StagedVersion.Baseline(Set.of(), Map.of(), Set.of())));
    assertThat(resign().responses().values())
        .singleElement()
        .satisfies(one -> assertThat(one.staged()).containsExactly(DB));
    assertThat(node.replica.store().state(DB).staged()).contains(staged.version());
    assertThat(node.replica.store().history(DB)).hasSize(2);
    assertThat(node.replica.newest(DB)).contains(key(NEW).sign(update("db", 2, 2)));
  }

  @Test
  void signsNeitherUnverifiedNorSupersededVersions() throws Exception {
    Update planted = key(SigningKey.generate("old")).sign(update("db", 9, 9));
    Update superseded = key(OLD).sign(update("db", 1, 1));
    PeerNode a = node("a", BOTH, key(OLD).sign(update("db", 2, 2)));
    PeerNode b = node("b", Trust.EVERYONE, planted, update("unsigned", 1, 1));
    PeerNode c = node("c", BOTH, superseded);
    assertThat(resign().read()).filteredOn(one -> one.target().isEmpty()).hasSize(2);
    assertThat(a.replica.newest(DB)).contains(key(NEW).sign(update("db", 2, 2)));
    assertThat(b.replica.newest(DB)).contains(planted);
    assertThat(c.replica.newest(DB)).contains(superseded);
  }

  @Test
  void reportsNodesThatRejectTheKeyAreStartingOrLackTheRoute() throws Exception {
    Update update = key(OLD).sign(update("db", 1, 1));
    PeerNode node = node("a", Trust.of(List.of(OLD.publicKey())), update);
    PeerNode starting = node("starting", BOTH);
    try (PeerServer older = starting.serve()) {
      ports.put("older", older.address());
      assertThat(resign().failures())
          .containsOnlyKeys("a", "starting", "older")
          .hasEntrySatisfying("older", why -> assertThat(why).contains("upgrade"));
    }
    assertThat(node.replica.newest(DB)).contains(update);
  }

  @Test
  @Tag("slow")
  void signsSeveralPagesAndLeavesTombstonesInTheArchive() throws Exception {
    List<String> names = IntStream.range(0, 300).mapToObj(i -> "key" + i).toList();
    PeerNode node =
        node(
            "a",
            Trust.EVERYONE,
            names.stream()
                .map(name -> key(OLD).sign(Update.ofDeletion(new Key("shop", name), 2)))
                .toArray(Update[]::new));
    node.replica.store().archive("shop", names.subList(100, names.size()));
    assertThat(resign().read())
        .hasSameSizeAs(names)
        .allMatch(one -> one.signer().equals(Optional.of(NEW.publicKey())));
    assertThat(node.versions()).hasSize(100);
  }

  @Test
  void aRetiredSignatureOnOnePeerDoesNotBlockTheFetchFromAnother() throws Exception {
    PeerNode unusedStale = node("a", BOTH, key(OLD).sign(update("db", 1, 1)));
    PeerNode unusedCurrent = node("b", BOTH, key(NEW).sign(update("db", 1, 1)));
    PeerNode fresh = node("c", Trust.of(List.of(NEW.publicKey())));
    try (PeerFetcher fetcher = fresh.fetcher(servers.get(0), servers.get(1))) {
      fetcher.pull("shop", "node0");
      fetcher.pull("shop", "node1");
      await().until(() -> fresh.replica.newest(DB).isPresent());
    }
  }

  @Test
  void namesTheKeysThatDependOnAPublicKey() throws Exception {
    PeerNode node =
        node("a", BOTH, key(OLD).sign(update("db", 1, 1)), key(NEW).sign(update("web", 1, 1)));
    StoredSignatures stored = new StoredSignatures(node.replica);
    Trust next = Trust.of(List.of(NEW.publicKey()));
    assertThat(stored.losingTrust(next)).containsExactly(DB);
    Resigner unused = resign();
    assertThat(stored.losingTrust(next)).isEmpty();
  }
}
