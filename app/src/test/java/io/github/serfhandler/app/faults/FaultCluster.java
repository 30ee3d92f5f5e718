package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.system.ConfDir;
import io.github.serfhandler.app.system.ConfigCluster;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * A test cluster whose nodes run {@code serf-handler agent} and have the service {@code p/web} and
 * the configuration of {@code p}. Tracks the expected final state. Confined to the test's thread.
 */
final class FaultCluster {
  /** The number of keys to publish. */
  static final int KEYS = 4;

  /** The initial service port of every node. */
  static final int FIRST_PORT = 1000;

  // Long enough to need several reads, short enough for a user event.
  private static final String PADDING = "x".repeat(200);
  private static final String CRASH = "send on closed channel";
  private static final String LISTENING = "listening to user events and queries";

  private final SerfCluster serf;
  private final Path temp;
  private final ConfigCluster agents;
  private final List<PackagedProgram> started = new ArrayList<>();
  private final Map<String, Update> newest = new TreeMap<>();
  private final Map<String, Integer> ports = new TreeMap<>();
  private List<SerfNode> nodes = List.of();
  private long updates;
  private int crashes;

  /**
   * Set once a daemon has been killed. From then on, a Serf agent may crash because it has lost its
   * client.
   */
  private Optional<FileWatch> fileWatch = Optional.empty();

  /**
   * Creates a cluster that polls and runs anti-entropy more often than by default, because the
   * tests wait for both.
   */
  static FaultCluster quick(SerfCluster serf, Programs programs, Path temp) {
    return new FaultCluster(serf, programs, temp, "--config-sync-max=5s", "--poll-members-max=1s");
  }

  /**
   * Creates a cluster whose daemons get these {@code agent} options. {@code HOST} is replaced by
   * the node's address.
   */
  FaultCluster(SerfCluster serf, Programs programs, Path temp, String... options) {
    this.serf = serf;
    this.temp = temp;
    this.agents = new ConfigCluster(serf, programs, temp, options);
  }

  /** Starts and joins the Serf agents, and starts their daemons. */
  List<SerfNode> start(String... names) {
    // See SerfOptions for why "local" needs fewer than four nodes.
    String profile = names.length < 4 ? "local" : "lan";
    nodes = serf.startJoined(Stream.of(names).map(name -> options(name, profile)).toList());
    for (SerfNode node : nodes) {
      ports.put(node.name(), FIRST_PORT);
      PackagedProgram ignored = handle(node);
    }
    for (SerfNode node : nodes) {
      PackagedProgram ignored = program(node).awaitErr(LISTENING);
    }
    return nodes;
  }

  private static SerfOptions options(String name, String profile) {
    return SerfOptions.named(name)
        .withProfile(profile)
        .withSetting("user_event_size_limit", 9216)
        .withTag("products", "p")
        .withTag("svc", "p/web:" + FIRST_PORT);
  }

  /** Returns the text of an update. Readers can detect an incomplete one. */
  static String text(long version) {
    return "of version " + version + " " + PADDING;
  }

  PackagedProgram program(SerfNode node) {
    return agents.program(node);
  }

  ConfDir conf(SerfNode node) {
    return agents.conf(node);
  }

  /** Starts watching the files of all nodes. */
  FileWatch watch() {
    List<Path> files = new ArrayList<>();
    for (SerfNode node : nodes) {
      files.add(conf(node).file("services.json"));
      files.add(conf(node).file("services.yml"));
      for (int i = 0; i < KEYS; i++) {
        files.add(conf(node).file("p/key" + i + ".json"));
      }
    }
    return FileWatch.of(files);
  }

  /** Returns the number of updates. */
  long updates() {
    return updates;
  }

  /**
   * Returns the number of Serf agents that crashed through a bug of Serf, see
   * docs/reference/handlers.md.
   */
  int crashes() {
    return crashes;
  }

  /**
   * Creates an update of a random key with a version above all earlier ones, and records it as
   * published.
   */
  Update next(Random random) {
    updates++;
    Update update = ConfigCluster.update("key" + random.nextInt(KEYS), updates, text(updates));
    newest.put(update.key().name(), update);
    return update;
  }

  /** Publishes a newer version of a random key, or changes the port of the node. */
  void change(SerfNode by, Random random) {
    if (random.nextInt(4) > 0) {
      ConfigCluster.publish(by, next(random));
    } else {
      movePort(by);
    }
  }

  /** Increments the service port of a node. */
  void movePort(SerfNode node) {
    updates++;
    node.setTag("svc", "p/web:" + ports.merge(node.name(), 1, Integer::sum));
  }

