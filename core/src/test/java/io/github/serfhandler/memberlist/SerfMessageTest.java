package io.github.serfhandler.memberlist;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HexFormat;
import javax.crypto.Cipher;
import javax.crypto.spec.GCMParameterSpec;
import javax.crypto.spec.SecretKeySpec;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SerfMessageTest {
  /**
   * A message that real Serf agents accept. {@code DirectMessagesIT} sends messages of this form.
   */
  private static final String ACCEPTED =
      "04" // A query.
          + "85a54c54696d65cf000000000000002a" // LTime 42.
          + "a24944cf00000000________" // ID.
          + "a5466c61677302" // Flags: no broadcast.
          + "a44e616d65ab6e6f64655f7265636f7264" // Name node_record.
          + "a75061796c6f6164a568656c6c6f"; // Payload hello.

  private static byte[] opened(byte[] sealed, byte[] key, byte[] authenticated) throws Exception {
    assertThat(sealed[0]).isEqualTo((byte) 1);
    Cipher cipher = Cipher.getInstance("AES/GCM/NoPadding");
    cipher.init(
        Cipher.DECRYPT_MODE,
        new SecretKeySpec(key, "AES"),
        new GCMParameterSpec(128, sealed, 1, 12));
    cipher.updateAAD(authenticated);
    return cipher.doFinal(sealed, 13, sealed.length - 13);
  }

  @Test
  void isWhatSerfReads() {
    byte[] query = SerfMessage.query("node_record", "hello".getBytes(UTF_8), 42);
    String hex = HexFormat.of().formatHex(query);
    int id = ACCEPTED.indexOf('_');
    assertThat(hex.substring(0, id) + "________" + hex.substring(id + 8)).isEqualTo(ACCEPTED);
    assertThat(SerfMessage.packet(query, new byte[0]))
        .startsWith(8, 4)
        .endsWith(query)
        .hasSize(query.length + 1);
    assertThat(SerfMessage.query("node_record", "hello".getBytes(UTF_8), 42))
        .as("with an ID of its own, or members take it for the same")
        .isNotEqualTo(query);
  }

  @ParameterizedTest
  @ValueSource(ints = {16, 24, 32})
  void isEncryptedWithEachKindOfKey(int length) throws Exception {
    byte[] key = new byte[length];
    Arrays.fill(key, (byte) length);
    byte[] query = SerfMessage.query("node_record", new byte[70_000], 1);
    byte[] packet = SerfMessage.packet(query, key);
    assertThat(opened(packet, key, new byte[0])).isEqualTo(SerfMessage.packet(query, new byte[0]));

    byte[] stream = SerfMessage.stream(query, key);
    byte[] head = Arrays.copyOf(stream, 5);
    assertThat(head[0]).isEqualTo((byte) 10);
    assertThat(ByteBuffer.wrap(head, 1, 4).getInt()).isEqualTo(stream.length - 5);
    assertThat(opened(Arrays.copyOfRange(stream, 5, stream.length), key, head))
        .isEqualTo(SerfMessage.stream(query, new byte[0]));
  }

  @Test
  void fillsAPacket() {
    byte[] longest = new byte[SerfMessage.maxPayload("node_record")];
    byte[] query = SerfMessage.query("node_record", longest, Long.MAX_VALUE);
    assertThat(SerfMessage.packet(query, new byte[16])).hasSize(1400);
  }
}
