package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import io.github.serfhandler.testkit.Records;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests how long-running commands handle SIGHUP. */
@Timeout(600)
class ReloadIT {
  private static final String RELOADED = "settings reloaded (SIGHUP); ";
  private static final String REFUSED =
      "settings not reloaded, the previous settings stay in effect: ";

  private static final String DEFERRED =
      "waiting for running handlers and reloads before applying the new settings";

  @RegisterExtension final Programs programs = new Programs();

  @TempDir Path temp;

  private final FakeAgent agent =
      FakeAgent.start()
          .members(
              FakeMember.named("fake")
                  .withTag("products", "p")
                  .withTag("svc", "p/web:80,q/web:81,r/web:82"));
  private ConfDir conf = new ConfDir(Path.of(""));
  private Path file = Path.of("");

  @BeforeEach
  void prepare() {
    conf = new ConfDir(temp.resolve("conf"));
    file = temp.resolve("settings.yml");
  }

  @AfterEach
  void stop() {
    agent.close();
  }

  /** Writes the settings file. */
  private void settings(String yaml) throws IOException {
    Files.writeString(file, "conf_dir: " + conf.folder() + "\n" + yaml);
  }

  private PackagedProgram start(String... command) {
    String[] args = List.of(command).toArray(new String[command.length + 2]);
    args[command.length] = "--rpc-addr=" + agent.rpcAddr();
    args[command.length + 1] = "--config=" + file;
    return programs.start(args);
  }

  private static void awaitLogged(PackagedProgram program, String text, int times) {
    Waiting.until(
        times + " times " + text,
        () -> assertThat(program.err().lines().filter(line -> line.contains(text))).hasSize(times));
  }

  @Test
  void reportsFormerNamesOnceAtTheStartOfTheDaemon() throws IOException {
    settings("products: p\netcd.lock: on\n");
    String[] options = {"--rpc-addr=" + agent.rpcAddr(), "--config=" + file};
    Consumer<ProcessBuilder> old =
        child -> child.environment().put("SERF_HANDLER_FILES", "env=" + temp.resolve("p.env"));
    String names =
        "SERF_HANDLER_FILES (now SERF_HANDLER_FILES_RENDER), etcd.lock (no longer needed)";
    PackagedProgram program = programs.start(old, "agent", options[0], options[1]);
    Waiting.until("the file", () -> assertThat(temp.resolve("p.env")).exists());
    program.signal("HUP").awaitErr(RELOADED + "none changed");
    awaitLogged(program, names, 1);
    assertThat(programs.run(old, "members", options[0], options[1]).err()).isEmpty();
  }

  @Test
  void appliesTheChangedSettingsFile() throws IOException {
    for (String command : List.of("agent", "render")) {
      settings("products: p\n");
      PackagedProgram program = start(command);
      conf.awaitNodes("p", "web", "fake");
      settings("# a comment\nproducts: q\n");
      program.signal("HUP").awaitErr(RELOADED + "changed: products\n");
      conf.awaitNodes("q", "web", "fake");
      assertThat(conf.nodes("p", "web")).isEmpty();
      ConfDir other = new ConfDir(temp.resolve(command));
      Files.writeString(file, "conf_dir: " + other.folder() + "\nproducts: r\n");
      program.signal("HUP").awaitErr(RELOADED + "changed: conf_dir, products\n");
      other.awaitNodes("r", "web", "fake");
      program.signal("HUP").awaitErr(RELOADED + "none changed\n");
      assertThat(program.terminate()).isZero();
      assertThat(program.logged("WARN")).isEmpty();
    }
    assertThat(agent.requests("stream")).as("one stream, of agent").hasSize(1);
  }

  @Test
  void keepsTheOldSettingsIfTheNewOnesCannotBeUsed() throws IOException {
    settings("products: p\n");
    PackagedProgram program = start("agent");
    conf.awaitNodes("p", "web", "fake");
    Path broken = Files.writeString(temp.resolve("broken"), "{% for %}");
    List<String> faults =
        List.of(
            "products: [q\n",
            "products: q\nproduct: q\nrpc: {adr: x}\n",
            "products: q\nhandlers: {jars: /none/my.jar}\n",
            "products: q\nrpc: {auth_file: /none/key}\n",
            "products: q\napi.listen: 127.0.0.1:1\ndns.listen: 127.0.0.1:1\n",
            "products: q\nservices: " + IntStream.range(1, 1502).mapToObj(i -> "web:" + i).toList(),
            "products: q\nfiles.render: ['template=" + broken + ":" + temp + "/out']\n");
    for (int i = 0; i < faults.size(); i++) {
      settings(faults.get(i));
      program.signal("HUP");
      awaitLogged(program, REFUSED, i + 1);
    }
    Files.writeString(file, "products: q\nconf_dir: " + broken + "/conf\n");
    program.signal("HUP").awaitErr("conf_dir: cannot write to " + broken + "; ");
    Files.writeString(file, "");
    program.signal("HUP");
    awaitLogged(program, REFUSED + file + ": is empty or missing", 1);
    // An error that only appears when the new settings are applied.
    try (ServerSocket taken = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      String listen = "127.0.0.1:" + taken.getLocalPort();
      settings("products: q\npeer: {listen: '" + listen + "', secret: 0123456789abcdef}\n");
      program.signal("HUP").awaitErr("the previous settings are in effect again\n");
    }
    assertThat(program.logged("ERROR")).hasSize(faults.size() + 3);
    conf.awaitNodes("p", "web", "fake");
    settings("products: q\n");
    program.signal("HUP").awaitErr(RELOADED + "changed: products\n");
    conf.awaitNodes("q", "web", "fake");
    assertThat(program.err()).doesNotContain("0123456789abcdef").doesNotContain("\tat ");
  }

