package io.github.serfhandler.testkit;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.ArrayList;
import java.util.List;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

/**
 * A certificate authority with one server and one client certificate, as PEM files in a folder.
 * Created with {@code openssl}, valid for one day. Immutable.
 *
 * @param folder the folder with the files
 */
public record Certificates(Path folder) {

  /**
   * Creates the certificates, or skips the current test if {@code openssl} is not installed.
   *
   * @param folder an existing folder
   * @param host the server's IP address
   * @param key arguments of {@code openssl req -newkey}: {@code rsa:2048}, or {@code ec} with its
   *     curve
   */
  public static Certificates make(Path folder, String host, String... key) {
    Installed.assume("openssl");
    Certificates made = new Certificates(folder);
    made.make("ca", List.of(key), List.of());
    List<String> signed = new ArrayList<>(List.of("-CA", made.ca().toString()));
    signed.addAll(List.of("-CAkey", folder.resolve("ca.key").toString()));
    signed.addAll(List.of("-extensions", "usr_cert", "-addext"));
    signed.add("subjectAltName=IP:" + host);
    made.make("server", List.of(key), signed);
    signed.set(signed.size() - 1, "extendedKeyUsage=clientAuth");
    made.make("client", List.of(key), signed);
    return made;
  }

  /** The authority's certificate. */
  public Path ca() {
    return folder.resolve("ca.pem");
  }

  /** The server's certificate. */
  public Path serverCertificate() {
    return folder.resolve("server.pem");
  }

  /** The server's key, PKCS#8. */
  public Path serverKey() {
    return folder.resolve("server.key");
  }

  /** The client's certificate. */
  public Path clientCertificate() {
    return folder.resolve("client.pem");
  }

  /** The client's key, PKCS#8. */
  public Path clientKey() {
    return folder.resolve("client.key");
  }

  /** Returns the TLS context of a client that trusts this authority only. */
  public SSLContext clientContext() throws GeneralSecurityException, IOException {
    KeyStore trusted = KeyStore.getInstance("PKCS12");
    trusted.load(null, null);
    try (InputStream in = Files.newInputStream(ca())) {
      trusted.setCertificateEntry(
          "ca", CertificateFactory.getInstance("X.509").generateCertificate(in));
    }
    TrustManagerFactory trust =
        TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    trust.init(trusted);
    SSLContext context = SSLContext.getInstance("TLS");
    context.init(null, trust.getTrustManagers(), null);
    return context;
  }

  private void make(String name, List<String> key, List<String> more) {
    List<String> argv = new ArrayList<>(List.of("openssl"));
    argv.addAll(List.of("req", "-x509", "-nodes", "-days", "1", "-subj", "/CN=" + name));
    argv.addAll(List.of("-keyout", folder.resolve(name + ".key").toString()));
    argv.addAll(List.of("-out", folder.resolve(name + ".pem").toString(), "-newkey"));
    argv.addAll(key);
    argv.addAll(more);
    String unused = ShortCommand.run(argv);
  }
}
