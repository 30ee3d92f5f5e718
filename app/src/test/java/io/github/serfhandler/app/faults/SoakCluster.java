package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.system.ConfDir;
import io.github.serfhandler.json.JsonValue;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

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
  private static final Path JAR = Path.of("target", "serf-handler.jar").toAbsolutePath();

  private static final Path FLAGS_SCRIPT =
      Path.of("../scripts/runtime/archive.sh").toAbsolutePath();
  private static final String KEYRING = "[\"c29hay10ZXN0LWtleS0xNg==\"]";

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

  private final HostNetwork network = new HostNetwork("east", "west");
  private final List<WebHost> webs = new ArrayList<>();
  private final List<Requests> clients = new ArrayList<>();
  private final Map<Host, StallableDisk> disks = new HashMap<>();
  private final Path folder;

  SoakCluster(Path folder) {
    this.folder = folder;
  }

  /** Starts all programs, and the clients of both load balancers. */
  void start(Programs programs) throws IOException {
    network.linkWithDelay("east", "west", ROUND_TRIP, Files.createFile(folder.resolve("dropped")));
    for (String name : NAMES) {
      webs.add(install(name, programs));
    }
    webs.forEach(this::boot);
    hosts().forEach(host -> host.awaitMembers("alive", NAMES.size()));
    hosts().forEach(host -> host.agent().awaitLog("serf-handler is using the Serf agent"));
    Waiting.until("all instances", this::assertAllInRotation);
    balancers().forEach(this::startHaproxy);
  }

  private WebHost install(String name, Programs programs) throws IOException {
    String zone = name.replaceFirst("\\d+$", "");
    Path home = Files.createDirectory(folder.resolve(name));
    Namespaces machine = network.add(zone);
    // Memory usage depends on these flags.
    String flags =
        machine.run(". \"$1\"; resident_flags; echo $jvm_flags", FLAGS_SCRIPT.toString());
    Host host =
        new Host(
            name,
            "10.99.0." + (webs.size() + 1),
            machine,
            programs,
            home,
            JAR,
            flags.strip().split(" ", -1));
    disks.put(host, new StallableDisk(host));
    String ignored =
        host.run(host.here("umask 077; echo \"$1\" >FOLDER/disk/keyring.json"), KEYRING);
    host.configureSerf(name, host.here("\"keyring_file\": \"FOLDER/disk/keyring.json\","));
    host.addTag("zone", zone);
    WebHost web = new WebHost(host);
    host.write("haproxy.cfg", host.here(RoutineCluster.HAPROXY));
    host.write("serf-handler.yml", host.here(SETTINGS + (webs.size() < BALANCERS ? BALANCER : "")));
    return web;
  }

  private void startHaproxy(Host host) {
    Waiting.until(
        "HAProxy's file",
        () ->
            assertThat(host.seen("disk/serf.cfg"))
                .content()
                .contains(hosts().stream().map(one -> one.address() + ":8080").toList()));
    String script = host.here("exec haproxy -W -f FOLDER/haproxy.cfg -f FOLDER/disk/serf.cfg");
    Unit haproxy = host.unit("haproxy", "TERM", Optional.empty(), "sh", "-c", script);
    haproxy.start();
    haproxy.awaitLog("Loading success");
    host.write("haproxy.pid", "" + haproxy.pid());
    clients.add(Requests.start(host.folder().resolve("www.sock")));
  }

  List<WebHost> webs() {
    return List.copyOf(webs);
  }

  List<Host> hosts() {
    return webs.stream().map(WebHost::host).toList();
  }

  List<Host> balancers() {
    return hosts().subList(0, BALANCERS);
  }

  List<Requests> clients() {
    return List.copyOf(clients);
  }

  StallableDisk disk(Host host) {
    return disks.get(host);
  }

  /** Disconnects a machine before its programs die, so that no connection is reset. */
  void powerOff(WebHost web) {
    network.unplug(cable(web));
    web.host().powerOff();
  }

  void boot(WebHost web) {
    network.plug(cable(web));
    web.server().start();
    web.host().serf().start();
    web.host().agent().start();
  }

  private String cable(WebHost web) {
    return "to" + (webs.indexOf(web) + 1);
  }

  /** Starts or stops dropping all packets between the zones. */
  void setPartitioned(boolean isPartitioned) {
    try {
      Path ignored = Files.writeString(folder.resolve("dropped"), isPartitioned ? "all" : "");
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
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
      assertThat(get(host, "/v1/health/service/web?passing").size())
          .as("passing instances on " + host.name())
          .isEqualTo(NAMES.size());
    }
  }

  static List<JsonValue> get(Host host, String path) {
    return JsonValue.parse(host.run("exec curl -sSf -m 30 \"http://127.0.0.1:8500$1\"", path))
        .asArray()
        .elements();
  }

  @Override
  public void close() {
    disks.values().forEach(StallableDisk::close);
    clients.forEach(Requests::close);
    hosts().forEach(Host::powerOff);
    network.close();
  }
}
