package io.github.serfhandler.app.system;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static java.nio.file.StandardCopyOption.COPY_ATTRIBUTES;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Starts programs with {@code run} and {@code once} through the real launcher. In the scripts and
 * results, each character stands for one byte.
 */
class TransparentRunIT {
  private static final String RUN = "install/serf-handler run --conf-dir=conf shop/app ";

  /**
   * Resets the signal dispositions. The process that started the tests may ignore signals, and a
   * shell cannot trap those.
   */
  private static final String EXEC = "exec env --default-signal ";

  /**
   * A loop that exits when the test's directory is deleted, even if the test has lost track of the
   * process.
   */
  private static final String WAIT = "while [ -d conf ]; do sleep 0.05; done";

  private static final List<String> CONFIGURED =
      List.of("port=80", "password=it's \u00c3\u00bc $x\n", "UID=configured");

  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path folder;

  private int scripts;

  /** Lays out an installation, so that the launcher builds nothing. */
  @BeforeEach
  void install() throws IOException {
    Path install = folder.resolve("install");
    Files.createDirectories(install.resolve("scripts/runtime"));
    for (String file :
        List.of(
            "serf-handler",
            "scripts/runtime/environment.sh",
            "scripts/runtime/archive.sh",
            "scripts/runtime/program.sh")) {
      Files.copy(Path.of("..", file), install.resolve(file), COPY_ATTRIBUTES);
    }
    Files.copy(Path.of("target/serf-handler.jar"), install.resolve("serf-handler.jar"));
    Path lib = Files.createDirectory(install.resolve("lib"));
    try (DirectoryStream<Path> jars = Files.newDirectoryStream(Path.of("target/lib"))) {
      for (Path jar : jars) {
        Files.copy(jar, lib.resolve(jar.getFileName()));
      }
    }
    Files.createDirectories(folder.resolve("conf/shop"));
    Files.writeString(folder.resolve("conf/services.json"), "{}");
    publish(1, "\"port\": 80, \"password\": \"it's \\u00fc $x\\n\", \"UID\": \"configured\"");
  }

  private void publish(int version, String fields) throws IOException {
    Path next =
        Files.writeString(
            folder.resolve("next"), "{\"_version\": %d, %s}".formatted(version, fields));
    Files.move(next, folder.resolve("conf/shop/app.json"), ATOMIC_MOVE);
  }

  private PackagedProgram start(String script) throws IOException {
    Path file = Files.writeString(folder.resolve("script" + scripts++), script, ISO_8859_1);
    return programs.shell(
        child ->
            child
                .directory(folder.toFile())
                .environment()
                .put("SERF_HANDLER_JAVA_HOME", System.getProperty("java.home")),
        ". " + file);
  }

  private String read(String file) throws IOException {
    return Files.readString(folder.resolve(file), ISO_8859_1);
  }

  private static String quoted(List<String> words) {
    return words.stream()
        .map(word -> "'" + word.replace("'", "'\\''") + "'")
        .collect(Collectors.joining(" "));
  }

  private static void awaitOut(PackagedProgram program, String out) {
    Waiting.until(out, () -> assertThat(program.out()).isEqualTo(out));
  }

  private static void assertStatus(PackagedProgram program, int status) {
    assertThat(program.status()).as(program.toString()).isEqualTo(status);
  }

  private static List<String> ordinaryVariables() {
    StringBuilder allBytes = new StringBuilder();
    for (char one = 1; one < 256; one++) {
      allBytes.append(one);
    }
    return new ArrayList<>(
        List.of(
            "PATH=/usr/bin:/bin",
            "SERF_HANDLER_CONFIG=/dev/null",
            "SERF_HANDLER_JAVA_HOME=" + System.getProperty("java.home"),
            "target=production",
            "home=/srv/shop",
            "signal=x",
            "empty=",
            "lines=\na\n\n",
            "bytes=" + allBytes,
            "JAVA_TOOL_OPTIONS=-Da=b",
            "CLASSPATH=/app",
            "CDPATH=/srv"));
  }

  private PackagedProgram assertEnvironment(
      String wrapper, String shell, String option, List<String> given) throws IOException {
    PackagedProgram run =
        start(
            "exec %s /usr/bin/env -i SERF_RPC_AUTH=secret port=1 %s %s %s %s -- /bin/cat /proc/self/environ >got"
                .formatted(wrapper, quoted(given), shell, RUN, option));

    assertStatus(run, 0);
    given.addAll(CONFIGURED);
    assertThat(read("got").split("\0", 0)).containsExactlyInAnyOrderElementsOf(given);
    return run;
  }

