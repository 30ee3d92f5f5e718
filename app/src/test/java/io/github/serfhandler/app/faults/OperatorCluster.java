package io.github.serfhandler.app.faults;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.faults.Host.Output;
import io.github.serfhandler.cluster.status.SuspectChanges;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * A {@link RoutineCluster} with additional components that can fail in production. admin1 syncs
 * from a git checkout. The web servers get their address from the key {@code shop/web}, and restart
 * when it changes. web2 has a small disk and a schema for {@code shop/limits}. Confined to the
 * test's thread.
 */
final class OperatorCluster implements AutoCloseable {
  /** The correct endpoint, which the web servers listen on and register. */
  static final Endpoint GOOD = new Endpoint("8080", "", 8080);

  /** A valid template. */
  static final String TEMPLATE = "{% for n in nodes() %}{{ n.name }} {% endfor %}\n";

  private static final String WEB =
      """
      files.render:
        - {format: template, template: FOLDER/peers.tmpl, path: FOLDER/peers.txt}
        - format: template
          template: FOLDER/web.tmpl
          path: FOLDER/web.env
          reload: [sh, -e, FOLDER/restart]
          timeout: 3m
      """;

  private static final String SCHEMA =
      "config.rules: [{match: shop/limits, schema: FOLDER/limits.schema.json}]\n";

  private static final String VALUES =
      """
      {% set web = config("shop", "web") -%}
      listen={{ web.listen | shell }} address={{ web.address | shell }} port={{ web.port }}
      """;

  /** A script equivalent to {@code systemctl restart web} with the documented unit. */
  private static final String RESTART =
      """
      cd FOLDER
      . ./web.env
      echo "$listen" >>restarts
      COMMAND drain shop/web --wait --config=serf-handler.yml || true
      echo "listen $listen;" >listen.conf
      sh -e ./crash
      if [ -e registers ]; then
        curl -sSf -X PUT http://127.0.0.1:8500/v1/agent/service/register -d '{
          "Name": "web", "Address": "'"$address"'", "Port": '"$port"',
          "Check": {"HTTP": "http://'"${address:-127.0.0.1}:$port"'/health", "Interval": "2s"}}'
      fi
      COMMAND undrain shop/web --wait --timeout=30s --config=serf-handler.yml
      """;

  /** A script that stops the web server, which is then restarted automatically. */
  private static final String CRASH =
      """
      pid=$(cat FOLDER/nginx.pid)
      kill -QUIT "$pid"
      while kill -0 "$pid" 2>/dev/null || [ ! -s FOLDER/nginx.pid ]; do sleep 0.1; done
      """;

  /** The script of {@code examples/directory/config-pull.service}. */
  private static final String PULL =
      """
      cd "$1/config"
      if e=$(git fetch -pq 2>&1); then rm -f .git/fetch.log; else echo "$e" >.git/fetch.log; exit; fi
      : >>.git/unfinished
      git reset -q --hard '@{u}'
      rm .git/unfinished
      """;

  private final RoutineCluster cluster;
  private final Map<WebHost, Unit> servers = new HashMap<>();

  /**
   * A counter that makes each published value unique. Only a new value clears the note about a
   * value that was rolled back.
   */
  private int published;

  /**
   * The value of {@code shop/web}. Immutable.
   *
   * @param listen the argument of nginx's {@code listen} directive
   * @param address the address that an application registers; empty for that of its node
   */
  record Endpoint(String listen, String address, int port) {}

  private OperatorCluster(RoutineCluster cluster) {
    this.cluster = cluster;
  }

  /** Starts all programs, and waits until they have the configuration. */
  static OperatorCluster start(Path temp, Programs programs) {
    OperatorCluster started = new OperatorCluster(RoutineCluster.start(temp, programs));
    started.cluster.setUp(started::prepare);
    return started;
  }

  private void prepare() {
    // The documentation recommends {@code option redispatch}, because HAProxy uses a server at a
    // new endpoint before its first check.
    Host balancer = cluster.balancer();
    balancer.write(
        "haproxy.cfg",
        balancer
            .here(RoutineCluster.HAPROXY)
            .replace("defaults\n", "defaults\n    option redispatch\n"));
    cluster.haproxy().stop();
    cluster.startHaproxy();
    Host admin = cluster.store();
    admin.put("/shop/flags", "{}"); // An empty configuration source would be reported as a problem.
    String ignored =
        admin.run(
            """
            cd "$1"
            git init -q --bare -b main origin
            git clone -q origin work
            mkdir work/shop
            """,
            admin.folder().toString());
    push("limits", "{\"rate\": 1}");
    ignored = admin.run("cd \"$1\"; git clone -q origin config", admin.folder().toString());
    configureAdmin("");
    admin.agent().signal("HUP");
    publish(GOOD).assertDone();
    RoutineCluster.together(cluster.webs(), this::prepare);
    for (WebHost web : cluster.webs()) {
      Waiting.until("the first restart", () -> assertThat(restarts(web)).isNotEmpty());
    }
  }

