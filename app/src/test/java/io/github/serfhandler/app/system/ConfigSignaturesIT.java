package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the {@code config} commands with nodes that accept only signed updates. The tests share two
 * nodes, and each test uses its own key.
 */
@Timeout(600)
class ConfigSignaturesIT {
  @RegisterExtension static final SerfCluster serf = SerfCluster.create();
  @RegisterExtension static final Programs programs = new Programs();
  @TempDir static Path temp;

  private static ConfigCluster cluster;
  private static List<SerfNode> nodes = List.of();
  private static SerfNode a;
  private static String file;

  /** The option that signs with the trusted key. */
  private static String signed;

  @BeforeAll
  static void startCluster() throws IOException {
    Path key = temp.resolve("ops.key");
    Run keygen = Run.of("config", "keygen", "ops", "--out=" + key);
    assertThat(keygen.status()).isZero();
    signed = "--signing-key=" + key;
    cluster = new ConfigCluster(serf, programs, temp, "--trusted=" + keygen.out().strip());
    nodes = cluster.start("a", "b");
    a = nodes.get(0);
    file = Files.writeString(temp.resolve("db.json"), "{\"port\": 5432}").toString();
  }

  @Test
  void rejectsAnUnsignedUpdate() {
    Run unsigned = cluster.config(a, "publish p unsigned --wait", file);
    assertThat(unsigned.status()).isEqualTo(1);
    assertThat(unsigned.out())
        .containsPattern("a, b +rejected +not signed, and this node accepts only");
    assertThat(unsigned.err()).startsWith("serf-handler: 2 of 2 ");
    assertThat(cluster.conf(a).file("p/unsigned.json")).doesNotExist();
  }

  @Test
  void aDryRunPredictsWhetherTheNodesAcceptAnUpdate() {
    Run refused = cluster.config(a, "publish p preview --dry-run", file);
    assertThat(refused.out()).containsPattern("a, b +rejects +not signed");
    assertThat(refused.status()).isEqualTo(1);
    assertThat(cluster.config(a, "publish p preview --dry-run", signed, file).assertDone().out())
        .contains("+    \"port\": 5432\n", "would publish p/preview version 1")
        .containsPattern("a, b +accepts +nothing restarts");
    assertThat(cluster.conf(a).file("p/preview.json")).doesNotExist();
  }

  @Test
  void rejectsAnUntrustedSignatureAndThenAcceptsATrustedOne() {
    Path otherKey = temp.resolve("mallory.key");
    assertThat(Run.of("config", "keygen", "mallory", "--out=" + otherKey).status()).isZero();
    Run untrusted = cluster.config(a, "publish p untrusted --wait --signing-key=" + otherKey, file);
    assertThat(untrusted.status()).isEqualTo(1);
    assertThat(untrusted.out())
        .containsPattern("a, b +rejected +not signed by a key that this node");

    cluster.config(a, "publish p untrusted --wait", signed, file).assertDone();
  }

  @Test
  void acceptsATrustedSignatureAndRecordsTheSigner() {
    cluster.config(a, "publish p trusted --wait", signed, file).assertDone();
    for (SerfNode node : nodes) {
      assertThat(cluster.conf(node).text("p/trusted.json")).contains("\"port\": 5432");
      assertThat(cluster.config(node, "history p trusted").out()).contains("signed by ops");
    }
  }

  /** Any Serf member can send such an event. */
  @Test
  void rejectsAForgedDeletion() {
    cluster.config(a, "publish p kept --wait", signed, file).assertDone();
    ConfigCluster.publish(nodes.get(1), Update.ofDeletion(new Key("p", "kept"), 99));
    cluster.program(a).awaitErr("config_deleted p/kept version 99 (deleted) rejected: not signed");
    assertThat(cluster.conf(a).text("p/kept.json")).contains("\"port\": 5432");
  }
}
