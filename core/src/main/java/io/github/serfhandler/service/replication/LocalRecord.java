package io.github.serfhandler.service.replication;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.files.BackgroundWriter;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.schedule.Listeners;
import java.lang.System.Logger.Level;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * This node's service record, the secret that authenticates its next change (see {@link
 * NodeRecord}), and its readers: the nodes that receive its changes. Thread-safe, except that only
 * one thread at a time may call {@link #update}.
 *
 * <p>The registry is its only writer, and the outputs are its listeners. They read the current
 * version, which is immutable.
 */
public final class LocalRecord {
  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.record");

  /**
   * One version of the service record. Immutable.
   *
   * @param services the services that were passed to {@link #update}
   */
  private record State(
      NodeRecord record, String secret, SortedMap<String, RecordedService> services) {
    State {
      services = new TreeMap<>(services); // Copy the map, because the caller may modify it.
    }
  }

  private static final int MIN_READERS = 1000;

  private final NodeRecords copies;
  private final RandomGenerator random;
  private final boolean isFromEarlierRelease;
  private final Listeners<Consumer<LocalRecord>> listeners = new Listeners<>();

  private volatile @Nullable BackgroundWriter writer;

  private volatile boolean isRestored;

  private volatile String self = "";
  private volatile boolean isEnabled;

  /** The services of the last update, even if this node has no record. */
  private volatile SortedMap<String, RecordedService> latest = new TreeMap<>();

  /** The current version; null while this node has no service record. */
  private volatile @Nullable State present;

  /**
   * The version that the readers have unless a message was lost; null for none. Written under the
   * lock.
   */
  private volatile @Nullable State sent;

  private final Set<String> readers = new ConcurrentSkipListSet<>();

  private volatile RecordLimits.Omitted omitted = RecordLimits.Omitted.NOTHING;

  // The following fields are confined to the updates.

  /** The bytes that the services need with all their tags and metadata. */
  private int neededBytes;

  /** Whether reasons were left out to keep the record within its size limit. */
  private boolean lacksReasons;

  /**
   * Restores the state that a previous process saved with {@link #text}.
   *
   * @param copies receives each version
   * @param random the source of secrets
   */
  LocalRecord(JsonObject saved, NodeRecords copies, RandomGenerator random) {
    this.copies = copies;
    this.random = random;
    this.isFromEarlierRelease =
        saved.member("record").isPresent() && saved.member("format").isEmpty();
    if (saved.member("record").isPresent()) {
      NodeRecord record = NodeRecord.parse(saved.required("record").asObject());
      SortedMap<String, RecordedService> services = new TreeMap<>();
      record.services().forEach((key, text) -> services.put(key, RecordedService.parse(text)));
      present = new State(record, saved.required("secret").asText(), services);
      sent = present;
      isRestored = true;
    }
    readers.addAll(Json.texts(Json.array(saved, "readers")));
  }

  /**
   * Replaces a restored record with one that has no services. After a reboot, they have all been
   * restarted, and containers have other ports. Call it before the first update.
   */
  void forgetServices() {
    State last = present;
    if (last != null) {
      String secret = secret(random);
      NodeRecord empty =
          new NodeRecord(last.record.node(), NodeRecord.secretHash(secret), new TreeMap<>());
      present = new State(empty, secret, new TreeMap<>());
    }
  }

  /**
   * Returns whether the record is still the one that a previous process saved. If that process
   * could not save its last changes, other nodes have a newer one.
   */
  boolean isRestored() {
    return isRestored;
  }

  /** Returns a random 128-bit secret in Base64. */
  static String secret(RandomGenerator random) {
    byte[] bytes = new byte[16];
    random.nextBytes(bytes);
    return Base64.getUrlEncoder().withoutPadding().encodeToString(bytes);
  }

  /**
   * Adds a listener that runs after each update, possibly on several threads. It must not block.
   */
  public void addListener(Consumer<LocalRecord> listener) {
    listeners.add(listener);
  }

  /** Returns the services of the last update, which the caller must not change. */
  public SortedMap<String, RecordedService> services() {
    return latest;
  }

  /** Sets the writer that {@link #flush} waits for. */
  void onFlush(BackgroundWriter next) {
    writer = next;
  }

  /** Writes the record to the file that commands read, and waits briefly for that. */
  public void flush() throws InterruptedException {
    BackgroundWriter current = writer;
    boolean unused = current != null && current.awaitBriefly();
  }

  /** Sets the name of this node, and whether a record could reach other nodes. */
  void setNode(String name, boolean canSend) {
    self = name;
    isEnabled = canSend && !name.isEmpty();
  }

  /** Returns whether this node can have a record. */
  public boolean isEnabled() {
    return isEnabled;
  }

  /** Returns whether the saved record was written by an earlier release. */
  boolean isFromEarlierRelease() {
    return isFromEarlierRelease;
  }

  /** Returns whether this node has a record. */
  public boolean exists() {
    return record().isPresent();
  }

  /**
   * Updates the record and its copy. Does not block.
   *
   * @param services the services, keyed as in the tag {@code svc}
   * @param hasRoomForTag whether the Serf tags can name a record
   * @param effects logs and notifies the listeners, once the caller holds no lock
   * @return the value for the tag {@code record}; empty if there is no record, so that the tags
   *     apply
   */
  public String update(
      SortedMap<String, RecordedService> services, boolean hasRoomForTag, Executor effects) {
    boolean wasTooLong = isTooLong();
    Optional<NodeRecord> record = Optional.empty();
    if (isEnabled && hasRoomForTag) {
      record = update(self, services);
    } else {
      end();
    }
    if (isTooLong() && !wasTooLong) {
      String text =
          "the services of this node need %d bytes with their tags and metadata, but the limit is %d, so the longest tags and metadata are not sent to other nodes; shorten them"
              .formatted(neededBytes, NodeRecord.MAX_SIZE);
      effects.execute(() -> LOG.log(Level.WARNING, text));
    }
    Runnable copyChanged = record.map(copies::putOwn).orElseGet(() -> copies.discard(self));
    latest = services;
    isRestored = false;
    // A listener sends the change before the copy starts a snapshot and the writes.
    effects.execute(() -> listeners.forEach(listener -> listener.accept(this)));
    effects.execute(copyChanged);
    return record.map(NodeRecord::hash).orElse("");
  }

  /**
   * Updates the record with these services and returns it. Returns empty if there are no services
   * and no record exists.
   */
  Optional<NodeRecord> update(String node, SortedMap<String, RecordedService> all) {
    SortedMap<String, RecordedService> services = RecordLimits.limited(all);
    State last = present;
    if (last == null && services.isEmpty()) {
      return Optional.empty();
    }
    if (last == null || !last.record.node().equals(node) || !isLike(last.services, services)) {
      if (last != null && !last.record.node().equals(node)) {
        end(); // The saved state belongs to another node, whose files were copied here.
        readers.clear();
      }
      String secret = secret(random);
      last =
          new State(
              new NodeRecord(node, NodeRecord.secretHash(secret), texts(services)),
              secret,
              services);
      present = last;
    }
    omitted = new RecordLimits.Omitted(all.size() - services.size(), lacksReasons, isTooLong());
    return Optional.of(last.record);
  }

  /** Returns what the record leaves out. */
  public RecordLimits.Omitted omitted() {
    return present == null ? RecordLimits.Omitted.NOTHING : omitted;
  }

  private boolean isTooLong() {
    return neededBytes > NodeRecord.MAX_SIZE;
  }

  /**
   * Serializes the services within the size limit. If they are too large, reasons are dropped
   * first. If that is not enough, tags and metadata are dropped, starting with the largest entries
   * of the local user who uses the most space.
   */
  private SortedMap<String, String> texts(SortedMap<String, RecordedService> services) {
    SortedMap<String, String> texts = new TreeMap<>();
    // The previous texts are reused only if they include the reasons.
    State last = lacksReasons ? null : present;
    services.forEach((endpoint, service) -> {
      String known =
          last != null && service.equals(last.services.get(endpoint))
              ? last.record.services().get(endpoint)
              : null;
      texts.put(endpoint, known == null ? service.text() : known);
    });
    int size = size(texts);
    SortedMap<String, RecordedService> terse = new TreeMap<>();
    lacksReasons = size > NodeRecord.MAX_SIZE;
    if (lacksReasons) {
      services.forEach((key, service) -> terse.put(key, RecordLimits.withoutReasons(service)));
      terse.forEach((key, service) -> texts.put(key, service.text()));
      size = size(texts);
    }
    neededBytes = size;
    if (isTooLong()) {
      shorten(terse, texts, size - NodeRecord.MAX_SIZE);
    }
    return texts;
  }

  private static int size(SortedMap<String, String> texts) {
    return texts.entrySet().stream()
        .mapToInt(one -> bytes(one.getKey()) + bytes(one.getValue()))
        .sum();
  }

  private static void shorten(
      SortedMap<String, RecordedService> services, SortedMap<String, String> texts, int surplus) {
    record Cut(String endpoint, String share, String text, int bytes) {}
    List<Cut> cuts = new ArrayList<>();
    services.forEach((endpoint, service) -> {
      String text = service.with(InstanceMetadata.NONE).text();
      int saved = bytes(texts.getOrDefault(endpoint, "")) - bytes(text);
      cuts.add(new Cut(endpoint, service.share(), text, saved));
    });
    cuts.sort(Comparator.comparingInt(Cut::bytes));
    Map<String, Integer> shares = new HashMap<>();
    // For each service, the cumulative bytes of its user's services up to that size.
    Map<String, Integer> withShorter = new HashMap<>();
    cuts.forEach(
        cut -> withShorter.put(cut.endpoint, shares.merge(cut.share, cut.bytes, Integer::sum)));
    cuts.sort(
        Comparator.comparing((Cut cut) -> cut.share.isEmpty())
            .thenComparingInt(cut -> -withShorter.getOrDefault(cut.endpoint, 0)));
    int left = surplus;
    for (int i = 0; i < cuts.size() && left > 0; i++) {
      texts.put(cuts.get(i).endpoint, cuts.get(i).text);
      left -= cuts.get(i).bytes;
    }
  }

  private static int bytes(String text) {
    return text.getBytes(UTF_8).length;
  }

  private static boolean isLike(
      SortedMap<String, RecordedService> some, SortedMap<String, RecordedService> others) {
    return some.size() == others.size()
        && some.entrySet().stream()
            .allMatch(one -> {
              RecordedService other = others.get(one.getKey());
              return other != null && one.getValue().equalsIgnoringReason(other);
            });
  }

  /** Discards the service record. */
  private synchronized void end() {
    present = null;
    sent = null;
  }

  /** Returns whether a service is new to the record or is recorded as starting. */
  public boolean isStarting(String endpoint) {
    State now = present;
    RecordedService service = now == null ? null : now.services.get(endpoint);
    return service == null || service.state() == RecordedService.State.STARTING;
  }

  @SuppressWarnings("ReferenceEquality") // Each version is a new object.
  boolean hasUnsentChange() {
    return sent != present;
  }

  /** Returns the change that has not been sent to the readers yet, and marks it as sent. */
  synchronized Optional<JsonObject> takeUnsentChange() {
    State from = sent;
    State to = present;
    sent = to;
    return from == null || to == null || from.record.equals(to.record)
        ? Optional.empty()
        : Optional.of(from.record.changeTo(to.record, from.secret));
  }

  /** Subscribes a node to changes. Returns false if it is already a reader. */
  boolean addReader(String node) {
    return readers.add(node);
  }

  /**
   * Unsubscribes a node that was downgraded to an older release. Returns whether it was a reader.
   */
  boolean removeReader(String node) {
    return readers.remove(node);
  }

  /**
   * Removes readers that have left the cluster, once the list is large and more than twice the size
   * of the cluster.
   */
  void pruneReaders(Set<String> present) {
    if (readers.size() > MIN_READERS && readers.size() > 2 * present.size()) {
      readers.retainAll(present);
    }
  }

  /** Returns the current service record; empty while this node has none. */
  Optional<NodeRecord> record() {
    return Optional.ofNullable(present).map(State::record);
  }

  /** Returns the nodes that receive changes, sorted by name. */
  Set<String> readers() {
    return new TreeSet<>(readers);
  }

  /** Serializes the state from which the next process resumes. */
  String text() {
    String names = JsonArray.ofTexts(List.copyOf(readers)).compact();
    State now = present;
    return now == null
        ? "{\"readers\":%s}\n".formatted(names)
        : "{\"format\":6,\"readers\":%s,\"secret\":%s,\"record\":%s}\n"
            .formatted(names, JsonValue.of(now.secret).compact(), now.record.jsonText());
  }
}
