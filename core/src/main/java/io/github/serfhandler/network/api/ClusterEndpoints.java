package io.github.serfhandler.network.api;

import static io.github.serfhandler.network.api.ConsulApi.headers;
import static io.github.serfhandler.network.api.ResponseWriter.json;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.Coordinate;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.http.HttpException;
import io.github.serfhandler.http.HttpServer;
import io.github.serfhandler.http.RequestHandler;
import io.github.serfhandler.http.ServerRequest;
import io.github.serfhandler.http.ServerResponse;
import io.github.serfhandler.network.api.IndexedData.IndexedPart;
import io.github.serfhandler.network.api.ReceivedEvents.Received;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.util.Utf8Buffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The Consul API endpoints that map to Serf commands: events, join, leave and coordinates.
 * Thread-safe.
 *
 * <p>An event can start programs on all nodes, and its payload can be secret. Join and leave change
 * the whole cluster. The Serf agent allows these commands only to clients that have its RPC auth
 * key. These endpoints therefore require the API token; otherwise every user of the machine could
 * call them.
 */
public final class ClusterEndpoints implements AutoCloseable {
  private static final int MAX_COMMANDS = 20;
  private static final long COORDINATES_NANOS = 60_000_000_000L;
  private static final String ALL = "";

  private final Scheduler scheduler;
  private final Supplier<SerfClient> agent;
  private final Supplier<@Nullable Snapshot> snapshot;

  /** Runs Serf commands one at a time; a join can take 10 s. */
  private final ExecutorService commands;

  /** Completes blocking queries when their wait ends. Its queue is unbounded. */
  private final ExecutorService answers;

  private final ReceivedEvents events;

  /** The most recently fetched coordinates of the live nodes. */
  private final IndexedData<Map<String, Coordinate>> coordinates;

  // Confined to the command thread.
  private List<String> measured = List.of();
  private long measuredAt;

  /**
   * Creates the endpoints.
   *
   * @param agent returns a new connection to the Serf agent, which is closed after use
   * @param snapshot returns the latest snapshot; null before the first
   */
  public ClusterEndpoints(
      Scheduler scheduler, Supplier<SerfClient> agent, Supplier<@Nullable Snapshot> snapshot) {
    this.scheduler = scheduler;
    this.commands = scheduler.executor(Activity.API_COMMANDS, MAX_COMMANDS);
    this.answers = scheduler.executor(Activity.API_FLEET, Integer.MAX_VALUE);
    this.events = new ReceivedEvents(scheduler, answers);
    this.coordinates = new IndexedData<>(Map.of(), scheduler.clock().millis(), answers);
    this.agent = agent;
    this.snapshot = snapshot;
  }

  /** Adds the endpoints to a server. */
  public void addTo(HttpServer server) {
    server.route("PUT", "/v1/event/fire/", withToken(this::fire));
    server.route("GET", "/v1/event/list", this::list);
    server.route("PUT", "/v1/agent/join/", withToken(this::join));
    server.route("PUT", "/v1/agent/force-leave/", withToken(this::forceLeave));
    server.route("PUT", "/v1/agent/leave", withToken(request -> run(SerfClient::leave)));
    server.route("GET", "/v1/coordinate/nodes", this::coordinates);
    server.route("GET", "/v1/coordinate/node/", this::coordinate);
    server.route("GET", "/v1/coordinate/datacenters", this::datacenters);
  }

  /** Records a user event that this node has received. Does not block. */
  public void received(UserEvent event) {
    events.add(event);
  }

  private static RequestHandler withToken(RequestHandler handler) {
    return request -> {
      request.sender().requireToken();
      return handler.handle(request);
    };
  }

