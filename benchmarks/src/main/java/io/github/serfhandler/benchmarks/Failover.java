package io.github.serfhandler.benchmarks;

import com.sun.net.httpserver.HttpServer;
import io.github.serfhandler.benchmarks.report.Figures;
import io.github.serfhandler.benchmarks.report.Report;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.Hashtable;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import javax.naming.Context;
import javax.naming.NamingException;
import javax.naming.directory.Attribute;
import javax.naming.directory.DirContext;
import javax.naming.directory.InitialDirContext;

/**
 * The time from a crash until another node's DNS no longer returns the instance, and from its
 * restart until DNS returns it again. Confined to one thread.
 *
 * <p>Each of ten services has an instance on both of two nodes, with an HTTP check at the default
 * interval of 10 s. Two Consul agents check the same instances at the same time. A crash is
 * simulated by closing the port of an HTTP server.
 */
final class Failover {
  private static final int SERVICES = 10;
  private static final int DNS_PORT = 8653;
  private static final int CONSUL_DNS_PORT = 8600;
  private static final int CHECK_MILLIS = 10_000;
  private static final Duration POLL = Duration.ofMillis(20);
  private static final Duration TIMEOUT = Duration.ofMinutes(2);

  /** A DNS server under test, and its results. */
  private static final class Side {
    final String name;
    final String domain;
    final DirContext dns;
    final List<Double> out = new ArrayList<>();
    final List<Double> in = new ArrayList<>();
    final List<Double> failed = new ArrayList<>();

    @SuppressWarnings("JdkObsolete") // JNDI requires a Hashtable.
    Side(String name, String domain, String host, int port) throws NamingException {
      this.name = name;
      this.domain = domain;
      this.dns =
          new InitialDirContext(
              new Hashtable<>(
                  Map.of(
                      Context.INITIAL_CONTEXT_FACTORY,
                      "com.sun.jndi.dns.DnsContextFactory",
                      Context.PROVIDER_URL,
                      "dns://" + host + ":" + port)));
    }

    /** Returns the addresses of a service; none while the server is starting. */
    @SuppressWarnings("BanJNDI") // Reads only A records, from servers that this benchmark started.
    List<?> resolve(int service) {
      try {
        Attribute records =
            dns.getAttributes("web" + service + ".service." + domain, new String[] {"A"}).get("A");
        return records == null ? List.of() : Collections.list(records.getAll());
      } catch (NamingException e) {
        return List.of();
      }
    }
  }

  private final Path folder;
  private final Report report;
  private final Random random = new Random(1);
  private final List<Side> sides = new ArrayList<>();
  private final List<MeasuredProcess> programs = new ArrayList<>();
  private final Map<InetSocketAddress, HttpServer> applications = new HashMap<>();
  private final int[] ports = new int[SERVICES];

  Failover(Path folder, Report report) {
    this.folder = folder;
    this.report = report;
  }

  void run() throws IOException, InterruptedException {
    try (SerfCluster cluster = SerfCluster.create()) {
      List<SerfNode> nodes = cluster.startJoined(List.of(node("node1"), node("node2")));
      String host = nodes.get(0).host();
      start(nodes);
      for (int service = 0; service < SERVICES; service++) {
        var unused = await(service, host, /* isReturned= */ true);
      }
      for (int service = 0; service < report.rounds(1, SERVICES); service++) {
        crashAndRestart(service, host);
      }
      print();
    } catch (NamingException e) {
      throw new IOException(e);
    } finally {
      programs.forEach(MeasuredProcess::close);
      applications.values().forEach(server -> server.stop(0));
    }
  }

  private static SerfOptions node(String name) {
    return SerfOptions.named(name).withProfile("lan").withTag("products", "shop");
  }

  private void start(List<SerfNode> nodes) throws IOException, NamingException {
    for (int service = 0; service < SERVICES; service++) {
      ports[service] = FreePort.find();
      for (SerfNode node : nodes) {
        listen(new InetSocketAddress(node.host(), ports[service]));
      }
    }
    String observer = nodes.get(1).host();
    for (SerfNode node : nodes) {
      startDaemon(node);
    }
    sides.add(new Side("", "serf", observer, DNS_PORT));
    for (SerfNode node : nodes) {
      startConsul(node, nodes.get(0));
    }
    sides.add(new Side("Consul: ", "consul", observer, CONSUL_DNS_PORT));
  }

  private void listen(InetSocketAddress address) throws IOException {
    HttpServer server = HttpServer.create(address, 0);
    var unused =
        server.createContext(
            "/",
            exchange -> {
              exchange.sendResponseHeaders(200, -1);
              exchange.close();
            });
    server.start();
    applications.put(address, server);
  }

