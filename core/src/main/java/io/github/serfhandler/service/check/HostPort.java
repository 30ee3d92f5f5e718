package io.github.serfhandler.service.check;

import io.github.serfhandler.client.SafeText;
import java.net.InetSocketAddress;
import java.net.URI;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Parses the host and port of a check's target without resolving the host. Stateless. */
final class HostPort {
  static final String LOCALHOST = "localhost";

  /** Matches a host, which may be an IPv6 address in brackets, and an optional port. */
  private static final Pattern HOST_AND_PORT =
      Pattern.compile("(\\[.+]|[A-Za-z0-9._-]+|(?=:[0-9]))(?::([0-9]{1,5})?)?");

  private HostPort() {}

  /**
   * Reads {@code HOST:PORT}.
   *
   * @throws IllegalArgumentException if it is invalid
   */
  static InetSocketAddress parse(String target) {
    try {
      String plain = withPlainIpv4(target);
      URI uri = URI.create("tcp://" + plain);
      InetSocketAddress endpoint = of(uri, 0);
      if (endpoint.getPort() > 0 && plain.equals(uri.getRawAuthority())) {
        return endpoint;
      }
    } catch (IllegalArgumentException e) {
      // Reported below.
    }
    throw new IllegalArgumentException(
        SafeText.quote(CheckSecrets.withoutSecrets(target))
            + " is not HOST:PORT; use a value such as 127.0.0.1:5432");
  }

  /** Removes brackets around an IPv4 host, which Go programs such as fabio write. */
  static String withPlainIpv4(String target) {
    return target.replaceFirst("^(\\w+://)?\\[([\\d.]+)]", "$1$2");
  }

  /**
   * Returns the host and port of a URL. Unlike {@link URI#getHost}, this method accepts
   * underscores, which are common in container names. Like Go programs, it also accepts {@code
   * :8080} for a port on this machine.
   *
   * @throws IllegalArgumentException if the URL has no valid host
   */
  static InetSocketAddress of(URI url, int defaultPort) {
    Matcher endpoint = HOST_AND_PORT.matcher(Objects.requireNonNullElse(url.getRawAuthority(), ""));
    if (!endpoint.matches()) {
      throw new IllegalArgumentException("no host in " + url);
    }
    int port = endpoint.group(2) == null ? 0 : Integer.parseInt(endpoint.group(2));
    String host = endpoint.group(1).isEmpty() ? LOCALHOST : endpoint.group(1);
    return InetSocketAddress.createUnresolved(host, port > 0 ? port : defaultPort);
  }
}
