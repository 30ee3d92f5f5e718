package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.problem.ProblemList;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that the status file, {@code doctor} and the metrics report a problem of a node until it is
 * fixed. The tests share two Serf agents and the daemon of the healthy node. Each test starts a
 * daemon with an empty configuration directory on the faulty node.
 *
 * @see ClusterProblemsIT
 */
@Timeout(600)
class ProblemsIT {
  private static final String SECRET = "a secret of 32 characters: ";
  private static final SigningKey.Pair KEY = SigningKey.generate("ops");

  @RegisterExtension static final SerfCluster serf = SerfCluster.create();
  @RegisterExtension static final Programs sharedPrograms = new Programs();
  @TempDir static Path shared;

  private static SerfNode healthy;
  private static SerfNode faulty;
  private static Path signingKey;

  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path temp;

  private final int api = FreePort.find();
  private final List<PackagedProgram> daemons = new ArrayList<>();
  private boolean hasFullTags;

  @BeforeAll
  static void startCluster() throws IOException {
    List<SerfNode> nodes =
        serf.startJoined(
            List.of(
                SerfOptions.named("healthy").withTag("products", "shop"),
                SerfOptions.named("faulty").withTag("products", "shop")));
    healthy = nodes.get(0);
    faulty = nodes.get(1);
    signingKey = write(shared.resolve("ops.key"), KEY.text());
    write(shared.resolve("secret"), SECRET + 1);
    int port = FreePort.find();
    Path settings = write(shared.resolve("settings.yml"), settings(healthy, shared, port));
    PackagedProgram unused = sharedPrograms.start("agent", "--config=" + settings);
    Waiting.until(
        "the peer port", () -> assertThat(healthy.cli(List.of("info"))).contains("_peer"));
    // Until it has caught up, the healthy node would wait for a peer port that nothing serves yet.
    Waiting.until(
        "the catch-up", () -> assertThat(get(port, "/health/ready").statusCode()).isEqualTo(200));
    // Reserves room for the peer port, so that only a service can exceed the tag limit.
    faulty.setTag("config_peer", "12345");
  }

  @BeforeEach
  void writePeerSecret() throws IOException {
    write("secret", SECRET + 1);
  }

  /** Stops the daemon first, because it would announce its service again. */
  @AfterEach
  void resetFaultyNode() {
    daemons.forEach(PackagedProgram::terminate);
    if (hasFullTags) {
      faulty.deleteTag("notes");
      faulty.deleteTag("svc");
    }
  }

  private static Path write(Path file, String text) throws IOException {
    Files.createDirectories(file.getParent());
    Files.writeString(file, text);
    return Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwxr-xr-x"));
  }

  private Path write(String name, String text) throws IOException {
    return write(temp.resolve(name), text);
  }

