package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Starts an application that waits for {@code /health/ready}, and then reads a key once. */
@Timeout(300)
class ReadinessIT {
  @RegisterExtension final SerfCluster serf = SerfCluster.create();
  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path temp;

  private ConfigCluster cluster() {
    return new ConfigCluster(
        serf, programs, temp, "--api-kv=on", "--api-socket=" + temp.resolve("HOST.sock"));
  }

  private static void publish(ConfigCluster cluster, List<SerfNode> nodes, Update update) {
    ConfigCluster.publish(nodes.get(0), update);
    cluster.awaitFiles(nodes, Map.of("db", ConfigCluster.file(update)));
  }

  private String readWhenReady(SerfNode node) {
    PackagedProgram application =
        programs.shell(
            temp,
            """
            get() { curl -sf --unix-socket %s.sock "http://localhost$1"; }
            until get /health/ready >/dev/null; do :; done
            get '/v1/kv/p/db?raw'
            """
                .formatted(node.host()));
    assertThat(application.status()).as(application.toString()).isZero();
    return application.out();
  }

  @Test
  void isReadyOnlyWithTheVersionsThatItHasMissed() {
    ConfigCluster cluster = cluster();
    List<SerfNode> nodes = cluster.start("a", "b");
    SerfNode restarted = nodes.get(1);
    publish(cluster, nodes, ConfigCluster.update("db", 1, "old"));
    assertThat(cluster.program(restarted).terminate()).isZero();
    publish(cluster, nodes.subList(0, 1), ConfigCluster.update("db", 2, "new"));

    cluster.handle(restarted);

    assertThat(readWhenReady(restarted)).contains("new");
  }

  @Test
  void becomesReadyWithItsOwnVersionsIfNoOtherDaemonResponds() {
    ConfigCluster cluster = cluster();
    List<SerfNode> nodes = cluster.start("a", "b");
    publish(cluster, nodes, ConfigCluster.update("db", 1, "old"));
    nodes.forEach(node -> assertThat(cluster.program(node).terminate()).isZero());

    cluster.handle(nodes.get(1));

    assertThat(readWhenReady(nodes.get(1))).contains("old");
  }
}
