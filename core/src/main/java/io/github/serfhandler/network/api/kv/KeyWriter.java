package io.github.serfhandler.network.api.kv;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.kv.KvMapping;
import io.github.serfhandler.config.kv.PlainPair;
import io.github.serfhandler.config.publish.LocalPublisher;
import io.github.serfhandler.config.publish.TooLongException;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.http.HttpException;
import io.github.serfhandler.http.ServerRequest;
import io.github.serfhandler.http.ServerResponse;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Scheduler;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Publishes and deletes configuration in response to Consul key-value write requests. Thread-safe.
 *
 * <p>The rules for a key may run programs, so a separate thread does the work. It handles one
 * request at a time, each on a view that has all earlier writes.
 */
final class KeyWriter implements AutoCloseable {
  private static final int MAX_WRITES = 100;
  private static final Duration CATCH_UP_WAIT = Duration.ofSeconds(5);
  private static final Duration MIN_BACKLOG_WAIT = Duration.ofMillis(500);
  private static final String ORIGIN = "api";

  private final KeyView keys;
  private final ExecutorService executor;
  private volatile Supplier<@Nullable LocalPublisher> publisher = () -> null;

  KeyWriter(Scheduler scheduler, KeyView keys) {
    this.executor = scheduler.executor(Activity.API_KEYS, MAX_WRITES);
    this.keys = keys;
  }

  /**
   * Sets the supplier of the publisher. The supplier returns null while publishing is unavailable.
   */
  void publisher(Supplier<@Nullable LocalPublisher> next) {
    publisher = next;
  }

  /** Handles {@code PUT /v1/kv/KEY}. */
  CompletionStage<ServerResponse> put(ServerRequest request) {
    requireSupported(request);
    String name = KeyValues.name(request);
    PlainPair pair = new PlainPair(name, request.body(), flags(request));
    OptionalLong cas = cas(request);
    return write(
        name,
        /* isPrefix= */ false,
        used -> {
          KvMapping mapping = mapping(pair);
          Predicate<Optional<Version>> condition = condition(cas, name);
          JsonObject value = mapping.content();
          return publish(
              used,
              mapping.key(),
              Optional.of(value.without(Update.VERSION_MEMBER)),
              newest -> {
                requireCurrentBase(value, newest);
                return condition.test(newest);
              });
        });
  }

  private KvMapping mapping(PlainPair pair) {
    if (keys.configuration(pair.name()).isEmpty()) {
      Key unused = plainKey(pair.name()); // Fails with 503 while the node has no product.
    }
    try {
      return keys.mapping(pair);
    } catch (RejectedException e) {
      throw new HttpException(400, e.reason());
    }
  }

  /**
   * Rejects a value whose {@code _version} field is older than the newest version, because it was
   * edited from a stale copy.
   */
  private static void requireCurrentBase(JsonObject value, Optional<Version> newest) {
    if (newest.isPresent()
        && value.member(Update.VERSION_MEMBER).isPresent()
        && newest.get().number() > Update.number(Update.VERSION_MEMBER, value)) {
      throw new RejectedException(
          "the _version in the value is out of date, because %s exists; read the key again, or remove _version"
              .formatted(newest.get()));
    }
  }

  /** Handles {@code DELETE /v1/kv/KEY}. */
  CompletionStage<ServerResponse> delete(ServerRequest request) {
    requireSupported(request);
    String name = KeyValues.name(request);
    OptionalLong cas = cas(request);
    boolean isTree = request.query().containsKey("recurse");
    if (isTree && cas.isPresent()) {
      throw new HttpException(
          400, "Conflicting flags: recurse and cas; delete each key with its own cas, or omit cas");
    }
    return write(
        name, isTree, used -> isTree ? deleteTree(used, name) : deleteKey(used, name, cas));
  }

  private boolean deleteKey(LocalPublisher used, String name, OptionalLong cas)
      throws InterruptedException {
    Key key = keys.find(name).or(() -> keys.configuration(name)).orElseGet(() -> plainKey(name));
    // As in Consul, a key that is already gone meets any condition.
    return publish(used, key, Optional.empty(), condition(cas, name).or(KeyWriter::isAbsent));
  }

  private boolean deleteTree(LocalPublisher used, String name) throws InterruptedException {
    List<Key> all =
        keys
            .table()
            .items(new KeySelection(name, /* isPrefix= */ true, /* seesAll= */ true))
            .stream()
            .map(item -> item.pair().key())
            .distinct()
            .toList();
    if (name.indexOf('/') < 0 || name.equals("config/")) {
      if (name.isEmpty() || !all.stream().allMatch(PlainPair::isKey)) {
        throw new HttpException(
            400, "missing product; specify the product whose keys to delete, such as shop/");
      }
    }
    if (all.isEmpty()) { // Other nodes may have keys with this prefix.
      keys.configuration(name.endsWith("/") ? name + "any" : name)
          .filter(key -> keys.isProduct(key.product()))
          .ifPresent(key -> started(used, key).requireStored(key.product()));
    }
    all.forEach(key -> started(used, key));
    used.delete(all, ORIGIN);
    return true;
  }

  private void requireSupported(ServerRequest request) {
    request.sender().requireToken();
    if (!keys.isEnabled()) {
      throw new HttpException(403, "the key-value API is disabled; set api.kv: on");
    }
    keys.requireDatacenter(request.parameter("dc").orElse(""), KeyValues.name(request));
    for (String lock : List.of("acquire", "release")) {
      if (request.query().containsKey(lock)) {
        throw new HttpException(
            501,
            lock
                + ": sessions and locks are not supported; use a lock of your database or of etcd");
      }
    }
  }

