package io.github.serfhandler.discovery;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.client.LogStream;
import io.github.serfhandler.client.LogStream.LogLevel;
import io.github.serfhandler.client.LogStream.LogLine;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.Trigger;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.util.Addresses;
import java.net.InetAddress;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Detects machines that have the same node name, for example after a machine was cloned.
 * Thread-safe.
 *
 * <p>The Serf agents of the cluster vote on a conflict, and the agent that joined last exits about
 * two seconds later. If systemd restarts it, this repeats every few seconds. The cause appears only
 * in the logs of the Serf agents: in the log of the losing agent ({@link #reason}), and in the logs
 * of the members that it tried to join ({@link #problems}). A conflict ends when the other machine
 * has joined under another name or has stopped trying.
 */
public final class NameConflict implements SnapshotListener, AutoCloseable {
  private static final Duration STARTUP_WINDOW = Duration.ofSeconds(10);

  /**
   * How long a machine must claim the name of a live member before the conflict is reported. A
   * machine that merely changed its address also claims its name, until the others notice that the
   * old address is dead.
   */
  private static final Duration GRACE_PERIOD = Duration.ofSeconds(20);

  /**
   * The maximum lifetime of a conflict after its last log line. The losing agent may restart only
   * about every 15 s.
   */
  private static final Duration EXPIRY = Duration.ofMinutes(1);

  /** How much later than expected the next join attempt may arrive. */
  private static final Duration DELAY = Duration.ofSeconds(5);

  /**
   * On a new connection, the Serf agent replays its last log lines, however old, within this time.
   */
  private static final Duration REPLAY_WINDOW = Duration.ofSeconds(1);

  /** Bounds the number of tracked conflicts, because any sender can claim names. */
  private static final int MAX_NAMES = 10;

  /** The message from {@code memberlist/state.go}. The other Serf agents log it too. */
  private static final Pattern LINE =
      Pattern.compile("Conflicting address for (.+)\\. Mine: (\\S+) Theirs: (\\S+)");

  private static final System.Logger LOG = System.getLogger(NameConflict.class.getPackageName());

  private static final Duration RETRY = Duration.ofMillis(500);

  private static final String DEAD = "Old state: 2";

  private final Scheduler scheduler;
  private final SerfClient client;
  private final String remedy;
  private final Consumer<String> otherLines;
  private volatile long reachedAt;
  private volatile String reason = "";

  private final WorkerThread reader;
  private final Trigger newLines = new Trigger();

  /** Whether the Serf agent has responded since the last attempt to open its log. */
  private final AtomicBoolean mayOpen = new AtomicBoolean();

  // Confined to the reader.
  private String self = "";
  private long connectedAt;

  private volatile @Nullable LogStream open;

  private volatile boolean closed;

  private final Map<Conflict, Lines> conflicts = new ConcurrentHashMap<>();

  /** The machine at the address {@code theirs} claims the name of the one at {@code mine}. */
  private record Conflict(String name, String mine, String theirs) {
    Problem problem(String remedy) {
      return Problem.critical(
              ProblemCode.NODE_NAME_CONFLICT, "two machines have the node name " + name)
          .because("Serf runs at %s and at %s, where it exits repeatedly".formatted(mine, theirs))
          .fix("rename the newer machine; there, " + remedy);
    }

    /** Returns whether the node is one of the two machines and is alive under a different name. */
    boolean isEndedBy(Node node) {
      InetAddress addr = node.addr();
      if (addr == null || node.status() != MemberStatus.ALIVE) {
        return false;
      }
      // Serf writes no brackets around an IPv6 address here.
      String endpoint = Addresses.text(addr) + ":" + node.member().port();
      return (endpoint.equals(theirs) || endpoint.equals(mine))
          && !SafeText.escape(node.name()).equals(name);
    }
  }

  /**
   * The times of the first and the last log line about a conflict, and the longest gap between two
   * lines.
   */
  private record Lines(long first, long last, long pause) {
    Lines then(Lines next) {
      return new Lines(first, next.last, Math.max(pause, next.last - last));
    }

    boolean isPersistent() {
      return last - first >= GRACE_PERIOD.toNanos();
    }

    /**
     * Returns whether the conflict has expired or two expected join attempts have not occurred. The
     * second test waits for the grace period, because the first lines do not reveal the interval.
     */
    boolean isOver(long now) {
      return now - last >= EXPIRY.toNanos()
          || (isPersistent() && now - last >= 2 * pause + DELAY.toNanos());
    }
  }

  /**
   * Creates a detector for a Serf agent that has not responded yet.
   *
   * @param isManaged whether {@code init} or {@code join} has set up the Serf agent
   * @param otherLines receives the agent's other new warnings and errors, on the reader's thread
   */
  public NameConflict(
      Scheduler scheduler, SerfClient client, boolean isManaged, Consumer<String> otherLines) {
    this.scheduler = scheduler;
    this.reader = scheduler.worker(Activity.SERF_LOG);
    this.remedy = remedy(isManaged);
    this.otherLines = otherLines;
    this.client = client;
    this.reachedAt = scheduler.nanoTime();
  }

  /**
   * Returns how to rename a machine, depending on whether {@code init} or {@code join} set it up.
   */
  public static String remedy(boolean isManaged) {
    return isManaged
        ? "run: serf-handler join --name NAME"
        : "set node_name in Serf's configuration, or change the host name";
  }

  @Override
  public void reached() {
    reachedAt = scheduler.nanoTime();
    mayOpen.set(true);
    reader.start(this::read, LOG);
    reader.signal();
  }

  @Override
  public void lost(SerfException cause, boolean wasReachable) {
    if (wasReachable && !isWithin(STARTUP_WINDOW, reachedAt)) {
      reason = "";
    }
  }

  @Override
  public void passed(PassResult result) {
    conflicts
        .keySet()
        .removeIf(one -> result.snapshot().catalog().nodes().stream().anyMatch(one::isEndedBy));
  }

  private boolean isWithin(Duration time, long since) {
    return scheduler.nanoTime() - since < time.toNanos();
  }

  /** Reads the lines that have arrived, and returns the nanoseconds until the next call. */
  private long read() {
    LogStream log = open;
    try {
      // The log stream survives a restart of the Serf agent.
      if (log == null && mayOpen.getAndSet(false)) {
        log = client.monitor(LogLevel.WARN);
        if (!keep(log)) {
          log.close();
        }
        connected();
      }
      if (log == null) {
        return WorkerThread.NEVER;
      }
      if (log.take() instanceof LogLine line) {
        examine(line);
      } else {
        connected();
      }
      return 0;
    } catch (SerfException e) { // The Serf agent has a different key, or this process is stopping.
      boolean unused = keep(null);
      if (log != null) {
        log.close();
      }
      return mayOpen.get() ? RETRY.toNanos() : WorkerThread.NEVER;
    }
  }

  /** Remembers the open stream, and returns false if this detector is closed. */
  private boolean keep(@Nullable LogStream log) {
    open = log;
    return !closed;
  }

  private void connected() {
    self = client.stats().agentName(); // The name may have changed with a restart.
    connectedAt = scheduler.nanoTime();
  }

  private void examine(LogLine line) {
    Matcher conflict = LINE.matcher(line.text());
    if (conflict.find()) {
      String name = SafeText.escape(conflict.group(1));
      String mine = SafeText.escape(conflict.group(2));
      String theirs = SafeText.escape(conflict.group(3));
      if (conflict.group(1).equals(self) && isWithin(STARTUP_WINDOW, reachedAt)) {
        reason =
            "the machine at %s also has the node name %s, so the Serf agent on this machine (%s) exits; if only its address has changed, Serf can rejoin in a minute. Otherwise, to rename this machine, %s"
                .formatted(theirs, name, mine, remedy);
      } else if (!isWithin(REPLAY_WINDOW, connectedAt) && !line.text().contains(DEAD)) {
        add(new Conflict(name, mine, theirs));
      }
    } else if (!isWithin(REPLAY_WINDOW, connectedAt)) {
      otherLines.accept(line.text());
    }
  }

  private void add(Conflict conflict) {
    forgetOld();
    if (conflicts.size() < MAX_NAMES || conflicts.containsKey(conflict)) {
      long now = scheduler.nanoTime();
      conflicts.merge(conflict, new Lines(now, now, 0), Lines::then);
      newLines.fire();
    }
  }

  /**
   * Returns an explanation and a remedy if the local Serf agent exits because of a name conflict;
   * otherwise an empty string.
   */
  public String reason() {
    return reason;
  }

  /** Returns a problem for each persistent name conflict that the local Serf agent has logged. */
  public List<Problem> problems() {
    forgetOld();
    return conflicts.entrySet().stream()
        .filter(one -> one.getValue().isPersistent())
        .map(one -> one.getKey().problem(remedy))
        .toList();
  }

  public Input problemChanges() {
    return newLines;
  }

  private void forgetOld() {
    long now = scheduler.nanoTime();
    conflicts.values().removeIf(lines -> lines.isOver(now));
  }

  /** Stops the thread that reads the log. */
  @Override
  public void close() {
    reader.close();
    closed = true; // First, so that either this method or the reader closes a new stream.
    LogStream log = open;
    if (log != null) {
      log.close();
    }
  }
}
