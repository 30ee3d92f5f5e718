package io.github.serfhandler.memberlist;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.client.internal.msgpack.MsgpackWriter;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.security.SecureRandom;
import java.util.Optional;
import javax.crypto.AEADBadTagException;
import javax.crypto.Cipher;
import javax.crypto.spec.GCMParameterSpec;
import javax.crypto.spec.SecretKeySpec;

/**
 * Encodes queries, user events and membership messages in the wire format of a member's Serf port.
 * Stateless.
 *
 * <p>A query is a {@code messageQuery} ({@code serf/messages.go}). It has the flag "no broadcast",
 * which is "used to selectively send queries to individual members", and no timeout, so that no
 * member responds. A {@code messageUserEvent} has no such flag; members drop events that they have
 * already received. Both are sent as a memberlist {@code userMsg} ({@code net.go}, {@code
 * security.go}), in one UDP packet or over TCP. All Serf versions (0.8 to 0.11) decode maps by
 * field name and accept strings in MessagePack's old format.
 */
public final class SerfMessage {
  /** The maximum packet size that memberlist itself uses ({@code UDPBufferSize}). */
  public static final int MAX_PACKET = 1400;

  private static final int USER_EVENT = 3; // messageUserEventType
  private static final int QUERY = 4; // messageQueryType
  private static final int NO_BROADCAST = 2;
  private static final int PING = 0;
  private static final int USER_MESSAGE = 8;
  static final int ENCRYPTED = 10;
  private static final int ENCRYPTION_VERSION = 1;
  private static final int STREAM_HEADER = 5;
  private static final int NONCE = 12;
  private static final int TAG = 16;

  private static final SecureRandom RANDOM = new SecureRandom();

  private SerfMessage() {}

  /** Returns the longest payload of a query with this name that fits into one packet. */
  public static int maxPayload(String name) {
    int empty = query(name, new byte[0], 0).length;
    return MAX_PACKET
        - 1
        - ENCRYPTION_VERSION
        - NONCE
        - TAG
        - empty
        - 2; // The length prefix of a large payload takes 2 more bytes.
  }

  /**
   * Encodes a query. Members ignore a duplicate, which is a query with the same time and ID.
   *
   * @param time a Lamport time
   */
  public static byte[] query(String name, byte[] payload, long time) {
    MsgpackWriter out = start(QUERY, 5);
    out.string("LTime").uint64(time);
    out.string("ID").uint64(RANDOM.nextInt() & 0xffffffffL);
    out.string("Flags").unsigned(NO_BROADCAST);
    out.string("Name").oldRaw(name.getBytes(UTF_8));
    return out.string("Payload").oldRaw(payload).toByteArray();
  }

  /** Encodes a user event as its original sender broadcast it. */
  public static byte[] userEvent(UserEvent event) {
    MsgpackWriter out = start(USER_EVENT, 3);
    out.string("LTime").uint64(event.ltime());
    out.string("Name").oldRaw(event.name().getBytes(UTF_8));
    return out.string("Payload").oldRaw(event.payload().bytes()).toByteArray();
  }

  /**
   * Wraps a message for sending as a UDP packet.
   *
   * @param key the cluster's encryption key; empty if the cluster is not encrypted
   */
  public static byte[] packet(byte[] message, byte[] key) {
    byte[] content =
        ByteBuffer.allocate(message.length + 1).put((byte) USER_MESSAGE).put(message).array();
    return key.length == 0 ? content : encrypted(content, key, new byte[0]);
  }

  /** Wraps a message of any length for sending over TCP. */
  public static byte[] stream(byte[] message, byte[] key) {
    byte[] head = start(USER_MESSAGE, 1).string("UserMsgLen").uint64(message.length).toByteArray();
    return framed(
        ByteBuffer.allocate(head.length + message.length).put(head).put(message).array(), key);
  }

  /** Encodes memberlist's TCP ping. The Serf agent encrypts its response with its primary key. */
  static byte[] ping(byte[] key) {
    return framed(start(PING, 1).string("SeqNo").unsigned(0).toByteArray(), key);
  }

  /**
   * Encodes memberlist's UDP ping for an encrypted cluster.
   *
   * @param node the only node that is to respond; empty for any
   */
  static byte[] pingPacket(String node, byte[] key) {
    return memberlistPacket(start(PING, 1).string("Node").oldRaw(node.getBytes(UTF_8)), key);
  }

  /** Encrypts one of memberlist's own messages for sending as a UDP packet. */
  static byte[] memberlistPacket(MsgpackWriter message, byte[] key) {
    return encrypted(message.toByteArray(), key, new byte[0]);
  }

  /** Starts a message with its type, which takes one byte, and the head of its map. */
  static MsgpackWriter start(int type, int fields) {
    return new MsgpackWriter(Integer.MAX_VALUE).unsigned(type).map(fields);
  }

  /** Wraps one of memberlist's own messages for sending over TCP. */
  static byte[] framed(byte[] content, byte[] key) {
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

  /** Decrypts the bytes that an agent sent over a connection; empty if it used another key. */
  static Optional<byte[]> decrypt(byte[] stream, byte[] key) {
    int nonce = STREAM_HEADER + 1;
    if (stream.length < nonce + NONCE + TAG || stream[0] != ENCRYPTED) {
      return Optional.empty();
    }
    try {
      Cipher cipher = cipher(Cipher.DECRYPT_MODE, key, stream, nonce);
      cipher.updateAAD(stream, 0, STREAM_HEADER);
      return Optional.of(cipher.doFinal(stream, nonce + NONCE, stream.length - nonce - NONCE));
    } catch (AEADBadTagException e) {
      return Optional.empty();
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
      // Every Java runtime provides AES-GCM.
      throw new IllegalStateException("AES-GCM is missing", e);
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
