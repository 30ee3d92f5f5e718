package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * A load balancer and two web servers, with encryption. Each node has a {@link StallableDisk} with
 * all files that serf-handler writes, including its log. Each web server runs two instances of
 * {@code shop/web}, and the port identifies an instance. Confined to the test's thread.
 */
final class StallCluster implements AutoCloseable {
  /** The instance on the sender that the tests crash. */
  static final int CRASHED = 8080;

  /** The instance on the sender that the tests drain. */
  static final int DRAINED = 8081;

  /** The instances on the observer. */
  static final List<Integer> SPARED = List.of(8082, 8083);

  static final List<Integer> ALL = List.of(CRASHED, DRAINED, 8082, 8083);

  private static final String SETTINGS =
      """
      conf_dir: FOLDER/disk/conf
      keyring_file: FOLDER/disk/keyring.json
      api.listen: 127.0.0.1:8500
      api.socket: FOLDER/api.sock
      dns.listen: 127.0.0.1:8600
      """;

  /** The handler notes whether the files agree with an event that says that port 8080 is down. */
  private static final String BALANCER =
      """
      handlers.scripts:
        - on: [member-update, "user:probe"]
          run:
            - sh
            - -c
            - |
              grep -q 'down=[^=]*:8080' || exit 0
              grep -q 8080 FOLDER/disk/conf/services.json && files=outdated || files=current
              echo $SERF_EVENT $files >>FOLDER/handled
      files.render:
      """
          + SoakCluster.BALANCER;

  private static final String SERVICE =
      """
        - {name: shop/web, port: PORT, checks: [{http: "http://127.0.0.1:PORT/"}]}
      """;

  private static final String NGINX =
      """
      daemon off; master_process off; pid FOLDER/PORT.pid;
      events {}
      http {
        access_log off;
        client_body_temp_path FOLDER/temp; proxy_temp_path FOLDER/temp;
        fastcgi_temp_path FOLDER/temp; uwsgi_temp_path FOLDER/temp; scgi_temp_path FOLDER/temp;
        server { listen PORT; return 200 "PORT"; }
      }
      """;

  private final HostCluster machines;
  private final Map<Integer, Unit> servers = new HashMap<>();

  StallCluster(Path temp, Programs programs) {
    machines = HostCluster.builder(temp, programs).disksWithKeyring().build("lb1", "web1", "web2");
  }

  /** Starts all programs, and waits until all instances are in rotation. */
  void start() throws IOException {
    for (Host host : machines.hosts()) {
      Files.createSymbolicLink(
          host.folder().resolve("serf-handler.log"), host.seen("disk/serf-handler.log"));
    }
    machines.startSerf();
    Host lb = balancer();
    lb.write(
        "haproxy.cfg",
        lb.here(RoutineCluster.HAPROXY).replace("defaults\n", "defaults\n    option redispatch\n"));
    lb.write("serf-handler.yml", lb.here(SETTINGS + BALANCER));
    startServers(sender(), List.of(CRASHED, DRAINED));
    startServers(observer(), SPARED);
    machines.startDaemons();
    Waiting.until(
        "HAProxy's file",
        () ->
            assertThat(lb.seen("disk/serf.cfg"))
                .content()
                .contains(ALL.stream().map(port -> ":" + port + " ").toList()));
    lb.startHaproxy(lb.haproxyUnit("disk/serf.cfg"));
    awaitInRotation(ALL);
  }

  private void startServers(Host host, List<Integer> ports) {
    StringBuilder settings = new StringBuilder(SETTINGS + "services:\n");
    for (int port : ports) {
      settings.append(SERVICE.replace("PORT", "" + port));
      host.write(port + ".conf", host.here(NGINX.replace("PORT", "" + port)));
      String file = host.here("FOLDER/" + port + ".conf");
      Unit server =
          host.unit("web" + port, "TERM", Optional.empty(), "nginx", "-e", "stderr", "-c", file);
      servers.put(port, server);
      server.start();
    }
    host.write("serf-handler.yml", host.here(settings.toString()));
  }

  Host balancer() {
    return machines.host("lb1");
  }

  /** Returns the web server whose instances leave rotation. */
  Host sender() {
    return machines.host("web1");
  }

  /** Returns the web server on which nothing fails. */
  Host observer() {
    return machines.host("web2");
  }

  StallableDisk disk(Host host) {
    return machines.disk(host);
  }

  Unit server(int port) {
    return servers.get(port);
  }

  /** Starts clients of HAProxy. */
  Requests requests() {
    return Requests.start(balancer().folder().resolve("www.sock"));
  }

  /** Thaws the disks, puts all instances back into rotation, and waits for a green status. */
  void restore() {
    machines.hosts().forEach(host -> disk(host).resume());
    servers.values().stream().filter(server -> !server.isStarted()).forEach(Unit::start);
    if (!ports(sender()).contains(DRAINED)) {
      sender().command("undrain", "shop/web:" + DRAINED).assertDone();
    }
    awaitInRotation(ALL);
    awaitGreenStatus();
  }

  void awaitInRotation(List<Integer> ports) {
    Waiting.until("the instances " + ports, () -> assertInRotation(ports));
  }

  /** Asserts that HAProxy, and DNS and the API of every node, use exactly these instances. */
  void assertInRotation(List<Integer> ports) {
    assertThat(portsInHaproxy()).as("HAProxy").containsExactlyInAnyOrderElementsOf(ports);
    for (Host host : machines.hosts()) {
      assertThat(portsInDns(host))
          .as("DNS on " + host.name())
          .containsExactlyInAnyOrderElementsOf(ports);
      assertThat(ports(host))
          .as("the API on " + host.name())
          .containsExactlyInAnyOrderElementsOf(ports);
    }
  }

  private static List<Integer> ports(Host host) {
    return host.getArray("/v1/health/service/web?passing").stream()
        .map(entry -> (int) entry.required("Service").required("Port").asLong())
        .toList();
  }

  static List<Integer> portsInDns(Host host) {
    return host.run("exec dig +short -p 8600 @127.0.0.1 web.service.shop.serf SRV")
        .lines()
        .map(line -> Integer.valueOf(line.split(" ", -1)[2]))
        .toList();
  }

  /** Returns the servers that serf-handler has put in rotation, whatever HAProxy's checks say. */
  private List<Integer> portsInHaproxy() {
    try {
      return RoutineCluster.inUse(balancer()).stream()
          .map(address -> Integer.valueOf(address.replaceFirst(".*:", "")))
          .toList();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Sends a PUT request to a path under {@code /v1/agent}, and asserts that it succeeds. */
  static void put(Host host, String path, String body) {
    String ignored =
        host.run(
            "exec curl -sSf -m 50 -X PUT -d \"$2\" \"http://127.0.0.1:8500/v1/agent/$1\"",
            path,
            body);
  }

  /** Returns whether {@code status} on the observer fails and names this problem of a node. */
  boolean isReported(ProblemCode code, Host host) {
    Host.Output status = observer().command("status", "--format=json");
    return status.status() != 0
        && Views.parse(status.out()).stream()
            .filter(problem -> problem.severity() != Problem.Severity.NOTE)
            .anyMatch(problem -> problem.code() == code && problem.nodes().contains(host.name()));
  }

  void awaitGreenStatus() {
    Waiting.until(
        "a green status",
        () ->
            assertThat(Views.status(observer()))
                .allMatch(problem -> problem.severity() == Problem.Severity.NOTE));
  }

  /** Returns the last lines of all logs, for failure messages. */
  String logs() {
    return machines.logs();
  }

  @Override
  public void close() {
    machines.close();
  }
}
