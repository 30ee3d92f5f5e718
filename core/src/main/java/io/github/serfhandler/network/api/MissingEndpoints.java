package io.github.serfhandler.network.api;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.http.HttpException;
import io.github.serfhandler.http.HttpServer;
import io.github.serfhandler.http.ServerRequest;
import io.github.serfhandler.http.ServerResponse;
import io.github.serfhandler.problem.Incident;
import io.github.serfhandler.problem.IncidentLimiter;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Scheduler;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;

/**
 * The Consul API endpoints that serf-handler does not implement. They respond with 501 and name an
 * alternative, because some clients interpret 404 as a missing key, service or session. Only reads
 * of sessions succeed, and find none. Many clients discard the response's text, so the log and
 * {@code status} repeat it. Thread-safe.
 */
final class MissingEndpoints {
  private static final List<String> METHODS = List.of("GET", "PUT", "POST", "DELETE");

  private static final String MESH =
      "there is no service mesh; use TLS in the services or in the load balancer";
  private static final String ACL =
      "there are no ACLs; a single token (api.token) protects the whole API";
  private static final String NODES =
      "services can be registered only on their own node; use /v1/agent/service/register on that node";
  private static final String EDITION = "there are no namespaces or partitions; use products (dc)";
  private static final String CONFIG =
      "there are no Consul servers to configure; see /v1/kv for the cluster's configuration";
  private static final String QUERY =
      "there are no prepared queries; use /v1/health/service/NAME?near=_agent";

  /** The error messages by path. A path that ends with a slash matches everything below it. */
  private static final Map<String, String> ANSWERS = new LinkedHashMap<>();

  static {
    put(ACL, "/v1/acl/", "/v1/agent/token/");
    put(MESH, "/v1/agent/connect/", "/v1/connect/", "/v1/catalog/connect/", "/v1/health/connect/");
    put(MESH, "/v1/catalog/gateway-services/", "/v1/health/ingress/", "/v1/discovery-chain/");
    put(MESH, "/v1/exported-services", "/v1/imported-services", "/v1/peering", "/v1/peering/");
    put(MESH, "/v1/peerings");
    put(NODES, "/v1/catalog/register", "/v1/catalog/deregister");
    put(CONFIG, "/v1/config", "/v1/config/", "/v1/operator/");
    put(EDITION, "/v1/namespace", "/v1/namespace/", "/v1/namespaces");
    put(EDITION, "/v1/partition", "/v1/partition/", "/v1/partitions");
    put(QUERY, "/v1/query", "/v1/query/");
    put(
        "there are no sessions or locks, because they require a quorum; use etcd for them",
        "/v1/session/");
    put("there are no transactions; change one key at a time", "/v1/txn");
    put("there are no snapshots; see: serf-handler config --help", "/v1/snapshot");
    put("Serf measures the coordinates itself", "/v1/coordinate/update");
    put("the metrics are at /metrics", "/v1/agent/metrics");
    put(
        "the log is not available through the API; run: journalctl -u serf-handler",
        "/v1/agent/monitor");
    put("to reload the settings, run: systemctl reload serf-handler", "/v1/agent/reload");
    put("use a host metrics exporter instead", "/v1/agent/host");
  }

  private final IncidentLimiter reports;
  private final System.Logger log;

  MissingEndpoints(Scheduler scheduler, System.Logger log) {
    this.reports = new IncidentLimiter(scheduler::nanoTime);
    this.log = log;
  }

  private static void put(String answer, String... paths) {
    for (String path : paths) {
      ANSWERS.put(path, answer);
    }
  }

  /** Responds with an empty list. It never changes, so a blocking query waits for its timeout. */
  private static CompletionStage<ServerResponse> noSessions(ServerRequest request) {
    BlockingQuery query = BlockingQuery.of(request);
    ServerResponse empty =
        new ServerResponse(200, "application/json", ConsulApi.headers(1), "[]".getBytes(UTF_8));
    return query.index() == 0 ? empty.now() : query.start(query.max()).thenApply(ended -> empty);
  }

  /** The report is only a note, because some clients probe for features that they do not need. */
  private void report(String path, String answer) {
    if (reports.tryAcquire(answer)) {
      String text = "a client has requested %s, which is not supported: %s".formatted(path, answer);
      log.log(
          System.Logger.Level.WARNING, Incident.fallback(ProblemCode.API_UNSUPPORTED, text, text));
    }
  }

  void addTo(HttpServer server) {
    // Salt lists the sessions before every write, even if it needs no lock.
    server.route("GET", "/v1/session/list", MissingEndpoints::noSessions);
    server.route("GET", "/v1/session/node/", MissingEndpoints::noSessions);
    server.route("GET", "/v1/session/info/", MissingEndpoints::noSessions);
    ANSWERS.forEach((path, answer) -> {
      for (String method : METHODS) {
        server.route(
            method,
            path,
            request -> {
              report(path, answer);
              throw new HttpException(
                  501, "serf-handler does not support this endpoint: " + answer);
            });
      }
    });
  }
}
