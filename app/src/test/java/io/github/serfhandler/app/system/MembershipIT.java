package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.memberlist.RemoteMembers;
import io.github.serfhandler.membership.JoinClient;
import io.github.serfhandler.membership.JoinClient.Handover;
import io.github.serfhandler.membership.JoinException;
import io.github.serfhandler.membership.JoinToken;
import io.github.serfhandler.membership.Keyring;
import io.github.serfhandler.membership.PortCheck;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import io.github.serfhandler.util.Addresses;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests tokens, key rotation, rejoining and removal with real Serf agents and daemons. */
@Timeout(600)
class MembershipIT {
  @RegisterExtension final SerfCluster serf = SerfCluster.create();
  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path temp;

  private final Keyring original = Keyring.generate();

  /** Starts nodes with the files and settings that {@code init} and {@code join} would write. */
  private List<SerfNode> start(String... names) throws IOException {
    List<SerfOptions> options = new ArrayList<>();
    for (String name : names) {
      Files.createDirectory(temp.resolve(name));
      Files.writeString(keyringFile(name), original.json());
      Files.writeString(
          temp.resolve(name).resolve("cluster.json"),
          """
          {"cluster_id": "1", "founder": false, "advertise": "lo", "name": "", "products": "shop"}
          """);
      options.add(
          SerfOptions.named(name)
              .withTag("products", "shop")
              .withTag("ephemeral", String.valueOf(name.startsWith("spot")))
              .withSetting("keyring_file", keyringFile(name).toString()));
    }
    List<SerfNode> nodes = serf.startAll(options);
    nodes.stream().skip(1).forEach(node -> node.join(nodes.get(0)));
    serf.awaitAllAlive();
    for (SerfNode node : nodes) {
      Files.writeString(
          temp.resolve(node.name() + ".yml"),
          "rpc.addr: %s\nconf_dir: %s\nkeyring_file: %s\npeer.listen: %s:%d\n"
              .formatted(
                  node.rpcAddr(),
                  temp.resolve(node.name()).resolve("conf"),
                  keyringFile(node.name()),
                  node.host(),
                  FreePort.find()));
      PackagedProgram unused = programs.start(on(node, "agent"));
    }
    for (SerfNode node : nodes) {
      List<String> others = Stream.of(names).filter(name -> !name.equals(node.name())).toList();
      Waiting.until("the saved nodes", () -> assertThat(savedNodes(node)).contains(others));
      Waiting.until(
          "the peer port", () -> assertThat(node.cli(List.of("info"))).contains("config_peer"));
    }
    return nodes;
  }

  private Path keyringFile(String node) {
    return temp.resolve(node).resolve("keyring.json");
  }

  private String[] on(SerfNode node, String... command) {
    return Stream.concat(
            Stream.of(command), Stream.of("--config=" + temp.resolve(node.name() + ".yml")))
        .toArray(String[]::new);
  }

  private String savedNodes(SerfNode node) {
    return new ConfDir(temp.resolve(node.name()).resolve("conf")).text(".serf-handler/nodes.json");
  }

  private JoinClient invite(SerfNode node) {
    Run run = Run.of(on(node, "invite"));
    assertThat(run.out()).as(run.toString()).matches("serf-handler join \\S+\n");
    return new JoinClient(JoinToken.parse(run.out()), Clock.systemUTC());
  }

  /** Accepts warnings, which a daemon causes if it responds late. */
  private void rotateKeys(SerfNode node) {
    Run run = Run.withShortTiming(on(node, "rotate-keys"));
    assertThat(run.status()).as(run.toString()).isZero();
  }

  private void publishLargeValue(SerfNode node, String key) throws IOException {
    Path file = Files.writeString(temp.resolve(key), "{\"a\": \"" + "x".repeat(100_000) + "\"}");
    Run run =
        Run.of(
            on(node, "config", "publish", "shop", key, file.toString(), "--wait", Waiting.PATIENT));
    assertThat(run.status()).as(run.toString()).isZero();
  }

