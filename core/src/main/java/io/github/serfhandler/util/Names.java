package io.github.serfhandler.util;

import java.util.Collection;
import java.util.List;
import java.util.stream.Collectors;

/** Abbreviates long lists for messages. Stateless. */
public final class Names {
  private static final int MAX_SHOWN = 3;

  private Names() {}

  /** Returns the first three names, and how many others there are: {@code a, b, c and 34 more}. */
  public static String of(Collection<?> names) {
    return of(names, ", ", MAX_SHOWN);
  }

  /** Returns the first texts, and how many others there are: {@code a; b and 34 more}. */
  public static String of(Collection<?> texts, String separator, int max) {
    List<String> shown = texts.stream().limit(max).map(String::valueOf).toList();
    int others = texts.size() - shown.size();
    return shown.stream().collect(Collectors.joining(separator))
        + (others > 0 ? " and " + others + " more" : "");
  }
}
