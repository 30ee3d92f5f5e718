package io.github.serfhandler.http;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.util.TextDecoder;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.Signature;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.spec.InvalidKeySpecException;
import java.security.spec.PKCS8EncodedKeySpec;
import java.time.Instant;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.KeyManager;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;

/**
 * Creates TLS contexts from PEM files. Error messages never include the contents of the files.
 * Stateless.
 */
public final class TlsFiles {
  private static final Pattern PRIVATE_KEY =
      Pattern.compile("-----BEGIN (RSA |EC )?PRIVATE KEY-----([^-]+)");

  private static final char[] NO_PASSWORD = new char[0];

  private TlsFiles() {}

  /**
   * Returns the context of a server.
   *
   * @param certificate the server certificate and any intermediate certificates
   * @param key the unencrypted private key
   * @throws IOException if a file cannot be used; the message is one line
   */
  public static SSLContext forServer(Path certificate, Path key) throws IOException {
    return forClient(Optional.empty(), Optional.of(certificate), Optional.of(key));
  }

  /**
   * Returns the context of a client.
   *
   * @param ca trusted CA certificates; empty for those that Java trusts
   * @param certificate the client certificate, if the server requires one
   * @param key its private key, not encrypted
   * @throws IOException if a file cannot be used; the message is one line
   */
  public static SSLContext forClient(
      Optional<Path> ca, Optional<Path> certificate, Optional<Path> key) throws IOException {
    return forClient(ca.stream().toList(), /* verifies= */ true, certificate, key);
  }

  /** Returns the context of a client with several CA files, or one that accepts any server. */
  public static SSLContext forClient(
      List<Path> cas, boolean verifies, Optional<Path> certificate, Optional<Path> key)
      throws IOException {
    try {
      TrustManager[] trusted = cas.isEmpty() ? null : trusted(cas);
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(
          certificate.isPresent() ? keys(certificate.get(), key) : null,
          verifies ? trusted : new TrustManager[] {new AnyCertificate()},
          null);
      return context;
    } catch (GeneralSecurityException e) {
      throw new IOException("preparing TLS: " + printable(e), e);
    }
  }

