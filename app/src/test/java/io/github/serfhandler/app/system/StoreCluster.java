package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.LiveFiles;
import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * Nodes of the product {@code p} with {@code serf-handler agent}, and watchers on nodes without
 * tags. Confined to the test's thread.
 */
public final class StoreCluster {
  private final SerfCluster serf;
  private final Programs programs;
  private final Path temp;
  private final ConfigCluster cluster;
  private final Path watcherRoot;
  private final String keyPrefix;
  private List<SerfNode> nodes = List.of();
  private int views;

  /**
   * Creates a cluster whose daemons get these {@code agent} options. {@code HOST} is replaced by
   * the node's address.
   */
  public StoreCluster(SerfCluster serf, Programs programs, Path temp, String... options) {
    this.serf = serf;
    this.programs = programs;
    this.temp = temp;
    this.cluster = new ConfigCluster(serf, programs, temp, options);
    this.watcherRoot = temp;
    this.keyPrefix = "";
  }

  private StoreCluster(StoreCluster shared, Programs programs, Path watcherRoot, String keyPrefix) {
    this.serf = shared.serf;
    this.programs = programs;
    this.temp = shared.temp;
    this.cluster = shared.cluster;
    this.watcherRoot = watcherRoot;
    this.keyPrefix = keyPrefix;
    this.nodes = shared.nodes;
  }

  /**
   * Returns a view for one of several tests that share these nodes. The view sees only the keys
   * that start with a prefix of its own; {@link #key} adds that prefix, and the other methods take
   * and return names without it.
   *
   * @param programs runs the watchers of the test
   * @param folder holds the state of these watchers, so that they start without any
   */
  public StoreCluster forTest(Programs programs, Path folder) {
    views++;
    return new StoreCluster(this, programs, folder, "t" + views + "-");
  }

  /** See {@link ConfigCluster#withLanProfile}. */
  public StoreCluster withLanProfile() {
    ConfigCluster unused = cluster.withLanProfile();
    return this;
  }

  /** Returns the key that the configuration source must use for this name. */
  public String key(String name) {
    return keyPrefix + name;
  }

  /** Starts the nodes of the product. */
  public List<SerfNode> start(String... names) {
    nodes = cluster.start(names);
    return nodes;
  }

  /** Starts a node without a product, for a watcher. */
  public SerfNode coordinator(String name) {
    SerfNode node = serf.start(cluster.node(name));
    if (!nodes.isEmpty()) {
      node.join(nodes.get(0));
    }
    return node;
  }

  /** Starts {@code serf-handler watch ...} on a node. */
  public PackagedProgram watch(SerfNode node, String... args) {
    return watch(program -> {}, node, args);
  }

  /** Starts {@code serf-handler watch ...} on a node, after changes to its command line. */
  public PackagedProgram watch(Consumer<ProcessBuilder> changes, SerfNode node, String... args) {
    List<String> all = new ArrayList<>();
    all.add("watch");
    all.addAll(List.of(args));
    all.add("--rpc-addr=" + node.rpcAddr());
    all.add(new ConfDir(watcherRoot.resolve(node.name())).option());
    return programs.start(changes, all.toArray(new String[0]));
  }

  public ConfDir conf(SerfNode node) {
    return cluster.conf(node);
  }

  /** Returns the contents of a node's files by key, without versions. */
  public Map<String, String> contents(SerfNode node) {
    Map<String, String> contents = new TreeMap<>();
    for (Map.Entry<String, String> file : cluster.files(node).entrySet()) {
      String key = file.getKey();
      if (key.startsWith(keyPrefix)) {
        contents.put(key.substring(keyPrefix.length()), content(key, file.getValue()));
      }
    }
    return contents;
  }

  /** Returns the version of a key on a node. */
  public long version(SerfNode node, String name) {
    String key = key(name);
    return parsed(key, cluster.files(node).getOrDefault(key, "{\"_version\":0}"))
        .version()
        .number();
  }

  private static String content(String key, String file) {
    return parsed(key, file).content().orElseThrow().compact();
  }

  private static Update parsed(String key, String file) {
    return Update.ofFile(new Key("p", key), file.getBytes(StandardCharsets.UTF_8));
  }

  /** Waits until every node of the product has exactly these contents. */
  public void awaitContents(Map<String, String> contents) {
    for (SerfNode node : nodes) {
      Waiting.until(
          "the configuration of " + node.name(),
          () -> assertThat(contents(node)).as(node.name()).isEqualTo(contents));
    }
  }

  /** Returns the number of nodes with temporary or incomplete files. */
  public long leftovers() {
    long count = 0;
    for (SerfNode node : nodes) {
      Path product = temp.resolve(node.name()).resolve("p");
      count += LiveFiles.below(product, name -> name.contains(".tmp")).size();
    }
    return count;
  }
}
