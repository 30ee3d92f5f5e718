package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests files with checks and reloads with {@code agent}, {@code render} and {@code event}. */
@Timeout(600)
class KeptFilesIT {
  private static final String ONE_CHECKED =
      "- format: template\n  template: FOLDER/in.peb\n  path: FOLDER/out.txt\n  wait: 10ms\n"
          + RenderFolder.CHECKED;

  @RegisterExtension static final SerfCluster SERF = SerfCluster.create();

  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path temp;

  private static List<SerfNode> nodes = List.of();
  private final SerfNode node = nodes.get(0);
  private RenderFolder folder = new RenderFolder(Path.of(""));

  @BeforeAll
  static void startAgent() {
    nodes = List.of(SERF.start(SerfOptions.named("node1").withTag("products", "p")));
  }

  @BeforeEach
  void offerOneService() {
    node.setTag("svc", "p/web:80");
    folder = RenderFolder.of(temp, ONE_CHECKED);
    folder.write("in.peb", "{% for s in services() %}{{ s }} {% endfor %}\n");
  }

  private PackagedProgram start(String command) {
    return programs.start(folder.options(command, node.rpcAddr()));
  }

  private void awaitText(String name, String text) {
    Waiting.until(name, () -> assertThat(folder.text(name)).isEqualTo(text));
  }

  private void awaitStanding(String... texts) {
    Waiting.until(
        "files.json",
        () -> assertThat(folder.conf().text(".serf-handler/files.json")).contains(texts));
  }

  private void awaitReloads(int count) {
    Waiting.until(count + " reloads", () -> assertThat(folder.reloads()).isEqualTo(count));
  }

  @ParameterizedTest
  @ValueSource(strings = {"agent", "render"})
  void updatesAFileUntilItIsStopped(String command) {
    PackagedProgram program = start(command);
    awaitText("out.txt", "p/web \n");
    awaitReloads(1);
    node.setTag("svc", "p/web:80,p/db:81");
    awaitText("out.txt", "p/db p/web \n");
    awaitReloads(2);
    // The file does not contain ports.
    node.setTag("svc", "p/web:90,p/db:81");
    node.setTag("svc", "p/db:81");
    awaitText("out.txt", "p/db \n");
    awaitReloads(3);
    // An edited file is restored.
    folder.write("out.txt", "mine\n");
    awaitText("out.txt", "p/db \n");
    awaitReloads(4);
    awaitStanding("\"state\": \"current\"", "\"reloadPending\": false", "\"reloads\": 4,");
    assertThat(program.terminate()).isZero();
    assertThat(program.err()).endsWith("stopped; files are kept\n");
    assertThat(program.logged("WARN")).isEmpty();
    assertThat(program.logged("ERROR")).isEmpty();
    assertThat(folder.text("out.txt")).isEqualTo("p/db \n");
    assertThat(folder.checks()).isEqualTo(4);
    assertThat(folder.reloads()).isEqualTo(4);
  }

  @Test
  void reportsAFailedCheckAndRecovers() {
    PackagedProgram agent = start("agent");
    awaitText("out.txt", "p/web \n");
    awaitReloads(1);
    node.setTag("svc", "p/bad:80");
    agent.awaitErr(
        "the check command rejected " + folder.file("out.txt") + ", the old file is kept: /bin/sh");
    agent.awaitErr("status 3: it is bad (retrying)");
    awaitStanding("\"state\": \"rejected\"", "status 3");
    assertThat(folder.text("out.txt")).isEqualTo("p/web \n");
    node.setTag("svc", "p/good:80");
    awaitText("out.txt", "p/good \n");
    awaitReloads(2);
    agent.awaitErr(folder.file("out.txt") + " is up to date again");
    awaitStanding("\"state\": \"current\"", "\"reason\": \"\"", "\"reloads\": 2,");
    assertThat(agent.logged("ERROR")).hasSize(1);
    assertThat(agent.terminate()).isZero();
  }

