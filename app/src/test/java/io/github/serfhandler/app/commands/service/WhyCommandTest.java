package io.github.serfhandler.app.commands.service;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.app.control.AgentLock;
import io.github.serfhandler.app.control.CommandRoutes;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.http.HttpServer;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.registry.LocalServices;
import io.github.serfhandler.service.tags.ServiceTags;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import io.github.serfhandler.testkit.Records;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@code why} on a node that uses the services of two others. */
class WhyCommandTest {
  @TempDir private Path conf;
  private FakeAgent agent;
  private ServerSocket web;

  @BeforeEach
  void start() throws IOException {
    web = new ServerSocket(0);
    agent = FakeAgent.start();
    members("shop/web:80");
    answer("fake", "web1", "web2", "bad");
  }

  /** Makes these nodes respond that none of their services is out of rotation. */
  private void answer(String... nodes) {
    agent.on(
        "query",
        exchange -> {
          exchange.reply();
          for (String node : nodes) {
            exchange.reply(Records.response(node, "{}".getBytes(UTF_8)));
          }
          exchange.reply(Records.done());
        });
  }

  @AfterEach
  void stop() throws IOException {
    web.close();
    agent.close();
  }

  private void members(String web2) {
    agent.members(
        FakeMember.named("fake").withTag("products", "shop"),
        FakeMember.named("web1").withAddr("127.0.0.2").withTag("svc", port("shop/web:80")),
        FakeMember.named("web2").withAddr("127.0.0.3").withTag("svc", port(web2)),
        FakeMember.named("bad").withTag("svc", "shop/api:99999"),
        FakeMember.named("gone").withTag("svc", "shop/db:1").withStatus("failed"));
  }

  /**
   * Replaces port 80 in the text with the port of the test's listening socket, so that clients can
   * connect.
   */
  private String port(String text) {
    return text.replace(":80", ":" + web.getLocalPort());
  }

  private Run run(String command) {
    String files = " --file=nginx=" + conf.resolve("web.conf") + " --conf-dir=" + conf;
    return Run.of((port(command) + files + " --rpc-addr=" + agent.rpcAddr()).split(" "));
  }

  private String out(String command, int status) {
    Run run = run(command);
    assertThat(run.status()).as(run.toString()).isEqualTo(status);
    assertThat(run.err()).isEmpty();
    return run.out().replace(":" + web.getLocalPort(), ":80");
  }

  @Test
  void findsAServiceByTheNameThatItHasRegistered() {
    members("shop/" + NameRules.legalFor("a:b") + ":80");
    assertThat(run("why shop/a:b").out()).contains("web2 announces shop/a-b-");
  }

  @Test
  void aWorkingZonePreferenceIsNoFailure() throws Exception {
    String service = port("shop/web:80");
    agent.members(
        FakeMember.named("fake").withTag("products", "shop").withTag("zone", "a"),
        FakeMember.named("web1").withAddr("127.0.0.2").withTag("svc", service).withTag("zone", "a"),
        FakeMember.named("web2")
            .withAddr("127.0.0.3")
            .withTag("svc", service)
            .withTag("zone", "b"));
    assertThat(run("members --prefer-zone=*").status()).isZero();
    try (AgentLock lock = AgentLock.acquire(conf, (level, line) -> {}, () -> false)) {
      assertThat(lock).isNotNull();
      assertThat(out("why shop/web --prefer-zone=*", 0))
          .contains("1 of 2 in rotation", "uses its own zone a");
      assertThat(out("why shop/web web2 --prefer-zone=*", 1)).contains("is in zone b");
    }
    assertThat(Run.of("nodes", "--rpc-addr=" + agent.rpcAddr(), "--conf-dir=" + conf).out())
        .containsPattern("ZONE\n(?s).*web2.* b\n");
  }

  @Test
  void showsTheWayOfAnInstance() throws Exception {
    assertThat(run("members").status()).isZero();
    try (AgentLock lock = AgentLock.acquire(conf, (level, line) -> {}, () -> false)) {
      assertThat(lock).isNotNull();
      assertThat(out("why shop/web web1", 0))
          .isEqualTo(
              """
              shop/web:80 on web1 is in rotation
                ok    web1 announces shop/web:80
                ok    web1 is alive
                ok    shop/web:80 is healthy
                ok    this node subscribes to shop
                ok    in rotation in services.json, services.yml, fakedhosts.txt, CONF/web.conf
              """
                  .replace("CONF", conf.toString()));
      assertThat(out("why web:80", 0))
          .isEqualTo(
              """
              shop/web:80: 2 of 2 in rotation on this node

              in rotation: shop/web:80 on web1, shop/web:80 on web2
              """);
      assertThat(out("why shop/web web1 --format=json", 0))
          .contains(
              "\"instance\": \"shop/web:80 on web1\"", "\"used\": true", "\"result\": \"ok\"");
    }
  }

