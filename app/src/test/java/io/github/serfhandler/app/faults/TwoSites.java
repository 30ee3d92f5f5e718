package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.TestExecutionExceptionHandler;

/**
 * A cluster at two sites with a round trip of 80 ms between them. Confined to the test's thread.
 *
 * <p>The zone {@code east} has three web servers. The zone {@code west} has one web server and a
 * load balancer with HAProxy and nginx, so it is the minority during a network partition. "Local"
 * and "remote" refer to the load balancer.
 */
final class TwoSites implements AfterAllCallback, TestExecutionExceptionHandler {
  private static final Duration ROUND_TRIP = Duration.ofMillis(80);
  private static final int ALIVE = 1;

  private static final String WEB_SERVER =
      """
      dns.listen: 127.0.0.1:8600
      config.rules: [{match: shop/db, run: [sh, -e, FOLDER/restart], timeout: 5m}]
      """;

  /** Restarts the web server without downtime. Its unit starts it again after it has exited. */
  private static final String RESTART =
      """
      export SERF_HANDLER_CONFIG=FOLDER/serf-handler.yml
      FOLDER/serf-handler drain shop/web --wait --timeout=2m
      pid=$(cat FOLDER/nginx.pid)
      kill -QUIT "$pid"
      tail -f --pid="$pid" /dev/null
      FOLDER/serf-handler undrain shop/web --wait --timeout=2m
      """;

  private static final String BALANCER =
      """
      conf_dir: FOLDER/conf
      api.listen: 127.0.0.1:8500
      dns.listen: 127.0.0.1:8600
      files.render:
        - format: haproxy
          path: FOLDER/serf.cfg
          product: shop
          protocol: http
          services: [web]
          head: /dev/null
          socket: FOLDER/admin.sock
          reload: [sh, -c, "test ! -s FOLDER/haproxy.pid || kill -USR2 $(cat FOLDER/haproxy.pid)"]
        - format: nginx
          path: FOLDER/upstreams.conf
          product: shop
          services: [web]
          zone: on
          reload: [sh, -c, "test ! -s FOLDER/nginx.pid || kill -HUP $(cat FOLDER/nginx.pid)"]
      """;

  /** The second server stands for an application that tries only one address from DNS. */
  private static final String NGINX =
      """
      daemon off;
      pid FOLDER/nginx.pid;
      events {}
      http {
        access_log off;
        client_body_temp_path FOLDER/temp;
        proxy_temp_path FOLDER/temp;
        fastcgi_temp_path FOLDER/temp;
        uwsgi_temp_path FOLDER/temp;
        scgi_temp_path FOLDER/temp;
        keepalive_timeout 0; # A reload would close the idle connections of clients.
        proxy_connect_timeout 5s;
        proxy_read_timeout 5s;
        include FOLDER/upstreams.conf;
        server {
          listen unix:FOLDER/nginx.sock;
          location / { proxy_pass http://shop_web; }
        }
        server {
          listen unix:FOLDER/dns.sock;
          resolver 127.0.0.1:8600 valid=1s ipv6=off;
          set $name web.service.shop.serf;
          location / { proxy_pass http://$name:8080; proxy_next_upstream off; }
        }
      }
      """;

  private final Map<WebHost, Unit> servers = new LinkedHashMap<>();
  private HostCluster machines;
  private Host balancer;
  private Unit haproxy;

  /** Starts all programs, without a zone preference. */
  void start(Path temp, Programs programs) throws IOException {
    machines =
        HostCluster.builder(temp, programs)
            .twoZones(ROUND_TRIP)
            .build("east1", "east2", "east3", "west1", "west2");
    for (Host host : machines.hosts()) {
      // The profile "local" can lose refutations after a partition, so that healthy nodes fail.
      host.configureSerf(host.name(), "\"reconnect_interval\": \"1s\",");
    }
    for (Host host : machines.hosts().subList(0, 4)) {
      Programs.writeLauncher(host.folder());
      host.write("restart", host.here(RESTART));
      WebHost web = new WebHost(host);
      servers.put(web, web.addServer(Optional.of(Duration.ofSeconds(1))));
    }
    balancer = machines.host("west2");
    writeSettings("");
    servers.values().forEach(Unit::start);
    machines.startSerf();
    machines.startDaemons();
    machines.hosts().forEach(host -> awaitInRotation(host, all()));
    startLoadBalancers();
  }

  private void startLoadBalancers() {
    Path folder = balancer.folder();
    for (String file : List.of("serf.cfg", "upstreams.conf")) {
      Waiting.until(
          file, () -> assertThat(folder.resolve(file)).content().contains(addresses(all())));
    }
    balancer.write("haproxy.cfg", balancer.here(RoutineCluster.HAPROXY));
    balancer.write("nginx.conf", balancer.here(NGINX));
    haproxy = balancer.haproxyUnit("serf.cfg");
    balancer.startHaproxy(haproxy);
    String file = balancer.here("FOLDER/nginx.conf");
    balancer.unit("nginx", "TERM", Optional.empty(), "nginx", "-e", "stderr", "-c", file).start();
    Waiting.until("nginx", () -> assertThat(folder.resolve("nginx.pid")).isNotEmptyFile());
  }

  private void writeSettings(String more) {
    all().forEach(web -> web.configure(WebHost.PORT, web.host().here(WEB_SERVER) + more));
    balancer.write("serf-handler.yml", balancer.here(BALANCER) + more);
  }

