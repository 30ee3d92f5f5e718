package io.github.serfhandler.memberlist;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

class GossipKeyProbeIT {
  @RegisterExtension static final SerfCluster SERF = SerfCluster.create();

  private static InetSocketAddress start(SerfOptions options) {
    SerfNode node = SERF.start(options);
    return new InetSocketAddress(
        node.host(), Integer.parseInt(node.gossipAddr().replaceFirst(".*:", "")));
  }

  private static InetSocketAddress start(String name, String letter) {
    return start(SerfOptions.named(name).withEncryptKey(letter.repeat(43) + "="));
  }

  @Test
  void findsTheAgentsWithAnotherKeyOrNone() {
    InetSocketAddress plain = start(SerfOptions.named("plain"));
    Map<String, InetSocketAddress> others =
        Map.of("same", start("same", "A"), "other", start("other", "E"), "plain", plain);
    Duration timeout = Duration.ofMinutes(1);

    assertThat(GossipKeyProbe.rejecting(start("local", "A"), others, timeout))
        .containsExactlyInAnyOrder("other", "plain");
    assertThat(GossipKeyProbe.rejecting(plain, others, timeout))
        .containsExactlyInAnyOrder("same", "other");
  }

  @Test
  void concludesNothingFromSilence() throws IOException {
    try (ServerSocket hung = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      var others = Map.of("hung", (InetSocketAddress) hung.getLocalSocketAddress());

      assertThat(GossipKeyProbe.rejecting(start("prober", "A"), others, Duration.ofMillis(50)))
          .isEmpty();
    }
  }
}
