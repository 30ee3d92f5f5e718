package io.github.serfhandler.service.replication;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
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
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The record of this node, the secret that its next change will show, and the nodes that want to
 * know of it. Thread-safe.
 */
final class OwnRecord {
  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.record");

  /**
   * One state of the record. Immutable.
   *
   * @param services what {@link #update} was given
   */
  private record State(
      NodeRecord record, String secret, SortedMap<String, RecordedService> services) {
    State {
      services = new TreeMap<>(services); // The caller may change it.
    }
  }

  private static final int MIN_READERS = 1000;

  private final RandomGenerator random;

  /** Null while this node has no record. */
  @GuardedBy("this")
  private @Nullable State present;

  /** The one that the readers know, as far as no message got lost; null for none. */
  @GuardedBy("this")
  private @Nullable State sent;

  @GuardedBy("this")
  private final Set<String> readers = new TreeSet<>();

  /** Whether the services have more tags and metadata than other nodes take. */
  @GuardedBy("this")
  private boolean isTooLong;

  /** Whether the record has no reasons, because the services are too long with them. */
  @GuardedBy("this")
  private boolean lacksReasons;

  /** The number of services beyond the limit. */
  @GuardedBy("this")
  private int surplusServices;

  /**
   * Continues with what {@link #text} returned in an earlier process.
   *
   * @param random for secrets
   */
  OwnRecord(JsonObject saved, RandomGenerator random) {
    this.random = random;
    saved
        .member("record")
        .ifPresent(
            json -> {
              NodeRecord record = NodeRecord.parse(json.asObject());
              SortedMap<String, RecordedService> services = new TreeMap<>();
              record
                  .services()
                  .forEach((place, text) -> services.put(place, RecordedService.parse(text)));
              present = new State(record, saved.required("secret").asText(), services);
              sent = present;
            });
    saved
        .member("readers")
        .ifPresent(names -> names.asArray().forEach(name -> readers.add(name.asText())));
  }

  /** Returns a text that nobody can guess. */
  static String secret(RandomGenerator random) {
    byte[] bytes = new byte[16];
    random.nextBytes(bytes);
    return Base64.getUrlEncoder().withoutPadding().encodeToString(bytes);
  }

  /** Returns the record with these services; empty if there has never been one. */
  synchronized Optional<NodeRecord> update(String node, SortedMap<String, RecordedService> all) {
    SortedMap<String, RecordedService> services = RecordLimits.limited(all);
    surplusServices = all.size() - services.size();
    State last = present;
    if (last == null && services.isEmpty()) {
      return Optional.empty();
    }
    if (last == null || !last.record.node().equals(node) || !isLike(last.services, services)) {
      if (last != null && !last.record.node().equals(node)) {
        end(); // Those of another node, whose files this one has got.
        readers.clear();
      }
      String secret = secret(random);
      last =
          new State(
              new NodeRecord(node, NodeRecord.proof(secret), texts(services)), secret, services);
      present = last;
    }
    return Optional.of(last.record);
  }

  /** Returns what the record leaves out. */
  synchronized RecordLimits.Omitted omitted() {
    return present == null
        ? RecordLimits.Omitted.NOTHING
        : new RecordLimits.Omitted(surplusServices, lacksReasons, isTooLong);
  }

