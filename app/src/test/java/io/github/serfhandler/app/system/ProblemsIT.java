package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.config.SigningKey;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemList;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.net.ServerSocket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Breaks things, and looks whether everybody names the same problem until it is mended. */
@Timeout(600)
class ProblemsIT {
  private static final String SECRET = "a secret of 32 characters: ";

  @RegisterExtension final SerfCluster serf = SerfCluster.create();
  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path temp;

  private Path write(String name, String text) throws IOException {
    Path file = temp.resolve(name);
    Files.createDirectories(file.getParent());
    Files.writeString(file, text);
    return Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwxr-xr-x"));
  }

  /** Returns the settings of an agent with a port for peers. */
  private String settings(SerfNode node, SigningKey.Pair key, int api) {
    return """
    rpc.addr: %s
    conf_dir: %s
    api.listen: 127.0.0.1:%d
    config.trusted: %s
    config.fleet: test
    peer: {listen: "%s:7947", secret_file: %s}
    """
        .formatted(
            node.rpcAddr(),
            temp.resolve(node.name()),
            api,
            key.publicKey().text(),
            node.host(),
            temp.resolve(node.name() + ".secret"));
  }

  private List<Problem> problems(SerfNode node) {
    ConfDir conf = new ConfDir(temp.resolve(node.name()));
    return ProblemList.parse(JsonValue.parse(conf.text(".serf-handler/problems.json").getBytes()));
  }

  private static String metrics(int api) throws IOException, InterruptedException {
    URI place = URI.create("http://127.0.0.1:" + api + "/metrics");
    return HttpClient.newHttpClient()
        .send(HttpRequest.newBuilder(place).build(), HttpResponse.BodyHandlers.ofString())
        .body();
  }

  /** All at once, since each takes seconds to show. */
  @Test
  void namesWhatIsWrongOnANodeUntilItIsMended() throws Exception {
    List<SerfNode> nodes =
        serf.startJoined(
            List.of(
                SerfOptions.named("well").withTag("products", "shop"),
                // There is room for the peer port, and not for the service, whoever comes first.
                SerfOptions.named("ill")
                    .withTag("products", "shop")
                    .withTag("config_peer", "12345")));
    SerfNode well = nodes.get(0);
    SerfNode ill = nodes.get(1);
    ill.setTag("notes", "x".repeat(468));
    SigningKey.Pair key = SigningKey.generate("ops");
    Path signing = write("ops.key", key.text());
    write("well.secret", SECRET + 1);
    write("ill.secret", SECRET + 2);
    PackagedProgram unused =
        programs.start(
            "agent", "--config=" + write("well.yml", settings(well, key, FreePort.find())));

    Path store = temp.resolve("store");
    write("store/.git/HEAD", "0123456789".repeat(4));
    write("store/shop/db.yml", "a: 1");
    write("store/shop/bad.yml", "a: [");
    write("check", "#!/bin/sh\necho unknown keyword foo; exit 1\n");
    write("reload", "#!/bin/sh\necho no such unit; exit 1\n");
    write("template", "text");
    int api = FreePort.find();
    String settings =
        settings(ill, key, api)
            + """
            watch.dir: %1$s/store
            services: [{name: webserver, port: 80}]
            files:
              render:
                - {format: template, template: %1$s/template, path: %1$s/a.cfg, check: [%1$s/check, "{}"]}
                - {format: template, template: %1$s/template, path: %1$s/b.cfg, reload: [%1$s/reload]}
            """
                .formatted(temp);
    String config = "--config=" + write("ill.yml", settings);
    PackagedProgram agent = programs.start("agent", config);
    write("big.json", "{\"text\": \"%s\"}".formatted("x".repeat(20_000)));
    String[] publish = {
      "config",
      "publish",
      "shop",
      "big",
      temp.resolve("big.json").toString(),
      "--config=" + temp.resolve("well.yml"),
      "--signing-key=" + signing
    };
    Waiting.until("the peer port", () -> assertThat(well.cli(List.of("info"))).contains("_peer"));
    assertThat(Run.of(publish).status()).isZero();

    List<String> expected =
        List.of(
            "directory " + store + " publishes nothing",
            "shop/big is missing",
            "other nodes do not see all services of this one",
            "a.cfg is out of date",
            "the program that reads b.cfg is out of date");
    Waiting.until(
        "the problems",
        () ->
            assertThat(problems(ill))
                .extracting(Problem::text)
                .containsExactlyInAnyOrderElementsOf(expected));
    Waiting.until( // A reason can change while others read it.
        "the reasons",
        () -> {
          List<Problem> problems = problems(ill);
          assertThat(problems.toString())
              .contains(
                  "shop/bad: not YAML",
                  "set config.signing_key_file on this node",
                  "give both nodes the same peer secret",
                  "its check rejects it: unknown keyword foo",
                  "no such unit",
                  "cannot announce shop/webserver:80");
          Run doctor = Run.of("doctor", config);
          assertThat(doctor.status()).isEqualTo(1);
          String metrics = metrics(api);
          for (Problem problem : problems) {
            assertThat(doctor.out()).contains(": " + problem.text() + ": " + problem.reason());
            assertThat(metrics).contains("problem=\"" + problem.text() + "\"");
          }
        });
    Waiting.until("no problem of the other", () -> assertThat(problems(well)).isEmpty());

    write("store/shop/bad.yml", "a: 2");
    write("check", "#!/bin/sh\n");
    write("reload", "#!/bin/sh\n");
    write("ill.secret", SECRET + 1);
    write("ill.yml", settings + "config.signing_key_file: " + signing + "\n");
    ill.setTag("notes", "");
    agent.signal("HUP");
    Waiting.until(
        "the missing keys",
        () ->
            assertThat(temp.resolve("ill/shop"))
                .isDirectoryContaining("glob:**big.json")
                .isDirectoryContaining("glob:**bad.json"));
    Waiting.until(
        "no problems",
        () -> {
          assertThat(problems(ill)).isEmpty();
          assertThat(metrics(api)).doesNotContain("serf_handler_problem{");
        });
    assertThat(metrics(api))
        .contains(
            "serf_handler_git_commit{branch=\"\",commit=\"0123456\",source=\"directory " + store);
    assertThat(programs.run("doctor", config).out())
        .contains("directory " + store + ": 2 keys, commit 0123456\n");
    Waiting.until("no problem of the other", () -> assertThat(problems(well)).isEmpty());
  }