  /** Runs a command of the Serf agent on another thread. */
  private <T> CompletableFuture<T> command(Function<SerfClient, T> command) {
    try {
      return CompletableFuture.supplyAsync(
          () -> {
            try (SerfClient client = agent.get()) {
              return command.apply(client);
            } catch (SerfException e) {
              throw new HttpException(500, String.valueOf(e.getMessage()));
            }
          },
          commands);
    } catch (RejectedExecutionException e) {
      throw new HttpException(
          503, "too many requests are waiting for the Serf agent; try again later");
    }
  }

  private CompletionStage<ServerResponse> run(Consumer<SerfClient> command) {
    return command(client -> {
      command.accept(client);
      return ServerResponse.of("application/json", new byte[0]);
    });
  }

  private CompletionStage<ServerResponse> fire(ServerRequest request) {
    for (String filter : List.of("node", "service", "tag")) {
      if (!request.parameter(filter).orElse("").isEmpty()) {
        throw new HttpException(
            501,
            "Serf events go to all nodes and cannot be filtered; omit "
                + filter
                + ", or send a query");
      }
    }
    String name = rest(request, "/v1/event/fire/");
    Payload payload = Payload.of(request.body());
    CompletableFuture<Received> received = events.expect(name, payload);
    return run(client -> client.event(name, payload))
        .thenCompose(sent ->
            received.exceptionally(timeout -> {
              throw notReceived(name);
            }))
        .thenApply(event -> json(out -> write(out, event)));
  }

  private static HttpException notReceived(String name) {
    return new HttpException(
        500,
        "the event %s was sent, but this node has not received it; check that the setting events is not off"
            .formatted(SafeText.quote(name)));
  }

  private CompletionStage<ServerResponse> list(ServerRequest request) {
    if (!request.sender().trusted()) {
      throw new HttpException(
          403,
          "this request requires the API token, because event payloads can contain secrets; set api.token_file, and send the token in the header X-Consul-Token");
    }
    return events
        .await(request.parameter("name").orElse(""), BlockingQuery.of(request))
        .thenApply(shown ->
            json(
                headers(ReceivedEvents.index(shown)),
                out -> ResponseWriter.list(out, shown, event -> write(out, event))));
  }

  private static void write(Utf8Buffer out, Received received) {
    UserEvent event = received.event();
    out.ascii("{\"ID\":\"").ascii(received.id().toString());
    out.ascii("\",\"Name\":").quoted(event.name()).ascii(",\"Payload\":");
    ResponseWriter.base64(out, event.payload().bytes());
    out.ascii(",\"NodeFilter\":\"\",\"ServiceFilter\":\"\",\"TagFilter\":\"\",\"Version\":1");
    out.ascii(",\"LTime\":").ascii(Long.toUnsignedString(event.ltime())).ascii('}');
  }

  private CompletionStage<ServerResponse> join(ServerRequest request) {
    if (CatalogQuery.isTrue(request, "wan")) {
      throw new HttpException(501, "Serf has no WAN pool; join without ?wan");
    }
    String address = rest(request, "/v1/agent/join/");
    return run(client -> {
      int unused = client.join(List.of(address), /* replay= */ false);
    });
  }

  private CompletionStage<ServerResponse> forceLeave(ServerRequest request) {
    String node = rest(request, "/v1/agent/force-leave/");
    return run(client -> client.forceLeave(node, CatalogQuery.isTrue(request, "prune")));
  }

  private static String rest(ServerRequest request, String folder) {
    String rest = request.path().substring(folder.length());
    if (rest.isEmpty()) {
      throw new HttpException(400, "missing name after " + folder);
    }
    return rest;
  }

  private Snapshot latest() {
    Snapshot latest = snapshot.get();
    if (latest == null) {
      throw new HttpException(500, "No cluster leader");
    }
    return latest;
  }

  /** Returns the names of the alive nodes, or of those that belong to the product in {@code dc}. */
  private List<String> nodes(ServerRequest request) {
    String product = request.parameter("dc").orElse("");
    if (!product.isEmpty() && !latest().view().products().containsKey(product)) {
      throw new HttpException(500, "No path to datacenter");
    }
    return nodes(product);
  }

