package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.system.ConfDir;
import io.github.serfhandler.json.JsonObject;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/** Nodes on two sides with one link between them. Confined to the test's thread. */
final class SplitNetwork implements AutoCloseable {
  private final Path temp;
  private final Programs programs;
  private final HostNetwork network = new HostNetwork("left", "right");
  private final Map<String, Namespaces> enclosures = new LinkedHashMap<>();
  private final List<Node> nodes = new ArrayList<>();

  SplitNetwork(Path temp, Programs programs) {
    this.temp = temp;
    this.programs = programs;
    network.link("left", "right");
  }

  /** A node with a Serf agent and serf-handler. */
  record Node(String name, String side, Namespaces enclosure, ConfDir conf, PackagedProgram agent) {
    /** Runs {@code serf ARGS} on this node. */
    String serf(String... args) {
      return enclosure.run("exec serf \"$@\"", args);
    }
  }

  /**
   * Starts {@code each} Serf agents on each side, and only then serf-handler on all of them with
   * these options. A node that joined later could be taken for the replacement of a failed one.
   */
  void start(int each, String... options) {
    start(each, child -> {}, options);
  }

  /**
   * Starts {@code each} Serf agents on each side, and then serf-handler on all of them with these
   * options and these changes to its environment.
   */
  void start(int each, Consumer<ProcessBuilder> changes, String... options) {
    for (int i = 1; i <= each; i++) {
      startSerf("left" + i, "left");
      startSerf("right" + i, "right");
    }
    for (Namespaces enclosure : enclosures.values()) {
      enclosure.runUntilDone(
          "[ \"$(serf members -status=alive | wc -l)\" = \"$1\" ]", String.valueOf(2 * each));
    }
    enclosures.forEach((name, enclosure) -> {
      ConfDir conf = new ConfDir(temp.resolve(name).resolve("conf"));
      List<String> args = new ArrayList<>(List.of("agent", conf.option(), "--log-level=debug"));
      args.addAll(List.of(options));
      PackagedProgram agent =
          programs.start(changes.andThen(enclosure.inside()), args.toArray(new String[0]));
      String side = name.startsWith("left") ? "left" : "right";
      nodes.add(new Node(name, side, enclosure, conf, agent));
    });
  }

  private void startSerf(String name, String side) {
    int number = enclosures.size() + 1;
    Namespaces made = network.add(side);
    enclosures.put(name, made);
    try {
      Path folder = Files.createDirectory(temp.resolve(name));
      JsonObject settings =
          JsonObject.builder()
              .put("node_name", name)
              .put("bind", "10.99.0." + number + ":7946")
              .put("rpc_addr", "127.0.0.1:7373")
              .put("profile", "lan") // See SerfOptions for why "local" needs fewer nodes.
              .put("reconnect_interval", "1s")
              .put(
                  "tags",
                  JsonObject.builder()
                      .put("products", "p")
                      .put("svc", "p/web:80,p/" + side + ":80")
                      .build())
              .build();
      Path file = Files.writeString(folder.resolve("agent.json"), settings.compact());
      made.start(folder.resolve("serf.log"), List.of("serf", "agent", "-config-file=" + file));
      made.runUntilDone("serf info >/dev/null");
      if (number > 1) {
        made.runUntilDone("serf join 10.99.0.1");
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  List<Node> nodes() {
    return nodes;
  }

  List<Node> side(String side) {
    return nodes.stream().filter(node -> node.side().equals(side)).toList();
  }

  /** Disconnects the two sides. */
  void cut() {
    network.unplug("link-left");
  }

  /** Connects the two sides again. */
  void heal() {
    network.plug("link-left");
  }

  /** Waits until a node sees this number of members with a status. */
  static void awaitMembers(Node node, String status, int count) {
    Waiting.until(
        node.name() + " sees " + count + " " + status,
        () ->
            assertThat(
                    node.serf("members", "-status=" + status, "-format=json").split("\"name\"", -1))
                .hasSize(count + 1));
  }

  @Override
  public void close() {
    network.close();
  }
}
