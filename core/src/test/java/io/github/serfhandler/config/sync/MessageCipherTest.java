package io.github.serfhandler.config.sync;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;

class MessageCipherTest {
  private static final String OLD = "correct horse battery";
  private static final String NEW = "incorrect horse battery";

  private final MessageCipher cipher = new MessageCipher(PeerSecret.of(OLD));
  private final byte[] content = "which keys?".getBytes(UTF_8);

  @Test
  void decryptsRequestsAndReplies() {
    byte[] request = cipher.request(content);
    assertThat(request).isNotEqualTo(cipher.request(content));
    assertThat(new String(request, UTF_8)).doesNotContain("keys");
    byte[] reply =
        requireNonNull(
            cipher.answer(request, in -> ("to " + new String(in, UTF_8)).getBytes(UTF_8)));
    assertThat(new String(cipher.openReply(reply, request), UTF_8)).isEqualTo("to which keys?");
  }

  @Test
  void replacesASecretWithoutRejectingMessages() {
    MessageCipher added = new MessageCipher(PeerSecret.of(OLD + "\n" + NEW + "\n"));
    MessageCipher moved = new MessageCipher(PeerSecret.of(NEW + "\n" + OLD + "\n"));
    MessageCipher other = new MessageCipher(PeerSecret.of(NEW));
    for (List<MessageCipher> pair :
        List.of(
            List.of(cipher, added),
            List.of(added, cipher),
            List.of(added, moved),
            List.of(moved, added),
            List.of(moved, other))) {
      byte[] request = pair.get(0).request(content);
      byte[] reply = requireNonNull(pair.get(1).answer(request, in -> in));
      assertThat(pair.get(0).openReply(reply, request)).isEqualTo(content);
    }
    assertThat(other.answer(cipher.request(content), in -> in)).isNull();
  }

  @Test
  void rejectsModifiedReflectedAndReplayedMessages() {
    byte[] request = cipher.request(content);
    byte[] reply = requireNonNull(cipher.answer(request, in -> in));
    for (int i = 0; i < request.length; i++) {
      request[i] ^= 1;
      assertThat(cipher.answer(request, in -> in)).isNull();
      assertThat(cipher.openReply(reply, request)).isNull();
      request[i] ^= 1;
      reply[i] ^= 1;
      assertThat(cipher.openReply(reply, request)).isNull();
      reply[i] ^= 1;
      assertThat(cipher.answer(Arrays.copyOf(request, i), in -> in)).isNull();
    }
    assertThat(cipher.openReply(request, request)).isNull();
    assertThat(cipher.openReply(reply, cipher.request(content))).isNull();
    assertThat(cipher.answer(reply, in -> in)).isNull();
  }
}
