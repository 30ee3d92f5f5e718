package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests a real Prometheus that finds services through {@code agent} and reads its metrics. */
@Timeout(600)
class PrometheusIT {
  private static final Pattern METRIC = Pattern.compile("serf_handler_[a-z_]+");

  @RegisterExtension static final SerfCluster SERF = SerfCluster.create();
  @RegisterExtension static final Programs programs = new Programs();

  @TempDir static Path temp;

  private static final int API_PORT = FreePort.find();
  private static final int PROMETHEUS_PORT = FreePort.find();

  private static Process prometheus;

  @BeforeAll
  static void startDaemonAndPrometheus() throws IOException {
    // The service has the metrics port, so that Prometheus reads the metrics as those of a service.
    SerfNode node =
        SERF.start(
            SerfOptions.named("node1")
                .withTag("products", "shop")
                .withTag("svc", "shop/metrics:127.0.0.1:" + API_PORT));
    Path token = temp.resolve("token");
    Files.writeString(token, "the token of the test\n");
    var unused =
        programs.start(
            "agent",
            "--rpc-addr=" + node.rpcAddr(),
            "--conf-dir=" + temp.resolve("conf"),
            "--api-listen=127.0.0.1:" + API_PORT,
            "--api-token-file=" + token,
            "--metrics-file=" + temp.resolve("serf-handler.prom"));
    Path config = temp.resolve("prometheus.yml");
    Files.writeString(
        config,
        """
        global: {scrape_interval: 1s}
        scrape_configs:
          - job_name: services
            http_sd_configs:
              - url: http://127.0.0.1:%d/v1/sd/prometheus
                refresh_interval: 1s
                authorization: {type: Bearer, credentials_file: %s}
            authorization: {type: Bearer, credentials_file: %s}
        """
            .formatted(API_PORT, token, token));
    prometheus =
        new ProcessBuilder(
                "prometheus",
                "--config.file=" + config,
                "--storage.tsdb.path=" + temp.resolve("data"),
                "--web.listen-address=127.0.0.1:" + PROMETHEUS_PORT)
            .redirectErrorStream(true)
            .redirectOutput(temp.resolve("log").toFile())
            .start();
    Waiting.until(
        "the daemon to be ready",
        () -> assertThat(get(API_PORT, "/health/ready").statusCode()).isEqualTo(200));
  }

  @AfterAll
  static void stopPrometheus() throws InterruptedException {
    if (prometheus != null) {
      prometheus.destroyForcibly().waitFor();
    }
  }

  @Test
  void discoversAServiceWithItsLabels() {
    Waiting.until(
        "the metrics in Prometheus",
        () ->
            assertThat(query("serf_handler_config_keys"))
                .contains("\"node\":\"node1\"", "\"service\":\"metrics\"", "\"product\":\"shop\""));
  }

  @Test
  void scrapesOnlyDocumentedMetrics() throws IOException {
    // The series is briefly absent if a scrape takes longer than a second.
    Waiting.until(
        "the number of members",
        () -> assertThat(query("serf_handler_members{status=\"alive\"}")).contains("\"1\""));
    Waiting.until(
        "the configuration metrics",
        () -> assertThat(scrapedNames()).contains("serf_handler_config_keys"));
    assertThat(names(Files.readString(Path.of("../docs/reference/metrics.md"))))
        .containsAll(scrapedNames());
  }

  @Test
  void requiresTheTokenForMetricsButNotForReadiness() {
    assertThat(get(API_PORT, "/health/ready").body()).isEqualTo("ready\n");
    assertThat(get(API_PORT, "/metrics").statusCode()).isEqualTo(403);
  }

  @Test
  void writesTheMetricsFile() {
    Path file = temp.resolve("serf-handler.prom");
    Waiting.until(
        "the metrics file", () -> assertThat(file).content().contains("serf_handler_agent_up 1.0"));
  }

  private static Set<String> scrapedNames() {
    return names(get(PROMETHEUS_PORT, "/api/v1/label/__name__/values").body());
  }

  private static Set<String> names(String text) {
    Set<String> names = new TreeSet<>();
    Matcher matcher = METRIC.matcher(text);
    while (matcher.find()) {
      names.add(matcher.group());
    }
    return names;
  }

  private static String query(String query) {
    String encoded = URLEncoder.encode(query, StandardCharsets.UTF_8);
    return get(PROMETHEUS_PORT, "/api/v1/query?query=" + encoded).body();
  }

  private static HttpResponse<String> get(int port, String path) {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + path))
            .timeout(Duration.ofSeconds(60))
            .build();
    try {
      return HttpClient.newHttpClient().send(request, HttpResponse.BodyHandlers.ofString());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }
}
