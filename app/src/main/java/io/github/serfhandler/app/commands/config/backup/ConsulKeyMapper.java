package io.github.serfhandler.app.commands.config.backup;

import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.publish.ImportedKey;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.kv.KvMapping;
import io.github.serfhandler.config.kv.PlainPair;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/**
 * Maps imported Consul pairs to the keys that this node's KV API would use. The products are read
 * once, when the mapper is created. Thread-safe.
 */
final class ConsulKeyMapper {
  private final LocalStore store;
  private final Set<String> products = new TreeSet<>();
  private final String defaultProduct;

  /** Reads the products from the Serf agent, the settings and the local copy. */
  ConsulKeyMapper(Invocation invocation) {
    this.store = invocation.configStore();
    List<String> own;
    try (SerfClient client = Factories.client(invocation.settings())) {
      products.addAll(Catalog.of(client.members()).products());
      own = new ArrayList<>(NameRules.names(client.stats().tags().getOrDefault("products", "")));
    }
    // As in the daemon, the settings select the products, and the tag determines their order.
    Optional<List<String>> selected = invocation.settings().get(SettingsTable.PRODUCTS);
    if (selected.isPresent()) {
      if (!selected.get().contains(ProductSubscription.ALL)) {
        own.retainAll(selected.get());
      }
      own.addAll(selected.get());
    }
    if (own.contains(ProductSubscription.ALL)) {
      own.addAll(products);
    }
    own.removeIf(name -> !NameRules.isLegal(name));
    products.addAll(own);
    products.addAll(store.products());
    this.defaultProduct = own.isEmpty() ? "" : own.get(0);
  }

  /**
   * Returns the key and content for a pair.
   *
   * @throws io.github.serfhandler.config.RejectedException if the pair cannot be stored
   */
  ImportedKey map(PlainPair pair) throws InterruptedException {
    KvMapping mapping = KvMapping.ofImported(pair, defaultProduct, products, this::exists);
    if (Thread.interrupted()) {
      throw new InterruptedException();
    }
    return new ImportedKey(
        pair.name(),
        mapping.key(),
        mapping.content().without(Update.VERSION_MEMBER),
        Optional.empty());
  }

  private boolean exists(Key key) {
    try {
      return store.newest(key).filter(version -> !version.deleted()).isPresent();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }
}
