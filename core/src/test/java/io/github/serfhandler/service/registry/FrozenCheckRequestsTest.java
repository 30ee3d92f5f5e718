package io.github.serfhandler.service.registry;

import static io.github.serfhandler.testing.FrozenMessages.SEVENTH;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.testing.FrozenMessages.Message;
import io.github.serfhandler.testing.FrozenPeer;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Replays the message with which a released load balancer asks a node to run its checks. */
@Timeout(60)
class FrozenCheckRequestsTest {
  private final Message frozen = SEVENTH.find("traffic/node_peer", "direct", "\"topic\":\"check\"");
  private final CheckRequests requests = new CheckRequests(() -> 0);

  private FrozenPeer runOn(String self) {
    FrozenPeer peer = new FrozenPeer(self, SEVENTH.members("traffic/members.json"));
    Catalog tags = peer.snapshot().catalog();
    Catalog records =
        tags.with(tags.nodes().stream().map(one -> one.withRecorded(one.services())).toList());
    requests.update(new Snapshot(self, records, View.EMPTY, Map.of()));
    requests.attach(peer.messages());
    return peer;
  }

  @Test
  void sendsTheSameRequest() throws InterruptedException {
    FrozenPeer peer = runOn("m1");
    peer.snapshot().catalog().healthy("shop", "web").stream()
        .filter(instance -> instance.node().equals(frozen.node()))
        .forEach(requests::request);
    assertThat(peer.nextSent()).isEqualTo(FrozenPeer.json(frozen.text()));
  }

  @Test
  void acceptsTheRequest() {
    runOn(frozen.node()).receive(frozen);
    assertThat(requests.take()).singleElement().hasToString("shop/web:8080");
  }
}
