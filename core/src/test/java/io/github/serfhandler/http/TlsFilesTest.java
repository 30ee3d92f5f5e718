package io.github.serfhandler.http;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.testkit.Certificates;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class TlsFilesTest {
  @TempDir Path folder;

  @Test
  void explainsFilesThatAreMixedUp() throws IOException {
    Certificates made =
        Certificates.make(folder, "127.0.0.1", "ec", "-pkeyopt", "ec_paramgen_curve:P-256");
    Path certificate = made.serverCertificate();
    Path key = made.serverKey();
    Path empty = Files.writeString(folder.resolve("empty"), "");
    Path encrypted =
        Files.writeString(folder.resolve("encrypted"), "-----BEGIN ENCRYPTED PRIVATE KEY-----");
    assertFails(key, certificate, key + " has a private key and no certificate; are the two");
    assertFails(certificate, certificate, certificate + " has a certificate and no private key");
    assertFails(empty, key, empty + " has no certificate");
    assertFails(certificate, empty, empty + " has no private key");
    assertFails(certificate, encrypted, encrypted + " is encrypted; decrypt it");
  }

  private static void assertFails(Path certificate, Path key, String reason) {
    assertThatThrownBy(() -> TlsFiles.forServer(certificate, key))
        .isInstanceOf(IOException.class)
        .hasMessageContaining(reason);
  }
}
