package io.github.serfhandler.config;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.config.kv.KvMapping;
import io.github.serfhandler.config.kv.PlainPair;

/**
 * A folder of Consul's KV API: all keys whose names start with a prefix. Immutable.
 *
 * @param prefix ends with a slash, so that {@code mail/} does not contain {@code mail2/PORT}
 */
public record KvFolder(String prefix) implements KeySelector {
  public KvFolder {
    if (!prefix.endsWith("/") || !PlainPair.isName(prefix)) {
      throw new RejectedException(
          "%s is not a valid key prefix; write it with a trailing slash and no leading slash, such as mail/"
              .formatted(SafeText.quote(prefix)));
    }
  }

  /** Returns whether this is {@code PRODUCT/} or {@code config/PRODUCT/}. */
  public boolean isFolderOf(String product) {
    return KvMapping.withoutAliasFolder(prefix).equals(product + "/");
  }

  @Override
  public String toString() {
    return SafeText.escape(prefix);
  }
}
