package io.github.serfhandler.app.setup;

import io.github.serfhandler.app.setup.SystemFile.Access;
import io.github.serfhandler.membership.JoinToken;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * A join that {@code join --retry} has stored: the token, and a systemd unit that repeats the
 * command until it succeeds. Any successful {@code init}, {@code join} or {@code leave} deletes
 * both. Immutable.
 */
public record PendingJoin(Machine machine) {
  /** The stored token. A command that reads this file is the unit's. */
  public static final String TOKEN = "/etc/serf-handler/pending-join.token";

  private static final String UNIT = "serf-handler-join";
  private static final String UNIT_FILE = "/etc/systemd/system/" + UNIT + ".service";

  /** Why the last attempt has failed. The unit creates the directory. */
  private static final String REASON = "/run/" + UNIT + "/reason";

  private static final String TEXT =
      """
      %s
      [Unit]
      Description=Pending join of this machine to its cluster
      After=network.target
      StartLimitIntervalSec=0

      [Service]
      Type=exec
      ExecStart=serf-handler join --retry --token-file=%s%s
      RuntimeDirectory=%s
      RuntimeDirectoryPreserve=yes
      # The command itself waits for a member. It exits for other causes, such as a blocked port.
      Restart=on-failure
      RestartSec=30
      # 2: the token has expired. 143: stopped by SIGTERM.
      RestartPreventExitStatus=2
      SuccessExitStatus=143

      [Install]
      WantedBy=multi-user.target
      """;

  /** Stores a join, and starts its unit. */
  public void store(Transaction transaction, JoinToken token, List<String> options)
      throws IOException, InterruptedException {
    String words =
        options.stream()
            .map(option -> " \"" + option.replace("%", "%%") + '"')
            .collect(Collectors.joining());
    boolean isChanged = transaction.write(new SystemFile(TOKEN, token.text() + "\n", Access.ROOT));
    isChanged |=
        transaction.write(
            SystemFile.of(UNIT_FILE, TEXT.formatted(NodeFiles.MARK, TOKEN, words, UNIT)));
    transaction.enable(UNIT);
    transaction.start(UNIT, isChanged);
  }

  /**
   * Deletes the stored join, if there is one.
   *
   * @param isOwn whether this process is the unit's, which must not stop itself
   */
  public void delete(Transaction transaction, boolean isOwn)
      throws IOException, InterruptedException {
    if (Files.exists(machine.path(UNIT_FILE))) {
      if (!isOwn) {
        transaction.stop(UNIT);
      }
      transaction.disable(UNIT);
    }
    transaction.delete(TOKEN);
    transaction.delete(UNIT_FILE);
  }

  /** Saves why an attempt of the unit has failed, and returns whether the reason is new. */
  public boolean saveReason(String reason) throws IOException {
    boolean isNew = !machine.read(REASON).equals(Optional.of(reason));
    if (isNew) {
      Files.writeString(machine.path(REASON), reason);
    }
    return isNew;
  }

  /** Returns what the stored join is waiting for; empty if there is none. */
  public Optional<Problem> problem() {
    if (!Files.exists(machine.path(TOKEN))) {
      return Optional.empty();
    }
    String reason;
    try {
      reason = machine.read(REASON).orElse("no member has responded yet");
    } catch (IOException e) {
      reason = "see: journalctl -u " + UNIT;
    }
    return Optional.of(
        Problem.critical(ProblemCode.NODE_ISOLATED, "this machine is waiting to join its cluster")
            .because(reason)
            .fix("it retries until the token expires; to cancel, run: serf-handler leave --yes"));
  }
}
