package io.github.serfhandler.service.replication;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.files.FileStore;
import java.lang.System.Logger.Level;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.WeakHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.LongSupplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * This node's copies of the records of all nodes. Gives the nodes of a catalog the services of
 * their records, so that whatever reads the catalog sees them all, and not only those that have
 * space in the tags. Thread-safe.
 *
 * <p>A copy counts while its node has the tag {@link Node#RECORD}, and for some seconds after it
 * has lost that one: Serf forgets tags when it reads its settings. Not if the node was away
 * meanwhile: it may have booted. Without a copy, the tags count. Unless the copy is newer than the
 * tags, these say which of the services that they name are there and down: somebody may have
 * changed them while serf-handler did not run there, or this node may have missed the last changes.
 */
public final class NodeRecords implements UnaryOperator<Catalog> {
  /** A hash that no record has, with the length of all. */
  public static final String ANY_HASH = "-".repeat(NodeRecord.HASH_CHARACTERS);

  /** How long the tag of a node may be older than its record, or missing. */
  private static final long LATE_NANOS = Duration.ofSeconds(20).toNanos();

  /** How old the file of a running agent can be whose node's tag is older still. */
  private static final Duration RECENT = Duration.ofMinutes(1);

  private static final int MAX_REPLACED = 64;

  /** For all copies, in bytes. Parsed, they take several times as much. */
  private static final long MAX_SIZE = Runtime.getRuntime().maxMemory() / 8;

  /** What a copy takes without services. */
  private static final int COPY_SIZE = 500;

  /** The copy of one node's record. */
  private static final class Copy {
    final NodeRecord record;

    /** When the hashes that this copy has replaced were replaced, the oldest first. */
    final Map<String, Long> replaced = new LinkedHashMap<>();

    /**
     * When the file was written that it comes from; {@link Instant#MIN} for one of this process.
     */
    final Instant writtenAt;

    /** Whether its node has had the tag, and has been alive ever since. */
    boolean isConfirmed;

    /** When its node has lost the tag; null while it has one. */
    @Nullable Long lostAt;

    /** The last node that was given these services, in which way, and the result. */
    @Nullable Node from;

    boolean fromNewer;
    @Nullable Node to;

    Copy(NodeRecord record, Instant writtenAt) {
      this.record = record;
      this.writtenAt = writtenAt;
    }

    /** Returns whether an agent that runs has written the file. Clocks can be set back. */
    boolean isRecent() {
      return Duration.between(writtenAt, Instant.now()).abs().compareTo(RECENT) < 0;
    }
  }

  /** A record that was not kept, and the bytes that a copy of it needs. */
  private record Refusal(MissingRecords.Cause cause, String hash, int size) {}

  private final LongSupplier nanoTime;
  private final List<Runnable> listeners = new CopyOnWriteArrayList<>();

  @GuardedBy("this")
  private final Map<String, Copy> copies = new HashMap<>();

  /** Of all copies, in bytes. */
  @GuardedBy("this")
  private long size;

  /** The services in the copies, by their texts. In a large cluster, many nodes run the same. */
  @GuardedBy("this")
  private final Map<String, RecordedService> known = new WeakHashMap<>();

  /**
   * When the tags of nodes first named a record of which there is no copy yet. The services that it
   * has taken the space of stay for a while, until it arrives.
   */
  @GuardedBy("this")
  private final Map<String, Long> awaited = new HashMap<>();

  /** The last record of each node that arrived and was not kept. */
  @GuardedBy("this")
  private final Map<String, Refusal> refusals = new HashMap<>();

  private final long maxSize;

  /** Reads the files that another process has changed; null if this one keeps the copies. */
  private @Nullable Runnable reader;

  /** The node whose record this process writes; empty before it does so. */
  @GuardedBy("this")
  private String own = "";

  // The last result.

  @GuardedBy("this")
  private Catalog ofTags = Catalog.EMPTY;

  @GuardedBy("this")
  private Catalog result = Catalog.EMPTY;

  /** When the result ends; null if it does not by itself. */
  @GuardedBy("this")
  private @Nullable Long resultEnd;

  @GuardedBy("this")
  private boolean isChanged;

  /** Creates one without copies. */
  public NodeRecords() {
    this(System::nanoTime);
  }

  NodeRecords(LongSupplier nanoTime) {
    this(nanoTime, MAX_SIZE);
  }

  NodeRecords(LongSupplier nanoTime, long maxSize) {
    this.nanoTime = nanoTime;
    this.maxSize = maxSize;
  }

  /**
   * Returns the copies that the agent keeps in a configuration directory, for a command. Each
   * {@link #apply} sees them as they are then. If no agent runs, they count only if the tags
   * confirm them.
   */
  public static NodeRecords read(FileStore store, Path confDir) {
    NodeRecords records = new NodeRecords();
    records.reader =
        new Runnable() {
          private @Nullable RecordFiles files;

          @Override
          public void run() {
            if (RecordFiles.folder(confDir).toFile().exists()) {
              files = files == null ? new RecordFiles(store, confDir, log()) : files;
              files.read(records);
            }
          }
        };
    records.reader.run();
    return records;
  }

  /** Returns whether this process asks for what is missing. */
  private boolean isKept() {
    return reader == null;
  }

  /** No constant: a short command would wait for the start of logging. */
  private static System.Logger log() {
    return System.getLogger("io.github.serfhandler.record");
  }

  /** Adds what runs after each change of a copy. It must not wait. */
  public void onChange(Runnable listener) {
    listeners.add(listener);
  }

  /** Removes it. */
  public void removeListener(Runnable listener) {
    listeners.remove(listener);
  }

  /** Returns the copy of a node's record. */
  synchronized Optional<NodeRecord> get(String node) {
    return Optional.ofNullable(copies.get(node)).map(copy -> copy.record);
  }

  /** Returns all copies. */
  synchronized List<NodeRecord> all() {
    return copies.values().stream().map(copy -> copy.record).toList();
  }

  /** Keeps a copy in place of an earlier one. */
  void put(NodeRecord record) {
    boolean unused = put(record, record.hash());
  }

  /**
   * Keeps a copy in place of an earlier one, unless it is one that was replaced a moment ago: an
   * answer can be slower than the next change.
   *
   * @param older the hash of a record that it has certainly replaced, or its own; the tag may have
   *     it for a while
   * @return whether there is a copy now
   */
  boolean put(NodeRecord record, String older) {
    boolean hasCopy;
    synchronized (this) {
      long now = nanoTime.getAsLong();
      Copy old = copies.get(record.node());
      if (old != null && isLate(old.replaced.get(record.hash()), now)) {
        return true;
      }
      Copy copy = new Copy(record, Instant.MIN);
      if (old != null) {
        copy.isConfirmed = old.isConfirmed;
        copy.lostAt = old.lostAt;
        copy.replaced.putAll(old.replaced);
        copy.replaced.put(old.record.hash(), now);
      }
      copy.replaced.put(older, now);
      copy.replaced.remove(record.hash());
      if (copy.replaced.size() > MAX_REPLACED) {
        copy.replaced.remove(copy.replaced.keySet().iterator().next());
      }
      keep(copy);
      hasCopy = copies.containsKey(record.node());
    }
    listeners.forEach(Runnable::run);
    return hasCopy;
  }

  /** Keeps a copy. If all together are too large, the largest leave. */
  @GuardedBy("this")
  private void keep(Copy copy) {
    size += size(copy) - size(copies.put(copy.record.node(), copy));
    awaited.remove(copy.record.node());
    refusals.remove(copy.record.node());
    isChanged = true;
    String self = own;
    while (size > maxSize) {
      NodeRecord largest =
          copies.values().stream()
              .map(one -> one.record)
              .filter(one -> !one.node().equals(self))
              .max(Comparator.comparing(NodeRecord::size))
              .orElse(copy.record);
      log()
          .log(
              Level.WARNING,
              "no memory for %s with %d bytes, so only the services in its tags are known; set SERF_HANDLER_HEAP in the environment"
                  .formatted(largest, largest.size()));
      drop(largest.node());
      refusals.put(
          largest.node(),
          new Refusal(MissingRecords.Cause.NO_MEMORY, largest.hash(), largest.size() + COPY_SIZE));
    }
  }

  private static int size(@Nullable Copy copy) {
    return copy == null ? 0 : copy.record.size() + COPY_SIZE;
  }

  /** Takes a copy from a file. */
  synchronized void restore(NodeRecord record, Instant writtenAt) {
    Copy copy = new Copy(record, writtenAt);
    Copy old = copies.get(record.node());
    if (old != null && !isKept()) {
      copy.isConfirmed = old.isConfirmed;
      copy.lostAt = old.lostAt;
    }
    keep(copy);
  }

  /** Keeps the record that this process writes itself: it counts whatever the tags say. */
  void putOwn(NodeRecord record) {
    NodeRecord last;
    synchronized (this) {
      last = own.equals(record.node()) ? get(own).orElse(null) : null;
      own = record.node();
    }
    if (last == null || !record.equals(last)) {
      put(record);
    }
  }

  /** Forgets a copy, so that the tags of its node count until there is another. */
  void remove(String node) {
    synchronized (this) {
      own = own.equals(node) ? "" : own;
      if (!copies.containsKey(node)) {
        return;
      }
      drop(node);
    }
    listeners.forEach(Runnable::run);
  }

  @GuardedBy("this")
  private void drop(String node) {
    size -= size(copies.remove(node));
    awaited.put(node, nanoTime.getAsLong() - LATE_NANOS - 1); // Its tags count from now on.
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

  /** Returns whether the tags of an alive node name a record of which this node has no copy. */
  synchronized boolean isOutdated(Node node) {
    String hash = node.tags().get(Node.RECORD);
    Copy copy = copies.get(node.name());
    return hash != null
        && node.status() == MemberStatus.ALIVE
        && !node.name().equals(own)
        && (copy == null
            || !(hash.equals(copy.record.hash()) || isNewer(copy, node, nanoTime.getAsLong())));
  }

  /** Returns whether a copy is newer than the tags of its node, or these are lost. */
  @GuardedBy("this")
  private boolean isNewer(Copy copy, Node node, long now) {
    return node.name().equals(own) || isLate(lateSince(copy, node), now);
  }

  /** Returns since when the tags of a node lack the hash of its copy; null if nobody can tell. */
  private static @Nullable Long lateSince(Copy copy, Node node) {
    String hash = node.tags().get(Node.RECORD);
    return hash == null ? copy.lostAt : copy.replaced.get(hash);
  }

  /** Returns whether something began a moment ago. The result ends with that moment. */
  @GuardedBy("this")
  private boolean isLate(@Nullable Long since, long now) {
    if (since == null || now - since > LATE_NANOS) {
      return false;
    }
    long end = since + LATE_NANOS + 1;
    resultEnd = resultEnd == null || end - resultEnd < 0 ? (Long) end : resultEnd;
    return true;
  }

  /** Returns the catalog with all services; the same object again while nothing has changed. */
  @Override
  @SuppressWarnings("ReferenceEquality") // An unchanged catalog is the same object.
  public synchronized Catalog apply(Catalog catalog) {
    long now = nanoTime.getAsLong();
    if (reader != null) {
      reader.run();
    } else if (catalog == ofTags && !isChanged && (resultEnd == null || now - resultEnd < 0)) {
      return result;
    }
    awaited.keySet().removeIf(name -> catalog.node(name).isEmpty());
    refusals.keySet().removeIf(name -> catalog.node(name).isEmpty());
    resultEnd = null;
    ofTags = catalog;
    isChanged = false;
    result = complete(catalog, now);
    return result;
  }

  /** The same for somebody who looks rarely, and at other members. */
  synchronized Catalog complete(Catalog catalog) {
    return complete(catalog, nanoTime.getAsLong());
  }

  @GuardedBy("this")
  private Catalog complete(Catalog catalog, long now) {
    List<Node> changed = new ArrayList<>();
    for (Node node : catalog.nodes()) {
      Copy copy = copies.get(node.name());
      if (copy != null && counts(copy, node, now)) {
        changed.add(merged(copy, node, now));
      } else if (copy == null && isKept() && isMissing(node)) {
        if (isLate(awaited.computeIfAbsent(node.name(), name -> now), now)) {
          result.node(node.name()).ifPresent(last -> changed.add(node.with(last.services())));
        }
      }
    }
    return catalog.with(changed);
  }

  @GuardedBy("this")
  private boolean counts(Copy copy, Node node, long now) {
    boolean isAlive = node.status() == MemberStatus.ALIVE;
    boolean hasTag = node.name().equals(own) || node.tags().containsKey(Node.RECORD);
    copy.isConfirmed = isAlive && (copy.isConfirmed || hasTag);
    if (!isAlive && node.status() != MemberStatus.FAILED) {
      return node.name().equals(own); // Its services go on while its Serf agent leaves.
    }
    if (hasTag) {
      copy.lostAt = null;
    } else if (copy.isConfirmed && copy.lostAt == null) {
      copy.lostAt = now;
    }
    return isLate(lateSince(copy, node), now)
        || (hasTag
            && (isKept()
                || copy.record.hash().equals(node.tags().get(Node.RECORD))
                || copy.isRecent()));
  }

  @GuardedBy("this")
  @SuppressWarnings("ReferenceEquality") // An unchanged node is the same object.
  private Node merged(Copy copy, Node node, long now) {
    // That of a running agent is newer than the tags, too, if these do not confirm it.
    boolean isNewer =
        isKept()
            ? isNewer(copy, node, now)
            : !copy.record.hash().equals(node.tags().get(Node.RECORD));
    Node known = copy.to;
    if (known != null && copy.from == node && copy.fromNewer == isNewer) {
      return known;
    }
    Node next = merged(copy, node, isNewer);
    copy.from = node;
    copy.fromNewer = isNewer;
    copy.to = next;
    return next;
  }

  /** Returns a node of this machine with those services of its record that its tags do not name. */
  synchronized Node withUntagged(String name, Node node) {
    Copy copy = copies.get(name);
    return copy == null ? node : merged(copy, node, /* isNewer= */ false);
  }

  @GuardedBy("this")
  private Node merged(Copy copy, Node node, boolean isNewer) {
    List<String> services = new ArrayList<>();
    List<String> down = new ArrayList<>();
    List<String> starting = new ArrayList<>();
    copy.record
        .services()
        .forEach(
            (place, text) -> {
              RecordedService service = known.computeIfAbsent(text, RecordedService::parse);
              if (isNewer || !service.isInTags()) {
                services.add(place);
                if (service.state().isDown()) {
                  down.add(place);
                }
              }
              if (service.state() == RecordedService.State.STARTING) {
                starting.add(place);
              }
            });
    Map<String, String> tags = new HashMap<>(node.tags());
    put(tags, "svc", services, !isNewer);
    put(tags, "down", down, !isNewer);
    put(tags, "starting", starting, false);
    List<ServiceRegistration> all = new ArrayList<>();
    for (ServiceRegistration one : node.withServicesOf(tags).services()) {
      String text = copy.record.services().get(one.toString());
      RecordedService service = text == null ? null : known.get(text);
      all.add(service == null ? one : one.with(service.metadata()).withReason(service.reason()));
    }
    return node.withRecorded(all);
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
