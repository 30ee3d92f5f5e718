package io.github.serfhandler.service.check;

import io.github.serfhandler.http.AnyCertificate;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertPathBuilderException;
import java.security.cert.CertPathValidatorException;
import java.security.cert.CertificateException;
import java.security.cert.PKIXReason;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;
import org.jspecify.annotations.Nullable;

/**
 * The TLS settings of one connection of a check. Immutable.
 *
 * <p>By default a check accepts any certificate, like the probes of Kubernetes. With verification,
 * the certificate must be valid for the server name, and Java's default trust store must have its
 * CA.
 *
 * @param server the name for SNI, which the certificate must match
 * @param protocol the application protocol for ALPN; empty for none
 * @param verifies whether the certificate is verified
 */
record CheckTls(String server, String protocol, boolean verifies) {
  private static final String UNTRUSTED =
      "its CA is not trusted; add the CA to the system trust store";

  /** Returns a client engine for a new connection. */
  SSLEngine engine(int port) throws IOException {
    try {
      SSLContext context = verifies ? Contexts.verifying() : Contexts.accepting();
      SSLEngine engine = context.createSSLEngine(server, port);
      engine.setUseClientMode(true);
      SSLParameters parameters = engine.getSSLParameters();
      if (!protocol.isEmpty()) {
        parameters.setApplicationProtocols(new String[] {protocol});
      }
      if (verifies) {
        parameters.setEndpointIdentificationAlgorithm("HTTPS");
      }
      engine.setSSLParameters(parameters);
      return engine;
    } catch (GeneralSecurityException e) {
      throw new IOException("cannot initialize TLS: " + e.getMessage(), e);
    }
  }

  /**
   * Adds a remedy to a failure caused by a rejected certificate. Other failures are returned
   * unchanged.
   */
  IOException explain(SSLException failure) {
    boolean isRejected = false;
    for (Throwable cause = failure; verifies && cause != null; cause = cause.getCause()) {
      if (cause instanceof CertPathBuilderException) {
        return rejected(UNTRUSTED, failure);
      } else if (cause instanceof CertPathValidatorException invalid) {
        return rejected(reason(invalid), failure);
      }
      isRejected |= cause instanceof CertificateException;
    }
    return isRejected
        ? rejected(failure.getMessage() + "; check the TLS server name of the check", failure)
        : failure;
  }

  private static String reason(CertPathValidatorException invalid) {
    if (invalid.getReason() == PKIXReason.NO_TRUST_ANCHOR) {
      return UNTRUSTED;
    }
    return invalid.getReason() == CertPathValidatorException.BasicReason.EXPIRED
        ? "it has expired; renew it"
        : invalid.getMessage() + "; replace it";
  }

  private IOException rejected(String reason, SSLException cause) {
    return new IOException(
        "cannot verify the certificate of %s, because %s".formatted(server, reason), cause);
  }

  /** The TLS contexts, created when the first check needs them. Thread-safe. */
  private static final class Contexts {
    private static @Nullable SSLContext accepting;

    private Contexts() {}

    static synchronized SSLContext accepting() throws GeneralSecurityException {
      SSLContext shared = accepting;
      if (shared == null) {
        shared = context(new TrustManager[] {new AnyCertificate()});
        accepting = shared;
      }
      return shared;
    }

    /**
     * Returns a new context each time. A shared one would resume sessions, which skips the
     * verification, so that a check would not notice an expired certificate. Java caches the trust
     * store until its file changes.
     */
    static SSLContext verifying() throws GeneralSecurityException {
      TrustManagerFactory factory =
          TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
      factory.init((KeyStore) null);
      return context(factory.getTrustManagers());
    }

    private static SSLContext context(TrustManager[] managers) throws GeneralSecurityException {
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(null, managers, null);
      return context;
    }
  }
}
