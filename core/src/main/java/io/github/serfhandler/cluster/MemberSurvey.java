package io.github.serfhandler.cluster;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.gossip.GossipBudget;
import io.github.serfhandler.gossip.GossipBudget.Priority;
import io.github.serfhandler.gossip.PeerMessages;
import io.github.serfhandler.json.JsonNumber;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.ReactiveWorker;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.WorkerThread;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Determines, in the background, what runs on the members that have not shown it: only Serf (see
 * {@link SerfOnlyNodes}), or which {@link Release}. Thread-safe.
 *
 * <p>A {@link ReleaseProbe} is a broadcast, so only the first daemon, by name, sends it. The others
 * request its findings directly. After two unanswered requests, a node also asks the next daemon,
 * and it sends the probe itself once no daemon before it responds.
 *
 * <p>The earliest releases do not announce their start, so silent members are asked again:
 * frequently at first, then once a minute, and less often in clusters of more than ten members.
 */
public final class MemberSurvey implements SnapshotListener, AutoCloseable {
  /** Minimum interval between rounds. The first interval is otherwise one second per member. */
  private static final int MIN_SECONDS = 10;

  /** The ratio of the maximum interval between rounds to the first interval. */
  private static final int GROWTH = 6;

  /** The time in which serf-handler normally starts on a new member and shows itself. */
  private static final long GRACE_NANOS = Duration.ofSeconds(4).toNanos();

  private static final long GRACE_NANOS_PER_NODE = Duration.ofMillis(100).toNanos();
  private static final long MAX_VALID_MILLIS = Duration.ofDays(7).toMillis();
  private static final int ATTEMPTS_PER_PEER = 2;
  private static final String REQUEST = "survey_request";
  private static final String FINDINGS = "survey";

  /** The store of known nodes that the survey reads and updates. Thread-safe. */
  public interface Memory {
    /** Returns the known nodes, and makes them an input of the current task. */
    KnownNodes known();

    /** Changes the known nodes atomically. */
    void update(UnaryOperator<KnownNodes> change);
  }

  /** How other nodes learn that a daemon runs on this node. */
  public enum Introduction {
    /** They see its record tag. */
    RECORD,
    /** It has no services, so it probes the members that it does not know as soon as it starts. */
    PROBE,
    /** They must not expect responses, because it receives no events. */
    NONE
  }

  private final Scheduler scheduler;
  private final Supplier<SerfClient> agent;
  private final Memory memory;
  private final GossipBudget budget;
  private final PeerMessages messages;
  private final Introduction introduction;
  private final System.Logger log;
  private final ReactiveWorker worker;
  private volatile Snapshot snapshot = Snapshot.of(View.EMPTY);

  /** The nodes whose requests await a response. */
  private final Set<String> requesters = ConcurrentHashMap.newKeySet();

  /** The number of requests since the first peer last responded. */
  private final AtomicInteger unanswered = new AtomicInteger();

  // The following fields are confined to the worker thread.

  /** The nodes that receive the findings of the next probe. */
  private final Set<String> waiting = new HashSet<>();

  /** When each undetermined member is due, and the pause before that. */
  private final Map<String, Schedule> schedules = new HashMap<>();

  /** The earliest time of the next round; null before the first step. */
  private @Nullable Long nextRound;

  private boolean hasRequested;
  private boolean isIntroducing;

  private record Schedule(long due, long pause, Release release) {}

  /** Creates a survey, which starts with the first discovery pass that shows another member. */
  public MemberSurvey(
      Scheduler scheduler,
      Supplier<SerfClient> agent,
      Memory memory,
      GossipBudget budget,
      PeerMessages messages,
      Introduction introduction,
      System.Logger log) {
    this.scheduler = scheduler;
    this.worker = scheduler.reactiveWorker(Activity.SURVEY, ReactiveWorker.DELAY);
    this.agent = agent;
    this.memory = memory;
    this.budget = budget;
    this.messages = messages;
    this.introduction = introduction;
    this.log = log;
    messages.subscribe(
        REQUEST,
        (node, none) -> {
          requesters.add(node);
          worker.signal();
        });
    messages.subscribe(FINDINGS, this::accept);
  }