  /** Returns the expiry time of a certificate; empty if it cannot be read. */
  public static Optional<Instant> expiry(Path certificate) {
    try {
      return certificates(certificate)[0] instanceof X509Certificate first
          ? Optional.of(first.getNotAfter().toInstant())
          : Optional.empty();
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  private static TrustManager[] trusted(List<Path> paths)
      throws GeneralSecurityException, IOException {
    KeyStore store = emptyStore();
    for (Path path : paths) {
      for (Certificate certificate : certificates(path)) {
        store.setCertificateEntry("ca" + store.size(), certificate);
      }
    }
    TrustManagerFactory factory =
        TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    factory.init(store);
    return factory.getTrustManagers();
  }

  private static KeyManager[] keys(Path certificate, Optional<Path> key)
      throws GeneralSecurityException, IOException {
    Path path = key.orElseThrow(() -> failure(certificate, "needs a private key file"));
    Certificate[] chain = certificates(certificate);
    PublicKey publicKey = chain[0].getPublicKey();
    Optional<PrivateKey> privateKey = privateKey(path, publicKey);
    if (privateKey.isEmpty() || !isPair(privateKey.get(), publicKey)) {
      throw failure(path, "is not the key of the first certificate in " + certificate);
    }
    KeyStore store = emptyStore();
    store.setKeyEntry("client", privateKey.get(), NO_PASSWORD, chain);
    KeyManagerFactory factory =
        KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
    factory.init(store, NO_PASSWORD);
    return factory.getKeyManagers();
  }

  private static KeyStore emptyStore() throws GeneralSecurityException, IOException {
    KeyStore store = KeyStore.getInstance("PKCS12");
    store.load(null, null);
    return store;
  }

  private static Certificate[] certificates(Path path) throws IOException {
    try {
      Certificate[] found =
          CertificateFactory.getInstance("X.509")
              .generateCertificates(new ByteArrayInputStream(read(path)))
              .toArray(Certificate[]::new);
      if (found.length > 0) {
        return found;
      }
    } catch (CertificateException e) {
      throw failure(path, withoutCertificate(path, "has an invalid certificate"));
    }
    throw failure(path, withoutCertificate(path, "has no certificate"));
  }

  private static String withoutCertificate(Path path, String problem) throws IOException {
    String pem = new String(read(path), StandardCharsets.ISO_8859_1);
    return PRIVATE_KEY.matcher(pem).find() && !pem.contains("-----BEGIN CERTIFICATE")
        ? "has a private key and no certificate; are the two files swapped?"
        : problem + "; it needs certificates in PEM";
  }

  /** Reads a private key; empty if its algorithm differs from that of the public key. */
  private static Optional<PrivateKey> privateKey(Path path, PublicKey publicKey)
      throws GeneralSecurityException, IOException {
    String pem = new String(read(path), StandardCharsets.ISO_8859_1);
    if (pem.contains("ENCRYPTED")) {
      throw failure(path, "is encrypted; decrypt it: openssl pkcs8 -in " + path + " -out NEW_FILE");
    }
    Matcher found = PRIVATE_KEY.matcher(pem);
    if (!found.find()) {
      throw failure(
          path,
          pem.contains("-----BEGIN CERTIFICATE")
              ? "has a certificate and no private key; are the two files swapped?"
              : "has no private key; it needs one in PEM");
    }
    try {
      byte[] key = Base64.getMimeDecoder().decode(found.group(2));
      byte[] pkcs8 = found.group(1) == null ? key : wrap(key, publicKey.getEncoded());
      return Optional.of(
          KeyFactory.getInstance(publicKey.getAlgorithm())
              .generatePrivate(new PKCS8EncodedKeySpec(pkcs8)));
    } catch (InvalidKeySpecException | IllegalArgumentException e) {
      return Optional.empty();
    }
  }

  /**
   * Wraps a key in PKCS#1 or SEC 1 form as PKCS#8, the only form that Java reads: version 0, the
   * algorithm as in the public key, the key.
   */
  private static byte[] wrap(byte[] key, byte[] publicKey) {
    int start = publicKey[1] >= 0 ? 2 : 2 + (publicKey[1] & 0x7f);
    // The identifier of the algorithm is always shorter than 128 bytes.
    byte[] algorithm = Arrays.copyOfRange(publicKey, start, start + 2 + publicKey[start + 1]);
    ByteArrayOutputStream content = new ByteArrayOutputStream();
    content.writeBytes(new byte[] {2, 1, 0});
    content.writeBytes(algorithm);
    content.writeBytes(der(4, key));
    return der(0x30, content.toByteArray());
  }

  private static byte[] der(int tag, byte[] content) {
    int length = content.length;
    ByteArrayOutputStream out = new ByteArrayOutputStream(length + 4);
    out.write(tag);
    if (length > 255) {
      out.write(0x82);
      out.write(length >> 8);
    } else if (length > 127) {
      out.write(0x81);
    }
    out.write(length);
    out.writeBytes(content);
    return out.toByteArray();
  }

  private static boolean isPair(PrivateKey privateKey, PublicKey publicKey)
      throws GeneralSecurityException {
    String algorithm =
        switch (publicKey.getAlgorithm()) {
          case "RSA" -> "SHA256withRSA";
          case "EC" -> "SHA256withECDSA";
          default -> publicKey.getAlgorithm();
        };
    Signature signature = Signature.getInstance(algorithm);
    signature.initSign(privateKey);
    byte[] signed = signature.sign();
    signature.initVerify(publicKey);
    return signature.verify(signed);
  }

  private static byte[] read(Path path) throws IOException {
    try {
      byte[] bytes = TextDecoder.withoutUtf16(Files.readAllBytes(path));
      // Skip any leading bytes, because Java does not find a certificate after a byte order mark.
      int start = new String(bytes, StandardCharsets.ISO_8859_1).indexOf("-----BEGIN");
      return start > 0 ? Arrays.copyOfRange(bytes, start, bytes.length) : bytes;
    } catch (NoSuchFileException e) {
      throw failure(path, "does not exist");
    } catch (IOException e) {
      throw failure(path, "cannot be read: " + printable(e));
    }
  }

  private static IOException failure(Path path, String problem) {
    return new IOException(path + " " + problem);
  }

  private static String printable(Exception e) {
    return SafeText.escape(SafeText.shorten(e.toString(), 200));
  }
}