  private static long flags(ServerRequest request) {
    String flags = request.parameter("flags").orElse("");
    try {
      return flags.isEmpty() ? 0 : Long.parseUnsignedLong(flags);
    } catch (NumberFormatException e) {
      throw new HttpException(400, "Invalid flags; send a number from 0 to 2^64-1");
    }
  }

  private Key plainKey(String name) {
    if (!PlainPair.isName(name)) {
      throw new HttpException(
          400,
          name.isEmpty()
              ? "Missing key name; add it to the path"
              : "a key must have at most %d characters and must not start with a slash"
                  .formatted(PlainPair.MAX_NAME));
    }
    return keys.plainKey(name);
  }

  private static OptionalLong cas(ServerRequest request) {
    Optional<String> index = request.parameter("cas");
    if (index.isEmpty()) {
      return OptionalLong.empty();
    }
    if (!index.get().matches("[0-9]{1,18}")) {
      throw new HttpException(
          400, "Invalid cas; send the ModifyIndex of the key, or 0 for a new one");
    }
    return OptionalLong.of(Long.parseLong(index.get()));
  }

  /** Returns the condition that a key's newest version has the given index, or is absent for 0. */
  private Predicate<Optional<Version>> condition(OptionalLong cas, String name) {
    if (cas.isEmpty()) {
      return newest -> true;
    }
    Optional<KeyTable.Item> item = keys.table().find(name);
    if (cas.getAsLong() == 0) {
      return KeyWriter::isAbsent;
    }
    return newest ->
        item.isPresent()
            && item.get().modified() == KeyIndexes.fromClient(cas.getAsLong())
            && (newest.equals(item.get().pair().version()) || isStaged(item.get().pair()));
  }

  private boolean isStaged(KeyTable.Pair pair) {
    return keys.index()
        .store()
        .staged(pair.key())
        .filter(one -> !one.isReturned() && pair.version().equals(Optional.of(one.version())))
        .isPresent();
  }

  private static boolean isAbsent(Optional<Version> newest) {
    return newest.map(Version::deleted).orElse(true);
  }

  /** The work of a request, whose result is the response. */
  private interface Write {
    boolean run(LocalPublisher publisher) throws InterruptedException;
  }

  private CompletionStage<ServerResponse> write(String name, boolean isPrefix, Write write) {
    KeySelection selection = new KeySelection(name, isPrefix, /* seesAll= */ true);
    LocalPublisher used = publisher.get();
    if (used == null) {
      throw new HttpException(
          503,
          "this node cannot publish now: serf-handler is starting, or config.sync or events is off");
    }
    long deadline = System.nanoTime() + CATCH_UP_WAIT.toNanos();
    return caughtUp(selection)
        .thenCompose(unused -> submit(() -> run(write, used, selection, deadline)));
  }

  /**
   * Waits briefly until this node has the other nodes' versions of a selection, or fails with 503.
   */
  CompletableFuture<Void> caughtUp(KeySelection selection) {
    LocalPublisher used = publisher.get();
    if (used == null || !keys.isEnabled()) {
      return CompletableFuture.completedFuture(null);
    }
    return used.caughtUp(product -> keys.mayInclude(selection, product))
        .completeOnTimeout(false, CATCH_UP_WAIT.toMillis(), TimeUnit.MILLISECONDS)
        .thenAccept(isDone -> {
          if (!isDone) {
            throw catchingUp(selection);
          }
        });
  }

  private static HttpException catchingUp(KeySelection selection) {
    return new HttpException(
        503,
        "cannot access %s yet: this node is still catching up with the other nodes; try again"
            .formatted(SafeText.quote(selection.name())));
  }

  private CompletionStage<ServerResponse> submit(Supplier<ServerResponse> work) {
    try {
      return CompletableFuture.supplyAsync(work, executor);
    } catch (RejectedExecutionException e) {
      throw new HttpException(503, "too many keys are being written; try again");
    }
  }

  private ServerResponse run(
      Write write, LocalPublisher used, KeySelection selection, long deadline) {
    try {
      // A request that has queued behind other writes must not fail because of one fresh message.
      if (!used.awaitBacklogs(Math.max(deadline, System.nanoTime() + MIN_BACKLOG_WAIT.toNanos()))) {
        throw catchingUp(selection);
      }
      if (!keys.current(selection).join()) {
        throw KeyView.behind(selection);
      }
      return ServerResponse.of("application/json", String.valueOf(write.run(used)).getBytes(UTF_8));
    } catch (RejectedException e) {
      throw new HttpException(400, e.reason());
    } catch (TooLongException e) {
      throw new HttpException(413, String.valueOf(e.getMessage()));
    } catch (StoreException e) {
      throw new HttpException(500, String.valueOf(e.getMessage()));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new HttpException(503, "serf-handler is shutting down");
    }
  }

  private static boolean publish(
      LocalPublisher publisher,
      Key key,
      Optional<JsonObject> value,
      Predicate<Optional<Version>> condition)
      throws InterruptedException {
    try {
      return started(publisher, key).publish(key, value, condition, ORIGIN);
    } catch (RejectedException e) {
      throw new HttpException(400, "%s was rejected: %s".formatted(key, e.reason()));
    }
  }

  /** Returns the publisher, or fails with a status after which clients retry. */
  @CanIgnoreReturnValue
  private static LocalPublisher started(LocalPublisher publisher, Key key) {
    if (publisher.isStartingFor(key.product())) {
      throw new HttpException(
          503,
          "cannot write %s: serf-handler does not know this node's products yet; try again, and check that the Serf agent is running"
              .formatted(key));
    }
    return publisher;
  }

  @Override
  public void close() {
    executor.shutdown();
  }
}
