package io.github.serfhandler.app.faults;

import static io.github.serfhandler.app.faults.HistoryClients.pick;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.faults.ClusterHistory.Violation;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionTimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * The three nodes of a {@link ClusterHistoryIT}, with random settings. Any thread may select and
 * read nodes; one thread starts and stops them.
 */
final class ClusterHistoryNodes {
  /** Longer than the longest interval of anti-entropy. */
  static final Duration TIMEOUT = Duration.ofSeconds(90);

  /** What a stopped node returns with. */
  enum Restart {
    SAME_DISK,
    OLD_DISK,
    EMPTY_DISK,
    NEW_MACHINE
  }

  /** The origin of the peer port's secret. */
  enum PeerPort {
    KEYRING,
    SECRET,
    DISABLED
  }

  final ClusterHistory history;
  final PeerPort peerPort;
  private final String name;
  private final SerfCluster serf;
  private final Programs programs;
  private final Path temp;
  private final Random random;
  private final String settings;
  private final boolean hasZones;
  private final int port = FreePort.find();
  private final List<ClusterHistoryNode> running = new CopyOnWriteArrayList<>();

  /** One element for each write that may exist only on the node that acknowledged it. */
  private final List<ClusterHistoryNode> reserved = new CopyOnWriteArrayList<>();

  private @Nullable ClusterHistoryNode stopping;
  private int machines;

  /** Starts and joins the Serf agents, but starts no daemon. */
  ClusterHistoryNodes(
      String name,
      SerfCluster serf,
      Programs programs,
      Path temp,
      ClusterHistory history,
      Random random)
      throws IOException {
    this.name = name;
    this.serf = serf;
    this.programs = programs;
    this.temp = temp;
    this.history = history;
    this.random = random;
    this.peerPort =
        random.nextBoolean() ? pick(List.of(PeerPort.values()), random) : PeerPort.KEYRING;
    this.hasZones = random.nextBoolean();
    this.settings =
        "config.history: %d\n%s"
            .formatted(pick(List.of(0, 1, 10), random), random.nextBoolean() ? signing() : "");
    history.log("cluster %s: peer port %s, %s".formatted(name, peerPort, settings));
    for (boolean isWatcher : List.of(true, true, random.nextBoolean())) {
      ClusterHistoryNode node = create(isWatcher);
      running.forEach(other -> node.serf.join(other.serf));
      running.add(node);
    }
  }

  private String signing() throws IOException {
    SigningKey.Pair key = SigningKey.generate("ops");
    HistoryNode.writePrivate(temp.resolve("ops.key"), key.text());
    return "config.fleet: history\nconfig.trusted: ['%s']\nconfig.signing_key_file: %s\n"
        .formatted(key.publicKey().text(), temp.resolve("ops.key"));
  }

  private ClusterHistoryNode create(boolean isWatcher) throws IOException {
    String node = name + "n" + ++machines;
    SerfOptions options = SerfOptions.named(node).withProfile("lan").withTag("products", "p:s");
    if (hasZones) {
      options = options.withTag("zone", pick(List.of("east", "west"), random));
    }
    if (random.nextInt(3) == 0) {
      options = options.withTag("ephemeral", "true");
    }
    Path keyring = temp.resolve(node + ".keyring");
    if (peerPort == PeerPort.KEYRING) {
      HistoryNode.writePrivate(keyring, "[\"c29hay10ZXN0LWtleS0xNg==\"]");
      options = options.withSetting("keyring_file", keyring.toString());
    }
    SerfNode agent;
    synchronized (serf) { // Concurrent clusters share it.
      agent = serf.start(options);
    }
    String listen = "peer.listen: %s:%d\n".formatted(agent.host(), port);
    String peer =
        switch (peerPort) {
          case KEYRING -> listen + "keyring_file: " + keyring;
          case SECRET -> listen + "peer.secret: example-secret-of-this-test";
          case DISABLED -> "";
        };
    history.log("node %s: tags %s, watcher %s".formatted(node, options.tags(), isWatcher));
    return new ClusterHistoryNode(
        agent, isWatcher, settings + peer, programs, temp, history.logOf(node));
  }

  List<ClusterHistoryNode> running() {
    return List.copyOf(running);
  }

  List<ClusterHistoryNode> watchers() {
    return running.stream().filter(node -> node.isWatcher).toList();
  }

  /** Selects a node that keeps running until {@link #release}. */
  synchronized ClusterHistoryNode reserve(Random choice) {
    ClusterHistoryNode node =
        pick(running.stream().filter(one -> !one.equals(stopping)).toList(), choice);
    reserved.add(node);
    return node;
  }