  @Override
  public void read(Snapshot next) {
    boolean isSame = KnownNodes.hasSameMembers(snapshot, next);
    show(next);
    if (!isSame) {
      worker.start(() -> memory.known().nodes().isEmpty() ? WorkerThread.NEVER : step(), log);
      worker.signal();
    }
  }

  void show(Snapshot next) {
    snapshot = next;
  }

  /** Does what is due, and returns the nanoseconds until the next call. */
  long step() throws InterruptedException {
    long now = scheduler.nanoTime();
    List<String> asking = List.copyOf(requesters);
    asking.forEach(requesters::remove);
    waiting.addAll(asking);
    waiting.removeIf(name -> snapshot.node(name).isEmpty());
    sendFindings(asking);

    long earliest =
        nextRound == null
            ? now + (introduction == Introduction.RECORD ? GRACE_NANOS : 0)
            : nextRound;
    isIntroducing |= nextRound == null && introduction != Introduction.RECORD;
    nextRound = earliest;
    long wait = schedule(now);
    // The first request finds downgraded members, which look like any other from here.
    wait = Math.max(hasRequested ? wait : 0, earliest - now);
    return wait > 0 ? wait : round(now);
  }

  /** Updates the schedules, and returns the nanoseconds until the first member is due. */
  private long schedule(long now) {
    KnownNodes known = memory.known();
    Map<String, Schedule> before = Map.copyOf(schedules);
    schedules.clear();
    long grace = GRACE_NANOS + known.nodes().size() * GRACE_NANOS_PER_NODE;
    long next = WorkerThread.NEVER;
    for (Node node : snapshot.catalog().nodes()) {
      KnownNodes.Known one = known.nodes().get(node.name());
      if (one == null
          || node.status() != MemberStatus.ALIVE
          || one.release().isKnown()
          || known.mayBeCurrent(node)) {
        continue;
      }
      Schedule schedule = before.get(node.name());
      if (schedule == null || schedule.release() != one.release()) {
        long valid = TimeUnit.MILLISECONDS.toNanos(one.silentUntil() - scheduler.clock().millis());
        schedule =
            valid > 0 // The finding of the previous process still applies.
                ? new Schedule(now + Math.min(valid / 2, maxPause()), maxPause(), one.release())
                : new Schedule(now + (isIntroducing ? 0 : grace), 0, one.release());
      }
      schedules.put(node.name(), schedule);
      next = Math.min(next, schedule.due() - now);
    }
    return next;
  }

  private long maxPause() {
    return GROWTH
        * Duration.ofSeconds(Math.max(MIN_SECONDS, snapshot.catalog().nodes().size())).toNanos();
  }

  private long round(long now) throws InterruptedException {
    // Members that were asked before are included early, so that they all share one probe.
    List<String> due =
        schedules.entrySet().stream()
            .filter(one ->
                one.getValue().due() - now <= 0 || (one.getValue().pause() > 0 && hasRequested))
            .sorted(Comparator.comparingLong(one -> one.getValue().due() - now))
            .map(Map.Entry::getKey)
            .toList();
    List<String> peers = peers();
    int candidate = unanswered.get() / ATTEMPTS_PER_PEER;
    boolean isFirst =
        candidate >= peers.size() || peers.get(candidate).compareTo(snapshot.self()) > 0;
    boolean probes = !due.isEmpty() && (isFirst || isIntroducing);
    long wait = probes ? budget.tryAcquire(Priority.BACKGROUND, ReleaseProbe.QUERIES) : 0;
    if (wait > 0) {
      nextRound = now + wait;
      return wait;
    }
    List<String> asked = probes ? ReleaseProbe.fitting(snapshot.self(), due) : due;
    asked.forEach(name -> schedules.computeIfPresent(name, (same, last) -> backOff(last, now)));
    nextRound = now + (due.isEmpty() ? 0 : Duration.ofSeconds(MIN_SECONDS).toNanos());
    hasRequested = true;
    isIntroducing = false;
    unanswered.addAndGet(isFirst ? 0 : 1);
    for (int i = 0; i < peers.size(); i++) {
      if (i == 0 || (i == candidate && !isFirst)) {
        messages.send(peers.get(i), REQUEST, JsonObject.EMPTY);
      }
    }
    if (probes) {
      probe(asked, (due.size() + asked.size() - 1) / asked.size());
    }
    return 0;
  }

