package io.github.serfhandler.app.commands.config;

import io.github.serfhandler.config.Entry;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.RollbackMarker;
import io.github.serfhandler.config.StagedVersion;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.util.Names;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Describes a key's history for people. JSON output shows the stored values instead. Stateless. */
final class HistoryText {
  /** Larger gaps between version numbers result from {@code --version}, not from rollbacks. */
  private static final int MAX_GAP = 10;

  private HistoryText() {}

  /** Returns the text for an {@link Entry#origin}. */
  static String origin(String stored) {
    if (stored.startsWith(Entry.STORE)) {
      return "source: " + origin(stored.substring(Entry.STORE.length()));
    }
    String way = stored.split(",", 2)[0];
    String text =
        switch (way) {
          case "event", "query" -> "gossip";
          case "publish" -> "this node";
          case "the file" -> "existing file";
          default -> way;
        };
    return text + stored.substring(way.length());
  }

  /**
   * Returns one line for each kind of version that the history omits, as far as this node knows.
   *
   * @param history the published versions, newest first; not empty
   */
  static List<String> unlisted(LocalStore store, Key key, List<Entry> history)
      throws InterruptedException {
    List<String> lines = new ArrayList<>();
    Version newest = history.get(0).version();
    Optional<StagedVersion> staged = store.staged(key);
    long marked = RollbackMarker.last(store, key, newest);
    if (marked > staged.map(StagedVersion::version).orElse(newest).number()) {
      lines.add("version %d is not listed: %s".formatted(marked, rolledBack("")));
    }
    staged.ifPresent(one ->
        lines.add(
            "version %d is not listed: %s"
                .formatted(
                    one.version().number(),
                    one.isReturned()
                        ? rolledBack(one.fault())
                        : "it is staged by a rolling update in progress")));
    List<Long> gaps = gaps(history);
    if (!gaps.isEmpty()) {
      lines.add(
          (gaps.size() == 1
                  ? "version %s is not listed: it was rolled back or skipped, had the same content as the next one, or never reached this node"
                  : "versions %s are not listed: they were rolled back or skipped, had the same content as the next one, or never reached this node")
              .formatted(Names.of(gaps)));
    }
    return lines;
  }

  private static String rolledBack(String fault) {
    return "it was rolled back and never published" + (fault.isEmpty() ? "" : ": " + fault);
  }

  /** Returns the missing numbers. A configuration source does not number consecutively. */
  private static List<Long> gaps(List<Entry> history) {
    List<Long> gaps = new ArrayList<>();
    for (int i = 1; i < history.size(); i++) {
      long newer = history.get(i - 1).version().number();
      long older = history.get(i).version().number();
      if (!history.get(i - 1).isFromStore() && newer - older <= MAX_GAP) {
        for (long number = newer - 1; number > older; number--) {
          gaps.add(number);
        }
      }
    }
    return gaps;
  }
}
