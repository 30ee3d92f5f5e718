package io.github.serfhandler.config.sync;

import io.github.serfhandler.config.ClusterIdentity;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.PublicKey;
import io.github.serfhandler.config.StoredSignatures.Signed;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.config.sync.SignatureExchange.NodeKeys;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * Collects the signatures of all nodes, and replaces them with those of another key. Confined to
 * one thread, which waits while a few others talk to one node each.
 *
 * <p>Any member can claim any version, so only the newest version of a key for which some node has
 * a verifiable signature is signed. For example, if nodes report the signed versions 3 and 4 and a
 * forged version 9, then 4 is signed, 9 is reported, and 3 is left to anti-entropy.
 */
public final class Resigner {
  private static final int PARALLEL_NODES = 16;

  /**
   * A signature that some nodes store. Immutable.
   *
   * @param signer the trusted key that has made it; empty if there is none
   * @param target the verified version that these nodes can get a new signature for, if any
   */
  public record Finding(Signed stored, Optional<PublicKey> signer, Optional<Signed> target) {
    /** Returns whether the nodes lack the signature of the given key for the target. */
    public boolean needsSignature(PublicKey key) {
      return target.isPresent()
          && (!target.get().version().equals(stored.version())
              || signer.filter(one -> one.key().equals(key.key())).isEmpty());
    }
  }

  private final SignatureExchange exchange;
  private final List<Map.Entry<String, InetSocketAddress>> nodes;
  private final Function<Signed, Optional<PublicKey>> verifier;
  private final Consumer<String> progress;

  /** The indexes of the nodes with each signature. Worker threads synchronise on this map. */
  private final Map<Signed, BitSet> holders = new LinkedHashMap<>();

  private final Map<String, NodeKeys> responses = new ConcurrentHashMap<>();
  private final Map<String, String> failures = new ConcurrentHashMap<>();

  /**
   * Creates a resigner that has read nothing yet.
   *
   * @param nodes the peer ports by node name
   * @param verifier returns the trusted key that has signed a version for this cluster
   */
  public Resigner(
      PeerSecret secret,
      Map<String, InetSocketAddress> nodes,
      Function<Signed, Optional<PublicKey>> verifier,
      Consumer<String> progress) {
    this.exchange = new SignatureExchange(secret);
    this.nodes = List.copyOf(new TreeMap<>(nodes).entrySet());
    this.verifier = verifier;
    this.progress = progress;
  }

  /** Reads the signatures of all nodes that have not failed. Superseded values are omitted. */
  public List<Finding> read() throws InterruptedException {
    holders.clear();
    forEachNode(
        "reading signatures",
        (index, name, peer) -> responses.put(name, exchange.read(peer, one -> add(one, index))));
    Map<Signed, PublicKey> signers = new HashMap<>();
    Map<Key, Signed> newest = new HashMap<>();
    for (Signed one : holders.keySet()) {
      Optional<PublicKey> signer = verifier.apply(one);
      if (signer.isPresent()) {
        signers.put(one, signer.get());
        newest.merge(one.key(), one, (a, b) -> b.version().isNewerThan(a.version()) ? b : a);
      }
    }
    List<Finding> found = new ArrayList<>();
    for (Signed one : holders.keySet()) {
      Signed verified = newest.get(one.key());
      if (verified == null || one.version().isNewerThan(verified.version())) {
        found.add(new Finding(one, Optional.empty(), Optional.empty()));
      } else if (verified.version().equals(one.version()) || verified.version().deleted()) {
        found.add(new Finding(one, Optional.ofNullable(signers.get(one)), Optional.of(verified)));
      }
    }
    return found;
  }

  private void add(Signed one, int node) {
    synchronized (holders) {
      holders.computeIfAbsent(one, any -> new BitSet()).set(node);
    }
  }

  /** Signs the targets of findings of the last {@link #read}, and sends them to their nodes. */
  public void sign(List<Finding> findings, SigningKey key) throws InterruptedException {
    Map<Signed, BitSet> receivers = new LinkedHashMap<>();
    for (Finding finding : findings) {
      Signed old = finding.target.orElseThrow();
      // The new signature is valid in the same cluster as the verified one.
      String signature =
          old.signature()
              .flatMap(ClusterIdentity::ofSignature)
              .map(key::forCluster)
              .orElseGet(key::withoutCluster)
              .signVersion(old.key(), old.version());
      receivers
          .computeIfAbsent(
              new Signed(old.key(), old.version(), Optional.of(signature)), any -> new BitSet())
          .or(indexes(finding));
    }
    forEachNode(
        "storing signatures",
        (index, name, peer) ->
            exchange.replace(
                peer,
                receivers.entrySet().stream()
                    .filter(one -> one.getValue().get(index))
                    .map(Map.Entry::getKey)
                    .toList()));
  }

  /** Returns the nodes that store a finding of the last {@link #read}. */
  public List<String> nodes(Finding finding) {
    return indexes(finding).stream().mapToObj(index -> nodes.get(index).getKey()).toList();
  }

  private BitSet indexes(Finding finding) {
    return Objects.requireNonNull(holders.get(finding.stored));
  }

  /** Returns the last response of each node. */
  public Map<String, NodeKeys> responses() {
    return Map.copyOf(responses);
  }

  /** Returns why requests have failed, by node. */
  public Map<String, String> failures() {
    return Map.copyOf(failures);
  }

  private interface NodeTask {
    void run(int index, String name, InetSocketAddress peer) throws InterruptedException;
  }

  private void forEachNode(String activity, NodeTask task) throws InterruptedException {
    ExecutorService threads = Executors.newFixedThreadPool(PARALLEL_NODES);
    try {
      Map<String, Future<?>> results = new LinkedHashMap<>();
      for (int i = 0; i < nodes.size(); i++) {
        int index = i;
        String name = nodes.get(i).getKey();
        if (!failures.containsKey(name)) {
          results.put(
              name,
              threads.submit(() -> {
                task.run(index, name, nodes.get(index).getValue());
                return name;
              }));
        }
      }
      int done = 0;
      for (Map.Entry<String, Future<?>> result : results.entrySet()) {
        progress.accept("%s: %d of %d nodes".formatted(activity, done++, results.size()));
        try {
          result.getValue().get();
        } catch (ExecutionException e) {
          failures.put(
              result.getKey(),
              String.valueOf(
                  e.getCause() instanceof PeerException peer ? peer.getMessage() : e.getCause()));
        }
      }
    } finally {
      threads.shutdownNow();
      progress.accept("");
    }
  }
}
