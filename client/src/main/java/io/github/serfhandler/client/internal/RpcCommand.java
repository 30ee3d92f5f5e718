package io.github.serfhandler.client.internal;

import io.github.serfhandler.client.SerfClientOptions;
import java.time.Duration;

/**
 * The commands of Serf's RPC protocol ({@code cmd/serf/command/agent/ipc.go}, Serf 0.9.4). Each has
 * a minimum timeout and says whether it can be retried after an unknown outcome.
 */
public enum RpcCommand {
  HANDSHAKE("handshake", true, 0),
  AUTH("auth", true, 0),
  EVENT("event", false, 0),
  // Waits for the broadcast for up to 5 s (BroadcastTimeout, serf/config.go).
  FORCE_LEAVE("force-leave", false, 10),
  // 10 s for each address (TCPTimeout, memberlist/config.go).
  JOIN("join", true, 15),
  MEMBERS("members", true, 0),
  MEMBERS_FILTERED("members-filtered", true, 0),
  STREAM("stream", true, 0),
  MONITOR("monitor", true, 0),
  STOP("stop", true, 0),
  // Two broadcasts of up to 5 s, then LeavePropagateDelay (serf/serf.go, Leave).
  LEAVE("leave", false, 20),
  // Key commands run as Serf queries: 3.2 s for up to 9 nodes, 12.8 s for up to 9,999
  // (serf/query.go).
  INSTALL_KEY("install-key", true, 30),
  USE_KEY("use-key", true, 30),
  REMOVE_KEY("remove-key", true, 30),
  LIST_KEYS("list-keys", true, 30),
  // Waits for the broadcast for up to 5 s, like force-leave.
  TAGS("tags", true, 10),
  QUERY("query", false, 0),
  RESPOND("respond", false, 0),
  STATS("stats", true, 0),
  GET_COORDINATE("get-coordinate", true, 0);

  private final String word;
  private final boolean repeatable;
  private final Duration minTimeout;

  RpcCommand(String word, boolean repeatable, int minSeconds) {
    this.word = word;
    this.repeatable = repeatable;
    this.minTimeout = Duration.ofSeconds(minSeconds);
  }

  /** Returns the command's name on the wire. */
  public String word() {
    return word;
  }

  boolean repeatable() {
    return repeatable;
  }

  /** Returns whether an error reply has the same body as a successful one. */
  boolean errorHasBody() {
    return switch (this) {
      case JOIN, INSTALL_KEY, USE_KEY, REMOVE_KEY, LIST_KEYS -> true;
      default -> false;
    };
  }

  /** Returns the deadline of a command that starts now. */
  public Deadline deadline(SerfClientOptions options) {
    return deadline(options, 1);
  }

  /**
   * Returns the deadline of a command for which the Serf agent repeats its work {@code times}
   * times, such as a join with several addresses.
   */
  public Deadline deadline(SerfClientOptions options, int times) {
    Duration least = minTimeout.multipliedBy(times);
    Duration timeout = options.commandTimeout();
    return Deadline.in(timeout.compareTo(least) < 0 ? least : timeout);
  }
}
