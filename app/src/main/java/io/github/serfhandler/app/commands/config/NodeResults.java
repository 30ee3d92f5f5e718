package io.github.serfhandler.app.commands.config;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.Rows;
import io.github.serfhandler.app.cli.StandardStreams;
import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.ValueTypes;
import io.github.serfhandler.app.text.NodeReasons;
import io.github.serfhandler.catalog.NaturalOrder;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.cluster.ClusterQuery;
import io.github.serfhandler.config.ConfigStatus;
import io.github.serfhandler.config.ConfigStatus.KeyStatus;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.publish.Publisher;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.legacy.LegacyReasons;
import io.github.serfhandler.problem.legacy.ResponseToken;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.regex.PatternSyntaxException;

/**
 * Collects each node's result for an update, for {@code --wait}. It polls the nodes until each has
 * applied the update, rejected it or timed out. Without {@code --wait} it tracks no nodes. Not
 * thread-safe.
 */
final class NodeResults {
  static final Setting<Boolean> WAIT =
      Setting.ofSwitch("--wait", "wait until the product's nodes have applied the change");

  static final Setting<Duration> TIMEOUT =
      Setting.option(
          "--timeout",
          ValueTypes.duration("100ms", "1h"),
          null,
          "timeout for --wait (default: as long as the nodes need)");

  static final Setting<List<String>> WAIT_FOR =
      Setting.option(
          "--wait-for",
          ValueTypes.texts("NODE[,NODE...]", ","),
          null,
          "with --wait, wait only for these nodes; all nodes still get the change");

  /** The former name of {@link #WAIT_FOR}. */
  static final Setting<List<String>> NODES =
      Setting.option(
          "--nodes", ValueTypes.texts("NODE[,NODE...]", ","), null, "alias for --wait-for");

  static final Setting<List<String>> TAG =
      Setting.option(
          "--tag",
          ValueTypes.pairs("KEY=REGEX"),
          null,
          "with --wait, wait only for nodes with this tag; may be repeated");

  /**
   * Default timeout for a silent node. It is ample for a healthy node, and allows for one that is
   * starting.
   */
  private static final Duration SILENT_TIMEOUT = Duration.ofSeconds(5);

  /**
   * Default timeout for a node that is restarting a program or waiting for its slot to do so. The
   * node itself ends that wait or reports a failure.
   */
  private static final Duration IN_PROGRESS_TIMEOUT = Duration.ofDays(1);

  /** Default maximum time until all nodes have fetched an update. */
  private static final Duration FETCH_TIMEOUT = Duration.ofSeconds(30);

  private static final Duration POLL_INTERVAL = Duration.ofMillis(500);

  private final Invocation invocation;
  private final ProductNodes fleet;
  private final Update update;

  /** The result of each awaited node, by node name. */
  private final SortedMap<String, Result> results = new TreeMap<>(NaturalOrder.INSTANCE);

  /** Whether the reason for the long wait has been printed. */
  private boolean isExplained;

  /**
   * A node's result for the update: {@code applied}, {@code stored} if its files or programs do not
   * reflect it yet, {@code rejected}, {@code silent}, or {@code absent} if the node runs only the
   * Serf agent.
   *
   * @param defaultTimeout how long the command waits by default for this result to change
   */
  private record Result(String word, String reason, Duration defaultTimeout) {
    static final Result NO_ANSWER =
        new Result("silent", "no response before the timeout", SILENT_TIMEOUT);
    static final Result APPLIED = new Result("applied", "", Duration.ZERO);
    static final Result ABSENT = new Result("absent", ProductNodes.NEVER_RAN, Duration.ZERO);
    static final Result CONFLICT =
        rejected("the node has different content with the same version number");

    static Result silent(String reason) {
      return new Result("silent", reason, SILENT_TIMEOUT);
    }

    /** Returns the result for a node whose handler is busy and will process the update later. */
    static Result busy(String reason) {
      return new Result("silent", "busy: " + reason, FETCH_TIMEOUT);
    }

    static Result rejected(String reason) {
      return new Result("rejected", reason, Duration.ZERO);
    }

    /**
     * Returns the result for a node that is applying the update normally and enforces its own
     * timeout.
     */
    static Result planned(String reason) {
      return new Result(
          "stored", "stored, but " + LegacyReasons.readPending(reason).text(), IN_PROGRESS_TIMEOUT);
    }

    static Result stored(String reason) {
      return new Result(
          "stored", "stored, but " + LegacyReasons.readPending(reason).text(), FETCH_TIMEOUT);
    }

    /** Returns whether this result can still change. */
    boolean isPending() {
      return word.equals("silent") || word.equals("stored");
    }
  }

  /**
   * Selects the nodes to wait for from the options. Call before the update is sent.
   *
   * @throws FailedException if there is no node to wait for
   */
  NodeResults(Invocation invocation, ProductNodes fleet, Update update) {
    this.invocation = invocation;
    this.fleet = fleet;
    this.update = update;
    if (!invocation.value(WAIT)) {
      return;
    }
    for (String node : expected(update.key().product())) {
      results.put(node, fleet.isSerfOnly(node) ? Result.ABSENT : Result.NO_ANSWER);
    }
    if (results.isEmpty()) {
      throw new FailedException(
          "nothing was published: --wait has no node to wait for, because no alive node %sbelongs to %s; see: serf-handler nodes"
              .formatted(
                  invocation.given(TAG).isPresent() ? "with this tag " : "",
                  update.key().product()));
    }
  }

