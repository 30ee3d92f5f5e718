package io.github.serfhandler.app.commands;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * {@code dns setup}: prints the configuration that makes this machine's resolver forward the
 * cluster's domain.
 */
final class DnsSetupCommand {
  private static final String RESOLVED = "systemd-resolved";
  private static final String UNBOUND = "unbound";
  private static final String DNSMASQ = "dnsmasq";
  private static final List<String> RESOLVERS = List.of(RESOLVED, DNSMASQ, UNBOUND);

  /** Matches a {@code resolv.conf} line with one of systemd-resolved's stub addresses. */
  private static final Pattern RESOLVED_ADDRESS =
      Pattern.compile("(?m)^\\s*nameserver\\s+127\\.0\\.0\\.5[34]\\s*$");

  private static final InetSocketAddress DEFAULT_LISTEN =
      InetSocketAddress.createUnresolved("127.0.0.1", 8600);

  private DnsSetupCommand() {}

  static Command command() {
    return new Command(
            "dns setup",
            "prints the resolver configuration for forwarding DNS queries to serf-handler",
            DnsSetupCommand::run)
        .arguments("[" + String.join("|", RESOLVERS) + "]")
        .settings("dns.listen dns.domain");
  }

  private static int run(Invocation invocation) {
    String resolver = invocation.argument(0).or(() -> find(Path.of("/"))).orElse("");
    if (resolver.isEmpty()) {
      throw new FailedException(
          "cannot find a local DNS resolver that supports forwarding; install one (apt-get install dnsmasq), or specify one: serf-handler dns setup dnsmasq");
    }
    if (!RESOLVERS.contains(resolver)) {
      throw new UsageException("unknown resolver; use " + String.join(", ", RESOLVERS));
    }
    Settings settings = invocation.settings();
    Optional<InetSocketAddress> listen = settings.get(SettingsTable.DNS_LISTEN);
    if (listen.isEmpty()) {
      invocation.note(
          "the DNS server of serf-handler is disabled; enable it with: dns.listen: 127.0.0.1:8600");
    }
    String domain = settings.value(SettingsTable.DNS_DOMAIN);
    invocation.out().print(text(resolver, listen.orElse(DEFAULT_LISTEN), domain));
    return ExitStatus.DONE;
  }

  /** Detects the resolver in use from the files under {@code root}. */
  static Optional<String> find(Path root) {
    try {
      String file = Files.readString(root.resolve("etc/resolv.conf"), StandardCharsets.ISO_8859_1);
      if (RESOLVED_ADDRESS.matcher(file).find()) {
        return Optional.of(RESOLVED);
      }
    } catch (IOException e) {
      // Without resolv.conf, programs query 127.0.0.1.
    }
    if (Files.isDirectory(root.resolve("etc/unbound"))) {
      return Optional.of(UNBOUND);
    }
    return Files.isDirectory(root.resolve("etc/dnsmasq.d"))
        ? Optional.of(DNSMASQ)
        : Optional.empty();
  }

  /** Returns the configuration file of a resolver. */
  static String text(String resolver, InetSocketAddress listen, String domain) {
    String host = listen.getHostString();
    if (host.equals("0.0.0.0")) {
      host = "127.0.0.1";
    } else if (host.equals("::")) {
      host = "::1";
    }
    int port = listen.getPort();
    String url = (host.indexOf(':') < 0 ? host : "[" + host + "]") + ":" + port;
    return switch (resolver) {
      case RESOLVED ->
          """
          # File: /etc/systemd/resolved.conf.d/serf-handler.conf
          # Then run: systemctl restart systemd-resolved
          [Resolve]
          DNS=%s
          Domains=~%s
          """
              .formatted(url, domain);
      case DNSMASQ ->
          """
          # File: /etc/dnsmasq.d/serf-handler.conf
          # Then run: systemctl restart dnsmasq
          server=/%1$s/%2$s#%3$d
          rebind-domain-ok=/%1$s/
          """
              .formatted(domain, host, port);
      default ->
          """
          # File: /etc/unbound/unbound.conf.d/serf-handler.conf
          # Then run: systemctl restart unbound
          server:
            do-not-query-localhost: no
            domain-insecure: "%1$s"
            private-domain: "%1$s"
          stub-zone:
            name: "%1$s"
            stub-addr: %2$s@%3$d
          """
              .formatted(domain, host, port);
    };
  }
}
