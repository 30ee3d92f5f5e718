package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.app.system.ConfigCluster;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.sync.PeerSecret;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Clients of the peer port that never send, or never read the reply, while other nodes need the
 * port.
 */
class PeerFaultsIT {
  private static final int PORT = 7947;

  /** The documented maximum of connections. */
  private static final int MAX = 16;

  private static final String SECRET = "a secret of this test";

  @RegisterExtension final SerfCluster serf = SerfCluster.create();

  @RegisterExtension final Programs programs = new Programs();

  @TempDir Path temp;

  @Fault("clients of the peer port that never send or never read")
  void servesOtherNodesWhileClientsOfThePeerPortHang(Trial trial) throws IOException {
    Path secret = Files.writeString(temp.resolve("secret"), SECRET + "\n");
    ConfigCluster cluster =
        new ConfigCluster(
            serf, programs, temp, "--peer-secret-file=" + secret, "--peer-listen=HOST:" + PORT);
    List<SerfNode> nodes = cluster.start("a", "b", "c");
    SerfNode asked = nodes.get(0);
    for (SerfNode node : nodes) {
      Waiting.until(
          "the tag of " + node.name(),
          () ->
              assertThat(asked.cli(List.of("members")))
                  .containsPattern(node.name() + " .*config_peer="));
    }
    publish(cluster, asked, "unread", 0);
    // The first response from the peer port takes longer than later ones.
    for (SerfNode node : nodes) {
      Waiting.until(node.name(), () -> assertThat(cluster.files(node)).containsKey("unread"));
    }
    byte[] encrypted =
        HangingClients.sealedRequest(PeerSecret.of(SECRET), held(cluster, asked, "unread"));
    int hanging = trial.rounds(64, 400);
    int rounds = trial.rounds(1, 3);
    int count = 0;
    int maxOpen = 0;
    int minOpen = MAX;
    long unread = 0;
    for (int i = 0; i < rounds; i++) {
      try (HangingClients clients =
          new HangingClients(new InetSocketAddress(asked.host(), PORT), encrypted)) {
        // Add fewer clients at once than the listen backlog holds. An excess client would consider
        // itself connected, although the server does not know about it.
        while (clients.count() < hanging) {
          clients.add(2 * MAX);
          Waiting.until("as many as are kept", () -> assertKept(clients));
        }
        JsonObject content = publish(cluster, asked, "large", i);
        for (SerfNode node : nodes) {
          Waiting.until(
              node.name(),
              () -> {
                // Clients from before the publication may have been disconnected after 10 s.
                refill(clients);
                Update held = held(cluster, node, "large");
                assertThat(cluster.files(node))
                    .containsEntry(
                        "large",
                        ConfigCluster.file(
                            Update.of(new Key("p", "large"), held.version().number(), content)));
              });
        }
        minOpen = Math.min(minOpen, clients.open());
        Waiting.until("as many as are kept", () -> assertKept(clients));
        maxOpen = Math.max(maxOpen, clients.open());
        count += clients.count();
        unread += clients.unread();
      }
    }
    assertThat(minOpen).as("clients that hang when all is fetched").isPositive();
    assertThat(unread).as("replies that nobody reads").isPositive();
    for (SerfNode node : nodes) {
      assertThat(cluster.program(node).logged("ERROR")).isEmpty();
    }
    trial.report(
        "%,d hanging clients, at most %d and at least %d of them connected; %d responses of 256 KiB"
            + " never read; %d values of 300 KB fetched completely meanwhile",
        count, maxOpen, minOpen, unread, rounds);
  }

  private static void assertKept(HangingClients clients) {
    refill(clients);
    assertThat(clients.open()).isBetween(1, MAX);
  }

  /** Adds new clients if the port has disconnected most of the old ones. */
  private static void refill(HangingClients clients) {
    if (clients.open() < MAX / 4) {
      clients.add(2 * MAX);
    }
  }

  /** Publishes a content that is too long for gossip, so other nodes fetch it from this one. */
  private JsonObject publish(ConfigCluster cluster, SerfNode by, String key, int round)
      throws IOException {
    JsonObject content =
        JsonObject.builder().put("n", round).put("text", "x".repeat(300_000)).build();
    Path file = Files.writeString(temp.resolve(key + ".json"), content.compact());
    Run published =
        Run.of(
            "config",
            "publish",
            "p",
            key,
            file.toString(),
            "--rpc-addr=" + by.rpcAddr(),
            cluster.conf(by).option());
    assertThat(published.status()).as(published.toString()).isZero();
    return content;
  }

  private static Update held(ConfigCluster cluster, SerfNode node, String key) {
    byte[] file = cluster.conf(node).text("p/" + key + ".json").getBytes(StandardCharsets.UTF_8);
    return Update.ofFile(new Key("p", key), file);
  }
}
