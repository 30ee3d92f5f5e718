package io.github.serfhandler.haproxy;

import io.github.serfhandler.haproxy.HaproxySettings.Mode;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The options with which HAProxy gives up on a crashed server or a lost machine (ADR 19).
 * Immutable.
 *
 * <p>Each request opens its own connection, so after the loss it times out before anything is sent,
 * and can go to another server whatever its method. TCP keepalive ends the connections that wait
 * for the lost machine, and a GET is then sent again. Keepalive does not run while data is
 * unacknowledged; {@link LostServers} ends those connections. {@code tcp-ut} cannot, because it
 * also ends an upload to a healthy server that pauses reading.
 *
 * <p>An option in a generated section would override the user's {@code defaults}, so it is omitted
 * if that section covers its subject, or is unknown.
 *
 * @param defaults the result of {@link UserDefaults#read}
 */
record GracefulOptions(Optional<List<String>> defaults) {
  /** Changes nothing that the user may have chosen. */
  static final GracefulOptions UNKNOWN = new GracefulOptions(Optional.empty());

  /** The timeouts in the haproxy.cfg of Debian and Ubuntu, which the user has not chosen. */
  private static final List<String> PACKAGED =
      List.of("timeout connect 5000", "timeout client 50000", "timeout server 50000");

  private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(3);
  private static final Pattern CONNECT = Pattern.compile("timeout connect (\\d{1,9})(ms|s|m|)");

  /** Returns the lines for a backend. */
  String lines(Mode mode) {
    if (defaults.isEmpty()) {
      return "    # No options for lost machines: neither head nor check names a readable file"
          + " with defaults.\n    option redispatch\n";
    }
    // Without the 1, "balance source" tries the same server until the last retry.
    StringBuilder out = new StringBuilder("    option redispatch 1\n");
    if (setsConnectTimeout()) {
      out.append("    timeout connect ").append(CONNECT_TIMEOUT.toSeconds()).append("s\n");
    }
    if (setsKeepalive()) {
      out.append("    option srvtcpka\n    srvtcpka-idle 4s\n");
      out.append("    srvtcpka-intvl 2s\n    srvtcpka-cnt 5\n");
    }
    if (mode == Mode.HTTP && lacks("retry-on .*")) {
      out.append("    retry-on conn-failure empty-response\n");
      out.append("    http-request disable-l7-retry unless METH_GET\n");
    }
    if (mode != Mode.TCP && lacks("http-reuse .*|default-server.* (pool|ssl|proto)\\b.*")) {
      out.append("    default-server pool-max-conn 0\n");
    }
    return out.toString();
  }

  /** Returns whether the user leaves it to serf-handler when a silent server counts as lost. */
  boolean setsKeepalive() {
    return lacks("srvtcpka-.*|no option (srv)?tcpka|default-server.* tcp-ut .*");
  }

  /** Returns whether the user lets HAProxy itself react to failed requests. */
  boolean hasObserve() {
    return !matching("default-server.* observe layer[47].*").isEmpty();
  }

  /** Returns whether the user leaves it to serf-handler how a cold instance gets its traffic. */
  boolean allowsSlowStart() {
    return lacks("default-server.* slowstart .*");
  }

  /** Returns whether {@code health down} is known to last, and to spare running requests. */
  boolean allowsMarkingDown() {
    return lacks("default-server.* (on-marked-down|agent-check|track)\\b.*");
  }

  /** Returns the connect timeout in force, or a minute if the user's value is not understood. */
  Duration connectTimeout() {
    if (setsConnectTimeout()) {
      return CONNECT_TIMEOUT;
    }
    return matching("timeout connect .*").stream()
        .map(CONNECT::matcher)
        .filter(Matcher::matches)
        .map(found -> unit(found.group(2)).multipliedBy(Long.parseLong(found.group(1))))
        .max(Duration::compareTo)
        .orElse(Duration.ofMinutes(1));
  }

  private static Duration unit(String suffix) {
    return switch (suffix) {
      case "m" -> Duration.ofMinutes(1);
      case "s" -> Duration.ofSeconds(1);
      default -> Duration.ofMillis(1);
    };
  }

  private boolean setsConnectTimeout() {
    // With maxconn, requests are queued, and the queue's timeout defaults to the connect timeout.
    return lacks("default-server.* maxconn .*")
        && (lacks("timeout connect .*") || matching("timeout .*").equals(PACKAGED));
  }

  /** Returns whether the defaults are known, and have no such line. */
  boolean lacks(String regex) {
    return defaults.isPresent() && matching(regex).isEmpty();
  }

  List<String> matching(String regex) {
    return defaults.orElse(List.of()).stream()
        .filter(Pattern.compile(regex).asMatchPredicate())
        .toList();
  }
}
