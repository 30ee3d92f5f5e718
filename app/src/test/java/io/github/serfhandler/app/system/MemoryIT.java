package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateResult;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import io.github.serfhandler.testkit.FreePort;
import java.io.InputStream;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests a cluster that is too large for the heap. */
@Timeout(600)
class MemoryIT {
  /** The maximum number of keys with the launcher's default heap. */
  private static final int KEYS = 10_000;

  /**
   * The only way to override the heap size on the command line. Java prints a notice when it uses
   * this variable.
   */
  private static final Map<String, String> SMALL = Map.of("_JAVA_OPTIONS", "-Xmx10m");

  private static final String REMEDY = "out of memory: .*; set SERF_HANDLER_HEAP=\\d+m .*";

  @RegisterExtension final Programs programs = new Programs();

  @TempDir Path temp;

  private final FakeAgent agent = FakeAgent.start();

  @AfterEach
  void stopAgent() {
    agent.close();
  }

  private PackagedProgram start(String command) {
    ConfDir conf = new ConfDir(temp.resolve("conf"));
    return programs.start(
        builder -> builder.environment().putAll(SMALL),
        command,
        "--rpc-addr=" + agent.rpcAddr(),
        conf.option());
  }

  private static FakeMember[] members(int count) {
    return IntStream.range(0, count)
        .mapToObj(i -> FakeMember.named("node" + i))
        .map(member -> member.withTag("products", "p").withTag("svc", "p/web:80"))
        .toArray(FakeMember[]::new);
  }

  private static void assertFixShown(PackagedProgram program) {
    assertThat(program.status()).as(program.toString()).isEqualTo(1);
    assertThat(program.err().lines().filter(line -> line.startsWith("serf-handler: ")))
        .singleElement()
        .asString()
        .matches("serf-handler: " + REMEDY);
  }

  @Test
  void aSinglePassFailsWithTheFix() {
    agent.members(members(30_000));
    PackagedProgram program = start("members");
    assertFixShown(program);
    assertThat(program.err()).doesNotContain("OutOfMemoryError");
  }

  /** Other threads may run out of memory first; the daemon then logs their errors too. */
  @Test
  void theDaemonExitsCompletely() {
    agent.members(members(3));
    PackagedProgram program = start("agent");
    program.awaitErr("updated services.json");
    agent.members(members(30_000));
    assertFixShown(program);
  }

  @Test
  void theNextDaemonReportsTheExit() throws Exception {
    Path state = Files.createDirectories(temp.resolve("conf/.serf-handler"));
    Files.writeString(
        state.resolve("out-of-memory.json"), Long.toString(System.currentTimeMillis()));
    startDaemon();
    awaitProblem("serf-handler ran out of memory");
  }

  private void startDaemon() {
    agent.members(members(3));
    PackagedProgram unused =
        programs.start(
            "agent", "--rpc-addr=" + agent.rpcAddr(), "--conf-dir=" + temp.resolve("conf"));
  }

  private void awaitProblem(String text) {
    Path problems = temp.resolve("conf/.serf-handler/problems.json");
    Waiting.until(
        text, () -> assertThat(problems).exists().content().contains("out_of_memory", text));
  }

  @Test
  void runKeepsSupervisingAndReportsTheError() throws Exception {
    Path conf = temp.resolve("conf");
    LocalStore store =
        new LocalStore(
            conf,
            new FileStore(Clock.systemUTC(), notice -> {}),
            Clock.systemUTC(),
            1,
            notice -> {});
    publish(store, 1, "1");
    PackagedProgram run =
        programs.start(
            builder -> builder.environment().putAll(SMALL),
            "run",
            "p/app",
            "--services=none",
            "--conf-dir=" + conf,
            "--",
            "sh",
            "-c",
            "echo started with $a >&2; exec sleep 600");
    run.awaitErr("started with 1");
    publish(store, 2, "[" + "[1],".repeat(250_000) + "1]");
    run.awaitErr("keeps running with its previous values: the Java heap is too small");
    publish(store, 3, "3");
    run.awaitErr("started with 3");
    startDaemon();
    awaitProblem("serf-handler run for sh ran out of memory");
  }

  private static void publish(LocalStore store, int version, String value)
      throws InterruptedException {
    JsonObject content = JsonValue.parse("{\"a\":" + value + "}").asObject();
    UpdateResult unused = store.apply(Update.of(new Key("p", "app"), version, content), "test");
  }

  /**
   * Runs with the launcher's default heap and with every feature enabled that keeps state per key.
   */
  @Test
  @Tag("long")
  void anAgentCarriesTheMaximumNumberOfKeys() throws Exception {
    agent.members(members(3));
    ConfDir conf = new ConfDir(temp.resolve("conf"));
    Path followed = Files.createDirectories(temp.resolve("followed/p"));
    String name = "k".repeat(55);
    FileStore files = new FileStore(Clock.systemUTC(), notice -> {});
    UpdateResult unused =
        new LocalStore(conf.folder(), files, Clock.systemUTC(), 1, notice -> {})
            .apply(Update.of(new Key("p", name + 0), 1, JsonObject.EMPTY), "test");
    // Copy the files directly, because the store would sync to disk twice for each key.
    for (int i = 0; i < KEYS; i++) {
      Files.writeString(followed.resolve(name + i + ".json"), "{}");
      if (i > 0) {
        for (String file : List.of("p/%s.json", ".serf-handler/config/p/%s.record")) {
          Path ignored =
              Files.copy(conf.file(file.formatted(name + 0)), conf.file(file.formatted(name + i)));
        }
      }
    }
    int port = FreePort.find();
    PackagedProgram program =
        programs.start(
            "agent",
            "--rpc-addr=" + agent.rpcAddr(),
            conf.option(),
            "--watch-dir=" + followed.getParent(),
            "--api-listen=127.0.0.1:" + port,
            "--api-kv=on");
    program.awaitErr("watching; " + KEYS + " keys");
    URI keys = URI.create("http://127.0.0.1:" + port + "/v1/kv/p/?keys");
    Waiting.until(
        "all keys",
        () -> {
          try (InputStream in = keys.toURL().openStream()) {
            assertThat(JsonValue.parse(in.readAllBytes()).asArray().elements()).hasSize(KEYS);
          }
        });
    assertThat(program.isRunning()).isTrue();
    assertThat(program.err()).doesNotContain("heap space");
  }
}
