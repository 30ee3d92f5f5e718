package io.github.serfhandler.source.etcd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.http.TlsFiles;
import io.github.serfhandler.source.SourceException;
import io.github.serfhandler.testkit.Certificates;
import io.github.serfhandler.testkit.EtcdNode;
import io.github.serfhandler.testkit.EtcdOptions;
import java.io.IOException;
import java.net.URI;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import org.assertj.core.api.AbstractThrowableAssert;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests an etcd that uses HTTPS and requires client certificates. */
@Timeout(600)
class EtcdTlsIT {
  @TempDir static Path folder;
  private static EtcdNode etcd;
  private static Certificates right;
  private static Certificates wrong;

  @BeforeAll
  static void start() throws IOException {
    etcd = EtcdNode.in(Files.createDirectory(folder.resolve("etcd")));
    right =
        Certificates.make(Files.createDirectory(folder.resolve("right")), etcd.host(), "rsa:2048");
    String[] curve = {"ec", "-pkeyopt", "ec_paramgen_curve:P-256"};
    wrong = Certificates.make(Files.createDirectory(folder.resolve("wrong")), "127.0.0.9", curve);
    etcd.start(EtcdOptions.DEFAULT.withTls(right).withClientCertificates());
    etcd.put("/app/main", "{}");
  }

  @AfterAll
  static void stop() {
    etcd.close();
  }

  private static EtcdSettings settings(URI endpoint, Path ca, Path certificate, Path key) {
    EtcdSettings plain = EtcdWatchFixture.settings(endpoint);
    return new EtcdSettings(
        plain.endpoints(),
        plain.layouts(),
        plain.format(),
        plain.user(),
        new EtcdSettings.Tls(Optional.of(ca), Optional.of(certificate), Optional.of(key)));
  }

  private static EtcdSettings settings(Path ca, Path certificate, Path key) {
    return settings(etcd.endpoint(), ca, certificate, key);
  }

  @Test
  void readsFilesThatWindowsHasSaved() throws Exception {
    for (Charset encoding : List.of(StandardCharsets.UTF_8, StandardCharsets.UTF_16LE)) {
      List<Path> files = new ArrayList<>();
      for (Path file : List.of(right.serverCertificate(), right.serverKey())) {
        String text = "\ufeff" + Files.readString(file).replace("\n", "\r\n");
        files.add(
            Files.write(folder.resolve("windows-" + file.getFileName()), text.getBytes(encoding)));
      }
      assertThat(TlsFiles.forServer(files.get(0), files.get(1))).as("%s", encoding).isNotNull();
    }
  }

  @Test
  void watchesOverTlsOnceItsFilesAreValid() throws Exception {
    Path ca = Files.copy(wrong.ca(), folder.resolve("ca.pem"));
    EtcdSettings settings = settings(ca, right.clientCertificate(), right.clientKey());
    try (EtcdWatchFixture run = new EtcdWatchFixture(settings)) {
      EtcdWatchFixture.await(() -> !run.failures.isEmpty());
      assertThat(run.failures.get(0))
          .startsWith(
              "reading / at etcd " + etcd.endpoint() + ": cannot establish a TLS connection: ")
          .endsWith("; see etcd.endpoints, ca_file and cert_file");
      Files.copy(right.ca(), ca, StandardCopyOption.REPLACE_EXISTING);
      run.awaitListings(1);
      etcd.put("/app/main", "{\"n\":1}");
      run.awaitValue("{\"n\":1}");
    }
  }

  @Test
  void reportsEachWrongFileInOneLine() {
    assertFails(settings(right.ca(), wrong.clientCertificate(), wrong.clientKey()))
        .hasMessageContaining("cert_file");
    assertFails(settings(right.ca(), right.clientCertificate(), wrong.clientKey()))
        .hasMessageContaining(wrong.clientKey() + " is not the key of the first");
    assertFails(settings(folder.resolve("none"), wrong.clientCertificate(), wrong.clientKey()))
        .hasMessageEndingWith("none does not exist");
    assertFails(settings(wrong.clientKey(), wrong.clientCertificate(), wrong.clientKey()))
        .hasMessageContaining(wrong.clientKey() + " has ");
    URI plain = URI.create("http://" + etcd.host() + ":" + etcd.endpoint().getPort());
    assertFails(EtcdWatchFixture.settings(plain))
        .hasMessageStartingWith("reading / at etcd " + plain);
  }

  @Test
  void reportsACertificateForAnotherHostInOneLine() {
    try (Relay relay = Relay.to(etcd.host(), etcd.endpoint().getPort())) {
      URI other = URI.create("https://127.0.0.1:" + relay.port());
      assertFails(settings(other, right.ca(), right.clientCertificate(), right.clientKey()))
          .hasMessageContaining("No subject alternative names matching IP address 127.0.0.1");
    }
  }

  @Test
  void readsAKeyInTheOlderFormat() throws Exception {
    String pkcs8 = Files.readString(right.clientKey()).replaceAll("-----[^-]*-----", "");
    byte[] der = Base64.getMimeDecoder().decode(pkcs8);
    // For an RSA key of this length PKCS#8 has 26 bytes before the key; PKCS#1 has only the key.
    String pkcs1 = Base64.getMimeEncoder().encodeToString(Arrays.copyOfRange(der, 26, der.length));
    Path key = folder.resolve("pkcs1.key");
    Files.writeString(
        key, "-----BEGIN RSA PRIVATE KEY-----\n" + pkcs1 + "\n-----END RSA PRIVATE KEY-----\n");
    try (EtcdSource source =
        EtcdWatchFixture.source(settings(right.ca(), right.clientCertificate(), key))) {
      assertThat(source.read(new Key("app", "main"))).isPresent();
    }
  }

  private static AbstractThrowableAssert<?, ? extends Throwable> assertFails(
      EtcdSettings settings) {
    try (EtcdSource source = EtcdWatchFixture.source(settings)) {
      return assertThatThrownBy(() -> source.list(entries -> {}))
          .isInstanceOf(SourceException.class)
          .hasMessageNotContaining("\n");
    }
  }
}
