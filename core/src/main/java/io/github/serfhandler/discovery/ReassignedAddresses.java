package io.github.serfhandler.discovery;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.GuardState;
import io.github.serfhandler.catalog.GuardState.Loss;
import io.github.serfhandler.catalog.NaturalOrder;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.memberlist.GossipKeyProbe;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Trigger;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.ConnectProbe;
import io.github.serfhandler.util.LazyLogger;
import io.github.serfhandler.util.Names;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Finds the nodes with retained instances whose gossip address belongs to another machine now, for
 * example to a staging server. Thread-safe, but only one thread may {@link #probe}, and only one
 * may {@link #save}.
 *
 * <p>There are two kinds of evidence, and silence is neither:
 *
 * <ul>
 *   <li>Exactly one alive member, with another name, has the address.
 *   <li>The Serf agent at the address rejects the key that the local agent used when the retention
 *       began, and the local agent rejects that agent's key. No encryption counts as a key.
 * </ul>
 *
 * <p>During a key rotation, one of the two agents knows the other's key. If this side completes a
 * rotation, the lost node still accepts the earlier key, of which a {@linkplain
 * GossipKeyProbe#sample sample} is saved. If the other side completes one, it looks like another
 * cluster; see {@link #mayHaveMissedRotation}. No sample is taken for a node that the local agent
 * has forgotten, because that agent may have restarted with a wrong key.
 *
 * <p>The daemon probes up to 20 addresses every 1 to 10 s, depending on the size of the cluster.
 * The commands {@code members} and {@code event} probe once per run.
 */
public final class ReassignedAddresses implements AddressCheck {
  private static final String FILE = "lost-nodes.json";
  private static final Duration TIMEOUT = Duration.ofMillis(500);
  private static final int MAX_PROBED = 20;

  /** All consumers probe the same addresses, so the interval grows with the cluster. */
  private static final long INTERVAL_MILLIS_PER_NODE = 100;

  private static final long MIN_INTERVAL_MILLIS = 1_000;
  private static final long MAX_INTERVAL_MILLIS = 10_000;

  /** An agent logs an error for each probe, so an open port is left alone for some rounds. */
  private static final int QUIET_ROUNDS = 5;

  /** One loss of a node. Evidence about it says nothing about a later loss. */
  private record Absence(String node, Instant since) {}

  /** The gossip address of a lost node, and a message under the key that it had. */
  private record Identity(InetSocketAddress address, Payload sample) {}

  private record Input(Node self, Catalog catalog, Set<Absence> absences) {}

  private final StateFile file;
  private final Map<Absence, Identity> identities = new ConcurrentHashMap<>();
  private final Set<Absence> foreign = ConcurrentHashMap.newKeySet();
  private final Map<Absence, Integer> quietRounds = new HashMap<>();
  private Map<Absence, Identity> saved = Map.of();
  private final Trigger changes = new Trigger();

  /** Null while nothing is retained. */
  private volatile @Nullable Input input;

  /** Creates an instance without reading a file. */
  public ReassignedAddresses(FileStore store, Path confDir) {
    // System.getLogger opens every jar, which would slow down every run of a command.
    file = new StateFile(store, confDir, FILE, new LazyLogger(Discovery.class.getPackageName()));
  }

  @Override
  public Set<String> reassigned(Node self, Catalog catalog, List<Loss> losses, boolean mayBlock) {
    Set<Absence> absences = new HashSet<>();
    for (Loss loss : losses) {
      if (loss.retained() && loss.cause().isOutOfSight()) {
        absences.add(new Absence(loss.instance().node(), loss.at()));
      }
    }
    if (absences.isEmpty()) {
      input = null;
      if (!identities.isEmpty()) {
        identities.clear();
        changes.fire();
      }
      return Set.of();
    }
    input = new Input(self, catalog, absences);
    if (mayBlock) {
      restore();
      long unused = probe(() -> {});
      save();
    }
    Map<InetSocketAddress, Integer> members = new HashMap<>();
    catalog.nodes().stream()
        .filter(node -> node.status() == MemberStatus.ALIVE)
        .forEach(node -> address(node).ifPresent(used -> members.merge(used, 1, Integer::sum)));
    return absences.stream()
        .filter(one ->
            foreign.contains(one) || lastAddress(one, catalog).map(members::get).orElse(0) == 1)
        .map(Absence::node)
        .collect(Collectors.toSet());
  }

  private Optional<InetSocketAddress> lastAddress(Absence absence, Catalog catalog) {
    return catalog
        .node(absence.node)
        .flatMap(ReassignedAddresses::address)
        .or(() -> Optional.ofNullable(identities.get(absence)).map(Identity::address));
  }

  private static Optional<InetSocketAddress> address(Node node) {
    return Optional.ofNullable(node.addr())
        .map(addr -> new InetSocketAddress(addr, node.member().port()));
  }

  /** Returns whether the last pass has left anything to probe. */
  public boolean needsProbes() {
    return input != null;
  }

  /**
   * Probes some of the addresses, and returns the nanoseconds until the next call. Touches no file.
   *
   * @param onEvidence runs if another pass would end a retention
   */
  public long probe(Runnable onEvidence) {
    Input current = input;
    InetSocketAddress local = current == null ? null : address(current.self).orElse(null);
    if (current == null || local == null) {
      return WorkerThread.NEVER;
    }
    identities.keySet().retainAll(current.absences);
    foreign.retainAll(current.absences);
    identify(current, local);
    changes.fire();
    if (foreign.addAll(findForeign(local, mayHaveMissedRotation(current.catalog)))) {
      onEvidence.run();
    }
    long millis = Math.min(MAX_INTERVAL_MILLIS, INTERVAL_MILLIS_PER_NODE * current.catalog.alive());
    return TimeUnit.MILLISECONDS.toNanos(Math.max(MIN_INTERVAL_MILLIS, millis));
  }

  /** Remembers the address and the key of the nodes that have just failed. */
  private void identify(Input current, InetSocketAddress local) {
    Map<Absence, InetSocketAddress> added = new HashMap<>();
    for (Absence one : current.absences) {
      if (!identities.containsKey(one)) {
        lastAddress(one, current.catalog).ifPresent(address -> added.put(one, address));
      }
    }
    byte[] sample = added.isEmpty() ? null : GossipKeyProbe.sample(local).orElse(null);
    if (sample != null) {
      Payload shared = Payload.of(sample);
      added.forEach((one, address) -> identities.put(one, new Identity(address, shared)));
    }
  }

  private Set<Absence> findForeign(InetSocketAddress local, boolean mayHaveMissedRotation) {
    quietRounds.replaceAll((one, rounds) -> rounds - 1);
    quietRounds.values().removeIf(rounds -> rounds == 0);
    List<Map.Entry<Absence, Identity>> due = new ArrayList<>(identities.entrySet());
    due.removeIf(one -> quietRounds.containsKey(one.getKey()));
    Collections.shuffle(due);
    Map<Absence, InetSocketAddress> open = new HashMap<>();
    Map<Absence, byte[]> samples = new HashMap<>();
    for (Map.Entry<Absence, Identity> one : due.subList(0, Math.min(MAX_PROBED, due.size()))) {
      open.put(one.getKey(), one.getValue().address);
      samples.put(one.getKey(), one.getValue().sample.bytes());
    }
    open.keySet().removeAll(ConnectProbe.failures(open, TIMEOUT).keySet());
    open.keySet().forEach(one -> quietRounds.put(one, QUIET_ROUNDS));
    Map<Absence, byte[]> errors =
        GossipKeyProbe.errors(open, one -> Objects.requireNonNull(samples.get(one)), TIMEOUT);
    Map<Absence, InetSocketAddress> reverse = new HashMap<>();
    errors.forEach((one, error) -> {
      if (!mayHaveMissedRotation || !GossipKeyProbe.isEncrypted(error)) {
        reverse.put(one, local);
      }
    });
    return GossipKeyProbe.errors(reverse, one -> Objects.requireNonNull(errors.get(one)), TIMEOUT)
        .keySet();
  }

  /**
   * Returns whether the rest of the cluster may have replaced its key without this node. {@code
   * rotate-keys} locks out only ephemeral nodes, so this side must consist of those, and must have
   * lost a permanent node or be a minority.
   */
  private static boolean mayHaveMissedRotation(Catalog catalog) {
    Set<MemberStatus> permanent =
        catalog.nodes().stream()
            .filter(node -> !node.isEphemeral())
            .map(Node::status)
            .collect(Collectors.toSet());
    return !permanent.contains(MemberStatus.ALIVE)
        && (permanent.contains(MemberStatus.FAILED)
            || catalog.alive() == 1
            || catalog.alive() < catalog.failed());
  }

  /** Reads the addresses and samples that an earlier process has saved. */
  public void restore() {
    saved = file.read(Map.of(), ReassignedAddresses::parse);
    identities.putAll(saved);
  }

  private static Map<Absence, Identity> parse(JsonValue json) {
    Map<Absence, Identity> all = new HashMap<>();
    for (JsonValue one : json.required("nodes").asArray()) {
      all.put(
          new Absence(
              one.required("name").asText(), Instant.ofEpochMilli(one.required("since").asLong())),
          new Identity(
              Objects.requireNonNull(Addresses.parseWithPort(one.required("address").asText())),
              Payload.of(Base64.getDecoder().decode(one.required("sample").asText()))));
    }
    return all;
  }

  /** Saves the addresses and samples if they have changed, or if the last write has failed. */
  public void save() {
    changes.track();
    if (identities.equals(saved) && file.isWritten()) {
      return;
    }
    saved = new HashMap<>(identities);
    List<JsonValue> nodes = new ArrayList<>();
    saved.forEach((absence, identity) ->
        nodes.add(
            JsonObject.builder()
                .put("name", absence.node)
                .put("since", absence.since.toEpochMilli())
                .put("address", Addresses.text(identity.address))
                .put("sample", Base64.getEncoder().encodeToString(identity.sample.bytes()))
                .build()));
    if (nodes.isEmpty()) {
      file.remove();
    } else {
      file.write(JsonObject.builder().put("nodes", JsonArray.of(nodes)).build().compact() + "\n");
    }
  }

  /** Returns a note about the nodes whose retention has ended; empty if there are none. */
  public static List<Problem> problems(List<Loss> losses) {
    Set<String> nodes = new TreeSet<>(NaturalOrder.INSTANCE);
    losses.stream()
        .filter(loss -> loss.cause() == GuardState.Cause.REASSIGNED)
        .forEach(loss -> nodes.add(loss.instance().node()));
    return nodes.isEmpty()
        ? List.of()
        : List.of(
            Problem.note(
                    ProblemCode.ADDRESS_REASSIGNED,
                    "the instances of " + Names.of(nodes) + " are no longer retained")
                .because(
                    "the address belongs to another member, or to a cluster with another gossip key")
                .fix("if the machine is gone, replace it and remove its node"));
  }
}
