package io.github.serfhandler.service.replication;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.gossip.GossipBudget;
import io.github.serfhandler.memberlist.MemberPorts;
import io.github.serfhandler.memberlist.SerfKey;
import io.github.serfhandler.memberlist.SerfMessage;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Listeners;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.util.Addresses;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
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
 * <p>Serf does not promise this interface, so a {@link SelfTester} enables and suspends sending.
 */
public final class DirectMessages implements RecordExchange.Sender, AutoCloseable {
  /** The name of the Serf queries that carry direct messages. */
  public static final String NAME = "node_record";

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

  /** A sent message and the {@link Scheduler#nanoTime} of its first transmission. */
  private record Sent(Payload payload, Payload query, long time) {}

  private final Scheduler scheduler;
  private final SerfClient client;
  private final SerfKey serfKey;
  private final GossipBudget budget;
  private final Logger log;
  private final MemberPorts ports;
  private final int maxPacket = SerfMessage.maxPayload(NAME);
  private final Listeners<Runnable> listeners = new Listeners<>();
  private final SendQueue awaitingTime;
  private final SelfTester tester;

  // The tester uses these while it looks for the key.
  final KeyringReader keyring;
  final SendQueue awaitingKey;

  /** How often the event stream has been established. */
  private final AtomicInteger connections = new AtomicInteger();

  private final AtomicBoolean isAvailable = new AtomicBoolean();

  /** Where the local agent listens, and whether it encrypts. */
  record LocalPort(InetSocketAddress address, boolean isEncrypted) {}

  /** The port of the local Serf agent; null before the first self-test. */
  volatile @Nullable LocalPort local;

  private volatile @Nullable Sent last;

  /** The Lamport time for messages, -1 if it is not known. */
  private volatile long time = -1;

  /** When the last request for {@link #time} began. */
  private volatile long timeRead;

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
      Scheduler scheduler,
      SerfClient client,
      SerfKey serfKey,
      Supplier<List<byte[]>> keyring,
      GossipBudget budget,
      Logger log) {
    this(scheduler, client, serfKey, keyring, budget, log, scheduler::nanoTime);
  }

  DirectMessages(
      Scheduler scheduler,
      SerfClient client,
      SerfKey serfKey,
      Supplier<List<byte[]>> keyring,
      GossipBudget budget,
      Logger log,
      LongSupplier failureClock) {
    this.scheduler = scheduler;
    this.client = client;
    this.serfKey = serfKey;
    this.keyring = new KeyringReader(scheduler, keyring, log);
    this.budget = budget;
    this.log = log;
    this.ports = new MemberPorts(log);
    this.awaitingTime =
        new SendQueue(scheduler.worker(Activity.DIRECT_MESSAGES_TIME), scheduler::nanoTime, log);
    this.awaitingKey =
        new SendQueue(scheduler.worker(Activity.DIRECT_MESSAGES_KEY), scheduler::nanoTime, log);
    this.tester = new SelfTester(scheduler, this, client, serfKey, budget, log, failureClock);
  }

  /**
   * Schedules a self-test. Call this method whenever the Serf agent's event stream is established.
   */
  public void connected() {
    time = -1;
    connections.incrementAndGet();
    tester.connected();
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
    return tester.hasFailed();
  }

  @Override
  public boolean isOverloaded() {
    return budget.isOverloaded();
  }

  /** Returns whether incoming messages wait for a script of the local Serf agent. */
  public boolean isBlockedByScript() {
    return tester.isBlockedByScript();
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
    return tester.problems();
  }

  public Input problemChanges() {
    return tester.problemChanges();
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
      sendWithTime(addresses(members), payload, overTcp, /* isChange= */ false);
    }
  }

  private void sendWithTime(
      List<InetSocketAddress> to, byte[] payload, boolean overTcp, boolean isChange) {
    withTime(payload.length, isChange, ltime -> send(to, payload, ltime, overTcp, isChange));
  }

  private void send(
      List<InetSocketAddress> to, byte[] payload, long ltime, boolean overTcp, boolean isChange) {
    if (ltime < 0) {
      return;
    }
    long now = scheduler.nanoTime();
    Payload content = Payload.of(payload);
    Sent message = last;
    if (message == null
        || now - message.time > REPEAT_TIME.toNanos()
        || !message.payload.equals(content)) {
      message = new Sent(content, Payload.of(SerfMessage.query(NAME, payload, ltime)), now);
    }
    transmit(to, message.query.bytes(), overTcp, isChange);
    last = message;
    tester.testIfDue();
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
    long known = time;
    if (known < 0) {
      sendWithTime(to, payload, /* overTcp= */ false, /* isChange= */ true);
      return;
    }
    byte[] query = SerfMessage.query(NAME, payload, known);
    transmit(to, query, /* overTcp= */ false, /* isChange= */ true);
    Sent sent = new Sent(Payload.of(payload), Payload.of(query), scheduler.nanoTime());
    withTime(
        payload.length,
        /* isChange= */ true,
        ltime -> {
          long behind = ltime - known;
          last = behind == 0 ? sent : null;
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

  /** Sends a self-test to the local Serf agent, after waiting for its Lamport time. */
  void sendTest(InetSocketAddress port, byte[] payload, boolean alsoOverTcp) {
    time = -1; // The agent may have been restarted.
    long ltime = lamportTime();
    if (ltime >= 0) {
      byte[] query = SerfMessage.query(NAME, payload, ltime);
      transmit(List.of(port), query, /* overTcp= */ false, /* isChange= */ false);
      if (alsoOverTcp) {
        transmit(List.of(port), query, /* overTcp= */ true, /* isChange= */ false);
      }
    }
  }

  static Optional<InetSocketAddress> address(Member member) {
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
      tester.testSoon();
    }
    return key;
  }

  /** Returns the cached Lamport time if it is recent, and otherwise -1. */
  private long recentTime() {
    return scheduler.nanoTime() - timeRead < LAMPORT_CACHE_TIME.toNanos() ? time : -1;
  }

  /**
   * Returns the Lamport time of the last query that the Serf agent has seen, or -1 if it is
   * unknown. A later time would advance the members' clocks, and members ignore queries that are
   * far behind their clock.
   */
  private long lamportTime() {
    long recent = recentTime();
    if (recent >= 0) {
      return recent;
    }
    // Other threads use the cached time instead of waiting for a hanging agent.
    timeRead = scheduler.nanoTime();
    try {
      time = client.stats().queryTime() - 1;
    } catch (SerfException e) {
      log.log(Level.DEBUG, "cannot read the time of the Serf agent: " + e.getMessage());
    }
    return time;
  }

  /**
   * Inspects the payload of a received query. Returns false if it is a self-test, which the caller
   * should ignore.
   */
  public boolean received(byte[] payload) {
    return tester.received(payload);
  }

  /** Enables or suspends sending, and returns whether the state changed. */
  @CanIgnoreReturnValue
  boolean setEnabled(boolean now) {
    if (isAvailable.getAndSet(now) == now) {
      return false;
    }
    log.log(Level.DEBUG, "direct messages " + (now ? "are available" : "are suspended"));
    listeners.forEach(Runnable::run);
    return true;
  }

  /**
   * Waits up to a second for queued messages, and stops. Messages that are waiting for a TCP
   * connection are dropped.
   */
  @Override
  public void close() {
    tester.close();
    awaitingTime.close();
    awaitingKey.close();
    keyring.close();
    ports.close();
  }
}
