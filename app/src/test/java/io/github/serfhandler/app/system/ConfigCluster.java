package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.publish.Publisher;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * A test cluster of real Serf agents with the same product, each with {@code serf-handler agent}.
 * Confined to the test's thread.
 */
public final class ConfigCluster {
  private final SerfCluster serf;
  private final Programs programs;
  private final Path temp;
  private final Consumer<ProcessBuilder> changes;
  private final List<String> options;
  private final Map<String, PackagedProgram> running = new TreeMap<>();
  private String profile = "local";

  /**
   * Creates a cluster whose daemons get these {@code agent} options. {@code HOST} is replaced by
   * the node's address.
   */
  public ConfigCluster(SerfCluster serf, Programs programs, Path temp, String... options) {
    this(serf, programs, temp, program -> {}, options);
  }

  /** Creates a cluster whose daemons start after these changes to their command line. */
  ConfigCluster(
      SerfCluster serf,
      Programs programs,
      Path temp,
      Consumer<ProcessBuilder> changes,
      String... options) {
    this.changes = changes;
    this.serf = serf;
    this.programs = programs;
    this.temp = temp;
    this.options = List.of(options);
  }

  /** Selects Serf's {@code lan} profile, which four or more nodes need; see {@link SerfOptions}. */
  public ConfigCluster withLanProfile() {
    profile = "lan";
    return this;
  }

  /** Returns the options of a Serf agent with the profile of this cluster. */
  SerfOptions node(String name) {
    return SerfOptions.named(name).withProfile(profile);
  }

  /** Starts and joins the Serf agents, and starts their daemons. */
  public List<SerfNode> start(String... names) {
    List<SerfNode> nodes =
        serf.startJoined(Stream.of(names).map(n -> node(n).withTag("products", "p")).toList());
    for (SerfNode node : nodes) {
      handle(node);
    }
    for (SerfNode node : nodes) {
      PackagedProgram ignored = program(node).awaitErr("listening to user events and queries");
    }
    return nodes;
  }

  /** Starts {@code serf-handler agent} on a node. */
  public PackagedProgram handle(SerfNode node) {
    List<String> args = new ArrayList<>();
    args.add("agent");
    args.add("--rpc-addr=" + node.rpcAddr());
    args.add(conf(node).option());
    args.add("--log-level=debug");
    for (String option : options) {
      args.add(option.replace("HOST", node.host()));
    }
    PackagedProgram program = programs.start(changes, args.toArray(new String[0]));
    running.put(node.name(), program);
    return program;
  }

  public PackagedProgram program(SerfNode node) {
    return Objects.requireNonNull(running.get(node.name()), node.name());
  }

  public ConfDir conf(SerfNode node) {
    return new ConfDir(temp.resolve(node.name()));
  }

  /**
   * Runs {@code config WORDS MORE} in this process, with the options that select the node. A
   * command that waits for other nodes gets a long timeout.
   */
  public Run config(SerfNode node, String words, String... more) {
    List<String> args = new ArrayList<>(List.of("config"));
    args.addAll(List.of(words.split(" ")));
    args.addAll(List.of(more));
    if (words.contains("--wait") || (words.startsWith("status") && !words.contains("--timeout"))) {
      args.add(Waiting.PATIENT);
    }
    boolean local = words.matches("(get|list|history|diff|restore|export)\\b.*");
    if (!local) {
      args.add("--rpc-addr=" + node.rpcAddr());
    }
    if (!words.startsWith("status")) {
      args.add(conf(node).option());
    }
    return Run.of(args.toArray(new String[0]));
  }

  /** Sends updates through a node's agent without a pause. */
  public static void publish(SerfNode by, Update... updates) {
    SerfClientOptions options = SerfClientOptions.builder().address(by.rpc()).build();
    try (SerfClient client = SerfClient.open(options)) {
      Publisher publisher = new Publisher(client, Publisher.Limits.DEFAULT);
      for (Update update : updates) {
        Publisher.Message ignored = publisher.send(update, by.name(), false);
      }
    }
  }

  public static Update update(String key, long version, String text) {
    return Update.of(new Key("p", key), version, JsonObject.builder().put("text", text).build());
  }

  /** Waits until each of these nodes has exactly these files. */
  public void awaitFiles(List<SerfNode> nodes, Map<String, String> files) {
    for (SerfNode node : nodes) {
      Waiting.until(
          "the configuration of " + node.name(),
          () -> assertThat(files(node)).as(node.name()).isEqualTo(files));
    }
  }

  /** Returns the files of a node by key. */
  public Map<String, String> files(SerfNode node) {
    Path folder = conf(node).file("p");
    Map<String, String> files = new TreeMap<>();
    try (Stream<Path> entries = Files.list(folder)) {
      for (Path file : entries.filter(f -> f.toString().endsWith(".json")).toList()) {
        String name = file.getFileName().toString();
        files.put(name.substring(0, name.length() - ".json".length()), Files.readString(file));
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return files;
  }

  /** Returns the content of the file that a node writes for an update. */
  public static String file(Update update) {
    return new String(update.fileBytes(), java.nio.charset.StandardCharsets.UTF_8);
  }
}