  @Test
  void readsTheNewKeyOfTheAgent() throws IOException {
    Path key = Files.writeString(temp.resolve("key"), "first");
    settings("rpc.auth_file: " + key + "\n");
    agent.authKey("first");
    PackagedProgram program = start("agent");
    conf.awaitNodes("p", "web", "fake");
    Files.writeString(key, "wrong");
    program.signal("HUP").awaitErr(REFUSED);
    agent.stop();
    agent.authKey("second");
    agent.restart();
    conf.awaitStatus("state", "agent-away");
    Files.writeString(key, "second");
    // The daemon may have found the new key by itself a moment earlier.
    program.signal("HUP").awaitErr("; changed: rpc.auth\n");
    conf.awaitStatus("state", "following");
    Waiting.until(
        "an event stream",
        () -> assertThat(agent.push(Records.user(1, "dream", new byte[0]))).isEqualTo(1));
    program.awaitErr("user event dream");
    assertThat(program.err()).doesNotContain("second");
  }

  /** Operators do not reload serf-handler after they change Serf's key and restart Serf. */
  @Test
  void takesTheNewKeyOfTheAgentByItself() throws IOException {
    Path key = Files.writeString(temp.resolve("key"), "first");
    settings("rpc.auth_file: " + key + "\n");
    agent.authKey("first");
    PackagedProgram program = start("agent");
    conf.awaitNodes("p", "web", "fake");
    Files.writeString(key, "second");
    agent.stop();
    agent.authKey("second");
    agent.restart();
    program.awaitErr("settings reloaded (the RPC key has changed); changed: rpc.auth\n");
    conf.awaitStatus("state", "following");
  }

  @Test
  void waitsForRunningHandlersAndLosesNoEvent() throws IOException {
    Path out = temp.resolve("out");
    Path go = temp.resolve("go");
    settings(script("while [ ! -e " + go + " ]; do sleep 0.05; done; echo old $(cat) >>" + out));
    PackagedProgram program = start("agent");
    agent.awaitStream("stream");
    int pushed = agent.push(user(1)) + agent.push(user(2));
    awaitRunning(program);
    settings(script("echo new $(cat) >>" + out));
    program.signal("HUP").awaitErr(DEFERRED);
    pushed += agent.push(user(3));
    program.signal("HUP").signal("HUP");
    // A query from another node must not wait for this node's script.
    pushed += agent.push(Records.query(1, 1, "members_failed", new byte[0]));
    assertThat(agent.awaitRequest("respond", 1).field("ID")).isEqualTo(1L);
    assertThat(out).doesNotExist();
    Files.createFile(go);
    Waiting.until("all events", () -> assertThat(out).content().isEqualTo("old 1\nold 2\nnew 3\n"));
    assertThat(pushed).isEqualTo(4);
    awaitLogged(program, RELOADED + "none changed", 1);
    assertThat(agent.requests("stream")).hasSize(1);
  }

  @Test
  void reloadsWhileTheAgentIsDown() throws IOException {
    agent.stop();
    settings("products: p\n");
    PackagedProgram program = start("agent");
    program.awaitErr("retrying");
    settings("products: q\n");
    program.signal("HUP").awaitErr(RELOADED + "changed: products\n");
    agent.restart();
    conf.awaitNodes("q", "web", "fake");
  }

  @Test
  void watchesASourceWithTheNewSettings() throws IOException {
    settings("");
    PackagedProgram program =
        start("watch", "dir", Files.createDirectory(temp.resolve("dir")).toString());
    conf.awaitStatus("state", "following");
    settings("watch.deletes: on\n");
    program.signal("HUP").awaitErr(RELOADED + "changed: watch.deletes\n");
    assertThat(program.terminate()).isZero();
  }

