package io.github.serfhandler.exec;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.schedule.DaemonThreads;
import io.github.serfhandler.schedule.Locks;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Runs external programs, blocking the calling thread. Thread-safe.
 *
 * <p>A run ends when the program exits, even if a background process still holds its output pipe.
 * On a timeout, or when the calling thread is interrupted, the program and all its descendants
 * receive SIGTERM, and SIGKILL two seconds later. Daemons whose parent has exited cannot be found
 * and keep running. A command that restarts serf-handler itself ({@link SelfRestart}) is not killed
 * on an interrupt and is reported as successful.
 */
public class ProgramRunner {
  /** The time from SIGTERM to SIGKILL. */
  public static final Duration TERM_TIMEOUT = Duration.ofSeconds(2);

  private static final Duration KILL_TIMEOUT = Duration.ofSeconds(1);

  /**
   * How long to wait for output after the program has exited, for example from {@code exec > >(tee
   * log)}.
   */
  private static final Duration OUTPUT_TIMEOUT = Duration.ofMillis(250);

  /** The longest time that a call needs to return after a timeout or an interrupt. */
  public static final Duration MAX_TERMINATION_TIME =
      TERM_TIMEOUT.plus(KILL_TIMEOUT).plus(OUTPUT_TIMEOUT);

  /** Empty standard input. */
  public static final byte[] NO_INPUT = new byte[0];

  private static final int OUTPUT_BYTES = 64 * 1024;
  private static final int OUTPUT_LINES = 5;
  private static final int BUFFER_BYTES = 8 * 1024;

  /** The minimum capacity of a pipe, even if the user has exceeded the limit on pipe buffers. */
  private static final int MIN_PIPE_BYTES = 4096;

  /** The exit status of a shell that cannot find a program. */
  private static final int NOT_FOUND = 127;

  private static final int KILL_ROUNDS = 5;

  private static final long POLL_MILLIS = 10;

  /** The interval between calls of the {@link Meanwhile} callback. */
  private static final long MEANWHILE_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

  /** The variables set by {@link #export}. */
  private static volatile Map<String, String> exported = Map.of();

  /** A callback that the calling thread runs periodically while it waits for a program. */
  @FunctionalInterface
  public interface Meanwhile {
    /** Runs the periodic work. Throwing {@code InterruptedException} kills the program. */
    void run() throws InterruptedException;
  }

  /**
   * Sets environment variables for all programs that this process starts later, like {@code export}
   * in a shell. This is needed because Java cannot change its own environment.
   */
  public static void export(Map<String, String> variables) {
    exported = Map.copyOf(variables);
  }

  public ProgramRunner() {}

  /**
   * Runs a program and waits for it to exit.
   *
   * @param input the program's standard input, which it may ignore
   * @throws InterruptedException if the thread was interrupted; the program and its descendants
   *     have then been killed
   */
  public ProgramResult run(Program program, byte[] input) throws InterruptedException {
    return run(program, input, new OutputTail(OUTPUT_BYTES));
  }

  /**
   * Like {@link #run(Program, byte[])}, but also captures the tail of the output in {@code output}.
   */
  public ProgramResult run(Program program, byte[] input, OutputTail output)
      throws InterruptedException {
    return run(program, input, output, Duration.ZERO, () -> {}, () -> {});
  }

  /**
   * Like {@link #run(Program, byte[])}, but lets the program exceed its timeout.
   *
   * @param grace how long the program may keep running after its timeout
   * @param overdue called on this thread when the timeout expires
   * @param meanwhile called on this thread several times a second
   */
  public ProgramResult run(
      Program program, byte[] input, Duration grace, Runnable overdue, Meanwhile meanwhile)
      throws InterruptedException {
    return run(program, input, new OutputTail(OUTPUT_BYTES), grace, overdue, meanwhile);
  }

