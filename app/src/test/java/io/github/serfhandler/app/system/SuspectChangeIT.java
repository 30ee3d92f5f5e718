package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.HaproxyProcess;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that a late fault names its configuration change, and that the suggested command repairs
 * it. All reports are read on a load balancer that does not subscribe to the product.
 */
@Timeout(600)
class SuspectChangeIT {
  private static final String NOTE = "shop/public failed after a configuration change";
  private static final Pattern COMMAND =
      Pattern.compile("serf-handler (config rollback .*--to=\\d+)");

  @RegisterExtension final SerfCluster serf = SerfCluster.create();
  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path temp;

  private final int api = FreePort.find();
  private final int frontend = FreePort.find();
  private final HttpClient http =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

  /** The path that fails while the value is bad. */
  private volatile String broken = "";

  @Test
  void namesTheChangeAndACommandThatWorks() throws Exception {
    List<SerfNode> nodes =
        serf.startJoined(
            List.of(
                SerfOptions.named("web").withProfile("lan").withTag("products", "shop"),
                SerfOptions.named("lb").withProfile("lan").withTag("products", "edge")));
    HttpServer app = startApplication(nodes.get(0));
    try {
      configure(
          nodes.get(0),
          """
          services:
            - name: shop/public
              port: %1$d
              checks: [{http: "http://%2$s:%1$d/health", interval: 1s}]
          """
              .formatted(app.getAddress().getPort(), nodes.get(0).host()));
      configure(
          nodes.get(1),
          """
          observe: shop
          api.listen: 127.0.0.1:%d
          files:
            defaults: off
            render:
              - format: haproxy
                product: shop
                path: %2$s/haproxy.cfg
                protocol: http
                bind: public=127.0.0.1:%3$d
                socket: %2$s/s
                reload: ["true"]
          """
              .formatted(api, temp, frontend));
      PackagedProgram web = start("web");
      start("lb");
      succeed("config set shop db mode=good --wait");
      // Unless HAProxy is running, undrain --wait only ends at its timeout.
      Path file = temp.resolve("haproxy.cfg");
      Waiting.until("HAProxy's file", () -> assertThat(file).content().contains("server web:"));
      HaproxyProcess haproxy = HaproxyProcess.start(file, temp);
      try (haproxy) {
        succeed("undrain shop/public --wait");

        succeed("config set shop db mode=bad --rolling --soak=1s");
        assertThat(run("lb", "status").out()).doesNotContain(NOTE);
        broken = "/health";
        awaitReports(2);
        web.terminate();
        start("web");
        awaitReports(2);
        rollBack();

        succeed("undrain shop/public --wait");
        broken = "/";
        succeed("config set shop db mode=bad --wait");
        awaitReports(4);
        rollBack();
      }
    } finally {
      app.stop(0);
    }
  }

  private HttpServer startApplication(SerfNode node) throws IOException {
    HttpServer app = HttpServer.create(new InetSocketAddress(node.host(), 0), 0);
    app.createContext(
        "/",
        exchange -> {
          boolean fails =
              exchange.getRequestURI().getPath().equals(broken) && value().contains("bad");
          exchange.sendResponseHeaders(fails ? 500 : 200, -1);
          exchange.close();
        });
    app.start();
    return app;
  }

  private String value() throws IOException {
    return Files.readString(temp.resolve("web/shop/db.json"));
  }

  private void awaitReports(int version) {
    String[] expected = {
      NOTE,
      "shop/db was changed to version " + version,
      "config rollback shop db --to=" + (version - 1)
    };
    Waiting.until(
        "the reports of version " + version,
        () -> {
          for (int i = 0; i < 50 && broken.equals("/"); i++) {
            get(frontend, "/");
          }
          String dashboard = get(api, "/ui/data/state");
          assertThat(run("lb", "status").out()).contains(expected);
          assertThat(run("lb", "why shop/public").out()).contains(expected);
          assertThat(dashboard).contains(expected);
        });
  }

  private void rollBack() throws IOException {
    Matcher command = COMMAND.matcher(run("lb", "status").out());
    assertThat(command.find()).isTrue();
    succeed(command.group(1));
    Waiting.until(
        "the rollback",
        () -> {
          assertThat(value()).contains("good");
          assertThat(run("lb", "status").out()).doesNotContain(NOTE, "config rollback");
        });
  }

  private String get(int port, String path) throws IOException, InterruptedException {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + path)).build();
    return http.send(request, HttpResponse.BodyHandlers.ofString()).body();
  }

  private void configure(SerfNode node, String settings) throws IOException {
    Files.writeString(
        temp.resolve(node.name() + ".yml"),
        "rpc.addr: %s\nconf_dir: %s\n%s"
            .formatted(node.rpcAddr(), temp.resolve(node.name()), settings));
  }

  private PackagedProgram start(String node) {
    return programs
        .start("agent", "--log-level=debug", "--config=" + temp.resolve(node + ".yml"))
        .awaitErr("listening to user events and queries");
  }

  private Run run(String node, String command) {
    return Run.of((command + " --config=" + temp.resolve(node + ".yml")).split(" "));
  }

  private void succeed(String command) {
    Run run = run("web", command);
    assertThat(run.status()).as("%s", run).isZero();
  }
}
