package io.github.serfhandler.network.api.kv;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.kv.KvMapping;
import io.github.serfhandler.config.kv.PlainPair;
import io.github.serfhandler.config.publish.LocalPublisher;
import io.github.serfhandler.config.publish.TooLongException;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.util.WorkerThread;
import io.github.serfhandler.util.http.HttpException;
import io.github.serfhandler.util.http.ServerRequest;
import io.github.serfhandler.util.http.ServerResponse;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Publishes and deletes configuration in response to Consul key-value write requests. Thread-safe.
 *
 * <p>The rules for a key may run programs, so a separate thread does the work. The response is sent
 * only when {@link KeyValues} serves the change, because clients read the key back immediately.
 */
final class KeyWriter implements AutoCloseable {
  private static final int MAX_WRITES = 100;
  private static final String ORIGIN = "api";

  private final KeyValues keys;
  private final ExecutorService executor = WorkerThread.executor("api-keys", MAX_WRITES);
  private volatile Supplier<@Nullable LocalPublisher> publisher = () -> null;

  KeyWriter(KeyValues keys) {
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
    long flags = flags(request);
    KvMapping mapping = mapping(new PlainPair(name, request.body(), flags));
    Predicate<Optional<Version>> condition = condition(request, name);
    JsonObject value = mapping.content();
    return write(
        List.of(mapping.key()),
        Optional.of(value.without(Update.VERSION_MEMBER)),
        newest -> {
          requireCurrentBase(value, newest);
          return condition.test(newest);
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
    if (!request.query().containsKey("recurse")) {
      Key key = keys.find(name).or(() -> keys.configuration(name)).orElseGet(() -> plainKey(name));
      return write(List.of(key), Optional.empty(), condition(request, name));
    }
    List<Key> all = keys.keysWithPrefix(name);
    if (name.indexOf('/') < 0 || name.equals("config/")) {
      if (name.isEmpty() || !all.stream().allMatch(PlainPair::isKey)) {
        throw new HttpException(
            400, "missing product; specify the product whose keys to delete, such as shop/");
      }
    }
    return write(all, Optional.empty(), newest -> true);
  }

  private void requireSupported(ServerRequest request) {
    request.sender().requireToken();
    keys.requireEnabled();
    for (String lock : List.of("acquire", "release")) {
      if (request.query().containsKey(lock)) {
        throw new HttpException(
            501, lock + ": sessions and locks are not supported; use ?cas=N instead");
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

  /** Returns the condition on the key's newest version that the {@code cas} parameter specifies. */
  private Predicate<Optional<Version>> condition(ServerRequest request, String name) {
    Optional<String> index = request.parameter("cas");
    if (index.isEmpty()) {
      return newest -> true;
    }
    if (!index.get().matches("[0-9]{1,18}")) {
      throw new HttpException(
          400, "Invalid cas; send the ModifyIndex of the key, or 0 for a new one");
    }
    return keys.unchangedSince(name, Long.parseLong(index.get()));
  }

  @SuppressWarnings("FutureReturnValueIgnored") // The inner future is returned through thenCompose.
  private CompletionStage<ServerResponse> write(
      List<Key> all, Optional<JsonObject> value, Predicate<Optional<Version>> condition) {
    LocalPublisher used = publisher.get();
    if (used == null) {
      throw new HttpException(
          503,
          "this node cannot publish now: serf-handler is starting, or config.sync or events is off");
    }
    try {
      return CompletableFuture.supplyAsync(() -> publish(used, all, value, condition), executor)
          .thenCompose(Function.identity());
    } catch (RejectedExecutionException e) {
      throw new HttpException(503, "too many keys are being written; try again");
    }
  }

  /**
   * Publishes or deletes the keys, and returns a response that completes when the change is visible
   * to reads.
   */
  private CompletableFuture<ServerResponse> publish(
      LocalPublisher publisher,
      List<Key> all,
      Optional<JsonObject> value,
      Predicate<Optional<Version>> condition) {
    try {
      boolean isDone = true;
      CompletableFuture<Void> shown = CompletableFuture.completedFuture(null);
      for (Key key : all) {
        isDone &= publish(publisher, key, value, condition);
        shown = CompletableFuture.allOf(shown, keys.shown(key));
      }
      byte[] answer = String.valueOf(isDone).getBytes(UTF_8);
      return shown.thenApply(unused -> ServerResponse.of("application/json", answer));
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
      return publisher.publish(key, value, condition, ORIGIN);
    } catch (RejectedException e) {
      throw new HttpException(400, "%s was rejected: %s".formatted(key, e.reason()));
    }
  }

  @Override
  public void close() {
    executor.shutdown();
  }
}
