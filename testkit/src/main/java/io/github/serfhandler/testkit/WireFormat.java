package io.github.serfhandler.testkit;

/** How a peer encodes text and bytes in msgpack. */
public enum WireFormat {
  /**
   * Encodes text as {@code str} (including str8) and bytes as {@code bin}, as Serf agents since 0.8
   * do.
   */
  MODERN,
  /**
   * Encodes both text and bytes as raw with a 5, 16 or 32 bit length, without str8 and bin, as
   * msgpack did before 2013.
   */
  OLD_RAW,
  /**
   * Encodes both text and bytes as {@code bin}. No Serf agent does this, but a robust reader
   * accepts it.
   */
  TEXT_AS_BIN
}
