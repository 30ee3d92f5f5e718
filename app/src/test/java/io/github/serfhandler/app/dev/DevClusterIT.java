package io.github.serfhandler.app.dev;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.settings.LocalPorts;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the private cluster with real agents. */
class DevClusterIT {
  private static final Duration LIMIT = Duration.ofMinutes(2);

  @RegisterExtension final Programs programs = new Programs();

  @TempDir Path folder;

  @Test
  void startsJoinedAgentsAndRemovesThemCompletely() throws Exception {
    Path directory;
    List<ChildAgent> nodes;
    try (DevCluster cluster = start(rpc(1), 3, () -> false)) {
      directory = cluster.directory();
      nodes = cluster.nodes();
      assertThat(nodes).extracting(ChildAgent::name).containsExactly("dev1", "dev2", "dev3");
      for (ChildAgent node : nodes) {
        awaitMembers(node.rpcAddr(), 3);
        assertThat(node.log()).content().contains("Serf agent running");
      }
      assertThat(Files.getPosixFilePermissions(directory)).hasSize(3);
    }
    assertThat(directory).doesNotExist();
    for (ChildAgent node : nodes) {
      assertThat(LocalPorts.isFree(node.rpcAddr())).isTrue();
    }
  }

  @Test
  void findsFreePortsWithoutConnectingToOtherPrograms() throws Exception {
    InetAddress loopback = InetAddress.getByAddress(new byte[] {127, 0, 0, 1});
    // The ports of the first two agents, unless another run uses them.
    try (Listener first = Listener.from(loopback, DevCluster.FIRST_RPC_PORT);
        Listener second = Listener.from(loopback, DevCluster.FIRST_RPC_PORT);
        DevCluster cluster =
            DevCluster.start(Optional.empty(), 2, List.of(), LIMIT, System.getenv(), () -> false)) {
      for (ChildAgent node : cluster.nodes()) {
        assertThat(node.rpcAddr()).isNotIn(first.address(), second.address());
        awaitMembers(node.rpcAddr(), 2);
      }
      assertThat(first.connections() + second.connections()).isZero();
    }
  }

  @Test
  void doesNotConnectToAnAddressInUse() throws Exception {
    try (Listener other = new Listener(rpc(2))) {
      assertThatThrownBy(() -> start(other.address(), 1, () -> false))
          .isInstanceOf(IOException.class)
          .hasMessageContaining(":7373 is in use; --dev starts its own Serf agents");
      assertThat(other.connections()).isZero();
    }
  }

  @Test
  void detectsAProgramThatOpenedThePortFirst() throws Exception {
    InetSocketAddress rpc = rpc(6);
    // The other program opens the port after the check for a free port, but before the Serf agent
    // does.
    waitForTheOtherProgram();
    List<Listener> others = new ArrayList<>();
    BooleanSupplier whileStarting =
        () -> {
          if (others.isEmpty()) {
            others.add(new Listener(rpc));
            assertThat(folder.resolve("taken").toFile().mkdir()).isTrue();
          }
          return false;
        };
    Map<String, String> environment = Map.of("PATH", folder + ":" + System.getenv("PATH"));
    assertThatThrownBy(() ->
            DevCluster.start(Optional.of(rpc), 1, List.of(), LIMIT, environment, whileStarting))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("address already in use");
    assertThat(others).hasSize(1);
    try (Listener other = others.get(0)) {
      assertThat(other.connections()).isZero();
    }
  }

  /** Two private clusters that start at the same time find the same ports free. */
  @ParameterizedTest
  @CsvSource({"127.0.0.1, 17373, false", "127.0.0.1, 17946, true"})
  void takesOtherPortsIfAnotherProgramWasFaster(String host, int port, boolean hasRpcAddr)
      throws Exception {
    waitForTheOtherProgram();
    List<Listener> others = new ArrayList<>();
    BooleanSupplier whileStarting =
        () -> {
          if (others.isEmpty()) {
            try {
              others.add(Listener.from(InetAddress.getByName(host), port));
            } catch (IOException e) {
              throw new UncheckedIOException(e);
            }
            assertThat(folder.resolve("taken").toFile().mkdir()).isTrue();
          }
          return false;
        };
    try (DevCluster cluster =
            DevCluster.start(
                hasRpcAddr ? Optional.of(rpc(7)) : Optional.empty(),
                2,
                List.of(),
                LIMIT,
                Map.of("PATH", folder + ":" + System.getenv("PATH")),
                whileStarting);
        Listener other = others.get(0)) {
      assertThat(cluster.nodes())
          .hasSize(2)
          .extracting(ChildAgent::rpcAddr)
          .doesNotContain(other.address());
      awaitMembers(cluster.nodes().get(0).rpcAddr(), 2);
    }
  }