  /** Replaces the additional settings of all nodes, and waits until they have been reloaded. */
  void reload(String more) {
    writeSettings(more);
    for (Host host : machines.hosts()) {
      Unit agent = host.agent();
      int logged = agent.log().length();
      agent.signal("HUP");
      Waiting.until(
          "the reload on " + host.name(),
          () -> assertThat(agent.log().substring(logged)).contains("settings reloaded"));
    }
  }

  Host balancer() {
    return balancer;
  }

  List<WebHost> all() {
    return List.copyOf(servers.keySet());
  }

  List<WebHost> remote() {
    return all().subList(0, 3);
  }

  List<WebHost> local() {
    return all().subList(3, 4);
  }

  Unit server(WebHost web) {
    return Objects.requireNonNull(servers.get(web));
  }

  long haproxyReloads() {
    return haproxy.log().lines().filter(line -> line.contains("New worker")).count() - 1;
  }

  /** Returns how often HAProxy's backend has been without a server, however briefly. */
  long haproxyOutages() {
    return haproxy.log().lines().filter(line -> line.contains("no server available")).count();
  }

  /** Drops all packets between the sites. */
  void cut() {
    machines.dropBetweenZones("all");
  }

  /** Drops only Serf's packets between the sites. */
  void cutGossip() {
    machines.dropBetweenZones("7946");
  }

  /** Waits until all Serf agents and the load balancer's daemon have lost the other site. */
  void awaitPartition() {
    // A suspicion that expired after the repair would declare a node failed at its own site too.
    remote()
        .forEach(
            web -> web.host().awaitMembers("failed", machines.hosts().size() - remote().size()));
    local().forEach(web -> web.host().awaitMembers("failed", remote().size()));
    Waiting.until(
        "the failure of the remote nodes",
        () ->
            assertThat(balancer.getArray("/v1/agent/members"))
                .filteredOn(member -> member.asObject().required("Status").asLong() != ALIVE)
                .map(member -> member.asObject().required("Name").asText())
                .containsExactlyInAnyOrderElementsOf(names(remote())));
  }

  /** Restores the link and the web servers, and waits until all Serf agents see each other. */
  void repair() {
    machines.dropBetweenZones("");
    servers.values().stream().filter(server -> !server.isStarted()).forEach(Unit::start);
    machines.awaitAllAlive();
  }

  /** Waits until DNS, the health API and services.json of a node have exactly these instances. */
  void awaitInRotation(Host host, List<WebHost> expected) {
    Waiting.until(
        "the instances on " + host.name(),
        () -> {
          assertThat(host.conf().nodes("shop", "web"))
              .as("services.json")
              .containsExactlyInAnyOrderElementsOf(names(expected));
          assertThat(host.run("exec dig +short -p 8600 @127.0.0.1 web.service.shop.serf").lines())
              .as("DNS")
              .containsExactlyInAnyOrderElementsOf(addresses(expected));
          assertThat(host.getArray("/v1/health/service/web?passing"))
              .map(entry -> entry.asObject().required("Node").asObject().required("Node").asText())
              .as("/v1/health/service")
              .containsExactlyInAnyOrderElementsOf(names(expected));
        });
  }

  /** Asserts that the catalog API of the load balancer lists the instances of both zones. */
  void assertCatalogIsComplete() {
    assertThat(balancer.getArray("/v1/catalog/service/web"))
        .map(entry -> entry.asObject().required("Node").asText())
        .containsExactlyInAnyOrderElementsOf(names(all()));
  }

  private static List<String> names(List<WebHost> webs) {
    return webs.stream().map(web -> web.host().name()).toList();
  }

  private static List<String> addresses(List<WebHost> webs) {
    return webs.stream().map(web -> web.host().address()).toList();
  }

  /** Starts clients on the load balancer's machine. */
  Clients clients() {
    Path folder = balancer.folder();
    return new Clients(
        Requests.start(folder.resolve("www.sock")),
        Requests.start(folder.resolve("nginx.sock")),
        Requests.start(folder.resolve("dns.sock")));
  }

  /** Steady requests through HAProxy, through nginx, and to an address from DNS. Thread-safe. */
  record Clients(Requests haproxy, Requests nginx, Requests dns) implements AutoCloseable {
    List<Requests> all() {
      return List.of(haproxy, nginx, dns);
    }

    List<Requests> loadBalanced() {
      return List.of(haproxy, nginx);
    }

    /** Waits until every kind of client gets responses from exactly these web servers. */
    void awaitOnly(List<WebHost> webs) {
      String[] responses = webs.stream().map(WebHost::answer).toArray(String[]::new);
      RoutineCluster.together(all(), requests -> requests.awaitOnly(responses));
    }

    /** Stops the clients once their current requests have completed. */
    void finish() {
      all().forEach(Requests::finish);
    }

    /** Returns the numbers of failed requests, as text for a report. */
    String failures() {
      return "failed requests: %s through HAProxy, %s through nginx, %s by DNS"
          .formatted(all().stream().map(r -> r.failures().size() + " of " + r.count()).toArray());
    }

    @Override
    public void close() {
      all().forEach(Requests::close);
    }
  }

  @Override
  public void handleTestExecutionException(ExtensionContext context, Throwable thrown)
      throws Throwable {
    thrown.addSuppressed(new AssertionError(machines.logs()));
    throw thrown;
  }

  @Override
  public void afterAll(ExtensionContext context) {
    if (machines != null) {
      machines.close();
    }
  }
}
