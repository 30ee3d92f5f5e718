package io.github.serfhandler.run;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.files.FileAccess;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.FileTransaction;
import io.github.serfhandler.files.StagedFile;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.files.managed.Progress;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Scheduler;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the supervisor with real programs and with the files that the daemon would maintain. */
@Timeout(300)
class SupervisorIT {
  private static final String WAIT = "while :; do sleep 0.1; done";

  @TempDir Path folder;

  private final List<String> log = new CopyOnWriteArrayList<>();
  private final FileStore store = new FileStore(Clock.systemUTC(), line -> {});
  private final ExecutorService thread = Executors.newSingleThreadExecutor();
  private @Nullable Child child;

  @AfterEach
  void end() throws InterruptedException {
    if (child != null) {
      child.received("TERM");
      child.stop();
    }
    thread.shutdown();
  }

  private void publish(String key, int version, String content) {
    Update update = Update.of(new Key("shop", key), version, JsonValue.parse(content).asObject());
    var unused = store.write(update.key().file(folder), update.fileBytes());
  }

  private Future<Integer> start(String script, Optional<String> signal, String... keys)
      throws IOException, InterruptedException {
    return start(List.of("sh", "-c", "cd " + folder + "; " + script), signal, keys);
  }

  private Future<Integer> start(List<String> argv, Optional<String> signal, String... keys)
      throws IOException, InterruptedException {
    child = new Child(new CommandLine(argv), Duration.ofMillis(300), log::add);
    Supervisor.Options options =
        new Supervisor.Options(
            Stream.of(keys).map(key -> new Key("shop", key)).toList(),
            Optional.empty(),
            signal,
            Duration.ZERO,
            false);
    return thread.submit(new Supervisor(folder, store, child, options, log::add)::run);
  }

  private void awaitOut(String... lines) {
    await()
        .untilAsserted(() ->
            assertThat(folder.resolve("out"))
                .exists()
                .usingCharset(UTF_8)
                .hasContent(String.join("\n", lines)));
  }

  private void awaitLog(String text) {
    await().untilAsserted(() -> assertThat(log).anyMatch(line -> line.contains(text)));
  }

  @Test
  void waitsForItsKeysAndPassesOnValuesAndStatus() throws Exception {
    Files.writeString(
        folder.resolve("services.json"),
        "{\"shop\":{\"db\":[{\"addr\":\"::1\",\"name\":\"n\",\"port\":5432}]}}");
    publish(
        "app",
        1,
        "{\"a-b\":\"it's \\u00fc \\\\n\\n$x\",\"1st\":[1],\"pool\":{\"max\":5},\"HOME\":\"h\"}");
    Future<Integer> run =
        start(
            "printf '%s\\n' \"$a_b\" $_1st_0 $pool_max $HOME $SVC_SHOP__DB >out; exit 3",
            Optional.empty(), "app", "site");
    awaitLog("waiting to start sh: key shop/site was not found");
    publish("site", 1, "{\"pool\":{\"max\":50}}");

    assertThat(run.get()).isEqualTo(3);
    awaitOut("it's \u00fc \\n", "$x", "1", "50", "h", "[::1]:5432");
  }

  @Test
  void leavesNoProcessBehindAndKeepsTheProgramIfValuesCannotBeUsed() throws Exception {
    publish("app", 1, "{\"a\":1}");
    Future<Integer> run =
        start(
            "(trap '' TERM; echo $a >>out; " + WAIT + ") & echo $! >worker$a; wait",
            Optional.empty(),
            "app");
    awaitOut("1");

    publish("app", 2, "{\"a\":\"" + "secret".repeat(30_000) + "\"}");
    awaitLog(
        "keeps running with its previous values: cannot start sh: the variable a would have 180002 bytes, and Linux allows 131071");
    publish("app", 3, "{\"a-b\":\"secret\",\"a\":{\"b\":2}}");
    awaitLog("a_b");
    publish("app", 4, "{\"a\":\"secret\\u0000\"}");
    awaitLog("contains a NUL");
    publish("app", 5, "{\"" + "n".repeat(100_000) + "\":[" + "0,".repeat(100_000) + "0]}");
    awaitLog("would need more than 8 MiB");
    publish("app", 6, "{\"a\":2}");
    awaitOut("1", "2");
    assertThat(isRunning("worker1")).isFalse();
    awaitLog("sending SIGKILL");

    await().until(() -> folder.resolve("worker2").toFile().length() > 0);
    Objects.requireNonNull(child).received("TERM");
    assertThat(run.get()).isEqualTo(143);
    assertThat(isRunning("worker2")).isFalse();
    assertThat(log).noneMatch(line -> line.contains("secret"));
  }

