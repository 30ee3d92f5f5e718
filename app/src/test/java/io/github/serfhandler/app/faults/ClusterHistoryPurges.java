package io.github.serfhandler.app.faults;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.app.faults.ClusterHistory.Violation;
import io.github.serfhandler.json.JsonValue;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Purges keys, and searches the files of each node that is reported as {@code erased}. Thread-safe,
 * but no disk may be restored during a call.
 */
final class ClusterHistoryPurges {
  private record Purge(String key, long version, List<String> values) {}

  private final ClusterHistoryNodes nodes;
  private final List<Purge> unconfirmed = new CopyOnWriteArrayList<>();
  private final List<String> erased = new CopyOnWriteArrayList<>();

  ClusterHistoryPurges(ClusterHistoryNodes nodes) {
    this.nodes = nodes;
  }

  /** Purges a key, and returns whether any node has erased the values. */
  @CanIgnoreReturnValue
  boolean purge(ClusterHistoryNode node, String key, List<String> values, String... options) {
    // The command waits for the stopped node until the timeout, which therefore starts short.
    AtomicInteger seconds = new AtomicInteger();
    return nodes.repeatUntilAccepted(
        "%s: purge on %s".formatted(key, node),
        () -> {
          Optional<JsonValue> result =
              run(node, key, "--timeout=" + seconds.addAndGet(3) + "s", options);
          if (result.isEmpty() || check(result.get(), values) == 0) {
            return false;
          }
          String storedKey = result.get().required("key").asText();
          long version = result.get().required("version").asLong();
          unconfirmed.add(new Purge(storedKey, version, List.copyOf(values)));
          return true;
        });
  }

  /**
   * Repeats the latest purges until all running nodes confirm, as the manual recommends. No purge
   * may be in progress.
   */
  void confirm(ClusterHistoryNode node) {
    for (Purge purge : unconfirmed) {
      nodes.repeatUntilAccepted(
          "%s: confirmation of the purge on %s".formatted(purge.key(), node),
          () ->
              run(node, purge.key(), "--timeout=20s", "--version=" + purge.version())
                  .filter(result -> check(result, purge.values()) == nodes.running().size())
                  .isPresent());
      erased.addAll(purge.values());
    }
    unconfirmed.clear();
  }

  /** Checks that no value of a confirmed purge has returned from an old disk or clone. */
  void checkConfirmed() {
    if (!erased.isEmpty()) {
      nodes.running().forEach(node -> search(node, erased));
    }
  }

  private Optional<JsonValue> run(
      ClusterHistoryNode node, String key, String timeout, String... options) {
    List<String> words =
        new ArrayList<>(List.of("config", "delete", "p", key, "--purge", "--json", timeout));
    words.addAll(List.of(options));
    Run run = node.command(words.toArray(String[]::new));
    nodes.history.log("%s: purge %s on %s: %s".formatted(key, List.of(options), node, run));
    return run.out().isBlank() ? Optional.empty() : Optional.of(JsonValue.parse(run.out()));
  }

  /** Searches the nodes that are reported as erased, and returns their number. */
  private int check(JsonValue result, List<String> values) {
    List<String> names =
        result.required("nodes").asArray().elements().stream()
            .filter(row -> row.required("result").asText().equals("erased"))
            .map(row -> row.required("node").asText())
            .toList();
    nodes.running().stream()
        .filter(node -> names.contains(node.toString()))
        .forEach(node -> search(node, values));
    return names.size();
  }

  private void search(ClusterHistoryNode node, List<String> values) {
    String patterns =
        values.stream()
            .flatMap(value ->
                Stream.of(value, Base64.getEncoder().encodeToString(value.getBytes(UTF_8))))
            .collect(Collectors.joining("\n"));
    // The status of grep is 2 if a temporary file disappears during the search.
    String found =
        node.shell("cd '%s'; grep -rsaoF '%s' . || [ $? -le 2 ]".formatted(node.conf(), patterns));
    if (!found.isEmpty()) {
      nodes.history.report(
          Violation.PURGED_VALUE_STORED, node + " has " + found.lines().distinct().toList());
    }
  }
}
