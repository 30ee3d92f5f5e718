package io.github.serfhandler.app;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.schedule.DiskAccess;
import io.github.serfhandler.schedule.Locks;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.ProcessFamily;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.io.Writer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.LifecycleMethodExecutionExceptionHandler;
import org.junit.jupiter.api.extension.TestExecutionExceptionHandler;

/**
 * Runs the packaged program with the flags of the launcher {@code ./serf-handler}. All processes
 * end with the test, or with the class if the field is static. When a test fails, their output is
 * added to its error. Any thread may start a program.
 *
 * <p>A test fails if a daemon has missed an event, which only its safety net repaired (ADR 3). A
 * daemon whose clock jumps is exempt, because a jump causes no event. It also fails if a program
 * has called something under a lock, or has read an input to which its task has not subscribed.
 */
public final class Programs
    implements BeforeAllCallback,
        AfterAllCallback,
        AfterEachCallback,
        LifecycleMethodExecutionExceptionHandler,
        TestExecutionExceptionHandler {
  private static final Path JAR = Path.of("target", "serf-handler.jar").toAbsolutePath();
  private static final List<String> FLAGS =
      List.of(
          "-ea:" + DiskAccess.class.getName(),
          "-ea:" + Locks.class.getName(),
          "-ea:" + Reactions.class.getName(),
          "-XX:TieredStopAtLevel=1",
          // Most commands end before compiled code pays off.
          "-XX:CompileThresholdScaling=2",
          "-XX:+UseSerialGC",
          "-XX:-UsePerfData",
          "-Xlog:disable",
          "-Xmx64m",
          "-Xss512k",
          "-Dserf-handler.ignore-dev-clusters=true",
          // A class data archive that is mapped at its original address needs no relocation.
          "-XX:+UnlockDiagnosticVMOptions",
          "-XX:ArchiveRelocationMode=0",
          "-Djdk.lang.Process.launchMechanism=FORK");

  private final ProcessFamily family = new ProcessFamily();
  private final List<PackagedProgram> started = new ArrayList<>();
  private final List<PackagedProgram> withShiftedClock = new ArrayList<>();
  private @Nullable Path folder;
  private boolean forClass;

  /**
   * Returns the temporary folder. It is created lazily because JUnit also instantiates this
   * extension for tests that it skips.
   */
  private Path folder() {
    try {
      folder = folder == null ? Files.createTempDirectory("programs") : folder;
      return folder;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Starts {@code serf-handler ARGS}. */
  public PackagedProgram start(String... args) {
    return start(child -> {}, args);
  }

  /** Runs {@code serf-handler ARGS} until it ends. */
  public PackagedProgram run(String... args) {
    return run(child -> {}, args);
  }

  /** Starts the program after changes to its command, directory, environment or streams. */
  public PackagedProgram start(Consumer<ProcessBuilder> changes, String... args) {
    return launch(command(args), changes);
  }

  /**
   * Runs the program until it exits, after changes to its command, directory, environment or
   * streams.
   */
  public PackagedProgram run(Consumer<ProcessBuilder> changes, String... args) {
    PackagedProgram program = start(changes, args);
    int ignored = program.status();
    return program;
  }

  /** Starts a shell script in a directory. It stops at the first command that fails. */
  public PackagedProgram shell(Path directory, String script) {
    return shell(child -> child.directory(directory.toFile()), script);
  }

  /** Starts a shell script after changes to its directory or environment. */
  public PackagedProgram shell(Consumer<ProcessBuilder> changes, String script) {
    return launch(List.of("/bin/sh", "-e", "-c", script), changes);
  }

  /** Writes {@code ./serf-handler} to a directory, which then looks like a checkout. */
  public static void writeLauncher(Path directory) throws IOException {
    writeLauncher(directory, command());
  }

  static void writeLauncher(Path directory, List<String> command) throws IOException {
    command.add(1, "-Dserf-handler.command=./serf-handler");
    String words = command.stream().map(word -> "'" + word + "'").collect(Collectors.joining(" "));
    Path launcher =
        Files.writeString(
            directory.resolve("serf-handler"), "#!/bin/sh\nexec " + words + " \"$@\"\n");
    assertThat(launcher.toFile().setExecutable(true)).isTrue();
  }

  private synchronized PackagedProgram launch(
      List<String> command, Consumer<ProcessBuilder> changes) {
    ProcessBuilder builder = new ProcessBuilder(command).directory(folder().toFile());
    builder.environment().keySet().removeIf(Programs::couldChangeTheRun);
    // Ignore the settings of a serf-handler that is installed on this machine.
    builder.environment().put("SERF_HANDLER_CONFIG", "/dev/null");
    Path out = folder().resolve(started.size() + ".out");
    Path err = folder().resolve(started.size() + ".err");
    builder.redirectOutput(out.toFile()).redirectError(err.toFile());
    builder.redirectInput(ProcessBuilder.Redirect.from(Path.of("/dev/null").toFile()));
    changes.accept(builder);
    try {
      // These files stay empty if a test redirects the streams.
      Files.createFile(out);
      Files.createFile(err);
      Process process = family.start(builder);
      PackagedProgram program = new PackagedProgram(command, process, out, err);
      if (builder.environment().containsKey("FAKETIME_TIMESTAMP_FILE")) {
        var unused = process.onExit().thenAccept(Programs::tidyAfterFaketime);
        withShiftedClock.add(program);
      }
      started.add(program);
      Orphans.prevent(program.process());
      return program;
    } catch (IOException e) {
      throw new UncheckedIOException("cannot start " + command, e);
    }
  }

  /**
   * Deletes the shared memory files that libfaketime leaves behind when a program is killed. They
   * would make {@code faketime} fail.
   */
  private static void tidyAfterFaketime(Process ended) {
    for (String name : List.of("faketime_shm_", "sem.faketime_sem_")) {
      boolean unused = Path.of("/dev/shm", name + ended.pid()).toFile().delete();
    }
  }

  /** Returns the command that the launcher runs. */
  public static List<String> command(String... args) {
    assertThat(JAR).as("the packaged program; mvn package makes it").exists();
    List<String> command = new ArrayList<>(java("-XX:SharedArchiveFile=" + ClassArchive.FILE));
    command.addAll(List.of(args));
    return command;
  }

  private static List<String> java(String archiveFlag) {
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(FLAGS);
    command.addAll(List.of(archiveFlag, "-cp", JAR.toString(), "io.github.serfhandler.app.Main"));
    return command;
  }

  /**
   * A class data archive recorded from a daemon that uses the features common to most tests. It
   * reduces the CPU time of a start to 60 %.
   */
  private static final class ClassArchive {
    static final Path FILE = make();

    private static final String SETTINGS =
        """
        conf_dir: FOLDER/conf
        log.level: debug
        api.listen: 127.0.0.1:PORT
        config.rules: [{match: p/db, run: ["true"]}]
        files.render:
          - {path: FOLDER/web.json, format: json, reload: ["true"]}
          - {path: FOLDER/haproxy.cfg, format: haproxy, product: p, protocol: http}
        services: [{name: p/web, port: 80, checks: [{http: "http://127.0.0.1:PORT/"}]}]
        watch.dir: FOLDER/tree
        """;

    private static Path make() {
      Path file = JAR.resolveSibling("programs.jsa");
      try (FileChannel lock =
              FileChannel.open(
                  JAR.resolveSibling("programs.lock"),
                  StandardOpenOption.CREATE,
                  StandardOpenOption.WRITE);
          FakeAgent serf = FakeAgent.start()) {
        FileLock held = lock.lock(); // The lock is held until the channel is closed.
        assertThat(held.isValid()).isTrue();
        if (Files.exists(file)
            && Files.getLastModifiedTime(file).compareTo(Files.getLastModifiedTime(JAR)) > 0) {
          return file;
        }
        Files.deleteIfExists(file);
        Path folder = Files.createDirectories(JAR.resolveSibling("programs"));
        serf.members(FakeMember.named("a").withTag("products", "p").withTag("svc", "p/web:80"));
        Files.writeString(
            Files.createDirectories(folder.resolve("tree/p")).resolve("db.json"), "{}");
        Path settings =
            Files.writeString(
                folder.resolve("settings.yml"),
                SETTINGS
                    .replace("FOLDER", folder.toString())
                    .replace("PORT", String.valueOf(FreePort.find())));
        List<String> command = java("-XX:ArchiveClassesAtExit=" + file);
        command.addAll(List.of("agent", "--rpc-addr=" + serf.rpcAddr(), "--config=" + settings));
        ProcessBuilder builder = new ProcessBuilder(command).directory(folder.toFile());
        builder.environment().keySet().removeIf(Programs::couldChangeTheRun);
        builder.environment().put("SERF_HANDLER_CONFIG", "/dev/null");
        Process agent = builder.redirectErrorStream(true).start();
        try (BufferedReader output = agent.inputReader()) {
          while (true) {
            String line = output.readLine();
            if (line == null || line.contains("watching; 1 key")) {
              break;
            }
          }
          // Process.destroy would close the output, which could end the agent too early.
          agent.toHandle().destroy();
          output.transferTo(Writer.nullWriter());
        }
        return file;
      } catch (IOException e) {
        throw new UncheckedIOException("cannot create " + file, e);
      }
    }
  }

  /**
   * Returns whether the launcher removes this environment variable, or the variable selects another
   * agent.
   */
  private static boolean couldChangeTheRun(String variable) {
    return variable.startsWith("SERF_")
        || variable.contains("JAVA_")
        || variable.equals("CLASSPATH");
  }

  /** Ends all started processes. */
  synchronized void close() {
    if (!started.isEmpty()) {
      family.kill();
    }
    started.clear();
    withShiftedClock.clear();
    if (folder == null) {
      return;
    }
    try (Stream<Path> files = Files.walk(folder)) {
      for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
        Files.delete(file);
      }
      folder = null;
    } catch (IOException e) {
      throw new UncheckedIOException("cannot delete the files of the programs", e);
    }
  }

  @Override
  public void beforeAll(ExtensionContext context) {
    forClass = true;
  }

  @Override
  public void afterEach(ExtensionContext context) {
    List<String> repairs = repairs();
    List<String> violations = violations();
    if (!forClass) {
      close();
    }
    assertThat(repairs).as("changes that only the periodic comparison found").isEmpty();
    assertThat(violations).as("violations of the rules for threads").isEmpty();
  }

  private synchronized List<String> violations() {
    return started.stream()
        .flatMap(one -> one.err().lines())
        .filter(line -> line.contains(Locks.VIOLATION) || line.contains(Reactions.UNDECLARED))
        .toList();
  }

  private synchronized List<String> repairs() {
    return started.stream()
        .filter(one -> !withShiftedClock.contains(one))
        .flatMap(one -> one.err().lines())
        .filter(line -> line.contains(Reactions.REPAIR_MESSAGE))
        .toList();
  }

  @Override
  public void afterAll(ExtensionContext context) {
    close();
  }

  @Override
  public synchronized void handleTestExecutionException(ExtensionContext context, Throwable thrown)
      throws Throwable {
    thrown.addSuppressed(
        new Outputs(
            started.stream().map(PackagedProgram::toString).collect(Collectors.joining("\n"))));
    throw thrown;
  }

  @Override
  public void handleBeforeAllMethodExecutionException(ExtensionContext context, Throwable thrown)
      throws Throwable {
    handleTestExecutionException(context, thrown);
  }

  @Override
  public void handleBeforeEachMethodExecutionException(ExtensionContext context, Throwable thrown)
      throws Throwable {
    handleTestExecutionException(context, thrown);
  }

  @Override
  public void handleAfterEachMethodExecutionException(ExtensionContext context, Throwable thrown)
      throws Throwable {
    handleTestExecutionException(context, thrown);
  }

  /** Adds the outputs to the report of a failed test. */
  private static final class Outputs extends Exception {
    private static final long serialVersionUID = 1;

    Outputs(String text) {
      super(text, null, false, false);
    }
  }
}
