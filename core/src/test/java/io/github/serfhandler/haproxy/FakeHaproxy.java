package io.github.serfhandler.haproxy;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Simulates the effect of commands on HAProxy's servers. Confined to one thread. */
final class FakeHaproxy {
  private static final int MAINT = 1;
  private static final int DRAIN = 8;

  private final Map<String, RunningServer> servers = new LinkedHashMap<>();

  void put(RunningServer server) {
    servers.put(server.path(), server);
  }

  List<RunningServer> servers() {
    return new ArrayList<>(servers.values());
  }

  /** Returns the servers that are in rotation. */
  List<RunningServer> inUse() {
    List<RunningServer> used = new ArrayList<>();
    for (RunningServer server : servers.values()) {
      if (!server.isMaint() && !server.isDrain() && server.weight() > 0) {
        used.add(server);
      }
    }
    return used;
  }

  void take(String line) {
    List.of(line.split("; ", -1)).forEach(this::run);
  }

  private void run(String command) {
    String[] words = command.split(" ", -1);
    RunningServer s = servers.get(words[2]);
    if (s == null) {
      throw new AssertionError(command);
    }
    int bits = s.admin() & ~(MAINT | DRAIN);
    String value = words[words.length - 1];
    RunningServer now =
        switch (command.replace(s.path() + " ", "").replaceFirst("( addr| weight) .*", "$1")) {
          case "set server addr" -> {
            if (!s.isMaint()) {
              throw new AssertionError("the address of a server in use: " + command);
            }
            yield new RunningServer(
                s.backend(),
                s.name(),
                words[4],
                Integer.parseInt(value),
                s.admin(),
                s.weight(),
                s.check(),
                s.stopped());
          }
          case "set server weight" ->
              with(s, s.admin(), Integer.parseInt(value), s.check(), s.stopped());
          case "set server health up" -> with(s, s.admin(), s.weight(), s.check(), s.isMaint());
          case "set server health down" -> with(s, s.admin(), s.weight(), s.check(), true);
          case "set server state ready" ->
              with(s, bits, s.weight(), s.check(), s.stopped() && !s.isMaint());
          case "set server state drain" ->
              with(s, bits | DRAIN, s.weight(), s.check(), s.stopped() && !s.isMaint());
          case "set server state maint" -> with(s, s.admin() | MAINT, s.weight(), s.check(), true);
          default ->
              command.startsWith("enable")
                  ? with(s, s.admin(), s.weight(), s.check() | 4, s.stopped())
                  : with(s, s.admin(), s.weight(), s.check() & ~4, s.stopped());
        };
    put(now);
  }

  private static RunningServer with(
      RunningServer s, int admin, int weight, int check, boolean stopped) {
    return new RunningServer(
        s.backend(), s.name(), s.addr(), s.port(), admin, weight, check, stopped);
  }
}