  @Test
  void reportsAFailedReloadAndRetries() {
    folder.write("broken", "");
    PackagedProgram agent = start("agent");
    agent.awaitErr("the reload command for out.txt failed: /bin/sh");
    agent.awaitErr(": out of order (retrying)");
    awaitStanding(
        "\"reloadPending\": true", "\"problem\": \"the reload command for out.txt failed");
    assertThat(agent.terminate()).isZero();
    assertThat(agent.err())
        .contains("the reload of out.txt is pending and will run soon, or at the next start");
    assertThat(folder.file("broken").toFile().delete()).isTrue();
    PackagedProgram next = start("render");
    awaitReloads(1);
    awaitStanding("\"reloadPending\": false", "\"problem\": \"\"");
    assertThat(next.terminate()).isZero();
    assertThat(folder.checks()).isEqualTo(1);
  }

  /** Has its own Serf agent, because one with a script can crash when a daemon disconnects. */
  @Test
  void updatesTheFileThroughTheEventCommand() throws Exception {
    Path run = temp.resolve("run");
    SerfNode node =
        SERF.start(
            SerfOptions.named("scripted")
                .withTag("products", "p")
                .withTag("svc", "p/web:80")
                .withEventHandler("/bin/sh -c '[ ! -f \"$0\" ] || . \"$0\"' " + run));
    StringBuilder script = new StringBuilder("unset JAVA_TOOL_OPTIONS JDK_JAVA_OPTIONS\nexec");
    for (String part : Programs.command(folder.options("event", node.rpcAddr()))) {
      script.append(" '").append(part).append('\'');
    }
    Path next = Files.writeString(temp.resolve("next"), script.append('\n'));
    Path unused = Files.move(next, run);
    // Serf reports changes about a second later, so earlier ones may be included.
    node.setTag("test", temp.getFileName().toString());
    awaitText("out.txt", "p/web \n");
    awaitReloads(1);
    SerfNode other =
        SERF.start(SerfOptions.named("node2").withTag("products", "p").withTag("svc", "p/new:81"));
    try {
      other.join(node);
      awaitText("out.txt", "p/new p/web \n");
      awaitReloads(2);
    } finally {
      other.leave();
    }
    awaitText("out.txt", "p/web \n");
    awaitReloads(3);
    Waiting.until(
        "the log",
        () ->
            assertThat(folder.conf().text(".serf-handler/event.log"))
                .matches("(?s)(.*out\\.txt){3}.*"));
    // The agent would outlive the test, and its event handler writes to the temporary directory.
    node.kill();
  }

  @Test
  void rejectsABrokenTemplateAtTheStart() {
    folder.write("in.peb", "fine\n{{ broken\n");
    PackagedProgram program = start("render");
    assertThat(program.status()).as(program.toString()).isEqualTo(2);
    assertThat(program.out()).isEmpty();
    assertThat(program.err()).hasLineCount(1).contains(folder.file("in.peb").toString(), "line ");
    assertThat(folder.conf().folder()).doesNotExist();
  }

  /**
   * The template may belong to a single application, whereas the whole machine depends on service
   * discovery.
   */
  @Test
  void theAgentGoesOnWithoutABrokenTemplate() {
    folder.write("in.peb", "fine\n{{ broken\n");
    PackagedProgram program = start("agent");
    program.awaitErr(folder.file("in.peb") + ": line ");
    folder.write("in.peb", "{{ services()[0] }} fixed\n");
    awaitText("out.txt", "p/web fixed\n");
    assertThat(program.terminate()).isZero();
  }

  @Test
  void keepsTheOldFileWhileATemplateIsBroken() {
    PackagedProgram program = start("render");
    awaitText("out.txt", "p/web \n");
    awaitReloads(1);
    folder.write("in.peb", "{{ broken\n");
    program.awaitErr(folder.file("in.peb") + ": line ");
    awaitStanding("\"state\": \"failed\"");
    assertThat(folder.text("out.txt")).isEqualTo("p/web \n");
    folder.write("in.peb", "{{ services()[0] }} fixed\n");
    awaitText("out.txt", "p/web fixed\n");
    awaitReloads(2);
    assertThat(program.terminate()).isZero();
  }
}
