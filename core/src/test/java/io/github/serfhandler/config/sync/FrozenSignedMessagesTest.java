package io.github.serfhandler.config.sync;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.config.PublicKey;
import io.github.serfhandler.config.PurgeMarker;
import io.github.serfhandler.config.Trust;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateValidator;
import io.github.serfhandler.config.publish.ConfigMessage;
import io.github.serfhandler.testing.FrozenMessages;
import io.github.serfhandler.testing.FrozenMessages.Message;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.EnumSource;

/** Replays the messages with which a release purged a key and replaced its signing key. */
@ParameterizedClass
@EnumSource(value = FrozenMessages.class, from = "EIGHTH")
class FrozenSignedMessagesTest {
  private static final PeerSecret SECRET = PeerSecret.of("a-test-secret-of-16");

  private final FrozenMessages release;

  FrozenSignedMessagesTest(FrozenMessages release) {
    this.release = release;
  }

  private Update update(String part) {
    return ConfigMessage.parse(release.find("signed/config_updated", "query", part).bytes())
        .update();
  }

  @Test
  void readsAndWritesAPurgeMarker() {
    Update frozen = update("purged");
    PurgeMarker marker = new PurgeMarker(update("password").key(), 2);

    assertThat(PurgeMarker.of(frozen)).contains(marker);
    assertThat(marker.asUpdate(2).withSignature(frozen.signature())).isEqualTo(frozen);
  }

  @Test
  void listsAndReplacesSignatures(@TempDir Path temp) throws InterruptedException {
    List<PublicKey> keys =
        Stream.of(release.read("signed/public-keys.txt").strip().split(",", -1))
            .map(PublicKey::parse)
            .toList();
    Optional<PublicKey> newKey = Optional.of(keys.get(1));
    PeerNode node = new PeerNode(temp, UpdateValidator.ACCEPT_ALL, Trust.of(keys));
    node.replica.share(Set.of("shop"));
    node.store(update("port"));
    UnaryOperator<byte[]> responder = SignatureExchange.responder(node.replica, newKey, () -> true);
    MessageCipher cipher = new MessageCipher(SECRET);

    List<Message> frozen = release.all("signed/peer_port", "request", "response");
    for (int i = 0; i < frozen.size(); i += 2) {
      if (frozen.get(i).text().startsWith("POST " + SignatureExchange.PATH)) {
        byte[] request = frozen.get(i).httpBody();
        byte[] response = requireNonNull(cipher.answer(request, responder));
        assertThat(cipher.openReply(response, request))
            .isNotNull()
            .isEqualTo(cipher.openReply(frozen.get(i + 1).httpBody(), request));
      }
    }

    Update stored = node.replica.newest(update("port").key()).orElseThrow();
    assertThat(Trust.of(keys).signer(stored.key(), stored.version(), stored.signature()))
        .isEqualTo(newKey);
  }
}