  static String conflict(Update update) {
    return "different content was published as %s at the same time and takes precedence; publish again"
        .formatted(update);
  }

  /** Returns the nodes to wait for. */
  private Collection<String> expected(String product) {
    List<String> nodes =
        invocation.given(WAIT_FOR).or(() -> invocation.given(NODES)).orElse(List.of());
    for (String node : nodes) {
      if (!fleet.alive().contains(node)) {
        throw new FailedException(
            "--wait-for: no alive node is named %s; see: serf-handler nodes"
                .formatted(SafeText.quote(node)));
      }
    }
    fleet.expect(nodes);
    SortedSet<String> expected = ProductNodes.names();
    expected.addAll(nodes.isEmpty() ? fleet.of(product) : nodes);
    for (String tag : invocation.given(TAG).orElse(List.of())) {
      String[] parts = tag.split("=", 2);
      try {
        expected.retainAll(fleet.matching(parts[0], Pattern.compile(parts[1])));
      } catch (PatternSyntaxException e) {
        throw new UsageException(
            "--tag: %s is not a valid regular expression: %s"
                .formatted(SafeText.quote(parts[1]), e.getDescription()));
      }
    }
    return expected;
  }

  /** Sends the update as a query, to which each node responds with its result. */
  void query(Payload payload, long start) {
    ClusterQuery.Answers found =
        fleet.query(
            QueryRequest.builder(Publisher.nameOf(update)).payload(payload).timeout(limit(start)),
            results.keySet().stream().filter(node -> !fleet.isSerfOnly(node)).toList(),
            /* isForAll= */ true);
    found
        .answers()
        .forEach(
            (node, answer) -> {
              String text = answer.text();
              Result result =
                  text.equals(ResponseToken.CONFLICT)
                      ? Result.CONFLICT
                      : ResponseToken.PENDING
                          .read(text)
                          .map(Result::stored)
                          .orElseGet(() -> result(node, ProductNodes.firstLine(answer)));
              results.computeIfPresent(node, (name, silent) -> result);
            });
    found.busy().forEach((node, reason) -> results.put(node, Result.busy(reason)));
  }

  private Result result(String node, String answer) {
    if (answer.equals(ResponseToken.OK)) {
      return Result.APPLIED;
    }
    fleet.warnIfForeign(node, answer);
    return ResponseToken.ERROR
        .read(answer)
        .map(Result::rejected)
        .orElseGet(() -> Result.silent("unexpected response: " + answer));
  }

  /** Polls the nodes until each has a final result or has timed out. */
  void await(long start) throws InterruptedException {
    Set<String> missing = missing(start);
    while (!missing.isEmpty()) {
      ask(missing, start);
      missing = missing(start);
      if (!missing.isEmpty()) {
        String node = missing.iterator().next();
        Result result = Objects.requireNonNull(results.get(node));
        int done = results.size() - missing.size();
        String text = "%d of %d; %s: %s".formatted(done, results.size(), node, result.reason());
        fleet.showProgress(text);
        if (!isExplained
            && result.defaultTimeout().equals(IN_PROGRESS_TIMEOUT)
            && !StandardStreams.errIsTerminal()) {
          isExplained = true; // Without a terminal, print the progress once for the pipeline's log.
          invocation.note(SafeText.escape(text));
        }
        TimeUnit.NANOSECONDS.sleep(POLL_INTERVAL.toNanos());
      }
    }
  }

  /** Returns the nodes that have no final result and have not timed out. */
  private Set<String> missing(long start) {
    Duration passed = Duration.ofNanos(System.nanoTime() - start);
    Set<String> missing = ProductNodes.names();
    results.forEach(
        (node, result) -> {
          Duration defaultTimeout = invocation.given(TIMEOUT).orElse(result.defaultTimeout());
          if (result.isPending() && defaultTimeout.compareTo(passed) > 0) {
            missing.add(node);
          }
        });
    return missing;
  }

  /** Returns the timeout for the next query; 0 means the Serf agent's default. */
  private Duration limit(long start) {
    Duration passed = Duration.ofNanos(System.nanoTime() - start);
    return invocation.given(TIMEOUT).map(timeout -> limit(timeout, passed)).orElse(Duration.ZERO);
  }

  /**
   * Returns the timeout for a query, given the total timeout and the elapsed time. Even the last
   * query allows time for a response, because each node logs a warning about a late one.
   */
  static Duration limit(Duration timeout, Duration passed) {
    Duration left = timeout.minus(passed);
    Duration least = Collections.min(List.of(timeout, POLL_INTERVAL));
    return left.compareTo(SILENT_TIMEOUT) > 0
        ? Duration.ZERO
        : Collections.max(List.of(left, least));
  }

