package io.github.serfhandler.network.ui;

import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonText;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Problem;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The recent changes in the cluster, which the dashboard lists newest first. Not thread-safe. Times
 * are in milliseconds since the epoch.
 *
 * <p>Changes of the same kind and description are merged into one entry if they are less than 10
 * seconds apart, or less than 10 minutes if they also have the same subject. A flapping node
 * therefore does not hide other changes; its entry shows a count.
 */
final class Timeline {
  static final int MAX_ENTRIES = 150;

  private static final long MERGE_MILLIS = Duration.ofSeconds(10).toMillis();
  private static final long REPEATED_MILLIS = Duration.ofMinutes(10).toMillis();
  private static final int MAX_NAMES = 3;
  private static final int MAX_BYTES = 64 * 1024;

  /** The estimated size of an entry without its strings. */
  private static final int ENTRY_BYTES = 100;

  /** The category of a change. */
  enum Kind {
    JOINED,
    FAILED,
    LEFT,
    HEALTH,
    TAGS,
    CONFIG,
    FILE,
    AGENT,
    PROBLEM,
    SOLVED
  }

  /**
   * One change that affects one or more subjects. The entry keeps the first three names, which the
   * page shows, and only counts the others, because the names in a large cluster would exhaust the
   * heap.
   */
  private static final class TimelineEntry {
    final Kind kind;
    final String what;
    final List<String> names = new ArrayList<>(MAX_NAMES);
    final long first;
    long last;
    int others;

    /**
     * How often the change has occurred; 0 if the entry was saved by an older version that did not
     * count.
     */
    long times;

    /**
     * The hashes of the subjects counted in {@link #others}, kept for deduplication while the entry
     * can still grow.
     */
    @Nullable HashSetOfInts counted;

    TimelineEntry(Kind kind, String what, long time) {
      this.kind = kind;
      this.what = what;
      this.first = time;
      this.last = time;
    }

    boolean isOnlyAbout(String subject) {
      return others == 0 && names.size() == 1 && names.get(0).equals(subject);
    }

    void add(String subject) {
      if (names.contains(subject)) {
        return;
      }
      if (names.size() < MAX_NAMES) {
        names.add(subject);
        return;
      }
      if (counted == null) {
        counted = new HashSetOfInts();
      }
      others += counted.add(subject.hashCode()) ? 1 : 0;
    }

    private String subjects() {
      return String.join(", ", names) + (others == 0 ? "" : " and " + others + " more");
    }

    int bytes() {
      return ENTRY_BYTES + what.length() + names.stream().mapToInt(String::length).sum();
    }

    JsonObject json() {
      JsonObject.Builder json =
          JsonObject.builder()
              .put("kind", kind.name().toLowerCase(Locale.ROOT))
              .put(
                  "text", subjects() + (what.isEmpty() || what.startsWith(":") ? what : " " + what))
              .put("first", first)
              .put("last", last);
      if (others == 0 && names.size() == 1) {
        json.put("about", names.get(0)).put("times", times);
      }
      return json.build();
    }

    /** Serializes the entry for {@link #parse}. */
    JsonObject saved() {
      return JsonObject.builder()
          .put("kind", kind.name())
          .put("what", what)
          .put("subjects", JsonArray.ofTexts(names))
          .put("others", others)
          .put("times", times)
          .put("first", first)
          .put("last", last)
          .build();
    }

    static TimelineEntry parse(JsonValue saved) {
      TimelineEntry entry =
          new TimelineEntry(
              Kind.valueOf(saved.required("kind").asText()),
              saved.required("what").asText(),
              saved.required("first").asLong());
      entry.last = saved.required("last").asLong();
      entry.others = saved.member("others").map(JsonValue::asLong).orElse(0L).intValue();
      entry.times = saved.member("times").map(JsonValue::asLong).orElse(0L);
      for (JsonValue subject : saved.required("subjects").asArray()) {
        if (subject instanceof JsonText name) {
          entry.add(name.asText());
        } else { // HistoryFile replaces the rest of a long list of names with their count.
          entry.others += (int) subject.asLong();
        }
      }
      return entry;
    }
  }

  /** A set that needs about 10 bytes for each element. */
  private static final class HashSetOfInts {
    private int[] table = new int[64];
    private int size;

    /** Returns whether the element is new. */
    boolean add(int element) {
      int value = element == 0 ? 1 : element; // 0 marks an empty slot.
      int at = slotOf(table, value);
      if (table[at] == value) {
        return false;
      }
      table[at] = value;
      size++;
      if (size * 2 > table.length) {
        int[] larger = new int[table.length * 2];
        for (int one : table) {
          if (one != 0) {
            larger[slotOf(larger, one)] = one;
          }
        }
        table = larger;
      }
      return true;
    }

