package io.github.serfhandler.cluster.status;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Finds the products whose configuration would be lost if all ephemeral nodes were scaled in.
 * Stateless.
 *
 * <p>A permanent node has a copy if its status lists the product. If it is down, its tags decide,
 * so that a reboot causes no warning. If its list is incomplete, a note replaces the warning.
 */
public final class EphemeralCopies {
  private EphemeralCopies() {}

  /** Returns the warning for a product. */
  public static Problem problem(String product) {
    return Problem.warning(
            ProblemCode.CONFIG_ONLY_EPHEMERAL,
            "only ephemeral nodes store the configuration of " + product)
        .because("it is lost when the last of them is gone")
        .fix(
            "add %s to the setting config.keep on a permanent node, and reload serf-handler there"
                .formatted(product))
        .naming(product);
  }

  static List<Problem> problems(ClusterStatus status, Catalog catalog) {
    Map<String, Set<String>> holders = new TreeMap<>();
    for (Node node : catalog.nodes()) {
      NodeStatus response = status.answers().get(node.name());
      if (response != null && node.isEphemeral() && node.status() == MemberStatus.ALIVE) {
        response
            .keys()
            .forEach((product, keys) -> {
              if (!keys.isEmpty() && NameRules.isLegal(product)) {
                holders.computeIfAbsent(product, name -> new TreeSet<>()).add(node.name());
              }
            });
      }
    }
    Set<String> uncertain = new TreeSet<>();
    for (Node node : catalog.nodes()) {
      if (!holders.isEmpty() && !node.isEphemeral() && node.status() != MemberStatus.LEFT) {
        holders.keySet().removeIf(product -> hasCopy(node, product, status));
        NodeStatus response = status.answers().get(node.name());
        holders.keySet().stream()
            .filter(product -> response != null && mayOmit(response, product))
            .forEach(uncertain::add);
      }
    }
    return holders.entrySet().stream()
        .map(one ->
            (uncertain.contains(one.getKey()) ? note(one.getKey()) : problem(one.getKey()))
                .on(one.getValue()))
        .toList();
  }

  private static boolean hasCopy(Node node, String product, ClusterStatus status) {
    NodeStatus response = status.answers().get(node.name());
    if (response == null) {
      return node.products().contains(product)
          && (node.status() == MemberStatus.FAILED || status.asked().contains(node.name()));
    }
    return response.keys().containsKey(product)
        || (node.products().contains(product) && mayOmit(response, product));
  }

  private static Problem note(String product) {
    return ClusterStatus.incompleteNote(
            "no permanent node has confirmed a copy of the configuration of " + product)
        .because("a node has just started or reloaded, or cannot list all of its products")
        .fix("to list the copies, run: serf-handler config status " + product)
        .naming(product);
  }

  private static boolean mayOmit(NodeStatus response, String product) {
    Set<String> listed = response.keys().keySet();
    return response.flags().contains(NodeStatus.Flag.KEYS_UNKNOWN)
        // A response that is too long omits the last products by name.
        || (response.flags().contains(NodeStatus.Flag.KEYS_OMITTED)
            && listed.stream().allMatch(name -> name.compareTo(product) < 0));
  }
}
