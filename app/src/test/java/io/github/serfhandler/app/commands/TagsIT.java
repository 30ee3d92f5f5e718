package io.github.serfhandler.app.commands;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Runs {@code tags} with a real Serf agent. */
class TagsIT {
  @RegisterExtension static final SerfCluster SERF = SerfCluster.create();

  @RegisterExtension final Programs programs = new Programs();

  @Test
  void changesSingleServicesOfTheNode() {
    SerfNode node = SERF.start(SerfOptions.named("t1").withTag("rack", "a"));
    Run first = tags(node, "add", "shop/web:8080");
    assertThat(first.out()).isEqualTo("added shop/web:8080\n");
    assertThat(first.err())
        .startsWith("This node now belongs to these products: shop\n")
        .endsWith("  \"tags\": {\"products\":\"shop\",\"rack\":\"a\",\"svc\":\"shop/web:8080\"}\n");
    assertThat(tags(node, "add", "shop/web:8080, shop/api:81").out())
        .isEqualTo("unchanged shop/web:8080\nadded shop/api:81\n");
    assertThat(tags(node, "add", "shop/web:9090").err())
        .contains(
            "shop/web:8080 is still announced; if the service has moved, run:"
                + " serf-handler tags remove");
    Run removed = tags(node, "remove", "shop/web");
    assertThat(removed.out()).isEqualTo("removed shop/web:8080\nremoved shop/web:9090\n");
    assertThat(removed.err()).endsWith("\"svc\":\"shop/api:81\"}\n");
    tags(node, "remove", "shop/wep").assertFailed(1, "cannot remove \"shop/wep\"");
    assertThat(tags(node, "list").out())
        .isEqualTo("PRODUCT   SERVICE   PORT   TAG\nshop      api       81     svc\n");
  }

  @Test
  void listsServicesInLongFormAndReportsBadEntries() {
    SerfNode node =
        SERF.start(
            SerfOptions.named("t2")
                .withTag("products", "shop")
                .withTag("shop.service_type", "mysql")
                .withTag("shop.mysql.service_port", "3306")
                .withTag("svc", "shop/web:x"));
    Run list = tags(node, "list", "--format=json");
    assertThat(list.out()).contains("\"port\": 3306", "\"tag\": \"shop.mysql.service_port\"");
    assertThat(list.err()).startsWith("node \"t2\": tag \"svc\" = \"shop/web:x\"").hasLineCount(1);
  }

  @Test
  void rejectsMoreTagsThanSerfAccepts() {
    SerfNode node = SERF.start(SerfOptions.named("t3").withTag("x", "x".repeat(474)));
    tags(node, "add", "shop/web:8080").assertFailed(1, "would take 513 bytes", "Serf allows 512");
  }

  @Test
  void concurrentChangesAreNotLost() {
    SerfNode node = SERF.start("t4");
    List<PackagedProgram> started = new ArrayList<>();
    for (int port = 1; port <= 8; port++) {
      started.add(programs.start("tags", "add", "shop/web:" + port, rpc(node)));
    }
    started.forEach(program -> assertThat(program.status()).as(program.toString()).isZero());
    assertThat(tags(node, "list").out().lines()).hasSize(1 + started.size());
  }

  private static Run tags(SerfNode node, String command, String... args) {
    List<String> all = new ArrayList<>(List.of("tags", command, rpc(node)));
    all.addAll(List.of(args));
    return Run.of(all.toArray(String[]::new));
  }

  private static String rpc(SerfNode node) {
    return "--rpc-addr=" + node.rpcAddr();
  }
}
