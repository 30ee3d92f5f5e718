package io.github.serfhandler.app.commands.service;

import io.github.serfhandler.history.Change;
import io.github.serfhandler.history.Change.Kind;
import io.github.serfhandler.history.ChangeRecorder;
import java.util.function.Predicate;

/**
 * Selects the changes of a service, container, key or node, and those that can explain them: the
 * configuration, failed reloads, the mass-loss guard, and the periods without a daemon. Not
 * thread-safe.
 */
final class HistoryFilter implements Predicate<Change> {
  private final String name;
  private final String node;
  private final String product;
  private final String withoutProduct;
  private final String asProduct;
  private final String inText;
  private boolean hasMatched;

  /** Creates a filter. An empty name or node stands for all. */
  HistoryFilter(String name, String node) {
    this.name = name;
    this.node = node;
    this.product = name.substring(0, name.indexOf('/') + 1);
    this.withoutProduct = "/" + name;
    this.asProduct = name + "/";
    this.inText = !name.contains(":") ? "" : (product.isEmpty() ? "/" : " ") + name + " ";
  }

  @Override
  public boolean test(Change one) {
    boolean matches = name.isEmpty() || isNamed(one) || (node.isEmpty() && one.node().equals(name));
    // The subject of a change set is its product, and any key of it may have changed.
    boolean isSet = one.kind() == Kind.CONFIG && product.equals(one.subject() + "/");
    hasMatched |= matches || isSet;
    return matches
        || switch (one.kind()) {
          case AGENT, GUARD -> true;
          case FILE -> one.instance().equals(ChangeRecorder.RELOAD_FAILED);
          case CONFIG, ROLLOUT -> isSet || one.subject().startsWith(product);
          case JOINED, FAILED, LEFT -> !node.isEmpty() && one.node().equals(node);
          default -> one.subject().equals("serf_unavailable");
        };
  }

  boolean isOfInstance(Change one) {
    return (one.kind().isOfInstance() || one.kind() == Kind.ZONE) && isNamed(one);
  }

  private boolean isNamed(Change one) {
    return (node.isEmpty() || one.node().isEmpty() || one.node().equals(node))
        && (one.subject().equals(name)
            || one.subject().endsWith(withoutProduct)
            || one.subject().startsWith(asProduct)
            || one.instance().equals(name)
            || (!inText.isEmpty() && one.text().contains(inText)));
  }

  /** Returns whether a change has matched the name itself. */
  boolean hasMatched() {
    return hasMatched;
  }
}
