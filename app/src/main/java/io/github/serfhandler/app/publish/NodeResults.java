package io.github.serfhandler.app.publish;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.StandardStreams;
import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.ValueTypes;
import io.github.serfhandler.catalog.NaturalOrder;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.cluster.ClusterQuery;
import io.github.serfhandler.cluster.ProgressWait;
import io.github.serfhandler.config.ChangeSetId;
import io.github.serfhandler.config.ConfigStatus;
import io.github.serfhandler.config.ConfigStatus.KeyStatus;
import io.github.serfhandler.config.ConfigStatus.ProductStatus;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.publish.Publisher;
import io.github.serfhandler.files.managed.Progress;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.legacy.ResponseToken;
import io.github.serfhandler.schedule.Backoff;
import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.regex.PatternSyntaxException;

/**
 * Collects each node's result for an update, for {@code --wait}. It polls the nodes until each has
 * applied the update, rejected it or timed out; the default timeouts run from the last progress of
 * any node (see {@link ProgressWait}). Without {@code --wait} it tracks no nodes. Not thread-safe.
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
          "--nodes",
          ValueTypes.texts("NODE[,NODE...]", ","),
          null,
          "alias for --wait-for; all nodes still get the change");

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
   * Default timeout for a node that is fetching the update, restarting a program or waiting for its
   * slot to do so. The node itself ends that wait or reports a failure.
   */
  private static final Duration IN_PROGRESS_TIMEOUT = Duration.ofDays(1);

  /** Default timeout for a node that responds but does not say that it is making progress. */
  private static final Duration FETCH_TIMEOUT = Duration.ofSeconds(30);

  private static final Duration POLL_INTERVAL = Duration.ofMillis(500);
  private static final Duration MAX_POLL_INTERVAL = Duration.ofSeconds(2);

  /** After this many polls without a response, a node's last response no longer applies. */
  private static final int MAX_MISSED_POLLS = 4;

  private final Invocation invocation;
  private final ProductNodes cluster;
  private final Update update;
  private final ProgressWait wait;
  private final Map<String, Integer> missedPolls = new HashMap<>();

  /** The result of each awaited node, by node name. */
  private final SortedMap<String, Result> results = new TreeMap<>(NaturalOrder.INSTANCE);

  /** The digests of the product that each node has reported while it was asked about a set. */
  private final Map<String, Set<String>> digests = new HashMap<>();

  /** The nodes that responded just before the update, and are thus slow rather than stopped. */
  private Set<String> running = Set.of();

  /** Whether the reason for the long wait has been printed. */
  private boolean isExplained;

  /**
   * A node's result for the update: {@code applied}, {@code stored} if its files or programs do not
   * reflect it yet, {@code fetching}, {@code rejected}, {@code silent}, or {@code absent} if the
   * node runs only the Serf agent.
   *
   * @param defaultTimeout how long the command waits by default for this result to change
   */
  private record Result(String word, String reason, Duration defaultTimeout)
      implements ResultTable.Result {
    static final Result NO_ANSWER =
        new Result("silent", "no response before the timeout", SILENT_TIMEOUT);
    static final Result FETCHING =
        new Result(
            "fetching", "the node is fetching the value from other nodes", IN_PROGRESS_TIMEOUT);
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

    /** Returns the result for a node that lacks the update. An older release may be fetching it. */
    static Result behind(String reason) {
      return new Result("silent", reason, FETCH_TIMEOUT);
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
          "stored", "stored, but " + Progress.decode(reason).text(), IN_PROGRESS_TIMEOUT);
    }

    static Result stored(String reason) {
      return new Result("stored", "stored, but " + Progress.decode(reason).text(), FETCH_TIMEOUT);
    }

    /**
     * Returns the result for a node that has stored the update, and is not applying it normally.
     */
    static Result stuck(String reason) {
      return ResponseToken.FAILED
          .read(reason)
          .map(cause -> new Result("stored", stored(cause).reason, Duration.ZERO))
          .orElseGet(() -> stored(reason));
    }

    /** Returns whether this result can still change. */
    boolean isPending() {
      return !defaultTimeout.isZero();
    }

    boolean isStored() {
      return word.equals("stored");
    }

    boolean isInProgress() {
      return defaultTimeout.equals(IN_PROGRESS_TIMEOUT);
    }

    /** Returns how many steps the node has completed. */
    int steps() {
      return !isPending() ? 3 : isStored() ? 2 : equals(NO_ANSWER) ? 0 : 1;
    }
  }

  /**
   * Selects the nodes to wait for from the options. Call before the update is sent.
   *
   * @throws FailedException if there is no node to wait for
   */
  NodeResults(Invocation invocation, ProductNodes cluster, Update update) {
    this.invocation = invocation;
    this.cluster = cluster;
    this.update = update;
    this.wait = cluster.progress();
    if (!invocation.value(WAIT)) {
      return;
    }
    for (String node : expected(update.key().product())) {
      results.put(node, cluster.isSerfOnly(node) ? Result.ABSENT : Result.NO_ANSWER);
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
      if (!cluster.alive().contains(node)) {
        throw new FailedException(
            "--wait-for: no alive node is named %s; see: serf-handler nodes"
                .formatted(SafeText.quote(node)));
      }
    }
    cluster.expect(nodes);
    SortedSet<String> expected =
        ProductNodes.names(nodes.isEmpty() ? cluster.holders(product) : nodes);
    for (String tag : invocation.given(TAG).orElse(List.of())) {
      String[] parts = tag.split("=", 2);
      try {
        expected.retainAll(cluster.matching(parts[0], Pattern.compile(parts[1])));
      } catch (PatternSyntaxException e) {
        throw new UsageException(
            "--tag: %s is not a valid regular expression: %s"
                .formatted(SafeText.quote(parts[1]), e.getDescription()));
      }
    }
    return expected;
  }

  /** Starts the timeouts, and returns the time as {@link System#nanoTime}. */
  long start(Set<String> responding) {
    running = responding;
    wait.restart();
    return System.nanoTime();
  }

  /** Sends the update as a query, to which each node responds with its result. */
  void query(Payload payload, long start) {
    ClusterQuery.Answers found =
        cluster.query(
            QueryRequest.builder(Publisher.nameOf(update)).payload(payload).timeout(limit(start)),
            results.keySet().stream().filter(node -> !cluster.isSerfOnly(node)).toList(),
            /* isForAll= */ true);
    found
        .answers()
        .forEach((node, answer) -> {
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
    cluster.warnIfForeign(node, answer);
    return ResponseToken.ERROR
        .read(answer)
        .map(Result::rejected)
        .orElseGet(() -> Result.silent("unexpected response: " + answer));
  }

  /** Polls the nodes until each has a final result or has timed out. */
  void await(long start) throws InterruptedException {
    poll(start);
    // A daemon may have started on a skipped node, even during the wait.
    List<String> absent = nodesWith(Result.ABSENT);
    Set<String> unused = cluster.recheckSerfOnly(absent);
    Set<String> started = new HashSet<>(absent);
    started.removeIf(cluster::isSerfOnly);
    if (!started.isEmpty()) {
      started.forEach(node -> results.put(node, Result.NO_ANSWER));
      running = new HashSet<>(running);
      running.addAll(started);
      ask(started, start); // Each gets one query, even if the timeout has expired.
      poll(start);
    }
  }

  private void poll(long start) throws InterruptedException {
    Set<String> missing = missing();
    if (!missing.isEmpty()) {
      wait.poll(new Backoff(POLL_INTERVAL, MAX_POLL_INTERVAL), () -> round(missing, start));
    }
  }

  /** Queries the missing nodes, updates that set, and returns whether it is now empty. */
  private boolean round(Set<String> missing, long start) {
    ask(missing, start);
    missing.clear();
    missing.addAll(missing());
    missing.stream().findFirst().ifPresent(this::showProgress);
    return missing.isEmpty();
  }

  private void showProgress(String node) {
    Result result = Objects.requireNonNull(results.get(node));
    long done = results.values().stream().filter(one -> !one.isPending()).count();
    String text = "%d of %d; %s: %s".formatted(done, results.size(), node, result.reason());
    if (StandardStreams.errIsTerminal()) {
      cluster.showProgress(text);
    } else if (!isExplained && result.isStored() && result.isInProgress()) {
      isExplained = true; // A planned delay is long, so the pipeline's log shows it at once.
      invocation.note(SafeText.escape(text));
    } else {
      wait.show(text);
    }
  }

  private List<String> nodesWith(Result result) {
    return results.keySet().stream().filter(node -> result.equals(results.get(node))).toList();
  }

  /**
   * Records the progress, and returns the nodes that have no final result and have not timed out.
   */
  private Set<String> missing() {
    // A node that gets a set key by key makes progress with each, but at most once for each key.
    int size = ChangeSetId.ofKey(update.key().name()).map(ChangeSetId::size).orElse(0);
    int keys = digests.values().stream().mapToInt(seen -> Math.min(size, seen.size())).sum();
    wait.done(keys + results.values().stream().mapToInt(Result::steps).sum());
    Set<String> missing = ProductNodes.names();
    results.forEach((node, result) -> {
      boolean isSlow = result.equals(Result.NO_ANSWER) && running.contains(node);
      if (result.isPending() && !wait.isOver(isSlow ? FETCH_TIMEOUT : result.defaultTimeout())) {
        missing.add(node);
      }
    });
    return missing;
  }

  /** Returns the timeout for the next query; 0 means the Serf agent's default. */
  private Duration limit(long start) {
    Duration passed = Duration.ofNanos(System.nanoTime() - start);
    return invocation
        .given(TIMEOUT)
        .map(timeout -> limit(timeout, passed, cluster.alive().size()))
        .orElse(Duration.ZERO);
  }

  /**
   * Returns the timeout for a query, given the total timeout and the elapsed time. Even the last
   * query allows time for a response, because each node logs a warning about a late one.
   */
  static Duration limit(Duration timeout, Duration passed, int members) {
    Duration left = timeout.minus(passed);
    Duration least = Collections.min(List.of(timeout, POLL_INTERVAL));
    // Serf's default timeout grows with the logarithm of the number of members.
    return left.compareTo(SILENT_TIMEOUT.multipliedBy(String.valueOf(members).length())) > 0
        ? Duration.ZERO
        : Collections.max(List.of(left, least));
  }

  private void ask(Set<String> nodes, long start) {
    boolean isSet = ChangeSetId.ofKey(update.key().name()).isPresent();
    Set<String> asked = new HashSet<>(nodes);
    if (isSet) {
      asked.add(cluster.self());
    }
    ProductNodes.Answers answers =
        cluster.ask(update.key(), asked, limit(start)).knowing(Optional.of(update.version()));
    Map<String, ProductStatus> rows =
        isSet ? cluster.products(update.key().product(), answers) : Map.of();
    rows.forEach(
        (node, row) -> digests.computeIfAbsent(node, any -> new HashSet<>()).add(row.digest()));
    for (String node : nodes) { // Other nodes already have their results.
      ConfigStatus status = answers.statuses().get(node);
      String error = answers.errors().getOrDefault(node, "");
      String work = answers.busy().get(node);
      int missed = answers.silent().contains(node) ? missedPolls.getOrDefault(node, 0) + 1 : 0;
      missedPolls.put(node, missed);
      ProductStatus row = rows.get(node);
      boolean wasInProgress = isInProgress(node);
      if (status != null) {
        boolean isKnown =
            status
                .key()
                .filter(key -> key.version().isPresent() || !key.reason().isEmpty())
                .isPresent();
        results.put(node, isKnown || row == null ? result(status.key()) : result(row));
      } else if (work != null) {
        results.put(node, Result.busy(work));
      } else if (!error.isEmpty()) {
        results.put(node, Result.silent(error));
      } else if (missed >= MAX_MISSED_POLLS) {
        results.put(node, Result.NO_ANSWER);
      }
      if (wasInProgress && !isInProgress(node)) {
        wait.progressed(); // The shorter timeout of the new result would already have expired.
      }
    }
  }

  private boolean isInProgress(String node) {
    return results.getOrDefault(node, Result.NO_ANSWER).isInProgress();
  }

  /**
   * Returns the result of a node that cannot confirm a change set: it is older, has no daemon, or
   * has later versions of some keys. It must then have had the same keys as the publishing node.
   */
  private Result result(ProductStatus row) {
    if (!digests.getOrDefault(cluster.self(), Set.of()).contains(row.digest())) {
      return Result.behind(
          row.reason().isEmpty() ? "the node does not have all keys yet" : row.reason());
    }
    return row.reason().isEmpty() ? Result.APPLIED : Result.stored(row.reason());
  }

  private Result result(Optional<KeyStatus> key) {
    if (key.isEmpty()) {
      return Result.behind("the node does not have the key yet");
    }
    Optional<Version> version = key.get().version();
    if (version.isPresent() && update.version().losesConflictWith(version.get())) {
      return Result.CONFLICT;
    }
    String reason = key.get().reason();
    if (version.isPresent() && !update.version().isNewerThan(version.get())) {
      return reason.isEmpty() || key.get().rejected().isPresent()
          ? Result.APPLIED
          : key.get().isPlanned() ? Result.planned(reason) : Result.stuck(reason);
    }
    if (key.get().isFetching()) {
      return Result.FETCHING;
    }
    if (key.get().rejected().orElse(-1L) == update.version().number()) {
      return Result.rejected(reason.isEmpty() ? "see the node's log" : reason);
    }
    return reason.isEmpty()
        ? Result.behind("the node has " + version.map(Version::toString).orElse("no version"))
        : Result.silent(reason);
  }

  /**
   * Notes that unselected nodes also receive the update, since {@code --nodes} suggests otherwise.
   */
  private void explainSelection() {
    String product = update.key().product();
    if (!results.keySet().containsAll(cluster.of(product))) {
      invocation.print(
          "all nodes of %s receive the change, not only the awaited nodes below%s"
              .formatted(
                  product,
                  update.isDeletion()
                      ? ""
                      : "; to test a change on one node first, use --rolling"));
    }
  }

  /** Adds Serf's member status to the results of silent nodes. Call after the wait. */
  void explainSilence() {
    cluster
        .explainSilence(nodesWith(Result.NO_ANSWER))
        .forEach((node, reason) -> results.replace(node, Result.silent(reason)));
  }

  JsonValue json() {
    return ResultTable.byNode(results).json();
  }

  /** Prints the results as a table. */
  void print(boolean isSent) {
    if (!results.isEmpty()) {
      if (isSent) {
        explainSelection();
      }
      ResultTable.grouped(results, Result.APPLIED::equals).printTable(invocation.out());
    }
  }

  /** Returns whether an awaited node has stored the update. */
  boolean isStored() {
    return results.values().stream().anyMatch(one -> one.equals(Result.APPLIED) || one.isStored());
  }

  /**
   * Fails unless all nodes with serf-handler have applied the update.
   *
   * @param isStored whether any node is known to have stored it
   */
  void check(boolean isStored) {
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
    if (results.values().stream().allMatch(one -> done.contains(one) || one.isInProgress())) {
      throw new Publication.UnconfirmedException(
          "%d of %d nodes are still applying the change and continue in the background; see: %s; to wait longer, increase --timeout"
              .formatted(open, results.size(), command("status")));
    }
    boolean hasFailed =
        results.values().stream().anyMatch(one -> one.isStored() && !one.isInProgress());
    String message =
        "%d of %d nodes have not confirmed the change; correct the reported errors, start serf-handler on nodes that do not respond, then run: %s%s"
            .formatted(
                open,
                results.size(),
                command("status"),
                hasFailed ? "; or roll back: " + command("rollback") : "");
    throw isStored ? new Publication.UnconfirmedException(message) : new FailedException(message);
  }

  /** Returns the command line of a {@code config} subcommand for the key or the change set. */
  private String command(String name) {
    Key key = update.key();
    return ChangeSetId.ofKey(key.name())
        .map(set ->
            "serf-handler config %s %s%s"
                .formatted(
                    name,
                    key.product(),
                    name.equals("rollback") && set.size() > 0 ? " --set=" + set.name() : ""))
        .orElse(LocalCopy.command(name, key));
  }
}
