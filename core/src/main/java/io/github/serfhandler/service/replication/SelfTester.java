package io.github.serfhandler.service.replication;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEnd;
import io.github.serfhandler.client.QueryOutcome;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.gossip.GossipBudget;
import io.github.serfhandler.gossip.GossipBudget.Priority;
import io.github.serfhandler.memberlist.MemberPorts;
import io.github.serfhandler.memberlist.SerfKey;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Backoff;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.Trigger;
import io.github.serfhandler.schedule.WorkerThread;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Tests whether {@link DirectMessages} pass through the local Serf agent, and finds the key for
 * them. Thread-safe.
 *
 * <p>Serf does not promise their interface. A self-test therefore sends a message to the local
 * agent and expects it on the event stream, before any message is sent to others, and again from
 * time to time while messages are sent. A script in Serf's {@code event_handlers} blocks that
 * stream. So if the agent still responds to a ping, and has scripts or has passed the test before,
 * it is considered busy: sending continues, and {@link #hasFailed} stays false.
 */
final class SelfTester implements AutoCloseable {
  /** Prefix of a self-test payload. No deflated payload starts with these bytes. */
  private static final byte[] TEST = "node_test ".getBytes(UTF_8);

  private static final Duration TEST_TIMEOUT = Duration.ofSeconds(1);
  private static final Duration TEST_INTERVAL = Duration.ofSeconds(30);

  /**
   * Number of failed self-tests after which sending is suspended. A single failure may only mean
   * that the Serf agent is busy.
   */
  private static final int MAX_FAILURES = 3;

  /** After this many unanswered tests over UDP, tests also use TCP. */
  private static final int UDP_TESTS = 2;

  /**
   * How long self-tests must fail, counted from the first failure, before {@link #hasFailed}
   * returns true.
   */
  private static final Duration FAILURE_GRACE_PERIOD = Duration.ofMinutes(5);

  /** How long the search for an unknown key waits for the keyring file before it asks Serf. */
  private static final Duration KEYRING_TIMEOUT = Duration.ofSeconds(1);

  private static final Duration FIRST_PAUSE = Duration.ofSeconds(1);
  private static final Duration MAX_PAUSE = Duration.ofMinutes(1);

  /** Maximum random delay, per member, before a query for Serf's keys or for the Lamport clocks. */
  private static final Duration QUERY_DELAY_PER_MEMBER = Duration.ofMillis(50);

  /**
   * Average number of direct messages after which one node sends an ordinary query. Serf agents
   * keep the IDs of all messages since the last ordinary query, and search them for each new
   * message.
   */
  private static final int MESSAGES_PER_QUERY = 1000;

  private final Scheduler scheduler;
  private final DirectMessages sender;
  private final SerfClient client;
  private final SerfKey serfKey;
  private final GossipBudget budget;
  private final Logger log;
  private final LongSupplier failureClock;
  private final byte[] test = (new String(TEST, UTF_8) + UUID.randomUUID()).getBytes(UTF_8);
  private final WorkerThread worker;

  // Confined to the worker.
  private final Backoff pause = new Backoff(FIRST_PAUSE, MAX_PAUSE);
  private final ClusterQueryTimer keyQuery;
  private final ClusterQueryTimer clockQuery;

  /** Whether a self-test has passed on the current connection to the Serf agent. */
  private boolean hasPassed;

  /** When the first test since the last success was sent; null if none was. */
  private @Nullable Long firstTestAt;

  /** Tests sent since the last success. */
  private int testsSent;

  /** Whether no self-test has started yet on the current connection. */
  private final AtomicBoolean isNew = new AtomicBoolean();

  /** Tests that have failed since the last success. */
  private final AtomicInteger failures = new AtomicInteger();

  /** Number of messages still to receive before this node may send an ordinary query. */
  private final AtomicInteger untilQuery = new AtomicInteger(MESSAGES_PER_QUERY);

  /** Fires when a self-test fails, or is the first to pass after a failure. */
  private final Trigger outcomes = new Trigger();

  /**
   * Since when self-tests have been failing although the Serf agent is neither busy nor
   * unavailable; otherwise null.
   */
  private volatile @Nullable Long failingSince;

  /** Whether the last self-test was delayed at a Serf agent that has event handler scripts. */
  private volatile boolean isRunningScript;

  /** Why the last self-test failed. */
  private volatile String reason = "";

  /** Whether a self-test has to start as soon as possible. */
  private final AtomicBoolean isRequested = new AtomicBoolean();

  /** When a failed self-test is repeated; null if none is. Only the worker writes it. */
  private volatile @Nullable Long retryAt;

  /** When a self-test message last arrived on the event stream; null if none has. */
  private volatile @Nullable Long returned;

  SelfTester(
      Scheduler scheduler,
      DirectMessages sender,
      SerfClient client,
      SerfKey serfKey,
      GossipBudget budget,
      Logger log,
      LongSupplier failureClock) {
    this.scheduler = scheduler;
    this.worker = scheduler.worker(Activity.DIRECT_MESSAGES);
    this.sender = sender;
    this.client = client;
    this.serfKey = serfKey;
    this.budget = budget;
    this.log = log;
    this.failureClock = failureClock;
    this.keyQuery = new ClusterQueryTimer(budget);
    this.clockQuery = new ClusterQueryTimer(budget);
    worker.startInterruptible(this::work, log);
  }

  /** Schedules the first test on a new connection to the Serf agent. */
  void connected() {
    isNew.set(true);
    testSoon();
  }

  /** Schedules a test unless one is scheduled or has arrived recently. */
  void testIfDue() {
    Long last = returned;
    if (!isRequested.get()
        && retryAt == null
        && (last == null || scheduler.nanoTime() - last > TEST_INTERVAL.toNanos())) {
      testSoon();
    }
  }

  void testSoon() {
    isRequested.set(true);
    worker.signal();
  }

  /** See {@link DirectMessages#hasFailed}. */
  boolean hasFailed() {
    outcomes.track();
    Long since = failingSince;
    return !sender.isAvailable()
        && since != null
        && Reactions.isDue(since + FAILURE_GRACE_PERIOD.toNanos() + 1 - failureClock.getAsLong());
  }

  /** See {@link DirectMessages#isBlockedByScript}. */
  boolean isBlockedByScript() {
    return isRunningScript;
  }

  /** See {@link DirectMessages#problems}. */
  List<Problem> problems() {
    if (failures.get() < MAX_FAILURES) {
      return List.of();
    } else if (isRunningScript) {
      return List.of(
          Problem.warning(
                  ProblemCode.EVENTS_BLOCKED, "service changes from other nodes are delayed")
              .because(
                  "the Serf agent delivers no events while a script in its event_handlers runs")
              .fix("move the script to handlers.scripts"));
    }
    return sender.isAvailable() || reason.isEmpty()
        ? List.of()
        : List.of(
            Problem.warning(
                    ProblemCode.DIRECT_MESSAGES_FAILING,
                    "service changes propagate slowly because direct messages fail")
                .because(reason + "; nodes may know only the services that fit in the Serf tags")
                .fix(
                    "allow TCP and UDP from this machine to its own Serf port, and check: serf-handler doctor"));
  }

  Input problemChanges() {
    return outcomes;
  }

  /** See {@link DirectMessages#received}. */
  boolean received(byte[] payload) {
    if (!Arrays.equals(payload, 0, Math.min(payload.length, TEST.length), TEST, 0, TEST.length)) {
      if (untilQuery.decrementAndGet() == 0) {
        testSoon();
      }
      return true;
    }
    if (Arrays.equals(payload, test)) {
      synchronized (this) {
        returned = scheduler.nanoTime();
        notifyAll();
      }
      if (failures.get() > 0) {
        testSoon(); // The test was only late.
      }
    }
    return false;
  }

  /** Runs a self-test if one is due, and returns the nanoseconds until the next call. */
  private long work() throws InterruptedException {
    Long due = retryAt;
    long left = due == null ? WorkerThread.NEVER : due - scheduler.nanoTime();
    if (!isRequested.getAndSet(false) && left > 0) {
      return left;
    }
    retryAt = null;
    boolean wasFailing = failures.get() > 0;
    Duration next = test();
    if (wasFailing || failures.get() > 0) {
      outcomes.fire();
    }
    retryAt = next.isZero() ? null : scheduler.nanoTime() + next.toNanos();
    return 0;
  }

  /** Runs a self-test, and returns the delay until the next attempt, or zero if the test passed. */
  private Duration test() throws InterruptedException {
    if (isNew.getAndSet(false)) {
      reset();
      keyQuery.reset();
      hasPassed = false;
    }
    Outcome outcome;
    try {
      outcome = test(client.stats());
    } catch (SerfException e) {
      reason = ""; // An unavailable agent is reported elsewhere.
      log.log(Level.DEBUG, "cannot test direct messages: " + e.getMessage());
      outcome = Outcome.UNAVAILABLE;
    }
    if (outcome == Outcome.PASSED) {
      reset();
      hasPassed = true;
      sender.setEnabled(true);
      return Duration.ZERO;
    }
    long now = scheduler.nanoTime();
    if (outcome == Outcome.WAITING_FOR_KEY) {
      return Duration.ofNanos(Math.max(1, keyQuery.dueIn(now)));
    }
    isRunningScript = outcome == Outcome.RUNNING_SCRIPT;
    if (outcome != Outcome.FAILED) {
      failingSince = null;
    } else if (failingSince == null) {
      failingSince = failureClock.getAsLong();
    }
    boolean isBusy = outcome == Outcome.BUSY || outcome == Outcome.RUNNING_SCRIPT;
    if (failures.incrementAndGet() >= MAX_FAILURES || isBusy) {
      sender.setEnabled(isBusy);
    }
    long next = pause.next().toNanos();
    for (ClusterQueryTimer query : List.of(keyQuery, clockQuery)) {
      long left = query.dueIn(now);
      next = left > 0 ? Math.min(next, left) : next;
    }
    return Duration.ofNanos(next);
  }

  private enum Outcome {
    PASSED,
    /** The keys will be listed after a random delay. */
    WAITING_FOR_KEY,
    /** The Serf agent passed earlier and responds to a ping, but its events do not arrive. */
    BUSY,
    /** The Serf agent has scripts and responds to a ping, but its events do not arrive. */
    RUNNING_SCRIPT,
    /** The Serf agent does not respond to RPC requests. */
    UNAVAILABLE,
    FAILED
  }

  private Outcome test(AgentStats agent) throws InterruptedException {
    long members = Math.min(Math.max(1, agent.members()), 1_000_000);
    // Every node counts the messages, so only one node in the cluster, on average, sends the query.
    if (untilQuery.get() <= 0) {
      untilQuery.set(MESSAGES_PER_QUERY);
      if (ThreadLocalRandom.current().nextLong(members) == 0
          && budget.tryAcquire(Priority.PROMPT, 1) == 0) {
        advanceClocks(agent.agentName());
      }
    }
    InetSocketAddress port = localAddress(agent.agentName()).orElse(null);
    if (port == null) {
      reason = "Serf reports no address for this node";
      return Outcome.FAILED;
    }
    sender.local = new DirectMessages.LocalPort(port, agent.encrypted());
    String where = "port " + port.getPort() + " of " + port.getHostString();
    try {
      if (!agent.encrypted()) {
        serfKey.offer(List.of());
      } else if (!findKey(port, members)) {
        reason = "the Serf agent does not list its primary key";
        sender.setEnabled(false);
        return keyQuery.isDelayingFirst() ? Outcome.WAITING_FOR_KEY : Outcome.FAILED;
      }
      keyQuery.reset();
      sender.awaitingKey.resume();
      if (hasPassed || isRunningScript) {
        sender.setEnabled(true); // A new key needs no test before it is used.
      }
      if (selfTestArrives(port) || (advanceClocksIfDue(agent, members) && selfTestArrives(port))) {
        return Outcome.PASSED;
      }
      if (!agent.encrypted()) { // Otherwise, findKey has pinged the agent.
        byte[] unused = MemberPorts.ping(port, new byte[0]);
      }
    } catch (IOException e) {
      reason = "cannot ping the Serf agent at TCP " + where + ": " + e.getMessage();
      return Outcome.FAILED;
    }
    reason = "the Serf agent does not deliver a test message sent to " + where;
    if (!agent.section("event_handlers").isEmpty()) {
      return Outcome.RUNNING_SCRIPT;
    }
    return hasPassed ? Outcome.BUSY : Outcome.FAILED;
  }

  private void reset() {
    failures.set(0);
    failingSince = null;
    isRunningScript = false;
    firstTestAt = null;
    testsSent = 0;
    pause.reset();
    clockQuery.reset();
  }

  /** Returns whether the primary key is known. If it is not, lists the keys when that is due. */
  private boolean findKey(InetSocketAddress port, long members) throws IOException {
    if (serfKey.primary(port, sender.keyring::readIfReady).isPresent()) {
      return true;
    }
    List<byte[]> inFile = sender.keyring.read(KEYRING_TIMEOUT);
    if (serfKey.primary(port, () -> inFile).isPresent()) {
      return true;
    }
    Duration delay =
        QUERY_DELAY_PER_MEMBER.multipliedBy(sender.awaitingKey.hasChange() ? 0 : members);
    if (!keyQuery.tryStart(scheduler.nanoTime(), delay)) {
      return false;
    }
    // Use a separate client: this may take seconds, and tag updates share the caller's connection.
    try (SerfClient own = SerfClient.open(client.options())) {
      serfKey.offer(SerfKey.list(own));
    } catch (SerfException e) {
      log.log(Level.DEBUG, "cannot list Serf's keys: " + e.getMessage());
    }
    return serfKey.primary(port, sender.keyring::readIfReady).isPresent();
  }

  /**
   * Advances the Lamport clocks if that is due, and returns whether it did. A Serf agent that has
   * started from a snapshot ignores messages that are not newer than the snapshot, until some node
   * sends an ordinary query.
   */
  private boolean advanceClocksIfDue(AgentStats agent, long members) {
    // An agent that has passed the test is only slow, and a query would add to its load.
    if (hasPassed
        || !clockQuery.tryStart(
            scheduler.nanoTime(), QUERY_DELAY_PER_MEMBER.multipliedBy(members))) {
      return false;
    }
    advanceClocks(agent.agentName());
    return true;
  }

  /**
   * Advances the Lamport clocks of all members by sending an ordinary query that is filtered to
   * this node.
   */
  private void advanceClocks(String self) {
    QueryOutcome unused =
        client.query(
            QueryRequest.builder(DirectMessages.NAME)
                .payload(Payload.of(TEST))
                .filterNodes(List.of(self))
                .timeout(Duration.ofMillis(10))
                .end(QueryEnd.TIMEOUT)
                .build());
  }

  private Optional<InetSocketAddress> localAddress(String self) {
    return client.members().stream()
        .filter(member -> member.name().equals(self))
        .findFirst()
        .flatMap(DirectMessages::address)
        .map(this::onThisMachine);
  }

  /**
   * Sends a self-test to the local Serf agent, and returns whether it or an earlier one arrived on
   * the event stream.
   */
  private boolean selfTestArrives(InetSocketAddress port) throws InterruptedException {
    long sent = System.nanoTime();
    long first = firstTestAt == null ? sent : firstTestAt;
    firstTestAt = first;
    if (hasReturnedSince(first)) {
      return true;
    }
    sender.sendTest(port, test, /* alsoOverTcp= */ testsSent++ >= UDP_TESTS);
    synchronized (this) {
      while (!hasReturnedSince(first)) {
        long left = sent + TEST_TIMEOUT.toNanos() - System.nanoTime();
        if (left <= 0) {
          return false;
        }
        TimeUnit.NANOSECONDS.timedWait(this, left);
      }
    }
    return true;
  }

  private boolean hasReturnedSince(long time) {
    Long last = returned;
    return last != null && last - time >= 0;
  }

  /**
   * Returns the address at which the local Serf agent can be reached from this machine. Behind NAT,
   * only other nodes can reach the advertised address. The result is then the address of the socket
   * bound to the same port, or the RPC host if that socket listens on all addresses.
   */
  private InetSocketAddress onThisMachine(InetSocketAddress announced) {
    try {
      if (announced.getAddress().isLoopbackAddress()
          || NetworkInterface.getByInetAddress(announced.getAddress()) != null) {
        return announced;
      }
      Optional<InetAddress> bound = MemberPorts.boundAt(announced.getPort());
      if (bound.isPresent()) {
        return new InetSocketAddress(bound.get(), announced.getPort());
      }
    } catch (IOException e) {
      log.log(Level.DEBUG, "cannot read the addresses of this machine: " + e.getMessage());
    }
    return new InetSocketAddress(client.options().address().getHostString(), announced.getPort());
  }

  @Override
  public void close() {
    worker.close();
  }
}
