package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.app.system.ConfDir;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Injects faults during a rolling update. Afterwards all nodes must have the same version, and none
 * may have a staged version.
 *
 * <p>The clocks of the nodes jump forward, so that the tests need not wait the minutes after which
 * a node rolls back automatically. One node has a small disk.
 */
@Tag("long")
class RolloutFaultsIT {
  private static final int NODES = 3;

  /** The node in the first batch of p/db, see {@code Window.position}. */
  private static final String FIRST = "g";

  /** All nodes provide the same service, so that each node is in its own batch. */
  private static final Map<String, String> TAGS = Map.of("products", "p", "svc", "p/web:80");

  /**
   * Exceeds the time after which a node rolls back automatically: two minutes without messages,
   * plus two for each batch.
   */
  private static final int SILENCE_MINUTES = 7;

  private static final Duration JUMP_INTERVAL = Duration.ofSeconds(20);

  @RegisterExtension static final SerfCluster SERF = SerfCluster.create();
  @RegisterExtension static final Programs PROGRAMS = new Programs();
  @TempDir static Path temp;

  private static final Map<String, PackagedProgram> AGENTS = new TreeMap<>();
  private static final Map<String, ShiftedClock> CLOCKS = new TreeMap<>();

  /** The minutes by which each node's clock is ahead. */
  private static final Map<String, Integer> MINUTES = new TreeMap<>();

  private static List<SerfNode> nodes = List.of();
  private static SmallDisk disk;

  /** The number in the most recently published content. */
  private static int last;

  @BeforeAll
  static void start() throws IOException {
    disk = new SmallDisk(temp.resolve("disk"), 1024);
    nodes =
        SERF.startJoined(
            Stream.of("a", "b", FIRST)
                .map(name -> SerfOptions.named(name).withProfile("local").withTags(TAGS))
                .toList());
    for (SerfNode node : nodes) {
      CLOCKS.put(node.name(), new ShiftedClock(Files.createDirectory(temp.resolve(node.name()))));
      startAgent(node);
    }
    AGENTS.values().forEach(agent -> agent.awaitErr("listening to user events and queries"));
    assertThat(publish("--wait", "--timeout=1m").status()).isZero();
  }

  @AfterAll
  static void unmount() {
    disk.close();
  }

  private static boolean isOnSmallDisk(SerfNode node) {
    return node.equals(nodes.get(NODES - 1));
  }

  private static void startAgent(SerfNode node) throws IOException {
    Path folder = isOnSmallDisk(node) ? disk.inside("conf") : temp.resolve(node.name());
    Path settings =
        Files.writeString(
            temp.resolve(node.name() + ".yml"),
            """
            conf_dir: FOLDER
            rpc.addr: %s
            config.sync_max: 5s
            log.level: debug
            files.render:
              - {config: p/db, path: FOLDER/db.env, reload: [/bin/sh, -c, cp FOLDER/db.env FOLDER/program]}
            """
                .formatted(node.rpcAddr())
                .replace("FOLDER", folder.toString()));
    Consumer<ProcessBuilder> clock = CLOCKS.get(node.name()).passing();
    PackagedProgram agent =
        PROGRAMS.start(
            isOnSmallDisk(node) ? clock.andThen(disk.enclosure().inside()) : clock,
            "agent",
            "--config=" + settings);
    AGENTS.put(node.name(), agent);
  }

  private static ConfDir conf(SerfNode node) {
    return isOnSmallDisk(node) ? disk.conf("conf") : new ConfDir(temp.resolve(node.name()));
  }

  /** Starts the publication of the next content on the first node. */
  private static PackagedProgram publish(String... options) throws IOException {
    last++;
    Path file = Files.writeString(temp.resolve("db.json"), "{\"n\": " + last + "}");
    List<String> arguments =
        new ArrayList<>(List.of("config", "publish", "p", "db", file.toString()));
    arguments.addAll(List.of(options));
    arguments.add("--rpc-addr=" + nodes.get(0).rpcAddr());
    arguments.add("--conf-dir=" + temp.resolve("command"));
    return PROGRAMS.start(arguments.toArray(String[]::new));
  }

  /** Returns what the program of a node has read, or an empty text. */
  private static String used(SerfNode node) {
    Path program = conf(node).file("program");
    try {
      return Files.exists(program) ? Files.readString(program).strip() : "";
    } catch (IOException e) {
      return ""; // The file is being replaced.
    }
  }

  private static String content(int number) {
    return "n=" + number;
  }

  /**
   * Waits until {@code count} nodes use the latest content, and returns the node that received it
   * last.
   */
  private static SerfNode awaitUpdated(int count) {
    Set<SerfNode> using = new LinkedHashSet<>();
    Waiting.until(
        "turn " + count,
        () -> {
          nodes.stream().filter(node -> used(node).equals(content(last))).forEach(using::add);
          assertThat(using).hasSizeGreaterThanOrEqualTo(count);
        });
    return List.copyOf(using).get(count - 1);
  }

  /** Advances the clocks of these nodes until they roll back automatically. */
  private static void passSilence(List<SerfNode> some) {
    for (SerfNode node : some) {
      int minutes = MINUTES.merge(node.name(), SILENCE_MINUTES, Integer::sum);
      CLOCKS.get(node.name()).jump("+" + minutes + "m");
    }
  }