  /**
   * Returns the services in JSON. If they are too long, they lose their reasons. If that is not
   * enough, some lose their tags and metadata: first those of the local user who has the most, the
   * longest first.
   */
  @GuardedBy("this")
  private SortedMap<String, String> texts(SortedMap<String, RecordedService> services) {
    SortedMap<String, String> texts = new TreeMap<>();
    State last = lacksReasons ? null : present; // Its texts are whole.
    services.forEach(
        (place, service) -> {
          String known =
              last != null && service.equals(last.services.get(place))
                  ? last.record.services().get(place)
                  : null;
          texts.put(place, known == null ? service.text() : known);
        });
    int size = size(texts);
    SortedMap<String, RecordedService> terse = new TreeMap<>();
    lacksReasons = size > NodeRecord.MAX_SIZE;
    if (lacksReasons) {
      services.forEach((place, service) -> terse.put(place, RecordLimits.withoutReasons(service)));
      terse.forEach((place, service) -> texts.put(place, service.text()));
      size = size(texts);
    }
    boolean wasTooLong = isTooLong;
    isTooLong = size > NodeRecord.MAX_SIZE;
    if (isTooLong && !wasTooLong) {
      LOG.log(
          Level.WARNING,
          "the services of this node have %d bytes with their tags and metadata, and other nodes take %d: they do not get the longest ones; use shorter ones"
              .formatted(size, NodeRecord.MAX_SIZE));
    }
    if (isTooLong) {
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
    record Cut(String place, String share, String text, int bytes) {}
    List<Cut> cuts = new ArrayList<>();
    services.forEach(
        (place, service) -> {
          String text = service.with(InstanceMetadata.NONE).text();
          int saved = bytes(texts.getOrDefault(place, "")) - bytes(text);
          cuts.add(new Cut(place, service.share(), text, saved));
        });
    cuts.sort(Comparator.comparing(Cut::bytes));
    Map<String, Integer> shares = new HashMap<>();
    Map<String, Integer> withShorter = new HashMap<>(); // The bytes of its share up to a service.
    cuts.forEach(
        cut -> withShorter.put(cut.place, shares.merge(cut.share, cut.bytes, Integer::sum)));
    cuts.sort(
        Comparator.comparing((Cut cut) -> cut.share.isEmpty())
            .thenComparing(cut -> -withShorter.getOrDefault(cut.place, 0)));
    int left = surplus;
    for (int i = 0; i < cuts.size() && left > 0; i++) {
      texts.put(cuts.get(i).place, cuts.get(i).text);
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
            .allMatch(
                one -> {
                  RecordedService other = others.get(one.getKey());
                  return other != null && one.getValue().isLike(other);
                });
  }

  /** Ends the record. */
  synchronized void end() {
    present = null;
    sent = null;
  }

  /** Returns whether a service has not worked yet, as far as the readers know. */
  synchronized boolean isStarting(String place) {
    RecordedService service = present == null ? null : present.services.get(place);
    return service == null || service.state() == RecordedService.State.STARTING;
  }

  /** Returns the change that the readers do not know yet, which are told now. */
  synchronized Optional<JsonObject> change() {
    State from = sent;
    State to = present;
    sent = to;
    return from == null || to == null || from.record.equals(to.record)
        ? Optional.empty()
        : Optional.of(from.record.changeTo(to.record, from.secret));
  }

  /** Adds a node that is told of changes; returns false if it is already. */
  synchronized boolean addReader(String node) {
    return readers.add(node);
  }

  /** Forgets a node where an older version runs again; returns whether it was a reader. */
  synchronized boolean removeReader(String node) {
    return readers.remove(node);
  }

  /** Forgets nodes that are gone, when they are as many as the others. */
  synchronized void keepReaders(Set<String> present) {
    if (readers.size() > MIN_READERS && readers.size() > 2 * present.size()) {
      readers.retainAll(present);
    }
  }

  /** Returns the present record; empty while this node has none. */
  synchronized Optional<NodeRecord> record() {
    return Optional.ofNullable(present).map(State::record);
  }

  /** Returns the nodes that are told of changes, in the order of their names. */
  synchronized Set<String> readers() {
    return new TreeSet<>(readers);
  }

  /** Returns what the next process continues with. */
  synchronized String text() {
    String names = JsonArray.ofTexts(List.copyOf(readers)).compact();
    return present == null
        ? "{\"readers\":%s}\n".formatted(names)
        : "{\"readers\":%s,\"secret\":%s,\"record\":%s}\n"
            .formatted(names, JsonValue.of(present.secret).compact(), present.record.jsonText());
  }
}
