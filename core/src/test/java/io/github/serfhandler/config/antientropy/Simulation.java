package io.github.serfhandler.config.antientropy;

import io.github.serfhandler.config.Version;
import io.github.serfhandler.testing.VirtualTime;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.function.BooleanSupplier;

/**
 * Simulates a cluster in virtual time on one thread. The same seed gives the same run.
 *
 * <p>By default, gossip has unlimited capacity, and {@link #gossip} decides whether a node misses a
 * broadcast altogether. After {@link #limitCapacity}, it decides whether a single packet is lost.
 */
final class Simulation extends VirtualTime {
  static final long SECOND = 1_000_000_000L;
  static final String PRODUCT = "product1";

  private static final long TO_ITSELF = 400_000;
  private static final long DIRECT_DELAY = 4_000_000;

  final AntiEntropySettings settings;
  final SplittableRandom random;
  final List<SimNode> nodes = new ArrayList<>();
  final Set<String> products;

  /**
   * The newest version of each key that was published or present at the start, by product and key.
   */
  final Map<String, Map<String, Version>> newest = new HashMap<>();

  Gossip gossip = Gossip.PERFECT;
  long digests;
  long repairs;
  long pulls;
  long directMessages;

  /** All events that the Serf agents have broadcast. */
  final List<SimSerfAgent.UserEvent> userEvents = new ArrayList<>();

  /** Whether every pull fails. */
  boolean pullsFail;

  private boolean isCapacityLimited;

  Simulation(long seed, Set<String> products) {
    this(seed, products, AntiEntropySettings.DEFAULT);
  }

  Simulation(long seed, Set<String> products, AntiEntropySettings settings) {
    this.random = new SplittableRandom(seed);
    this.products = products;
    this.settings = settings;
  }

  static String name(int number) {
    return "node" + number;
  }

  SimNode node(String name) {
    return nodes.get(Integer.parseInt(name.substring("node".length())));
  }

  /** Adds a node, which joins the network at {@link #start}. */
  SimNode add(boolean servesPulls) {
    SimNode node = new SimNode(this, nodes.size(), servesPulls);
    nodes.add(node);
    return node;
  }

  /** Sends all further broadcasts through {@link SimSerfAgent}. No node may be added afterwards. */
  void limitCapacity() {
    isCapacityLimited = true;
    nodes.forEach(node -> node.serf.start());
    probe();
  }

  private void probe() {
    nodes.forEach(node -> node.serf.probe());
    at(now + SECOND, this::probe);
  }

  /** Returns a random other node. */
  SimNode otherThan(SimNode node) {
    return nodes.get((node.number + 1 + random.nextInt(nodes.size() - 1)) % nodes.size());
  }

  /** Writes a revision to a node's disk before its start. */
  void store(SimNode node, String product, String key, Version revision) {
    node.disk.computeIfAbsent(product, any -> new HashMap<>(16)).put(key, revision);
    expect(product, key, revision);
  }

  void expect(String product, String key, Version revision) {
    newest
        .computeIfAbsent(product, any -> new HashMap<>())
        .merge(key, revision, (a, b) -> a.isNewerThan(b) ? a : b);
  }

  /** Starts or restarts a node. */
  void start(SimNode node) {
    node.start(products, nodes.size(), now);
    wake(node);
  }

  void startAll() {
    for (SimNode node : nodes) {
      start(node);
    }
  }

  /** Schedules an action of a node, which is delayed while the node is slow or suspended. */
  void at(long time, SimNode node, Runnable what) {
    at(
        time,
        () -> {
          if (node.runsAt() > now) {
            at(node.runsAt(), node, what);
          } else {
            what.run();
            wake(node);
          }
        });
  }

  /** Sends a direct message, which is lost like any other. */
  void send(SimNode from, SimNode to, Runnable onArrival) {
    directMessages++;
    if (from.part == to.part && gossip.arrivals(random) > 0) {
      at(
          now + DIRECT_DELAY,
          to,
          () -> {
            if (to.up) {
              onArrival.run();
            }
          });
    }
  }

  /** Publishes a revision: the sender and each receiver store it. */
  void publish(SimNode node, String product, String key, Version revision) {
    expect(product, key, revision);
    broadcast(node, Message.update(product, key, revision));
  }

  void broadcast(SimNode sender, Message message) {
    if (message.isDigest()) {
      digests++;
    } else {
      repairs++;
    }
    if (isCapacityLimited) {
      sender.serf.broadcast(message);
      return;
    }
    deliver(sender, message, now + TO_ITSELF);
    for (SimNode node : nodes) {
      if (node != sender && node.part == sender.part) {
        for (int i = gossip.arrivals(random); i > 0; i--) {
          deliver(node, message, now + Gossip.delay(nodes.size(), random));
        }
      }
    }
  }

  void deliver(SimNode node, Message message, long at) {
    at(
        at,
        node,
        () -> {
          if (node.up) {
            message.reach(node, now);
          }
        });
  }

  void pull(SimNode node, String product, SimNode from) {
    pulls++;
    at(
        from.runsAt() + SECOND / 5,
        node,
        () -> {
          if (node.up && from.up && node.part == from.part && !pullsFail) {
            Map.copyOf(from.disk.getOrDefault(product, Map.of()))
                .forEach((key, revision) -> node.take(product, key, revision, now));
            wake(node);
          }
        });
  }

  /** Schedules the node to run at its next deadline. */
  void wake(SimNode node) {
    if (!node.up) {
      return;
    }
    long next = Math.max(now, node.convergence().nextDeadline());
    if (next < node.wakesAt) {
      node.wakesAt = next;
      at(next, node, () -> runIfDue(node));
    }
  }

  private void runIfDue(SimNode node) {
    if (node.wakesAt <= now) {
      node.wakesAt = Long.MAX_VALUE;
      if (node.up && node.convergence().nextDeadline() <= now) {
        node.convergence().run(now);
      }
    }
  }

  /**
   * Advances the virtual time until the condition holds or {@code end} is reached, and returns
   * whether the condition holds.
   */
  boolean runUntil(BooleanSupplier so, long step, long end) {
    while (now < end && !so.getAsBoolean()) {
      runTo(Math.min(end, now + step));
    }
    return so.getAsBoolean();
  }

  /** Whether all nodes have the newest revisions. */
  boolean converged() {
    return outOfDate() == 0;
  }

  /** Returns the number of nodes with missing revisions. */
  int outOfDate() {
    int outOfDate = 0;
    for (SimNode node : nodes) {
      outOfDate += node.disk.equals(newest) ? 0 : 1;
    }
    return outOfDate;
  }

  /** Returns the number of digests and repairs sent so far. */
  long messages() {
    return digests + repairs;
  }
}
