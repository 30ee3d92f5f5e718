package io.github.serfhandler.app.control;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.cluster.ClusterQuery;
import io.github.serfhandler.http.HttpException;
import io.github.serfhandler.http.HttpServer;
import io.github.serfhandler.http.ServerRequest;
import io.github.serfhandler.http.ServerResponse;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.schedule.DaemonThreads;
import io.github.serfhandler.schedule.Scheduler;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.BiFunction;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * The routes on {@code api.socket} through which the daemon relays read-only requests to the Serf
 * agent, for users who cannot read the RPC key. Thread-safe.
 *
 * <p>Three requests are relayed: the node name, the member list, and the queries that {@link
 * RelayMessages#readQuery} allows. The Serf agent's statistics are not, because they include the
 * command lines of event handlers. If the API has a token, the server admits only the users in
 * {@code api.allow}. Like {@link CommandRoutes}, these routes are not a stable interface.
 */
public final class RelayRoutes implements AutoCloseable {
  static final String NAME = "/command/serf/name";
  static final String MEMBERS = "/command/serf/members";
  static final String QUERY = "/command/serf/query";

  private final Scheduler scheduler;
  private final Supplier<SerfClient> agent;
  private final RelayQuota quota;

  /** Runs each request on its own thread. The quota limits their number. */
  private final ExecutorService threads =
      Executors.newCachedThreadPool(DaemonThreads.named("api-relay"));

  /**
   * Creates the routes.
   *
   * @param agent returns a new client for the Serf agent, which is closed after use
   */
  public RelayRoutes(Scheduler scheduler, Supplier<SerfClient> agent) {
    this.scheduler = scheduler;
    this.quota = new RelayQuota(scheduler.nanoTime());
    this.agent = agent;
  }

  /** Adds the routes to a server that has a Unix socket. */
  public void addTo(HttpServer server) {
    add(
        server,
        NAME,
        RelayQuota.READ_COST,
        (client, json) -> JsonValue.of(client.stats().agentName()));
    add(
        server,
        MEMBERS,
        RelayQuota.READ_COST,
        (client, json) -> RelayMessages.writeMembers(client.members()));
    add(server, QUERY, RelayQuota.QUERY_COST, RelayRoutes::query);
  }

  private void add(
      HttpServer server, String path, int cost, BiFunction<SerfClient, JsonValue, JsonValue> work) {
    server.route(
        "PUT", path, RelayMessages.MAX_REQUEST_BYTES, request -> start(request, cost, work));
  }

  private CompletionStage<ServerResponse> start(
      ServerRequest request, int cost, BiFunction<SerfClient, JsonValue, JsonValue> work) {
    String user = request.sender().user();
    if (user.isEmpty()) {
      throw new HttpException(403, "only local users may use this route, through api.socket");
    }
    if (!quota.tryAcquire(user, cost, scheduler.nanoTime())) {
      throw new HttpException(429, "too many requests for the Serf agent; try again later");
    }
    try {
      return CompletableFuture.supplyAsync(() -> relay(request.body(), work), threads)
          .whenComplete((response, error) -> quota.release(user));
    } catch (RuntimeException | OutOfMemoryError e) { // The thread could not be started.
      quota.release(user);
      throw e;
    }
  }

  private ServerResponse relay(byte[] body, BiFunction<SerfClient, JsonValue, JsonValue> work) {
    JsonObject response;
    try (SerfClient client = agent.get()) {
      JsonValue json = JsonValue.parse(body);
      String own = RelayMessages.address(client.options().address());
      if (!json.required(RelayMessages.AGENT).asText().equals(own)) {
        throw new HttpException(409, "the daemon uses another Serf agent");
      }
      response = JsonObject.EMPTY.with(RelayMessages.RESULT, work.apply(client, json));
    } catch (SerfException e) {
      if (threads.isShutdown()) {
        throw new HttpException(503, "serf-handler is stopping");
      }
      response =
          JsonObject.EMPTY.with(RelayMessages.ERROR, JsonValue.of(String.valueOf(e.getMessage())));
    } catch (IllegalArgumentException | JsonException e) {
      throw new HttpException(400, String.valueOf(e.getMessage()));
    }
    return ServerResponse.of("application/json", response.compact().getBytes(UTF_8));
  }

  /** Returns the last response of each member, including those that say that it is busy. */
  private static JsonValue query(SerfClient client, JsonValue json) {
    QueryRequest query = RelayMessages.readQuery(json.required(RelayMessages.QUERY));
    // A member can respond under any name, so accept only real names to bound the memory.
    Set<String> members = client.members().stream().map(Member::name).collect(Collectors.toSet());
    Map<String, Payload> responses = new HashMap<>();
    var unused =
        client.query(
            query,
            (node, response) -> {
              if (!members.contains(node) || response.size() > ClusterQuery.MAX_ANSWER_BYTES) {
                return false;
              }
              responses.put(node, response);
              return !ClusterQuery.isBusy(response);
            });
    return RelayMessages.writeResponses(responses);
  }

  /** Ends the requests in progress. */
  @Override
  public void close() {
    var unused = threads.shutdownNow();
  }
}
