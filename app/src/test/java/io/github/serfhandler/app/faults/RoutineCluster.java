package io.github.serfhandler.app.faults;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A small cluster in normal operation: a load balancer with HAProxy, a machine with etcd, and three
 * web servers. Each has a Serf agent and serf-handler. The settings of the web servers define the
 * services and a health check, and serf-handler on the load balancer writes HAProxy's server list.
 * Confined to the test's thread.
 */
final class RoutineCluster implements AutoCloseable {
  private static final Path TARGET = Path.of("target").toAbsolutePath();

  private final HostCluster machines;
  private final Path temp;
  private final List<WebHost> webs = new ArrayList<>();
  private final Host balancer;
  private final Host store;
  private final Unit haproxy;
  private final Unit etcd;
  private @Nullable Host spare;
  private int changes;

  /** Starts all programs, and waits until HAProxy uses all web servers. */
  static RoutineCluster start(Path temp, Programs programs) {
    RoutineCluster cluster = new RoutineCluster(temp, programs);
    cluster.setUp(cluster::boot);
    return cluster;
  }

  /**
   * Runs a step of the set-up. If the step fails, adds the logs to its error and stops the cluster.
   */
  void setUp(Runnable step) {
    try {
      step.run();
    } catch (RuntimeException | AssertionError e) {
      e.addSuppressed(new AssertionError(logs()));
      close();
      throw e;
    }
  }

  private RoutineCluster(Path temp, Programs programs) {
    this.temp = temp;
    install();
    machines =
        HostCluster.builder(temp, programs)
            .jar(installed())
            .build("lb1", "admin1", "web1", "web2", "web3");
    balancer = machines.host("lb1");
    store = machines.host("admin1");
    for (String name : List.of("web1", "web2", "web3")) {
      webs.add(new WebHost(machines.host(name)));
    }
    balancer.write("haproxy.cfg", HAPROXY.replace("FOLDER", balancer.folder().toString()));
    balancer.write("serf-handler.yml", BALANCER.replace("FOLDER", balancer.folder().toString()));
    haproxy = balancer.haproxyUnit("serf.cfg");
    configureStore("");
    etcd =
        store.unit(
            "etcd",
            "TERM",
            Optional.empty(),
            "etcd",
            "--data-dir=" + store.folder() + "/etcd",
            "--listen-client-urls=http://0.0.0.0:2379",
            "--advertise-client-urls=http://" + store.address() + ":2379");
  }

  static final String HAPROXY =
      """
      global
          stats timeout 30s

      defaults
          mode http
          timeout connect 5s
          timeout client 50s
          timeout server 5s
          option idle-close-on-response

      frontend www
          bind unix@FOLDER/www.sock
          default_backend shop_web
      """;

  private static final String BALANCER =
      """
      conf_dir: FOLDER/conf
      api.listen: 127.0.0.1:8500
      files:
        render:
          - format: haproxy
            path: FOLDER/serf.cfg
            product: shop
            protocol: http
            services: [web]
            head: /dev/null
            socket: FOLDER/admin.sock
            check: [haproxy, -c, -f, FOLDER/haproxy.cfg, -f, "{}"]
            reload: [sh, -c, "test ! -e FOLDER/haproxy.pid || kill -USR2 $(cat FOLDER/haproxy.pid)"]
      """;

  private static final String STORE =
      """
      conf_dir: FOLDER/conf
      api.listen: 127.0.0.1:8500
      etcd:
        endpoints: ["http://127.0.0.1:2379"]
      """;

  /** Writes the settings of the machine with etcd and appends {@code more}. */
  void configureStore(String more) {
    store.write("serf-handler.yml", store.here(STORE) + more);
  }

  /** Returns a sixth machine in the network, on which nothing runs. */
  Host spare() {
    spare = spare == null ? machines.addSpare("spare") : spare;
    return spare;
  }

  private Path installed() {
    return temp.resolve("installed").resolve("serf-handler.jar");
  }