  private void prepare(WebHost web) {
    Host host = web.host();
    String command =
        Programs.command().stream().map(word -> "'" + word + "'").collect(joining(" "));
    host.write("restart", host.here(RESTART).replace("COMMAND", command));
    host.write("crash", host.here(CRASH));
    host.write("restarts", "");
    host.write("web.tmpl", VALUES);
    host.write("peers.tmpl", TEMPLATE);
    host.write("limits.schema.json", "{\"properties\": {\"rate\": {\"type\": \"number\"}}}");
    Unit server = web.addServer(Optional.of(Duration.ofMillis(100)));
    synchronized (servers) {
      servers.put(web, server);
    }
    web.server().stop();
    server.start();
    configure(web, "");
    // After a slow start, the daemon would take the first versions of the keys for changes.
    stopAndForgetChanges(host);
    if (web == web(2)) {
      String ignored =
          host.run(
              """
              cd "$1"
              mv conf conf.before
              mkdir conf
              mount -t tmpfs -o size=24m,mode=755 none conf
              cp -a conf.before/. conf
              """,
              host.folder().toString());
    }
    host.agent().start();
  }

  /**
   * Restarts the daemons of the web servers without their recent configuration changes, which they
   * would name as suspects for any failure in the next 15 minutes.
   */
  void forgetChanges() {
    for (WebHost web : cluster.webs()) {
      stopAndForgetChanges(web.host());
      web.host().agent().start();
    }
  }

  private static void stopAndForgetChanges(Host host) {
    host.agent().stop();
    String ignored =
        host.run(
            "rm -f \"$1/conf/.serf-handler/$2\"", host.folder().toString(), SuspectChanges.FILE);
  }

  /** Writes the settings of a web server and appends {@code more}. */
  void configure(WebHost web, String more) {
    web.configure(WebHost.PORT, settings(web) + more);
  }

  private String settings(WebHost web) {
    return web.host().here(WEB + (web == web(2) ? SCHEMA : ""));
  }

  /** Writes the settings of admin1 and appends {@code more}. */
  void configureAdmin(String more) {
    cluster.configureStore(cluster.store().here("watch.dir: FOLDER/config\n") + more);
  }

  /**
   * Removes the services from the settings and makes the applications register themselves at each
   * start.
   */
  void letRegister() {
    for (WebHost web : cluster.webs()) {
      web.configureWithoutServices(settings(web));
      web.host().write("registers", "");
      web.host().agent().signal("HUP");
    }
    cluster.awaitAnnounced(List.of());
    cluster.webs().forEach(WebHost::register);
    cluster.awaitAnnounced(cluster.webs());
  }

  /** Undoes {@link #letRegister}. */
  void stopRegistering() {
    for (WebHost web : cluster.webs()) {
      String ignored =
          web.host()
              .run(
                  """
                  rm "$1/registers"
                  curl -sSf -X PUT http://127.0.0.1:8500/v1/agent/service/deregister/web
                  """,
                  web.host().folder().toString());
      configure(web, "");
      web.host().agent().signal("HUP");
    }
    cluster.awaitAnnounced(cluster.webs());
  }

  RoutineCluster routine() {
    return cluster;
  }

  /** Returns web1, web2 or web3. */
  WebHost web(int number) {
    return cluster.webs().get(number - 1);
  }

  /** Returns the web server of a machine. */
  Unit server(WebHost web) {
    return servers.get(web);
  }

  /** Restarts a web server with this {@code listen} directive, without draining it. */
  void listen(WebHost web, String listen) {
    web.host().write("listen.conf", "listen " + listen + ";\n");
    String ignored = web.host().run("exec sh -e \"$1/crash\"", web.host().folder().toString());
  }

  /** Does what {@code systemctl restart web} does. */
  void restart(WebHost web) {
    String ignored = web.host().run("exec sh -e \"$1/restart\"", web.host().folder().toString());
  }

  /** Returns the {@code listen} value of each restart of a web server. */
  List<String> restarts(WebHost web) {
    return web.host().run("cat \"$1/restarts\"", web.host().folder().toString()).lines().toList();
  }

  /** Publishes {@code shop/web} on admin1. */
  Output publish(Endpoint endpoint, String... options) {
    Host admin = cluster.store();
    admin.write(
        "web.json",
        "{\"listen\": \"%s\", \"address\": \"%s\", \"port\": %d, \"n\": %d}"
            .formatted(endpoint.listen, endpoint.address, endpoint.port, ++published));
    List<String> words =
        new ArrayList<>(List.of("config", "publish", "shop", "web", admin.here("FOLDER/web.json")));
    words.addAll(List.of(options));
    return admin.command(words.toArray(String[]::new));
  }

  /** Commits a key of shop, and pushes it. */
  void push(String key, String content) {
    Host admin = cluster.store();
    admin.write("work/shop/" + key + ".json", content);
    String ignored =
        admin.run(
            """
            cd "$1/work"
            git add .
            git -c user.name=ops -c user.email=ops@example.com commit -qm change
            git push -q origin HEAD:main
            """,
            admin.folder().toString());
  }

  /** Updates the git checkout on admin1, as its systemd timer would. */
  void pull() {
    String ignored = cluster.store().run(PULL, cluster.store().folder().toString());
  }

  @Override
  public void close() {
    cluster.close();
  }
}
