package io.github.serfhandler.app.commands.consul;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.settings.SmallFile;
import io.github.serfhandler.http.TlsFiles;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.TimedExchange;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnixDomainSocketAddress;
import java.nio.file.Path;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.SSLContext;

/** The variables that tell Consul's command line how to reach the agent. Immutable. */
final class ConsulEnvironment {
  static final String TOKEN_HEADER = "X-Consul-Token";
  private static final int MAX_TOKEN_BYTES = 4096;
  private static final Pattern ADDRESS =
      Pattern.compile("(?:(https?)://)?(\\[[\\w:.]+]|[\\w.-]+)(?::(\\d+))?/?");

  private final Map<String, String> variables;
  final String token;

  ConsulEnvironment(Map<String, String> variables) {
    this.variables = Map.copyOf(variables);
    try {
      this.token =
          path("CONSUL_HTTP_TOKEN_FILE")
              .map(file -> SmallFile.read(file, MAX_TOKEN_BYTES).strip())
              .filter(content -> !content.isEmpty())
              .or(() -> get("CONSUL_HTTP_TOKEN"))
              .orElse("");
    } catch (IllegalArgumentException e) {
      throw new UsageException("CONSUL_HTTP_TOKEN_FILE: " + e.getMessage());
    }
    if (!token.matches("[ -~]*")) {
      throw new UsageException(
          "Consul's token is not one line of ASCII; correct CONSUL_HTTP_TOKEN or CONSUL_HTTP_TOKEN_FILE");
    }
  }

  ApiClient client() throws IOException {
    Map<String, String> headers = new HashMap<>();
    if (!token.isEmpty()) {
      headers.put(TOKEN_HEADER, token);
    }
    get("CONSUL_HTTP_AUTH")
        .map(user -> (user.contains(":") ? user : user + ":").getBytes(UTF_8))
        .ifPresent(user ->
            headers.put("Authorization", "Basic " + Base64.getEncoder().encodeToString(user)));
    String address = get("CONSUL_HTTP_ADDR").orElse("127.0.0.1:8500");
    if (address.startsWith("unix://")) {
      return new ApiClient(
          address,
          UnixDomainSocketAddress.of(address.substring("unix://".length())),
          null,
          headers);
    }
    Matcher parts = ADDRESS.matcher(address);
    if (!parts.matches() || (parts.group(3) != null && Addresses.port(parts.group(3)) <= 0)) {
      throw new UsageException(
          "CONSUL_HTTP_ADDR is not an address; use HOST:PORT, https://HOST:PORT or unix://PATH");
    }
    boolean isTls = address.startsWith("https://") || flag("CONSUL_HTTP_SSL", false);
    String host = parts.group(2);
    int defaultPort = isTls ? 443 : 80;
    int port = parts.group(3) == null ? defaultPort : Addresses.port(parts.group(3));
    headers.put("Host", host + ":" + port);
    return new ApiClient(
        address,
        new InetSocketAddress(InetAddress.getByName(host), port),
        isTls ? tls(host) : null,
        headers);
  }

  private TimedExchange.Tls tls(String host) throws IOException {
    List<Path> cas = path("CONSUL_CACERT").stream().toList();
    Optional<Path> directory = path("CONSUL_CAPATH");
    if (cas.isEmpty() && directory.isPresent()) {
      cas = ConsulDirectories.files(directory.get());
      if (cas.isEmpty()) {
        throw new UsageException(
            "CONSUL_CAPATH: " + directory.get() + " is empty; add the CA certificate");
      }
    }
    SSLContext context =
        TlsFiles.forClient(
            cas,
            flag("CONSUL_HTTP_SSL_VERIFY", true),
            path("CONSUL_CLIENT_CERT"),
            path("CONSUL_CLIENT_KEY"));
    return ApiClient.tls(context, get("CONSUL_TLS_SERVER_NAME").orElse(host));
  }

  private boolean flag(String name, boolean fallback) {
    return switch (get(name).orElse("").toLowerCase(Locale.ROOT)) {
      case "" -> fallback;
      case "1", "t", "true" -> true;
      case "0", "f", "false" -> false;
      default -> throw new UsageException(name + " is not a Boolean; use true or false");
    };
  }

  private Optional<Path> path(String name) {
    return get(name).map(Path::of);
  }

  private Optional<String> get(String name) {
    return Optional.ofNullable(variables.get(name))
        .map(String::strip)
        .filter(value -> !value.isEmpty());
  }
}
