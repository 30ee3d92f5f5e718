package io.github.serfhandler.handler.dispatch;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.client.MemberEvent;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.client.SerfEvent;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.config.ConfigStore.Drift;
import io.github.serfhandler.config.ConfigStore.KeyState;
import io.github.serfhandler.config.Entry;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.Replica;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.metadata.SharedMetadata;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.files.WriteResult;
import io.github.serfhandler.handler.ConfigChange;
import io.github.serfhandler.handler.Handler;
import io.github.serfhandler.handler.LocalNode;
import io.github.serfhandler.handler.Messages;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Backoff;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.Trigger;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BooleanSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Calls {@code ConfigHandler.configChanged} for each applied version. It is a handler of its own,
 * so a slow or failing callback affects neither the storage of configuration nor the response to
 * the publisher. Thread-safe.
 *
 * <p>Versions are not queued. A cursor file for each key records the last version that the callback
 * received, and the next one is read from the key's history. For example, if the cursor is at
 * version 3, the history has 4 and 5, and 6 is staged, the callback receives 4, 5 and 6. If 6 is
 * then rolled back, it receives 5 again. Changes therefore survive a crash, and it does not matter
 * which process stored them. After a failure, the next version follows immediately; only the
 * current version is retried.
 *
 * <p>In the daemon, the replica reports which keys to compare, and each {@link #TRIGGER} causes at
 * most one call. Elsewhere, each publication and member event compares all keys.
 */
public final class ConfigCallbacks implements Handler {
  /** The event with which the daemon runs this handler. It is compared by identity. */
  static final SerfEvent TRIGGER = new UserEvent(0, "config_changed", Payload.EMPTY, false);

  /** How long calls may be pending without a pause before the callback is reported as slow. */
  private static final Duration SLOW = Duration.ofSeconds(10);

  /** The number of pending keys above which all keys are compared instead. */
  private static final int MAX_PENDING = 10_000;

  private static final int MAX_REASON = 300;
  private static final int MAX_CURSOR_BYTES = 4096;
  private static final String SUCCEEDED = "ok";
  private static final String FAILED = "failed";

  /** A cursor file: the version number, the hash unless it is a deletion, and the outcome. */
  private static final Pattern CURSOR = Pattern.compile("([0-9]+) ([0-9a-f]{64}|) (ok|failed)\n");

  /** The user's method. */
  @FunctionalInterface
  public interface Callback {
    /** Handles one change. */
    void call(ConfigChange change, LocalNode node) throws Exception;
  }

  /** The last version that the callback received, and whether that call succeeded. */
  private record Cursor(Version version, boolean succeeded) {}

  private final String name;
  private final Optional<Duration> timeout;
  private final Callback callback;

  /** Fires when a call fails, or work begins. */
  final Trigger changes = new Trigger();

  /** Schedules a {@link #TRIGGER}; null outside the daemon. */
  private volatile @Nullable Runnable signal;

  /** The keys to compare, each with the lowest version number that was reported as applied. */
  @GuardedBy("this")
  private final Map<Key, Long> pending = new LinkedHashMap<>();

  /** Why the last attempt failed, by key; the empty name stands for listing the keys. */
  @GuardedBy("this")
  private final Map<String, String> failures = new LinkedHashMap<>();

  @GuardedBy("this")
  private final Backoff backoff = new Backoff(Duration.ofSeconds(1), Duration.ofMinutes(1));

  /** The products whose keys have been listed; null if they must be listed again. */
  private volatile @Nullable Set<String> listed;

  /**
   * The {@link System#nanoTime} of the next retry; null if none is scheduled. Set under the lock.
   */
  private volatile @Nullable Long retryAt;

  /** Since when work has been scheduled without a pause; null if there is none. */
  @GuardedBy("this")
  private @Nullable Long busySince;

  /** Whether a {@link #TRIGGER} is queued or running. It becomes true only under the lock. */
  private volatile boolean isScheduled;

  /** Creates the handler for a callback. */
  public ConfigCallbacks(String name, Optional<Duration> timeout, Callback callback) {
    this.name = name;
    this.timeout = timeout;
    this.callback = callback;
  }

  @Override
  public String name() {
    return name;
  }

  @Override
  public Optional<Duration> timeout() {
    return timeout;
  }

  @Override
  public boolean tellsAskers() {
    return false;
  }

  @Override
  public boolean wants(SerfEvent event) {
    return signal != null
        ? isTrigger(event)
        : event instanceof MemberEvent
            || Messages.isPublication(event)
            || (event instanceof UserEvent && Messages.isInternal(event));
  }

  @SuppressWarnings("ReferenceEquality") // An event from the network may have the same name.
  static boolean isTrigger(SerfEvent event) {
    return event == TRIGGER;
  }

  /**
   * Switches to the daemon's mode.
   *
   * @param hasRole whether the node has the handler's role
   * @param onChange must call {@link #schedule}
   */
  void watch(LocalReplica replica, BooleanSupplier hasRole, Runnable onChange) {
    signal = onChange;
    listed = null;
    isScheduled = false;
    replica.addListener(
        new Replica.Listener() {
          @Override
          public void changed(Key key, Version version) {
            add(key, hasRole.getAsBoolean() ? version.number() : Long.MAX_VALUE);
            onChange.run();
          }

          @Override
          public void received(Key key, Version version) {
            removed(key); // A command on this node may already have stored the version.
          }

          @Override
          public void removed(Key key) {
            add(key, Long.MAX_VALUE);
            onChange.run();
          }
        });
  }

  private synchronized void add(Key key, long from) {
    if (pending.size() < MAX_PENDING) {
      pending.merge(key, from, Math::min);
    } else {
      listed = null;
    }
  }

  /** Returns whether the caller must deliver a {@link #TRIGGER}. Does not block. */
  boolean schedule(Set<String> products) {
    boolean isNew = markScheduled(products);
    if (isNew) {
      changes.fire();
    }
    return isNew;
  }

  private synchronized boolean markScheduled(Set<String> products) {
    if (isScheduled) {
      return false;
    }
    long now = System.nanoTime();
    if (retryAt != null && now - retryAt >= 0) {
      retryAt = null;
      listed = null;
    }
    boolean hasWork = !pending.isEmpty() || !products.equals(listed);
    isScheduled = hasWork;
    if (!hasWork) {
      busySince = null;
    } else if (busySince == null) {
      busySince = now;
    }
    return hasWork;
  }

  /** Returns whether a failed call must be retried now. */
  boolean isRetryDue() {
    changes.track();
    Long time = retryAt;
    return time != null && Reactions.isDue(time - System.nanoTime());
  }

  /** Returns the problems of a failing or slow callback. */
  synchronized List<Problem> problems(long now) {
    List<Problem> found = new ArrayList<>(0);
    if (!failures.isEmpty()) {
      found.add(
          Problem.warning(ProblemCode.HANDLER_FAILING, "the handler " + name + " fails")
              .because(failures.values().iterator().next())
              .fix("fix the handler or publish a corrected version; the call is retried"));
    }
    if (busySince != null && Reactions.isDue(busySince + SLOW.toNanos() - now)) {
      found.add(
          Problem.warning(ProblemCode.HANDLER_TOO_SLOW, "the handler " + name + " is too slow")
              .because("it has been behind the configuration for over " + SLOW.toSeconds() + " s"));
    }
    return found;
  }

  @Override
  public @Nullable Payload handle(SerfEvent event, LocalNode node) throws Exception {
    Runnable next = signal;
    if (next == null) {
      deliverAll(node, /* retries= */ event instanceof MemberEvent);
      return null;
    }
    try {
      deliverOne(node);
      return null;
    } finally {
      isScheduled = false;
      next.run();
    }
  }

  /** Delivers all changes, and then throws the first failure. */
  private void deliverAll(LocalNode node, boolean retries) throws Exception {
    Exception first = null;
    for (Key key : keys(node, node.subscription().products())) {
      Optional<Update> update = next(node, key, Long.MAX_VALUE, retries);
      while (update.isPresent()) {
        try {
          call(node, update.get());
        } catch (InterruptedException | StoreException e) {
          throw e;
        } catch (Exception e) {
          first = first == null ? e : first;
        }
        update = next(node, key, Long.MAX_VALUE, /* retries= */ false);
      }
    }
    if (first != null) {
      throw first;
    }
  }

  /** Compares the pending keys, until one needs a call. */
  private void deliverOne(LocalNode node) throws Exception {
    String subject = "";
    try {
      list(node);
      for (Map.Entry<Key, Long> one = take(); one != null; one = take()) {
        Key key = one.getKey();
        subject = key.toString();
        long from = one.getValue();
        // The callback may read the other keys of a change set.
        Optional<Update> update =
            store(node).readers().read(() -> next(node, key, from, /* retries= */ true));
        if (update.isPresent()) {
          if (!isShown(node, update.get())) {
            add(key, Long.MAX_VALUE); // A newer version follows, even if this call fails.
          }
          call(node, update.get());
          succeeded(subject);
          return;
        }
        succeeded(subject);
      }
    } catch (Exception | Error e) {
      failed(subject, e);
      throw e;
    }
  }

  private static boolean isShown(LocalNode node, Update update) throws InterruptedException {
    return store(node).state(update.key()).shown().map(update.version()::equals).orElse(true);
  }

  /** Makes all keys pending if the products have changed, or if a retry is due. */
  private void list(LocalNode node) {
    Set<String> products = node.subscription().products();
    if (products.equals(listed)) {
      return;
    }
    listed = products; // Before the listing, so that a request for another one is not lost.
    Set<Key> keys = keys(node, products);
    synchronized (this) {
      keys.forEach(key -> pending.putIfAbsent(key, Long.MAX_VALUE));
      failures.keySet().retainAll(keys.stream().map(Key::toString).collect(Collectors.toSet()));
    }
  }

  private synchronized Map.@Nullable Entry<Key, Long> take() {
    if (pending.isEmpty()) {
      return null;
    }
    Key key = pending.keySet().iterator().next();
    return Map.entry(key, Objects.requireNonNull(pending.remove(key)));
  }

  private synchronized void succeeded(String subject) {
    failures.remove(subject);
    if (failures.isEmpty()) {
      backoff.reset();
    }
  }

  private void failed(String subject, Throwable failure) {
    String reason = failure instanceof InterruptedException ? "timed out" : Messages.of(failure);
    String line = subject.isEmpty() ? reason : subject + ": " + reason;
    synchronized (this) {
      failures.put(subject, SafeText.replace(SafeText.shorten(line, MAX_REASON), ' '));
      if (retryAt == null) {
        retryAt = System.nanoTime() + backoff.next().toNanos();
      }
    }
    changes.fire();
  }

  /** Returns the keys of the products, and those with a cursor, which may have been removed. */
  private Set<Key> keys(LocalNode node, Set<String> products) {
    Set<Key> keys = new TreeSet<>();
    for (String product : products) {
      store(node).names(product).forEach(key -> keys.add(new Key(product, key)));
    }
    for (String product : names(folder(node))) {
      names(folder(node).resolve(product)).forEach(key -> keys.add(new Key(product, key)));
    }
    return keys;
  }

  private static List<String> names(Path folder) {
    String[] names = folder.toFile().list();
    return names == null ? List.of() : Stream.of(names).filter(NameRules::isLegal).toList();
  }

  /**
   * Returns the version of a key that the callback must receive next; empty if it is up to date.
   *
   * @param from the lowest version number to deliver if the key has no cursor
   * @param retries whether to repeat a failed call for the current version
   */
  private Optional<Update> next(LocalNode node, Key key, long from, boolean retries)
      throws IOException, InterruptedException {
    Cursor cursor = read(node, key);
    if (key.name().startsWith(SharedMetadata.KEY_PREFIX)
        || (cursor == null && !node.subscription().products().contains(key.product()))) {
      return Optional.empty();
    }
    LocalStore store = store(node);
    KeyState state = store.state(key);
    Drift drift = state.drift().orElse(null);
    Version shown = state.shown().orElse(null);
    if (drift == Drift.BEHIND || drift == Drift.UNREADABLE || (shown == null && drift != null)) {
      return Optional.empty(); // The store reports these faults, and their repair as a change.
    }
    if (shown == null) {
      if (cursor == null) {
        return Optional.empty();
      }
      shown = Version.ofDeletion(cursor.version.number());
    }
    List<Version> versions = new ArrayList<>(List.of(shown));
    for (Entry entry : store.history(key)) { // Newest first.
      long number = entry.version().number();
      if (number < shown.number()
          && number >= (cursor == null ? from : cursor.version.number() + 1)) {
        versions.add(0, entry.version());
      }
    }
    boolean isGone = cursor == null || (cursor.succeeded && cursor.version.deleted());
    for (Version version : versions) {
      boolean isDelivered =
          cursor != null && cursor.version.equals(version) && (cursor.succeeded || !retries);
      if (!isDelivered && !(isGone && version.deleted())) {
        Optional<JsonObject> content = store.content(key, version);
        if (content.isPresent() || version.deleted()) {
          return Optional.of(Update.of(key, version.number(), content));
        }
      }
    }
    if (isGone && shown.deleted()) {
      boolean unused = Files.deleteIfExists(file(node, key));
    }
    return Optional.empty();
  }

  private void call(LocalNode node, Update update) throws Exception {
    // The attempt is recorded first, because the call may never return.
    write(node, update, FAILED);
    Key key = update.key();
    callback.call(
        new ConfigChange(key.product(), key.name(), update.version().number(), update.content()),
        node);
    store(node).readers().delivered(key, update.version());
    write(node, update, SUCCEEDED);
  }

  /** Returns the cursor of a key; null if it has none, or a damaged one. */
  private @Nullable Cursor read(LocalNode node, Key key) {
    byte[] bytes = files(node).read(file(node, key), MAX_CURSOR_BYTES).orElse(new byte[0]);
    Matcher fields = CURSOR.matcher(new String(bytes, UTF_8));
    if (!fields.matches() || Version.parseNumber(fields.group(1)) < 0) {
      return null;
    }
    String sha256 = fields.group(2);
    return new Cursor(
        new Version(Version.parseNumber(fields.group(1)), sha256.isEmpty(), sha256),
        fields.group(3).equals(SUCCEEDED));
  }

  private void write(LocalNode node, Update update, String outcome) {
    String line = update.version().number() + " " + update.version().sha256() + " " + outcome;
    WriteResult unused = files(node).write(file(node, update.key()), (line + "\n").getBytes(UTF_8));
  }

  private static LocalStore store(LocalNode node) {
    return LocalStore.of(node.replica().store());
  }

  private static FileStore files(LocalNode node) {
    return new FileStore(Clock.systemUTC(), warning -> node.log(Level.WARNING, warning));
  }

  private Path file(LocalNode node, Key key) {
    return folder(node).resolve(key.product()).resolve(key.name());
  }

  private Path folder(LocalNode node) {
    String folder = "config-changed-" + Integer.toHexString(name.hashCode());
    return node.confDir().resolve(StateFile.FOLDER).resolve(folder);
  }
}