  /** Installs the program, which must not be installed already. */
  void install() {
    try (Stream<Path> libraries = Files.list(TARGET.resolve("lib"))) {
      Path lib = Files.createDirectories(temp.resolve("installed").resolve("lib"));
      for (Path library : libraries.toList()) {
        put(library, lib.resolve(library.getFileName()));
      }
      put(TARGET.resolve("serf-handler.jar"), installed());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Deletes the program, as package managers do with files whose names have a version. */
  void uninstall() {
    try (Stream<Path> libraries = Files.list(temp.resolve("installed").resolve("lib"))) {
      for (Path library : libraries.toList()) {
        Files.delete(library);
      }
      Files.delete(installed());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Hard-links a file if possible, because Java uses a class data archive only with the exact jars
   * that it was created from.
   */
  private static void put(Path file, Path installed) throws IOException {
    try {
      Path ignored = Files.createLink(installed, file);
    } catch (FileSystemException e) { // The target is on another file system.
      Path ignored = Files.copy(file, installed);
    }
  }

  private void boot() {
    machines.startSerf();
    etcd.start();
    webs.forEach(web -> web.server().start());
    machines.startDaemons();
    Waiting.until(
        "the file of HAProxy",
        () ->
            assertThat(balancer.folder().resolve("serf.cfg"))
                .content()
                .contains(webs.stream().map(web -> web.host().name() + ":8080 ").toList()));
    startHaproxy();
    try (Requests requests = requests()) {
      requests.awaitOnly(answers());
    }
  }

  void startHaproxy() {
    balancer.startHaproxy(haproxy);
  }

  /**
   * Reboots a machine, following the documented procedure.
   *
   * @param server its web server
   * @param meanwhile runs once the other nodes have noticed that the machine is down
   */
  void reboot(WebHost web, Unit server, Runnable meanwhile) {
    Host host = web.host();
    host.command("drain", "--wait").assertDone();
    List.of(server, host.agent(), host.serf()).forEach(Unit::stop);
    balancer.awaitMembers("alive", hosts().size() - 1);
    meanwhile.run();
    List.of(host.serf(), host.agent(), server).forEach(Unit::start);
    host.agent().awaitLog("the Serf agent at 127.0.0.1:7373 answers");
    host.awaitMembers("alive", hosts().size());
    host.command("undrain", "--wait").assertDone();
  }

  /** Starts clients of HAProxy. */
  Requests requests() {
    return Requests.start(balancer.folder().resolve("www.sock"));
  }

  /** Returns the response bodies of the web servers. */
  String[] answers() {
    return webs.stream().map(WebHost::answer).toArray(String[]::new);
  }

  List<Host> hosts() {
    return machines.hosts();
  }

  List<WebHost> webs() {
    return webs;
  }

  Host balancer() {
    return balancer;
  }

  Host store() {
    return store;
  }

  Unit haproxy() {
    return haproxy;
  }

  Unit etcd() {
    return etcd;
  }

  /** Runs an action on all elements concurrently, and waits for it to finish. */
  static <T> void together(List<T> all, Consumer<T> action) {
    CompletableFuture<?>[] running =
        all.stream()
            .map(each -> CompletableFuture.runAsync(() -> action.accept(each)))
            .toArray(CompletableFuture<?>[]::new);
    CompletableFuture.allOf(running).join();
  }

  /**
   * Waits until all machines see each other, and a new tag change on each web server has reached
   * HAProxy's file. By then, serf-handler has finished processing all earlier events.
   */
  void awaitChange() {
    changes++;
    int weight = 100 + changes % 100;
    List<String> lines = new ArrayList<>();
    for (WebHost web : webs) {
      // Serf does not serialize tag changes, so serf-handler must have restored its own first.
      Waiting.until(
          "the restored tags",
          () ->
              assertThat(web.host().run("exec serf members -name \"$1\"", web.host().name()))
                  .contains("shop/web"));
      // Serf has set the tag even if it reports a timeout for the broadcast.
      String ignored =
          web.host()
              .run(
                  "serf tags -set shop.web.weight=$1 2>&1 | grep -E 'Successfully|update broadcast'",
                  "" + weight);
      lines.add(
          "server %s:8080 %s:8080 weight %d"
              .formatted(web.host().name(), web.host().address(), weight));
    }
    Waiting.until(
        "the changed weights in the file of HAProxy",
        () -> assertThat(balancer.folder().resolve("serf.cfg")).content().contains(lines));
  }

  /** Waits until exactly these web servers have the service in their tags. */
  void awaitAnnounced(List<WebHost> expected) {
    Waiting.until(
        "the tags of the web servers",
        () ->
            assertThat(
                    balancer
                        .run("exec serf members -status=alive -tag 'svc=.*shop/web.*'")
                        .lines()
                        .filter(line -> !line.isEmpty())
                        .map(line -> line.split(" ", 2)[0]))
                .containsExactlyInAnyOrderElementsOf(
                    expected.stream().map(web -> web.host().name()).toList()));
  }

  /** Waits until serf-handler on the load balancer has exactly these servers in rotation. */
  void awaitInUse(List<WebHost> expected) {
    awaitInUse(WebHost.PORT, expected);
  }

  /**
   * Waits until serf-handler on the load balancer has exactly these servers in rotation, with this
   * port.
   */
  void awaitInUse(int port, List<WebHost> expected) {
    List<String> endpoints =
        expected.stream().map(web -> web.host().address() + ":" + port).toList();
    Waiting.until(
        "the servers in use",
        () -> assertThat(inUse(balancer)).containsExactlyInAnyOrderElementsOf(endpoints));
  }

  /**
   * Returns the addresses of the servers that serf-handler has put in rotation. HAProxy's own
   * checks may have marked some of them as down.
   */
  static List<String> inUse(Host balancer) throws IOException {
    UnixDomainSocketAddress socket =
        UnixDomainSocketAddress.of(balancer.folder().resolve("admin.sock"));
    try (SocketChannel channel = SocketChannel.open(socket)) {
      int unused = channel.write(ByteBuffer.wrap("show stat -1 4 -1\n".getBytes(US_ASCII)));
      List<String[]> rows =
          new String(Channels.newInputStream(channel).readAllBytes(), US_ASCII)
              .lines()
              .map(line -> line.split(",", -1))
              .toList();
      List<String> names = List.of(rows.get(0));
      return rows.stream()
          .filter(row -> row[0].equals("shop_web") && !row[names.indexOf("weight")].equals("0"))
          .filter(row -> !row[names.indexOf("status")].matches("MAINT.*|DRAIN.*"))
          .map(row -> row[names.indexOf("addr")])
          .toList();
    }
  }

  /** Disconnects a machine from the network, so that connection attempts get no response. */
  void unplug(Host host) {
    machines.unplug(host);
  }

  void plug(Host host) {
    machines.plug(host);
  }

  /** Returns the total number of Serf agent crashes, as text for a report. */
  String crashes() {
    return hosts().stream().mapToInt(host -> host.serf().crashes()).sum() + " crashes of Serf";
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
