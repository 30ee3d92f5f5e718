package io.github.serfhandler.app.commands;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Runs {@code services} and {@code nodes} with a real Serf agent. */
class ServicesIT {
  @RegisterExtension static final SerfCluster SERF = SerfCluster.create();

  @Test
  void showsTheServicesOfANodeAndOfTheCluster() {
    SerfNode node =
        SERF.start(
            SerfOptions.named("g1")
                .withTags(
                    Map.of(
                        "products", "", "svc", "product1/web:80,product2/public:90,product2/x:1")));
    String rpc = "--rpc-addr=" + node.rpcAddr();
    assertThat(Run.of("services", rpc).out().lines()).hasSize(4);
    assertThat(Run.of("services", "product2", rpc).out().lines()).hasSize(3);
    assertThat(Run.of("services", "product2/x", rpc).out().lines()).hasSize(2);
    assertThat(Run.of("services", rpc, "--observe=product2").out().lines())
        .hasSize(2)
        .anyMatch(line -> line.contains("public"));
    Run none = Run.of("services", "nothing", rpc, "--format=json");
    assertThat(none.out()).isEqualTo("[]\n");
    assertThat(none.err()).isEqualTo("no node announces \"nothing\"\n");
    assertThat(none.status()).isZero();
    Run typo = Run.of("services", "product1/wbe", rpc);
    assertThat(typo.err()).contains("did you mean product1/web?");
    assertThat(typo.status()).isEqualTo(1);
    assertThat(Run.of("services", "product1/web", rpc).status()).isZero();
    assertThat(Run.of("services", "product2/x", rpc, "--observe=product2").status()).isZero();
    assertThat(Run.of("services", "web", rpc, "--json").out())
        .contains("product1")
        .isEqualTo(Run.of("services", "product1/web", rpc, "--format=json").out());
    assertThat(Run.of("__complete", "why", rpc, "product1/w").out()).isEqualTo("product1/web\n");
    assertThat(Run.of("services", rpc, "--products=prodct1").err())
        .isEqualTo("no node belongs to the product prodct1; did you mean product1?\n");
    assertThat(Run.of("nodes", rpc).out()).contains("g1").contains("alive");
  }
}
