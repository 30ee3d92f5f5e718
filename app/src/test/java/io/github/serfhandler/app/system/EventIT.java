package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.UserJar;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Runs {@code event} as the event handler of a real Serf agent, which decides whether the output is
 * accepted.
 */
@Timeout(600)
class EventIT {
  @RegisterExtension static final SerfCluster SERF = SerfCluster.create();

  @TempDir static Path shared;

  @RegisterExtension final Programs programs = new Programs();

  private static List<SerfNode> nodes = List.of();
  private static Path jar = Path.of("");

  private Path temp = Path.of("");
  private ConfDir conf = new ConfDir(Path.of(""));

  @BeforeAll
  static void startAgent() throws IOException {
    jar = SampleHandlers.build(shared);
    // The handler's command needs the address of the Serf agent, so it is written later and the
    // first events find no script.
    Path handler =
        Files.writeString(
            shared.resolve("handler"), "[ ! -f \"$1\" ] || . \"$1\"\n: >\"$1.called\"\n");
    nodes =
        List.of(
            SERF.start(
                SerfOptions.named("node1")
                    .withTag("role", "web")
                    .withTag("products", "p")
                    .withTag("svc", "p/web:80")
                    .withEventHandler(
                        "/bin/sh '" + handler + "' '" + shared.resolve("run") + "'")));
    // Serf reports its own start some seconds later, which could be during any test.
    Waiting.until(
        "the event of its start", () -> assertThat(shared.resolve("run.called")).exists());
  }

  private static SerfNode node() {
    return nodes.get(0);
  }

  /** The event handler can outlive a test, so its files are deleted only after the agent's end. */
  @BeforeEach
  void handle() throws IOException {
    temp = Files.createTempDirectory(shared, "test");
    conf = new ConfDir(temp.resolve("conf"));
    install();
  }

  /** Sets the options of {@code serf-handler event} in the agent's event handler. */
  private void install(String... more) throws IOException {
    List<String> args =
        new ArrayList<>(
            List.of("event", "--rpc-addr=" + node().rpcAddr(), conf.option(), "--handlers=" + jar));
    args.addAll(List.of(more));
    StringBuilder script = new StringBuilder("unset JAVA_TOOL_OPTIONS JDK_JAVA_OPTIONS\nexec");
    for (String part : Programs.command(args.toArray(String[]::new))) {
      script.append(" '").append(part).append('\'');
    }
    Path next = Files.writeString(shared.resolve("next"), script.append('\n'));
    Files.move(next, shared.resolve("run"), StandardCopyOption.ATOMIC_MOVE);
  }

  private String log() {
    return Files.exists(conf.file(".serf-handler/event.log"))
        ? conf.text(".serf-handler/event.log")
        : "";
  }

  private void awaitLog(String text) {
    Waiting.until(text + " in the event log", () -> assertThat(log()).contains(text));
  }

  /** Sends a query that stays open until a response arrives or the test ends. */
  private PackagedProgram ask(String query, String payload) {
    return programs.shell(
        shared,
        "exec serf query -rpc-addr="
            + node().rpcAddr()
            + " -timeout=100s "
            + query
            + " "
            + payload);
  }

  @Test
  void writesTheFilesWhenAMemberJoins() {
    SerfNode other =
        SERF.start(SerfOptions.named("node2").withTag("products", "p").withTag("svc", "p/web:81"));
    other.join(node());
    // Serf combines nodes that join at nearly the same time into one event, in any order.
    Waiting.until(
        "the event",
        () ->
            assertThat(log())
                .containsPattern("member-join .*node2\\b.*: ConsumerHandler handled in "));
    awaitLog("; updated services.json, services.yml, fakedhosts.txt\n");
    assertThat(conf.nodes("p", "web")).containsExactly("node1", "node2");
    other.leave();
    awaitLog("member-leave node2 (1 member): ConsumerHandler handled in ");
    Waiting.until(
        "the files without it", () -> assertThat(conf.nodes("p", "web")).containsExactly("node1"));
    assertThat(log()).doesNotContain(" WARN ", " ERROR ");
  }

  @Test
  @Tag("smoke")
  void runsTheUserEventOfAJar() throws IOException {
    Files.createDirectories(conf.folder());
    node().event("deploy", "v12 of: everything");
    awaitLog("user event deploy: Web handled in ");
    assertThat(conf.text("deployed")).startsWith("v12 of: everything at node1 of ");
    assertThat(log()).contains("INFO  event: Web: deploying v12 of: everything\n");
    assertThat(log()).contains("INFO  event: printed: registering\n");
  }

  @Test
  void reportsAFailureInTheLogAndToTheAgent() {
    node().event("fail", "");
    awaitLog("WARN  event: user event fail: Web failed after ");
    assertThat(log()).contains("IllegalStateException: no\\nroom\n");
    node().awaitLog("exit status 1");
  }

  @Test
  void logsUnhandledEvents() {
    node().event("unknown", "");
    awaitLog(
        "INFO  event: user event unknown: event not handled by Web, ConsumerHandler, ConfigHandler\n");
  }

