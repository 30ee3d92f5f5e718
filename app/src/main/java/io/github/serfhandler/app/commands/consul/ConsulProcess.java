package io.github.serfhandler.app.commands.consul;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.app.setup.Machine;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The command line of a running Consul agent, which names its configuration. Immutable.
 *
 * <p>Any user can start a program called consul, so a process applies only if its user owns the
 * agent's node ID. A process in a container does not apply, because its paths are not this
 * machine's.
 *
 * @param file the command line in {@code /proc}
 */
record ConsulProcess(Path file, Path workingDirectory, List<String> words) {
  /** Returns the processes that may be the agent with this data directory. */
  static List<ConsulProcess> find(Machine machine, String dataDir) {
    try (Stream<Path> all = Files.list(machine.path("/proc"))) {
      return all.flatMap(process -> read(process, machine, dataDir).stream()).toList();
    } catch (IOException e) {
      return List.of();
    }
  }

  private static Optional<ConsulProcess> read(Path process, Machine machine, String dataDir) {
    try {
      Path file = process.resolve("cmdline");
      String line = new String(Files.readAllBytes(file), UTF_8);
      Path directory = Files.readSymbolicLink(process.resolve("cwd"));
      return line.matches("(?s)([^\0]*/)?consul[^/\0]*\0agent\0.*")
              && Files.isSameFile(process.resolve("root"), machine.root())
              && Files.getOwner(process).equals(Files.getOwner(Path.of(dataDir, "node-id")))
          ? Optional.of(new ConsulProcess(file, directory, List.of(line.split("\0"))))
          : Optional.empty();
    } catch (IOException e) {
      return Optional.empty(); // It is no process, has ended, or belongs to another user.
    }
  }

  /** Returns the values of the options whose names match a regular expression, in their order. */
  List<String> values(String names) {
    List<String> values = new ArrayList<>();
    for (int i = 0; i < words.size(); i++) {
      String[] option = words.get(i).split("=", 2);
      if (option[0].matches("--?(" + names + ")") && (option.length > 1 || i + 1 < words.size())) {
        values.add(option.length > 1 ? option[1] : words.get(i + 1));
      }
    }
    return values;
  }
}
