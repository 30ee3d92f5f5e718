package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.system.ConfDir;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * Twelve encrypted nodes in two zones, each with a web server and a small disk. One node in each
 * zone also runs HAProxy. Thread-safe once started.
 */
final class SoakCluster implements AutoCloseable {
  private static final List<String> NAMES =
      List.of(
          "east1", "west1", "east2", "west2", "east3", "west3", "east4", "west4", "east5", "west5",
          "east6", "east7");
  private static final int BALANCERS = 2;
  private static final Duration ROUND_TRIP = Duration.ofMillis(20);

  /** The program that reads shop/db fails with a value that contains "bad". */
  private static final String SETTINGS =
      """
      conf_dir: FOLDER/disk/conf
      keyring_file: FOLDER/disk/keyring.json
      peer.listen: 0.0.0.0:7947
      api.listen: 127.0.0.1:8500
      dns.listen: 127.0.0.1:8600
      services:
        - {name: shop/web, port: 8080, checks: [{http: "http://127.0.0.1:8080/health", interval: 2s}]}
      files.render:
        - config: shop/db
          path: FOLDER/disk/db.env
          reload: [sh, -c, "grep -v bad FOLDER/disk/db.env > FOLDER/db.loaded"]
      """;

  /** The entry of {@code files.render} for HAProxy. */
  static final String BALANCER =
      """
        - format: haproxy
          path: FOLDER/disk/serf.cfg
          product: shop
          protocol: http
          services: [web]
          graceful: on
          head: /dev/null
          socket: FOLDER/admin.sock
          check: [haproxy, -c, -f, FOLDER/haproxy.cfg, -f, "{}"]
          reload: [sh, -c, "test ! -s FOLDER/haproxy.pid || kill -USR2 $(cat FOLDER/haproxy.pid)"]
      """;

  private final HostCluster machines;
  private final List<WebHost> webs = new ArrayList<>();
  private final List<Requests> clients = new ArrayList<>();

  SoakCluster(Path temp, Programs programs) {
    machines =
        HostCluster.builder(temp, programs)
            .twoZones(ROUND_TRIP)
            .disksWithKeyring()
            .launcherFlags()
            .build(NAMES.toArray(String[]::new));
  }

  /** Starts all programs, and the clients of both load balancers. */
  void start() {
    for (Host host : hosts()) {
      webs.add(new WebHost(host));
      host.write("haproxy.cfg", host.here(RoutineCluster.HAPROXY));
      host.write(
          "serf-handler.yml", host.here(SETTINGS + (balancers().contains(host) ? BALANCER : "")));
    }
    webs.forEach(this::boot);
    machines.awaitAllAlive();
    hosts().forEach(host -> host.agent().awaitLog("serf-handler is using the Serf agent"));
    Waiting.until("all instances", this::assertAllInRotation);
    balancers().forEach(this::startHaproxy);
  }

  private void startHaproxy(Host host) {
    Waiting.until(
        "HAProxy's file",
        () ->
            assertThat(host.seen("disk/serf.cfg"))
                .content()
                .contains(hosts().stream().map(one -> one.address() + ":8080").toList()));
    host.startHaproxy(host.haproxyUnit("disk/serf.cfg"));
    clients.add(Requests.start(host.folder().resolve("www.sock")));
  }

  List<WebHost> webs() {
    return List.copyOf(webs);
  }

  List<Host> hosts() {
    return machines.hosts();
  }

  List<Host> balancers() {
    return hosts().subList(0, BALANCERS);
  }

  List<Requests> clients() {
    return List.copyOf(clients);
  }

  StallableDisk disk(Host host) {
    return machines.disk(host);
  }

  /** Disconnects a machine before its programs die, so that no connection is reset. */
  void powerOff(WebHost web) {
    machines.unplug(web.host());
    web.host().powerOff();
  }

  void boot(WebHost web) {
    machines.plug(web.host());
    web.server().start();
    web.host().serf().start();
    web.host().agent().start();
  }

  /** Starts or stops dropping all packets between the zones. */
  void setPartitioned(boolean isPartitioned) {
    machines.dropBetweenZones(isPartitioned ? "all" : "");
  }

  /** Asserts that services.json, DNS and the HTTP API of every node list all web servers. */
  void assertAllInRotation() {
    List<String> addresses = hosts().stream().map(Host::address).toList();
    for (Host host : hosts()) {
      assertThat(new ConfDir(host.seen("disk/conf")).nodes("shop", "web"))
          .as("services.json on " + host.name())
          .containsExactlyInAnyOrderElementsOf(NAMES);
      assertThat(host.run("exec dig +tcp +short -p 8600 @127.0.0.1 web.service.shop.serf").lines())
          .as("DNS on " + host.name())
          .containsExactlyInAnyOrderElementsOf(addresses);
      assertThat(host.getArray("/v1/health/service/web?passing").size())
          .as("passing instances on " + host.name())
          .isEqualTo(NAMES.size());
    }
  }

  @Override
  public void close() {
    hosts().forEach(host -> disk(host).close()); // A client may be waiting for a stalled disk.
    clients.forEach(Requests::close);
    machines.close();
  }
}
