package io.github.serfhandler.network.metrics;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.http.HttpException;
import io.github.serfhandler.http.HttpServer;
import io.github.serfhandler.http.ServerResponse;
import io.github.serfhandler.render.PrometheusRenderer;
import io.github.serfhandler.util.Utf8Buffer;
import java.util.function.BooleanSupplier;

/** The routes for monitoring: metrics, targets for Prometheus, and health. Stateless. */
public final class MonitoringRoutes {
  private MonitoringRoutes() {}

  /** Adds the routes to a server. */
  public static void add(HttpServer server, Metrics metrics, BooleanSupplier hasCaughtUp) {
    server.route(
        "GET",
        "/metrics",
        request -> ServerResponse.of(PrometheusText.CONTENT_TYPE, metrics.text()).now());
    server.catalogRoute(
        "/v1/sd/prometheus",
        request -> {
          Utf8Buffer out = new Utf8Buffer();
          new PrometheusRenderer().render(snapshot(metrics), out);
          return ServerResponse.of("application/json", out.toByteArray()).now();
        });
    server.openRoute(
        "GET",
        "/health/live",
        request ->
            metrics.isLive()
                ? ServerResponse.text(200, "live").now()
                : ServerResponse.text(503, "no progress for 5 minutes; restart serf-handler")
                    .now());
    server.openRoute(
        "GET",
        "/health/ready",
        request -> {
          Snapshot unused = snapshot(metrics);
          return hasCaughtUp.getAsBoolean()
              ? ServerResponse.text(200, "ready").now()
              : ServerResponse.text(
                      503, "still catching up with the configuration of the other nodes")
                  .now();
        });
    metrics.source(
        "http",
        sink ->
            sink.counter(
                "serf_handler_http_requests_total",
                "HTTP API requests, including rejected ones.",
                server.requests()));
  }

  /**
   * Returns the latest snapshot. Fails before the first one, so that Prometheus keeps its existing
   * targets.
   */
  private static Snapshot snapshot(Metrics metrics) {
    return metrics
        .snapshot()
        .orElseThrow(
            () -> new HttpException(503, "waiting for the first response from the Serf agent"));
  }
}
