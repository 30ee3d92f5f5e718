package io.github.serfhandler.app.doctor;

import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonText;
import io.github.serfhandler.json.JsonValue;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The startup settings of a local Serf agent: its command line and its JSON files, which usually
 * only root can read. Immutable.
 *
 * @param entries all string values in the order in which Serf reads them; the last {@code
 *     node_name} takes precedence, whereas every {@code retry_join} applies
 */
record SerfSettings(List<Entry> entries) {
  private static final String DEFAULT_RPC = "127.0.0.1:7373";

  /** Maps the relevant flags to their field names in the configuration files. */
  private static final Map<String, String> FLAGS =
      Map.of(
          "node", "node_name",
          "encrypt", "encrypt_key",
          "rpc-addr", "rpc_addr",
          "join", "start_join",
          "retry-join", "retry_join");

  /**
   * A string value, or one element of a list. Immutable.
   *
   * @param origin the file's path as the Serf agent sees it, or its command line
   */
  record Entry(String name, String text, String origin) {}

  /**
   * Returns the settings of the Serf agent with this node name and RPC port; empty if this user
   * cannot read them.
   */
  static Optional<SerfSettings> ofNode(String node, int rpcPort) {
    try (Stream<ProcessHandle> processes = ProcessHandle.allProcesses()) {
      return processes
          .flatMap(process -> of(Path.of("/proc", String.valueOf(process.pid()))).stream())
          .filter(found -> found.last("node_name").map(Entry::text).orElse(hostName()).equals(node))
          .filter(found -> found.hasRpcPort(rpcPort)) // Several Serf agents can have the same name.
          .findFirst();
    }
  }

  private static String hostName() {
    try {
      return Files.readString(Path.of("/proc/sys/kernel/hostname")).strip();
    } catch (IOException e) {
      return "";
    }
  }

  private boolean hasRpcPort(int port) {
    String address = last("rpc_addr").map(Entry::text).orElse(DEFAULT_RPC);
    return address.endsWith(":" + port);
  }

  Optional<Entry> last(String name) {
    return all(name).reduce((one, next) -> next);
  }

  Stream<Entry> all(String name) {
    return entries.stream().filter(entry -> entry.name.equals(name));
  }

  /**
   * Reads the settings of a process; empty if it is not a Serf agent.
   *
   * @param process its directory in {@code /proc}
   */
  static Optional<SerfSettings> of(Path process) {
    try {
      String line = Files.readString(process.resolve("cmdline"), StandardCharsets.ISO_8859_1);
      List<String> words = List.of(line.split("\0"));
      if (words.size() < 2
          || !words.get(0).matches("(.*/)?serf")
          || !words.get(1).equals("agent")) {
        return Optional.empty();
      }
      List<Entry> found = new ArrayList<>();
      // Flags take precedence over files, so they are added last.
      List<Entry> flags = new ArrayList<>();
      for (int i = 2; i < words.size(); i++) {
        String[] flag = words.get(i).replaceFirst("^--?", "").split("=", 2);
        String value = flag.length > 1 ? flag[1] : i + 1 < words.size() ? words.get(i + 1) : "";
        if (flag[0].equals("config-file") || flag[0].equals("config-dir")) {
          addFiles(value, process, found);
        } else if (FLAGS.containsKey(flag[0])) {
          flags.add(new Entry(FLAGS.get(flag[0]), value, "the command line of Serf"));
        }
      }
      found.addAll(flags);
      return Optional.of(new SerfSettings(List.copyOf(found)));
    } catch (IOException | JsonException e) {
      // The process has exited, belongs to another user, or has files with which it could not
      // restart.
      return Optional.empty();
    }
  }

  /**
   * Adds the entries of a file, or of all JSON files in a directory. Paths are resolved through
   * {@code /proc}, because the Serf agent may run in a container.
   */
  private static void addFiles(String name, Path process, List<Entry> found) throws IOException {
    Path path =
        name.startsWith("/")
            ? process.resolve("root").resolve(name.substring(1))
            : process.resolve("cwd").resolve(name);
    if (!Files.isDirectory(path)) {
      addFile(path, name, found);
      return;
    }
    try (Stream<Path> files = Files.list(path)) {
      for (Path file : files.filter(one -> one.toString().endsWith(".json")).sorted().toList()) {
        addFile(file, Path.of(name, file.getFileName().toString()).toString(), found);
      }
    }
  }

  private static void addFile(Path file, String origin, List<Entry> found) throws IOException {
    Map<String, JsonValue> members = JsonValue.parse(Files.readAllBytes(file)).asObject().members();
    members.forEach((name, value) -> {
      List<JsonValue> texts = value instanceof JsonArray array ? array.elements() : List.of(value);
      for (JsonValue text : texts) {
        if (text instanceof JsonText) {
          found.add(new Entry(name, text.asText(), origin));
        }
      }
    });
  }
}
