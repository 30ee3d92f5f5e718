package io.github.serfhandler.run;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/**
 * Fields of {@code /proc/PID/stat}; see proc(5). Immutable.
 *
 * @param isInForeground whether the process receives the signals of a terminal, such as Ctrl-C
 * @param startTime in clock ticks since the boot
 */
record ProcessStat(boolean isZombie, long parent, boolean isInForeground, long startTime) {
  /** Reads the fields for a process ID or {@code self}; empty if there is no such process. */
  static Optional<ProcessStat> of(String pid) {
    try {
      String line = Files.readString(Path.of("/proc", pid, "stat"), ISO_8859_1);
      String[] fields = line.substring(line.lastIndexOf(')') + 1).strip().split(" ", -1);
      return fields.length < 20
          ? Optional.empty()
          : Optional.of(
              new ProcessStat(
                  fields[0].equals("Z"),
                  Long.parseLong(fields[1]),
                  fields[2].equals(fields[5]),
                  Long.parseLong(fields[19])));
    } catch (IOException e) {
      return Optional.empty();
    }
  }
}
