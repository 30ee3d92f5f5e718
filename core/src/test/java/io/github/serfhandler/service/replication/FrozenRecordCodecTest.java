package io.github.serfhandler.service.replication;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.CheckProfile;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.testing.FrozenMessages;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Reads and writes the service records of the releases since the fifth, which added {@link
 * CheckProfile}.
 */
@ParameterizedClass
@EnumSource(value = FrozenMessages.class, from = "FIFTH")
class FrozenRecordCodecTest {
  private final FrozenMessages release;

  FrozenRecordCodecTest(FrozenMessages release) {
    this.release = release;
  }

  /**
   * Returns the messages with a field that m1 or m2 received about a node. The capture keeps only
   * one of the identical messages to both.
   */
  private List<JsonObject> received(String node, String field) {
    return release.all("node_record", "direct").stream()
        .filter(frozen -> List.of("m1", "m2").contains(frozen.node()))
        .filter(frozen -> !frozen.text().startsWith("node_test "))
        .map(frozen -> RecordMessage.read(RecordMessage.text(frozen.bytes())))
        .filter(
            json -> json.member(field).isPresent() && json.required("node").asText().equals(node))
        .toList();
  }

  /** Returns each version of a node's record, and checks that each change is written alike. */
  private List<NodeRecord> versions(String node) {
    NodeRecord record =
        NodeRecord.parse(received(node, "record").get(0).required("record").asObject());
    List<NodeRecord> versions = new ArrayList<>(List.of(record));
    for (JsonObject change : received(node, "from")) {
      assertThat(record.isFollowedBy(change)).as(change.compact()).isTrue();
      NodeRecord next = record.after(change);
      assertThat(record.changeTo(next, change.required("secret").asText())).isEqualTo(change);
      versions.add(next);
      record = next;
    }
    return versions;
  }

  @ParameterizedTest
  @ValueSource(strings = {"m2", "m3"})
  void computesTheHashInTheTags(String node) {
    assertThat(versions(node))
        .extracting(NodeRecord::hash)
        .contains(Catalog.of(release.members()).node(node).orElseThrow().tags().get(Node.RECORD));
  }

  @Test
  void readsAndWritesCheckProfiles() {
    assertThat(versions("m2").stream().flatMap(record -> record.services().values().stream()))
        .allSatisfy(text -> assertThat(RecordedService.parse(text).text()).isEqualTo(text))
        .extracting(text -> RecordedService.parse(text).metadata().checks())
        .anyMatch(CheckProfile::isUdp)
        .anyMatch(CheckProfile::isStandby)
        .anyMatch(profile -> profile.detectionSeconds() > 0);
  }
}