  @ParameterizedTest
  @CsvSource({
    "dash, --once, true",
    "dash, '', false",
    "bash --posix, --once, false",
    "bash --posix, '', true",
    "busybox sh, --once, true",
    "busybox sh, '', false"
  })
  void passesOnExactlyTheCallersEnvironment(String shell, String option, boolean hasShellVariables)
      throws IOException {
    List<String> given = ordinaryVariables();
    given.addAll(
        List.of(
            "spring.profiles.active=prod",
            "-odd name\u00ff=${HOME} \\c \u00fe",
            "BASH_FUNC_f%%=() { :; }"));
    if (hasShellVariables) {
      given.addAll(
          List.of(
              "PWD=/elsewhere",
              "OLDPWD=/gone",
              "SHLVL=7",
              "_=caller",
              "IFS=:",
              "PS1=>",
              "PPID=p",
              "RANDOM=4",
              "OPTIND=3",
              "LC_ALL=C",
              "_SERF_HANDLER_0=mine"));
    }
    assertEnvironment("", shell, option, given);
  }

  @Test
  void warnsOfWhatIsLostWithoutGnuEnv() throws IOException {
    assumeTrue(start("unshare --mount true").status() == 0, "needs a mount namespace");
    List<String> given = ordinaryVariables();
    given.add("SHLVL=7");
    PackagedProgram run =
        assertEnvironment(
            "unshare --mount sh -ec 'mount --bind /bin/busybox /usr/bin/env; exec \"$@\"' sh",
            "/usr/bin/env a.b=lost /bin/dash",
            "--once",
            given);

    assertThat(run.err()).contains("may not receive variables with names such as \"a.b\"");
  }

  @ParameterizedTest
  @ValueSource(strings = {"--once", ""})
  void keepsArgumentsInputUmaskDirectoryAndLimits(String option) throws IOException {
    Path probe =
        Files.writeString(
            folder.resolve("a=b"),
            "#!/bin/sh\nprintf '[%s]' \"$@\"; umask; pwd -P; cat - /proc/self/limits\n");
    assertThat(probe.toFile().setExecutable(true)).isTrue();
    String command = "./a=b " + quoted(List.of("", "--", "--once", "a b\n", "\u00ff\\n", "*"));

    assertStatus(
        start(
            "umask 000; ulimit -Sn 500; echo in | %1$s >alone; echo in | %2$s %3$s -- %1$s >got"
                .formatted(command, RUN, option)),
        0);
    assertThat(read("got")).isEqualTo(read("alone"));
  }

  @Test
  void replacesItselfWithTheProgram() throws IOException {
    PackagedProgram run =
        start(
            "echo three >3; echo eight >8; echo nine >9; exec 3<3 8<8 9<9; "
                + (EXEC + RUN + "--once -- sh -c 'echo $$; cat <&3; cat <&8; cat <&9; exit 7'"));

    assertStatus(run, 7);
    assertThat(run.out()).isEqualTo(run.process().pid() + "\nthree\neight\nnine\n");
    assertThat(run.err()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"--once", ""})
  void startsWithClosedStreams(String option) throws IOException {
    assertStatus(start(EXEC + RUN + option + " -- sh -c 'exit 7' <&- >&-"), 7);
  }

  @Test
  void findsTheProgramInTheCallersPath() throws IOException {
    publish(2, "\"PATH\": \"/nowhere\"");
    PackagedProgram run = start(EXEC + RUN + "--once -- printenv PATH");

    assertStatus(run, 0);
    assertThat(run.out()).isEqualTo("/nowhere\n");
  }

  @Test
  void startsTheProgramWithNoSignalBlockedOrIgnored() throws IOException {
    PackagedProgram run =
        start("trap '' HUP INT QUIT PIPE; exec " + RUN + "-- grep ^Sig[BI] /proc/self/status");

    assertStatus(run, 0);
    // The C library reserves the signals 32 and 33, so no program can reset them.
    assertThat(run.out().lines()).hasSize(2).allMatch(line -> line.matches(".*0{7}[01][08]0{7}"));
  }

