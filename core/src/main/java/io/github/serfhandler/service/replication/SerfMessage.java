package io.github.serfhandler.service.replication;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.client.internal.msgpack.MsgpackWriter;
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
    MsgpackWriter out = start(QUERY, 5);
    out.string("LTime").uint64(time);
    out.string("ID").uint64(RANDOM.nextInt() & 0xffffffffL);
    out.string("Flags").unsigned(NO_BROADCAST);
    out.string("Name").oldRaw(name.getBytes(UTF_8));
    return out.string("Payload").oldRaw(payload).toByteArray();
  }

  /** Returns a user event as its sender has broadcast it. */
  static byte[] userEvent(UserEvent event) {
    MsgpackWriter out = start(USER_EVENT, 3);
    out.string("LTime").uint64(event.ltime());
    out.string("Name").oldRaw(event.name().getBytes(UTF_8));
    return out.string("Payload").oldRaw(event.payload().bytes()).toByteArray();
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
    byte[] head = start(USER_MESSAGE, 1).string("UserMsgLen").uint64(message.length).toByteArray();
    return framed(
        ByteBuffer.allocate(head.length + message.length).put(head).put(message).array(), key);
  }

  /** Returns memberlist's ping for a connection. The agent responds under its primary key. */
  static byte[] ping(byte[] key) {
    return framed(start(PING, 1).string("SeqNo").unsigned(0).toByteArray(), key);
  }

  /** Starts a message with its type, which takes one byte, and the head of its map. */
  private static MsgpackWriter start(int type, int fields) {
    return new MsgpackWriter(Integer.MAX_VALUE).unsigned(type).map(fields);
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
      Cipher cipher = cipher(Cipher.DECRYPT_MODE, key, stream, nonce);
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
      Cipher cipher = cipher(Cipher.ENCRYPT_MODE, key, nonce, 0);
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

  private static Cipher cipher(int mode, byte[] key, byte[] nonce, int offset)
      throws GeneralSecurityException {
    Cipher cipher = Cipher.getInstance("AES/GCM/NoPadding");
    GCMParameterSpec parameters = new GCMParameterSpec(TAG * Byte.SIZE, nonce, offset, NONCE);
    cipher.init(mode, new SecretKeySpec(key, "AES"), parameters);
    return cipher;
  }
}
