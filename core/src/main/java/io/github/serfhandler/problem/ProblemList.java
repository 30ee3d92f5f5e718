package io.github.serfhandler.problem;

import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.Tracked;
import io.github.serfhandler.util.MetricSink;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * Collects all current problems, worst first. Each call of {@link #evaluate} polls every registered
 * component. That method and {@link #restore} are confined to one thread at a time, and any thread
 * may read the results.
 *
 * <p>Identical problems on several nodes are merged. A problem keeps its detection time for as long
 * as it persists, even across a restart. If several nodes detect the same problem, all of them show
 * the earliest time.
 */
public final class ProblemList {
  /** The name of the daemon's status file, which has the JSON field {@code problems}. */
  public static final String STATUS_FILE = "problems.json";

  private static final int MAX_PROBLEMS = 200;
  private static final int MAX_METRICS = 50;

  /**
   * A problem detected within this time after the start probably existed before, so its start time
   * is unknown.
   */
  private static final long START_MILLIS = 10_000;

  /** How long a restarted daemon may need to detect failing requests again. */
  private static final long REDETECTION_MILLIS = 60_000;

  private static final Comparator<Problem> WORST_FIRST =
      Comparator.comparing(Problem::severity)
          .thenComparing(Problem::kind)
          .thenComparing(Problem::about)
          .thenComparing(Problem::text);

  private final Clock clock;
  private final long started;
  private final Map<String, Supplier<List<Problem>>> own = new ConcurrentSkipListMap<>();
  private final Map<String, Supplier<List<Problem>>> others = new ConcurrentSkipListMap<>();

  /** The detection time of each problem, by each of its {@link #keys}. */
  private Map<String, Long> times = new HashMap<>();

  /** The saved problems of failing requests that have not been detected again yet. */
  private final Map<String, Problem> awaited = new HashMap<>();

  private final Tracked<List<Problem>> last = new Tracked<>(List.of());
  private final Tracked<List<Problem>> lastOwn = new Tracked<>(List.of());
  private volatile Map<String, Long> lastFound = Map.of();
  private volatile Supplier<Map<String, Long>> elsewhere = Map::of;
  private volatile Predicate<Problem> hasEnded = saved -> false;
  private final ProblemLabels labels = new ProblemLabels();
  private volatile Runnable onEvaluated = () -> {};

  /** Creates a list with no registered components. */
  public ProblemList(Clock clock) {
    this.clock = clock;
    this.started = clock.millis();
  }

  /**
   * Registers a source of this node's own problems, replacing any earlier source with the same
   * name.
   *
   * @param source may be called by any thread; must not block
   */
  public void own(String part, Supplier<List<Problem>> source) {
    own.put(part, source);
  }

  /**
   * Registers a source of problems of the cluster or of other nodes, replacing any earlier source
   * with the same name. These problems must name their own nodes.
   */
  public void others(String part, Supplier<List<Problem>> source) {
    others.put(part, source);
  }

  /**
   * Sets the supplier of the earliest detection times that other nodes report through {@link
   * #found}.
   */
  public void foundElsewhere(Supplier<Map<String, Long>> source) {
    elsewhere = source;
  }

  /**
   * Returns the times at which this node detected the cluster's problems, in milliseconds since the
   * epoch, keyed by a short hash and ordered worst first.
   */
  public Map<String, Long> found() {
    return lastFound;
  }

  /** Adopts the detection times of saved problems, for those that still exist. */
  public void restore(List<Problem> saved) {
    for (Problem problem : saved) {
      if (!problem.code().isOfRequests()) {
        times.putIfAbsent(problem.identity(), problem.since());
      } else if (problem.since() > 0) {
        keys(problem).forEach(key -> awaited.putIfAbsent(key, problem));
      }
    }
  }

  /**
   * Sets the test for whether a restored problem of failing requests has ended, so that a new
   * failure gets its own time. It must not block.
   */
  public void disprovedBy(Predicate<Problem> test) {
    hasEnded = test;
  }

  /** Each outlier has its own detection time, which lasts through an overload. */
  private static List<String> keys(Problem problem) {
    List<String> keys = new ArrayList<>();
    problem.instances().forEach(one -> keys.add(problem.about() + " " + one));
    if (keys.isEmpty() || problem.code() != ProblemCode.INSTANCE_OUTLIER) {
      keys.add(problem.identity());
    }
    return keys;
  }

  /** Returns a problem's detection time, and adds the times of its keys to {@code next}. */
  private long track(Problem problem, long first, Map<String, Long> next) {
    long since = Long.MAX_VALUE;
    for (String key : keys(problem)) {
      Problem saved = awaited.get(key);
      long time =
          problem.since() > 0
              ? problem.since()
              : times.getOrDefault(key, saved == null ? first : saved.since());
      next.putIfAbsent(key, time);
      since = key.equals(problem.identity()) ? time : Math.min(since, time);
    }
    return since;
  }

  /**
   * Polls all components and returns the current problems.
   *
   * @param self the name of this node; empty if it is not known yet
   */
  public List<Problem> evaluate(String self) {
    Map<Problem, Problem> found = new LinkedHashMap<>();
    List<String> here = self.isEmpty() ? List.of() : List.of(self);
    for (Supplier<List<Problem>> part : own.values()) {
      part.get().forEach(one -> add(one.on(here), found));
    }
    Set<Problem> ofThisNode = Set.copyOf(found.keySet());
    others.values().forEach(part -> part.get().forEach(one -> add(one, found)));
    long now = clock.millis();
    Map<String, Long> next = new HashMap<>();
    List<Problem> problems = new ArrayList<>();
    Map<String, Long> earlier = elsewhere.get();
    Map<String, Long> detectionTimes = new LinkedHashMap<>();
    for (Problem problem : found.values().stream().sorted(WORST_FIRST).toList()) {
      long first = now - started < START_MILLIS ? 0 : now;
      boolean isOfOtherBalancer =
          problem.code().isOfRequests() && !ofThisNode.contains(problem.statement());
      long since = isOfOtherBalancer ? problem.since() : track(problem, first, next);
      if (!ofThisNode.contains(problem.statement()) && problems.size() < MAX_METRICS) {
        String key = problem.key();
        if (since > 0 && problem.since() == 0) {
          detectionTimes.put(key, since);
        }
        long other = earlier.getOrDefault(key, 0L);
        since = other > 0 && other <= now && (since == 0 || other < since) ? other : since;
      }
      problems.add(problem.found(since));
    }
    awaited.keySet().removeIf(one -> next.containsKey(one) || now - started > REDETECTION_MILLIS);
    awaited.values().removeIf(hasEnded);
    if (!awaited.isEmpty()) {
      Reactions.pollIn(Duration.ofSeconds(1));
    }
    times = next;
    lastFound = Collections.unmodifiableMap(detectionTimes);
    List<Problem> all =
        OverloadSymptoms.merge(problems, self).stream()
            .sorted(WORST_FIRST)
            .limit(MAX_PROBLEMS)
            .toList();
    lastOwn.set(
        problems.stream()
            .limit(MAX_PROBLEMS)
            .filter(one -> ofThisNode.contains(one.statement()))
            .toList());
    last.set(all);
    onEvaluated.run();
    return all;
  }

  private static void add(Problem problem, Map<Problem, Problem> found) {
    found.merge(problem.statement(), problem, Problem::with);
  }

  /**
   * Sets a listener that runs after each {@link #evaluate}, on the calling thread. It must not
   * block.
   */
  public void onEvaluated(Runnable listener) {
    onEvaluated = listener;
  }

  /** Returns the result of the last {@link #evaluate}. */
  public List<Problem> last() {
    return last.get();
  }

  /**
   * Returns this node's own problems from the last {@link #evaluate}. Other nodes can learn of
   * these only from this node.
   */
  public List<Problem> lastOwn() {
    return lastOwn.get();
  }

  public Input changes() {
    return Input.anyOf(last, lastOwn);
  }

  /** Serializes problems in the format of the status file. */
  public static JsonObject.Builder json(List<Problem> problems) {
    return JsonObject.builder().put("problems", Json.toArray(problems, Problem::json));
  }

  /** Reads what {@link #json} has written. */
  public static List<Problem> parse(JsonValue saved) {
    List<Problem> problems = new ArrayList<>();
    saved.required("problems").asArray().forEach(one -> problems.add(Problem.parse(one)));
    return problems;
  }

  /**
   * Adds metrics for the last {@link #evaluate}: the number of problems, and labelled series for
   * each problem.
   */
  public void collect(MetricSink sink) {
    List<Problem> problems = last.get();
    sink.gauge(
        "serf_handler_problems",
        "Number of problems that serf-handler status shows, excluding notes.",
        (double) problems.stream().filter(problem -> !problem.isNote()).count());
    Set<List<String>> seen = new HashSet<>();
    for (Problem problem : problems) {
      List<String> names =
          List.of(
              "severity",
              problem.severity().word(),
              "kind",
              problem.kind().word(),
              "problem",
              problem.text(),
              "nodes",
              String.join(", ", problem.nodes()));
      // Prometheus rejects the whole scrape if a label set is repeated, which happens for problems
      // that differ only in their reason.
      if (seen.size() < MAX_METRICS && seen.add(names)) {
        sink.gauge(
            "serf_handler_problem",
            "Always 1; the labels describe a problem and the nodes that it affects.",
            1,
            names.toArray(String[]::new));
        List<String> more = new ArrayList<>(names);
        more.addAll(labels.of(problem, clock.millis()));
        sink.gauge(
            "serf_handler_problem_info",
            "Always 1; like serf_handler_problem, with labels for the cause and the remedy.",
            1,
            more.toArray(String[]::new));
      }
    }
  }
}
