package io.github.serfhandler.membership;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.testing.RecordingLog;
import io.github.serfhandler.testkit.FakeAgent;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class LeftoverTagsTest {
  private static List<String> deleted(String tag, String value) {
    Member self =
        new Member(
            "web1", InetAddress.getLoopbackAddress(), 7946, Map.of(tag, value), MemberStatus.ALIVE);
    Snapshot snapshot = new Snapshot("web1", Catalog.of(List.of(self)), View.EMPTY, Map.of());
    PassResult pass =
        new PassResult(snapshot, List.of(), List.of(), List.of(), List.of(), Optional.empty());
    try (FakeAgent agent = FakeAgent.start();
        SerfClient client =
            SerfClient.open(SerfClientOptions.builder().address(agent.address()).build())) {
      agent.on("tags", exchange -> exchange.reply());
      LeftoverTags tags = new LeftoverTags(client, /* hasPeerPort= */ false, new RecordingLog());
      tags.passed(pass);
      tags.passed(pass);
      return agent.requests("tags").stream()
          .map(request -> String.valueOf(request.field("DeleteTags")))
          .toList();
    }
  }

  @Test
  void deletesTheTagThatMarksItAsRemoved() {
    assertThat(deleted("serf_handler", "removed")).containsExactly("[serf_handler]");
  }

  @Test
  void deletesThePeerPortOnlyIfNoProcessServesIt() throws IOException {
    String port;
    try (ServerSocket other = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      port = Integer.toString(other.getLocalPort());
      assertThat(deleted("config_peer", port)).isEmpty();
    }
    assertThat(deleted("config_peer", port)).containsExactly("[config_peer]");
  }
}