  @Test
  void expectsNeitherADaemonNorItsServersOnACronNode() {
    String why = "why shop/web web2 --dns-listen=127.0.0.1:8600";
    assertThat(run("members").status()).isZero();
    assertThat(out(why, 0)).doesNotContain("daemon", "DNS", "warn");

    members("shop/web:81");
    assertThat(out(why, 1))
        .contains(
            "does not list it: no event or cron job", "Update the files: serf-handler members")
        .doesNotContain("daemon", "systemctl");
  }

  /** After the daemon has stopped, the files keep the old port. */
  @Test
  void findsOutdatedFiles() throws IOException {
    assertThat(run("members").status()).isZero();
    Files.writeString(conf.resolve(".serf-handler/nodes.json"), "{\"self\":\"fake\",\"nodes\":{}}");
    members("shop/web:81");
    assertThat(out("why shop/web web2", 1))
        .startsWith("shop/web:81 on web2 is partly out of rotation")
        .contains(
            "fail  " + conf + "/web.conf does not list it: no daemon is updating the file",
            "warn  serf-handler is not running with the directory " + conf,
            "Start the daemon: systemctl start serf-handler\n");
    Files.delete(conf.resolve("web.conf"));
    assertThat(out("why shop/web", 1))
        .startsWith(
            "shop/web: 2 of 2 in rotation on this node, but 2 not in all outputs\n\nshop/web:80 on web1 ");
  }

  /** Simulates a full disk, on which the status file keeps its last content. */
  @Test
  void reportsTheCurrentStateOfTheDaemonAndNotItsStatusFile() throws Exception {
    assertThat(run("members").status()).isZero();
    members("shop/web:81");
    String status =
        """
        {"groups": [{"problem": "", "files": [{"path": "%s", "reason": "%s"}]}]}
        """;
    Path file = conf.resolve("web.conf");
    Files.writeString(conf.resolve(".serf-handler/files.json"), status.formatted(file, "old news"));
    LocalServices services = new LocalServices(Scheduler.SYSTEM);
    services.open(Factories.store(notice -> {}), conf);
    services.adopt(new ServiceTags(Map.of()));
    Path socket = conf.resolve("api.sock");
    String why = "why shop/web web2 --api-socket=" + socket;
    try (AgentLock lock = AgentLock.acquire(conf, (level, line) -> {}, () -> false)) {
      assertThat(lock).isNotNull();
      try (HttpServer earlier = server(socket)) {
        earlier.openSocket();
        assertThat(out(why, 1)).as("an earlier version has no such route").contains("old news");
        assertThat(earlier.requests())
            .as("for the files, this node's problems and the cluster report")
            .isEqualTo(3);
      }
      try (HttpServer server = server(socket)) {
        CommandRoutes.add(
            server, services, name -> status.formatted(file, "no space left"), () -> null);
        server.openSocket();
        assertThat(out(why, 1)).contains("no space left").doesNotContain("old news");
      }
    }
  }

  private static HttpServer server(Path socket) {
    InetSocketAddress port = new InetSocketAddress("127.0.0.1", 0);
    return new HttpServer(
            new HttpServer.Options(
                port,
                Optional.empty(),
                1000,
                HttpServer.MAX_CONNECTIONS,
                HttpServer.TIMEOUT,
                Optional.empty()),
            System.getLogger("test"))
        .socket(socket, List.of());
  }

  @Test
  void findsWhatNobodyAnnounces() {
    assertThat(out("why shop/wbe", 1))
        .startsWith("shop/wbe is out of rotation: no node announces it; did you mean shop/web?\n")
        .endsWith("To list all services, run: serf-handler services\n");
    assertThat(out("why shop/web:81", 1)).contains("on this port, only shop/web:80\n");
    assertThat(out("why shop/api", 1)).contains("no node announces it; invalid tag: node \"bad\"");
    assertThat(out("why shop/web bad", 1)).contains("bad does not announce it; invalid tag: ");
    assertThat(out("why shop/web web3", 1)).contains("no such node; did you mean web1?");
    assertThat(out("why shop/db", 1)).contains("gone has failed");
  }

  @Test
  void reportsThatAServiceIsUncheckedWhereSerfHandlerHasExited() throws IOException {
    assertThat(run("members").status()).isZero();
    answer("fake", "web1");
    assertThat(out("why shop/web web2", 0))
        .doesNotContain("health is unknown"); // So far, web2 is known to run only Serf.
    Files.writeString(
        conf.resolve(".serf-handler/nodes.json"),
        """
        {"self": "fake", "address": "", "nodes": {"web2": {"address": "127.0.0.3:7946",
         "status": "alive", "listed": true, "since": 0, "handler": true}}}
        """);
    assertThat(out("why shop/web web2", 0))
        .startsWith(
            "shop/web:80 on web2 is in rotation, but its health is unknown: serf-handler"
                + " does not respond")
        .endsWith("Check the daemon on web2: systemctl status serf-handler\n");
    answer("web2");
    assertThat(out("why shop/web web2", 0)).doesNotContain("health is unknown");
  }