  private static void kill(PackagedProgram program) {
    program.process().destroyForcibly();
    assertThat(program.status()).isEqualTo(137);
  }

  /**
   * Waits until the command has exited and all nodes have the same version.
   *
   * @param before the number in the previous content
   * @return whether the nodes have the new version
   */
  private static boolean assertEqual(PackagedProgram command, int before) {
    boolean isPublished = command.status() == 0;
    AtomicLong nextJump = new AtomicLong(System.nanoTime());
    Waiting.until(
        "the same version on all nodes",
        () -> {
          // Gossip can deliver the command's last query after a jump, which restarts the timeout.
          if (!isPublished && System.nanoTime() - nextJump.get() >= 0) {
            passSilence(nodes);
            nextJump.set(System.nanoTime() + JUMP_INTERVAL.toNanos());
          }
          assertThat(nodes.stream().map(RolloutFaultsIT::used).distinct()).hasSize(1);
          Run status =
              Run.of("config", "status", "p", "db", "--rpc-addr=" + nodes.get(0).rpcAddr());
          assertThat(status.status()).as(status.toString()).isZero();
          assertThat(status.out().split("newest", -1)).as(status.out()).hasSize(NODES + 1);
        });
    String now = used(nodes.get(0));
    assertThat(now).as(command.toString()).isIn(content(before), content(last));
    if (isPublished) {
      assertThat(now).isEqualTo(content(last));
    }
    return now.equals(content(last));
  }

  private interface Cause {
    void in(SerfNode node, PackagedProgram command) throws IOException;
  }

  /**
   * Injects a fault on the node that received the version last. A full run does so for each batch,
   * a short run for a random one.
   */
  private static void assertEqualAfter(Trial trial, Cause fault) throws IOException {
    List<Integer> counts =
        trial.isFull() ? List.of(1, 2, 3) : List.of(1 + trial.random().nextInt(NODES));
    int published = 0;
    for (int count : counts) {
      int before = last;
      PackagedProgram command = publish("--rolling", "--soak=1s");
      fault.in(awaitUpdated(count), command);
      if (assertEqual(command, before)) {
        published++;
      } else {
        last = before;
      }
    }
    trial.report(
        "%d times, each in a different batch; afterwards all nodes had the new version %d times, the old one %d times",
        counts.size(), published, counts.size() - published);
  }

  @Fault("SIGKILL of config publish --rolling")
  void theCommandIsKilled(Trial trial) throws IOException {
    assertEqualAfter(trial, (node, command) -> kill(command));
  }

  @Fault("SIGKILL of serf-handler agent during a rolling update")
  void aProgramIsKilled(Trial trial) throws IOException {
    assertEqualAfter(
        trial,
        (node, command) -> {
          kill(AGENTS.get(node.name()));
          startAgent(node);
        });
  }

  @Fault("SIGKILL of the Serf agent during a rolling update")
  void aSerfAgentIsKilled(Trial trial) throws IOException {
    assertEqualAfter(
        trial,
        (node, command) -> {
          node.kill();
          if (trial.isFull()) {
            other(node).awaitStatus(node, "failed");
          }
          node.restart();
          node.join(other(node));
        });
  }

  private static SerfNode other(SerfNode node) {
    return nodes.get(node.equals(nodes.get(0)) ? 1 : 0);
  }

  @Fault("SIGSTOP of the Serf agent during a rolling update")
  void aSerfAgentHangs(Trial trial) throws IOException {
    assertEqualAfter(
        trial,
        (node, command) -> {
          node.pause();
          passSilence(List.of(node));
          Waiting.until(
              "the program follows while Serf hangs, unless the version was published before",
              () -> assertThat(used(node).equals(content(last)) && command.isRunning()).isFalse());
          node.resume();
        });
  }

  @Fault("a node loses power during a rolling update, and the command is killed")
  void aNodeLosesItsPower(Trial trial) throws IOException {
    assertEqualAfter(
        trial,
        (node, command) -> {
          kill(AGENTS.get(node.name()));
          node.kill();
          kill(command);
          passSilence(nodes);
          node.restart();
          node.join(other(node));
          startAgent(node);
        });
  }

  @Fault("the disk is full while a node rolls back to the published version")
  void aDiskIsFull(Trial trial) throws IOException {
    SerfNode full = nodes.get(NODES - 1);
    int rounds = trial.rounds(1, 3);
    for (int i = 0; i < rounds; i++) {
      int before = last;
      // The command is stopped before the soak time ends.
      PackagedProgram command = publish("--rolling", "--soak=1h");
      Waiting.until("its turn", () -> assertThat(used(full)).isEqualTo(content(last)));
      command.awaitErr("waiting for the soak time");
      LogPoint filled = LogPoint.of(AGENTS.get(full.name()));
      disk.fill();
      command.signal("TERM");
      filled.await("cannot roll back p/db to the published version", "No space left on device");
      disk.free();
      assertThat(assertEqual(command, before)).isFalse();
      last = before;
    }
    trial.report("%d times full, the old version on all nodes afterwards", rounds);
  }
}
