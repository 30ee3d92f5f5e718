package io.github.serfhandler.service.replication;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.client.UserEvent;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.security.SecureRandom;
import javax.crypto.AEADBadTagException;
import javax.crypto.Cipher;
import javax.crypto.spec.GCMParameterSpec;
import javax.crypto.spec.SecretKeySpec;

/**
 * Serf's queries and user events as bytes for a member's Serf port. Stateless.
 *
 * <p>A query is a {@code messageQuery} ({@code serf/messages.go}). It has the flag "no broadcast",
 * "used to selectively send queries to individual members", and no time for an answer, so that no
 * member sends one. A {@code messageUserEvent} has no such flag; members drop those that they have
 * got before. Both travel as {@code userMsg} of memberlist ({@code net.go}, {@code security.go}),
 * in one packet or over a connection. Serf reads maps by the names of their members, and strings in
 * MessagePack's old format in all its versions (0.8 to 0.11).
 */
final class SerfMessage {
  /** What memberlist itself puts into a packet at most ({@code UDPBufferSize}). */
  static final int MAX_PACKET = 1400;

  private static final int USER_EVENT = 3; // messageUserEventType
  private static final int QUERY = 4; // messageQueryType
  private static final int NO_BROADCAST = 2;
  private static final int PING = 0;
  private static final int USER_MESSAGE = 8;
  private static final int ENCRYPTED = 10;
  private static final int ENCRYPTION_VERSION = 1;
  private static final int STREAM_HEADER = 5;
  private static final int NONCE = 12;
  private static final int TAG = 16;

  private static final SecureRandom RANDOM = new SecureRandom();

  private SerfMessage() {}

  /** Returns the longest payload of a query with this name that fits into one packet. */
  static int maxPayload(String name) {
    int empty = query(name, new byte[0], 0).length;
    return MAX_PACKET
        - 1
        - ENCRYPTION_VERSION
        - NONCE
        - TAG
        - empty
        - 2; // Its length takes 2 more.
  }

  /**
   * Returns a query. Members ignore one that they have got before, which has the same time and ID.
   *
   * @param time a Lamport time
   */
  static byte[] query(String name, byte[] payload, long time) {
    ByteArrayOutputStream out = new ByteArrayOutputStream(payload.length + 80);
    out.write(QUERY);
    out.write(0x80 | 5); // A map.
    text(out, "LTime");
    number(out, time);
    text(out, "ID");
    number(out, RANDOM.nextInt() & 0xffffffffL);
    text(out, "Flags");
    out.write(NO_BROADCAST);
    text(out, "Name");
    text(out, name);
    text(out, "Payload");
    bytes(out, payload);
    return out.toByteArray();
  }

  /** Returns a user event as its sender has broadcast it. */
  static byte[] userEvent(UserEvent event) {
    ByteArrayOutputStream out = new ByteArrayOutputStream(event.payload().size() + 80);
    out.write(USER_EVENT);
    out.write(0x80 | 3); // A map.
    text(out, "LTime");
    number(out, event.ltime());
    text(out, "Name");
    text(out, event.name());
    text(out, "Payload");
    bytes(out, event.payload().bytes());
    return out.toByteArray();
  }

  /**
   * Returns the packet with a message.
   *
   * @param key the key of the cluster; empty if it has none
   */
  static byte[] packet(byte[] message, byte[] key) {
    byte[] content =
        ByteBuffer.allocate(message.length + 1).put((byte) USER_MESSAGE).put(message).array();
    return key.length == 0 ? content : encrypted(content, key, new byte[0]);
  }

  /** Returns what a connection carries instead, for a message of any length. */
  static byte[] stream(byte[] message, byte[] key) {
    ByteArrayOutputStream out = new ByteArrayOutputStream(message.length + 32);
    out.write(USER_MESSAGE);
    out.write(0x80 | 1);
    text(out, "UserMsgLen");
    number(out, message.length);
    out.writeBytes(message);
    return framed(out.toByteArray(), key);
  }

  /** Returns memberlist's ping for a connection. The agent responds under its primary key. */
  static byte[] ping(byte[] key) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    out.write(PING);
    out.write(0x80 | 1);
    text(out, "SeqNo");
    out.write(0);
    return framed(out.toByteArray(), key);
  }

  private static byte[] framed(byte[] content, byte[] key) {
    if (key.length == 0) {
      return content;
    }
    int length = 1 + NONCE + content.length + TAG;
    byte[] head = ByteBuffer.allocate(STREAM_HEADER).put((byte) ENCRYPTED).putInt(length).array();
    return ByteBuffer.allocate(STREAM_HEADER + length)
        .put(head)
        .put(encrypted(content, key, head))
        .array();
  }

  /** Returns whether the bytes that an agent sent over a connection are encrypted with a key. */
  static boolean isEncryptedWith(byte[] stream, byte[] key) {
    int nonce = STREAM_HEADER + 1;
    if (stream.length < nonce + NONCE + TAG || stream[0] != ENCRYPTED) {
      return false;
    }
    try {
      Cipher cipher = Cipher.getInstance("AES/GCM/NoPadding");
      cipher.init(
          Cipher.DECRYPT_MODE,
          new SecretKeySpec(key, "AES"),
          new GCMParameterSpec(TAG * Byte.SIZE, stream, nonce, NONCE));
      cipher.updateAAD(stream, 0, STREAM_HEADER);
      byte[] unused = cipher.doFinal(stream, nonce + NONCE, stream.length - nonce - NONCE);
      return true;
    } catch (AEADBadTagException e) {
      return false;
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("AES-GCM is missing", e);
    }
  }

  private static byte[] encrypted(byte[] message, byte[] key, byte[] authenticated) {
    byte[] nonce = new byte[NONCE];
    RANDOM.nextBytes(nonce);
    try {
      Cipher cipher = Cipher.getInstance("AES/GCM/NoPadding");
      cipher.init(
          Cipher.ENCRYPT_MODE,
          new SecretKeySpec(key, "AES"),
          new GCMParameterSpec(TAG * Byte.SIZE, nonce));
      cipher.updateAAD(authenticated);
      byte[] sealed = cipher.doFinal(message);
      return ByteBuffer.allocate(1 + NONCE + sealed.length)
          .put((byte) ENCRYPTION_VERSION)
          .put(nonce)
          .put(sealed)
          .array();
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("AES-GCM is missing", e); // Each Java has it.
    }
  }

  private static void text(ByteArrayOutputStream out, String text) {
    bytes(out, text.getBytes(UTF_8));
  }

  private static void bytes(ByteArrayOutputStream out, byte[] bytes) {
    if (bytes.length < 32) {
      out.write(0xa0 | bytes.length);
    } else if (bytes.length < 1 << 16) {
      out.write(0xda);
      out.write(bytes.length >> 8);
      out.write(bytes.length);
    } else {
      out.write(0xdb);
      out.writeBytes(ByteBuffer.allocate(4).putInt(bytes.length).array());
    }
    out.writeBytes(bytes);
  }

  private static void number(ByteArrayOutputStream out, long number) {
    out.write(0xcf);
    out.writeBytes(ByteBuffer.allocate(8).putLong(number).array());
  }
}
