package io.github.serfhandler.app.commands;

import static java.util.Objects.requireNonNullElse;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import java.io.File;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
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

  /** Matches a line of systemd-resolved's settings that adds a global server. */
  private static final Pattern GLOBAL_SERVER =
      Pattern.compile("(?m)^[ \\t]*(Fallback)?DNS[ \\t]*=[ \\t]*\\S");

  private static final Pattern KERNEL_SERVER = Pattern.compile("(^|\\s)nameserver=");

  /** systemd-resolved uses such servers only as long as its own settings name none. */
  private static final Pattern REMOTE_SERVER = Pattern.compile("(?m)^nameserver\\s+(?!127\\.)\\S");

  /**
   * systemd-resolved treats all global servers as equal, and accepts another server's response that
   * a name does not exist. Only a link can have its own server for a domain. It is a veth pair,
   * because a bridge without ports loses its carrier when udev sets its MAC address.
   */
  private static final String RESOLVED_LINK = "systemd-resolved with a link";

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
    invocation.out().print(text(Path.of("/"), resolver, listen.orElse(DEFAULT_LISTEN), domain));
    return ExitStatus.DONE;
  }

  /** Detects the resolver in use from the files under {@code root}. */
  static Optional<String> find(Path root) {
    if (contains(root.resolve("etc/resolv.conf"), RESOLVED_ADDRESS)) {
      return Optional.of(RESOLVED);
    }
    if (Files.isDirectory(root.resolve("etc/unbound"))) {
      return Optional.of(UNBOUND);
    }
    return Files.isDirectory(root.resolve("etc/dnsmasq.d"))
        ? Optional.of(DNSMASQ)
        : Optional.empty();
  }

  /** Returns whether systemd-resolved has a global server other than serf-handler. */
  static boolean hasGlobalServer(Path root) {
    List<Path> files = new ArrayList<>();
    for (String directory : List.of("etc", "run", "usr/local/lib", "usr/lib")) {
      Path file = root.resolve(directory + "/systemd/resolved.conf");
      files.add(file);
      for (String name : requireNonNullElse(new File(file + ".d").list(), new String[0])) {
        if (name.endsWith(".conf") && !name.equals("serf-handler.conf")) {
          files.add(Path.of(file + ".d", name));
        }
      }
    }
    Path resolvConf = root.resolve("etc/resolv.conf");
    return files.stream().anyMatch(file -> contains(file, GLOBAL_SERVER))
        || contains(root.resolve("proc/cmdline"), KERNEL_SERVER)
        || Files.exists(root.resolve("run/credentials/systemd-resolved.service/network.dns"))
        || (!Files.isSymbolicLink(resolvConf) && contains(resolvConf, REMOTE_SERVER));
  }

  private static boolean contains(Path file, Pattern line) {
    try {
      return line.matcher(Files.readString(file, StandardCharsets.ISO_8859_1)).find();
    } catch (IOException e) {
      return false; // Each of these files is optional.
    }
  }

  /** Returns the configuration file of a resolver. */
  static String text(Path root, String resolver, InetSocketAddress listen, String domain) {
    String host = listen.getHostString();
    if (host.equals("0.0.0.0")) {
      host = "127.0.0.1";
    } else if (host.equals("::")) {
      host = "::1";
    }
    int port = listen.getPort();
    String url = (host.indexOf(':') < 0 ? host : "[" + host + "]") + ":" + port;
    return switch (resolver.equals(RESOLVED) && hasGlobalServer(root) ? RESOLVED_LINK : resolver) {
      case RESOLVED ->
          """
          # File: /etc/systemd/resolved.conf.d/serf-handler.conf
          # Then run: systemctl restart systemd-resolved
          [Resolve]
          DNS=%s
          Domains=~%s
          """
              .formatted(url, domain);
      case RESOLVED_LINK ->
          """
          # File: /etc/systemd/system/serf-dns.service
          # Then run: systemctl enable serf-dns && systemctl restart serf-dns
          # systemd-resolved has a global DNS server, so the domain %2$s needs a link of its own.
          # If /etc/systemd/resolved.conf.d/serf-handler.conf exists, remove it, and restart systemd-resolved.
          [Unit]
          Description=Forwarding of the domain %2$s to serf-handler
          After=systemd-resolved.service
          PartOf=systemd-resolved.service

          [Service]
          Type=oneshot
          RemainAfterExit=yes
          ExecStart=ip link add serf-dns type veth peer name serf-dns-peer
          ExecStart=ip link set serf-dns-peer up
          ExecStart=ip address add 169.254.86.1/32 dev serf-dns scope global
          ExecStart=ip link set serf-dns up
          ExecStart=resolvectl dns serf-dns %1$s
          ExecStart=resolvectl domain serf-dns ~%2$s
          ExecStopPost=-ip link delete serf-dns

          [Install]
          WantedBy=systemd-resolved.service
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
          # File: %4$s/serf-handler.conf
          # Then run: systemctl restart unbound
          server:
            do-not-query-localhost: no
            domain-insecure: "%1$s"
            private-domain: "%1$s"
          stub-zone:
            name: "%1$s"
            stub-addr: %2$s@%3$d
          """
              .formatted(domain, host, port, unboundDirectory(root));
    };
  }

  /** Red Hat's family includes conf.d, and Debian's includes unbound.conf.d. */
  private static String unboundDirectory(Path root) {
    boolean isRedHat =
        Files.isDirectory(root.resolve("etc/unbound/conf.d"))
            && !Files.isDirectory(root.resolve("etc/unbound/unbound.conf.d"));
    return isRedHat ? "/etc/unbound/conf.d" : "/etc/unbound/unbound.conf.d";
  }
}
