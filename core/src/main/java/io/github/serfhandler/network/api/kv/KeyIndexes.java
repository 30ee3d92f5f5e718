package io.github.serfhandler.network.api.kv;

import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.JournaledFile;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.network.api.kv.KeyTable.Row;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Saves the indexes of keys for the next process, and keeps them within a signed 32-bit integer,
 * which some clients require. Not thread-safe, except for the static methods.
 *
 * <p>Indexes are reserved in blocks, and a new process begins after the last saved block. If that
 * is lost, it begins at the seconds since 2026. A random gap makes it unlikely that two nodes, or a
 * restored machine, use one index for different values.
 *
 * <p>Earlier releases used the milliseconds since 1970, and some clients ignore every response with
 * a lower index than theirs. A client that sends such an index therefore gets its indexes with an
 * offset, which makes them higher than any earlier one.
 */
final class KeyIndexes {
  static final String FILE = "key-index.json";

  private static final String RESERVED = "reserved";
  private static final Instant EPOCH = Instant.parse("2026-01-01T00:00:00Z");
  private static final int BLOCK = 1000;
  private static final int MAX_GAP = 4096;

  /** A clock or file beyond these values is ignored, so that there is room for changes. */
  private static final long MAX_CLOCK = 1L << 30;

  private static final long MAX_SAVED = Integer.MAX_VALUE - (1L << 24);

  /** The milliseconds from 1970 to 2109. */
  private static final long OFFSET = 1L << 42;

  /** Earlier releases issue indexes without saving the rows, and then drop this field. */
  private static final String HAS_ROWS = "rows";

  /** The name of the row that holds the floor. No key has it. */
  private static final String FLOOR = "";

  private static final int ROW_BYTES = 64;

  private final StateFile file;
  private final JournaledFile rowsFile;
  private KeyTable table;
  private long reserved;

  /** Whether the saved rows are those of {@link #table}. */
  private boolean hasRows;

  KeyIndexes(FileStore files, Path confDir, Instant now, System.Logger log) {
    file = new StateFile(files, confDir, FILE, log);
    rowsFile = new JournaledFile(files, confDir, "key-table", log);
    Saved saved =
        file.read(
            new Saved(0, false),
            json -> new Saved(json.required(RESERVED).asLong(), json.member(HAS_ROWS).isPresent()));
    long clock = Duration.between(EPOCH, now).toSeconds();
    NavigableMap<String, Row> rows = readRows();
    long highest =
        rows.values().stream().mapToLong(Row::modified).reduce(saved.reserved, Math::max);
    long first =
        Math.max(0, Math.max(highest > MAX_SAVED ? 0 : highest, clock > MAX_CLOCK ? 0 : clock))
            + ThreadLocalRandom.current().nextInt(2, MAX_GAP);
    Row floor = rows.remove(FLOOR);
    hasRows = floor != null && saved.hasRows && highest <= MAX_SAVED;
    table =
        floor != null && hasRows
            ? new KeyTable(rows, floor.modified(), first)
            : new KeyTable(new TreeMap<>(), first, first);
  }

  private record Saved(long reserved, boolean hasRows) {}

  private NavigableMap<String, Row> readRows() {
    NavigableMap<String, Row> rows = new TreeMap<>();
    try {
      for (JsonValue row :
          rowsFile.read(
              text -> List.of(),
              (all, changes) -> Stream.concat(all.stream(), changes.stream()).toList())) {
        rows.put(
            row.required("name").asText(),
            new Row(
                null,
                row.required("hash").asLong(),
                row.required("created").asLong(),
                row.required("modified").asLong(),
                row.required("own").asLong()));
      }
    } catch (JsonException e) {
      rows.clear(); // All names get new, higher indexes.
    }
    return rows;
  }

  /**
   * Returns the table in which these names exist, after saving its indexes. If that fails, the
   * failure is logged, and the next call tries again.
   */
  KeyTable update(Map<String, KeyTable.Pair> pairs) {
    return save(table.with(pairs));
  }

  /** Like {@link #update(Map)}, but changes only the given names. */
  KeyTable update(Map<String, KeyTable.Pair> pairs, Set<String> names) {
    return save(table.with(pairs, names));
  }

  /** Makes the next update discard the journal, which has hashes of earlier values. */
  void discardJournal() {
    hasRows = false;
  }

  /** Returns whether the last update was saved. */
  boolean isSaved() {
    return hasRows && file.isWritten();
  }

  private KeyTable save(KeyTable next) {
    KeyTable before = table;
    table = next;
    if (!hasRows || table.last() != before.last()) {
      try {
        if (!hasRows
            || table.floor() != before.floor()
            || !rowsFile.append(
                json(table.since(before.last()).rows()), (long) table.rows().size() * ROW_BYTES)) {
          rowsFile.write(text());
        }
        hasRows = true;
      } catch (StoreException e) {
        hasRows = false;
      }
    } else {
      rowsFile.retry(this::text);
    }
    // The next block is reserved early, so that a failed write can be repeated in time.
    if (table.last() + BLOCK / 2 > reserved) {
      reserved = table.last() + BLOCK;
    }
    JsonObject.Builder saved = JsonObject.builder().put(RESERVED, reserved);
    file.write((hasRows ? saved.put(HAS_ROWS, true) : saved).build().compact() + "\n");
    return table;
  }

  private String text() {
    Map<String, Row> rows = new TreeMap<>(table.rows());
    rows.put(FLOOR, new Row(null, 0, 0, table.floor(), 0));
    return json(rows).stream()
        .map(JsonValue::compact)
        .collect(Collectors.joining(",\n", "[\n", "\n]\n"));
  }

  private static List<JsonObject> json(Map<String, Row> rows) {
    List<JsonObject> all = new ArrayList<>();
    rows.forEach((name, row) ->
        all.add(
            JsonObject.builder()
                .put("name", name)
                .put("hash", row.hash())
                .put("created", row.created())
                .put("modified", row.modified())
                .put("own", row.ownModified())
                .build()));
    return all;
  }

  /** Returns the index that a client means, or 0 if it is from an earlier release. */
  static long fromClient(long sent) {
    return sent <= Integer.MAX_VALUE ? sent : Math.max(0, sent - OFFSET);
  }

  /** Returns an index for a client that has sent another one. */
  static long forClient(long index, long sent) {
    return sent <= Integer.MAX_VALUE ? index : index + OFFSET;
  }
}
