package io.github.serfhandler.gossip;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class PeerMessagesTest {
  private final List<String> received = new ArrayList<>();
  private final PeerMessages messages = PeerMessages.none();

  @BeforeEach
  void subscribe() {
    Member other =
        new Member("web1", InetAddress.getLoopbackAddress(), 7946, Map.of(), MemberStatus.ALIVE);
    messages.update(new Snapshot("lb1", Catalog.of(List.of(other)), View.EMPTY, Map.of()));
    messages.subscribe("digest", (node, body) -> received.add(node + " " + body.asText()));
  }

  private boolean receive(String text) {
    return messages.received(text.replace('\'', '"').getBytes(StandardCharsets.UTF_8));
  }

  @Test
  void passesAMessageToTheReceiverOfItsTopic() {
    assertThat(receive("node_peer {'by':'web1','to':'lb1','topic':'digest','body':'x'}")).isTrue();
    assertThat(received).containsExactly("web1 x");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "{'by':'web1','to':'lb2','topic':'digest','body':'x'}",
        "{'by':'stranger','to':'lb1','topic':'digest','body':'x'}",
        "{'by':'web1','to':'lb1','topic':'later','body':'x'}",
        "{'by':'web1','to':'lb1','topic':'digest','body':5}",
        "[]",
        "{",
        ""
      })
  void ignoresInvalidMessagesAndThoseForOtherNodes(String json) {
    assertThat(receive("node_peer " + json)).isTrue();
    assertThat(received).isEmpty();
  }

  @Test
  void leavesOtherPayloadsToTheCaller() {
    assertThat(receive("node")).isFalse();
    assertThat(receive("node_test 12345")).isFalse();
  }
}