  /**
   * Runs a program without ever killing it, for a process that is about to exit. On a timeout or an
   * interrupt the program keeps running, because it may be restarting an application.
   *
   * @param keepsOutput whether to capture the output in a temporary file, if there is space for
   *     one; a program that keeps running then writes to a deleted file
   * @throws InterruptedException if the thread was interrupted
   */
  public ProgramResult runWithoutKilling(Program program, byte[] input, boolean keepsOutput)
      throws InterruptedException {
    long begin = System.nanoTime();
    ProcessBuilder builder = builder(program);
    try {
      Path file = keepsOutput ? outputFile() : null;
      builder.redirectOutput(file == null ? Redirect.DISCARD : Redirect.to(file.toFile()));
      try {
        Process process = builder.start();
        write(process, input);
        boolean exited = process.waitFor(program.timeout().toNanos(), TimeUnit.NANOSECONDS);
        return ended(program, process, exited, begin, file == null ? List.of() : lastLines(file));
      } finally {
        if (file != null) {
          Files.delete(file);
        }
      }
    } catch (IOException e) {
      return notStarted(program, begin, e);
    }
  }

  /**
   * Creates a temporary output file. Returns null if the disk is full or read-only, because running
   * the program matters more than its output.
   */
  private static @Nullable Path outputFile() {
    try {
      Path folder = Path.of(System.getProperty("java.io.tmpdir"));
      Path file = Files.createTempFile(folder, "serf-handler-", ".out");
      if (file.toFile().getUsableSpace() >= OUTPUT_BYTES) {
        return file;
      }
      Files.delete(file);
    } catch (IOException e) {
      return null;
    }
    return null;
  }

  private static List<String> lastLines(Path file) throws IOException {
    OutputTail output = new OutputTail(OUTPUT_BYTES);
    try (InputStream in = Files.newInputStream(file)) {
      in.skipNBytes(Math.max(0, Files.size(file) - OUTPUT_BYTES));
      output.write(in.readNBytes(OUTPUT_BYTES));
    }
    return output.lines(OUTPUT_LINES);
  }

  private static ProgramResult notStarted(Program program, long begin, IOException e) {
    String problem =
        "cannot start "
            + program
            + program.directory().map(directory -> " in " + directory).orElse("")
            + ": "
            + ScriptFile.problem(program).orElseGet(() -> withRemedy(reason(e)));
    return new ProgramResult(
        ProgramResult.End.NOT_STARTED, -1, since(begin), List.of(), SafeText.replace(problem, ' '));
  }

  private static String withRemedy(String reason) {
    return reason
        + switch (reason) {
          case "Resource temporarily unavailable" ->
              "; this user or service has too many processes: stop some, or raise the "
                  + "limit (ulimit -u, TasksMax=)";
          case "Too many open files" ->
              "; raise the open file limit of serf-handler (ulimit -n, LimitNOFILE=)";
          case "Permission denied" ->
              "; check that this user may execute the file and access its directories (a "
                  + "service may have no access to /home)";
          case "Cannot allocate memory" -> "; this machine or service needs more memory";
          default ->
              "; check that the file exists and is executable, and that the working directory exists";
        };
  }

  private static ProgramResult run(
      Program program,
      byte[] input,
      OutputTail output,
      Duration grace,
      Runnable overdue,
      Meanwhile meanwhile)
      throws InterruptedException {
    long begin = System.nanoTime();
    OutputReader reader = new OutputReader(builder(program), output);
    Process process;
    try {
      process = reader.startProcess();
    } catch (IOException e) {
      return notStarted(program, begin, e);
    }
    boolean exited;
    try {
      write(process, input);
      exited = exits(process, program.timeout(), meanwhile);
      if (!exited && !grace.isZero()) {
        overdue.run();
        exited = exits(process, grace, meanwhile);
      }
      if (!exited) {
        kill(process);
      }
      reader.join(OUTPUT_TIMEOUT.toMillis());
    } catch (InterruptedException e) {
      if (SelfRestart.isRestarting(process.toHandle())) {
        SelfRestart.drainOutput(process);
        return new ProgramResult(ProgramResult.End.EXITED, 0, since(begin), List.of(), "");
      }
      kill(process);
      throw e;
    } catch (Error e) {
      kill(process);
      throw e;
    }
    return ended(program, process, exited, begin, output.lines(OUTPUT_LINES));
  }

