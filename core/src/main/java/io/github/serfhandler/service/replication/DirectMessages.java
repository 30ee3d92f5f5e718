package io.github.serfhandler.service.replication;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEnd;
import io.github.serfhandler.client.QueryOutcome;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.gossip.GossipBudget;
import io.github.serfhandler.gossip.GossipBudget.Priority;
import io.github.serfhandler.memberlist.MemberPorts;
import io.github.serfhandler.memberlist.SerfKey;
import io.github.serfhandler.memberlist.SerfMessage;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Backoff;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.Trigger;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.util.Addresses;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Sends messages straight to the Serf agents of members, which pass them to their event streams
 * within milliseconds. Thread-safe.
 *
 * <p>A message is a Serf query that members do not pass on ({@link SerfMessage}), encrypted with
 * the primary key of the local agent ({@link SerfKey}). When that key changes, nothing is sent
 * until the new key is known.
 *
 * <p>No method that sends waits for a disk or for the local agent. A message that needs the agent's
 * Lamport time or a confirmation of its key waits in a {@link SendQueue}. Each of the two has its
 * own queue, so that a change, which uses the cached time, never waits for an RPC request.
 *
 * <p>Serf does not promise this interface. A self-test therefore sends a message to the local agent
 * and expects it on the event stream, before any message is sent to others, and again from time to
 * time while messages are sent. A script in Serf's {@code event_handlers} blocks that stream. So if
 * the agent still responds to a ping, and has scripts or has passed the test before, it is
 * considered busy: sending continues, and {@link #hasFailed} stays false.
 */
public final class DirectMessages implements RecordExchange.Sender, AutoCloseable {
  /** The name of the Serf queries that carry direct messages. */
  public static final String NAME = "node_record";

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

  /**
   * How long the Serf agent's Lamport time is cached. Members accept messages that are up to 512
   * ticks behind.
   */
  private static final Duration LAMPORT_CACHE_TIME = Duration.ofSeconds(1);

  /**
   * Maximum lag of a message's Lamport time. It is half of the 512 ticks that members accept,
   * because they may have seen queries that the local agent has not.
   */
  private static final int MAX_BEHIND = 256;

  /**
   * Within this time, a repeated payload is sent as the identical query, which Serf agents drop as
   * a duplicate.
   */
  private static final Duration REPEAT_TIME = Duration.ofMillis(500);

  /** A sent message and the {@link System#nanoTime} of its first transmission. */
  private record Sent(Payload payload, Payload query, long time) {}

  private final SerfClient client;
  private final SerfKey serfKey;
  private final KeyringReader keyring;
  private final GossipBudget budget;
  private final LongSupplier failureClock;
  private final Logger log;
  private final MemberPorts ports;
  private final int maxPacket = SerfMessage.maxPayload(NAME);
  private final byte[] test = (new String(TEST, UTF_8) + UUID.randomUUID()).getBytes(UTF_8);
  private final List<Runnable> listeners = new CopyOnWriteArrayList<>();
  private final WorkerThread worker = WorkerThread.shared();
  private final SendQueue awaitingTime;
  private final SendQueue awaitingKey;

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

  /** How often the event stream has been established. */
  private final AtomicInteger connections = new AtomicInteger();

  /** Tests that have failed since the last success. */
  private final AtomicInteger failures = new AtomicInteger();

  /** Number of messages still to receive before this node may send an ordinary query. */
  private final AtomicInteger untilQuery = new AtomicInteger(MESSAGES_PER_QUERY);

  private final AtomicBoolean isAvailable = new AtomicBoolean();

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

  /** Where the local agent listens, and whether it encrypts. */
  private record LocalPort(InetSocketAddress address, boolean isEncrypted) {}

  /** The port of the local Serf agent; null before the first self-test. */
  private volatile @Nullable LocalPort local;

  /**
   * When the next self-test is due, in {@link System#nanoTime} units; null if none is scheduled.
   */
  @GuardedBy("this")
  private @Nullable Long due;

  /** When a self-test message last arrived on the event stream; null if none has. */
  @GuardedBy("this")
  private @Nullable Long returned;

  @GuardedBy("this")
  private @Nullable Sent last;

  /** The Lamport time for messages, -1 if it is not known. */
  @GuardedBy("this")
  private long time = -1;

  @GuardedBy("this")
  private long timeRead;

  /**
   * Creates a sender, which becomes usable shortly after {@link #connected} is called.
   *
   * @param client the client of the local Serf agent; the caller closes it after closing this
   *     sender
   * @param serfKey may already know the key, for example after a reload
   * @param keyring reads the keys in {@code keyring_file}; returns none if there is no such file.
   *     It runs in the background, as a task of {@link Reactions}, and must track the file
   */
  public DirectMessages(
      SerfClient client,
      SerfKey serfKey,
      Supplier<List<byte[]>> keyring,
      GossipBudget budget,
      Logger log) {
    this(client, serfKey, keyring, budget, log, System::nanoTime);
  }

  DirectMessages(
      SerfClient client,
      SerfKey serfKey,
      Supplier<List<byte[]>> keyring,
      GossipBudget budget,
      Logger log,
      LongSupplier failureClock) {
    this.client = client;
    this.serfKey = serfKey;
    this.keyring = new KeyringReader(keyring, log);
    this.budget = budget;
    this.keyQuery = new ClusterQueryTimer(budget);
    this.clockQuery = new ClusterQueryTimer(budget);
    this.failureClock = failureClock;
    this.log = log;
    this.ports = new MemberPorts(log);
    this.awaitingTime = new SendQueue("direct-messages-time", System::nanoTime, log);
    this.awaitingKey = new SendQueue("direct-messages-key", System::nanoTime, log);
    worker.startInterruptible("direct-messages", this::work, log);
  }

  /**
   * Schedules a self-test. Call this method whenever the Serf agent's event stream is established.
   */
  public void connected() {
    synchronized (this) {
      time = -1;
    }
    connections.incrementAndGet();
    isNew.set(true);
    testSoon();
  }

  private void testSoon() {
    synchronized (this) {
      due = System.nanoTime();
    }
    worker.signal();
  }

  @Override
  public int maxPacket() {
    return maxPacket;
  }

  @Override
  public boolean isAvailable() {
    return isAvailable.get();
  }

  @Override
  public boolean hasFailed() {
    outcomes.track();
    Long since = failingSince;
    return !isAvailable()
        && since != null
        && Reactions.isDue(since + FAILURE_GRACE_PERIOD.toNanos() + 1 - failureClock.getAsLong());
  }

  @Override
  public boolean isOverloaded() {
    return budget.isOverloaded();
  }

  /** Returns whether incoming messages wait for a script of the local Serf agent. */
  public boolean isBlockedByScript() {
    return isRunningScript;
  }

  /**
   * Adds a listener that runs when the result of {@link #isAvailable} changes. The listener must
   * not block.
   */
  public void onChange(Runnable listener) {
    listeners.add(listener);
  }

  /** Returns why messages fail or are delayed; empty until several tests have failed. */
  public List<Problem> problems() {
    outcomes.track();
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
    return isAvailable() || reason.isEmpty()
        ? List.of()
        : List.of(
            Problem.warning(
                    ProblemCode.DIRECT_MESSAGES_FAILING,
                    "service changes propagate slowly because direct messages fail")
                .because(reason + "; nodes may know only the services that fit in the Serf tags")
                .fix(
                    "allow TCP and UDP from this machine to its own Serf port, and check: serf-handler doctor"));
  }

  /**
   * Sends a payload to members, in one UDP packet each or over TCP if it is too long. This method
   * does not block and does not report delivery. It does nothing while {@link #isAvailable} is
   * false. If the same payload is sent again within half a second, only members that missed it
   * receive it.
   */
  @Override
  public void send(Collection<Member> members, byte[] payload) {
    send(members, payload, /* overTcp= */ false);
  }

  @Override
  public void sendOverTcp(Collection<Member> members, byte[] payload) {
    send(members, payload, /* overTcp= */ true);
  }

  private void send(Collection<Member> members, byte[] payload, boolean overTcp) {
    if (isAvailable() && !members.isEmpty()) {
      List<InetSocketAddress> to = addresses(members);
      withTime(
          payload.length,
          /* isChange= */ false,
          ltime -> send(to, payload, ltime, overTcp, /* isChange= */ false));
    }
  }

  private void send(
      List<InetSocketAddress> to, byte[] payload, long ltime, boolean overTcp, boolean isChange) {
    if (ltime < 0) {
      return;
    }
    long now = System.nanoTime();
    Payload content = Payload.of(payload);
    Sent message;
    synchronized (this) {
      message = last;
    }
    if (message == null
        || now - message.time > REPEAT_TIME.toNanos()
        || !message.payload.equals(content)) {
      message = new Sent(content, Payload.of(SerfMessage.query(NAME, payload, ltime)), now);
    }
    transmit(to, message.query.bytes(), overTcp, isChange);
    boolean isTestDue;
    synchronized (this) {
      last = message;
      isTestDue =
          due == null
              && (returned == null || System.nanoTime() - returned > TEST_INTERVAL.toNanos());
    }
    if (isTestDue) {
      testSoon();
    }
  }

  /**
   * Sends a payload with minimum latency by using the cached Lamport time, however old it is.
   * Querying the Serf agent first would take as long as the transmission itself. If the time has
   * advanced meanwhile, a retransmission is a new query.
   */
  @Override
  public void sendFirst(Collection<Member> members, byte[] payload) {
    if (!isAvailable() || members.isEmpty()) {
      return;
    }
    List<InetSocketAddress> to = addresses(members);
    long known;
    synchronized (this) {
      known = time;
    }
    if (known < 0) {
      withTime(
          payload.length,
          /* isChange= */ true,
          ltime -> send(to, payload, ltime, /* overTcp= */ false, /* isChange= */ true));
      return;
    }
    byte[] query = SerfMessage.query(NAME, payload, known);
    transmit(to, query, /* overTcp= */ false, /* isChange= */ true);
    Sent sent = new Sent(Payload.of(payload), Payload.of(query), System.nanoTime());
    withTime(
        payload.length,
        /* isChange= */ true,
        ltime -> {
          long behind = ltime - known;
          synchronized (this) {
            last = behind == 0 ? sent : null;
          }
          if (behind < 0 || behind >= MAX_BEHIND) {
            send(to, payload, ltime, /* overTcp= */ false, /* isChange= */ true);
          }
        });
  }

  /**
   * Passes the current Lamport time, or -1, to an action. Unless the cached time is recent, the
   * action runs later on another thread. The actions of one caller run in order.
   */
  private void withTime(int length, boolean isChange, LongConsumer action) {
    long recent = awaitingTime.isEmpty() ? recentTime() : -1;
    if (recent >= 0) {
      action.accept(recent);
      return;
    }
    awaitingTime.add(
        length,
        isChange,
        () -> {
          action.accept(lamportTime());
          return true;
        });
  }

  private static Optional<InetSocketAddress> address(Member member) {
    InetAddress address = member.addr();
    return Addresses.isUsable(address) && member.port() != 0
        ? Optional.of(new InetSocketAddress(address, member.port()))
        : Optional.empty();
  }

  /**
   * Forwards a user event to members. Their Serf agents drop it if they have already received it.
   * Does not block.
   */
  public void forward(Collection<Member> members, UserEvent event) {
    if (isAvailable() && !members.isEmpty()) {
      transmit(
          addresses(members),
          SerfMessage.userEvent(event),
          /* overTcp= */ false,
          /* isChange= */ false);
    }
  }

  private static List<InetSocketAddress> addresses(Collection<Member> members) {
    return members.stream().flatMap(member -> address(member).stream()).toList();
  }

  /**
   * Sends a message at once if its key needs no confirmation, and otherwise queues it.
   *
   * @param isChange whether it is a change of this node's record, which does not expire in a queue
   */
  private void transmit(
      List<InetSocketAddress> to, byte[] message, boolean overTcp, boolean isChange) {
    Optional<byte[]> ready = awaitingKey.isEmpty() ? confirmedKey() : Optional.empty();
    if (ready.isPresent()) {
      write(to, message, overTcp, ready.get());
      return;
    }
    int connection = connections.get();
    awaitingKey.add(
        message.length,
        isChange,
        () -> {
          if (connection != connections.get()) {
            return true; // Its Lamport time may be that of a cluster that has restarted since.
          }
          Optional<byte[]> key = currentKey();
          key.ifPresent(confirmed -> write(to, message, overTcp, confirmed));
          return key.isPresent();
        });
  }

  private void write(List<InetSocketAddress> to, byte[] message, boolean overTcp, byte[] key) {
    byte[] packet = SerfMessage.packet(message, key);
    if (overTcp || packet.length > SerfMessage.MAX_PACKET) {
      to.forEach(address -> ports.stream(address, message, this::currentKey));
    } else {
      to.forEach(address -> ports.packet(address, packet));
    }
  }

  /** Like {@link #currentKey}, but returns none instead of waiting. */
  private Optional<byte[]> confirmedKey() {
    LocalPort port = local;
    if (port == null) {
      return Optional.empty();
    }
    return port.isEncrypted ? serfKey.confirmed(keyring::cached) : Optional.of(new byte[0]);
  }

  /**
   * Returns the key to send with, which has no bytes if the cluster is not encrypted. If the key
   * cannot be confirmed, returns none, and suspends sending until the worker has found the key. May
   * wait for the local Serf agent.
   */
  private Optional<byte[]> currentKey() {
    LocalPort port = local;
    Optional<byte[]> key = confirmedKey();
    try {
      if (key.isEmpty() && port != null) {
        key = serfKey.primary(port.address, keyring::readIfReady);
      }
    } catch (IOException e) {
      log.log(Level.DEBUG, "cannot confirm Serf's primary key: " + e.getMessage());
    }
    if (key.isEmpty() && setEnabled(false)) {
      testSoon();
    }
    return key;
  }

  /** Returns the cached Lamport time if it is recent, and otherwise -1. */
  private synchronized long recentTime() {
    return System.nanoTime() - timeRead < LAMPORT_CACHE_TIME.toNanos() ? time : -1;
  }

  /**
   * Returns the Lamport time of the last query that the Serf agent has seen, or -1 if it is
   * unknown. A later time would advance the members' clocks, and members ignore queries that are
   * far behind their clock.
   */
  private long lamportTime() {
    synchronized (this) {
      if (recentTime() >= 0) {
        return time;
      }
      // Other threads use the cached time instead of waiting for a hanging agent.
      timeRead = System.nanoTime();
    }
    try {
      long read = client.stats().queryTime() - 1;
      synchronized (this) {
        time = read;
      }
    } catch (SerfException e) {
      log.log(Level.DEBUG, "cannot read the time of the Serf agent: " + e.getMessage());
    }
    synchronized (this) {
      return time;
    }
  }

  /**
   * Inspects the payload of a received query. Returns false if it is a self-test, which the caller
   * should ignore.
   */
  public boolean received(byte[] payload) {
    if (!Arrays.equals(payload, 0, Math.min(payload.length, TEST.length), TEST, 0, TEST.length)) {
      if (untilQuery.decrementAndGet() == 0) {
        testSoon();
      }
      return true;
    }
    if (Arrays.equals(payload, test)) {
      synchronized (this) {
        returned = System.nanoTime();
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
    synchronized (this) {
      if (due == null) {
        return WorkerThread.NEVER;
      }
      long left = due - System.nanoTime();
      if (left > 0) {
        return left;
      }
      due = null;
    }
    boolean wasFailing = failures.get() > 0;
    Duration next = test();
    if (wasFailing || failures.get() > 0) {
      outcomes.fire();
    }
    synchronized (this) {
      if (!next.isZero() && due == null) {
        due = System.nanoTime() + next.toNanos();
      }
    }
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
      setEnabled(true);
      return Duration.ZERO;
    }
    long now = System.nanoTime();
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
      setEnabled(isBusy);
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
    local = new LocalPort(port, agent.encrypted());
    String where = "port " + port.getPort() + " of " + port.getHostString();
    try {
      if (!agent.encrypted()) {
        serfKey.offer(List.of());
      } else if (!findKey(port, members)) {
        reason = "the Serf agent does not list its primary key";
        setEnabled(false);
        return keyQuery.isDelayingFirst() ? Outcome.WAITING_FOR_KEY : Outcome.FAILED;
      }
      keyQuery.reset();
      awaitingKey.resume();
      if (hasPassed || isRunningScript) {
        setEnabled(true); // A new key needs no test before it is used.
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

  /** Enables or suspends sending, and returns whether the state changed. */
  @CanIgnoreReturnValue
  private boolean setEnabled(boolean now) {
    if (isAvailable.getAndSet(now) == now) {
      return false;
    }
    log.log(Level.DEBUG, "direct messages " + (now ? "are available" : "are suspended"));
    listeners.forEach(Runnable::run);
    return true;
  }

  /** Returns whether the primary key is known. If it is not, lists the keys when that is due. */
  private boolean findKey(InetSocketAddress port, long members) throws IOException {
    if (serfKey.primary(port, keyring::readIfReady).isPresent()) {
      return true;
    }
    List<byte[]> inFile = keyring.read(KEYRING_TIMEOUT);
    if (serfKey.primary(port, () -> inFile).isPresent()) {
      return true;
    }
    Duration delay = QUERY_DELAY_PER_MEMBER.multipliedBy(awaitingKey.hasChange() ? 0 : members);
    if (!keyQuery.tryStart(System.nanoTime(), delay)) {
      return false;
    }
    // Use a separate client: this may take seconds, and tag updates share the caller's connection.
    try (SerfClient own = SerfClient.open(client.options())) {
      serfKey.offer(SerfKey.list(own));
    } catch (SerfException e) {
      log.log(Level.DEBUG, "cannot list Serf's keys: " + e.getMessage());
    }
    return serfKey.primary(port, keyring::readIfReady).isPresent();
  }

  /**
   * Advances the Lamport clocks if that is due, and returns whether it did. A Serf agent that has
   * started from a snapshot ignores messages that are not newer than the snapshot, until some node
   * sends an ordinary query.
   */
  private boolean advanceClocksIfDue(AgentStats agent, long members) {
    // An agent that has passed the test is only slow, and a query would add to its load.
    if (hasPassed
        || !clockQuery.tryStart(System.nanoTime(), QUERY_DELAY_PER_MEMBER.multipliedBy(members))) {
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
            QueryRequest.builder(NAME)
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
    synchronized (this) {
      if (returned != null && returned - first >= 0) {
        return true;
      }
      time = -1; // The agent may have been restarted.
    }
    long ltime = lamportTime();
    boolean usesTcp = testsSent++ >= UDP_TESTS;
    if (ltime >= 0) {
      byte[] query = SerfMessage.query(NAME, test, ltime);
      transmit(List.of(port), query, /* overTcp= */ false, /* isChange= */ false);
      if (usesTcp) {
        transmit(List.of(port), query, /* overTcp= */ true, /* isChange= */ false);
      }
    }
    synchronized (this) {
      while (returned == null || returned - first < 0) {
        long left = sent + TEST_TIMEOUT.toNanos() - System.nanoTime();
        if (left <= 0) {
          return false;
        }
        TimeUnit.NANOSECONDS.timedWait(this, left);
      }
    }
    return true;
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

  /**
   * Waits up to a second for queued messages, and stops. Messages that are waiting for a TCP
   * connection are dropped.
   */
  @Override
  public void close() {
    worker.close();
    awaitingTime.close();
    awaitingKey.close();
    keyring.close();
    ports.close();
  }
}
