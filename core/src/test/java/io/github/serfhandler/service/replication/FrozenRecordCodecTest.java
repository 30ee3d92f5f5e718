package io.github.serfhandler.service.replication;

import static io.github.serfhandler.testing.FrozenMessages.FIFTH;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.CheckProfile;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.json.JsonObject;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Reads and writes the service records of the fifth release, which added {@link CheckProfile}. */
class FrozenRecordCodecTest {
  /** Returns the messages with a field that m1 received about a node. */
  private static List<JsonObject> received(String node, String field) {
    return FIFTH.all("node_record", "direct").stream()
        .filter(frozen -> frozen.node().equals("m1") && !frozen.text().startsWith("node_test "))
        .map(frozen -> RecordMessage.read(RecordMessage.text(frozen.bytes())))
        .filter(
            json -> json.member(field).isPresent() && json.required("node").asText().equals(node))
        .toList();
  }

  /** Returns each version of a node's record, and checks that each change is written alike. */
  private static List<NodeRecord> versions(String node) {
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
        .contains(Catalog.of(FIFTH.members()).node(node).orElseThrow().tags().get(Node.RECORD));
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