  private static boolean exits(Process process, Duration timeout, Meanwhile meanwhile)
      throws InterruptedException {
    long begin = System.nanoTime();
    long left = TimeUnit.NANOSECONDS.convert(timeout);
    while (!process.waitFor(Math.min(left, MEANWHILE_NANOS), TimeUnit.NANOSECONDS)) {
      meanwhile.run();
      left = TimeUnit.NANOSECONDS.convert(timeout) - (System.nanoTime() - begin);
      if (left <= 0) {
        return !process.isAlive();
      }
    }
    return true;
  }

  private static ProgramResult ended(
      Program program, Process process, boolean exited, long begin, List<String> output) {
    int status = exited ? process.exitValue() : -1;
    Optional<String> problem = status == NOT_FOUND ? ScriptFile.problem(program) : Optional.empty();
    return new ProgramResult(
        exited ? ProgramResult.End.EXITED : ProgramResult.End.TIMED_OUT,
        status,
        since(begin),
        output,
        SafeText.replace(
            problem.map(text -> "exited with status " + status + ": " + text).orElse(""), ' '));
  }

  /** Returns the operating system's error text, without the program name and the error number. */
  private static String reason(IOException e) {
    String reason = String.valueOf((e.getCause() == null ? e : e.getCause()).getMessage());
    // "error=2, REASON", since Java 25 "Exec failed, error: 2 (REASON) ".
    return reason.replaceFirst("^.*error[=:] ?\\d+,? \\(?([^()]+).*$", "$1");
  }

  private static Duration since(long begin) {
    return Duration.ofNanos(System.nanoTime() - begin);
  }

  private static ProcessBuilder builder(Program program) {
    Locks.checkNoneHeld("run a program");
    ProcessBuilder builder = new ProcessBuilder(program.argv()).redirectErrorStream(true);
    program
        .directory()
        .or(ProgramRunner::recreatedWorkingDirectory)
        .map(Path::toFile)
        .ifPresent(builder::directory);
    Map<String, String> own = program.environment();
    Map<String, String> environment = builder.environment();
    CallerEnvironment.restoreExceptLocale(environment);
    boolean handlesEvent = own.containsKey("SERF_EVENT");
    boolean hasWatchdog = environment.containsKey("WATCHDOG_USEC");
    Iterator<String> names = environment.keySet().iterator();
    while (names.hasNext()) {
      String name = names.next();
      // A program must not speak to systemd in the name of the daemon.
      boolean isForSystemd = name.equals("NOTIFY_SOCKET") || name.startsWith("WATCHDOG_");
      if (isSecret(name)
          || (isForSystemd && hasWatchdog)
          || (handlesEvent && !own.containsKey(name) && isEventVariable(name))) {
        names.remove();
      }
    }
    environment.putAll(exported);
    for (Map.Entry<String, String> variable : own.entrySet()) {
      // An inherited value keeps its exact bytes, whatever the locale.
      if (!isSecret(variable.getKey())
          && !variable.getValue().equals(environment.get(variable.getKey()))) {
        environment.put(variable.getKey(), variable.getValue());
      }
    }
    return builder;
  }

