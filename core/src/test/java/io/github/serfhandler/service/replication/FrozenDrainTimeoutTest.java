package io.github.serfhandler.service.replication;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.service.DrainAckQuery;
import io.github.serfhandler.service.DrainTimeout;
import io.github.serfhandler.service.OpenConnections;
import io.github.serfhandler.testing.FrozenMessages;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.EnumSource;

/** Reads and writes a release's messages about the connections to a drained instance. */
@ParameterizedClass
@EnumSource(value = FrozenMessages.class, from = "NINTH")
class FrozenDrainTimeoutTest {
  private static final String QUERY = "single/" + DrainAckQuery.NAME;

  private final FrozenMessages release;

  FrozenDrainTimeoutTest(FrozenMessages release) {
    this.release = release;
  }

  @Test
  void readsTheTimeoutInARecord() {
    assertThat(
            release.all("single/" + DirectMessages.NAME, "direct").stream()
                .filter(frozen -> !frozen.text().startsWith("node_test "))
                .flatMap(frozen ->
                    RecordMessage.read(RecordMessage.text(frozen.bytes()))
                        .member("record")
                        .stream())
                .flatMap(record -> NodeRecord.parse(record.asObject()).services().values().stream())
                .flatMap(text ->
                    DrainTimeout.of(RecordedService.parse(text).metadata().labels().meta())
                        .stream()))
        .containsOnly(Duration.ofSeconds(90));
  }

  @Test
  void readsAndWritesTheQueryForConnections() {
    byte[] frozen = release.find(QUERY, "query", "shop/stream").bytes();
    DrainAckQuery query =
        new DrainAckQuery(
            "m2", List.of("shop/stream:8081"), /* inUse= */ false, /* countsConnections= */ true);

    assertThat(DrainAckQuery.parse(frozen)).isEqualTo(query);
    assertThat(query.payload()).isEqualTo(frozen);
  }

  @Test
  void readsAndWritesTheOpenConnections() {
    String frozen = release.find(QUERY, "response", "connections").text();
    OpenConnections open =
        new OpenConnections(/* lasting= */ 0, /* closing= */ 1, /* seconds= */ 90, "");

    assertThat(OpenConnections.read(frozen)).contains(open);
    assertThat(open.response()).isEqualTo(frozen);
  }
}