  private void ask(Set<String> nodes, long start) {
    ProductNodes.Answers answers =
        fleet
            .ask(update.key().toString(), nodes, limit(start))
            .knowing(Optional.of(update.version()));
    for (String node : nodes) { // Other nodes already have their results.
      ConfigStatus status = answers.statuses().get(node);
      String error = answers.errors().getOrDefault(node, "");
      String work = answers.busy().get(node);
      if (status != null) {
        results.put(node, result(status.key()));
      } else if (work != null) {
        results.put(node, Result.busy(work));
      } else if (!error.isEmpty()) {
        results.put(node, Result.silent(error));
      }
    }
  }

  private Result result(Optional<KeyStatus> key) {
    if (key.isEmpty()) {
      return Result.silent("the node does not have the key yet");
    }
    Optional<Version> version = key.get().version();
    if (version.isPresent() && update.version().losesConflictWith(version.get())) {
      return Result.CONFLICT;
    }
    String reason = key.get().reason();
    if (version.isPresent() && !update.version().isNewerThan(version.get())) {
      return reason.isEmpty() || key.get().rejected().isPresent()
          ? Result.APPLIED
          : key.get().isPlanned() ? Result.planned(reason) : Result.stored(reason);
    }
    return key.get().rejected().orElse(-1L) == update.version().number()
        ? Result.rejected(reason.isEmpty() ? "see the node's log" : reason)
        : Result.silent(
            reason.isEmpty()
                ? "the node has " + version.map(Version::toString).orElse("no version")
                : reason);
  }

  /**
   * Builds a table with one row for each node that applied the update, followed by one row for each
   * other result.
   */
  private Rows table() {
    Rows rows = new Rows("node", "result", "reason");
    Map<Result, List<String>> others = new LinkedHashMap<>();
    results.forEach(
        (node, result) -> {
          if (result.equals(Result.APPLIED)) {
            rows.add(node, result.word(), "");
          } else {
            others.computeIfAbsent(result, same -> new ArrayList<>()).add(node);
          }
        });
    others.forEach(
        (result, nodes) -> rows.add(NodeReasons.names(nodes), result.word(), result.reason()));
    return rows;
  }

  /**
   * Notes that unselected nodes also receive the update, since {@code --nodes} suggests otherwise.
   */
  private void explainSelection() {
    SortedSet<String> others = ProductNodes.names();
    others.addAll(fleet.of(update.key().product()));
    others.removeAll(results.keySet());
    boolean isSelection = invocation.given(NODES).isPresent() || invocation.given(TAG).isPresent();
    if (isSelection && !others.isEmpty()) {
      invocation.print(
          "the other nodes of %s also receive the change: %s%s"
              .formatted(
                  update.key().product(),
                  SafeText.escape(NodeReasons.names(others)),
                  update.isDeletion() ? "" : "; to test it on one node first, use --rolling"));
    }
  }

  /** Adds Serf's member status to the results of silent nodes. Call after the wait. */
  void explainSilence() {
    List<String> silent =
        results.keySet().stream()
            .filter(node -> Result.NO_ANSWER.equals(results.get(node)))
            .toList();
    fleet
        .explainSilence(silent)
        .forEach((node, reason) -> results.replace(node, Result.silent(reason)));
  }

  JsonValue json() {
    Rows rows = new Rows("node", "result", "reason");
    results.forEach((node, result) -> rows.add(node, result.word(), result.reason()));
    return rows.json();
  }

  /** Prints the results as a table. */
  void print(boolean isSent) {
    if (!results.isEmpty()) {
      table().printTable(invocation.out());
      if (isSent) {
        explainSelection();
      }
    }
  }

  /** Fails unless all nodes with serf-handler have applied the update. */
  void check() {
    Set<Result> done =
        results.containsValue(Result.APPLIED)
            ? Set.of(Result.APPLIED, Result.ABSENT)
            : Set.of(Result.APPLIED);
    long open = results.values().stream().filter(result -> !done.contains(result)).count();
    if (open == 0) {
      return;
    }
    if (results.containsValue(Result.CONFLICT)) {
      throw new FailedException(conflict(update));
    }
    if (results.values().stream()
        .allMatch(one -> done.contains(one) || one.defaultTimeout().equals(IN_PROGRESS_TIMEOUT))) {
      throw new Publication.UnconfirmedException(
          "%d of %d nodes are still applying the change and continue in the background; see: %s; to wait longer, increase --timeout"
              .formatted(open, results.size(), LocalCopy.command("status", update.key())));
    }
    boolean hasFailed =
        results.values().stream()
            .anyMatch(
                one ->
                    one.word().equals("stored")
                        && !one.defaultTimeout().equals(IN_PROGRESS_TIMEOUT));
    throw new Publication.UnconfirmedException(
        "%d of %d nodes have not confirmed the change; correct the reported errors, start serf-handler on nodes that do not respond, then run: %s%s"
            .formatted(
                open,
                results.size(),
                LocalCopy.command("status", update.key()),
                hasFailed ? "; or roll back: " + LocalCopy.command("rollback", update.key()) : ""));
  }
}