  @Test
  void waitsForTheRunningReloadOfAFile() throws IOException {
    Path out = temp.resolve("out");
    Path go = temp.resolve("go");
    settings(
        "files.render:\n  - {format: json, path: %s, reload: [sh, -c, \"%s\"]}\n"
            .formatted(
                temp.resolve("web.json"),
                "echo begin >>%1$s; while [ ! -e %2$s ]; do sleep 0.05; done; echo end >>%1$s"
                    .formatted(out, go)));
    PackagedProgram program = start("agent");
    Waiting.until("the reload", () -> assertThat(out).hasContent("begin"));
    program.signal("HUP").awaitErr(DEFERRED);
    Files.createFile(go);
    program.awaitErr(RELOADED + "none changed\n");
    assertThat(out).hasContent("begin\nend");
  }

  @Test
  void handlesEventsWhileItWaitsForTheCommandOfARule() throws IOException {
    Path out = temp.resolve("out");
    Path go = temp.resolve("go");
    settings(
        """
        config:
          rules:
            - match: p/db
              quiet: 10ms
              timeout: 1m
              run: [sh, -c, "echo begin >>%1$s; while [ ! -e %2$s ]; do sleep 0.05; done"]
        """
                .formatted(out, go)
            + script("cat >>" + out));
    PackagedProgram program = start("agent");
    agent.awaitStream("stream");
    byte[] update =
        "{\"p\":\"p\",\"k\":\"db\",\"v\":1,\"c\":{}}".getBytes(StandardCharsets.US_ASCII);
    assertThat(agent.push(Records.user(1, "config_updated", update))).isEqualTo(1);
    Waiting.until("the command", () -> assertThat(out).hasContent("begin"));
    program.signal("HUP").awaitErr(DEFERRED);
    assertThat(agent.push(user(2))).isEqualTo(1);
    Waiting.until("the event", () -> assertThat(out).hasContent("begin\n2"));
    Files.createFile(go);
    program.awaitErr(RELOADED + "none changed\n");
  }

  @Test
  void waitsForRunningHandlersIfStoppedDuringAReload() throws IOException {
    Path go = temp.resolve("go");
    settings(script("while [ ! -e " + go + " ]; do sleep 0.05; done"));
    PackagedProgram program = start("agent");
    agent.awaitStream("stream");
    assertThat(agent.push(user(1))).isEqualTo(1);
    awaitRunning(program);
    program.signal("HUP").awaitErr(DEFERRED);
    program.signal("TERM").awaitErr("waiting up to 60 s for running handlers");
    Files.createFile(go);
    assertThat(program.status()).isZero();
    assertThat(program.err()).doesNotContain(RELOADED).endsWith("stopped; files are kept\n");
  }

  @Test
  void warnsIfNohupDisablesTheReload() throws IOException {
    settings("products: p\n");
    PackagedProgram program =
        programs.start(
            child -> child.command().add(0, "nohup"),
            "agent",
            "--rpc-addr=" + agent.rpcAddr(),
            "--config=" + file);
    program.awaitErr("SIGHUP is ignored, so it cannot reload the settings: ");
    conf.awaitNodes("p", "web", "fake");
    assertThat(program.signal("HUP").terminate()).isZero();
    assertThat(program.logged("WARN")).hasSize(1);
  }

  @Test
  void stopsWhenItsTerminalIsClosed() throws IOException {
    settings("products: p\n");
    String command = String.join(" ", Programs.command("agent", "--config=" + file));
    PackagedProgram terminal =
        programs.start(child ->
            child.command(
                "script", "-qfc", command + " --rpc-addr=" + agent.rpcAddr(), "/dev/null"));
    conf.awaitNodes("p", "web", "fake");
    ProcessHandle program =
        terminal
            .process()
            .descendants()
            .filter(child -> child.info().command().orElse("").endsWith("/java"))
            .findAny()
            .orElseThrow();
    settings("products: q\n");
    hangUp(program);
    conf.awaitNodes("q", "web", "fake");
    assertThat(terminal.process().destroyForcibly().onExit()).isNotNull();
    Waiting.until("its end", () -> assertThat(program.isAlive()).isFalse());
    conf.awaitStatus("state", "stopped");
  }

  private void hangUp(ProcessHandle program) {
    assertThat(programs.shell(temp, "kill -HUP " + program.pid()).status()).isZero();
  }

  private static String script(String script) {
    return "handlers:\n  scripts:\n    - {on: 'user:deploy', run: \"" + script + "\"}\n";
  }

  private static Map<String, @Nullable Object> user(int number) {
    byte[] payload = String.valueOf(number).getBytes(StandardCharsets.US_ASCII);
    return Records.user(number, "deploy", payload);
  }

  private void awaitRunning(PackagedProgram program) {
    Waiting.until("a script", () -> assertThat(program.process().children().count()).isPositive());
  }
}