    /** Returns the slot that holds a value, or the empty slot where it belongs. */
    private static int slotOf(int[] table, int value) {
      int at = (value * 0x9e3779b9) >>> 7 & (table.length - 1);
      while (table[at] != 0 && table[at] != value) {
        at = (at + 1) & (table.length - 1);
      }
      return at;
    }
  }

  /** The entries, oldest first. */
  private final List<TimelineEntry> entries = new ArrayList<>();

  /** The problems of the last call of {@link #recordProblems}. */
  private Set<String> problems = Set.of();

  /** The cached result of {@link #json}; null after a change. */
  private @Nullable JsonArray cachedJson;

  /**
   * Adds a change, for example the subject {@code web1} with the description {@code failed} or
   * {@code : shop/web was drained}.
   */
  void add(Kind kind, String subject, String what, long now) {
    cachedJson = null;
    for (int i = entries.size() - 1; i >= 0; i--) {
      TimelineEntry entry = entries.get(i);
      long join = entry.isOnlyAbout(subject) ? REPEATED_MILLIS : MERGE_MILLIS;
      if (entry.kind == kind && entry.what.equals(what) && now - entry.last < join) {
        entry.add(subject);
        entry.last = now;
        entry.times += entry.times > 0 ? 1 : 0;
        entries.add(entries.remove(i));
        return;
      }
    }
    for (TimelineEntry entry : entries) {
      if (now - entry.last >= MERGE_MILLIS) {
        entry.counted = null;
      }
    }
    TimelineEntry entry = new TimelineEntry(kind, what, now);
    entry.add(subject);
    entry.times = 1;
    entries.add(entry);
    removeOldest();
  }

  /**
   * Replaces the description of a subject's latest change with a more precise one. If that change
   * was merged with others, its entry stays and a new one is added.
   */
  void refine(Kind kind, String subject, String what, String precise, long now) {
    for (int i = entries.size() - 1; i >= 0; i--) {
      TimelineEntry entry = entries.get(i);
      if (entry.kind == kind && entry.what.equals(what) && entry.names.contains(subject)) {
        if (entry.isOnlyAbout(subject) && entry.times == 1) {
          entries.remove(i);
          boolean isLatest = i == entries.size();
          if (isLatest) { // It can be merged with an earlier entry without breaking the order.
            add(kind, subject, precise, entry.last);
          } else {
            TimelineEntry refined = new TimelineEntry(kind, precise, entry.last);
            refined.add(subject);
            refined.times = 1;
            entries.add(i, refined);
            cachedJson = null;
          }
          return;
        }
        break;
      }
    }
    add(kind, subject, precise, now);
  }

  /**
   * Adds entries for this node's problems that have appeared or been resolved since the last call.
   * Problems of other nodes are omitted, because they are known only while a client is watching.
   */
  void recordProblems(List<Problem> found, long now) {
    Set<String> present = new HashSet<>();
    for (Problem problem : found) {
      if (present.add(problem.text())
          && !problems.contains(problem.text())
          && now - problem.since() < MERGE_MILLIS) {
        add(Kind.PROBLEM, problem.text(), "", now);
      }
    }
    for (String problem : problems) {
      if (!present.contains(problem)) {
        add(Kind.SOLVED, problem, "– resolved", now);
      }
    }
    problems = present;
  }

  private void removeOldest() {
    int bytes = entries.stream().mapToInt(TimelineEntry::bytes).sum();
    while (entries.size() > 1 && (entries.size() > MAX_ENTRIES || bytes > MAX_BYTES)) {
      bytes -= entries.remove(0).bytes();
    }
  }

  /** Returns the entries for {@link #restore}. */
  JsonArray saved() {
    return JsonArray.of(entries.stream().map(TimelineEntry::saved).toList());
  }

  /** Adds the entries of an earlier process. */
  void restore(JsonValue saved) {
    cachedJson = null;
    for (JsonValue entry : saved.asArray()) {
      entries.add(TimelineEntry.parse(entry));
    }
    removeOldest();
  }

  /** Returns the entries, the newest first. */
  JsonArray json() {
    JsonArray known = cachedJson;
    if (known != null) {
      return known;
    }
    List<JsonObject> newestFirst = new ArrayList<>();
    for (int i = entries.size() - 1; i >= 0; i--) {
      newestFirst.add(entries.get(i).json());
    }
    known = JsonArray.of(newestFirst);
    cachedJson = known;
    return known;
  }
}
