package io.github.serfhandler.record;

import static java.nio.charset.StandardCharsets.UTF_8;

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
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Problem.Kind;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.Backoff;
import io.github.serfhandler.util.WorkerThread;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.nio.file.Path;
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
import org.jspecify.annotations.Nullable;

/**
 * Sends messages straight to the Serf agents of members, which pass them to their event streams
 * within milliseconds. Thread-safe.
 *
 * <p>A message is a Serf query that members do not pass on ({@link SerfMessage}), encrypted with
 * Serf's own key ({@link SerfKey}). This is no promised interface of Serf. So a message to the own
 * agent has to come back before any is sent to others, and again from time to time while some are
 * sent. If none comes back, the key may be a new one. Since all members answer the question for it,
 * a node waits for a random time before, which grows with the number of members: after a restart of
 * them all, the question of one helps the others, see {@link #renew}.
 */
public final class DirectMessages implements RecordExchange.Sender, AutoCloseable {
  /** The name of the queries. */
  public static final String NAME = "node_record";

  /** How a test begins; no deflated text begins like this. */
  private static final byte[] TEST = "node_test ".getBytes(UTF_8);

  private static final Duration TEST_TIMEOUT = Duration.ofSeconds(1);
  private static final Duration TEST_INTERVAL = Duration.ofSeconds(30);

  /** So many tests fail before messages that worked count as failed: an agent may be busy. */
  private static final int MAX_FAILURES = 3;

  /** How long a machine may be too busy for them. */
  private static final Duration PATIENCE = Duration.ofMinutes(5);

  private static final Duration FIRST_PAUSE = Duration.ofSeconds(1);
  private static final Duration MAX_PAUSE = Duration.ofMinutes(1);
  private static final Duration MAX_QUESTION_PAUSE = Duration.ofHours(1);

  /** The part of the time before a question for each member. */
  private static final Duration PAUSE_PER_MEMBER = Duration.ofMillis(300);

  /**
   * The own agent accepts an old key for as long as it has it, but the others may have dropped it.
   */
  private static final Duration KEY_AGE = Duration.ofDays(1);

  /**
   * Agents keep the IDs of all messages since the last ordinary query, and search them for each new
   * one. So, on average, one node sends such a query after this number of messages.
   */
  private static final int MESSAGES_PER_QUERY = 1000;

  /** How long the Lamport time of the agent is used. Members accept what is 512 steps behind. */
  private static final Duration TIME_AGE = Duration.ofSeconds(1);

  /** Half of these steps: others may have seen queries that this agent has not. */
  private static final int MAX_BEHIND = 256;

  /** For so long, the same payload is the same query, which agents drop if they have got it. */
  private static final Duration REPEAT_TIME = Duration.ofMillis(500);

  /** A message, sent first at this {@link System#nanoTime}. */
  private record Sent(Payload payload, Payload query, long time) {}

  private final SerfClient client;
  private final SerfKey serfKey;

  /** Confined to the worker. */
  private byte @Nullable [] unsavedKey;

  private final Logger log;
  private final MemberPorts ports;
  private final int maxPacket = SerfMessage.maxPayload(NAME);
  private final byte[] test = (new String(TEST, UTF_8) + UUID.randomUUID()).getBytes(UTF_8);
  private final List<Runnable> listeners = new CopyOnWriteArrayList<>();
  private final WorkerThread worker = new WorkerThread();

  /** Between tests that fail. Confined to the worker, as the next two. */
  private final Backoff pause = new Backoff(FIRST_PAUSE, MAX_PAUSE);

  private final Backoff questionPause = new Backoff(FIRST_PAUSE, MAX_QUESTION_PAUSE);

  /** When the members may be asked, as of {@link System#nanoTime}; null while tests succeed. */
  private @Nullable Long question;

  /** Whether no test of this connection has begun. */
  private final AtomicBoolean isNew = new AtomicBoolean();

  /** Tests that have failed since the last success. */
  private final AtomicInteger failures = new AtomicInteger();

  /** How many messages may arrive until this node sends an ordinary query. */
  private final AtomicInteger untilQuery = new AtomicInteger(MESSAGES_PER_QUERY);

  private volatile boolean works;

  /** When they worked last, or this was created. */
  private volatile long workedAt = System.nanoTime();

  /** Why the last test has failed. */
  private volatile String reason = "";

  /** The key of the cluster; empty if it has none; null if it is not known. */
  private volatile byte @Nullable [] key;

  /** When the key was found. Confined to the worker. */
  private long keyFound;

  /** When the next test is due, as of {@link System#nanoTime}; null for none. */
  @GuardedBy("this")
  private @Nullable Long due;