  @ParameterizedTest
  @CsvSource({"dash, false", "dash, true", "bash --posix, false", "busybox sh, true"})
  void forwardsSignals(String shell, boolean isProcessOne) throws IOException {
    assumeTrue(
        !isProcessOne || start("unshare --pid --fork --mount-proc true").status() == 0,
        "needs a PID namespace");
    List<String> signals =
        List.of("QUIT", "HUP", "USR1", "USR2", "WINCH", "ALRM", "TTIN", "PWR", "37", "INT");
    PackagedProgram run =
        start(
            "%s setsid %s %s %s -- sh -c 'for s in %s; do trap \"echo $s\" $s; done; trap \"exit 5\" TERM; echo up; %s'"
                .formatted(
                    EXEC,
                    isProcessOne ? "unshare --pid --fork --mount-proc" : "",
                    shell,
                    RUN,
                    String.join(" ", signals),
                    WAIT));
    StringBuilder expected = new StringBuilder("up\n");
    awaitOut(run, expected.toString());
    long launcher =
        isProcessOne
            ? run.process().children().findFirst().orElseThrow().pid()
            : run.process().pid();

    for (String signal : signals) {
      assertStatus(start("kill -" + signal + " " + launcher), 0);
      awaitOut(run, expected.append(signal).append('\n').toString());
    }
    assertStatus(start("kill " + launcher), 0);
    assertStatus(run, 5);
  }

  @Test
  void leavesNoSupervisorBehindWhenKilled() throws IOException {
    PackagedProgram run = start(EXEC + RUN + "-- sh -c 'echo up; " + WAIT + "'");
    awaitOut(run, "up\n");
    ProcessHandle java = run.process().children().findFirst().orElseThrow();

    assertStatus(run.signal("KILL"), 137);
    Waiting.until("the end of Java", () -> assertThat(java.info().command()).isEmpty());
  }

  @Test
  void refusesSocketActivationUnderSupervision() throws IOException {
    PackagedProgram run = start(EXEC + "LISTEN_FDS=1 LISTEN_PID=$$ " + RUN + "-- true");

    assertStatus(run, 126);
    assertThat(run.err()).contains("socket activation", "--once");
  }

  @Test
  void keepsTheProgramIfArgumentsAndValuesExceedTheRealLimit() throws IOException {
    // A stack of 2 MiB allows 512 KiB. The values alone would fit.
    PackagedProgram run =
        start(
            "ulimit -s 2048; %s %s -- sh -c 'echo $port; %s' %s"
                .formatted(EXEC, RUN, WAIT, ("x".repeat(100_000) + " ").repeat(3)));
    awaitOut(run, "80\n");

    publish(2, "\"a\": \"%1$s\", \"b\": \"%1$s\"".formatted("x".repeat(120_000)));
    run.awaitErr("and Linux allows 524288");
    assertThat(run.err()).doesNotContain("restarting");
    publish(3, "\"port\": 81, \"a\": \"%s\"".formatted("x".repeat(120_000)));
    awaitOut(run, "80\n81\n");
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "--kill-timeout=1s"})
  void onceDoesNotStartAJobThatIsStillRunning(String option) throws IOException {
    try (FakeAgent agent = FakeAgent.start()) {
      agent.members(FakeMember.named("a").withTag("products", "shop"));
      String once =
          "%s install/serf-handler once shop/%s --alone --rpc-addr=%s --conf-dir=conf %s -- "
              .formatted(EXEC, folder.getFileName(), agent.rpcAddr(), option);
      PackagedProgram first = start(once + "sh -c 'echo $$; " + WAIT + "'");
      Waiting.until("the job", () -> assertThat(first.out()).endsWith("\n"));
      ProcessHandle job = ProcessHandle.of(Long.parseLong(first.out().strip())).orElseThrow();
      assertThat(job.pid() == first.process().pid()).isEqualTo(option.isEmpty());

      start(once + "echo second").assertFailed("still running", "process " + job.pid());
      if (!option.isEmpty()) {
        assertStatus(first.signal("KILL"), 137);
        start(once + "echo second").assertFailed("still running");
      }

      job.destroyForcibly();
      Waiting.until("the end of the job", () -> assertThat(job.info().command()).isEmpty());
      PackagedProgram next = start(once + "echo next");
      assertStatus(next, 0);
      assertThat(next.out()).isEqualTo("next\n");
    }
  }
}
