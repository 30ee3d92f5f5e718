package io.github.serfhandler.app.diagnostics;

import io.github.serfhandler.cluster.status.ClusterProblems;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Trigger;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.Names;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Finds attempts to join that failed because of different gossip encryption keys, in the log of a
 * Serf agent that has no other members. Thread-safe.
 *
 * <p>After {@code init} on a reinstalled member, the node knows nobody that {@code status} could
 * probe, and looks like a healthy new cluster. Only the attempts of its former cluster to reconnect
 * reveal the mistake. UDP packets are ignored, because their senders can be forged.
 */
public final class RejectedJoins {
  /** A cluster tries to reconnect at random times, on average every 30 s. */
  static final Duration EXPIRY = Duration.ofMinutes(5);

  private static final int MAX_ADDRESSES = 10;
  private static final String ERROR = "No installed keys could decrypt the message";

  /**
   * An incoming connection ({@code memberlist/net.go}), or an outgoing one ({@code memberlist.go}).
   * The errors begin in lower case in Serf 0.11.
   */
  private static final Pattern LINE =
      Pattern.compile(
          "failed to receive: " + ERROR + " from=(\\S+)|Failed to join (\\S+): " + ERROR,
          Pattern.CASE_INSENSITIVE);

  private final Trigger attempts = new Trigger();
  private final BooleanSupplier knowsNobody;
  private final LongSupplier nanoTime;

  private final Map<String, Long> lastAttempts = new ConcurrentSkipListMap<>();

  /**
   * Creates a detector that reports only while this node neither has nor remembers other members.
   */
  public RejectedJoins(BooleanSupplier knowsNobody, LongSupplier nanoTime) {
    this.knowsNobody = knowsNobody;
    this.nanoTime = nanoTime;
  }

  /** Processes a new line of the Serf agent's log. */
  public void logged(String line) {
    Matcher found = LINE.matcher(line);
    if (!found.find() || lastAttempts.size() >= MAX_ADDRESSES) {
      return;
    }
    String endpoint = found.group(found.start(1) < 0 ? 2 : 1);
    InetAddress ip =
        Addresses.parse(endpoint.replaceFirst("^(?:\\[(.+)]|([\\d.]+)):\\d+$", "$1$2"));
    // After a key rotation, the daemon itself pings the agent with the old key.
    if (ip != null && !isLocal(ip)) {
      lastAttempts.put(Addresses.text(ip), nanoTime.getAsLong());
      attempts.fire();
    }
  }

  private static boolean isLocal(InetAddress ip) {
    try {
      return ip.isLoopbackAddress() || NetworkInterface.getByInetAddress(ip) != null;
    } catch (SocketException e) {
      return true; // Report nothing without evidence.
    }
  }

  /** Returns a warning if there have been recent attempts. */
  public List<Problem> problems() {
    long now = nanoTime.getAsLong();
    lastAttempts
        .values()
        .removeIf(time -> now - time >= EXPIRY.toNanos() || !knowsNobody.getAsBoolean());
    List<String> addresses = List.copyOf(lastAttempts.keySet());
    return addresses.isEmpty()
        ? List.of()
        : List.of(
            Problem.warning(
                    ProblemCode.NODE_ISOLATED,
                    "this node is alone, and an attempt to join has failed")
                .because(
                    "the gossip encryption keys differ between this node and "
                        + Names.of(addresses))
                .fix(ClusterProblems.KEY_REMEDY));
  }

  public Input problemChanges() {
    return attempts;
  }
}
