package io.github.serfhandler.network.api.kv;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.config.ConfigIndex;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.kv.KvMapping;
import io.github.serfhandler.config.kv.PlainPair;
import io.github.serfhandler.config.publish.LocalPublisher;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.http.HttpException;
import io.github.serfhandler.http.HttpServer;
import io.github.serfhandler.http.Sender;
import io.github.serfhandler.http.ServerRequest;
import io.github.serfhandler.http.ServerResponse;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.network.api.BlockingQuery;
import io.github.serfhandler.network.api.ConsulApi;
import io.github.serfhandler.network.api.ResponseWriter;
import io.github.serfhandler.network.api.kv.KeyTable.Item;
import io.github.serfhandler.network.api.kv.KeyTable.Pair;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.util.Utf8Buffer;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Serves a {@link KeyView} through Consul's key-value API. Values are read on request. Thread-safe.
 */
public final class KeyValues implements AutoCloseable {
  /** An eighth of the heap, because building a response takes up to three times its size. */
  private static final long MAX_RESPONSE_BYTES =
      Math.max(8 << 20, Math.min(Runtime.getRuntime().maxMemory() / 8, 1 << 30));

  /** How often a read begins again because a version has left the history meanwhile. */
  private static final int MAX_REPEATS = 5;

  private static final String PATH = "/v1/kv/";
  private static final String PREFIX = KvMapping.ALIAS_FOLDER;

  private final KeyView view;
  private final ConfigIndex index;
  private final LocalStore store;
  private final KeyWriter writer;

  /** Reads values one at a time, because a few large values at once would exhaust the heap. */
  private final ExecutorService reader;

  /**
   * Reads values one at a time for requests with {@code recurse} or {@code keys}, so that they do
   * not delay single-key requests.
   */
  private final ExecutorService bulkReader;

  /** Creates the endpoints. The view is closed with them. */
  public KeyValues(Scheduler scheduler, KeyView view) {
    this.reader = scheduler.executor(Activity.API_VALUES, Integer.MAX_VALUE);
    this.bulkReader = scheduler.executor(Activity.API_ALL, Integer.MAX_VALUE);
    this.view = view;
    this.index = view.index();
    this.store = LocalStore.of(index.store());
    this.writer = new KeyWriter(scheduler, view);
  }

  /**
   * Sets the supplier of the publisher for write requests. The supplier returns null while
   * publishing is unavailable.
   */
  public void publisher(Supplier<@Nullable LocalPublisher> publisher) {
    writer.publisher(publisher);
  }

  /** Adds the endpoints to a server. */
  public void addTo(HttpServer server) {
    server.route("GET", "/v1/kv/", request -> view.loaded().thenCompose(unused -> get(request)));
    server.route("PUT", "/v1/kv/", Update.MAX_FILE_BYTES, writer::put);
    server.route("DELETE", "/v1/kv/", writer::delete);
  }

  /** Returns the key name in the request path. */
  static String name(ServerRequest request) {
    return request.path().substring(PATH.length());
  }

  /** Handles {@code GET /v1/kv/KEY}. */
  private CompletionStage<ServerResponse> get(ServerRequest request) {
    BlockingQuery wait = BlockingQuery.of(request);
    KeyTable table = view.table();
    String key = request.path().substring(PATH.length());
    boolean many = request.query().containsKey("recurse") || request.query().containsKey("keys");
    String name = key.startsWith(PREFIX) ? key.substring(PREFIX.length()) : key;
    int slash = name.indexOf('/');
    Sender sender = request.sender();
    KeySelection selection = new KeySelection(key, many, sender.allowed());
    if (key.isEmpty() && !many) {
      throw new HttpException(400, "Missing key name; add it to the path, or ?recurse");
    }
    if (view.isEnabled()
        && slash > 0
        && view.isProduct(name.substring(0, slash))
        && !view.isReadable(name.substring(0, slash), sender)
        && table.items(selection).isEmpty()) {
      throw new HttpException(
          403,
          "without api.token, the API only shows the configuration of this node's products; set"
              + " api.token and send it in X-Consul-Token, or add the user to api.allow and use"
              + " api.socket");
    }
    if (!view.isEnabled()) {
      view.disabledReads().report(key, many);
    }
    long sent = wait.index();
    CompletableFuture<Boolean> next =
        view.await(selection, wait.withIndex(KeyIndexes.fromClient(sent)));
    if (sent > 0 && !request.query().containsKey("keys")) {
      if (KeyIndexes.fromClient(sent) == table.index(selection)) {
        // The client has these versions, even if it received them before a restart.
        for (Item item : table.items(selection)) {
          item.pair()
              .version()
              .ifPresent(version -> store.readers().delivered(item.pair().key(), version));
        }
      }
      store
          .readers()
          .watch(
              one ->
                  view.table().items(selection).stream()
                      .anyMatch(item -> item.pair().key().equals(one)),
              next);
    }
    return next.thenComposeAsync(
        unused -> read(request, selection, sent, 0, /* hasCaughtUp= */ false),
        many ? bulkReader : reader);
  }