  /**
   * Writes a {@code serf} wrapper that starts the real program once "taken" exists in the folder.
   */
  private void waitForTheOtherProgram() throws IOException {
    Path serf =
        Files.writeString(
            folder.resolve("serf"),
            "#!/bin/sh\nwhile [ ! -e '"
                + folder
                + "/taken' ]; do sleep 0.05; done\n"
                + "exec /usr/bin/env PATH='"
                + System.getenv("PATH")
                + "' serf \"$@\"\n");
    assertThat(serf.toFile().setExecutable(true)).isTrue();
  }

  @Test
  void reportsWhyAnAgentDidNotStartAndCleansUp() throws Exception {
    Path serf =
        Files.writeString(folder.resolve("serf"), "#!/bin/sh\necho '==> no luck'\nexit 1\n");
    assertThat(serf.toFile().setExecutable(true)).isTrue();
    assertThatThrownBy(() -> startWith(folder, rpc(3)))
        .isInstanceOf(IOException.class)
        .hasMessage("the Serf agent dev1 did not start: ==> no luck");
  }

  @Test
  void suggestsTheCommandThatInstallsSerf() {
    assertThatThrownBy(() -> startWith(folder, rpc(4)))
        .isInstanceOf(IOException.class)
        .hasMessage("serf is not installed; --dev needs it. Run: apt-get install serf");
  }

  private static void startWith(Path path, InetSocketAddress rpc)
      throws IOException, InterruptedException {
    Map<String, String> environment = Map.of("PATH", path.toString());
    DevCluster.start(Optional.of(rpc), 1, List.of(), LIMIT, environment, () -> false).close();
  }

  @Test
  void listensOnlyOnTheLoopbackInterface() {
    assertThatThrownBy(
            () -> start(InetSocketAddress.createUnresolved("192.0.2.1", 7373), 1, () -> false))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("192.0.2.1:7373 is not a loopback address");
  }

  @Test
  void canBeStoppedWhileStarting() {
    InetSocketAddress rpc = rpc(5);
    assertThatThrownBy(() -> start(rpc, 9, () -> true)).isInstanceOf(InterruptedException.class);
    assertThat(LocalPorts.isFree(rpc)).isTrue();
  }

  @Test
  void rejectsNodesWithoutDev() {
    PackagedProgram result = programs.run("agent", "--nodes=3");
    assertThat(result.status()).isEqualTo(2);
    assertThat(result.err()).startsWith("serf-handler: --nodes requires --dev; add --dev");
  }

  private static DevCluster start(InetSocketAddress rpc, int nodes, BooleanSupplier cancelled)
      throws IOException, InterruptedException {
    return DevCluster.start(Optional.of(rpc), nodes, List.of(), LIMIT, System.getenv(), cancelled);
  }

  /** Returns an address that no other test run uses. */
  private static InetSocketAddress rpc(int number) {
    long pid = ProcessHandle.current().pid();
    byte[] host = {127, (byte) number, (byte) (pid >> 8), (byte) pid};
    try {
      return new InetSocketAddress(InetAddress.getByAddress(host), 7373);
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  /** A socket that listens and never responds. */
  private static final class Listener implements AutoCloseable {
    private final ServerSocketChannel channel;

    Listener(InetSocketAddress address) {
      try {
        channel = ServerSocketChannel.open().bind(address);
        channel.configureBlocking(false);
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }

    /**
     * Listens on the first free port at or above {@code port}. Retries if another test takes that
     * port first.
     */
    static Listener from(InetAddress host, int port) throws IOException {
      while (true) {
        InetSocketAddress free = DevCluster.freeAddress(host, port);
        try {
          return new Listener(free);
        } catch (UncheckedIOException e) {
          assertThat(e).hasCauseInstanceOf(BindException.class);
        }
      }
    }

    InetSocketAddress address() throws IOException {
      return (InetSocketAddress) channel.getLocalAddress();
    }

    /** Returns the number of new connections since the last call. */
    int connections() throws IOException {
      int count = 0;
      for (SocketChannel next = channel.accept(); next != null; next = channel.accept()) {
        next.close();
        count++;
      }
      return count;
    }

    @Override
    public void close() throws IOException {
      channel.close();
    }
  }

  private static void awaitMembers(InetSocketAddress rpc, int count) {
    SerfClientOptions options = SerfClientOptions.builder().address(rpc).build();
    await()
        .atMost(LIMIT)
        .ignoreExceptions()
        .untilAsserted(() -> {
          try (SerfClient client = SerfClient.open(options)) {
            List<Member> members = client.members();
            assertThat(members).hasSize(count);
            assertThat(members).allMatch(member -> member.status() == MemberStatus.ALIVE);
          }
        });
  }
}
