package io.github.serfhandler.source.watch;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.util.Names;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * An item of a source that is not published. Immutable.
 *
 * @param name the name of the item, which is shortened and made printable
 * @param isProblem whether the item was meant to be published
 */
record LeftOut(String name, String reason, boolean isProblem) {
  private static final int MAX_NAME_LENGTH = 200;

  LeftOut {
    name = SafeText.replace(SafeText.shorten(name, MAX_NAME_LENGTH), '?');
  }

  /** Describes items, grouped by their first {@code max} reasons; empty if there are none. */
  static String describe(Collection<LeftOut> items, int max) {
    Map<String, List<String>> byReason = new LinkedHashMap<>();
    for (LeftOut item : items) {
      byReason.computeIfAbsent(item.reason, unused -> new ArrayList<>()).add(item.name);
    }
    List<String> texts = new ArrayList<>();
    byReason.forEach((reason, names) -> texts.add(Names.of(names) + ": " + reason));
    return Names.of(texts, "; ", max);
  }

  @Override
  public String toString() {
    return name + ": " + reason;
  }
}
