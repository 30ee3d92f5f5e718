package io.github.serfhandler.app.publish;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.config.ConfigStore.Drift;
import io.github.serfhandler.config.Entry;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateResult;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.schedule.Poller;
import io.github.serfhandler.source.ValueFormat;
import io.github.serfhandler.util.advice.NameSuggestions;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Gives commands access to this node's copy of the configuration, with error messages for the user.
 * Safe to use while the daemon uses the same directory.
 */
public final class LocalCopy {
  /**
   * How long to wait for a newer version. Gossip takes a second or two, and large content must then
   * be fetched.
   */
  private static final Duration ARRIVAL_TIMEOUT = Duration.ofSeconds(10);

  private static final int MAX_DIFF_BYTES = 8 * Update.MAX_FILE_BYTES;

  public static final String SEE_LIST =
      "run this command on a node of the product, or check --conf-dir; see: serf-handler config list";

  private final Invocation invocation;
  private final Settings settings;
  private final LocalStore store;

  /** Opens the copy in the configuration directory. Warnings go to standard error. */
  public LocalCopy(Invocation invocation) {
    this.invocation = invocation;
    this.settings = invocation.settings();
    this.store = invocation.configStore();
  }

  public LocalStore store() {
    return store;
  }

  /** Returns the versions of a key, the newest first; fails if there is none. */
  public List<Entry> history(Key key) throws InterruptedException {
    List<Entry> history = store.history(key);
    if (history.isEmpty()) {
      throw unknown(key);
    }
    return history;
  }

  private FailedException unknown(Key key) {
    String hint = keyHint(key);
    return new FailedException(
        "key %s was not found in %s%s"
            .formatted(
                key,
                SafeText.escape(settings.text(SettingsTable.CONF_DIR)),
                hint.isEmpty() ? "; " + SEE_LIST : hint));
  }

  /** Returns the name of a key without a file extension such as {@code .json}. */
  public static String withoutExtension(Key key) {
    String name = key.name();
    int dot = name.lastIndexOf('.');
    boolean isFile = dot > 0 && ValueFormat.ENDINGS.containsKey(name.substring(dot));
    return isFile ? name.substring(0, dot) : name;
  }

  /** Suggests the key that the user probably meant; empty if no name is similar. */
  public String keyHint(Key key) {
    return NameSuggestions.hint(
        key.product() + "/" + withoutExtension(key),
        store.products().stream()
            .flatMap(product -> store.names(product).stream().map(name -> product + "/" + name))
            .toList());
  }

  /**
   * Returns the newest version of a key with its content, falling back to a file that was never
   * published; empty if this node has neither. Warns if the file has been edited and differs from
   * the returned content.
   */
  public Optional<Update> newest(Key key) throws InterruptedException {
    List<Entry> history = store.history(key);
    if (history.isEmpty()) {
      return unmanaged(key);
    }
    Version version = history.get(0).version();
    Optional<Drift> drift = store.state(key).drift();
    if (drift.equals(Optional.of(Drift.TRYING))) {
      invocation.note(
          "using the published %s; this node has staged a newer version in a rolling update; see: %s"
              .formatted(version, command("status", key)));
    } else if (!version.deleted() && drift.isPresent()) {
      invocation.warn(
          "the file of %s differs from the published version; using the published %s; see: %s --file"
              .formatted(key, version, command("diff", key)));
    }
    return Optional.of(new Update(key, version, content(key, version), Optional.empty()));
  }

  /**
   * Returns the newest version of a key like {@link #newest}, but fails if the key is missing or
   * deleted.
   */
  public Update existing(Key key) throws InterruptedException {
    Update newest = newest(key).orElseThrow(() -> unknown(key));
    if (newest.isDeletion()) {
      throw deleted(key, newest.version());
    }
    return newest;
  }

  public static FailedException deleted(Key key, Version version) {
    return new FailedException(
        "%s was deleted in version %d; see: %s"
            .formatted(key, version.number(), command("history", key)));
  }

  /**
   * Waits until this node receives a version newer than the given one, which other nodes are known
   * to have.
   *
   * @param except content to ignore, because its publication lost a conflict
   * @return whether a newer version arrived in time
   */
  public boolean awaitNewer(Key key, Version version, Optional<JsonObject> except)
      throws InterruptedException {
    String vain = except.map(JsonObject::sha256).orElse("");
    Predicate<Version> isAwaited = one -> one.isNewerThan(version) && !one.sha256().equals(vain);
    return new Poller(ARRIVAL_TIMEOUT, Duration.ofMillis(100))
        .await(() -> store.newest(key).filter(isAwaited).isPresent());
  }

  /**
   * Returns the error for a command that needs the newest version when that version does not reach
   * this node.
   */
  public FailedException outdatedError(Key key, Version version, OutdatedException e) {
    return new FailedException(
        "%s was not changed: this node has %s, but other nodes have %s; run the command on one of them, or see: %s"
            .formatted(
                key,
                version.number() == 0 ? "no version" : version,
                e.newest(),
                command("status", key)),
        e);
  }

