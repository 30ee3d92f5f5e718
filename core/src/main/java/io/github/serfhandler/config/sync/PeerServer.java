package io.github.serfhandler.config.sync;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.config.ChangeSet;
import io.github.serfhandler.config.ChangeSetId;
import io.github.serfhandler.config.ConfigIndex;
import io.github.serfhandler.config.ConfigStore.KeyState;
import io.github.serfhandler.config.Entry;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.legacy.LegacyPeerFormat;
import io.github.serfhandler.http.HttpServer;
import io.github.serfhandler.http.ServerRequest;
import io.github.serfhandler.http.ServerResponse;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.schedule.Loop;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.WorkerThread;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.lang.ref.SoftReference;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The peer port: sends the configuration of this node to nodes with the same secret. Thread-safe.
 * {@link PeerClient} describes the messages.
 *
 * <p>A loop builds the responses one at a time, because each can need several MiB of memory. The
 * threads of the HTTP server authenticate the requests, and wait for that loop.
 */
final class PeerServer implements AutoCloseable {
  /**
   * Maximum number of connections. Each can hold an unread response of {@link
   * PeerClient#MAX_REPLY_BYTES} in memory.
   */
  private static final int MAX_CONNECTIONS = 8;

  private static final int MAX_REQUEST_BYTES = 64 * 1024;
  private static final int MAX_KEYS = 1000;
  private static final int MAX_LOGGED_CLIENTS = 64;
  private static final Duration REPORT_INTERVAL = Duration.ofMinutes(5);
  private static final String SHUTTING_DOWN = "the peer is shutting down";

  private final Scheduler scheduler;
  private final Loop loop;
  private final MessageCipher cipher;
  private final MessageCipher legacyCipher;
  private final LocalReplica replica;
  private final ConfigIndex index;
  private final CurrentKeys current;
  private final Logger log;
  private final PeerPort port;
  private final HttpServer http;
  private final InetSocketAddress address;
  private final RejectionLimiter rejections = new RejectionLimiter();

  private final Set<InetAddress> rejectedClients = ConcurrentHashMap.newKeySet();

  // Confined to the loop.
  private String lastProblem = "";
  private long nextReport;

  /** The last page of a change set that was sent, because all nodes request the same one. */
  private SoftReference<@Nullable Page> lastPage = new SoftReference<>(null);

  /**
   * Opens the port.
   *
   * @param loop builds the responses; started and closed by this object
   * @param index selects what is sent
   * @throws PeerException if it cannot listen at this address
   */
  PeerServer(
      Scheduler scheduler,
      Loop loop,
      PeerPort port,
      InetSocketAddress address,
      PeerSecret secret,
      LocalReplica replica,
      ConfigIndex index,
      CurrentKeys current,
      Logger log) {
    this.scheduler = scheduler;
    this.loop = loop;
    this.nextReport = scheduler.nanoTime();
    this.cipher = new MessageCipher(secret);
    this.legacyCipher = LegacyPeerFormat.cipher(secret);
    this.replica = replica;
    this.index = index;
    this.current = current;
    this.log = log;
    this.port = port;
    try {
      this.http =
          port.open(
              new HttpServer.Options(
                  address,
                  Optional.empty(),
                  MAX_REQUEST_BYTES,
                  MAX_CONNECTIONS,
                  HttpServer.TIMEOUT,
                  Optional.empty()),
              log);
      this.address = http.address(); // Saved because a closed server has no address.
    } catch (IOException e) {
      throw new PeerException(
          "cannot open the peer port %s: %s; set peer.listen to an address of this machine and a free port"
              .formatted(PeerClient.text(address), e.getMessage()),
          e);
    }
    loop.start(() -> WorkerThread.NEVER);
    route(PeerClient.PATH, MAX_REQUEST_BYTES, this::answer);
  }

  /** Returns the address of the port, even after it has been closed. */
  InetSocketAddress address() {
    return address;
  }

  /** Adds a route. A request that is not authentic gets an empty response with status 403. */
  void route(String path, int maxBytes, PeerRoute route) {
    http.route("POST", path, maxBytes, request -> respond(request, route).now());
  }

  /** Adds the route for a {@link SignatureExchange#responder}. */
  void routeSignatures(UnaryOperator<byte[]> signatures) {
    route(
        SignatureExchange.PATH,
        SignatureExchange.MAX_REQUEST_BYTES,
        (request, client) ->
            cipher.answer(request, in -> onLoop(() -> signatures.apply(in), PeerServer::error)));
  }