  @ParameterizedTest
  @CsvSource({
    "removed, there is no such file",
    "not executable, has no permission to execute",
    "without interpreter, needs /no/such/shell"
  })
  void keepsTheProgramWhileItsFileCannotBeStarted(String fault, String reason) throws Exception {
    Path app = folder.resolve("app");
    String script = "#!/bin/sh\ncd " + folder + "; echo $$ >pid; echo $a >>out; " + WAIT + "\n";
    install(app, script);
    publish("app", 1, "{\"a\":1}");
    var unused = start(List.of(app.toString()), Optional.empty(), "app");
    awaitOut("1");

    switch (fault) {
      case "removed" -> Files.delete(app);
      case "not executable" -> assertThat(app.toFile().setExecutable(false, false)).isTrue();
      default -> install(app, "#!/no/such/shell\n");
    }
    publish("app", 2, "{\"a\":2}");
    await().untilAsserted(() -> assertThat(report()).contains(reason, "\"failure\":true"));
    assertThat(isRunning("pid")).isTrue();

    install(app, script);
    awaitOut("1", "2");
    await().untilAsserted(() -> assertThat(report()).contains("\"failure\":false"));
  }

  /**
   * Returns the report that the daemon reads for its status. The file is read directly, because its
   * lock cannot be tested from this process.
   */
  private String report() throws IOException {
    try (Stream<Path> files = Files.list(folder.resolve(StateFile.FOLDER).resolve(Report.FOLDER))) {
      return Files.readString(files.findFirst().orElseThrow());
    }
  }

  private void install(Path file, String script) throws IOException {
    Path next = Files.writeString(folder.resolve("next"), script);
    assertThat(next.toFile().setExecutable(true)).isTrue();
    Files.move(next, file, StandardCopyOption.ATOMIC_MOVE);
  }

  private boolean isRunning(String pidFile) throws IOException {
    long pid = Long.parseLong(Files.readString(folder.resolve(pidFile)).strip());
    return ProcessHandle.of(pid).flatMap(one -> one.info().command()).isPresent();
  }

  @Test
  void sendsASignalInsteadOfARestart() throws Exception {
    publish("app", 1, "{\"a\":1}");
    Future<Integer> run =
        start(
            "trap 'echo hup $a >>out' HUP; trap 'exit 0' INT TERM; echo up >>out; " + WAIT,
            Optional.of("HUP"),
            "app");
    awaitOut("up");
    publish("app", 2, "{\"a\":\"" + "longer than a variable".repeat(10_000) + "\"}");
    awaitOut("up", "hup 1");
    Objects.requireNonNull(child).received("TERM");
    assertThat(run.get()).isZero();
  }

  @Test
  void endsWithAProgramThatFailsAfterAChangeAndLeavesTheReason() throws Exception {
    SupervisedPrograms agent =
        new SupervisedPrograms(Scheduler.SYSTEM, folder, store, System.getLogger("test"));
    publish("app", 1, "{\"a\":0}");
    Future<Integer> run =
        start("[ $a = 0 ] || exit $a; echo up >out; " + WAIT, Optional.empty(), "app");
    awaitOut("up");
    publish("app", 2, "{\"a\":7}");

    assertThat(run.get()).isEqualTo(7);
    assertThat(agent.progress("shop/app")).isEqualTo(Progress.failed("sh exited with status 7"));
    assertThat(agent.problems())
        .singleElement()
        .returns(ProblemCode.PROGRAM_OUTDATED, Problem::code)
        .asString()
        .contains("sh is not running with the newest shop/app", "status 7");
    publish("app", 3, "{\"a\":0}");
    await().untilAsserted(() -> assertThat(agent.progress("shop/app")).isEqualTo(Progress.DONE));
    assertThat(agent.problems()).isEmpty();
  }

  @Test
  void restartsOnceForKeysThatChangeTogether() throws Exception {
    publish("app", 1, "{\"a\":1}");
    publish("site", 1, "{\"b\":1}");
    var unused = start("echo $a$b >>out; " + WAIT, Optional.empty(), "app", "site");
    awaitOut("11");
    // The writer crashes after its first rename.
    FileTransaction set = new FileTransaction(store, folder);
    for (String key : List.of("app", "site")) {
      JsonObject content = JsonObject.builder().put(key.equals("app") ? "a" : "b", 2).build();
      Update update = Update.of(new Key("shop", key), 2, content);
      set.write(
          update.key().file(folder),
          ByteBuffer.wrap(update.fileBytes()),
          new StagedFile.Options(FileAccess.AS_IT_IS, false, false, false));
    }
    set.commit();
    publish("app", 2, "{\"a\":2}");
    awaitOut("11", "22");
  }
}