  private Schedule backOff(Schedule last, long now) {
    long pause = Math.min(maxPause(), Math.max(maxPause() / GROWTH, 2 * last.pause()));
    return new Schedule(
        now + pause + ThreadLocalRandom.current().nextLong(pause / 10), pause, last.release());
  }

  private List<String> peers() {
    return messages.peers().stream().map(Node::name).sorted().toList();
  }

  /** Probes members; {@code rounds} probes are needed to ask all that are undetermined. */
  private void probe(List<String> names, int rounds) throws InterruptedException {
    String self = introduction == Introduction.NONE ? "" : snapshot.self();
    try (SerfClient client = agent.get()) {
      ReleaseProbe result = worker.interruptibly(() -> ReleaseProbe.run(client, self, names));
      // The result stays valid long enough to survive one lost probe.
      long until =
          scheduler.clock().millis()
              + (2L * rounds + 1) * TimeUnit.NANOSECONDS.toMillis(maxPause());
      Map<String, Long> serfOnly = new HashMap<>();
      result.silent().forEach(name -> serfOnly.put(name, until));
      remember(new HashMap<>(result.releases()), serfOnly);
      sendFindings(List.copyOf(waiting));
      waiting.clear();
    } catch (SerfException e) {
      log.log(Level.DEBUG, "cannot determine which releases other nodes run: " + e.getMessage());
    }
  }

  /** Stores findings. What a member has shown to this node in the meantime takes precedence. */
  private void remember(Map<String, Release> releases, Map<String, Long> serfOnly) {
    releases.values().removeIf(release -> release == Release.UNKNOWN);
    memory.update(known -> {
      Map<String, Release> news = new HashMap<>(releases);
      news.keySet().removeIf(name -> known.release(name).isKnown());
      return known.withReleases(news).withSerfOnly(serfOnly);
    });
  }

  /**
   * Sends an object with the release of each member or, if it runs only Serf, the milliseconds for
   * which that finding is valid.
   */
  private void sendFindings(List<String> nodes) {
    if (nodes.isEmpty()) {
      return;
    }
    JsonObject.Builder findings = JsonObject.builder().put(snapshot.self(), Release.CURRENT.word());
    long now = scheduler.clock().millis();
    for (Map.Entry<String, KnownNodes.Known> node : memory.known().nodes().entrySet()) {
      KnownNodes.Known one = node.getValue();
      if (one.release().isKnown()) {
        findings.put(node.getKey(), one.release().word());
      } else if (one.isSilent() && one.silentUntil() > now) {
        findings.put(node.getKey(), one.silentUntil() - now);
      }
    }
    JsonObject json = findings.build();
    nodes.forEach(node -> messages.send(node, FINDINGS, json));
  }

  private void accept(String sender, JsonValue findings) {
    int position = peers().indexOf(sender);
    if (position < 0) {
      return;
    }
    unanswered.accumulateAndGet(position * ATTEMPTS_PER_PEER, Math::min);
    Map<String, Release> releases = new HashMap<>();
    Map<String, Long> serfOnly = new HashMap<>();
    findings
        .asObject()
        .members()
        .forEach((name, value) -> {
          if (value instanceof JsonNumber) {
            serfOnly.put(
                name, scheduler.clock().millis() + Math.min(value.asLong(), MAX_VALID_MILLIS));
          } else {
            releases.put(name, Release.of(value.asText()));
          }
        });
    remember(releases, serfOnly);
  }

  @Override
  public void close() {
    worker.close();
  }
}
