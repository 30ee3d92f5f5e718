package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests the daemon and the commands when another cluster gets the address of a lost web server. */
@Timeout(300)
class InheritedAddressIT {
  @RegisterExtension final SerfCluster serf = SerfCluster.create();
  @RegisterExtension final Programs programs = new Programs();
  @TempDir private Path temp;

  private static SerfOptions node(String name, String letter) {
    return SerfOptions.named(name).withEncryptKey(letter.repeat(43) + "=");
  }

  private String[] on(SerfNode node, String... command) {
    return Stream.concat(
            Stream.of(command),
            Stream.of("--config=/dev/null", "--rpc-addr=" + node.rpcAddr(), "--conf-dir=" + temp))
        .toArray(String[]::new);
  }

  private void awaitNote(SerfNode lb) {
    Waiting.until(
        "the reason",
        () ->
            assertThat(Run.of(on(lb, "status", "--format=json")).out())
                .contains("address_reassigned", "instances of web1 are"));
  }

  @Test
  void stopsRetainingOnlyTheNodeWhoseAddressWasInherited() {
    String service = "shop/web:" + FreePort.find();
    List<SerfNode> nodes =
        serf.startJoined(
            List.of(
                node("lb", "A").withTag("products", "shop"),
                node("db", "A"),
                node("web1", "A").withTag("svc", service),
                node("web2", "A").withTag("svc", service)));
    SerfNode lb = nodes.get(0);
    ConfDir files = new ConfDir(temp);
    PackagedProgram daemon = programs.start(on(lb, "agent"));
    files.awaitNodes("shop", "web", "web1", "web2");
    nodes.subList(2, 4).forEach(SerfNode::kill);
    Waiting.until(
        "the retention",
        () -> assertThat(files.text(".serf-handler/lost-nodes.json")).contains("web1", "web2"));

    SerfNode staging =
        serf.start(node("staging", "E").withSetting("bind", nodes.get(2).gossipAddr()));
    files.awaitNodes("shop", "web", "web2");
    awaitNote(lb);
    assertThat(staging.members()).containsOnlyKeys("staging");

    staging.kill();
    assertThat(daemon.terminate()).isZero();
    assertThat(Run.of(on(lb, "members")).out()).isEqualTo("unchanged\n");
    assertThat(Run.of(on(lb, "services")).out().lines().filter(line -> line.contains("retained")))
        .singleElement()
        .asString()
        .contains("web2");
    awaitNote(lb);

    programs.start(on(lb, "agent")).awaitEvents(lb);
    awaitNote(lb);
    assertThat(files.nodes("shop", "web")).containsExactly("web2");
  }
}
