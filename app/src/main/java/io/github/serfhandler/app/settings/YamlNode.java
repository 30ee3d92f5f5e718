package io.github.serfhandler.app.settings;

import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A value in the settings file: a string, a list, a mapping, or null (all three components are
 * null). Immutable.
 *
 * @param line the 1-based line of its key, or its own line in a list
 * @param fields the values of a mapping by key, in file order
 */
record YamlNode(
    int line,
    @Nullable String text,
    @Nullable List<YamlNode> items,
    @Nullable Map<String, YamlNode> fields) {
  static YamlNode ofText(@Nullable String text) {
    return new YamlNode(0, text, null, null);
  }

  boolean isNull() {
    return text == null && items == null && fields == null;
  }

  /** Returns this node, or fails if it has no value. */
  YamlNode requireValue() {
    if (isNull()) {
      throw new IllegalArgumentException("has no value; specify one or remove the line");
    }
    return this;
  }

  /** Formats the value without line numbers, so that equal values give equal strings. */
  @Override
  public String toString() {
    return text != null ? text : items != null ? items.toString() : String.valueOf(fields);
  }
}
