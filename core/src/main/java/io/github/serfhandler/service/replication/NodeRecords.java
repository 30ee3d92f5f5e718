package io.github.serfhandler.service.replication;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.schedule.Listeners;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.service.replication.RecordAge.Source;
import io.github.serfhandler.util.LazyLogger;
import java.lang.System.Logger.Level;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.function.LongSupplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * This node's copies of the service records of all nodes. It merges the recorded services into a
 * catalog, so that readers of the catalog see all services and not only those that fit into the
 * Serf tags. Thread-safe.
 *
 * <p>{@link RecordAge} decides between a copy and the tags of its node. This node's own record
 * always applies. Without a copy, the tags apply.
 *
 * <p>The {@linkplain NodeRecord#memory estimated memory} of all copies is limited. At the limit,
 * the record of a further node is refused, and the copies that are in use stay and keep receiving
 * changes. Only a copy that is more than twice as large makes room, so that a few large records
 * cannot keep out all others.
 *
 * <p>In a large cluster, all but the most recently changed copies are compressed. The catalog then
 * omits the tags, metadata and IDs of their services in products that this node does not use.
 */
public final class NodeRecords implements UnaryOperator<Catalog> {
  /** A placeholder with the length of a record hash that matches no record. */
  public static final String ANY_HASH = "-".repeat(NodeRecord.HASH_CHARACTERS);

  /** How long the services of a node are kept while its first record is awaited. */
  private static final long GRACE_NANOS = RecordAge.GRACE_NANOS;

  /** Maximum age at which a command trusts a record file whose daemon has stopped. */
  private static final Duration RECENT = Duration.ofMinutes(1);

  /** Maximum estimated memory of all copies, in bytes. */
  private static final long MAX_SIZE = Runtime.getRuntime().maxMemory() / 5 * 2;

  /** Copies that are in use may exceed the limit by one part in this many. */
  private static final int GROWTH_DIVISOR = 8;

  /** Total size of the most recently stored records that stay uncompressed, in bytes. */
  private static final int MAX_UNCOMPRESSED = NodeRecord.MAX_SIZE;

  /** The copy of one node's record. */
  private static final class Copy {
    NodeRecord record;

    final RecordAge age;

    /**
     * The modification time of the file from which the copy was loaded; {@link Instant#MIN} if it
     * was not loaded from a file.
     */
    final Instant writtenAt;

    /** Whether the copy is from a file of an earlier release, which lists no predecessors. */
    boolean isUnordered;

    /** Cache of the last merge: this input node, how it was merged, and the result. */
    @Nullable Node from;

    List<?> fromRule = List.of();
    @Nullable Node to;

    /** Whether {@link #to} lacks the details of unused products. */
    boolean isBrief;

    Copy(NodeRecord record, RecordAge age, Instant writtenAt) {
      this.age = age;
      this.record = record;
      this.writtenAt = writtenAt;
    }

    /**
     * Returns whether the file is recent enough to come from a running daemon. The difference is
     * absolute because the clock may have been set back.
     */
    boolean isRecent() {
      return Duration.between(writtenAt, Instant.now()).abs().compareTo(RECENT) < 0;
    }
  }

  /** A record that was not kept, and the bytes that a copy of it needs. */
  private record Refusal(MissingRecords.Cause cause, String hash, long size) {}

  private final LongSupplier nanoTime;
  private final Listeners<Runnable> listeners = new Listeners<>();

  @GuardedBy("this")
  private final Map<String, Copy> copies = new HashMap<>();

  /** Estimated memory of all copies, in bytes. */
  @GuardedBy("this")
  private long size;

  /** The copies of other nodes' records that are not compressed, by node, oldest first. */
  @GuardedBy("this")
  private final Map<String, Copy> uncompressed = new LinkedHashMap<>();

  /** Total size of the records in {@link #uncompressed}, in bytes. */
  @GuardedBy("this")
  private long uncompressedSize;

  /**
   * Cache of the parsed services, keyed by their JSON text. In a large cluster, many nodes run
   * identical services.
   */
  @GuardedBy("this")
  private final Map<String, RecordedService> known = new WeakHashMap<>();

  /**
   * For each node without a copy, when its tags first referred to a record. The services that the
   * record tag has displaced from the tags are retained for a grace period until the record
   * arrives.
   */
  @GuardedBy("this")
  private final Map<String, Long> awaited = new HashMap<>();

  /** The last record of each node that arrived and was not kept. */
  @GuardedBy("this")
  private final Map<String, Refusal> refusals = new HashMap<>();

  private final long maxSize;

  /**
   * Reloads the record files that the daemon has changed; null if this process maintains the copies
   * itself.
   */
  private @Nullable Runnable reader;

  /** Whether a daemon maintained the files when the {@link #reader} last ran. */
  private volatile boolean hasDaemon;

  /** The node whose record this process writes; empty until it writes one. */
  @GuardedBy("this")
  private String own = "";

  /** The products that this node sees or runs services of; null if it may see any product. */
  @GuardedBy("this")
  private @Nullable Set<String> used;

  // Cache of the last result of apply().

  @GuardedBy("this")
  private Catalog ofTags = Catalog.EMPTY;

  @GuardedBy("this")
  private Catalog result = Catalog.EMPTY;

  /** When the cached result expires; null if it does not. */
  @GuardedBy("this")
  private @Nullable Long resultExpiry;

  @GuardedBy("this")
  private boolean isChanged;

  /** Creates an empty store. */
  public NodeRecords(LongSupplier nanoTime) {
    this(nanoTime, MAX_SIZE);
  }

  NodeRecords(LongSupplier nanoTime, long maxSize) {
    this.nanoTime = nanoTime;
    this.maxSize = maxSize;
  }

  /**
   * Returns a view, for a command, of the copies that the daemon keeps in a configuration
   * directory. Each {@link #apply} reads their current state, so only one thread at a time may call
   * it. If no daemon is running, a copy applies only if the tags confirm it.
   *
   * @param isReplicated whether the daemon's settings let it exchange records
   */
  public static NodeRecords read(FileStore store, Path confDir, boolean isReplicated) {
    NodeRecords records = new NodeRecords(System::nanoTime);
    records.reader =
        new Runnable() {
          private @Nullable RecordFiles files;

          @Override
          public void run() {
            if (RecordFiles.exist(confDir)) {
              files = files == null ? new RecordFiles(store, confDir, log()) : files;
              files.read(records);
              records.hasDaemon = isReplicated && files.hasDaemon();
            }
          }
        };
    records.reader.run();
    return records;
  }

  /** Returns whether this process maintains the copies and requests missing records. */
  private boolean maintainsCopies() {
    return reader == null;
  }

  /**
   * Returns the logger. It is not a constant because initializing logging would slow down
   * short-lived commands.
   */
  private static System.Logger log() {
    return new LazyLogger("io.github.serfhandler.record");
  }

  /** Adds a listener that runs after each change of a copy. The listener must not block. */
  public void onChange(Runnable listener) {
    listeners.add(listener);
  }

  /** Removes a listener that was added with {@link #onChange}. */
  public void removeListener(Runnable listener) {
    listeners.remove(listener);
  }

  /** Learns from a snapshot which products this node uses. */
  void useProductsOf(Snapshot snapshot) {
    ProductSubscription subscription = snapshot.subscription();
    Set<String> products = new HashSet<>(subscription.products());
    products.addAll(subscription.observed());
    snapshot
        .node(snapshot.self())
        .ifPresent(self -> self.services().forEach(service -> products.add(service.product())));
    Set<String> next = subscription.open() ? null : products;
    synchronized (this) {
      if (Objects.equals(used, next)) {
        return;
      }
      used = next;
      Set<String> compressed = new HashSet<>(copies.keySet());
      compressed.removeAll(uncompressed.keySet());
      compressed.remove(own);
      if (compressed.isEmpty()) {
        return;
      }
      for (Copy copy : copies.values()) {
        copy.to = copy.isBrief ? null : copy.to;
      }
      isChanged = true;
    }
    notifyListeners();
  }

  /** Returns the copy of a node's record. */
  synchronized Optional<NodeRecord> get(String node) {
    return Optional.ofNullable(copies.get(node)).map(copy -> copy.record);
  }

  /** Returns all copies. */
  synchronized List<NodeRecord> all() {
    return copies.values().stream().map(copy -> copy.record).toList();
  }

  /** Stores a copy that its owner has sent, replacing the node's previous one. */
  void put(NodeRecord record) {
    boolean unused = put(record, record.hash(), /* isFromOwner= */ true);
  }

  /**
   * Stores a copy, replacing the node's previous one unless that is newer.
   *
   * @param older the hash of a record that this one is known to supersede, or its own hash; the tag
   *     may still show it for a while
   * @return whether a copy of the node's record is stored now
   */
  boolean put(NodeRecord record, String older, boolean isFromOwner) {
    Runnable notices;
    boolean hasCopy;
    synchronized (this) {
      notices = store(record, older, isFromOwner);
      hasCopy = copies.containsKey(record.node());
    }
    notices.run();
    return hasCopy;
  }

  @GuardedBy("this")
  private Runnable store(NodeRecord record, String older, boolean isFromOwner) {
    Copy old = copies.get(record.node());
    RecordAge age = old == null ? new RecordAge(record.hash()) : old.age;
    if (!age.advance(record.hash(), older, isFromOwner, nanoTime.getAsLong())) {
      return () -> {};
    }
    List<NodeRecord> evicted =
        keep(
            new Copy(record, age, Instant.MIN),
            /* isInUse= */ old != null || record.node().equals(own));
    return () -> {
      evicted.forEach(NodeRecords::logEviction);
      notifyListeners();
    };
  }

  private void notifyListeners() {
    listeners.forEach(Runnable::run);
  }

  private static void logEviction(NodeRecord evicted) {
    log()
        .log(
            Level.WARNING,
            "not enough memory for %s (%d bytes), so only the services in its tags are known; set SERF_HANDLER_HEAP in the environment"
                .formatted(evicted, evicted.size()));
  }

  /** Returns the hashes of the records that the copy of a node is known to supersede. */
  synchronized List<String> predecessors(NodeRecord record) {
    Copy copy = copies.get(record.node());
    return copy != null && copy.record.hash().equals(record.hash())
        ? copy.age.predecessors()
        : List.of();
  }

  /** Returns the nodes whose copies would outlast a restart of their Serf agents. */
  synchronized List<String> confirmed() {
    return copies.values().stream()
        .filter(one -> one.age.isConfirmed())
        .map(one -> one.record.node())
        .sorted()
        .toList();
  }

  /** Restores the result of {@link #confirmed} of a process that has only just stopped. */
  synchronized void confirm(Collection<String> nodes) {
    for (String node : nodes) {
      Copy copy = copies.get(node);
      if (copy != null) {
        copy.age.confirm();
      }
    }
  }

  /** Notes that the copies are from before a reboot of this machine, and maybe of others. */
  synchronized void doubtAll() {
    copies.values().forEach(copy -> copy.age.doubt());
  }

  /**
   * Stores a copy, and evicts it or much larger ones while the total size exceeds the limit.
   * Returns the evicted records.
   */
  @GuardedBy("this")
  private List<NodeRecord> keep(Copy copy, boolean isInUse) {
    String node = copy.record.node();
    forget(node);
    copies.put(node, copy);
    size += copy.record.memory();
    if (!node.equals(own)) {
      uncompressed.put(node, copy);
      uncompressedSize += copy.record.size();
    }
    awaited.remove(node);
    refusals.remove(node);
    isChanged = true;
    long limit = isInUse ? maxSize + maxSize / GROWTH_DIVISOR : maxSize;
    List<NodeRecord> all = new ArrayList<>();
    while (size > limit && copies.containsKey(node)) {
      NodeRecord evicted = toEvict(copy.record);
      all.add(evicted);
      drop(evicted.node());
      refusals.put(
          evicted.node(),
          new Refusal(MissingRecords.Cause.NO_MEMORY, evicted.hash(), evicted.memory()));
    }
    compressOldest();
    return all;
  }

  @GuardedBy("this")
  private NodeRecord toEvict(NodeRecord added) {
    String self = own;
    NodeRecord largest =
        copies.values().stream()
            .map(one -> one.record)
            .filter(one -> !one.node().equals(self))
            .max(Comparator.comparingLong(NodeRecord::memory))
            .orElse(added);
    return added.node().equals(self) || largest.memory() > 2 * added.memory() ? largest : added;
  }

  @GuardedBy("this")
  private void compressOldest() {
    Iterator<Copy> oldest = uncompressed.values().iterator();
    while (uncompressedSize > MAX_UNCOMPRESSED) {
      Copy copy = oldest.next();
      oldest.remove();
      uncompressedSize -= copy.record.size();
      copy.record = copy.record.compressed();
    }
  }

  @GuardedBy("this")
  private void forget(String node) {
    Copy copy = copies.remove(node);
    if (copy != null) {
      size -= copy.record.memory();
      uncompressedSize -= uncompressed.remove(node) == null ? 0 : copy.record.size();
    }
  }

  /**
   * Stores a copy that was read from a file.
   *
   * @param predecessors null if the file does not list them
   */
  void restore(NodeRecord record, @Nullable List<String> predecessors, Instant writtenAt) {
    List<String> earlier = predecessors == null ? List.of() : predecessors;
    Copy copy =
        new Copy(record, new RecordAge(record.hash(), earlier, nanoTime.getAsLong()), writtenAt);
    copy.isUnordered = predecessors == null;
    List<NodeRecord> evicted;
    synchronized (this) {
      Copy old = copies.get(record.node());
      if (old != null && old.age.isConfirmed()) {
        copy.age.confirm();
      }
      evicted = keep(copy, /* isInUse= */ true);
    }
    evicted.forEach(NodeRecords::logEviction);
  }

  /**
   * Restores this node's own record, unless its copy has been restored with its predecessors. Call
   * it before the {@link LocalRecord} is in use.
   */
  void restoreOwn(NodeRecord record) {
    if (get(record.node()).filter(saved -> saved.hash().equals(record.hash())).isEmpty()) {
      restore(record, List.of(), Instant.now());
    }
  }

  /**
   * Stores this node's own record, which applies regardless of the tags.
   *
   * @return the action that notifies the listeners, which the caller runs without any lock
   */
  synchronized Runnable putOwn(NodeRecord record) {
    Copy last = own.equals(record.node()) ? copies.get(own) : null;
    own = record.node();
    return last != null && record.equals(last.record)
        ? () -> {}
        : store(record, record.hash(), /* isFromOwner= */ true);
  }

  /**
   * Removes the copies of the nodes that had left, or were ephemeral and had failed, and that Serf
   * no longer lists. An agent that lists only itself may have restarted, which shows no removal.
   */
  void forgetRemoved(Catalog before, Catalog now) {
    for (Node old : before.nodes()) {
      boolean wasGone =
          old.status() == MemberStatus.LEFT
              || (old.status() == MemberStatus.FAILED && old.isEphemeral());
      if (wasGone
          && now.node(old.name()).isEmpty()
          && (now.nodes().size() > 1 || old.isEphemeral())) {
        remove(old.name());
      }
    }
  }

  /** Removes a copy, so that the node's tags apply until a new copy arrives. */
  void remove(String node) {
    discard(node).run();
  }

  /** Like {@link #remove}, for a caller with a lock, which runs the result after releasing it. */
  synchronized Runnable discard(String node) {
    own = own.equals(node) ? "" : own;
    if (!copies.containsKey(node)) {
      return () -> {};
    }
    drop(node);
    return this::notifyListeners;
  }

  @GuardedBy("this")
  private void drop(String node) {
    forget(node);
    // Skip the grace period, so that the tags apply immediately.
    awaited.put(node, nanoTime.getAsLong() - GRACE_NANOS - 1);
    isChanged = true;
  }

  /** Notes that a response contained a malformed or oversized record of a node. */
  synchronized void reject(String node) {
    refusals.put(node, new Refusal(MissingRecords.Cause.REJECTED, "", 0));
  }

  /** Returns why the last record that arrived for a node was not kept; empty if it was kept. */
  synchronized Optional<MissingRecords.Cause> refusal(String node) {
    return Optional.ofNullable(refusals.get(node)).map(Refusal::cause);
  }

  /**
   * Returns whether the record of a node should be requested. A record that was dropped for lack of
   * memory is requested again only when it has changed or there is room for it.
   */
  synchronized boolean isMissing(Node node) {
    Refusal last = refusals.get(node.name());
    boolean wouldBeDropped =
        last != null
            && last.hash.equals(node.tags().get(Node.RECORD))
            && size + last.size > maxSize;
    return !wouldBeDropped && isOutdated(node);
  }

  /**
   * Returns whether a record is missing and no copy of it exists. Only then is a record that
   * matches the tags certain not to replace a newer one.
   */
  synchronized boolean lacksCopy(Node node) {
    return !copies.containsKey(node.name()) && isMissing(node);
  }

  /** Returns whether the tags of an alive node name a record of which this node has no copy. */
  synchronized boolean isOutdated(Node node) {
    String hash = node.tags().get(Node.RECORD);
    Copy copy = copies.get(node.name());
    return hash != null
        && node.status() == MemberStatus.ALIVE
        && !node.name().equals(own)
        && (copy == null || copy.age.needsRequest(hash, nanoTime.getAsLong()));
  }

  /**
   * Returns whether the grace period that began at the given time is still running. If so, the
   * cached result expires no later than that period.
   */
  @GuardedBy("this")
  private boolean isWithinGrace(@Nullable Long since, long now) {
    if (since == null || now - since > GRACE_NANOS) {
      return false;
    }
    expireAt(since + GRACE_NANOS + 1);
    return true;
  }

  @GuardedBy("this")
  private void expireAt(long end) {
    resultExpiry = resultExpiry == null || end - resultExpiry < 0 ? (Long) end : resultExpiry;
  }

  /**
   * Returns the catalog with the recorded services merged in. The same object is returned while
   * nothing has changed.
   */
  @Override
  public Catalog apply(Catalog catalog) {
    if (reader != null) {
      reader.run();
    }
    return completeCached(catalog);
  }

  @SuppressWarnings("ReferenceEquality") // An unchanged catalog is the same object.
  private synchronized Catalog completeCached(Catalog catalog) {
    long now = nanoTime.getAsLong();
    if (maintainsCopies()
        && catalog == ofTags
        && !isChanged
        && (resultExpiry == null || !Reactions.isDue(resultExpiry - now))) {
      return result;
    }
    awaited.keySet().removeIf(name -> catalog.node(name).isEmpty());
    refusals.keySet().removeIf(name -> catalog.node(name).isEmpty());
    resultExpiry = null;
    ofTags = catalog;
    isChanged = false;
    result = complete(catalog, now);
    if (resultExpiry != null) {
      Reactions.dueIn(resultExpiry - now);
    }
    return result;
  }

  /**
   * Merges the recorded services into a catalog like {@link #apply}, but bypasses the cache. This
   * is for occasional callers with a different member list.
   */
  public synchronized Catalog complete(Catalog catalog) {
    return complete(catalog, nanoTime.getAsLong());
  }

  @GuardedBy("this")
  private Catalog complete(Catalog catalog, long now) {
    List<Node> changed = new ArrayList<>();
    for (Node node : catalog.nodes()) {
      Copy copy = copies.get(node.name());
      Source source = copy == null ? Source.TAGS : source(copy, node, now);
      if (copy != null && source != Source.TAGS) {
        changed.add(merged(copy, node, source));
      } else if (copy == null && maintainsCopies() && isMissing(node)) {
        if (isWithinGrace(awaited.computeIfAbsent(node.name(), name -> now), now)) {
          result
              .node(node.name())
              .filter(last -> last.status() == MemberStatus.ALIVE)
              .ifPresent(last -> changed.add(node.with(last.services())));
        }
      }
    }
    return catalog.with(changed, result);
  }

  @GuardedBy("this")
  private Source source(Copy copy, Node node, long now) {
    RecordAge.Verdict verdict = copy.age.judge(node, now);
    if (node.name().equals(own)) {
      return Source.RECORD_FIRST; // Its services keep running even while its Serf agent leaves.
    } else if (verdict.until() != null) {
      expireAt(verdict.until());
    }
    String tag = node.tags().get(Node.RECORD);
    if (maintainsCopies()
        || tag == null
        || tag.equals(copy.record.hash())
        || verdict.source() == Source.TAGS) {
      return verdict.source();
    } else if (!hasDaemon && !copy.isRecent()) {
      return Source.TAGS; // Nothing has kept the file current.
    }
    return copy.isUnordered && copy.isRecent() ? Source.RECORD_FIRST : verdict.source();
  }

  @GuardedBy("this")
  @SuppressWarnings("ReferenceEquality") // An unchanged node is the same object.
  private Node merged(Copy copy, Node node, Source source) {
    boolean isNewer = source == Source.RECORD_FIRST;
    Map<String, String> base = isNewer && !node.name().equals(own) ? copy.age.base() : null;
    List<?> rule = base == null ? List.of(source) : List.of(source, base);
    Node next = copy.to;
    if (next == null || copy.from != node || !copy.fromRule.equals(rule)) {
      next = merged(copy, node, isNewer, /* withTagged= */ isNewer, base);
      copy.from = node;
      copy.fromRule = rule;
      copy.isBrief = false;
    }
    Set<String> products = used;
    boolean isCompressed = !node.name().equals(own) && !uncompressed.containsKey(node.name());
    if (!copy.isBrief && products != null && isCompressed) {
      next = next.with(one -> products.contains(one.product()) ? one : one.withoutDetails());
      copy.isBrief = true;
    }
    copy.to = next;
    return next;
  }

  /**
   * Returns the local node with the services added that are in its record but not in its tags. If
   * its Serf agent has just lost the tags, these are all services.
   */
  public synchronized Node withUntagged(String name, Node node) {
    Copy copy = copies.get(name);
    boolean hasLostTags =
        copy != null && copy.age.isConfirmed() && !node.tags().containsKey(Node.RECORD);
    return copy == null ? node : merged(copy, node, /* isNewer= */ false, hasLostTags, null);
  }

  /**
   * Merges a record into a node.
   *
   * @param isNewer whether the entries of the tags are dropped
   * @param withTagged whether to add the services that the tags listed when the record was made
   * @param base the tags whose later edits apply in any case; null for none
   */
  @GuardedBy("this")
  private Node merged(
      Copy copy,
      Node node,
      boolean isNewer,
      boolean withTagged,
      @Nullable Map<String, String> base) {
    List<String> services = new ArrayList<>();
    List<String> down = new ArrayList<>();
    List<String> starting = new ArrayList<>();
    Map<String, RecordedService> recorded = new HashMap<>();
    copy.record
        .services()
        .forEach((endpoint, text) -> {
          RecordedService service = known.computeIfAbsent(text, RecordedService::parse);
          recorded.put(endpoint, service);
          if (withTagged || !service.isInTags()) {
            services.add(endpoint);
            if (service.state().isDown()) {
              down.add(endpoint);
            }
          }
          if (service.state() == RecordedService.State.STARTING) {
            starting.add(endpoint);
          }
        });
    if (base != null && !base.equals(node.tags())) {
      applyEdits(node.withServicesOf(base).services(), node.services(), services, down);
    }
    Map<String, String> tags = new HashMap<>(node.tags());
    put(tags, "svc", services, !isNewer);
    put(tags, "down", down, !isNewer);
    put(tags, "starting", starting, false);
    List<ServiceRegistration> all = new ArrayList<>();
    for (ServiceRegistration one : node.withServicesOf(tags).services()) {
      RecordedService service = recorded.get(one.toString());
      all.add(service == null ? one : one.with(service.metadata()).withReason(service.reason()));
    }
    return node.withRecorded(all);
  }

  /** Applies the differences between the services of two sets of tags to lists of endpoints. */
  private static void applyEdits(
      List<ServiceRegistration> before,
      List<ServiceRegistration> after,
      List<String> services,
      List<String> down) {
    Map<String, Boolean> wasDown = new HashMap<>();
    before.forEach(one -> wasDown.put(one.toString(), one.down()));
    for (ServiceRegistration one : after) {
      String endpoint = one.toString();
      Boolean old = wasDown.remove(endpoint);
      if (old == null && !services.contains(endpoint)) {
        services.add(endpoint);
      }
      if (old == null || old != one.down()) {
        down.remove(endpoint);
        down.addAll(one.down() ? List.of(endpoint) : List.of());
      }
    }
    services.removeAll(wasDown.keySet());
    down.retainAll(new HashSet<>(services));
  }

  private static void put(
      Map<String, String> tags, String tag, List<String> entries, boolean isAdded) {
    List<String> all = new ArrayList<>(entries);
    String present = tags.getOrDefault(tag, "");
    if (isAdded && !present.isEmpty()) {
      all.add(0, present);
    }
    tags.put(tag, String.join(",", all));
  }
}
