package io.github.serfhandler.config.sync;

import static io.github.serfhandler.testing.FrozenMessages.FIFTH;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.membership.Keyring;
import io.github.serfhandler.testing.FrozenMessages.Message;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Decrypts the peer port exchanges of released nodes that have a keyring instead of a peer secret.
 */
class FrozenPeerSecretTest {
  @Test
  void derivesTheSameSecretFromTheGossipKey() {
    Keyring keyring = Keyring.parse(FIFTH.readSetup("join/etc/serf-handler/keyring.json"));
    MessageCipher cipher = new MessageCipher(PeerSecret.changing(keyring::peerSecrets));
    List<Message> all = FIFTH.duringSetup("peer_port");
    List<String> responses = new ArrayList<>();
    for (int i = 0; i < all.size(); i += 2) {
      byte[] response = cipher.openReply(all.get(i + 1).httpBody(), all.get(i).httpBody());
      responses.add(new String(requireNonNull(response), UTF_8));
    }
    assertThat(responses).anyMatch(response -> response.contains("x".repeat(1500)));
  }
}
