package io.github.serfhandler.util;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * Reads command lines from {@code /proc}. Unlike {@link ProcessHandle#info}, it looks up no user,
 * and so never waits for a disk or a directory service. Stateless.
 */
public final class ProcessArguments {
  private ProcessArguments() {}

  /** Returns a program and its arguments; empty if the process has exited or is not visible. */
  public static List<String> of(String pid) {
    try {
      byte[] line = Files.readAllBytes(Path.of("/proc", pid, "cmdline"));
      return line.length == 0 ? List.of() : List.of(new String(line, UTF_8).split("\0"));
    } catch (IOException e) {
      return List.of();
    }
  }
}
