package io.github.serfhandler.app.commands.config;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.publish.ProductNodes;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.config.ConfigStatus;
import io.github.serfhandler.config.Key;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ProductNodesTest {
  private static final Key KEY = new Key("jobs", "queue");

  @Test
  void searchesForAnUntaggedHolderThatRespondedOnlyToAnEarlierQuery(@TempDir Path folder) {
    ConfigStatus status =
        new ConfigStatus(List.of(), true, Optional.empty(), Optional.empty(), false);
    try (FakeProductNodes cluster = new FakeProductNodes().status("node2", status)) {
      Run.action(
              invocation -> {
                try (SerfClient client = Factories.client(invocation.settings())) {
                  ProductNodes nodes = new ProductNodes(client, invocation);
                  nodes.expect(nodes.alive());
                  ProductNodes.Answers first = nodes.ask(KEY, List.of("node2"), Duration.ZERO);
                  assertThat(nodes.withUntagged(KEY, first).statuses()).containsKey("node2");
                  assertThat(nodes.withUntagged(KEY, ProductNodes.Answers.NONE).statuses())
                      .containsKey("node2");
                }
                return 0;
              },
              cluster.option(),
              "--conf-dir=" + folder)
          .assertDone();
    }
  }
}
