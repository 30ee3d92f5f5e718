package io.github.serfhandler.app;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.testkit.SerfNode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** One run of the packaged program. Created by {@link Programs}. Thread-safe. */
public final class PackagedProgram {
  private static final long TIMEOUT_SECONDS = 120;

  private final List<String> command;
  private final Process process;
  private final Path out;
  private final Path err;

  PackagedProgram(List<String> command, Process process, Path out, Path err) {
    this.command = command;
    this.process = process;
    this.out = out;
    this.err = err;
  }

  /** Returns the standard output so far. */
  public String out() {
    return read(out);
  }

  /** Returns the standard error so far. */
  public String err() {
    return read(err);
  }

  /** Returns the standard error so far, without the progress lines of a long wait. */
  public String errWithoutProgress() {
    return err().replaceAll("(?m)^waiting \\(\\d+ s\\): .*\n", "");
  }

  /** Returns the program's log lines that have this level. */
  public List<String> logged(String level) {
    return err().lines().filter(line -> line.contains("Z " + level)).toList();
  }

  /** Waits until standard error contains the text. */
  public PackagedProgram awaitErr(String text) {
    Waiting.until(text, () -> assertThat(err()).contains(text));
    return this;
  }

  /** Waits until this daemon receives user events. Events sent before then are lost. */
  public void awaitEvents(SerfNode node) {
    Waiting.until(
        "the first user event",
        () -> {
          node.event("first", "");
          assertThat(err()).contains("user event first");
        });
  }

  public Process process() {
    return process;
  }

  public boolean isRunning() {
    return process.isAlive();
  }

  /** Waits for the process to end and returns its status; for a signal, 128 plus its number. */
  public int status() {
    try {
      if (!process.waitFor(TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
        throw new AssertionError("it did not end: " + this);
      }
      return process.exitValue();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException("interrupted while waiting for " + command, e);
    }
  }

  /**
   * Waits without a time limit for the process to exit, and returns its status. Use it for a
   * process with so many steps that no limit fits all machines. The test needs a {@code Timeout} in
   * case the process hangs.
   */
  public int awaitStatus() throws InterruptedException {
    return process.waitFor();
  }

  /** Sends a signal, named without SIG. */
  public PackagedProgram signal(String name) {
    try {
      Process kill =
          new ProcessBuilder("/bin/sh", "-c", "kill -s \"$1\" \"$2\"", "kill", name, pid())
              .inheritIO()
              .start();
      assertThat(kill.waitFor(TIMEOUT_SECONDS, TimeUnit.SECONDS)).isTrue();
      assertThat(kill.exitValue()).isZero();
      return this;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException("interrupted while sending a signal", e);
    }
  }

  /** Sends SIGTERM, waits for the process to exit and returns its status. */
  public int terminate() {
    return signal("TERM").status();
  }

  /** Returns the Serf agents that the program has started. */
  public List<ProcessHandle> serfAgents() {
    return process
        .descendants()
        .filter(child -> child.info().command().orElse("").endsWith("/serf"))
        .toList();
  }

  /** Checks that the command failed with status 1 and one line that contains these texts. */
  public void assertFailed(String... texts) {
    assertThat(status()).as(toString()).isEqualTo(1);
    assertThat(err().lines()).as("standard error").hasSize(1);
    assertThat(err()).startsWith("serf-handler: ").endsWith("\n");
    for (String text : texts) {
      assertThat(err()).contains(text);
    }
    assertThat(out()).as("standard output").isEmpty();
  }

  private String pid() {
    return String.valueOf(process.pid());
  }

  @Override
  public String toString() {
    return command + "\n-- out:\n" + out() + "\n-- err:\n" + err();
  }

  private static String read(Path file) {
    try {
      // Not readString, because the output may not be UTF-8.
      return new String(Files.readAllBytes(file), StandardCharsets.UTF_8);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
