package io.github.serfhandler.app.agent.network;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.LocalConfiguration;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.cluster.status.ClusterMonitor;
import io.github.serfhandler.gossip.GossipBudget;
import io.github.serfhandler.history.History;
import io.github.serfhandler.network.metrics.Metrics;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.problem.ProblemList;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.registry.LocalServices;
import io.github.serfhandler.testkit.Certificates;
import io.github.serfhandler.testkit.FreePort;
import java.io.IOException;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Clock;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the HTTP API with certificates created by {@code openssl}. */
class ApiTlsIT {
  private static final ClusterMonitor CLUSTER =
      new ClusterMonitor(
          Scheduler.SYSTEM,
          () -> SerfClient.open(SerfClientOptions.defaults()),
          new GossipBudget(() -> new AgentStats(Map.of()), System::nanoTime, new Random(1)),
          new ProblemList(Clock.systemUTC()),
          "",
          System.getLogger(ClusterMonitor.class.getName()));

  @TempDir static Path folder;
  private static Certificates first;
  private static Certificates second;

  private final NetworkServices services =
      new NetworkServices(
          Scheduler.SYSTEM,
          new Metrics(Clock.systemUTC(), System::nanoTime),
          new LocalServices(Scheduler.SYSTEM),
          new LocalConfiguration(Scheduler.SYSTEM),
          new ProblemList(Clock.systemUTC()),
          CLUSTER,
          new History(Scheduler.SYSTEM));
  private final Path certificate = folder.resolve("api.pem");
  private final Path key = folder.resolve("api.key");
  private final int port = FreePort.find();

  @BeforeAll
  static void create() throws IOException {
    first = Certificates.make(Files.createDirectory(folder.resolve("1")), "127.0.0.1", "rsa:2048");
    second = Certificates.make(Files.createDirectory(folder.resolve("2")), "127.0.0.1", "rsa:2048");
  }

  @AfterEach
  void close() {
    services.close();
  }

  private Settings use(Path newCertificate, Path newKey) throws IOException {
    Files.copy(newCertificate, certificate, StandardCopyOption.REPLACE_EXISTING);
    Files.copy(newKey, key, StandardCopyOption.REPLACE_EXISTING);
    Settings settings =
        SettingsLoader.load(
            Map.of(),
            Map.of(
                "--conf-dir",
                folder.resolve("conf").toString(),
                "--api-listen",
                "127.0.0.1:" + port,
                "--api-cert-file",
                certificate.toString(),
                "--api-key-file",
                key.toString()));
    services.apply(settings);
    return settings;
  }

  /** Returns whether a client that trusts only this certificate authority gets a response. */
  private boolean answers(Certificates trusted) throws Exception {
    URI uri = URI.create("https://127.0.0.1:" + port + "/health/live");
    try {
      return HttpClient.newBuilder()
              .sslContext(trusted.clientContext())
              .build()
              .send(HttpRequest.newBuilder(uri).build(), BodyHandlers.ofString())
              .statusCode()
          == 200;
    } catch (IOException e) {
      return false;
    }
  }

  @Test
  void speaksHttpsAndUsesARenewedCertificate() throws Exception {
    Settings unused = use(first.serverCertificate(), first.serverKey());
    await().until(() -> answers(first));
    assertThat(answers(second)).isFalse();
    assertThat(services.problems())
        .as("it is valid for a day")
        .singleElement()
        .returns(ProblemCode.CERT_EXPIRING, Problem::code)
        .asString()
        .startsWith("the API certificate expires soon: it is valid until ");
    try (Socket before = new Socket("127.0.0.1", port)) {
      before
          .getOutputStream()
          .write("GET /health/live HTTP/1.0\r\nHost: a\r\n\r\n".getBytes(US_ASCII));
      assertThat(new String(before.getInputStream().readAllBytes(), US_ASCII))
          .startsWith("HTTP/1.1 400 ")
          .endsWith("\r\n\r\nthis port requires https\n");
    }
    // Reapply the settings, as SIGHUP does. Without that, the files are reread within a minute.
    unused = use(second.serverCertificate(), second.serverKey());
    await().until(() -> answers(second));
  }

  @Test
  void namesTheSettingsOfAWrongKeyAndOpensThePortOnceItIsRight() throws Exception {
    Settings settings = use(first.serverCertificate(), second.serverKey());
    assertThatThrownBy(() -> Factories.apiCertificate(settings))
        .hasMessageStartingWith("check api.cert_file and api.key_file: ")
        .hasMessageContainingAll(key.toString(), certificate.toString())
        .hasMessageNotContaining("etcd")
        .hasMessageNotContaining("\n");
    Settings unused = use(first.serverCertificate(), first.serverKey());
    await().until(() -> answers(first));
  }
}