  /** Kills the daemon of a node with SIGKILL. */
  void kill(SerfNode node) {
    PackagedProgram program = program(node);
    program.process().destroyForcibly();
    assertThat(program.status()).as(program.toString()).isEqualTo(137);
  }

  /** Starts the daemon of a node. */
  PackagedProgram handle(SerfNode node) {
    PackagedProgram program = agents.handle(node);
    started.add(program);
    return program;
  }

  /** Tells the watch that the Serf agents of these nodes may be down. */
  void allowMissing(FileWatch watch, List<SerfNode> some) {
    some.forEach(node -> watch.allowMissing(conf(node).folder(), node.name()));
  }

  /**
   * Restarts the Serf agents that crashed because a client of their event stream disconnected.
   * Their service port is reset to {@link #FIRST_PORT}. The crash can happen later, so {@link
   * #awaitListening} and {@link #assertConverged} check again.
   */
  void revive(FileWatch watch) {
    fileWatch = Optional.of(watch);
    for (SerfNode node : nodes) {
      if (!node.isRunning()) {
        assertThat(node.log()).as("how " + node.name() + " ended").contains(CRASH);
        watch.allowOldPorts();
        allowMissing(watch, List.of(node));
        crashes++;
        ports.put(node.name(), FIRST_PORT);
        restart(node);
      }
    }
  }

  /** Kills a Serf agent with SIGKILL and restarts it; it joins its cluster again. */
  void restart(SerfNode node) {
    node.restart();
    for (SerfNode other : nodes) {
      if (!other.name().equals(node.name()) && other.isRunning()) {
        node.join(other);
        return;
      }
    }
  }

  /** Returns whether the daemon of a node receives events. */
  boolean isListening(SerfNode node) {
    return program(node).err().contains(LISTENING);
  }

  /** Waits until the daemon of a node receives events. */
  void awaitListening(SerfNode node) {
    Waiting.until(
        "the program of " + node.name(),
        () -> {
          fileWatch.ifPresent(this::revive);
          assertThat(program(node).err()).contains(LISTENING);
        });
  }

  /**
   * Waits until every node has the newest version of everything, and checks that there is nothing
   * else.
   */
  void assertConverged() {
    // Once the daemons stay connected to the current Serf agents, those agents cannot crash again.
    nodes.forEach(this::awaitListening);
    assertConfigured(nodes);
    for (SerfNode node : nodes) {
      Waiting.until(
          "the services of " + node.name(),
          () -> {
            fileWatch.ifPresent(this::revive);
            String text = conf(node).text("services.json");
            assertThat(conf(node).nodes("p", "web")).containsExactlyElementsOf(ports.keySet());
            for (Map.Entry<String, Integer> port : ports.entrySet()) {
              assertThat(text)
                  .containsPattern(
                      "\"name\": \""
                          + port.getKey()
                          + "\",\\s+\"port\": "
                          + port.getValue()
                          + "\n");
            }
          });
    }
    ConfDir first = conf(nodes.get(0));
    for (SerfNode node : nodes) {
      Waiting.until(
          "the files of " + node.name(),
          () -> assertThat(conf(node).texts()).isEqualTo(first.texts()));
      assertThat(new LeftoverFiles(temp.resolve(node.name())).damage()).isEmpty();
      assertThat(program(node).isRunning()).as(node.name()).isTrue();
    }
    // Includes the daemons that have been killed in the meantime.
    for (PackagedProgram program : started) {
      assertThat(program.logged("ERROR")).isEmpty();
    }
  }

  /** Waits until these nodes have the newest configuration. */
  void assertConfigured(List<SerfNode> some) {
    Map<String, String> files = new TreeMap<>();
    newest.forEach((key, update) -> files.put(key, ConfigCluster.file(update)));
    for (SerfNode node : some) {
      Waiting.until(
          "the configuration of " + node.name(),
          () -> {
            fileWatch.ifPresent(this::revive);
            assertThat(agents.files(node)).as(node.name()).isEqualTo(files);
          });
    }
  }

  /** Returns the file of a key on a node; empty if it is missing. */
  String file(SerfNode node, String key) {
    try {
      return conf(node).text("p/" + key + ".json");
    } catch (UncheckedIOException e) {
      return "";
    }
  }

  /** Returns the files that writers have left behind in the directory of a node. */
  LeftoverFiles remains(SerfNode node) {
    return new LeftoverFiles(temp.resolve(node.name()));
  }
}