  private List<String> nodes(String product) {
    return KnownNodes.alive(
        latest().catalog(), node -> product.isEmpty() || node.products().contains(product));
  }

  /**
   * Returns the coordinates of all live nodes. They are fetched again if the nodes have changed or
   * the last fetch was more than a minute ago.
   */
  private Map<String, Coordinate> fetchCoordinates(SerfClient client) {
    List<String> names = nodes("");
    long now = scheduler.nanoTime();
    if (!names.equals(measured) || now - measuredAt > COORDINATES_NANOS) {
      Map<String, Coordinate> found = new TreeMap<>();
      for (String name : names) {
        client.coordinate(name).ifPresent(coordinate -> found.put(name, coordinate));
      }
      coordinates.update(found, Map.of(ALL, found));
      measured = names;
      measuredAt = now;
    }
    return coordinates.read(ALL).data();
  }

  /** Returns the coordinates. A blocking query waits until they change. */
  private CompletionStage<IndexedPart<Map<String, Coordinate>>> await(ServerRequest request) {
    BlockingQuery wait = BlockingQuery.of(request);
    return command(this::fetchCoordinates).thenCompose(known -> coordinates.await(ALL, wait));
  }

  private CompletionStage<ServerResponse> coordinates(ServerRequest request) {
    List<String> names = nodes(request);
    return await(request)
        .thenApply(version ->
            json(headers(version.index()), out -> entries(out, only(names, version.data()))));
  }

  private CompletionStage<ServerResponse> coordinate(ServerRequest request) {
    String name = rest(request, "/v1/coordinate/node/");
    return await(request)
        .thenApply(version -> {
          Map<String, Coordinate> found = only(List.of(name), version.data());
          if (found.isEmpty()) {
            throw new HttpException(
                404, "Serf has no network coordinate for " + SafeText.quote(name));
          }
          return json(headers(version.index()), out -> entries(out, found));
        });
  }

  private static Map<String, Coordinate> only(
      List<String> names, Map<String, Coordinate> coordinates) {
    Map<String, Coordinate> shown = new TreeMap<>(coordinates);
    shown.keySet().retainAll(Set.copyOf(names));
    return shown;
  }

  /**
   * Lists the coordinates by datacenter. All products share one cluster, so their coordinates are
   * comparable.
   */
  private CompletionStage<ServerResponse> datacenters(ServerRequest request) {
    List<String> products = List.copyOf(latest().view().products().keySet());
    return command(client ->
        json(out ->
            ResponseWriter.list(
                out,
                products,
                product -> {
                  out.ascii("{\"Datacenter\":").quoted(product);
                  out.ascii(",\"AreaID\":\"wan\",\"Coordinates\":");
                  entries(out, only(nodes(product), fetchCoordinates(client)));
                  out.ascii('}');
                })));
  }

  private static void entries(Utf8Buffer out, Map<String, Coordinate> shown) {
    ResponseWriter.list(
        out,
        shown.entrySet(),
        entry -> {
          Coordinate coordinate = entry.getValue();
          out.ascii("{\"Node\":").quoted(entry.getKey()).ascii(",\"Segment\":\"\",\"Coord\":{");
          List<String> vector = new ArrayList<>();
          coordinate.vec().forEach(value -> vector.add(value.toString()));
          out.ascii("\"Vec\":[").ascii(String.join(",", vector));
          out.ascii("],\"Error\":").ascii(Double.toString(coordinate.error()));
          out.ascii(",\"Adjustment\":").ascii(Double.toString(coordinate.adjustment()));
          out.ascii(",\"Height\":").ascii(Double.toString(coordinate.height())).ascii("}}");
        });
  }

  /** Wakes all blocking queries and shuts down the executors. */
  @Override
  public void close() {
    events.close();
    coordinates.close();
    commands.shutdown();
    answers.shutdown();
  }
}