  /**
   * Responds once the view has all earlier writes. With {@code ?stale}, a view that stays behind is
   * used too.
   */
  private CompletionStage<ServerResponse> read(
      ServerRequest request, KeySelection selection, long sent, int repeats, boolean hasCaughtUp) {
    CompletableFuture<Boolean> current = view.current(selection);
    Executor executor = selection.isPrefix() ? bulkReader : reader;
    return current.thenComposeAsync(
        isCurrent -> {
          if (!isCurrent && !request.query().containsKey("stale")) {
            throw KeyView.behind(selection);
          }
          KeyTable table = view.table();
          // The response to a prefix claims that no other keys exist.
          if (!hasCaughtUp && (selection.isPrefix() || table.items(selection).isEmpty())) {
            return writer
                .caughtUp(selection)
                .thenComposeAsync(
                    unused -> read(request, selection, sent, repeats, /* hasCaughtUp= */ true),
                    executor);
          }
          try {
            return CompletableFuture.completedFuture(answer(request, selection, table, sent));
          } catch (ReplacedException e) {
            if (repeats == MAX_REPEATS) {
              throw new HttpException(500, String.valueOf(e.getMessage()));
            }
            return read(request, selection, sent, repeats + 1, hasCaughtUp);
          }
        },
        current.isDone() ? Runnable::run : executor);
  }

  /** Thrown if the version in the view is no longer stored. */
  private static final class ReplacedException extends RuntimeException {
    ReplacedException(Key key) {
      super(key + " changed while it was being read; try again");
    }
  }

  private ServerResponse answer(
      ServerRequest request, KeySelection selection, KeyTable table, long sent) {
    String key = selection.name();
    boolean many = selection.isPrefix();
    List<Item> shown = table.items(selection);
    requireReadable(request.sender(), key, many, shown);
    Map<String, String> headers =
        ConsulApi.headers(KeyIndexes.forClient(table.servedIndex(selection), sent));
    if (shown.isEmpty()
        && !(view.isEnabled() && key.isEmpty() && request.query().containsKey("keys"))) {
      String reason = view.isEnabled() ? "" : "the key-value API is disabled; set api.kv: on\n";
      return new ServerResponse(404, "application/json", headers, reason.getBytes(UTF_8));
    }
    if (request.query().containsKey("keys")) {
      Set<String> names =
          names(
              shown.stream().map(Item::name).toList(),
              key,
              request.parameter("separator").orElse(""));
      return ResponseWriter.json(headers, out -> ResponseWriter.texts(out, names));
    }
    if (request.query().containsKey("raw") && !many) {
      byte[] content = content(key, shown.get(0).pair()).value();
      return new ServerResponse(200, "text/plain; charset=utf-8", headers, content);
    }
    return ResponseWriter.json(
        headers, out -> ResponseWriter.list(out, shown, item -> write(out, item)));
  }

  /**
   * Fails if a key would be missing from the response because its history file or its product is
   * unreadable. Clients would assume that the key was deleted.
   */
  private void requireReadable(Sender sender, String key, boolean many, List<Item> shown) {
    for (Item item : shown) {
      Pair pair = item.pair();
      if (pair.version().isEmpty()) {
        throw unreadable(pair.key().toString());
      }
    }
    if (!many && !shown.isEmpty()) {
      return;
    }
    for (String product : index.products()) {
      if (!view.isReadable(product, sender)) {
        continue;
      }
      for (String folder : List.of(product + "/", PREFIX + product + "/")) {
        boolean isAsked = key.startsWith(folder) || (many && folder.startsWith(key));
        if (isAsked && !index.problem(product).isEmpty()) {
          throw unreadable(product);
        }
      }
    }
  }

  private static HttpException unreadable(String what) {
    return new HttpException(500, "cannot read " + what + " now; see: serf-handler doctor");
  }

  /**
   * Truncates each name after the first separator that follows the prefix, and removes duplicates.
   */
  private static Set<String> names(List<String> all, String prefix, String separator) {
    Set<String> names = new TreeSet<>();
    for (String name : all) {
      int end = separator.isEmpty() ? -1 : name.indexOf(separator, prefix.length());
      names.add(end < 0 ? name : name.substring(0, end + separator.length()));
    }
    return names;
  }

  private void write(Utf8Buffer out, Item item) {

    PlainPair pair = content(item.name(), item.pair());
    out.ascii("{\"Key\":").quoted(item.name()).ascii(",\"Value\":");
    ResponseWriter.base64(out, pair.value());
    out.ascii(",\"Flags\":").ascii(Long.toUnsignedString(pair.flags()));
    out.ascii(",\"LockIndex\":0,\"CreateIndex\":").ascii(Long.toString(item.created()));
    out.ascii(",\"ModifyIndex\":").ascii(Long.toString(item.modified())).ascii('}');
    if (out.length() > MAX_RESPONSE_BYTES) {
      throw new HttpException(
          500, "the response would be too large; use a longer prefix, or raise SERF_HANDLER_HEAP");
    }
  }

  /**
   * Reads a value: a plain pair, or a configuration value formatted as in its file. Fails if the
   * value is currently unreadable.
   */
  private PlainPair content(String name, Pair pair) {
    try {
      Optional<JsonObject> content = store.content(pair.key(), pair.version().orElseThrow());
      if (content.isPresent()) {
        store.readers().delivered(pair.key(), pair.version().orElseThrow());
        Optional<PlainPair> plain =
            PlainPair.isKey(pair.key())
                ? PlainPair.of(pair.key(), content.get())
                : Optional.empty();
        return plain.orElseGet(() ->
            new PlainPair(name, content.get().indented(Update.MAX_FILE_BYTES).toByteArray(), 0));
      }
      view.written(pair.key());
      throw new ReplacedException(pair.key());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new HttpException(503, "serf-handler is shutting down");
    } catch (StoreException | UncheckedIOException e) {
      throw unreadable(pair.key().toString());
    }
  }

  /** Stops the threads and wakes all blocking queries. */
  @Override
  public void close() {
    writer.close();
    reader.shutdown();
    bulkReader.shutdown();
    view.close();
  }
}