  /**
   * Returns the path of the initial working directory if that directory was deleted and then
   * recreated, as often happens to a service's directory. In a deleted working directory, shells
   * print errors and Java does not start.
   */
  private static Optional<Path> recreatedWorkingDirectory() {
    try {
      Path present = Files.readSymbolicLink(Path.of("/proc/self/cwd"));
      return present.toString().endsWith(" (deleted)")
          ? Optional.of(Path.of(System.getProperty("user.dir"))).filter(Files::isDirectory)
          : Optional.empty();
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  /** Removes the secrets of serf-handler from the environment of another program. */
  public static void removeSecrets(Map<String, String> environment) {
    environment.keySet().removeIf(ProgramRunner::isSecret);
  }

  /** Returns whether a variable holds a secret of serf-handler. */
  private static boolean isSecret(String name) {
    return name.equals("SERF_RPC_AUTH")
        || name.equals("ETCDCTL_USER")
        || name.equals("ETCDCTL_PASSWORD")
        || (name.startsWith("SERF_HANDLER_")
            && (name.endsWith("_SECRET")
                || name.endsWith("_PASSWORD")
                || name.endsWith("_TOKEN")
                || name.endsWith("_ETCD_USER")
                || name.endsWith("_WATCH_OPTIONS")));
  }

  /**
   * Returns whether a variable describes a Serf event. This process inherits such variables if the
   * Serf agent started it as an event handler.
   */
  private static boolean isEventVariable(String name) {
    return name.startsWith("SERF_SELF_")
        || name.startsWith("SERF_TAG_")
        || name.startsWith("SERF_USER_")
        || name.startsWith("SERF_QUERY_")
        || name.startsWith("SERF_HANDLER_PAYLOAD")
        || name.equals("SERF_HANDLER_MEMBERS");
  }

  private static void write(Process process, byte[] input) {
    if (input.length <= MIN_PIPE_BYTES) {
      writeAll(process, input);
      return;
    }
    DaemonThreads.create("program-input", () -> writeAll(process, input)).start();
  }

  private static void writeAll(Process process, byte[] input) {
    try (OutputStream out = process.getOutputStream()) {
      out.write(input);
    } catch (IOException e) {
      // The program closed its input or exited without reading it.
    }
  }

  /**
   * Starts a process and reads its output until every writer has closed the pipe. The output of a
   * leftover background process is read and discarded, because closing the pipe would kill that
   * process.
   *
   * <p>This thread holds the stream's monitor from the start. Otherwise the JDK would copy the pipe
   * into memory when the process exits ({@code ProcessImpl.ProcessPipeInputStream}), which never
   * ends if a background process writes quickly.
   */
  private static final class OutputReader extends Thread {
    private final ProcessBuilder builder;
    private final OutputTail output;
    private final CompletableFuture<Process> started = new CompletableFuture<>();

    OutputReader(ProcessBuilder builder, OutputTail output) {
      super("program-output");
      this.builder = builder;
      this.output = output;
      setDaemon(true);
    }

    Process startProcess() throws IOException {
      start();
      try {
        return started.join();
      } catch (CompletionException e) {
        if (e.getCause() instanceof IOException cause) {
          throw cause;
        }
        throw e;
      }
    }

    @Override
    public void run() {
      try {
        Process process = builder.start();
        InputStream in = process.getInputStream();
        synchronized (in) {
          boolean unused = started.complete(process);
          byte[] buffer = new byte[BUFFER_BYTES];
          for (int count = in.read(buffer); count >= 0; count = in.read(buffer)) {
            output.write(buffer, 0, count);
          }
          in.close();
        }
      } catch (IOException | RuntimeException | Error e) {
        // Has no effect once the process has started.
        boolean unused = started.completeExceptionally(e);
      }
    }
  }

  /** Terminates a process and its descendants. A further interrupt sends SIGKILL immediately. */
  private static void kill(Process process) {
    // Collect the descendants first, because they are reparented when the process exits.
    Set<ProcessHandle> tree = new LinkedHashSet<>();
    tree.add(process.toHandle());
    process.descendants().forEach(tree::add);
    tree.forEach(ProcessHandle::destroy);
    try {
      awaitEnd(tree, TERM_TIMEOUT);
    } catch (InterruptedException e) {
      // The caller is being interrupted anyway.
    }
    try {
      for (int round = 0; round < KILL_ROUNDS && !tree.isEmpty(); round++) {
        List.copyOf(tree).forEach(parent -> parent.descendants().forEach(tree::add));
        tree.forEach(ProcessHandle::destroyForcibly);
        awaitEnd(tree, KILL_TIMEOUT.dividedBy(KILL_ROUNDS));
      }
    } catch (InterruptedException e) {
      // SIGKILL was sent.
    }
  }

  /** Removes exited processes from the set until it is empty or the timeout expires. */
  private static void awaitEnd(Set<ProcessHandle> tree, Duration timeout)
      throws InterruptedException {
    long end = System.nanoTime() + timeout.toNanos();
    tree.removeIf(process -> !process.isAlive());
    while (!tree.isEmpty() && System.nanoTime() < end) {
      TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
      tree.removeIf(process -> !process.isAlive());
    }
  }
}
