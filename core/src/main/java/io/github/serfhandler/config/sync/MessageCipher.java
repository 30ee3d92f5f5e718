package io.github.serfhandler.config.sync;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.util.Sha256;
import java.security.GeneralSecurityException;
import java.security.SecureRandom;
import java.util.List;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import javax.crypto.AEADBadTagException;
import javax.crypto.Cipher;
import javax.crypto.Mac;
import javax.crypto.spec.GCMParameterSpec;
import javax.crypto.spec.SecretKeySpec;
import org.jspecify.annotations.Nullable;

/**
 * Encrypts the messages between peers with AES-256-GCM. Thread-safe. A random IV of 12 bytes
 * precedes the ciphertext.
 *
 * <p>Requests and responses have different keys, so a reflected request is not a valid response. A
 * response is bound to the bytes of its request, so a recorded response is not valid for another
 * request.
 */
public final class MessageCipher {
  /** Size difference between an encrypted message and its content. */
  static final int OVERHEAD = 28;

  private static final int IV_BYTES = 12;
  private static final int TAG_BYTES = 16;
  private static final byte[] REQUEST = "serf-handler peer request 1".getBytes(UTF_8);
  private static final byte[] REPLY = "serf-handler peer reply 1".getBytes(UTF_8);

  /** The request and response keys derived from one secret. */
  public record Keys(SecretKeySpec request, SecretKeySpec reply) {
    public Keys(byte[] request, byte[] reply) {
      this(new SecretKeySpec(request, "AES"), new SecretKeySpec(reply, "AES"));
    }
  }

  private final Supplier<List<Keys>> keys;
  private final SecureRandom random = new SecureRandom();

  MessageCipher(PeerSecret secret) {
    this.keys = () -> secret.secrets().stream().map(one -> derive(one.getBytes(UTF_8))).toList();
  }

  public MessageCipher(List<Keys> keys) {
    List<Keys> fixed = List.copyOf(keys);
    this.keys = () -> fixed;
  }

  /** Returns a cipher that sends with the first of some secrets, and accepts all of them. */
  public static MessageCipher derivedFrom(List<byte[]> secrets) {
    return new MessageCipher(secrets.stream().map(MessageCipher::derive).toList());
  }

  private static Keys derive(byte[] secret) {
    return new Keys(mac(secret, REQUEST), mac(secret, REPLY));
  }

  /** Returns the HMAC with SHA-256. */
  public static byte[] mac(byte[] key, byte[] text) {
    try {
      Mac mac = Mac.getInstance("HmacSHA256");
      mac.init(new SecretKeySpec(key, "HmacSHA256"));
      return mac.doFinal(text);
    } catch (GeneralSecurityException e) {
      throw unsupported(e);
    }
  }

  /** Encrypts a request. */
  public byte[] request(byte[] content) {
    return encrypt(keys.get().get(0).request(), content, REQUEST);
  }

  /** Decrypts a request that needs no response; returns null if it is not authentic. */
  public byte @Nullable [] openRequest(byte[] request) {
    return decrypt(keys.get().get(0).request(), request, REQUEST);
  }

  /**
   * Decrypts a request, passes it to {@code handler} and encrypts the response.
   *
   * @return the response; null if the request was not encrypted with one of the secrets
   */
  public byte @Nullable [] answer(byte[] request, UnaryOperator<byte[]> handler) {
    for (Keys one : keys.get()) {
      byte[] content = decrypt(one.request(), request, REQUEST);
      if (content != null) {
        return encrypt(one.reply(), handler.apply(content), Sha256.of(request));
      }
    }
    return null;
  }

  /** Decrypts the response to a request; returns null if it is not authentic. */
  public byte @Nullable [] openReply(byte[] reply, byte[] request) {
    byte[] bound = Sha256.of(request);
    // Try all keys, because a rotation may have changed their order since the request.
    for (Keys one : keys.get()) {
      byte[] content = decrypt(one.reply(), reply, bound);
      if (content != null) {
        return content;
      }
    }
    return null;
  }

  private byte[] encrypt(SecretKeySpec key, byte[] content, byte[] bound) {
    byte[] out = new byte[content.length + OVERHEAD];
    byte[] iv = new byte[IV_BYTES];
    random.nextBytes(iv);
    System.arraycopy(iv, 0, out, 0, IV_BYTES);
    try {
      int unused =
          cipher(Cipher.ENCRYPT_MODE, key, out, bound)
              .doFinal(content, 0, content.length, out, IV_BYTES);
      return out;
    } catch (GeneralSecurityException e) {
      throw unsupported(e);
    }
  }

  private static byte @Nullable [] decrypt(SecretKeySpec key, byte[] message, byte[] bound) {
    if (message.length < OVERHEAD) {
      return null;
    }
    try {
      return cipher(Cipher.DECRYPT_MODE, key, message, bound)
          .doFinal(message, IV_BYTES, message.length - IV_BYTES);
    } catch (AEADBadTagException e) {
      return null;
    } catch (GeneralSecurityException e) {
      throw unsupported(e);
    }
  }

  /** Returns a cipher with the IV at the start of the message. */
  private static Cipher cipher(int mode, SecretKeySpec key, byte[] message, byte[] bound)
      throws GeneralSecurityException {
    Cipher cipher = Cipher.getInstance("AES/GCM/NoPadding");
    cipher.init(mode, key, new GCMParameterSpec(TAG_BYTES * 8, message, 0, IV_BYTES));
    cipher.updateAAD(bound);
    return cipher;
  }

  private static IllegalStateException unsupported(GeneralSecurityException e) {
    return new IllegalStateException("this Java does not support AES-GCM", e);
  }
}
