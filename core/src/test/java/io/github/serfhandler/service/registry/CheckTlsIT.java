package io.github.serfhandler.service.registry;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.http.TlsFiles;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.service.check.CheckResult;
import io.github.serfhandler.service.check.CheckRunner;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.definition.RegistrationBody;
import io.github.serfhandler.testkit.Certificates;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs checks against a TLS server on the loopback address, whose certificate is for 10.9.8.7. */
@Timeout(600)
class CheckTlsIT {
  private static final String VERIFY = "'TLSSkipVerify': false";
  private static final String NAME = "'TLSServerName': '10.9.8.7'";

  @TempDir static Path folder;
  private static Certificates certificates;
  private static Certificates others;

  private final Properties original = (Properties) System.getProperties().clone();
  private RawServer server;

  @BeforeAll
  static void makeCertificates() throws Exception {
    certificates = Certificates.make(folder, "10.9.8.7", "rsa:2048");
    others =
        Certificates.make(Files.createDirectory(folder.resolve("others")), "10.9.8.7", "ed25519");
  }

  @BeforeEach
  void start() throws Exception {
    server =
        new RawServer(
            TlsFiles.forServer(certificates.serverCertificate(), certificates.serverKey())
                .getServerSocketFactory()
                .createServerSocket(0, 50, InetAddress.getLoopbackAddress()),
            RawServer.status("200 OK"));
    trust(others);
  }

  @AfterEach
  void stop() throws Exception {
    System.setProperties(original);
    server.close();
  }

  private static void trust(Certificates authority) throws Exception {
    KeyStore store = KeyStore.getInstance("JKS");
    store.load(null, null);
    Path file = authority.folder().resolve("cacerts");
    try (InputStream in = Files.newInputStream(authority.ca());
        OutputStream out = Files.newOutputStream(file)) {
      store.setCertificateEntry(
          "ca", CertificateFactory.getInstance("X.509").generateCertificate(in));
      store.store(out, "changeit".toCharArray());
    }
    System.setProperty("javax.net.ssl.trustStore", file.toString());
  }

  private String https() {
    return "'HTTP': 'https://" + server.endpoint() + "/'";
  }

  /** Saves and reloads a registration, as a restart would, and then runs its check. */
  private static CheckResult run(String... fields) throws Exception {
    String body =
        "{'Name': 'web', 'Check': {'Interval': '9s', 'Timeout': '5m', %s}}"
            .formatted(String.join(", ", fields));
    LocalService sent =
        RegistrationBody.of(body.replace('\'', '"').getBytes(UTF_8)).service("shop", null);
    String saved = RegistrationFile.text(new RegistrationFile.Entry(sent, Owner.TRUSTED));
    LocalService restored = RegistrationFile.read(JsonValue.parse(saved).asObject()).service();
    CompletableFuture<CheckResult> result = new CompletableFuture<>();
    try (CheckRunner runner = new CheckRunner()) {
      runner.start(restored.checks().get(0), Owner.ANYBODY, null, Map.of(), result::complete);
      while (!result.isDone()) {
        runner.work(WorkerThread.NEVER);
      }
    }
    return result.join();
  }

  @ParameterizedTest
  @ValueSource(strings = {"'TLSSkipVerify': true", "'TLSSkipVerify': null", "'Notes': 'default'"})
  void acceptsAnyCertificateByDefault(String field) throws Exception {
    assertThat(run(https(), field).status()).isEqualTo(HealthStatus.PASSING);
  }

  @ParameterizedTest
  @ValueSource(strings = {VERIFY, "'tls_skip_verify': false", "'tls_skip_verify': 'false'"})
  void rejectsAnUntrustedAuthority(String field) throws Exception {
    CheckResult result = run(https(), NAME, field);
    assertThat(result.status()).isEqualTo(HealthStatus.CRITICAL);
    assertThat(result.output()).contains("certificate of 10.9.8.7", "CA is not trusted");
  }

  @Test
  void rejectsAnotherName() throws Exception {
    trust(certificates);
    CheckResult result = run(https(), VERIFY);
    assertThat(result.status()).isEqualTo(HealthStatus.CRITICAL);
    assertThat(result.output()).contains("certificate of 127.0.0.1", "TLS server name");
  }

  @Test
  void verifiesEachRunAgainstTheCurrentTrustStore() throws Exception {
    trust(certificates);
    assertThat(run(https(), NAME, VERIFY).status()).isEqualTo(HealthStatus.PASSING);
    trust(others);
    assertThat(run(https(), NAME, VERIFY).status()).isEqualTo(HealthStatus.CRITICAL);
  }

  @Test
  void verifiesTheTargetOfARedirect() throws Exception {
    String moved = "302 Found\r\nLocation: https://" + server.endpoint() + "/";
    try (RawServer plain = new RawServer(RawServer.status(moved))) {
      assertThat(run("'HTTP': 'http://" + plain.endpoint() + "'", VERIFY).output())
          .contains("cannot verify the certificate");
    }
  }

  @Test
  void verifiesAGrpcServer() throws Exception {
    assertThat(run("'GRPC': '" + server.endpoint() + "'", "'GRPCUseTLS': true", VERIFY).output())
        .contains("cannot verify the certificate");
  }
}