  void release(ClusterHistoryNode node) {
    reserved.remove(node);
  }

  private synchronized void excludeFromWrites(@Nullable ClusterHistoryNode node) {
    stopping = node;
  }

  /**
   * Stops a node after its writes were judged, because no write survives the loss of its only copy.
   */
  void stop(ClusterHistoryNode node, Restart restart) {
    excludeFromWrites(node);
    Awaitility.await("the writes on " + node)
        .atMost(TIMEOUT.multipliedBy(3))
        .until(() -> !reserved.contains(node));
    running.remove(node);
    excludeFromWrites(null);
    String signal = pick(List.of("KILL", "TERM"), random);
    boolean stopsSerf = restart == Restart.NEW_MACHINE || random.nextInt(4) > 0;
    history.log("node %s: SIG%s, Serf stops: %s".formatted(node, signal, stopsSerf));
    node.stop(signal);
    if (stopsSerf) {
      node.serf.kill();
    }
  }

  /** Starts a stopped node or its replacement, and returns it as soon as its API responds. */
  ClusterHistoryNode start(ClusterHistoryNode stopped, Restart restart) throws IOException {
    ClusterHistoryNode node = restart == Restart.NEW_MACHINE ? create(stopped.isWatcher) : stopped;
    boolean isEmpty = restart == Restart.EMPTY_DISK || restart == Restart.NEW_MACHINE;
    if (isEmpty) {
      node.installImageOf(stopped);
    } else if (restart == Restart.OLD_DISK) {
      node.restoreDisk();
    }
    if (!node.serf.isRunning()) {
      node.serf.restart();
    }
    // With a keyring, the daemon joins the peers that it remembers, as after a real boot.
    boolean rejoins = peerPort == PeerPort.KEYRING && !isEmpty && random.nextBoolean();
    if (!rejoins) {
      node.serf.join(pick(running(), random).serf);
    }
    history.log("node %s: starts with %s, rejoins by itself: %s".formatted(node, restart, rejoins));
    node.start();
    node.awaitApi();
    running.add(node);
    history.log("node %s: the API responds".formatted(node));
    return node;
  }

  /** Returns each running node's value of a key, by the node's name. */
  Map<String, String> read(String key) {
    Map<String, String> values = new TreeMap<>();
    running.forEach(node -> values.put(node.toString(), node.read(key).orElse("(error)")));
    return values;
  }

  /** Returns whether all nodes have the same value, which is one of the allowed values. */
  static boolean agree(Map<String, String> values, Set<String> allowed) {
    return Set.copyOf(values.values()).size() == 1 && allowed.containsAll(values.values());
  }

  /**
   * Returns the values that the nodes end up with, and reports them unless they {@link #agree}.
   *
   * @param finalAgreement how long all nodes must have one incorrect value to end the wait early
   */
  @CanIgnoreReturnValue
  Set<String> expect(
      String key, Set<String> allowed, Duration finalAgreement, Violation otherwise) {
    Map<String, String> values = new TreeMap<>();
    AtomicLong lastDifference = new AtomicLong(System.nanoTime());
    boolean unused =
        eventually(() -> {
          values.clear();
          values.putAll(read(key));
          if (Set.copyOf(values.values()).size() > 1) {
            lastDifference.set(System.nanoTime());
          }
          return agree(values, allowed)
              || System.nanoTime() - lastDifference.get() > finalAgreement.toNanos();
        });
    if (!agree(values, allowed)) {
      history.report(otherwise, "%s: expected %s, but found %s".formatted(key, allowed, values));
    }
    return Set.copyOf(values.values());
  }

  /** Repeats an operation as a client would, and reports it if the node never accepts it. */
  @CanIgnoreReturnValue
  boolean repeatUntilAccepted(String description, Callable<Boolean> operation) {
    boolean isAccepted = eventually(operation);
    if (!isAccepted) {
      history.report(Violation.OPERATION_NEVER_ACCEPTED, description);
    }
    return isAccepted;
  }

  static boolean eventually(Callable<Boolean> condition) {
    try {
      Awaitility.await()
          .pollInSameThread()
          .dontCatchUncaughtExceptions()
          .pollDelay(Duration.ZERO)
          .pollInterval((count, previous) -> Duration.ofMillis(Math.min(1000, 50L * count)))
          .atMost(TIMEOUT)
          .until(condition);
      return true;
    } catch (ConditionTimeoutException e) {
      return false;
    }
  }
}
