package io.github.serfhandler.app.doctor;

import io.github.serfhandler.discovery.NameConflict;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Explains from the output of a Serf agent why its last start failed. Serf has no other way to
 * report that, so this class matches the messages of {@code agent/command.go}. Stateless.
 *
 * <p>Many errors begin with a capital letter in Serf 0.9.4, but not in Serf 0.11.
 */
final class SerfLog {
  static final String RESTART = ", then run: systemctl restart serf";
  static final String FREE_PORT =
      "stop the program that uses the port (ss -lntup shows it)" + RESTART;

  /** Precedes the steps of a start, and the error that ends it. */
  private static final String MARK = "==> ";

  private static final int MAX_LINES = 3;
  private static final int MAX_LENGTH = 400;
  private static final Pattern STARTING =
      Pattern.compile("==> (Starting|Using|Warning|Deprecation)");
  private static final Pattern ERROR =
      Pattern.compile(
          "==> (Error|Failed to (setup|start|get|find)|[Ii]nvalid|Interface|Unknown|\\d+ error)");
  private static final Pattern ADDRESS = Pattern.compile("listen \\w+ (\\S+): bind: cannot assign");
  private static final Pattern PORT =
      Pattern.compile("listen (\\w+) (\\S+): bind: address already in use");
  private static final Pattern INTERFACE =
      Pattern.compile("network interface|[Ii]nterface '|[Nn]o private IP");

  /** The keyring is the only file whose absence Serf reports without naming its purpose. */
  private static final Pattern KEYRING =
      Pattern.compile("agent: (stat |Keyring|Failed to [a-z ]+ keyring)");

  /** Matches quoted configuration values, command lines, and anything that looks like a key. */
  private static final Pattern SECRET =
      Pattern.compile("(?<=value: |[Ss]cript:? ).*|[\\w+/]{22,}=+|[A-Za-z0-9+/]{32,}");

  private SerfLog() {}

  /**
   * Returns the cause and its remedy; empty if the last start has logged no fatal error.
   *
   * @param isManaged whether {@code init} or {@code join} has set up the agent
   */
  static Optional<Problem> failure(List<String> log, boolean isManaged) {
    List<String> lines = log.stream().filter(line -> !STARTING.matcher(line).lookingAt()).toList();
    int last = lines.size() - 1;
    while (last > 0 && !lines.get(last).startsWith(MARK)) {
      last--;
    }
    List<String> end = lines.subList(Math.max(0, last), lines.size());
    if (end.stream().anyMatch(line -> line.contains("minority in name conflict resolution"))) {
      return Optional.of(
          problem(
              "another machine has the same node name",
              "to rename this machine, " + NameConflict.remedy(isManaged)));
    }
    if (end.isEmpty() || !ERROR.matcher(end.get(0)).lookingAt()) {
      return Optional.empty();
    }
    return Optional.of(
        explain(
            excerpt(
                end.stream()
                    .filter(line -> line.matches("(==>|\\s*\\*) .*"))
                    .limit(MAX_LINES)
                    .toList()),
            isManaged));
  }

  /**
   * Returns whether a signal has ended the agent. Unless it leaves, it then exits with status 1.
   */
  static boolean wasStopped(List<String> log) {
    return log.stream()
        .filter(line -> line.startsWith(MARK))
        .reduce("", (one, next) -> next)
        .contains("Caught signal");
  }

  private static Problem explain(String error, boolean isManaged) {
    String chooseAddress =
        isManaged
            ? "restore the address, or choose another one: serf-handler join --advertise ADDRESS"
            : "restore the address, or correct it in Serf's configuration (bind, interface or rpc_addr)"
                + RESTART;
    Matcher address = ADDRESS.matcher(error);
    Matcher port = PORT.matcher(error);
    if (address.find()) {
      return problem(
          "it is configured to listen on %s, but this machine does not have that address"
              .formatted(address.group(1)),
          chooseAddress);
    } else if (port.find()) {
      return problem(
          "another program uses the port %s/%s".formatted(port.group(2), port.group(1)), FREE_PORT);
    } else if (INTERFACE.matcher(error).find()) {
      return problem(
          "its network interface is missing or has no usable address: " + error, chooseAddress);
    } else if (KEYRING.matcher(error).find()) {
      return keyring(error, isManaged);
    } else if (error.toLowerCase(Locale.ROOT).contains("failed to join")) {
      return problem(
          "it cannot join the cluster: " + error,
          (error.contains("crypt")
                  ? "the gossip encryption keys differ; copy the cluster's key to this node"
                  : "use retry_join instead of start_join in Serf's configuration")
              + RESTART);
    }
    return problem(
        error,
        "correct Serf's configuration"
            + RESTART
            + (isManaged
                ? "; to recreate the files that init or join wrote, run: serf-handler join TOKEN"
                : ""));
  }

  static Problem keyring(String detail, boolean isManaged) {
    return problem(
        "its keyring file is missing or damaged: " + detail,
        isManaged
            ? "run serf-handler invite on another node, and the command that it prints on this one; if there is no other node, run serf-handler leave --yes, and init again"
            : "copy the file from another node" + RESTART);
  }

  static Problem problem(String reason, String remedy) {
    return Problem.critical(ProblemCode.SERF_UNAVAILABLE, "the Serf agent cannot start")
        .because(reason)
        .fix(remedy);
  }

  /**
   * Returns the last lines as one. It omits debug lines, which contain payloads, and masks secrets.
   */
  static String excerpt(List<String> log) {
    List<String> lines =
        log.stream()
            .filter(line -> !line.isBlank() && !line.contains("[DEBUG]"))
            .map(line -> SECRET.matcher(line.replace(MARK, "").strip()).replaceAll("(hidden)"))
            .toList();
    String text =
        String.join(" ", lines.subList(Math.max(0, lines.size() - MAX_LINES), lines.size()));
    return text.substring(0, Math.min(text.length(), MAX_LENGTH));
  }
}
