package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests the files of a node that is disconnected from most of its cluster. */
@Timeout(600)
class PartitionIT {
  @RegisterExtension static final SerfCluster SERF = SerfCluster.create();

  @RegisterExtension final Programs programs = new Programs();

  @TempDir Path temp;

  // One test for several checks, because Serf needs time to report nodes as failed.
  @Test
  void keepsKnownInstancesInAPartitionIfTheGuardIsOn() {
    List<SerfNode> nodes =
        SERF.startJoined(
            IntStream.rangeClosed(1, 4)
                .mapToObj(i -> SerfOptions.named("node" + i))
                .map(node -> node.withTag("products", "p").withTag("svc", "p/web:80"))
                .toList());
    SerfNode first = nodes.get(0);
    ConfDir guarded = conf("guarded");
    ConfDir unguarded = conf("honest");
    ConfDir cron = conf("cron");
    PackagedProgram program = programs.start(arguments("agent", first, guarded));
    PackagedProgram other = programs.start(arguments("agent", first, unguarded, "--guard=off"));
    for (ConfDir conf : List.of(guarded, unguarded)) {
      conf.awaitNodes("p", "web", "node1", "node2", "node3", "node4");
      conf.awaitText(nodes.get(3).host());
    }
    Map<String, String> before = guarded.texts();
    assertThat(members(first, cron).out()).isEqualTo("updated\n");
    List<SerfNode> away = nodes.subList(1, 4);
    away.forEach(SerfNode::pause);
    try {
      unguarded.awaitNodes("p", "web", "node1");
      away.forEach(node -> first.awaitStatus(node, "failed"));
      Waiting.until(
          "three held", () -> assertThat((List<?>) guarded.status().get("held")).hasSize(3));
      assertThat(guarded.texts()).isEqualTo(before);
      assertThat(members(first, cron).out()).isEqualTo("unchanged\n");
      assertThat(cron.texts()).isEqualTo(before);
      // A run without an earlier state cannot hold instances.
      ConfDir fresh = conf("fresh");
      assertThat(members(first, fresh).out()).isEqualTo("updated\n");
      assertThat(fresh.nodes("p", "web")).containsExactly("node1");
      assertThat(members(first, cron, "--guard=off").out()).isEqualTo("updated\n");
      assertThat(cron.nodes("p", "web")).containsExactly("node1");
    } finally {
      away.forEach(SerfNode::resume);
      SERF.awaitAllAlive(nodes.toArray(SerfNode[]::new));
    }
    guarded.awaitStatus("held", List.of());
    unguarded.awaitNodes("p", "web", "node1", "node2", "node3", "node4");
    assertThat(guarded.texts()).isEqualTo(before);
    program.awaitErr("the mass-loss guard no longer retains any instances");
    assertThat(program.logged("WARN"))
        .isNotEmpty()
        .allMatch(line -> line.matches(".*(retains the last known instances|are retained for).*"));
    assertThat(other.logged("WARN")).isEmpty();
  }

  private static Run members(SerfNode node, ConfDir conf, String... more) {
    return Run.of(arguments("members", node, conf, more));
  }

  private static String[] arguments(String command, SerfNode node, ConfDir conf, String... more) {
    String[] args = Arrays.copyOf(more, more.length + 3);
    System.arraycopy(more, 0, args, 3, more.length);
    args[0] = command;
    args[1] = "--rpc-addr=" + node.rpcAddr();
    args[2] = conf.option();
    return args;
  }

  private ConfDir conf(String name) {
    return new ConfDir(temp.resolve(name));
  }
}
