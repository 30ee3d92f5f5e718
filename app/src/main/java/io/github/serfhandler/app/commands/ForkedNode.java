package io.github.serfhandler.app.commands;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.app.commands.cluster.MembersCommand;
import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.settings.ConfigStoreSettings;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.config.ConfigStore;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.Replica;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.validation.ChangeCommands;
import io.github.serfhandler.discovery.Discovery;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.handler.LocalNode;
import io.github.serfhandler.handler.Self;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The {@link LocalNode} for handlers that run under the {@code event} command. It connects to the
 * Serf agent only when a handler needs it, and updates the files at most once unless the
 * configuration changes. Thread-safe; threads that need the files share one pass.
 */
final class ForkedNode implements LocalNode {
  private final Self self;
  private final Settings settings;
  private final System.Logger log;

  /** The pass that is running or has succeeded, if any. A failed pass completes with null. */
  private final AtomicReference<@Nullable CompletableFuture<@Nullable PassResult>> pass =
      new AtomicReference<>();

  /** The reloads that failed in the last pass. */
  private final List<String> failedReloads = new CopyOnWriteArrayList<>();

  private final AtomicReference<@Nullable LocalReplica> replica = new AtomicReference<>();

  @GuardedBy("this")
  private @Nullable LocalStore store;

  ForkedNode(Self self, Settings settings, System.Logger log) {
    this.self = self;
    this.settings = settings;
    this.log = log;
  }

  @Override
  public boolean isOneShot() {
    return true;
  }

  @Override
  public Self self() {
    return self;
  }

  @Override
  public List<Member> members() {
    PassResult result = awaitPass();
    if (result != null) {
      return result.members();
    }
    try (SerfClient client = Factories.client(settings)) {
      return client.members();
    }
  }

  @Override
  public PassResult refreshFiles() {
    CompletableFuture<@Nullable PassResult> own = new CompletableFuture<>();
    while (!pass.compareAndSet(null, own)) {
      PassResult shared = awaitPass();
      if (shared != null) {
        return shared;
      }
    }
    PassResult result = null;
    try {
      failedReloads.clear();
      result =
          MembersCommand.pass(
              settings,
              store(),
              self.name(),
              text -> log.log(System.Logger.Level.WARNING, text),
              reload -> {
                log.log(System.Logger.Level.WARNING, reload);
                failedReloads.add(reload);
              });
      return result;
    } finally {
      if (result == null) {
        pass.set(null);
      }
      own.complete(result);
    }
  }

  /** Returns the result of the last pass when it has ended; null if there is none. */
  private @Nullable PassResult awaitPass() {
    CompletableFuture<@Nullable PassResult> last = pass.get();
    return last == null ? null : last.join();
  }

  /** Describes the failed file updates and reloads; empty if there were none. */
  String problems() {
    PassResult result = awaitPass();
    List<String> all = new ArrayList<>(result == null ? List.of() : result.failures());
    all.addAll(failedReloads);
    return String.join("; ", all);
  }

  /** Returns the files that were written. */
  List<Path> updated() {
    PassResult result = awaitPass();
    return result == null ? List.of() : result.updated();
  }

  @Override
  public Path confDir() {
    return settings.confDir();
  }

  @Override
  public ProductSubscription subscription() {
    List<String> products =
        new ArrayList<>(settings.get(SettingsTable.PRODUCTS).orElseGet(self::products));
    if (products.contains(ProductSubscription.ALL)
        || settings.value(SettingsTable.OBSERVE).contains(ProductSubscription.ALL)) {
      return Factories.products(settings)
          .subscription(Catalog.of(members()), self.name(), Set.of());
    }
    // Illegal names in the tag are reported when the files are updated.
    products.removeIf(product -> !NameRules.isLegal(product));
    if (products.isEmpty() && settings.get(SettingsTable.PRODUCTS).isEmpty()) {
      // The tag may be missing by mistake, so keep the last known products, as the daemon does.
      Notices notices = new Notices();
      products.addAll(Discovery.lastProducts(confDir(), Factories.store(notices), notices));
    }
    return ProductSubscription.of(products, settings.value(SettingsTable.OBSERVE));
  }

  /** Completes pending erasures, as the daemon does when it starts. */
  void erasePendingValues() throws InterruptedException {
    try {
      // This check keeps nodes without configuration from loading the classes of the store.
      if (Files.exists(settings.stateDir().resolve("config"))) {
        replica()
            .purges()
            .sweep(settings.value(SettingsTable.CONFIG_HISTORY) < ConfigStore.DEFAULT_HISTORY);
      }
    } catch (StoreException e) {
      log.log(System.Logger.Level.WARNING, String.valueOf(e.getMessage()));
    }
  }

  synchronized LocalStore store() {
    if (store == null) {
      store = ConfigStoreSettings.open(settings, new Notices());
    }
    return store;
  }

  @Override
  public Replica replica() {
    if (replica.get() == null) {
      replica.compareAndSet(null, newReplica()); // Creating a second one has no effect.
    }
    return Objects.requireNonNull(replica.get()).facade();
  }

  private LocalReplica newReplica() {
    boolean hasAgent = new AgentClient(settings).isRunning();
    Path commands = settings.stateDir().resolve(ChangeCommands.STATUS_FILE);
    ShownConfiguration files = new ShownConfiguration(hasAgent);
    LocalReplica created =
        Factories.forkedReplica(settings, store(), files, !(hasAgent && Files.exists(commands)));
    created.effects(files);
    return created;
  }

  /**
   * Updates the files of {@code files.render} after a configuration change and reloads their
   * consumers. Does nothing if a daemon uses the same directory, because the daemon notices the
   * change and does this before it runs the commands of its rules.
   */
  private final class ShownConfiguration implements Replica.Listener, Replica.Effects {
    private final boolean hasAgent;
    private volatile String problem = "";

    ShownConfiguration(boolean hasAgent) {
      this.hasAgent = hasAgent;
    }

    @Override
    public void changed(Key key, Version version) {
      if (hasAgent || settings.value(SettingsTable.FILES_RENDER).isEmpty()) {
        return;
      }
      try {
        refreshAgain().failures().forEach(text -> log.log(System.Logger.Level.WARNING, text));
        problem = problems();
      } catch (SerfException e) {
        problem =
            "the files generated from "
                + key
                + " will be updated at the next event: "
                + e.getMessage();
        log.log(System.Logger.Level.WARNING, problem);
      }
    }

    @Override
    public List<Path> files() {
      return settings.value(SettingsTable.FILES_RENDER).stream()
          .map(file -> file.path(settings))
          .toList();
    }

    @Override
    public String await(Key key, Duration timeout) {
      return problem;
    }
  }

  /** Updates the files again, even if they were updated before the configuration changed. */
  private PassResult refreshAgain() {
    CompletableFuture<@Nullable PassResult> earlier = pass.get();
    if (earlier != null && earlier.join() != null) {
      pass.compareAndSet(earlier, null);
    }
    return refreshFiles();
  }

  // A class rather than a lambda, because the first lambda in a process costs milliseconds.
  private final class Notices implements Consumer<String> {
    @Override
    public void accept(String notice) {
      log.log(System.Logger.Level.WARNING, notice);
    }
  }

  @Override
  public void log(System.Logger.Level level, String text) {
    log.log(level, text);
  }
}