  @Test
  void countsAsServicesDoesAndNoRenamedNode() {
    FakeMember web =
        FakeMember.named("web1").withAddr("127.0.0.2").withTag("svc", port("shop/web:80"));
    agent.members(
        FakeMember.named("fake").withTag("products", "shop"),
        web,
        FakeMember.named("old")
            .withAddr("127.0.0.2")
            .withTag("svc", "shop/web:1")
            .withStatus("failed"),
        FakeMember.named("web2")
            .withAddr("127.0.0.3")
            .withTag("svc", "shop/web:1")
            .withStatus("failed"));
    assertThat(run("members").status()).isZero();
    assertThat(out("why shop/web", 1)).startsWith("shop/web: 1 of 2 in rotation on this node\n");
    Run services = Run.of("services", "--conf-dir=" + conf, "--rpc-addr=" + agent.rpcAddr());
    assertThat(services.err()).isEqualTo("shop/web: 1 of 2 in rotation\n");
    assertThat(services.out().lines()).hasSize(4);
  }

  @Test
  void takesNoSilenceForNo() {
    answer("fake", "web1", "bad");
    assertThat(out("why shop/wbe", 1))
        .startsWith(
            "shop/wbe is out of rotation: no node announces it, but web2 did not"
                + " respond; did you mean shop/web?\n")
        .endsWith("To find out why, run: serf-handler status\n");
    assertThat(out("why shop/wbe web2", 1))
        .contains(
            "web2 does not announce it, and serf-handler did not respond there; did you mean");
  }

  @Test
  void rejectsWhatIsNoService() {
    run("why shop/a:b").assertFailed(2, "shop/a:b", "use a value such as shop/web:8080");
    run("why web1").assertFailed(2, "web1 is a node", "serf-handler why shop/web web1");
    agent.close();
    run("why shop/web").assertFailed(1, "cannot reach the Serf agent at ");
  }

  @Test
  void beginsWithOtherUsersThatDoNotReachItAsServicesEnds() throws IOException {
    assertThat(run("members").status()).isZero();
    String known =
        """
        {"address": "127.0.0.3:7946", "status": "alive", "listed": true, "since": 0, "handler": true}
        """;
    Files.writeString(
        conf.resolve(".serf-handler/nodes.json"),
        "{\"self\": \"fake\", \"address\": \"\", \"nodes\": {\"web2\": %s}}".formatted(known));
    String uses =
        "{\"uses\": [[\"shop/web\", \"nginx\", 2, 1, \"\", {\"no answer\": [\"web1\"]}]]}";
    agent.on(
        "query",
        exchange -> {
          exchange.reply();
          exchange.reply(Records.response("web2", uses.getBytes(UTF_8)));
          exchange.reply(Records.done());
        });
    String line =
        "warning: web2: nginx reaches 1 of 2 instances of shop/web: web1: no answer; open";
    assertThat(out("why shop/web web1", 0)).startsWith(line);
    assertThat(out("why shop/web web2", 0)).doesNotContain(line);
    String[] options = {"--conf-dir=" + conf, "--rpc-addr=" + agent.rpcAddr()};
    assertThat(Run.of("services", "shop/web", options[0], options[1]).err()).startsWith(line);
    assertThat(Run.of("services", "shop/db", options[0], options[1]).err()).doesNotContain(line);
  }

  @Test
  void connectsOnlyToWhatThisNodeIsMeantToReach() throws IOException {
    assertThat(run("members").status()).isZero();
    web.close();
    assertThat(out("why shop/web web1", 0)).contains("cannot connect to");
    Path settings = Files.writeString(conf.resolve("settings.yml"), "uses: []\n");
    assertThat(out("why shop/web web1 --config=" + settings, 0)).doesNotContain("cannot connect");
  }

  @Test
  void saysThatAResponseWasTruncatedAndShowsProblemsWithoutACode() throws Exception {
    String status =
        """
        {"version": "1", "keys": {}, "others": 4,
         "problems": [["warning", "service", "requests fail", "", "", "shop/web", 0]]}
        """;
    agent.on(
        "query",
        exchange -> {
          exchange.reply();
          if (exchange.request().field("Name").equals("node_status")) {
            exchange.reply(Records.response("web2", status.getBytes(UTF_8)));
          }
          exchange.reply(Records.done());
        });
    try (AgentLock lock = AgentLock.acquire(conf, (level, line) -> {}, () -> false)) {
      assertThat(lock).isNotNull();
      assertThat(run("why shop/web").out()).contains("web2: requests fail");
      assertThat(run("why shop/web --format=json").err()).contains("web2: requests fail");
      for (String rest : List.of("", " web1", " --format=json")) {
        assertThat(run("why shop/web" + rest).err()).contains("may be missing: web2: ");
      }
    }
  }

  @Test
  void acceptsAProductAndAServiceAsTwoWords() {
    assertThat(run("why shop web")).isEqualTo(run("why shop/web"));
    assertThat(out("why shop wbe", 1)).contains("did you mean shop/web?");
    assertThat(out("why shop", 1)).contains("shop is a product");
    assertThat(out("why shop web1", 1)).contains("shop is a product");
    run("why shop web web1").assertFailed(2, "specify one service, as PRODUCT/SERVICE");

    members("shop/shop:80");
    assertThat(run("why shop web2").out()).contains("web2 announces shop/shop");
    assertThat(out("why shop web3", 1)).contains("no such node");
  }
}