  @ParameterizedTest
  @CsvSource({
    "load, node7, 0.42 for node7",
    "noisy, '', quiet",
    "logs, '', logged",
    "threads, '', left behind",
    "broken, '', error: broken failed on node1; see the log on that node",
    "slow, '', error: slow failed on node1; see the log on that node",
    "stubborn, '', error: stubborn failed on node1; see the log on that node",
    "wordy, '', error: the response of 2000 bytes exceeds Serf's limit of 970"
  })
  @Tag("smoke")
  void respondsToAQueryWithOnlyTheReturnValue(String query, String payload, String answer)
      throws IOException {
    // Only for this query: on a slow machine the others could time out too.
    if (query.equals("slow") || query.equals("stubborn")) {
      install("--handler-timeout=1s");
    }
    PackagedProgram asking = ask(query, payload);
    Waiting.until(
        "the answer",
        () -> assertThat(asking.out()).contains("Response from 'node1': " + answer + "\n"));
    awaitLog("query " + query + ": Web ");
    switch (query) {
      case "noisy" ->
          assertThat(log()).contains("IllegalStateException: printed\n").hasSizeLessThan(100_000);
      case "logs" -> assertThat(log()).contains("by System.Logger\n", "by java.util.logging\n");
      case "threads" -> assertThat(log()).contains("IllegalStateException: in a thread\n");
      case "slow" ->
          assertThat(log()).containsPattern("WARN  event: query slow: Web timed out after [1-9]");
      case "stubborn" -> assertThat(log()).contains("is still running; responded with 57 bytes\n");
      default -> assertThat(log()).doesNotContain(" ERROR ");
    }
  }

  /**
   * The generated files are written first, then the commands run, and the response is sent last.
   */
  @Test
  void respondsWhenTheFilesAndCommandsOfAChangeAreDone() throws IOException {
    Path settings = temp.resolve("settings.yml");
    String yaml =
        """
        config.rules:
          - {match: p/*, run: [sh, -c, "cat DIR/db.env >>DIR/seen"]}
        files.render:
          - {config: p/db, path: DIR/db.env, reload: [sh, -c, "cat DIR/db.env >>DIR/reloaded; RELOAD"]}
        """
            .replace("DIR", temp.toString());
    Files.writeString(settings, yaml.replace("RELOAD", "true"));
    install("--config=" + settings);
    String message = "'{\"p\":\"p\",\"k\":\"db\",\"v\":%d,\"c\":{\"port\":%1$d},\"e\":true}'";
    PackagedProgram asking = ask("config_updated", message.formatted(1));
    Waiting.until(
        "the answer", () -> assertThat(asking.out()).contains("Response from 'node1': ok\n"));
    assertThat(temp.resolve("reloaded")).hasContent("port=1");
    assertThat(temp.resolve("seen")).hasContent("port=1");

    Files.writeString(settings, yaml.replace("RELOAD", "exit 3"));
    PackagedProgram again = ask("config_updated", message.formatted(2));
    Waiting.until("the answer", () -> assertThat(again.out()).contains("pending: "));
    assertThat(temp.resolve("db.env")).hasContent("port=2");
  }

  @Test
  void respondsWhetherAServiceIsInRotation() {
    PackagedProgram asking =
        ask("service_use", "'{\"node\":\"node1\",\"services\":[],\"use\":false}'");
    Waiting.until(
        "the answer",
        () ->
            assertThat(asking.out())
                .contains("Response from 'node1': not yet: p/web:80 is still in rotation\n"));
    assertThat(conf.nodes("p", "web")).containsExactly("node1");
  }

  @Test
  void respondsWithTheFailedMembers() {
    PackagedProgram asking = ask("members_failed", "");
    Waiting.until(
        "the answer",
        () ->
            assertThat(asking.out())
                .contains("Response from 'node1': {\"failed\":[],\"more\":false}\n"));
  }

  /** Only the daemon knows why services are down, and the query does not concern user handlers. */
  @Test
  void ignoresTheQueryForReasons() throws IOException {
    PackagedProgram asking = ask("services_down", "");
    // Serf runs one event handler at a time.
    PackagedProgram next = ask("load", "x");
    Waiting.until("the next answer", () -> assertThat(next.out()).contains("0.42 for x"));
    assertThat(asking.out()).doesNotContain("Response");
    assertThat(log()).doesNotContain("services_down");
  }

  @Test
  void sendsNoResponseToAnUnknownQuery() {
    PackagedProgram asking = ask("unknown", "");
    awaitLog("query unknown: event not handled by Web, ConsumerHandler, ConfigHandler\n");
    // Once the next query has a response, a late response to this one would have arrived.
    PackagedProgram next = ask("load", "x");
    Waiting.until("the next answer", () -> assertThat(next.out()).contains("0.42 for x"));
    assertThat(asking.out()).doesNotContain("Response");
  }

  @Test
  void sendsTheLongestPossibleResponse() throws IOException {
    // The limit is computed; here Serf confirms it.
    Path fitting =
        new UserJar(shared)
            .with(
                "Fit",
                """
                import io.github.serfhandler.client.Payload;
                import io.github.serfhandler.handler.*;
                public class Fit extends SerfHandler implements HandlerProvider {
                  public Fit() {
                    onQuery("fit", q -> Payload.ofText("x".repeat(Integer.parseInt(q.payload().text()))));
                  }
                  @Override public void register(SerfHandlerProxy proxy) {
                    proxy.register("web", this);
                  }
                }
                """)
            .naming("Fit")
            .build(shared.resolve("fit.jar"));
    install("--handlers=" + fitting);
    PackagedProgram asking = ask("fit", "970");
    Waiting.until(
        "the longest answer",
        () -> assertThat(asking.out()).contains("Response from 'node1': " + "x".repeat(970)));
  }

  @Test
  void sendsNoResponseWithInvalidSettings() throws IOException {
    install("--handler-timeout=soon");
    PackagedProgram asking = ask("load", "x");
    node().awaitLog("exit status 2");
    install();
    PackagedProgram next = ask("load", "y");
    Waiting.until("the next answer", () -> assertThat(next.out()).contains("0.42 for y"));
    assertThat(asking.out()).doesNotContain("Response");
  }
}
