package io.github.serfhandler.config;

/** Selects configuration: one {@link Key}, or all keys of a {@link KvFolder}. Immutable. */
public sealed interface KeySelector permits Key, KvFolder {
  /**
   * Parses {@code PRODUCT/KEY}, or the name of a folder, which ends with a slash.
   *
   * @throws RejectedException if the text is neither
   */
  static KeySelector parse(String text) {
    if (text.endsWith("/")) {
      return new KvFolder(text);
    }
    try {
      return Key.parse(text);
    } catch (RejectedException e) {
      throw new RejectedException(e.reason() + "; a Consul KV prefix must end with a slash");
    }
  }
}