  private ServerResponse respond(ServerRequest request, PeerRoute route) {
    if (rejections.isLimited(request.client(), scheduler.nanoTime())) {
      return response(429, new byte[0]);
    }
    byte[] reply = route.respond(request.body(), request.client());
    if (reply == null) {
      rejections.rejected(request.client(), scheduler.nanoTime());
      logRejected(request.client());
      return response(403, new byte[0]);
    }
    rejections.accepted(request.client());
    return response(200, reply);
  }

  private static ServerResponse response(int status, byte[] body) {
    return new ServerResponse(
        status, "application/octet-stream", Map.of("Connection", "close"), body);
  }

  private byte @Nullable [] answer(byte[] request, InetAddress client) {
    byte[] reply = answer(cipher, request, this::writeReply, PeerServer::error);
    return reply != null
        ? reply
        : answer(legacyCipher, request, this::writeLegacyReply, LegacyPeerFormat::error);
  }

  private byte @Nullable [] answer(
      MessageCipher used, byte[] request, ReplyWriter writer, Function<String, byte[]> error) {
    return used.answer(request, in -> onLoop(() -> reply(in, writer, error), error));
  }

  private byte[] onLoop(Supplier<byte[]> reply, Function<String, byte[]> error) {
    try {
      return loop.call(reply::get);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return error.apply(SHUTTING_DOWN);
    } catch (RejectedExecutionException e) {
      return error.apply(SHUTTING_DOWN);
    }
  }

  private void logRejected(InetAddress client) {
    if (rejectedClients.size() < MAX_LOGGED_CLIENTS && rejectedClients.add(client)) {
      log.log(
          Level.WARNING,
          "rejected a request to the peer port from %s, which does not have this node's peer secret or a valid join token (logged once per address). Configure the same secret on both nodes, or block other hosts from this port"
              .formatted(client.getHostAddress()));
    }
  }

  @SuppressWarnings("ArrayRecordComponent") // Never compared.
  private record Page(JsonValue request, byte[] bytes) {}

  /** Writes the response to a request. */
  private interface ReplyWriter {
    void write(JsonValue request, ByteArrayOutputStream out) throws InterruptedException;
  }

  /**
   * Returns the response to a request.
   *
   * @param error builds the response for an error message
   */
  private byte[] reply(byte[] request, ReplyWriter writer, Function<String, byte[]> error) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    try {
      writer.write(JsonValue.parse(request), out);
      lastProblem = "";
      return out.toByteArray();
    } catch (PeerException e) {
      return error.apply(String.valueOf(e.getMessage()));
    } catch (JsonException e) {
      return error.apply("the peer received an invalid request: " + e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return error.apply(SHUTTING_DOWN);
    } catch (RuntimeException e) {
      String problem = String.valueOf(e.getMessage());
      log.log(
          problem.equals(lastProblem) ? Level.DEBUG : Level.WARNING,
          "cannot send configuration to other nodes: " + problem);
      lastProblem = problem;
      return error.apply("the peer cannot read its configuration; see its log");
    }
  }

  private void writeReply(JsonValue request, ByteArrayOutputStream out)
      throws InterruptedException {
    String product = request.required("product").asText();
    if (request.required("v").asLong() != PeerClient.VERSION) {
      throw new PeerException(
          "the peer uses a different protocol version; upgrade serf-handler on both nodes", null);
    }
    requireProduct(product);
    Optional<JsonValue> keys = request.member("keys");
    Optional<JsonValue> offered = request.member("offered");
    if (offered.isPresent()) {
      writeOffered(out, product, offered.get());
    } else if (keys.isPresent()) {
      boolean hasSet = writeUpdates(out, product, Json.texts(keys.get()));
      if (hasSet && keys.get().asArray().size() > 1 && request.member(PeerClient.WHOLE).isEmpty()) {
        reportOlderNode(product);
      }
    } else {
      out.writeBytes(replica.store().barrier().read(() -> page(product, request)));
    }
  }

  private void reportOlderNode(String product) {
    if (scheduler.nanoTime() - nextReport >= 0) {
      nextReport = scheduler.nanoTime() + REPORT_INTERVAL.toNanos();
      log.log(
          Level.WARNING,
          ChangeSet.split("a change set of " + product, "a node runs an older serf-handler"));
    }
  }

