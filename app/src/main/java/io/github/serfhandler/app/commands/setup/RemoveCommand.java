package io.github.serfhandler.app.commands.setup;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.commands.config.ProgressThrottle;
import io.github.serfhandler.app.diagnostics.ClusterReport;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.ProgressWait;
import io.github.serfhandler.cluster.SerfOnlyNodes;
import io.github.serfhandler.cluster.SerfReader;
import io.github.serfhandler.membership.MembershipReport;
import io.github.serfhandler.membership.NodeRemovals;
import io.github.serfhandler.util.Names;
import io.github.serfhandler.util.advice.NameSuggestions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;

/** {@code remove}: makes all nodes forget a node that is no longer running. Stateless. */
public final class RemoveCommand {
  /** The time for each daemon to see the node as left, and to release its retained instances. */
  private static final Duration SETTLE_TIME = Duration.ofSeconds(3);

  /** How long to wait if no further node forgets the removed one. */
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  private RemoveCommand() {}

  public static Command command() {
    return new Command("remove", "makes the cluster forget a failed node", RemoveCommand::run)
        .arguments("NODE")
        .settings("rpc conf_dir");
  }

  private static int run(Invocation invocation) throws InterruptedException {
    String name = invocation.arguments().get(0);
    try (SerfClient client = Factories.client(invocation.settings())) {
      InviteCommand.requireNoClone(invocation.settings(), client);
      KnownNodes saved = ClusterReport.knownNodes(invocation.settings());
      List<Member> members = client.members();
      List<String> known = new ArrayList<>(saved.nodes().keySet());
      members.forEach(member -> known.add(member.name()));
      ProgressWait wait = new ProgressWait(Optional.empty(), ProgressThrottle.display(invocation));
      Set<String> serfOnly =
          SerfOnlyNodes.of(Catalog.of(members), saved, System.currentTimeMillis());
      Supplier<Map<String, MembershipReport>> reports =
          () -> MembershipReport.collect(wait.reader(SerfReader.of(client)), serfOnly, name, "");
      boolean isKnown =
          known.contains(name) || mayBeKnown(name, reports.get().values(), invocation);
      // Serf passes this on to the agents that list the node, even if the local one does not.
      if (isListedAsGone(client, name) || isKnown) {
        client.forceLeave(name, /* prune= */ false);
      }
      // Announce an unknown name too, because a node that has not responded may remember it.
      NodeRemovals.announce(client, name);
      if (!isKnown) {
        throw new FailedException(
            "this node does not know a node named %s, but asked the other nodes to forget it%s"
                .formatted(SafeText.quote(name), NameSuggestions.hint(name, known)));
      }
      Thread.sleep(SETTLE_TIME.toMillis());
      awaitForgotten(name, reports, wait);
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

  private static boolean mayBeKnown(
      String name, Collection<MembershipReport> reports, Invocation invocation) {
    if (reports.stream().anyMatch(one -> one.absent().contains(name))) {
      return true;
    }
    boolean hasUnnamed = reports.stream().anyMatch(MembershipReport::hasMore);
    if (hasUnnamed) {
      invocation.warn(
          "cannot tell whether a node named %s exists, because earlier releases do not name all the nodes that they remember; check the spelling"
              .formatted(SafeText.quote(name)));
    }
    return hasUnnamed;
  }

  private static void awaitForgotten(
      String name, Supplier<Map<String, MembershipReport>> reports, ProgressWait wait)
      throws InterruptedException {
    wait.restart();
    while (true) {
      List<String> remaining =
          reports.get().entrySet().stream()
              .filter(one -> one.getValue().absent().contains(name))
              .map(Map.Entry::getKey)
              .toList();
      if (remaining.isEmpty()) {
        return;
      }
      wait.done(-remaining.size());
      if (wait.isOver(TIMEOUT)) {
        throw new FailedException(
            "cannot remove %s from %s; run this command again, on %s"
                .formatted(name, Names.of(remaining), remaining.get(0)));
      }
      wait.show("waiting for %s to forget %s".formatted(Names.of(remaining), name));
      wait.pause(SETTLE_TIME);
    }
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