  private List<String> services(String format, SerfNode node) {
    List<String> services = new ArrayList<>();
    for (int service = 0; service < SERVICES; service++) {
      services.add(format.formatted(service, ports[service], node.host()));
    }
    return services;
  }

  private void startDaemon(SerfNode node) throws IOException {
    List<String> services =
        services("{name: shop/web%1$d, port: %2$d, checks: [{http: 'http://%3$s:%2$d/'}]}", node);
    Path settings =
        Files.writeString(folder.resolve(node.name() + ".yml"), "services: " + services);
    programs.add(
        MeasuredProcess.start(
            folder,
            "agent",
            "--config=" + settings,
            "--rpc-addr=" + node.rpcAddr(),
            "--conf-dir=" + folder.resolve(node.name()),
            "--dns-listen=" + node.host() + ":" + DNS_PORT));
  }

  private void startConsul(SerfNode node, SerfNode server) throws IOException {
    List<String> services =
        services(
            "{\"name\": \"web%1$d\", \"port\": %2$d, \"check\": {\"http\": \"http://%3$s:%2$d/\", \"interval\": \"10s\"}}",
            node);
    Path definitions =
        Files.writeString(
            folder.resolve(node.name() + ".json"),
            "{\"disable_update_check\": true, \"services\": " + services + "}");
    programs.add(
        MeasuredProcess.start(
            folder,
            List.of(
                "consul",
                "agent",
                node.equals(server) ? "-dev" : "-retry-join=" + server.host(),
                "-retry-interval=1s",
                "-data-dir=" + folder.resolve("consul-" + node.name()),
                "-config-file=" + definitions,
                "-node=" + node.name(),
                "-bind=" + node.host(),
                "-client=" + node.host(),
                "-log-level=err")));
  }

  private void crashAndRestart(int service, String host) throws IOException {
    InetSocketAddress address = new InetSocketAddress(host, ports[service]);
    // Both moments are random, because Consul's result depends on the time until its next check.
    Watched.pause(Duration.ofMillis(random.nextInt(CHECK_MILLIS)));
    Optional.ofNullable(applications.remove(address)).ifPresent(server -> server.stop(0));
    await(service, host, /* isReturned= */ false).forEach((side, millis) -> side.out.add(millis));
    Watched.pause(Duration.ofMillis(random.nextInt(CHECK_MILLIS)));
    listen(address);
    await(service, host, /* isReturned= */ true).forEach((side, millis) -> side.in.add(millis));
  }

  /**
   * Queries all sides until each does or does not return an address, and returns how many
   * milliseconds that took. After a crash, it counts the queries from whose result a client would
   * have picked the dead instance.
   */
  private Map<Side, Double> await(int service, String host, boolean isReturned) throws IOException {
    long begin = System.nanoTime();
    Map<Side, Double> times = new HashMap<>();
    Map<Side, Integer> failures = new HashMap<>();
    while (times.size() < sides.size()) {
      for (Side side : sides) {
        List<?> addresses = times.containsKey(side) ? List.of() : side.resolve(service);
        if (addresses.size() == (isReturned ? 2 : 1) && addresses.contains(host) == isReturned) {
          times.put(side, (System.nanoTime() - begin) / 1e6);
        } else if (!addresses.isEmpty()
            && addresses.get(random.nextInt(addresses.size())).equals(host)) {
          failures.merge(side, 1, Integer::sum);
        }
      }
      if (System.nanoTime() - begin > TIMEOUT.toNanos()) {
        for (MeasuredProcess program : programs) {
          program.check();
        }
        throw new IOException("DNS has not followed web" + service + " within " + TIMEOUT);
      }
      Watched.pause(POLL);
    }
    if (!isReturned) {
      sides.forEach(side -> side.failed.add((double) failures.getOrDefault(side, 0)));
    }
    return times;
  }

  private void print() {
    for (Side side : sides) {
      boolean isOurs = side.name.isEmpty();
      report.add(
          side.name + "crash -> out of another node's DNS",
          "ms",
          Figures.of(side.out),
          isOurs ? 300 : Double.NaN);
      report.add(
          side.name + "restart -> back in another node's DNS",
          "ms",
          Figures.of(side.in),
          isOurs ? 1500 : Double.NaN);
      report.add(
          side.name + "failed requests of a DNS client per crash, at 50 a second",
          "requests",
          Figures.of(side.failed));
    }
  }
}
