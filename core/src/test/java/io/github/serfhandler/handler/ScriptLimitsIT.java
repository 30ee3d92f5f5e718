package io.github.serfhandler.handler;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.client.EventFilter;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.SerfEvent;
import io.github.serfhandler.exec.ProgramRunner;
import io.github.serfhandler.handler.HandlerCall.Outcome;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests scripts that hang, print endlessly or leave processes behind. Each test ends because a
 * limit is enforced, and none depends on speed.
 */
@Timeout(value = 120, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class ScriptLimitsIT {
  private static final Duration LONG = Duration.ofSeconds(60);

  /**
   * Prints more than a pipe can hold, so that the script ends only after its output is read.
   * Otherwise the JDK closes the pipe first.
   */
  private static final String UNTIL_READ = "head -c 200000 /dev/zero | tr '\\0' x; ";

  @TempDir Path folder;
  private final StubNode node = StubNode.withTags(Map.of("role", "web"));

  /** Kills the processes that scripts of these tests left running. Their ids are in a file. */
  @AfterEach
  void endWhatIsLeft() throws IOException {
    try (Stream<Path> pids = Files.list(folder).filter(f -> f.toString().endsWith(".pid"))) {
      pids.forEach(file -> process(file).ifPresent(ProcessHandle::destroyForcibly));
    }
  }

  @Test
  void killsTheProcessTreeWhenInterrupted() throws Exception {
    HandlerCall result =
        callAndInterrupt(
            "echo $$ > root.pid; (sleep 1000 & echo $! > child.pid; wait) & sleep 1001 & echo $!"
                + " > other.pid; touch ready; wait");
    assertThat(result.outcome()).isEqualTo(Outcome.TIMED_OUT);
    for (String name : new String[] {"root.pid", "child.pid", "other.pid"}) {
      Awaitility.await(name).atMost(LONG).until(() -> process(folder.resolve(name)).isEmpty());
    }
  }

  @Test
  void killsAScriptThatIgnoresSigterm() throws Exception {
    long begin = System.nanoTime();
    HandlerCall result =
        callAndInterrupt(
            "trap '' TERM; echo $$ > root.pid; (trap '' TERM; sh -c 'echo $$ > child.pid; sleep"
                + " 1000; sleep 1000') & touch ready; while :; do sleep 1000; done");
    assertThat(result.outcome()).isEqualTo(Outcome.TIMED_OUT);
    assertThat(Duration.ofNanos(System.nanoTime() - begin))
        .isGreaterThan(ProgramRunner.TERM_TIMEOUT);
    Awaitility.await().atMost(LONG).until(() -> process(folder.resolve("root.pid")).isEmpty());
    Awaitility.await().atMost(LONG).until(() -> process(folder.resolve("child.pid")).isEmpty());
  }

  @Test
  void letsAScriptCleanUpAfterSigterm() throws Exception {
    HandlerCall result =
        callAndInterrupt("trap 'touch cleaned; exit 0' TERM; sleep 1000 & touch ready; wait");
    assertThat(result.outcome()).isEqualTo(Outcome.TIMED_OUT);
    assertThat(folder.resolve("cleaned")).exists();
  }

  @Test
  void doesNotWaitForABackgroundProcess() throws Exception {
    Payload answer =
        run(
            "sleep 1000 & echo $! > child.pid; " + UNTIL_READ + "echo answer",
            Events.query("q", ""));
    assertThat(answer.text()).endsWith("xanswer\n");
    assertThat(process(folder.resolve("child.pid"))).isPresent();
  }

  @Test
  void limitsTheOutputOfABackgroundProcess() throws Exception {
    Payload answer = run("yes & echo $! > child.pid; " + UNTIL_READ, Events.query("q", ""));
    assertThat(answer.size()).isEqualTo(64 * 1024 + 1);
    assertThat(process(folder.resolve("child.pid"))).isPresent();
  }

  @Test
  void endsEndlessOutputWhenInterrupted() throws Exception {
    assertThat(callAndInterrupt("touch ready; yes").outcome()).isEqualTo(Outcome.TIMED_OUT);
  }

  @Test
  void keepsTheLastBytesOfALongOutput() throws Exception {
    Payload answer = run("head -c 5000000 /dev/zero | tr '\\0' x; echo end", Events.query("q", ""));
    assertThat(answer.text()).hasSize(64 * 1024 + 1).endsWith("xend\n");
    assertThatThrownBy(
            () -> run("head -c 5000000 /dev/zero | tr '\\0' x; exit 1", Events.user("e", "")))
        .message()
        .hasSizeLessThan(1000);
  }

  @Test
  void acceptsAScriptThatDoesNotReadItsInput() throws Exception {
    SerfEvent large = Events.user("e", "x".repeat(3_000_000));
    assertThat(run("true", large)).isEqualTo(Payload.EMPTY);
    assertThat(run("exec <&-; sleep 0.1", large)).isEqualTo(Payload.EMPTY);
    assertThat(run("head -c 10 >/dev/null; sleep 0.1", large)).isEqualTo(Payload.EMPTY);
    assertThat(run("exec <&-", Events.user("e", "x"))).isEqualTo(Payload.EMPTY);
    assertThat(run("true", Events.user("e", "x".repeat(4000)))).isEqualTo(Payload.EMPTY);
  }

  @Test
  void passesMegabytesToAScriptThatPrintsThem() throws Exception {
    Path file = folder.resolve("copy");
    run("tee " + file, Events.user("e", "x".repeat(3_000_000)));
    assertThat(Files.size(file)).isEqualTo(3_000_001);
  }

  @Test
  void leavesNoFileDescriptorThreadOrZombie() throws Exception {
    SerfEvent event = Events.user("e", "x".repeat(5000));
    run("cat", event);
    long descriptors = count(Path.of("/proc/self/fd"));
    for (int i = 0; i < 200; i++) {
      run("read -r line; echo done", event);
    }
    Awaitility.await()
        .atMost(LONG)
        .untilAsserted(() -> {
          // Allows for files that the test's own JVM opens meanwhile.
          assertThat(count(Path.of("/proc/self/fd"))).isLessThan(descriptors + 10);
          assertThat(Thread.getAllStackTraces().keySet())
              .noneMatch(thread -> thread.getName().startsWith("program-"));
          assertThat(ProcessHandle.current().children()).isEmpty();
        });
  }

  @Test
  void replacesANulInAnEventName() throws Exception {
    assertThat(run("printf %s \"$SERF_QUERY_NAME\"", Events.query("a\0b", "")))
        .isEqualTo(Payload.ofText("a\ufffdb"));
  }

  private Payload run(String script, SerfEvent event) throws InterruptedException {
    return Objects.requireNonNullElse(
        new ScriptHandler(in(folder, script)).handle(event, node), Payload.EMPTY);
  }

  /** Runs the script on another thread and interrupts it when the file {@code ready} exists. */
  private HandlerCall callAndInterrupt(String script) throws Exception {
    CompletableFuture<HandlerCall> result = new CompletableFuture<>();
    ScriptHandler handler = new ScriptHandler(in(folder, script));
    Thread caller =
        new Thread(
            () -> result.complete(HandlerCall.run(handler, Events.user("e", ""), node)), "caller");
    caller.start();
    Awaitility.await().atMost(LONG).until(() -> Files.exists(folder.resolve("ready")));
    caller.interrupt();
    return result.get(LONG.toSeconds(), TimeUnit.SECONDS);
  }

  private static ScriptSpec in(Path folder, String script) {
    return new ScriptSpec(
        "default",
        EventFilter.all(),
        ScriptSpec.shell(script),
        Optional.empty(),
        Optional.of(folder),
        "");
  }

  /** Returns the process whose ID is in the file, or empty if it has exited or is a zombie. */
  private static Optional<ProcessHandle> process(Path file) {
    try {
      String pid = Files.readString(file).strip();
      String stat = Files.readString(Path.of("/proc", pid, "stat"));
      boolean zombie = stat.substring(stat.lastIndexOf(')')).startsWith(") Z");
      return zombie ? Optional.empty() : ProcessHandle.of(Long.parseLong(pid));
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  private static long count(Path directory) throws IOException {
    try (Stream<Path> entries = Files.list(directory)) {
      return entries.count();
    }
  }
}