  /** Returns a page of a change set, or of the list of keys. */
  private byte[] page(String product, JsonValue request) throws InterruptedException {
    if (!index.hasRead(product)) {
      // An empty list would claim that there are no keys.
      throw new PeerException("the peer is still reading its configuration", null);
    }
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    JsonValue wanted = request.member("set").orElse(null);
    if (wanted == null) {
      long recent = Math.min(Json.number(request, PeerClient.RECENT), Integer.MAX_VALUE);
      Instant now = Instant.ofEpochSecond(scheduler.clock().millis() / 1000);
      String since = recent > 0 ? now.minusSeconds(recent).toString() : "";
      writeKeys(out, product, request.required("after").asText(), since);
      return out.toByteArray();
    }
    ChangeSetId set = ChangeSetId.ofKey(wanted.required("key").asText()).orElse(null);
    List<String> names = set == null ? List.of() : current.names(product, set);
    if (set != null && names.size() == set.size()) {
      Page last = lastPage.get();
      if (last != null && last.request.equals(request)) {
        return last.bytes;
      }
      String after = wanted.required("after").asText();
      writeUpdates(out, product, names.stream().filter(name -> name.compareTo(after) > 0).toList());
      lastPage = new SoftReference<>(new Page(request, out.toByteArray()));
    }
    return out.toByteArray();
  }

  private void writeLegacyReply(JsonValue request, ByteArrayOutputStream out)
      throws InterruptedException {
    String product = request.required("product").asText();
    requireProduct(product);
    LegacyPeerFormat.reply(request, index.keys(product), replica.store(), out);
  }

  private void requireProduct(String product) {
    if (!replica.shared().contains(product)) {
      throw new PeerException(LegacyPeerFormat.NO_PRODUCT, null);
    }
  }

  private static byte[] error(String message) {
    return (JsonObject.builder().put("error", message).build().compact() + "\n").getBytes(UTF_8);
  }

  private void writeKeys(ByteArrayOutputStream out, String product, String after, String since)
      throws InterruptedException {
    int count = 0;
    // No name contains the NUL character, so this starts at the first name after the given one.
    for (Map.Entry<String, KeyState> key : current.of(product).tailMap(after + '\0').entrySet()) {
      if (count == MAX_KEYS) {
        return;
      }
      Optional<Entry> newest = key.getValue().newest();
      if (newest.isPresent() && newest.get().time().compareTo(since) >= 0) {
        Version version = newest.get().version();
        JsonObject.Builder line =
            JsonObject.builder()
                .put("key", key.getKey())
                .put("version", version.number())
                .put("size", newest.get().size());
        if (!newest.get().order().isEmpty()) {
          line.put("order", newest.get().order());
        }
        boolean deleted = version.deleted();
        writeLine(out, deleted ? line : line.put("sha256", version.sha256()));
        count++;
      }
    }
  }

  /** Writes as many of the newest versions as fit, and returns whether one belongs to a set. */
  @CanIgnoreReturnValue
  private boolean writeUpdates(ByteArrayOutputStream out, String product, List<String> names)
      throws InterruptedException {
    boolean hasSet = false;
    for (String name : names) {
      Optional<Entry> entry =
          Optional.ofNullable(index.keys(product).get(name)).flatMap(KeyState::newest);
      int size = entry.isPresent() ? entry.get().size() : 0;
      if (out.size() > 0 && out.size() + size > Update.MAX_FILE_BYTES) {
        break; // The client requests the others again.
      }
      // Read from the store, because the index may not yet have what a command has just stored and
      // announced.
      Optional<Update> newest =
          NameRules.isLegal(name) ? replica.newest(new Key(product, name)) : Optional.empty();
      if (newest.isPresent()) {
        writeUpdate(out, newest.get());
        hasSet |= ChangeSetId.of(newest.get().authorship()).isPresent();
      }
    }
    return hasSet;
  }

  private void writeOffered(ByteArrayOutputStream out, String product, JsonValue wanted)
      throws InterruptedException {
    String name = NameRules.requireLegal("key", wanted.required("key").asText());
    long number = wanted.required("version").asLong();
    Key key = new Key(product, name);
    Version version = new Version(number, false, wanted.required("sha256").asText());
    Optional<JsonObject> content = replica.store().content(key, version);
    if (content.isEmpty()) {
      throw new PeerException("the peer no longer offers %s %s".formatted(key, version), null);
    }
    writeUpdate(out, Update.of(key, number, content));
  }

  private static void writeUpdate(ByteArrayOutputStream out, Update update) {
    JsonObject.Builder head =
        JsonObject.builder()
            .put("key", update.key().name())
            .put("version", update.version().number());
    update.signature().ifPresent(signature -> head.put("signature", signature));
    writeLine(out, update.authorship().addTo(head));
    out.writeBytes(update.content().map(JsonObject::line).orElseGet(() -> "null".getBytes(UTF_8)));
    out.write('\n');
  }

  private static void writeLine(ByteArrayOutputStream out, JsonObject.Builder line) {
    out.writeBytes(line.build().compact().getBytes(UTF_8));
    out.write('\n');
  }

  /** Closes the port; waits at most 2 s. */
  @Override
  public void close() {
    port.release();
    loop.post(loop::close); // The port may stay open, so the waiting requests get a response.
  }
}
