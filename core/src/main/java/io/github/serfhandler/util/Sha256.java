package io.github.serfhandler.util;

import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;

/** SHA-256 hashing without checked exceptions. Every Java runtime provides the algorithm. */
public final class Sha256 {
  private Sha256() {}

  /** Returns an empty digest. */
  public static MessageDigest digest() {
    try {
      return MessageDigest.getInstance("SHA-256");
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("this Java has no SHA-256", e);
    }
  }

  /** Returns the hash of these bytes. */
  public static byte[] of(byte[] bytes) {
    return digest().digest(bytes);
  }
}
