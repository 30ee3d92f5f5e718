package io.github.serfhandler.app.text;

import io.github.serfhandler.util.Names;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;

/**
 * Formats the problems of several nodes, grouped by reason: {@code web1, web2, web3 and 17 more:
 * haproxy.cfg is rejected by its check}. Stateless.
 */
public final class NodeReasons {
  private static final int MAX_NAMES = 5;
  private static final int MAX_REASONS = 5;

  private NodeReasons() {}

  /** Lists node names in the given order, abbreviating a long list. */
  public static String names(Collection<String> nodes) {
    return nodes.size() <= MAX_NAMES ? Names.of(nodes, ", ", MAX_NAMES) : Names.of(nodes);
  }

  /** Groups nodes by reason, the most frequent reason first. */
  public static Map<String, List<String>> group(SortedMap<String, String> reasons) {
    Map<String, List<String>> nodes = new LinkedHashMap<>();
    reasons.forEach(
        (node, reason) -> nodes.computeIfAbsent(reason, same -> new ArrayList<>()).add(node));
    Map<String, List<String>> sorted = new LinkedHashMap<>();
    nodes.entrySet().stream()
        .sorted(Comparator.comparingInt(one -> -one.getValue().size()))
        .forEach(one -> sorted.put(one.getKey(), one.getValue()));
    return sorted;
  }

  /** Returns the reasons in one line, each with its nodes. */
  public static String text(SortedMap<String, String> reasons) {
    List<String> parts = new ArrayList<>();
    int others = reasons.size();
    for (Map.Entry<String, List<String>> one : group(reasons).entrySet()) {
      if (parts.size() == MAX_REASONS) {
        parts.add("and %d more nodes".formatted(others));
        break;
      }
      parts.add(names(one.getValue()) + ": " + one.getKey());
      others -= one.getValue().size();
    }
    return String.join("; ", parts);
  }
}