  /** Returns the settings of a daemon that has a peer port and keeps its files in a folder. */
  private static String settings(SerfNode node, Path folder, int api) {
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
            folder.resolve("conf"),
            api,
            KEY.publicKey().text(),
            node.host(),
            folder.resolve("secret"));
  }

  private void configure(String moreSettings) throws IOException {
    write("settings.yml", settings(faulty, temp, api) + moreSettings);
  }

  private String configOption() {
    return "--config=" + temp.resolve("settings.yml");
  }

  private PackagedProgram startDaemon(String moreSettings) throws IOException {
    configure(moreSettings);
    PackagedProgram daemon = programs.start("agent", configOption());
    daemons.add(daemon);
    return daemon;
  }

  /** Returns the settings of a file whose check command fails, and of one whose reload fails. */
  private String failingCheckAndReload() throws IOException {
    write("check", "#!/bin/sh\necho unknown keyword foo; exit 1\n");
    write("reload", "#!/bin/sh\necho no such unit; exit 1\n");
    write("template", "text");
    return """
    files:
      render:
        - {format: template, template: %1$s/template, path: %1$s/a.cfg, check: [%1$s/check, "{}"]}
        - {format: template, template: %1$s/template, path: %1$s/b.cfg, reload: [%1$s/reload]}
    """
        .formatted(temp);
  }

  private static List<Problem> problems(Path folder) {
    ConfDir conf = new ConfDir(folder.resolve("conf"));
    return ProblemList.parse(JsonValue.parse(conf.text(".serf-handler/problems.json").getBytes()));
  }

  private String metrics() throws IOException, InterruptedException {
    return get(api, "/metrics").body();
  }

  private static HttpResponse<String> get(int port, String path)
      throws IOException, InterruptedException {
    URI uri = URI.create("http://127.0.0.1:" + port + path);
    return HttpClient.newHttpClient()
        .send(HttpRequest.newBuilder(uri).build(), HttpResponse.BodyHandlers.ofString());
  }

  /**
   * Waits until the faulty node reports exactly these problems, and the healthy node none.
   *
   * @param expected the code of each problem, and what its text must contain
   */
  private void awaitProblems(Map<ProblemCode, String> expected, String... reasons) {
    awaitProblems(expected, Set.of(), reasons);
  }

  /** Also accepts the {@code optional} problems, if they have the same reasons. */
  private void awaitProblems(
      Map<ProblemCode, String> expected, Set<ProblemCode> optional, String... reasons) {
    // The reason of a problem can change between two reads.
    Waiting.until(
        "the problems and their reasons",
        () -> {
          List<Problem> problems = new ArrayList<>(problems(temp));
          problems.removeIf(one ->
              optional.contains(one.code()) && Stream.of(reasons).allMatch(one.reason()::contains));
          assertThat(problems)
              .extracting(Problem::code)
              .containsExactlyInAnyOrderElementsOf(expected.keySet());
          assertThat(problems.toString()).contains(reasons);
          Run doctor = Run.of("doctor", "--format=json", configOption());
          assertThat(doctor.status()).isEqualTo(1);
          String metrics = metrics();
          for (Problem problem : problems) {
            assertThat(problem.text()).contains(expected.get(problem.code()));
            assertThat(JsonValue.parse(doctor.out()).asArray())
                .extracting(
                    one -> one.required("code").asText(), one -> one.required("finding").asText())
                .contains(tuple(problem.code().word(), problem.text() + ": " + problem.reason()));
            assertThat(metrics).contains("problem=\"" + problem.text() + "\"");
          }
        });
    Waiting.until("no problem on the healthy node", () -> assertThat(problems(shared)).isEmpty());
  }

  private void awaitNoProblems() {
    Waiting.until(
        "no problems",
        () -> {
          assertThat(problems(temp)).isEmpty();
          assertThat(metrics()).doesNotContain("serf_handler_problem{");
        });
    Waiting.until("no problem on the healthy node", () -> assertThat(problems(shared)).isEmpty());
  }

  private void awaitKey(String key) {
    Waiting.until(
        "the key " + key, () -> assertThat(temp.resolve("conf/shop/" + key + ".json")).exists());
  }

  @Test
  void reportsADirectoryThatPublishesNothing() throws Exception {
    Path source = temp.resolve("source");
    write("source/.git/HEAD", "0123456789".repeat(4));
    write("source/shop/db.yml", "a: 1");
    write("source/shop/bad.yml", "a: [");
    String settings = "watch.dir: " + source + "\n";
    PackagedProgram daemon = startDaemon(settings);
    awaitProblems(
        Map.of(ProblemCode.SOURCE_NOT_PUBLISHED, "directory " + source),
        "shop/bad: not YAML",
        "set config.signing_key_file on this node");

    write("source/shop/bad.yml", "a: 2");
    configure(settings + "config.signing_key_file: " + signingKey + "\n");
    daemon.signal("HUP");
    awaitKey("bad");
    awaitNoProblems();
    assertThat(metrics())
        .contains(
            "serf_handler_git_commit{branch=\"\",commit=\"0123456\",source=\"directory " + source);
    assertThat(programs.run("doctor", configOption()).out())
        .contains("directory " + source + ": 2 keys, commit 0123456\n");
  }

  @Test
  void reportsAKeyThatIsMissingBecauseThePeerSecretsDiffer() throws Exception {
    write("secret", SECRET + 2);
    PackagedProgram daemon = startDaemon("");
    Path big = write("big.json", "{\"text\": \"%s\"}".formatted("x".repeat(20_000)));
    Run publish =
        Run.of(
            "config",
            "publish",
            "shop",
            "big",
            big.toString(),
            "--config=" + shared.resolve("settings.yml"),
            "--signing-key=" + signingKey);
    assertThat(publish.status()).as(publish.toString()).isZero();
    awaitProblems(
        Map.of(ProblemCode.KEY_MISSING, "shop/big"),
        // If the key precedes the daemon's first comparison, the pull of all keys fails too.
        Set.of(ProblemCode.CONFIG_MISSING, ProblemCode.CONFIG_INCOMPLETE),
        "configure the same peer secret on both nodes");

    write("secret", SECRET + 1);
    daemon.signal("HUP");
    awaitKey("big");
    awaitNoProblems();
  }

  @Test
  void reportsAServiceThatDoesNotFitIntoTheTags() throws Exception {
    hasFullTags = true;
    faulty.setTags(Map.of("config_peer", "12345", "notes", "x".repeat(468)));
    PackagedProgram daemon = startDaemon("services: [{name: webserver, port: 80}]\n");
    awaitProblems(
        Map.of(
            ProblemCode.SERVICE_NOT_ANNOUNCED,
            "some services of this node are not visible to other nodes"),
        "cannot announce shop/webserver:80");

    faulty.setTag("notes", "");
    daemon.signal("HUP");
    awaitNoProblems();
  }

  /** Both faults are present at once, which also shows that no problem hides another. */
  @Test
  void reportsEachFileWhoseCheckOrReloadFails() throws Exception {
    PackagedProgram daemon = startDaemon(failingCheckAndReload());
    awaitProblems(
        Map.of(ProblemCode.FILE_REJECTED, "a.cfg", ProblemCode.RELOAD_FAILED, "b.cfg"),
        "its check command rejected the new version: unknown keyword foo",
        "no such unit");

    write("check", "#!/bin/sh\n");
    write("reload", "#!/bin/sh\n");
    daemon.signal("HUP");
    awaitNoProblems();
  }
}
