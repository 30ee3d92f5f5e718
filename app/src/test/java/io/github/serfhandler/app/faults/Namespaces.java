package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.Waiting;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Mount, network and process namespaces in which a test starts programs. Confined to the test's
 * thread.
 *
 * <p>Mounts and network interfaces exist only inside and end with the namespaces. The first process
 * reads from a pipe that this JVM holds open. When the JVM ends, the kernel closes the pipe, the
 * process ends, and the kernel kills all processes in the namespace.
 */
public final class Namespaces implements AutoCloseable {
  private static final long TIMEOUT_SECONDS = 60;

  private final Process holder;
  private final long pid;

  private Namespaces(Process holder, long pid) {
    this.holder = holder;
    this.pid = pid;
  }

  /** Creates namespaces with a private copy of the mounts and the network of the machine. */
  static Namespaces ofMounts() {
    return open("--mount");
  }

  /** Creates namespaces that also have their own network, with only a loopback interface. */
  public static Namespaces ofNetwork() {
    Namespaces made = open("--mount", "--net");
    return made.where("ip link set lo up", "may not set up a network here: needs iproute2");
  }

  /**
   * Runs a setup script inside the namespaces. If the script fails, the test is skipped or fails.
   */
  public Namespaces where(String script, String reason, String... values) {
    List<String> command = new ArrayList<>(List.of("/bin/sh", "-e", "-c", script, "sh"));
    command.addAll(List.of(values));
    Ended ended = end(command);
    if (ended.status() != 0) {
      close();
      Trial.require(false, reason + ": " + ended.out());
    }
    return this;
  }

  private static Namespaces open(String... kinds) {
    List<String> command = new ArrayList<>(List.of("unshare"));
    command.addAll(List.of(kinds));
    command.addAll(List.of("--propagation=private", "--pid", "--fork", "--kill-child"));
    command.addAll(List.of("/bin/sh", "-c", "trap '' INT TERM; echo ready; read -r line"));
    String reason = "may not make namespaces here: run as root, with util-linux";
    try {
      Process holder =
          new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.DISCARD).start();
      String first = holder.inputReader(StandardCharsets.UTF_8).readLine();
      Trial.require("ready".equals(first), reason);
      long pid = holder.children().findFirst().orElseThrow().pid();
      Namespaces made = new Namespaces(holder, pid);
      Trial.require(Files.isDirectory(made.root()), reason);
      return made;
    } catch (IOException e) {
      Trial.require(false, reason);
      throw new UncheckedIOException(e);
    }
  }

  /** Returns the root directory of the namespaces as seen from outside. */
  private Path root() {
    return Path.of("/proc", String.valueOf(pid), "root");
  }

  /** Converts a path inside the namespaces to one that can be used from outside. */
  Path seen(Path inside) {
    return Path.of(root() + inside.toString());
  }

  /** Returns the process id for commands that connect a network. */
  String pid() {
    return String.valueOf(pid);
  }

  /**
   * Returns a modifier that makes a program start inside the namespaces. The program is still a
   * child of this JVM and receives its signals.
   */
  public Consumer<ProcessBuilder> inside() {
    return builder -> builder.command(inside(builder.command()));
  }

  /** Wraps a command so that it runs inside the namespaces. */
  List<String> inside(List<String> command) {
    return entering(command, "--mount", "--net");
  }

  private List<String> entering(List<String> command, String... kinds) {
    List<String> entering = new ArrayList<>(List.of("nsenter", "--target=" + pid));
    entering.addAll(List.of(kinds));
    entering.add("--");
    entering.addAll(command);
    return entering;
  }

  /** Starts a program that ends with the namespaces. Its output is appended to a file. */
  void start(Path log, List<String> command) {
    ProcessBuilder builder =
        new ProcessBuilder(entering(command, "--mount", "--net", "--pid"))
            .redirectErrorStream(true)
            .redirectOutput(ProcessBuilder.Redirect.appendTo(log.toFile()))
            .redirectInput(ProcessBuilder.Redirect.from(Path.of("/dev/null").toFile()));
    try {
      Process ignored = builder.start();
    } catch (IOException e) {
      throw new UncheckedIOException("cannot start " + command, e);
    }
  }

  /**
   * Runs a shell script inside the namespaces and asserts that it succeeds. The values become
   * {@code $1}, {@code $2} and so on.
   */
  public String run(String script, String... values) {
    List<String> command = new ArrayList<>(List.of("/bin/sh", "-e", "-c", script, "sh"));
    command.addAll(List.of(values));
    Ended ended = end(command);
    assertThat(ended.status()).as("%s %s: %s", script, List.of(values), ended.out()).isZero();
    return ended.out();
  }

  /** Repeats shell lines until they succeed, for resources that are busy for a moment. */
  void runUntilDone(String script, String... values) {
    List<String> command = new ArrayList<>(List.of("/bin/sh", "-e", "-c", script, "sh"));
    command.addAll(List.of(values));
    Waiting.until(
        script,
        () -> {
          Ended ended = end(command);
          assertThat(ended.status()).as(ended.out()).isZero();
        });
  }

  private Ended end(List<String> command) {
    try {
      Process process =
          new ProcessBuilder(entering(command, "--mount", "--net"))
              .redirectErrorStream(true)
              .start();
      process.getOutputStream().close();
      String out = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
      assertThat(process.waitFor(TIMEOUT_SECONDS, TimeUnit.SECONDS)).as("%s", command).isTrue();
      return new Ended(process.exitValue(), out);
    } catch (IOException e) {
      throw new UncheckedIOException("cannot run " + command, e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException("interrupted while running " + command, e);
    }
  }

  /** Ends all processes started by {@link #start}, and removes the mounts and the network. */
  @Override
  public void close() {
    try {
      holder.getOutputStream().close();
      assertThat(holder.waitFor(TIMEOUT_SECONDS, TimeUnit.SECONDS)).as("its end").isTrue();
    } catch (IOException e) {
      throw new UncheckedIOException("cannot end the namespaces", e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException("interrupted while ending the namespaces", e);
    }
  }

  private record Ended(int status, String out) {}
}
