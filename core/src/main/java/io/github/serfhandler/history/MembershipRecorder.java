package io.github.serfhandler.history;

import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.cluster.Absences;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.history.Change.Kind;
import io.github.serfhandler.util.Addresses;
import java.net.InetAddress;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;

/**
 * Adds the changes of membership that no snapshot shows to the {@link History}: new addresses,
 * removals, partitions, key rotations, and the machines that this node admits. Each method may have
 * its own thread, and none blocks.
 *
 * <p>It compares the {@link KnownNodes}, which are saved, so it also notices an address that has
 * changed while this node was switched off.
 */
public final class MembershipRecorder {
  /** A long name in a request must not push the address out of its entry. */
  private static final int MAX_NAME = 128;

  private final History history;
  private final AtomicReference<KnownNodes> last;
  private String key = "";

  /** Creates a recorder that starts with the nodes of the previous daemon or settings. */
  public MembershipRecorder(History history, KnownNodes saved) {
    this.history = history;
    this.last = new AtomicReference<>(saved);
  }

  /** Records the differences from the nodes of the last call. */
  @SuppressWarnings("ReferenceEquality") // Unchanged nodes are the same object.
  public void nodes(KnownNodes next) {
    KnownNodes before = last.getAndSet(next);
    if (next == before) {
      return;
    }
    compareAddresses(next.self(), before.address(), next.address());
    before
        .nodes()
        .forEach((name, old) -> {
          KnownNodes.Known now = next.nodes().get(name);
          if (now != null) {
            compareAddresses(name, old.address(), now.address());
          } else if (!name.equals(next.self())) {
            add(
                Kind.LEFT,
                name,
                "removal",
                "at " + old.address() + " was removed from the cluster");
          }
        });
    if (isIsolated(next) && !isIsolated(before)) {
      history.add(
          Kind.GUARD,
          "partition",
          "most nodes have failed in this node's view, which is probably a network partition");
    }
  }

  private static boolean isIsolated(KnownNodes nodes) {
    Absences absences = new Absences(nodes);
    List<String> failed =
        nodes.nodes().entrySet().stream()
            .filter(
                one -> one.getValue().isListed() && one.getValue().status() == MemberStatus.FAILED)
            .map(Map.Entry::getKey)
            .toList();
    return absences.largestGroup(failed) > absences.alive();
  }

  private void compareAddresses(String node, String before, String now) {
    if (!before.isEmpty() && !now.isEmpty() && !before.equals(now)) {
      add(Kind.JOINED, node, "address", "changed its address from " + before + " to " + now);
    }
  }

  /** Records a change of the gossip key with which this node encrypts, given its fingerprint. */
  public void key(String fingerprint) {
    if (!key.isEmpty() && !key.equals(fingerprint)) {
      history.add(
          Kind.AGENT, "keys", "the gossip key was rotated; earlier join tokens are invalid");
    }
    key = fingerprint;
  }

  /** Records that a machine has received the keys, whether or not it becomes a member. */
  public void admitted(String name, InetAddress address, Instant tokenExpiry) {
    String from = Addresses.text(address);
    add(
        Kind.JOINED,
        SafeText.shorten(name, MAX_NAME),
        from,
        "at %s received the cluster's keys from this node, with a token that expires at %s"
            .formatted(from, tokenExpiry));
  }

  /** Adds an entry. The {@link FlapFilter} counts each {@code series} of a node separately. */
  private void add(Kind kind, String node, String series, String what) {
    long now = history.now();
    Change change = new Change(now, now, kind, node, "", series, node + " " + what);
    history.find(to -> to.accept(change));
  }
}