  /**
   * A service that its user does not reach, a stopped serf-handler, a node that runs apart after a
   * restart, and a service that fails.
   */
  @Test
  void namesWhatIsWrongBetweenNodesUntilItIsMended() throws Exception {
    int port = FreePort.find();
    String service = "shop/web:" + port;
    List<SerfNode> nodes =
        serf.startJoined(
            List.of(
                SerfOptions.named("here").withTag("products", "shop"),
                SerfOptions.named("silent").withTag("svc", service),
                SerfOptions.named("apart")));
    SerfNode here = nodes.get(0);
    int api = FreePort.find();
    ServerSocket web = new ServerSocket(FreePort.find()); // It is opened again later.
    write(
        "here.yml",
        """
        services: [{name: shop/web, port: %1$d, checks: [{tcp: "127.0.0.1:%1$d", interval: 1s, timeout: 30s}]}]
        uses: [shop/web]
        """
            .formatted(web.getLocalPort()));
    String[][] flags =
        nodes.stream()
            .map(
                node ->
                    new String[] {
                      "--config=" + (node == here ? temp.resolve("here.yml") : "/dev/null"),
                      "--rpc-addr=" + node.rpcAddr(),
                      "--conf-dir=" + temp.resolve(node.name())
                    })
            .toArray(String[][]::new);
    PackagedProgram unused = agent(flags[0], "--api-listen=127.0.0.1:" + api);
    PackagedProgram silent = agent(flags[1]);
    unused = agent(flags[2]);
    ConfDir conf = new ConfDir(temp.resolve("here"));
    Waiting.until(
        "the others to be known",
        () ->
            assertThat(conf.text(".serf-handler/nodes.json").split("\"handler\":true")).hasSize(3));
    Waiting.until(
        "what another node does not reach",
        () -> {
          Run status = Run.of(with(flags[2], "status"));
          assertThat(status.out())
              .startsWith("warning   here: reaches 1 of 2 instances of shop/web")
              .contains("silent: connection refused", "let it listen on all addresses");
          assertThat(status.status()).isEqualTo(1);
          assertThat(metrics(api)).contains("kind=\"reach\"");
          assertThat(Run.of(with(flags[2], "why", "shop/web", "silent")).out())
              .contains("here: reaches 1 of 2 instances of shop/web");
        });
    ServerSocket other = new ServerSocket(port);
    Waiting.until(
        "no problem",
        () ->
            assertThat(Run.of(with(flags[0], "status")).out())
                .isEqualTo("all is well: 3 nodes, 1 service; serf-handler runs on 3 nodes\n"));

    silent.signal("KILL");
    web.close();
    nodes.get(2).leave();
    nodes.get(2).restart();
    List<String> expected =
        List.of(
            "serf-handler does not answer",
            "Serf runs there, but apart from this cluster",
            "shop/web is out of service");
    Waiting.until(
        "the problems",
        () -> {
          String metrics = metrics(api); // Somebody must look.
          assertThat(problems(here))
              .extracting(Problem::text)
              .containsExactlyInAnyOrderElementsOf(expected);
          assertThat(expected).allMatch(text -> metrics.contains("problem=\"" + text + "\""));
        });
    Waiting.until( // A node that is busy for a moment is a problem, too.
        "the same problems in the status",
        () -> {
          Run status = Run.of(with(flags[0], "status", "--format=json"));
          assertThat(status.status()).isEqualTo(1);
          assertThat(JsonValue.parse(status.out()).asArray())
              .extracting(one -> one.required("problem").asText())
              .containsExactlyInAnyOrderElementsOf(expected);
        });
    assertThat(programs.run(with(flags[0], "status", "--wait", "--timeout=1s")).status())
        .isEqualTo(1);
    Waiting.until(
        "its own view",
        () ->
            assertThat(Run.of(with(flags[2], "status")).out())
                .contains("apart: this node sees no other", "serf join " + here.host()));

    // As after an update, when serf-handler starts while this waits.
    PackagedProgram waiting = programs.start(with(flags[1], "status", "--wait", "--timeout=5m"));
    unused = agent(flags[1]);
    nodes.get(2).join(here);
    try (other;
        ServerSocket again = new ServerSocket(web.getLocalPort())) {
      assertThat(again.isBound()).isTrue();
      Waiting.until(
          "no problems",
          () -> {
            assertThat(metrics(api)).doesNotContain("serf_handler_problem{");
            assertThat(problems(here)).isEmpty();
          });
      assertThat(waiting.status()).isZero();
      assertThat(waiting.err()).isEmpty();
    }
  }

  private PackagedProgram agent(String[] flags, String... more) {
    return programs.start(
        Stream.of(new String[] {"agent"}, flags, more).flatMap(Stream::of).toArray(String[]::new));
  }

  private static String[] with(String[] flags, String... before) {
    return Stream.of(before, flags).flatMap(Stream::of).toArray(String[]::new);
  }
}
