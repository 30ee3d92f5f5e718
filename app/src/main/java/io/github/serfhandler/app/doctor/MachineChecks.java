package io.github.serfhandler.app.doctor;

import io.github.serfhandler.app.dev.Executables;
import io.github.serfhandler.app.settings.LocalPorts;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.http.BlockingHttpClient;
import io.github.serfhandler.http.ClientResponse;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.util.TimedExchange;
import java.io.ByteArrayInputStream;
import java.io.File;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.nio.channels.UnresolvedAddressException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * Checks the serf program, the clock, the ports of serf-handler and the DNS resolver of this
 * machine. Stateless.
 */
final class MachineChecks {
  private static final Instant OLDEST = Instant.parse("2026-01-01T00:00:00Z");

  private static final Duration TIMEOUT = Duration.ofSeconds(2);

  /** The files that {@code dns setup} tells users to write. */
  private static final List<String> FORWARDING_FILES =
      List.of(
          "/etc/systemd/system/serf-dns.service",
          "/etc/systemd/resolved.conf.d/serf-handler.conf",
          "/etc/dnsmasq.d/serf-handler.conf",
          "/etc/unbound/unbound.conf.d/serf-handler.conf",
          "/etc/unbound/conf.d/serf-handler.conf");

  private static final String UNIT_PROCESSES =
      "sys/fs/cgroup/system.slice/serf-handler.service/cgroup.procs";

  private static final int MAX_BYTES = 65_536;
  private static final long LOOKUP_SECONDS = 5;

  private MachineChecks() {}

  static void serf(Map<String, String> environment, Findings found) {
    found.ok(
        "serf program",
        Executables.find("serf", environment)
            .map(Path::toString)
            .orElse("not installed; only agent --dev needs it"));
  }

  /** Finds systemd services that are running but are not enabled at boot. */
  static void boot(Path root, Findings found) {
    for (String unit : List.of("serf", "serf-handler")) {
      Path group = root.resolve("sys/fs/cgroup/system.slice/" + unit + ".service");
      if (Files.isDirectory(group) && !isEnabled(root, unit)) {
        found.warn(
            "boot",
            unit + " is running, but is not enabled to start at boot",
            "run: systemctl enable " + unit);
      }
    }
  }

  /** Finds the processes that a command or handler has left running in the daemon's unit. */
  static void background(Path root, long daemon, Findings found) {
    List<ProcessHandle> members;
    try (Stream<String> ids = Files.lines(root.resolve(UNIT_PROCESSES))) {
      members = ids.map(Long::parseLong).flatMap(id -> ProcessHandle.of(id).stream()).toList();
    } catch (IOException e) {
      return; // The daemon does not run as the package's unit.
    }
    boolean hasDaemon = members.stream().anyMatch(one -> one.pid() == daemon);
    for (ProcessHandle one : members) {
      if (hasDaemon && one.pid() != daemon && one.parent().filter(members::contains).isEmpty()) {
        found.warn(
            "background",
            "process %d (%s) runs in the unit serf-handler, and ends whenever that unit restarts, as in an upgrade"
                .formatted(one.pid(), one.info().command().orElse("unknown program")),
            "give an application a unit of its own, and let the command reload that unit");
      }
    }
  }

  private static boolean isEnabled(Path root, String unit) {
    try (Stream<Path> folders = Files.list(root.resolve("etc/systemd/system"))) {
      return folders.anyMatch(folder ->
          folder.toString().endsWith(".wants")
              && Files.isSymbolicLink(folder.resolve(unit + ".service")));
    } catch (IOException e) {
      return true; // There is no standard systemd layout, so do not warn.
    }
  }

  /** Checks the clock; Serf does not show the clocks of other nodes. */
  static void clock(Instant now, Path confDir, Findings found) {
    String remedy =
        "set the clock and keep it synchronised (for example: apt-get install systemd-timesyncd)";
    String shown = "shows " + now.truncatedTo(ChronoUnit.SECONDS);
    File file = confDir.resolve("services.json").toFile();
    if (now.isBefore(OLDEST)) {
      found.fail("clock", shown + ", which is in the past", remedy);
    } else if (file.lastModified() > now.toEpochMilli() + 1000) {
      found.warn(
          "clock", file + " has a modification time in the future: the clock was set back", remedy);
    } else {
      found.ok("clock", shown + "; the clocks of other nodes are not checked");
    }
  }

  /** Checks that serf-handler responds on the HTTP API port, if the API is enabled. */
  static void api(Settings settings, Findings found) {
    InetSocketAddress listen = settings.get(SettingsTable.API_LISTEN).orElse(null);
    if (listen == null) {
      return;
    }
    String hostPort = settings.text(SettingsTable.API_LISTEN);
    OptionalInt stranger = PortOwner.foreignUser(listen, settings.confDir());
    if (stranger.isPresent()) {
      found.fail(
          "api",
          "a process of user %d, not serf-handler, is listening at %s; it receives the tokens and registrations that are sent there"
              .formatted(stranger.getAsInt(), hostPort),
          "find it with: ss -ltnp; stop it, restart serf-handler agent, and change api.token");
      return;
    }
    boolean tls = settings.get(SettingsTable.API_CERT_FILE).isPresent();
    if (tls ? LocalPorts.isOpen(listen, TIMEOUT) : isLive(listen, hostPort)) {
      found.ok("api", "responds at " + hostPort);
    } else if (!found.isReported(hostPort, ProblemCode.LISTEN_FAILED)) {
      found.warn(
          "api",
          "serf-handler does not respond at " + hostPort,
          "start serf-handler agent; if it is already running, check its log");
    }
  }

