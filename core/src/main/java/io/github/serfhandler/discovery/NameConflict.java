package io.github.serfhandler.discovery;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.client.LogStream;
import io.github.serfhandler.client.LogStream.LogEvent;
import io.github.serfhandler.client.LogStream.LogLevel;
import io.github.serfhandler.client.LogStream.LogLine;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.util.Addresses;
import java.net.InetAddress;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Finds machines that have the same node name, as after cloning one. Thread-safe.
 *
 * <p>The agents of the cluster vote, and the one that joined last ends some two seconds later; if
 * systemd starts it again, so it does every few seconds. Only the logs of the agents say why: that
 * of the agent itself ({@link #reason}), and that of the members that it has tried to join ({@link
 * #problems}). A conflict is over when the other machine has joined with another name, or when its
 * attempts have stopped.
 */
public final class NameConflict implements SnapshotListener, AutoCloseable {
  private static final Duration NEW = Duration.ofSeconds(10);

  /**
   * How long a machine must claim the name of one that is alive. One that has only got a new
   * address does so until the others notice that its old one is dead.
   */
  private static final Duration PATIENCE = Duration.ofSeconds(20);

  /**
   * How long a conflict lasts at most after its last line; the agent may start every 15 s or so.
   */
  private static final Duration LASTING = Duration.ofMinutes(1);

  /** How much later than expected the next attempt may be. */
  private static final Duration DELAY = Duration.ofSeconds(5);

  /** After a connection the agent repeats its last lines, from any time, within this time. */
  private static final Duration REPETITION = Duration.ofSeconds(1);

  /** Anybody can send names. */
  private static final int MAX_NAMES = 10;

  /** Of {@code memberlist/state.go}; the other agents log it, too. */
  private static final Pattern LINE =
      Pattern.compile("Conflicting address for (.+)\\. Mine: (\\S+) Theirs: (\\S+)");

  private static final String DEAD = "Old state: 2";

  private final SerfClient client;
  private final LongSupplier nanoTime;
  private volatile long reachedAt;
  private volatile String reason = "";

  @GuardedBy("this")
  private @Nullable Thread reader;

  @GuardedBy("this")
  private @Nullable LogStream open;

  @GuardedBy("this")
  private boolean closed;

  @GuardedBy("this")
  private final Map<Conflict, Lines> conflicts = new LinkedHashMap<>();

  /** The machine at the address {@code theirs} claims the name of the one at {@code mine}. */
  private record Conflict(String name, String mine, String theirs) {
    Problem problem() {
      return Problem.critical(ProblemCode.NODE_NAME_CONFLICT, "two machines have the name " + name)
          .because(
              "Serf runs at %s and at %s, where it ends again and again".formatted(mine, theirs))
          .fix(
              "give one of them another name: node_name in the configuration of Serf, or else its host name");
    }

    /** Returns whether this is one of the two machines, with another name. */
    boolean isEndedBy(Node node) {
      InetAddress addr = node.addr();
      if (addr == null || node.status() != MemberStatus.ALIVE) {
        return false;
      }
      // Serf writes no brackets around an IPv6 address here.
      String place = Addresses.text(addr) + ":" + node.member().port();
      return (place.equals(theirs) || place.equals(mine))
          && !SafeText.escape(node.name()).equals(name);
    }
  }

  /** When the first and the last line about a conflict came, and the longest pause between two. */
  private record Lines(long first, long last, long pause) {
    Lines then(Lines next) {
      return new Lines(first, next.last, Math.max(pause, next.last - last));
    }

    boolean isLasting() {
      return last - first >= PATIENCE.toNanos();
    }

    /**
     * Returns whether two attempts are missing; the first lines do not tell how often they come.
     */
    boolean isOver(long now) {
      return now - last >= LASTING.toNanos()
          || (isLasting() && now - last >= 2 * pause + DELAY.toNanos());
    }
  }

  /** Creates one for an agent that has not answered yet. */
  public NameConflict(SerfClient client, LongSupplier nanoTime) {
    this.client = client;
    this.nanoTime = nanoTime;
    this.reachedAt = nanoTime.getAsLong();
  }

  @Override
  public synchronized void reached() {
    reachedAt = nanoTime.getAsLong();
    if (reader == null || !reader.isAlive()) { // The log survives a restart of the agent.
      reader = new Thread(this::read, "serf-log");
      reader.setDaemon(true);
      reader.start();
    }
  }

  @Override
  public void lost(SerfException cause, boolean wasReachable) {
    if (wasReachable && !isWithin(NEW, reachedAt)) {
      reason = "";
    }
  }

  @Override
  public synchronized void passed(PassResult result) {
    conflicts
        .keySet()
        .removeIf(one -> result.snapshot().catalog().nodes().stream().anyMatch(one::isEndedBy));
  }

  private boolean isWithin(Duration time, long since) {
    return nanoTime.getAsLong() - since < time.toNanos();
  }

  private void read() {
    try (LogStream log = client.monitor(LogLevel.ERR)) {
      synchronized (this) {
        if (closed) {
          return;
        }
        open = log;
      }
      String self = client.stats().agentName();
      long connectedAt = nanoTime.getAsLong();
      while (true) {
        LogEvent next = log.take();
        if (!(next instanceof LogLine line)) {
          connectedAt = nanoTime.getAsLong();
          self = client.stats().agentName(); // It may have another one since its restart.
          continue;
        }
        Matcher conflict = LINE.matcher(line.text());
        if (conflict.find()) {
          String name = SafeText.escape(conflict.group(1));
          String mine = SafeText.escape(conflict.group(2));
          String theirs = SafeText.escape(conflict.group(3));
          if (conflict.group(1).equals(self) && isWithin(NEW, reachedAt)) {
            reason =
                "the machine at %s has the node name %s, too, so the Serf agent of this one (%s) ends; give this machine another name: node_name in the configuration of Serf, or else its host name. If it has only got a new address, Serf can join in a minute"
                    .formatted(theirs, name, mine);
          } else if (!isWithin(REPETITION, connectedAt) && !line.text().contains(DEAD)) {
            add(new Conflict(name, mine, theirs));
          }
        }
      }
    } catch (SerfException e) {
      return; // The agent has another key, or this program ends.
    }
  }

  private synchronized void add(Conflict conflict) {
    forgetOld();
    if (conflicts.size() < MAX_NAMES || conflicts.containsKey(conflict)) {
      long now = nanoTime.getAsLong();
      conflicts.merge(conflict, new Lines(now, now, 0), Lines::then);
    }
  }

  /** Returns why the agent does not answer, and how to fix it; empty if it has another reason. */
  public String reason() {
    return reason;
  }

  /** Returns the names that two machines have, as far as the agent of this node has noticed. */
  public synchronized List<Problem> problems() {
    forgetOld();
    return conflicts.entrySet().stream()
        .filter(one -> one.getValue().isLasting())
        .map(one -> one.getKey().problem())
        .toList();
  }

  @GuardedBy("this")
  private void forgetOld() {
    long now = nanoTime.getAsLong();
    conflicts.values().removeIf(lines -> lines.isOver(now));
  }

  /** Ends the reader. */
  @Override
  public void close() {
    LogStream log;
    synchronized (this) {
      closed = true;
      log = open;
    }
    if (log != null) {
      log.close();
    }
  }
}
