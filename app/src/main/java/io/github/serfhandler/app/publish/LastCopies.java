package io.github.serfhandler.app.publish;

import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.util.Names;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/**
 * Warns when nodes take the last copy of a product's configuration out of the cluster. Stateless.
 */
public final class LastCopies {
  /** The number of each product's nodes that are asked before all other nodes are. */
  private static final int SAMPLE = 3;

  private LastCopies() {}

  /**
   * Warns if this node has keys that no other node reports. A failure is only a warning too.
   *
   * @param timeout for each query; 0 for the Serf agent's default
   */
  public static void warnBeforeLeave(Invocation invocation, SerfClient client, Duration timeout)
      throws InterruptedException {
    try {
      LocalStore store = invocation.configStore();
      Set<String> products = new TreeSet<>();
      Factories.replica(invocation.settings(), store).status("", store.products()).stream()
          .flatMap(status -> status.products().stream())
          .filter(row -> row.keys() > 0)
          .forEach(row -> products.add(row.product()));
      ProductNodes cluster = new ProductNodes(client, invocation);
      Set<String> others = cluster.alive();
      others.remove(cluster.self());
      for (String product : withoutCopy(products, cluster, others, timeout)) {
        invocation.warn(
            "this node takes the last copy of the configuration of %1$s, because no other running node has it; to save it for an import, run here: serf-handler config export %1$s"
                .formatted(product));
      }
    } catch (SerfException | StoreException | RejectedException e) {
      invocation.warn(
          "cannot check whether this node has the last copy of any configuration: "
              + e.getMessage());
    }
  }

  /** Warns if no running node has keys of a product of these members, which cannot be asked. */
  public static void warnBeforeRemoval(
      Invocation invocation, SerfClient client, List<Member> removed) {
    List<Node> nodes = Catalog.of(removed).nodes();
    Set<String> products = new TreeSet<>();
    nodes.forEach(node -> products.addAll(node.products()));
    if (products.isEmpty()) {
      return;
    }
    ProductNodes cluster = new ProductNodes(client, invocation);
    for (String product : withoutCopy(products, cluster, cluster.alive(), Duration.ZERO)) {
      List<String> names =
          nodes.stream().filter(node -> node.products().contains(product)).map(Node::name).toList();
      invocation.warn(
          "no running node has configuration of %1$s; if any was published, the last copy is on %2$s; to save it for an import, start that machine and run: serf-handler config export %1$s"
              .formatted(product, SafeText.escape(Names.of(names))));
    }
  }

  /** Returns the products of which none of these nodes reports a key. */
  private static Set<String> withoutCopy(
      Set<String> products, ProductNodes cluster, Set<String> nodes, Duration timeout) {
    Set<String> sample = new TreeSet<>();
    products.forEach(product ->
        cluster.of(product).stream().filter(nodes::contains).limit(SAMPLE).forEach(sample::add));
    Set<String> rest = new TreeSet<>(nodes);
    rest.removeAll(sample);
    Set<String> missing = new TreeSet<>(products);
    for (Set<String> asked : List.of(sample, rest)) {
      if (missing.isEmpty()) {
        break;
      }
      ProductNodes.Answers answers = cluster.askOnly("", asked, timeout);
      List<String> truncated =
          answers.statuses().entrySet().stream()
              .filter(one -> one.getValue().more())
              .map(Map.Entry::getKey)
              .toList();
      missing.removeIf(product ->
          hasKeys(product, answers)
              || hasKeys(product, cluster.askOnly(product, truncated, timeout)));
    }
    return missing;
  }

  private static boolean hasKeys(String product, ProductNodes.Answers answers) {
    return answers.statuses().values().stream()
        .flatMap(status -> status.products().stream())
        .anyMatch(row -> row.product().equals(product) && row.keys() > 0);
  }
}
