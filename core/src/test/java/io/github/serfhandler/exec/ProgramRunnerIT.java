package io.github.serfhandler.exec;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests programs that hang, print without end or cannot be started. */
@Timeout(value = 120, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class ProgramRunnerIT {
  private static final Duration LONG = Duration.ofSeconds(60);

  /** A timeout that is long enough for a script to start on a slow machine. */
  private static final Duration TO_BEGIN = Duration.ofSeconds(5);

  @TempDir Path folder;
  private final ProgramRunner runner = new ProgramRunner();

  @Test
  void returnsTheStatusAndTheEndOfTheOutput() throws Exception {
    ProgramResult result = run("echo out; echo err >&2; exit 3", LONG);
    assertThat(result.succeeded()).isFalse();
    assertThat(result.status()).isEqualTo(3);
    assertThat(result.reason()).isEqualTo("status 3");
    assertThat(result.output()).containsExactly("out", "err");
    assertThat(run("kill -9 $$", LONG).status()).isEqualTo(128 + 9);
    assertThat(run("true", LONG).succeeded()).isTrue();
  }

  @Test
  void identifiesAFailedCommandWithoutItsArguments() throws Exception {
    assertThat(failureOf("false", "--token=s3cret")).isEqualTo("false exited with status 1");
    assertThat(failureOf("sh", "-c", "false")).isEqualTo("sh -c 'false' exited with status 1");
    assertThat(failureOf("sh", "-c", "false --token=s3cret"))
        .isEqualTo("sh -c 'false ...' exited with status 1");
    assertThat(failureOf("sh", "-c", "TOKEN=s3cret false"))
        .isEqualTo("sh -c '...' exited with status 1");
  }

  private String failureOf(String... argv) throws InterruptedException {
    Program program = Program.of(List.of(argv), LONG);
    return runner.run(program, ProgramRunner.NO_INPUT).reason(program);
  }

  @Test
  void passesInputEnvironmentAndDirectory() throws Exception {
    Program program =
        new Program(
            List.of("/bin/sh", "-c", "cat > in; echo $A"),
            LONG,
            Map.of("A", "b"),
            Optional.of(folder));
    byte[] input = "x".repeat(3_000_000).getBytes(UTF_8);
    assertThat(runner.run(program, input).output()).containsExactly("b");
    assertThat(folder.resolve("in")).hasSize(3_000_000);
  }

  @Test
  void passesWhatIsExportedUnlessTheProgramHasItsOwn() throws Exception {
    List<String> command = List.of("/bin/sh", "-c", "echo $A $B");
    ProgramRunner.export(Map.of("A", "all", "B", "all"));
    try {
      Program program = new Program(command, LONG, Map.of("B", "own"), Optional.empty());
      assertThat(runner.run(program, ProgramRunner.NO_INPUT).output()).containsExactly("all own");
    } finally {
      ProgramRunner.export(Map.of());
    }
  }

  /** No temporary file can be created in a container with a read-only file system, for example. */
  @Test
  void runsAProgramWithoutAPlaceForItsOutput() throws Exception {
    String before = System.getProperty("java.io.tmpdir");
    System.setProperty("java.io.tmpdir", folder.resolve("missing").toString());
    try {
      List<String> command = List.of("/bin/sh", "-c", "echo out && touch ran");
      Program program = new Program(command, LONG, Map.of(), Optional.of(folder));
      assertThat(runner.runWithoutKilling(program, ProgramRunner.NO_INPUT, true).succeeded())
          .isTrue();
      assertThat(folder.resolve("ran")).exists();
    } finally {
      System.setProperty("java.io.tmpdir", before);
    }
  }

  @Test
  void keepsSecretsOutOfTheEnvironment() throws Exception {
    Map<String, String> variables =
        Map.of(
            "SERF_RPC_AUTH", "hunter2",
            "SERF_HANDLER_PEER_SECRET", "hunter2",
            "SERF_HANDLER_API_TOKEN", "hunter2",
            "SERF_HANDLER_ETCD_PASSWORD", "hunter2",
            "SERF_HANDLER_ETCD_USER", "root:hunter2",
            "ETCDCTL_USER", "root:hunter2",
            "SERF_HANDLER_CONF_DIR", "conf");
    // Only the last lines of the output are kept, and the environment of a test may be long.
    List<String> command = List.of("/bin/sh", "-c", "env | grep -e SERF -e ETCD -e hunter2");
    Program program = new Program(command, LONG, variables, Optional.of(folder));
    assertThat(runner.run(program, ProgramRunner.NO_INPUT).output())
        .contains("SERF_HANDLER_CONF_DIR=conf")
        .noneMatch(line -> line.contains("hunter2"));
  }

  @Test
  void doesNotUseAShell() throws Exception {
    Program program = Program.of(List.of("/bin/echo", "$(id)", ";id", "*"), LONG);
    assertThat(runner.run(program, ProgramRunner.NO_INPUT).output()).containsExactly("$(id) ;id *");
  }

  @Test
  void saysWhyAScriptThatExistsDoesNotStart() throws Exception {
    Path script = Files.writeString(folder.resolve("deploy.sh"), "#!/bin/sh\r\necho\r\n");
    Files.setPosixFilePermissions(script, PosixFilePermissions.fromString("rwx------"));
    for (List<String> argv :
        List.of(List.of(script.toString()), List.of("/bin/sh", "-c", "./deploy.sh now"))) {
      Program program = new Program(argv, LONG, Map.of(), Optional.of(folder));
      assertThat(runner.run(program, ProgramRunner.NO_INPUT).problem())
          .contains("deploy.sh has Windows line endings (CRLF); convert them");
    }
    assertThat(run("exit 127", LONG).problem()).isEmpty();
  }

  @Test
  void killsTheProcessTreeAfterTheTimeout() throws Exception {
    ProgramResult result = run("sleep 1000 & echo $! > child.pid; echo last words; wait", TO_BEGIN);
    assertThat(result.end()).isEqualTo(ProgramResult.End.TIMED_OUT);
    assertThat(result.reason()).isEqualTo("timed out");
    assertThat(result.output()).containsExactly("last words");
    Awaitility.await().atMost(LONG).until(() -> !lives(folder.resolve("child.pid")));
  }

  @Test
  void killsTheProcessTreeWhenInterrupted() throws Exception {
    CompletableFuture<Boolean> interrupted = new CompletableFuture<>();
    Thread thread =
        new Thread(
            () -> {
              try {
                ProgramResult unused =
                    run("sleep 1000 & echo $! > child.pid; touch ready; wait", LONG);
                interrupted.complete(false);
              } catch (InterruptedException e) {
                interrupted.complete(true);
              }
            },
            "runner");
    thread.start();
    Awaitility.await().atMost(LONG).until(() -> Files.exists(folder.resolve("ready")));
    thread.interrupt();
    assertThat(interrupted.get(LONG.toSeconds(), TimeUnit.SECONDS)).isTrue();
    Awaitility.await().atMost(LONG).until(() -> !lives(folder.resolve("child.pid")));
  }

  @Test
  void limitsTheOutput() throws Exception {
    ProgramResult result = run("yes; exit 1", TO_BEGIN);
    assertThat(result.end()).isEqualTo(ProgramResult.End.TIMED_OUT);
    assertThat(result.output()).hasSize(5).containsOnly("y");
  }

  @Test
  void explainsWhyAProgramCannotBeStarted() throws Exception {
    Path plain = folder.resolve("plain");
    Files.writeString(plain, "#!/bin/sh\n");
    Files.setPosixFilePermissions(plain, PosixFilePermissions.fromString("rw-r--r--"));
    for (String path : List.of(folder + "/missing", plain.toString(), folder.toString())) {
      ProgramResult result =
          runner.run(Program.of(List.of(path, "secret"), LONG), ProgramRunner.NO_INPUT);
      assertThat(result.end()).isEqualTo(ProgramResult.End.NOT_STARTED);
      assertThat(result.problem())
          .matches(
              "cannot start " + path + ": (No such file or directory|Permission denied); check .*")
          .contains("check that")
          .doesNotContain("secret");
    }
  }

  @Test
  void doesNotWaitForBackgroundProcesses() throws Exception {
    ProgramResult result = run("sleep 1000 & echo $! > child.pid", LONG);
    assertThat(result.succeeded()).isTrue();
    long pid = Long.parseLong(Files.readString(folder.resolve("child.pid")).strip());
    assertThat(ProcessHandle.of(pid).orElseThrow().destroyForcibly()).isTrue();
  }

  private ProgramResult run(String script, Duration timeout) throws InterruptedException {
    Program program =
        new Program(List.of("/bin/sh", "-c", script), timeout, Map.of(), Optional.of(folder));
    return runner.run(program, ProgramRunner.NO_INPUT);
  }

  /** Whether the process with the id in this file is running; a zombie is not. */
  private static boolean lives(Path file) throws IOException {
    Path stat = Path.of("/proc", Files.readString(file).strip(), "stat");
    try {
      String text = Files.readString(stat);
      return !text.substring(text.lastIndexOf(')')).startsWith(") Z");
    } catch (IOException e) {
      return false;
    }
  }
}