  /**
   * Lists the serf-handler ports that are not bound to a loopback address, with their protection,
   * and warns about unprotected ones. A firewall may block them; see {@link InboundPortCheck}.
   */
  static void network(Settings settings, Findings found) {
    List<String> open = new ArrayList<>();
    String readers = settings.text(SettingsTable.API_CLIENT_NETWORKS);
    String exception = readers.isEmpty() ? "" : " except to read the catalog from " + readers;
    Map.of(
            SettingsTable.API_LISTEN, "HTTP API, requires the token" + exception,
            SettingsTable.PEER_LISTEN, "peer port, requires the secret",
            SettingsTable.DNS_LISTEN, "DNS, no authentication",
            SettingsTable.DNS_BRIDGE, "DNS for containers, no authentication")
        .forEach((setting, what) ->
            settings
                .get(setting)
                .filter(listen -> !LocalPorts.isLoopback(listen))
                .ifPresent(listen -> open.add(settings.text(setting) + " (" + what + ")")));
    Collections.sort(open);
    found.ok(
        "network",
        open.isEmpty()
            ? "no port of serf-handler is open to other machines"
            : "configured to listen on the network: " + String.join(", ", open));
    if (isExposed(settings, SettingsTable.API_LISTEN)
        && settings.get(SettingsTable.API_CERT_FILE).isEmpty()) {
      found.warn(
          "network",
          "the HTTP API at %s listens on the network without TLS, so any token and its responses cross the network unencrypted"
              .formatted(settings.text(SettingsTable.API_LISTEN)),
          "set api.cert_file and api.key_file, or set api.listen to a loopback address");
    }
    if (isExposed(settings, SettingsTable.DNS_LISTEN)) {
      found.warn(
          "network",
          "the DNS server at %s listens on the network, and reveals the addresses of services and nodes to any client"
              .formatted(settings.text(SettingsTable.DNS_LISTEN)),
          "set dns.listen to a loopback address and use dns.bridge for containers, or make sure that a firewall restricts the port");
    }
  }

  private static boolean isExposed(Settings settings, Setting<InetSocketAddress> listen) {
    return settings.get(listen).filter(address -> !LocalPorts.isLoopback(address)).isPresent();
  }

  /** Returns whether serf-handler responds to a liveness request. */
  private static boolean isLive(InetSocketAddress listen, String hostPort) {
    // With HTTP/1.0, the response is never chunked.
    List<String> headers = List.of("Host: " + hostPort);
    byte[] request = BlockingHttpClient.request("GET /health/live HTTP/1.0", headers, new byte[0]);
    try {
      byte[] bytes = TimedExchange.run(LocalPorts.resolve(listen), request, MAX_BYTES, TIMEOUT);
      ClientResponse response = ClientResponse.read(new ByteArrayInputStream(bytes));
      String body = new String(response.body().readAllBytes(), StandardCharsets.UTF_8);
      return response.status() == 200 && body.startsWith("live");
    } catch (IOException | UnresolvedAddressException e) {
      return false;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  /** Returns whether the configured API and DNS ports accept connections. */
  static boolean hasPorts(Settings settings) {
    return Stream.of(SettingsTable.API_LISTEN, SettingsTable.DNS_LISTEN)
        .flatMap(setting -> settings.get(setting).stream())
        .allMatch(listen -> LocalPorts.isOpen(listen, TIMEOUT));
  }

  /**
   * Checks the DNS server, if it is enabled, and whether this machine's resolver forwards to it.
   */
  static void dns(Settings settings, Findings found) {
    InetSocketAddress listen = settings.get(SettingsTable.DNS_LISTEN).orElse(null);
    if (listen == null) {
      return;
    }
    String hostPort = settings.text(SettingsTable.DNS_LISTEN);
    if (found.isReported(hostPort, ProblemCode.LISTEN_FAILED)) {
      return;
    } else if (!LocalPorts.isOpen(listen, TIMEOUT)) {
      found.warn(
          "dns",
          "no DNS server responds at " + hostPort,
          "start serf-handler agent; if it is already running, check its log");
      return;
    }
    // This name always resolves to the local node.
    String name = "ns." + settings.value(SettingsTable.DNS_DOMAIN);
    Optional<String> forwarding =
        FORWARDING_FILES.stream().filter(file -> Files.exists(Path.of(file))).findFirst();
    if (resolves(name)) {
      found.ok("dns", "responds at " + hostPort + ", also through the resolver of this machine");
    } else if (forwarding.isPresent()) {
      found.warn(
          "dns",
          "the resolver of this machine cannot resolve %s, although %s exists"
              .formatted(name, forwarding.get()),
          "run serf-handler dns setup, and follow its instructions again");
    } else {
      found.ok(
          "dns",
          "listens at %s; the resolver of this machine cannot resolve %s; if programs need such names, run: serf-handler dns setup"
              .formatted(hostPort, name));
    }
  }

  private static boolean resolves(String name) {
    return CompletableFuture.supplyAsync(
            () -> {
              try {
                return InetAddress.getAllByName(name).length > 0;
              } catch (UnknownHostException e) {
                return false;
              }
            })
        .completeOnTimeout(false, LOOKUP_SECONDS, TimeUnit.SECONDS)
        .join();
  }
}
