package io.github.serfhandler.cluster;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.NaturalOrder;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.StateTag;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.config.publish.Publisher;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.util.Addresses;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import java.util.function.BiPredicate;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The other nodes that this node has seen in its cluster, with their addresses. Used to detect a
 * split cluster. Immutable.
 *
 * <p>A newly started Serf agent knows no other members. With a different encryption key, or without
 * a join address, it stays alone. If all nodes join through web1 and web2, and those two restart at
 * the same time, they find only each other, while web3 to web9 see that both have left. Each side
 * looks healthy. This record reveals the split: a former member that is not a member now, although
 * Serf is running at its address, has split off.
 *
 * <p>Serf also forgets a node one day after it fails. If the cause was a network partition, the two
 * sides stay split after the network recovers.
 *
 * <p>A missing node is reported for a week, provided that serf-handler has responded there before
 * and Serf is running there now. Otherwise it was probably decommissioned. A node that is alone
 * does not forget the others, because it needs their addresses to rejoin. If only serf-handler was
 * uninstalled, the node has the tag {@value StateTag#NAME}.
 *
 * @param self the name of this node
 * @param address the address of this node. If both the name and the address change, the two fields
 *     keep their values until the node meets other members. If it knows none of them, the file was
 *     copied to another cluster, and its content is discarded
 * @param nodes the other nodes by name, at most {@value #MAX_NODES}
 */
public record KnownNodes(String self, String address, SortedMap<String, Known> nodes) {
  /** The name of the file in which the known nodes are saved. */
  public static final String FILE = "nodes.json";

  /** No nodes. */
  public static final KnownNodes NONE = new KnownNodes("", "", new TreeMap<>());

  /** How long a restarted Serf agent may need to rejoin the cluster. */
  public static final long JOIN_MILLIS = 5_000;

  /** The number of other nodes that are remembered, and whose status is queried. */
  public static final int MAX_NODES = 1000;

  /** How long the daemon of a rebooting node may be silent while Serf lists the node as alive. */
  private static final long REBOOT_MILLIS = Duration.ofMinutes(3).toMillis();

  private static final int MAX_PROBED = 20;
  private static final long MIN_REAP_MILLIS = Duration.ofHours(23).toMillis();
  private static final long MAX_MISSING_MILLIS = Duration.ofDays(7).toMillis();

  /** The result of a connection attempt to a node's Serf port. */
  public enum Port {
    /** No connection has been attempted. */
    UNKNOWN,
    /** Serf is running at the address. */
    OPEN,
    /** Serf is running at the address, and rejects the gossip encryption key of this node. */
    OTHER_KEY,
    /** Serf is not running at the address, or the network is partitioned. */
    CLOSED;

    private boolean isOpen() {
      return this == OPEN || this == OTHER_KEY;
    }
  }

  /**
   * What is known about one other node. Immutable.
   *
   * @param address the address of the node's Serf agent, such as {@code 10.0.0.2:7946}
   * @param status the node's last status in the member list
   * @param isListed whether the node is still in the member list
   * @param since when the node left the cluster or vanished from the member list, in epoch
   *     milliseconds; 0 if it has not
   * @param failedAt when the local node saw it fail, in epoch milliseconds; 0 if it has not failed
   * @param hasHandler whether the node has ever shown that it runs a daemon which responds to
   *     status queries
   * @param release what the node has shown about its release
   * @param silentUntil until when the node is assumed to run only Serf, in epoch milliseconds; 0 if
   *     there is no evidence for that
   * @param port whether Serf is running on the node; only known for nodes that failed, left or are
   *     missing
   * @param isEphemeral whether the node is replaced instead of repaired
   * @param rebootAt when the node announced its shutdown, or returned from it without a daemon, in
   *     epoch milliseconds; 0 if it has not, or the daemon is back
   */
  public record Known(
      String address,
      MemberStatus status,
      boolean isListed,
      long since,
      long failedAt,
      boolean hasHandler,
      Release release,
      long silentUntil,
      Port port,
      boolean isEphemeral,
      long rebootAt) {
    private static Known of(Node node, long now) {
      long failedAt = node.status() == MemberStatus.FAILED ? now : 0;
      return new Known(
          addressOf(node),
          node.status(),
          true,
          0,
          failedAt,
          hasRecordTag(node),
          Release.UNKNOWN,
          0,
          Port.UNKNOWN,
          node.isEphemeral(),
          StateTag.isShuttingDown(node) ? now : 0);
    }

    private boolean hasLeft() {
      return status != MemberStatus.ALIVE && status != MemberStatus.FAILED;
    }

    /** Returns whether the node has left or is unknown to the Serf agent. */
    private boolean isAbsent() {
      return !isListed || hasLeft();
    }

    private boolean hasFailed() {
      return status == MemberStatus.FAILED;
    }

    /** Returns whether Serf has reaped the node, which it does one day after a failure. */
    private boolean wasReaped() {
      return !isListed && failedAt > 0 && since - failedAt >= MIN_REAP_MILLIS;
    }

    boolean isAlive() {
      return isListed && status == MemberStatus.ALIVE;
    }

    /** Returns whether the node has disappeared without leaving. */
    private boolean isLost() {
      return !isListed && (!hasLeft() || wasReaped());
    }

    /** Returns whether the node may be running behind a network partition. */
    boolean isOutOfContact() {
      return hasFailed() || isLost();
    }

    /** Returns when the node failed, left or vanished, in epoch milliseconds; 0 if it is alive. */
    long absentSince() {
      return failedAt > 0 ? failedAt : since;
    }

    private boolean isOutdated(long now) {
      return since > 0 && now - since > MAX_MISSING_MILLIS;
    }

    /** Returns whether the node is not a member and has had enough time to rejoin. */
    private boolean isGone(long now) {
      return since > 0 && Reactions.isDue(TimeUnit.MILLISECONDS.toNanos(since + JOIN_MILLIS - now));
    }

    /** Returns this entry updated from the Serf agent's current member list. */
    private Known updatedFrom(Node node, long now) {
      Known next = of(node, now);
      boolean stays = next.hasLeft() ? hasLeft() : next.hasFailed() && hasFailed();
      long left = !next.hasLeft() ? 0 : stays ? since : now;
      boolean runs = !StateTag.isRemoved(node);
      // A machine that returns may have been reinstalled.
      boolean isSame = next.status == MemberStatus.ALIVE && next.address.equals(address);
      return new Known(
          next.address,
          next.status,
          true,
          left,
          stays && failedAt > 0 ? failedAt : next.failedAt,
          (hasHandler && runs) || next.hasHandler,
          runs ? release : Release.UNKNOWN,
          isSame ? silentUntil : 0,
          stays ? port : Port.UNKNOWN,
          next.isEphemeral,
          nextRebootAt(node, now));
    }

    /** The boot removes the announcement from the tags before the daemon adds its own. */
    private long nextRebootAt(Node node, long now) {
      if (rebootAt == 0) {
        return StateTag.isShuttingDown(node) ? now : 0;
      } else if (StateTag.isShuttingDown(node)) {
        return rebootAt;
      } else if (hasDaemonTag(node) || node.status() != MemberStatus.ALIVE) {
        return 0;
      }
      return !isAlive() ? now : now - rebootAt < REBOOT_MILLIS ? rebootAt : 0;
    }

    private Known missing(MemberStatus last, long now) {
      return unlisted(last, since > 0 ? since : now, failedAt);
    }

    private Known unlisted(MemberStatus last, long left, long failed) {
      return new Known(
          address, last, false, left, failed, hasHandler, release, 0, port, isEphemeral, rebootAt);
    }

    /**
     * Returns an entry that is neither probed nor reported. It still counts as failed for a key
     * rotation, because DHCP may have reassigned the address of a machine that is switched off.
     */
    private Known displaced() {
      return unlisted(MemberStatus.LEFT, since, since)
          .withFindings(false, release, 0, Port.UNKNOWN);
    }

    private Known withHandler() {
      return withFindings(true, release, 0, port);
    }

    private Known asked(Release shown, long until) {
      return withFindings(hasHandler || shown.hasRecords(), shown, until, port);
    }

    private Known with(Port found) {
      return withFindings(hasHandler, release, silentUntil, found);
    }

    /** Replaces what queries and probes have shown, as opposed to the member list. */
    private Known withFindings(boolean runs, Release shown, long until, Port found) {
      return new Known(
          address,
          status,
          isListed,
          since,
          failedAt,
          runs,
          shown,
          until,
          found,
          isEphemeral,
          rebootAt);
    }

    /** Returns whether the node is alive and has never responded to a query. */
    boolean isSilent() {
      return isAlive() && !hasHandler && release == Release.UNKNOWN;
    }

    private JsonObject json() {
      JsonObject.Builder json = JsonObject.builder();
      if (failedAt > 0) {
        json.put("failed_at", failedAt);
      }
      if (rebootAt > 0) {
        json.put("reboot_at", rebootAt);
      }
      if (isEphemeral) {
        json.put("ephemeral", true);
      }
      if (release != Release.UNKNOWN) {
        json.put("answered", true).put("release", release.word());
      }
      return json.put("address", address)
          .put("status", status.word())
          .put("listed", isListed)
          .put("since", since)
          .put("handler", hasHandler)
          .put("silent_until", silentUntil)
          .build();
    }

    private static Known parse(JsonValue json) {
      boolean hasAnswered = Json.isTrue(json, "answered");
      return new Known(
          json.required("address").asText(),
          MemberStatus.ofWord(json.required("status").asText()),
          json.required("listed").asBoolean(),
          json.required("since").asLong(),
          Json.number(json, "failed_at"),
          json.required("handler").asBoolean(),
          json.member("release")
              .map(word -> Release.of(word.asText()))
              .orElse(hasAnswered ? Release.UNCONFIRMED : Release.UNKNOWN),
          Json.number(json, "silent_until"),
          Port.UNKNOWN,
          Json.isTrue(json, "ephemeral"),
          Json.number(json, "reboot_at"));
    }

    // Written out, because linking the generated methods would slow down each start.
    @Override
    public boolean equals(@Nullable Object other) {
      return this == other
          || (other instanceof Known that
              && address.equals(that.address)
              && status.equals(that.status)
              && isListed == that.isListed
              && since == that.since
              && failedAt == that.failedAt
              && hasHandler == that.hasHandler
              && release.equals(that.release)
              && silentUntil == that.silentUntil
              && port.equals(that.port)
              && isEphemeral == that.isEphemeral
              && rebootAt == that.rebootAt);
    }

    @Override
    public int hashCode() {
      return Objects.hash(address, status, since);
    }
  }

  public KnownNodes {
    SortedMap<String, Known> copy = new TreeMap<>(NaturalOrder.INSTANCE);
    copy.putAll(nodes);
    nodes = Collections.unmodifiableSortedMap(copy);
  }

  /**
   * Returns the known nodes updated from the current member list, or this object if nothing
   * changed.
   *
   * @param agent the name of this node
   * @param mayHaveRestarted whether the local Serf agent may have been restarted since the last
   *     update
   * @param now the current time in epoch milliseconds
   */
  public KnownNodes next(String agent, Catalog catalog, boolean mayHaveRestarted, long now) {
    String here = catalog.node(agent).map(KnownNodes::addressOf).orElse("");
    SortedMap<String, Known> next = new TreeMap<>();
    boolean isSame = agent.equals(self) || (!here.isEmpty() && here.equals(address));
    List<String> others =
        catalog.nodes().stream().map(Node::name).filter(name -> !name.equals(agent)).toList();
    // A quick restart shows only in a new name or address, or in alive members that have vanished.
    boolean isNewAgent =
        mayHaveRestarted
            || !agent.equals(self)
            || !(address.isEmpty() || here.equals(address))
            || nodes.entrySet().stream()
                .anyMatch(one -> one.getValue().isAlive() && catalog.node(one.getKey()).isEmpty());
    boolean isUndecided = !isSame && others.isEmpty() && !nodes.isEmpty() && !isLoopback(here);
    if (isSame || isUndecided || !Collections.disjoint(nodes.keySet(), others)) {
      nodes.forEach((name, known) -> {
        if (catalog.node(name).isPresent()) {
          next.put(name, known.updatedFrom(catalog.node(name).get(), now));
        } else if (isNewAgent || !known.isListed) {
          next.put(name, known.missing(known.status, now));
        } else if (known.hasFailed()) {
          // The node was reaped or removed permanently.
          next.put(name, known.missing(MemberStatus.LEFT, now));
        }
      });
    }
    for (Node node : catalog.nodes()) {
      if (!next.containsKey(node.name()) && !Known.of(node, now).hasLeft()) {
        next.put(node.name(), Known.of(node, now));
      }
    }
    next.remove(agent);
    trim(next);
    boolean isAlone = next.values().stream().noneMatch(Known::isAlive);
    // Serf agents on loopback addresses are experiments, unless the local agent is on one too.
    next.values()
        .removeIf(known ->
            known.address.isEmpty()
                || (known.isOutdated(now) && !(isAlone && known.isLost()))
                || (isLoopback(known.address) && !isLoopback(here)));
    // A node that is alone may have received the address of the only member that it knows.
    if (next.values().stream().anyMatch(Known::isAbsent) && !isAlone) {
      Set<String> used = new HashSet<>();
      for (Node node : catalog.nodes()) {
        if (!Known.of(node, now).hasLeft()) {
          used.add(addressOf(node));
        }
      }
      // Another member has the same address, so the node was probably renamed.
      next.values()
          .removeIf(
              known -> known.hasLeft() && known.failedAt == 0 && used.contains(known.address));
      next.replaceAll((name, known) ->
          known.isAbsent() && used.contains(known.address) ? known.displaced() : known);
    }
    KnownNodes result =
        isUndecided ? new KnownNodes(self, address, next) : new KnownNodes(agent, here, next);
    return result.equals(this) ? this : result;
  }

  /**
   * Returns whether two snapshots agree in everything that {@link #next} reads. They do after most
   * changes, which concern only services.
   */
  public static boolean hasSameMembers(@Nullable Snapshot before, Snapshot after) {
    if (before == null || !before.self().equals(after.self())) {
      return false;
    }
    List<Node> old = before.catalog().nodes();
    List<Node> now = after.catalog().nodes();
    boolean isSame = old.size() == now.size();
    for (int i = 0; isSame && i < old.size(); i++) {
      isSame = isSameMember(old.get(i), now.get(i));
    }
    return isSame;
  }

  @SuppressWarnings("ReferenceEquality") // An unchanged node is the same object.
  private static boolean isSameMember(Node old, Node now) {
    return old == now
        || (old.name().equals(now.name())
            && StateTag.isRemoved(old) == StateTag.isRemoved(now)
            && hasDaemonTag(old) == hasDaemonTag(now)
            && Known.of(old, 1).equals(Known.of(now, 1)));
  }

  /**
   * Removes the entries in excess of the limit. Alive nodes take precedence, so that dead ones
   * cannot displace them, and otherwise the nodes that were already known.
   */
  private void trim(Map<String, Known> next) {
    if (next.size() > MAX_NODES) {
      next.entrySet().stream()
          .sorted(
              Comparator.comparing((Map.Entry<String, Known> one) -> !one.getValue().isAlive())
                  .thenComparing(one -> !nodes.containsKey(one.getKey()))
                  .thenComparingLong(one -> -one.getValue().absentSince()))
          .skip(MAX_NODES)
          .map(Map.Entry::getKey)
          .toList()
          .forEach(next::remove);
    }
  }

  /**
   * Like {@link #next}, but for the first update of a process. It is unknown how long nodes have
   * been missing, so they get no time to rejoin.
   */
  public KnownNodes afterAbsence(String agent, Catalog catalog, long now) {
    return next(agent, catalog, /* mayHaveRestarted= */ true, now - JOIN_MILLIS);
  }

  /** Returns whether a node's tags name a service record, which only a daemon sets. */
  static boolean hasRecordTag(Node node) {
    return node.tags().containsKey(Node.RECORD) && !StateTag.isRemoved(node);
  }

  private static boolean hasDaemonTag(Node node) {
    return hasRecordTag(node) || node.tags().containsKey(Publisher.PEER_TAG);
  }

  /** Returns whether a node is shutting down or booting, so that its daemon need not respond. */
  public boolean isRebooting(String name, long now) {
    Known known = nodes.get(name);
    return known != null
        && known.rebootAt > 0
        && !Reactions.isDue(TimeUnit.MILLISECONDS.toNanos(known.rebootAt + REBOOT_MILLIS - now));
  }

  /**
   * Returns whether a member list may stem from the moment after a restart of a Serf agent. That
   * agent lacks the tags of its daemon, and the local one also lacks members.
   */
  public boolean suggestsRestart(Catalog members, long now) {
    Predicate<Node> lacksTags =
        node ->
            node.status() == MemberStatus.ALIVE
                && !node.tags().containsKey(StateTag.NAME)
                && !hasDaemonTag(node);
    return members.node(self).filter(lacksTags).isPresent()
        || nodes.entrySet().stream()
            .filter(
                one -> one.getValue().status == MemberStatus.ALIVE && !one.getValue().isGone(now))
            .filter(
                one -> one.getValue().release == Release.CURRENT && one.getValue().rebootAt == 0)
            .anyMatch(one -> members.node(one.getKey()).map(lacksTags::test).orElse(true));
  }

  /** Returns whether Serf lists a member as alive. */
  public static boolean isAlive(Catalog members, String name) {
    return members.node(name).filter(node -> node.status() == MemberStatus.ALIVE).isPresent();
  }

  /** Returns the names of the alive members that match a filter, in the catalog's order. */
  public static List<String> alive(Catalog members, Predicate<Node> filter) {
    return members.nodes().stream()
        .filter(node -> node.status() == MemberStatus.ALIVE && filter.test(node))
        .map(Node::name)
        .toList();
  }

  public static String addressOf(Node node) {
    return node.addr() == null
        ? ""
        : Addresses.text(new InetSocketAddress(node.addr(), node.member().port()));
  }

  private static boolean isLoopback(String address) {
    return address.startsWith("127.") || address.startsWith("[::1]");
  }

  /** Returns a copy which records that serf-handler runs on the given nodes. */
  public KnownNodes withHandler(Collection<String> names) {
    if (names.stream().allMatch(this::hasHandler)) {
      return this;
    }
    SortedMap<String, Known> next = new TreeMap<>(nodes);
    names.forEach(name -> next.computeIfPresent(name, (same, known) -> known.withHandler()));
    return next.equals(nodes) ? this : new KnownNodes(self, address, next);
  }

  /** Returns a copy with the releases that nodes have shown. */
  public KnownNodes withReleases(Map<String, Release> shown) {
    return with(shown, (known, release) -> known.asked(release, 0));
  }

  /**
   * Returns a copy in which nodes count as running only Serf, unless they have ever responded.
   *
   * @param until by node, when that assumption expires, in epoch milliseconds
   */
  public KnownNodes withSerfOnly(Map<String, Long> until) {
    return with(
        until,
        (known, time) ->
            known.isSilent()
                ? known.asked(Release.UNKNOWN, Math.max(time, known.silentUntil))
                : known);
  }

  /** Returns what a node has shown about its release. */
  public Release release(String name) {
    Known known = nodes.get(name);
    return known == null ? Release.UNKNOWN : known.release;
  }

  /** Returns the nodes with a release, except those that have left the cluster. */
  public Set<String> running(Release release) {
    return addresses((name, known) -> known.release == release && !known.hasLeft()).keySet();
  }

  /** Returns whether an alive member has a release. */
  public boolean hasAlive(Release release) {
    return nodes.values().stream().anyMatch(known -> known.release == release && known.isAlive());
  }

  /** Returns whether a member runs the current release, or has a record and may run it. */
  public boolean mayBeCurrent(Node node) {
    Release release = release(node.name());
    return release == Release.CURRENT || (release == Release.UNKNOWN && hasRecordTag(node));
  }

  /** Returns a copy with the results of probing the addresses from {@link #addressesToProbe}. */
  public KnownNodes with(Map<String, Port> found) {
    return with(found, Known::with);
  }

  private <T> KnownNodes with(Map<String, T> values, BiFunction<Known, T, Known> change) {
    SortedMap<String, Known> next = new TreeMap<>(nodes);
    values.forEach(
        (name, value) -> next.computeIfPresent(name, (same, known) -> change.apply(known, value)));
    return next.equals(nodes) ? this : new KnownNodes(self, address, next);
  }

  /** Returns whether no node is missing, in which case the state does not change with time. */
  public boolean isComplete() {
    return nodes.values().stream().allMatch(known -> known.since == 0);
  }

  /** Returns whether this node is alone, and has lost members that did not leave. */
  public boolean awaitsRejoin() {
    return !lost().isEmpty() && nodes.values().stream().noneMatch(Known::isAlive);
  }

  /** Returns whether the Serf agent has forgotten failed nodes because it was restarted. */
  public boolean hasForgottenFailures() {
    return nodes.values().stream()
        .anyMatch(known -> known.hasFailed() && !known.isListed && !known.isEphemeral);
  }

  /** Returns whether a node is known to be replaced instead of repaired. */
  public boolean isEphemeral(String name) {
    Known known = nodes.get(name);
    return known != null && known.isEphemeral;
  }

  /** Returns whether serf-handler has ever responded on a node. */
  public boolean hasHandler(String name) {
    Known known = nodes.get(name);
    return known != null && known.hasHandler;
  }

  /**
   * Returns the addresses to probe, by node name: those where Serf may be running although the node
   * is not an alive member. Only nodes on which serf-handler has responded are included, because
   * any member can claim any address.
   */
  public Map<String, InetSocketAddress> addressesToProbe(long now) {
    return socketAddresses((name, known) ->
        known.hasHandler && (known.isGone(now) || known.hasFailed() || !known.isListed));
  }

  /** Returns the addresses, by name, of a sample of the nodes that have been lost. */
  public Map<String, InetSocketAddress> addressesToRejoin() {
    return socketAddresses((name, known) -> known.isLost());
  }

  /** Returns the addresses, by name, of a sample of the nodes that Serf lists as failed. */
  public Map<String, InetSocketAddress> addressesToReconnect() {
    Set<String> used = new HashSet<>(addresses((name, known) -> known.isAlive()).values());
    used.add(address);
    return socketAddresses(
        (name, known) -> known.isListed && known.hasFailed() && !used.contains(known.address));
  }

  /** Returns the addresses, by name, of a sample of the nodes that have not left. */
  public Map<String, InetSocketAddress> addressesOfMembers() {
    return socketAddresses((name, known) -> !known.hasLeft() || known.isLost());
  }

  /** Returns a copy without a node. */
  public KnownNodes without(String name) {
    SortedMap<String, Known> next = new TreeMap<>(nodes);
    return next.remove(name) == null ? this : new KnownNodes(self, address, next);
  }

  /**
   * Returns the addresses, by name, of those given nodes on which serf-handler has responded
   * before.
   */
  public Map<String, InetSocketAddress> socketAddresses(Collection<String> names) {
    Set<String> wanted = Set.copyOf(names);
    return socketAddresses((name, known) -> known.hasHandler && wanted.contains(name));
  }

  private Map<String, InetSocketAddress> socketAddresses(BiPredicate<String, Known> filter) {
    Map<String, String> all = addresses(filter);
    Map<String, InetSocketAddress> socketAddresses = new HashMap<>();
    for (String name : new Absences(this).sample(all.keySet(), MAX_PROBED)) {
      InetSocketAddress address = Addresses.parseWithPort(all.getOrDefault(name, ""));
      if (address != null) {
        socketAddresses.put(name, address);
      }
    }
    return socketAddresses;
  }

  /** Returns how long ago a node failed; zero if it has not failed or the time is unknown. */
  public Duration failedFor(String name, long now) {
    Known known = nodes.get(name);
    return Duration.ofMillis(known == null || known.failedAt == 0 ? 0 : now - known.failedAt);
  }

  /** Returns whether a probe found Serf running on a node that is not an alive member. */
  public boolean isOpen(String name) {
    Known known = nodes.get(name);
    return known != null && known.port.isOpen();
  }

  /** Returns whether a probe found that a node rejects the gossip encryption key of this node. */
  public boolean hasOtherKey(String name) {
    Known known = nodes.get(name);
    return known != null && known.port == Port.OTHER_KEY;
  }

  /**
   * Returns the addresses, by name, of the nodes that are not members although Serf is running
   * there.
   */
  public Map<String, String> splitOff(long now) {
    return addresses((name, known) -> known.port.isOpen() && known.isGone(now));
  }

  /**
   * Returns the addresses, by name, of the nodes that disappeared without leaving. A node on a
   * loopback address is only included if its port is open, because no partition can hide it.
   */
  public Map<String, String> lost() {
    return addresses(
        (name, known) -> known.isLost() && (known.port.isOpen() || !isLoopback(known.address)));
  }

  private Map<String, String> addresses(BiPredicate<String, Known> filter) {
    Map<String, String> addresses = new LinkedHashMap<>();
    nodes.forEach((name, known) -> {
      if (filter.test(name, known)) {
        addresses.put(name, known.address);
      }
    });
    return addresses;
  }

  /** Returns when the earliest of the given nodes was lost, in epoch milliseconds. */
  public long since(Collection<String> names) {
    return nodes.entrySet().stream()
        .filter(node -> names.contains(node.getKey()))
        .mapToLong(node -> node.getValue().since)
        .min()
        .orElse(0);
  }

  /** Returns the content of the state file. */
  public JsonObject json() {

    return JsonObject.builder()
        .put("self", self)
        .put("address", address)
        .put("nodes", Json.toObject(nodes, Known::json))
        .build();
  }

  /**
   * Parses the output of {@link #json}.
   *
   * @throws io.github.serfhandler.json.JsonException if the JSON has a different structure
   */
  public static KnownNodes parse(JsonValue json) {
    SortedMap<String, Known> nodes = Json.toMap(json.required("nodes"), Known::parse);
    return new KnownNodes(json.required("self").asText(), json.required("address").asText(), nodes);
  }

  // Written out, because linking the generated methods would slow down each start.
  @Override
  public boolean equals(@Nullable Object other) {
    return this == other
        || (other instanceof KnownNodes that
            && self.equals(that.self)
            && address.equals(that.address)
            && nodes.equals(that.nodes));
  }

  @Override
  public int hashCode() {
    return Objects.hash(self, address, nodes);
  }
}