  @Test
  void rotationReplacesTheKeysThePeerSecretAndTheTokens() throws Exception {
    List<SerfNode> nodes = start("web1", "web2");
    publishLargeValue(nodes.get(0), "before");
    JoinClient old = invite(nodes.get(1));
    Handover handover = old.requestKeys("web3");
    assertThat(handover.keyring()).isEqualTo(original);
    assertThat(
            old.blockedFrom(
                handover.peerPort(), handover.serfPort(), handover.peerPort().getPort()))
        .isEmpty();
    int closed = FreePort.find();
    assertThat(
            old.blockedFrom(
                handover.peerPort(), new InetSocketAddress(nodes.get(0).host(), closed), 0))
        .containsExactly(closed + "/tcp", closed + "/udp");

    // This is the state after an interrupted rotation.
    try (SerfClient client =
        SerfClient.open(SerfClientOptions.builder().address(nodes.get(0).rpc()).build())) {
      assertThat(client.installKey(Keyring.generate().keys().get(0)).complete()).isTrue();
    }
    Run.of(on(nodes.get(1), "invite")).assertFailed(1, "serf-handler rotate-keys");
    // The default overlap of the keys also lets the daemons read the new key.
    Run rotation = Run.of(on(nodes.get(1), "rotate-keys"));
    assertThat(rotation.status()).as(rotation.toString()).isZero();

    Keyring rotated = Keyring.parse(Files.readString(keyringFile("web1")));
    assertThat(rotated.keys()).hasSize(1).doesNotContainAnyElementsOf(original.keys());
    assertThat(Keyring.parse(Files.readString(keyringFile("web2")))).isEqualTo(rotated);
    assertThat(PortCheck.blocked(handover.serfPort(), 0, rotated)).isEmpty();
    assertThatExceptionOfType(JoinException.class)
        .isThrownBy(() -> old.requestKeys("web3"))
        .withMessageContaining("rejected the token");
    assertThat(invite(nodes.get(0)).requestKeys("web3").keyring()).isEqualTo(rotated);
    publishLargeValue(nodes.get(1), "after");
  }

  @Test
  void nodesFindEachOtherAfterAllHaveRestarted() throws IOException {
    List<SerfNode> nodes = start("web1", "web2", "web3");
    nodes.forEach(SerfNode::kill);
    nodes.get(2).restart();
    nodes.get(1).restart();
    Waiting.until(
        "the cluster without its first node",
        () -> assertThat(nodes.get(2).members()).containsEntry("web2", "alive"));
    Run.of(on(nodes.get(1), "rotate-keys")).assertFailed(1, "web1 would miss the new key");
    nodes.get(0).restart();
    Waiting.until(
        "the whole cluster",
        () ->
            assertThat(nodes.get(0).members().values()).containsExactly("alive", "alive", "alive"));
  }

  @Test
  void rotationDoesNotLockOutANodeWhoseFailureIsNotDetectedYet() throws IOException {
    List<SerfNode> nodes = start("web1", "web2");
    nodes.get(1).kill();
    assertThat(Run.of(on(nodes.get(0), "rotate-keys")).status()).isEqualTo(1);
    assertThat(Keyring.parse(Files.readString(keyringFile("web1")))).isEqualTo(original);
  }