  /** When a test came back; null before the first time. */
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
   * Creates it; it works soon after {@link #connected}.
   *
   * @param client the agent; the caller closes it after this
   * @param confDir the configuration directory, which keeps Serf's key
   */
  public DirectMessages(SerfClient client, FileStore store, Path confDir, Logger log) {
    this.client = client;
    this.serfKey = new SerfKey(store, confDir, log);
    this.log = log;
    this.ports = new MemberPorts(log);
    worker.start("direct-messages", this::work, log);
  }

  /** Tests the agent; to be called whenever its events begin to arrive. */
  public void connected() {
    synchronized (this) {
      time = -1;
    }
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
  public boolean works() {
    return works;
  }

  @Override
  public boolean hasFailed() {
    return !works
        && failures.get() >= MAX_FAILURES
        && System.nanoTime() - workedAt > PATIENCE.toNanos();
  }

  /** Runs an action when {@link #works} has changed, on a thread of this object. */
  public void onChange(Runnable listener) {
    listeners.add(listener);
  }

  /** Returns why these messages do not work; empty if they do, or after few tests. */
  public List<Problem> problems() {
    return works || reason.isEmpty() || failures.get() < MAX_FAILURES
        ? List.of()
        : List.of(
            Problem.warning(
                    Kind.AGENT, "changes of services take longer: direct messages do not work")
                .because(
                    reason + "; only what has space in the tags is known here, and of this node")
                .fix("let this machine reach its own Serf port by UDP, and see: serf keys -list"));
  }

  /**
   * Sends a payload to members: as one packet each, or over a connection if it is longer. Never
   * waits for a member, and does not tell whether it arrives. Without effect unless these messages
   * work. If the same payload is sent again within half a second, only those get it who have missed
   * it.
   */
  @Override
  public void send(Collection<Member> members, byte[] payload) {
    if (!works || members.isEmpty()) {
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
      message = new Sent(content, Payload.of(query(payload)), now);
    }
    send(addresses(members), message.query.bytes());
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
   * The same with the last Lamport time that is known, however old: to ask the agent first would
   * take as long as the way to the members. If the time has moved on, the repetition is a new
   * query.
   */
  @Override
  public void sendFirst(Collection<Member> members, byte[] payload) {
    long known;
    synchronized (this) {
      known = time;
    }
    if (works && !members.isEmpty() && known >= 0) {
      byte[] query = SerfMessage.query(NAME, payload, known);
      send(addresses(members), query);
      long behind = lamportTime() - known;
      synchronized (this) {
        last =
            behind == 0
                ? new Sent(Payload.of(payload), Payload.of(query), System.nanoTime())
                : null;
      }
      if (behind >= 0 && behind < MAX_BEHIND) {
        return;
      }
    }
    send(members, payload);
  }

  private static Optional<InetSocketAddress> address(Member member) {
    InetAddress address = member.addr();
    return Addresses.isUsable(address) && member.port() != 0
        ? Optional.of(new InetSocketAddress(address, member.port()))
        : Optional.empty();
  }

  /** Returns the query with a payload; empty if the agent does not tell its time. */
  private byte[] query(byte[] payload) {
    long now = lamportTime();
    return now < 0 ? new byte[0] : SerfMessage.query(NAME, payload, now);
  }

  /** Passes a user event on to members, whose agents drop it if they have got it before. */
  public void passOn(Collection<Member> members, UserEvent event) {
    if (works) {
      send(addresses(members), SerfMessage.userEvent(event));
    }
  }

  private static List<InetSocketAddress> addresses(Collection<Member> members) {
    return members.stream().flatMap(member -> address(member).stream()).toList();
  }

  private void send(List<InetSocketAddress> to, byte[] message) {
    byte[] secret = key;
    if (secret == null || message.length == 0) {
      return;
    }
    byte[] packet = SerfMessage.packet(message, secret);
    if (packet.length > SerfMessage.MAX_PACKET) {
      byte[] stream = SerfMessage.stream(message, secret);
      to.forEach(address -> ports.stream(address, stream));
    } else {
      to.forEach(address -> ports.packet(address, packet));
    }
  }

  /**
   * Returns the time of the last query that the agent has seen; -1 if it is not known. A later time
   * would move the clocks of the members, and they ignore queries that are far behind.
   */
  private long lamportTime() {
    synchronized (this) {
      long now = System.nanoTime();
      if (time >= 0 && now - timeRead < TIME_AGE.toNanos()) {
        return time;
      }
      timeRead = now; // Others do not wait for an agent that hangs.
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

  /** Takes the payload of a query that has arrived, and returns false for a test of this class. */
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
    }
    return false;
  }

  /** Tests the messages when that is due, and returns the nanoseconds until the next time. */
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
    Duration next;
    try {
      next = worker.interruptibly(this::test);
    } finally {
      if (unsavedKey != null) { // An interrupt would end the write.
        serfKey.keep(unsavedKey);
        unsavedKey = null;
      }
    }
    synchronized (this) {
      if (!next.isZero() && due == null) {
        due = System.nanoTime() + next.toNanos();
      }
    }
    return 0;
  }

  /** Returns the pause until the next test; zero if this one has succeeded. */
  private Duration test() throws InterruptedException {
    if (isNew.getAndSet(false)) {
      reset();
    }
    try {
      AgentStats agent = client.stats();
      long members = Math.min(Math.max(1, agent.members()), 1_000_000);
      if (untilQuery.get() <= 0) {
        int all = (int) members * MESSAGES_PER_QUERY; // Each node counts.
        untilQuery.set(all / 2 + ThreadLocalRandom.current().nextInt(all));
        moveClocks(agent.agentName());
      }
      findKey(agent);
      if (isReturned(agent.agentName())
          || (renew(agent, members) && isReturned(agent.agentName()))) {
        reset();
        workedAt = System.nanoTime();
        change(true);
        return Duration.ZERO;
      }
    } catch (SerfException e) {
      reason = ""; // Others tell that an agent is away.
      log.log(Level.DEBUG, "cannot test direct messages: " + e.getMessage());
    }
    boolean waitsForKey = key == null && questionPause.isReset();
    if (!waitsForKey && failures.incrementAndGet() >= MAX_FAILURES) {
      change(false);
    }
    Duration next = pause.next();
    long left = question == null ? Long.MAX_VALUE : question - System.nanoTime();
    return left < next.toNanos() ? Duration.ofNanos(Math.max(1, left)) : next;
  }

  private void reset() {
    failures.set(0);
    pause.reset();
    question = null;
    questionPause.reset();
  }

  private void change(boolean now) {
    if (works != now) {
      works = now;
      log.log(Level.DEBUG, "direct messages " + (now ? "work" : "do not work: " + reason));
      listeners.forEach(Runnable::run);
    }
  }

  private void findKey(AgentStats agent) {
    if (!agent.encrypted()) {
      key = new byte[0];
      serfKey.forget();
    } else if (key == null || key.length == 0) {
      key = serfKey.saved().orElse(null);
      keyFound = System.nanoTime();
    } else if (System.nanoTime() - keyFound > KEY_AGE.toNanos()) {
      askForKey();
    }
  }

  private void askForKey() {
    // Not with the caller's client: this may take seconds, and tags use the same connection.
    try (SerfClient own = SerfClient.open(client.options())) {
      keyFound = System.nanoTime();
      SerfKey.ask(own)
          .ifPresent(
              found -> {
                key = found;
                unsavedKey = found;
              });
    } catch (SerfException e) {
      log.log(Level.DEBUG, "cannot read Serf's key: " + e.getMessage());
    }
  }

  /**
   * Removes the known reasons why no test comes back, if it is time for that. The key may have
   * changed. And an agent that has started with a snapshot ignores what is not newer than that,
   * until any node sends an ordinary query, such as the question for the key.
   *
   * @return whether there is a reason for another test
   */
  private boolean renew(AgentStats agent, long members) {
    long now = System.nanoTime();
    long random =
        ThreadLocalRandom.current().nextLong(PAUSE_PER_MEMBER.multipliedBy(members).toNanos());
    if (question == null) {
      question = now + random;
    }
    if (question - now > 0) {
      return false;
    }
    question = now + questionPause.next().toNanos() + random;
    if (agent.encrypted()) {
      askForKey();
    } else {
      moveClocks(agent.agentName());
    }
    return true;
  }

  /** Sends an ordinary query, which moves the clocks of all members, to this node alone. */
  private void moveClocks(String self) {
    QueryOutcome unused =
        client.query(
            QueryRequest.builder(NAME)
                .payload(Payload.of(TEST))
                .filterNodes(List.of(self))
                .timeout(Duration.ofMillis(10))
                .end(QueryEnd.TIMEOUT)
                .build());
  }

  /** Sends a test to the own agent, and returns whether it has come back. */
  private boolean isReturned(String self) throws InterruptedException {
    if (key == null) {
      reason = "the agent does not tell Serf's key";
      return false;
    }
    Optional<InetSocketAddress> port =
        client.members().stream()
            .filter(member -> member.name().equals(self))
            .findFirst()
            .flatMap(DirectMessages::address)
            .map(this::onThisMachine);
    synchronized (this) {
      time = -1; // The agent may have been restarted.
    }
    long sent = System.nanoTime();
    send(port.stream().toList(), query(test));
    synchronized (this) {
      while (returned == null || returned - sent < 0) {
        long left = sent + TEST_TIMEOUT.toNanos() - System.nanoTime();
        if (left <= 0) {
          reason =
              port.map(to -> "UDP port " + to.getPort() + " of " + to.getHostString())
                  .map(where -> where + " does not take them")
                  .orElse("Serf tells no address of this node");
          return false;
        }
        TimeUnit.NANOSECONDS.timedWait(this, left);
      }
    }
    return true;
  }

  /**
   * Returns where the own agent listens. Behind NAT, it announces an address that only others can
   * reach; then it has a socket at this port, or at all addresses, as that of its RPC.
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

  /** Ends at once; long messages that wait for a connection are dropped. */
  @Override
  public void close() {
    worker.close();
    ports.close();
  }
}
