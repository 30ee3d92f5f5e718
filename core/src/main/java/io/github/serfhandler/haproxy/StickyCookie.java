package io.github.serfhandler.haproxy;

import io.github.serfhandler.haproxy.HaproxySettings.Mode;
import java.util.List;

/**
 * Makes a {@code cookie} line in the user's {@code defaults} work for generated servers.
 *
 * <p>Such a line normally needs a cookie value on each server. A server's name cannot be that
 * value, because an instance takes a different spare server on each load balancer, and is renamed
 * at the next reload. The generated section therefore repeats the line with {@code dynamic}, so
 * that HAProxy derives the value from the instance's address and port.
 */
final class StickyCookie {
  /** Matches a line with which HAProxy sets the cookie, instead of only reading it. */
  private static final String WRITING = "cookie(?=.* (insert|prefix|rewrite)( |$)) [ -~]+";

  private StickyCookie() {}

  /** Returns the lines for a backend, which are empty if the user has not asked for a cookie. */
  static String lines(GracefulOptions defaults, Mode mode) {
    List<String> cookies = defaults.matching(WRITING);
    if (mode == Mode.TCP || cookies.isEmpty()) {
      return "";
    }
    String cookie = cookies.get(cookies.size() - 1);
    boolean isDynamic = cookie.matches("cookie \\S+.* dynamic( .*)?");
    // All load balancers must derive the same values.
    return (isDynamic ? "" : "    " + cookie + " dynamic\n")
        + (defaults.lacks("dynamic-cookie-key .*") ? "    dynamic-cookie-key serf-handler\n" : "");
  }
}
