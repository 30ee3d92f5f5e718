package io.github.serfhandler.app.commands.config;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.kv.PlainPair;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Lets users refer to a {@link PlainPair} by the name that Consul's clients use. Stateless. */
final class PairNames {
  private PairNames() {}

  /**
   * Returns the key that the first two arguments name. {@code shop WORKERS} is the configuration
   * {@code shop/WORKERS}, or else the pair {@code WORKERS} or {@code shop/WORKERS} that this node
   * stores in {@code shop}. An existing key takes precedence over a deleted one. If none exists,
   * this first waits for the daemon to catch up.
   */
  static Key key(Invocation invocation) {
    String product = ConfigCommands.legal("product", invocation.arguments().get(0));
    String name = invocation.arguments().get(1);
    List<Key> candidates = new ArrayList<>();
    if (NameRules.isLegal(name)) {
      candidates.add(new Key(product, name));
    }
    candidates.add(PlainPair.key(product, name));
    candidates.add(PlainPair.key(product, product + "/" + name));
    Path confDir = invocation.settings().confDir();
    if (candidates.stream().noneMatch(key -> Files.exists(key.file(confDir)))
        && new AgentClient(invocation.settings()).isCatchingUp(product)) {
      throw new FailedException(
          "cannot look up %s in %s yet: this node is still catching up with the other nodes; try again"
              .formatted(SafeText.quote(name), product));
    }
    LocalStore store = invocation.configStore();
    return candidates.stream()
        .filter(key -> Files.exists(key.file(confDir)))
        .findFirst()
        .or(() -> candidates.stream().filter(store::hasRecord).findFirst())
        .orElseGet(() -> ConfigCommands.key(invocation));
  }
}
