package io.github.serfhandler.haproxy;

import io.github.serfhandler.files.LiveUpdate.LiveUpdateException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * An HAProxy process that only finishes its connections after a reload. Thread-safe.
 *
 * <p>Such a process runs no checks, and rejects all commands for its servers with "Proxy is
 * disabled", so its sessions are listed and ended one by one. A client that was idle during the
 * reload can begin a session at any time.
 */
final class OldProcess {
  private static final Pattern SESSION =
      Pattern.compile("(?m)^(0x\\p{XDigit}+): .*? be=(\\S+) srv=(\\S+)");

  /** Keeps a line of commands within HAProxy's buffer. */
  private static final int SESSIONS_PER_LINE = 100;

  /** Sends commands, which may be separated by semicolons, to one process. */
  interface Channel {
    String send(String commands) throws LiveUpdateException, InterruptedException;

    default void close() {}
  }

  final Channel channel;

  /** The servers by {@link RunningServer#path}, which no longer change; null until needed. */
  private volatile @Nullable Map<String, RunningServer> servers;

  OldProcess(Channel channel) {
    this.channel = channel;
  }

  /** Returns the IDs of the sessions at some servers. */
  Map<RunningServer, List<String>> sessions(Predicate<RunningServer> isWanted)
      throws LiveUpdateException, InterruptedException {
    Map<String, RunningServer> byPath = servers;
    if (byPath == null) {
      byPath = new HashMap<>();
      for (RunningServer server : RuntimeResponses.servers(channel.send("show servers state"))) {
        if (!server.isSpare()) {
          byPath.put(server.path(), server.inOldProcess());
        }
      }
      servers = byPath;
    }
    Map<RunningServer, List<String>> sessions = new HashMap<>();
    Set<RunningServer> wanted =
        byPath.values().stream().filter(isWanted).collect(Collectors.toSet());
    if (wanted.isEmpty()) {
      return sessions;
    }
    Matcher session = SESSION.matcher(channel.send("show sess"));
    while (session.find()) {
      RunningServer server = byPath.get(session.group(2) + "/" + session.group(3));
      if (server != null && wanted.contains(server)) {
        sessions.computeIfAbsent(server, any -> new ArrayList<>()).add(session.group(1));
      }
    }
    return sessions;
  }

  /** Ends sessions. Some may have ended already, so only the next reading shows the result. */
  void end(List<String> sessions) throws LiveUpdateException, InterruptedException {
    for (int i = 0; i < sessions.size(); i += SESSIONS_PER_LINE) {
      List<String> some = sessions.subList(i, Math.min(sessions.size(), i + SESSIONS_PER_LINE));
      String unused = channel.send("shutdown session " + String.join(";shutdown session ", some));
    }
  }
}