  /**
   * Returns this node's version with the given number, or a placeholder with that number if the
   * history has none.
   */
  public Version ofNumber(Key key, long number) throws InterruptedException {
    for (Entry entry : store.history(key)) {
      if (entry.version().number() == number) {
        return entry.version();
      }
    }
    // The highest hash makes the placeholder the newest of all versions with this number.
    return new Version(number, false, "f".repeat(64));
  }

  /**
   * Validates the successor of a version against this node's rules, as the other nodes will later.
   *
   * @throws RejectedException if the rules reject it
   */
  public void checkRules(Update base, Optional<JsonObject> content) throws InterruptedException {
    long next = Math.min(base.version().number() + 1, Version.MAX_NUMBER);
    Optional<String> reason =
        Factories.rules(settings).forAuthor().rejection(Update.of(base.key(), next, content));
    if (reason.isPresent()) {
      throw new RejectedException(reason.get());
    }
  }

  /**
   * Fails if one of this node's schemas rejects the content, since publishing it would be
   * pointless.
   */
  public void checkSchemas(Key key, JsonObject content) throws InterruptedException {
    Optional<String> reason = schemaViolation(key, content);
    if (reason.isPresent()) {
      throw new FailedException("%s was not published: %s".formatted(key, reason.get()));
    }
  }

  /** Returns why one of this node's schemas rejects the content. */
  public Optional<String> schemaViolation(Key key, JsonObject content) throws InterruptedException {
    return Factories.rules(settings)
        .forAuthor()
        .violation(key, content)
        .map(reason -> "this node rejects it: " + reason);
  }

  /** Returns the newest version with that number; fails if it is not kept. */
  public static Version version(Key key, List<Entry> history, long number) {
    for (Entry entry : history) {
      if (entry.version().number() == number) {
        return entry.version();
      }
    }
    throw new FailedException(
        "version %d of %s is not in this node's history; see: %s"
            .formatted(number, key, command("history", key)));
  }

  /** Returns the content of a version; empty for a deletion. */
  public Optional<JsonObject> content(Key key, Version version) throws InterruptedException {
    Optional<JsonObject> content = store.content(key, version);
    if (content.isEmpty() && !version.deleted()) {
      throw new FailedException(
          "the content of %s %s is no longer stored; config.history sets how many versions are kept"
              .formatted(key, version));
    }
    return content;
  }

  /** Returns the path of the key's file, which applications read. */
  public Path file(Key key) {
    return key.file(settings.confDir());
  }

  /** Returns the configuration in the key's file; empty if the file is unreadable or invalid. */
  public Optional<Update> unmanaged(Key key) {
    try {
      return store.file(key).update();
    } catch (StoreException e) {
      return Optional.empty();
    }
  }

  /** Formats content as lines for a diff; a deletion has no lines. */
  public static List<String> lines(Optional<JsonObject> content) {
    return content.isPresent()
        ? new String(content.get().indented(MAX_DIFF_BYTES).toByteArray(), StandardCharsets.UTF_8)
            .lines()
            .toList()
        : List.of();
  }

  /** Formats the command line of a {@code config} subcommand for a key. */
  public static String command(String name, Key key) {
    return "serf-handler config " + name + " " + key.product() + " " + key.name();
  }

  /**
   * Stores an update that is too long for gossip, so that other nodes can fetch it from here.
   *
   * @throws FailedException if this node does not belong to the product, or rejects the update
   */
  public void apply(Update update, ProductNodes cluster) throws InterruptedException {
    requireProduct(update, cluster);
    try {
      UpdateResult result = Factories.replica(settings, store).apply(update, "publish");
      if (!result.stored().equals(update.version())) {
        throw new FailedException(
            "cannot publish %s: this node has received %s in the meantime; publish it again"
                .formatted(update, result.stored()));
      }
    } catch (RejectedException e) {
      throw new FailedException("cannot publish " + update + ": " + e.reason(), e);
    }
  }

  /**
   * Stores an update that is not yet published, so that other nodes can fetch it from this node.
   * The local daemon removes it later.
   *
   * @throws FailedException if this node does not belong to the product, or the update is too long
   */
  void offer(Update update, ProductNodes cluster) throws InterruptedException {
    requireProduct(update, cluster);
    try {
      store.offer(update);
    } catch (RejectedException e) {
      throw new FailedException("cannot publish " + update + ": " + e.reason(), e);
    }
  }

  /** Returns whether this node belongs to a product, or keeps a copy of it. */
  boolean stores(String product, ProductNodes cluster) {
    return settings.value(SettingsTable.CONFIG_KEEP).contains(product)
        || settings
            .get(SettingsTable.PRODUCTS)
            .map(own -> own.contains(ProductSubscription.ALL) || own.contains(product))
            .orElseGet(() -> cluster.of(product).contains(cluster.self()));
  }

  private void requireProduct(Update update, ProductNodes cluster) {
    String product = update.key().product();
    if (!stores(product, cluster)) {
      throw new FailedException(
          "cannot publish %1$s: it is too large for gossip, and other nodes cannot fetch it from this node, which does not belong to %2$s; publish it on a node of %2$s"
              .formatted(update, product));
    }
  }
}
