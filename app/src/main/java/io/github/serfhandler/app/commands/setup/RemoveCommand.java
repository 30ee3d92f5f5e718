package io.github.serfhandler.app.commands.setup;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.diagnostics.ClusterReport;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.membership.NodeRemovals;
import io.github.serfhandler.util.advice.NameSuggestions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** {@code remove}: makes all nodes forget a node that is no longer running. Stateless. */
public final class RemoveCommand {
  /** The time for each daemon to see the node as left, and to release its retained instances. */
  private static final Duration SETTLE_TIME = Duration.ofSeconds(3);

  private RemoveCommand() {}

  public static Command command() {
    return new Command("remove", "makes the cluster forget a failed node", RemoveCommand::run)
        .arguments("NODE")
        .settings("rpc conf_dir");
  }

  private static int run(Invocation invocation) throws InterruptedException {
    String name = invocation.arguments().get(0);
    try (SerfClient client = Factories.client(invocation.settings())) {
      List<String> known =
          new ArrayList<>(ClusterReport.knownNodes(invocation.settings()).nodes().keySet());
      client.members().forEach(member -> known.add(member.name()));
      if (isListedAsGone(client, name)) {
        client.forceLeave(name, /* prune= */ false);
      }
      // Announce an unknown name too, because other nodes may remember what this one does not.
      NodeRemovals.announce(client, name);
      if (!known.contains(name)) {
        throw new FailedException(
            "this node does not know a node named %s, but asked the other nodes to forget it%s"
                .formatted(SafeText.quote(name), NameSuggestions.hint(name, known)));
      }
      Thread.sleep(SETTLE_TIME.toMillis());
      if (isListedAsGone(client, name)) {
        client.forceLeave(name, /* prune= */ true);
      }
    }
    invocation.print("removed " + name);
    invocation.out().flush();
    invocation.note(
        "The machine still has the cluster's keys, and can rejoin if it starts again. To prevent that, run: serf-handler rotate-keys");
    return ExitStatus.DONE;
  }

  /** Returns whether Serf lists a node as failed or left, and fails if the node is running. */
  private static boolean isListedAsGone(SerfClient client, String name) {
    Optional<MemberStatus> status =
        client.members().stream()
            .filter(one -> one.name().equals(name))
            .map(Member::status)
            .findAny();
    if (status.isPresent()
        && status.get() != MemberStatus.FAILED
        && status.get() != MemberStatus.LEFT) {
      throw new FailedException(
          "cannot remove %s: it is %s; if it has just failed, wait a few seconds, and otherwise run on that machine: serf-handler leave --yes"
              .formatted(name, status.get().word()));
    }
    return status.isPresent();
  }
}
