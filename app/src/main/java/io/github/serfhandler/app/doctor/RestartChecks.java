package io.github.serfhandler.app.doctor;

import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Finds Serf agent settings that would isolate this node after a restart. They cause no symptoms
 * until then, so no other check finds them. Stateless.
 */
final class RestartChecks {
  /**
   * Matches join addresses such as {@code web1}, {@code 10.0.0.1:7946}, {@code [::1]:7946} and
   * {@code ::1}.
   */
  private static final Pattern ADDRESS =
      Pattern.compile("(?:\\[(?<v6>.+)]|(?<name>[^:]+))(?::(?<port>\\d+))?|(?<bare>.+)");

  private RestartChecks() {}

  /** Checks the Serf agent's startup settings, if this user may read them. */
  static void run(SerfClient client, int rpcPort, AgentChecks.Report report, Findings found) {
    String node = report.stats().agentName();
    Optional<SerfSettings> settings = SerfSettings.ofNode(node, rpcPort);
    if (settings.isEmpty()) {
      return;
    }
    settings.get().last("encrypt_key").ifPresent(key -> key(key, client, found));
    report.self().ifPresent(self -> join(settings.get(), self, found));
  }

  /**
   * Checks that the configured gossip key is still in use. {@code serf keys} changes the running
   * Serf agents but not their files.
   */
  private static void key(SerfSettings.Entry key, SerfClient client, Findings found) {
    try {
      if (!client.listKeys().keys().containsKey(key.text())) {
        found.fail(
            "gossip",
            "the cluster's gossip key differs from encrypt_key in %s: this node will be isolated when the Serf agent restarts"
                .formatted(key.origin()),
            "set encrypt_key to the cluster's current key, which is the one that was last rotated in");
      }
    } catch (SerfException e) {
      return; // Some nodes did not respond.
    }
  }

  /**
   * Warns if a join address is this node's own. Serf then joins itself, treats that as a success,
   * and does not retry the other addresses.
   */
  static void join(SerfSettings settings, Member self, Findings found) {
    Stream.of("retry_join", "start_join")
        .flatMap(settings::all)
        .filter(entry -> isOwn(entry.text(), self))
        .findFirst()
        .ifPresent(entry ->
            found.warn(
                "join",
                "%s in %s contains this machine's own address (%s): if Serf starts before the network is up, it joins only itself and stays isolated"
                    .formatted(entry.name(), entry.origin(), entry.text()),
                "remove this address from the list; the Serf agent does not need a restart"));
  }

  private static boolean isOwn(String text, Member self) {
    Matcher address = ADDRESS.matcher(text);
    InetAddress own = self.addr();
    if (!address.matches() || own == null) {
      return false;
    }
    String port = address.group("port");
    String host =
        Stream.of("v6", "name", "bare")
            .map(address::group)
            .filter(part -> part != null)
            .findFirst()
            .orElse("");
    try {
      InetAddress there = InetAddress.getByName(host);
      // Debian's /etc/hosts maps the machine's own name to 127.0.1.1.
      return (there.equals(own) || (there.isLoopbackAddress() && !own.isLoopbackAddress()))
          && (port == null || port.equals(String.valueOf(self.port())));
    } catch (UnknownHostException e) {
      return false;
    }
  }
}
