package io.github.serfhandler.config.sync;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.membership.Keyring;
import io.github.serfhandler.testing.FrozenMessages;
import io.github.serfhandler.testing.FrozenMessages.Message;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Decrypts the peer port exchanges of released nodes that have a keyring instead of a peer secret.
 */
@ParameterizedClass
@EnumSource(value = FrozenMessages.class, from = "FIFTH")
class FrozenPeerSecretTest {
  private final FrozenMessages release;

  FrozenPeerSecretTest(FrozenMessages release) {
    this.release = release;
  }

  @Test
  void derivesTheSameSecretFromTheGossipKey() {
    Keyring keyring = Keyring.parse(release.readSetup("join/etc/serf-handler/keyring.json"));
    MessageCipher cipher = new MessageCipher(PeerSecret.changing(keyring::peerSecrets));
    List<Message> all = release.duringSetup("peer_port");
    List<String> responses = new ArrayList<>();
    for (int i = 0; i < all.size(); i += 2) {
      byte[] response = cipher.openReply(all.get(i + 1).httpBody(), all.get(i).httpBody());
      responses.add(new String(requireNonNull(response), UTF_8));
    }
    assertThat(responses).anyMatch(response -> response.contains("x".repeat(1500)));
  }
}