  /** Makes the members believe in failed members that have never run. */
  private void addDeadMembers(SerfNode node, int count) throws Exception {
    RemoteMembers list =
        RemoteMembers.read(Addresses.parseWithPort(node.gossipAddr()), original.decoded());
    InetSocketAddress closed = new InetSocketAddress(node.host(), FreePort.find());
    List<Callable<Boolean>> tasks = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      String name = "dead-" + i;
      tasks.add(() -> {
        list.release(name, closed, original.primary());
        return true;
      });
    }
    ExecutorService threads = Executors.newFixedThreadPool(25);
    for (Future<Boolean> task : threads.invokeAll(tasks)) {
      assertThat(task.get()).isTrue();
    }
    threads.shutdown();
    Waiting.until(
        "the dead members",
        () ->
            assertThat(node.members().entrySet())
                .filteredOn(
                    one -> one.getKey().startsWith("dead-") && one.getValue().equals("failed"))
                .hasSize(count));
  }

  @Test
  @Tag("long")
  void removesHundredsOfFailedNodesAtOnce() throws Exception {
    List<SerfNode> nodes = start("web1", "web2");
    SerfNode web1 = nodes.get(0);
    addDeadMembers(web1, 200);
    Run.of(on(web1, "rotate-keys")).assertFailed(1, "serf-handler remove --failed");
    Run.of(on(web1, "remove", "dead-1", "dead-200")).assertFailed(1, "nothing was removed");
    Run.of(on(web1, "remove", "dead-1", "web2")).assertFailed(1, "it is alive");
    assertThat(Run.of(on(web1, "remove", "--failed", "--dry-run")).out()).contains("dead-199 at");
    assertThat(Run.of(on(web1, "remove", "dead-1", "dead-2")).out()).endsWith("removed 2 nodes\n");

    Run removal = Run.of(on(web1, "remove", "--failed"));

    assertThat(removal.out()).as(removal.toString()).contains("dead-199 at", "removed ");
    for (SerfNode node : nodes) {
      Waiting.until("Serf", () -> assertThat(node.members()).containsOnlyKeys("web1", "web2"));
      Waiting.until("the saved nodes", () -> assertThat(savedNodes(node)).doesNotContain("dead"));
    }
    rotateKeys(web1);
    Waiting.until(
        "the history",
        () ->
            assertThat(Run.of(on(nodes.get(1), "history", "--since=1h")).out())
                .contains("was removed from the cluster", "the gossip key was rotated"));
  }

  @Test
  @Tag("long")
  void anIsolatedNodeRemovesNothingWithoutForce() throws Exception {
    List<SerfNode> nodes = start("web1", "web2");
    SerfNode web1 = nodes.get(0);
    // In a larger cluster, Serf would wait 18 s for another node to confirm a failure.
    nodes.get(1).kill();
    web1.awaitStatus(nodes.get(1), "failed");
    addDeadMembers(web1, 1);

    assertThat(Run.of(on(web1, "remove", "web2", "dead-0")).err()).contains("isolated", "--force");
    assertThat(Run.of(on(web1, "remove", "--failed")).status()).isEqualTo(1);
    assertThat(web1.members()).hasSize(3);

    assertThat(Run.of(on(web1, "remove", "--failed", "--force")).status()).isZero();
    assertThat(web1.members()).containsOnlyKeys("web1");
  }

  @Test
  void aFailedEphemeralNodeIsANoteAndDoesNotBlockARotation() throws IOException {
    List<SerfNode> nodes = start("web1", "web2", "spot1");
    nodes.get(2).kill();
    nodes.subList(0, 2).forEach(node -> node.awaitStatus(nodes.get(2), "failed"));

    Run status = Run.of(on(nodes.get(0), "status", "--wait", Waiting.PATIENT));
    assertThat(status.out()).contains("all is well", "ephemeral node failed");
    rotateKeys(nodes.get(0));
  }

  @Test
  void allNodesForgetARemovedNodeEvenIfOnlyOthersStillListIt() throws IOException {
    List<SerfNode> nodes = start("web1", "web2", "web3");
    SerfNode web1 = nodes.get(0);
    SerfNode web2 = nodes.get(1);
    Run.of(on(web1, "remove", "web3")).assertFailed(1, "it is alive", "leave --yes");
    Run.of(on(web1, "remove", "web33")).assertFailed(1, "does not know", "web3");
    nodes.get(2).kill();
    web2.awaitStatus(nodes.get(2), "failed");
    web1.kill();
    web1.restart();
    Waiting.until("the rejoin", () -> assertThat(web1.members()).containsEntry("web2", "alive"));

    Run removal = Run.of(on(web1, "remove", "web3"));
    assertThat(removal.out()).as(removal.toString()).isEqualTo("removed web3\n");
    for (SerfNode node : List.of(web1, web2)) {
      Waiting.until("the saved nodes", () -> assertThat(savedNodes(node)).doesNotContain("web3"));
      Run status = Run.of(on(node, "status", "--wait", Waiting.PATIENT));
      assertThat(status.out()).startsWith("all is well: 2 nodes");
    }
    rotateKeys(web2);
  }
}
