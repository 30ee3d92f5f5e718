package io.github.serfhandler.app.commands.setup;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.membership.MemberRemoval;
import io.github.serfhandler.app.publish.LastCopies;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.NaturalOrder;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.cluster.Absences;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.SerfOnlyNodes;
import io.github.serfhandler.membership.JoinToken;
import io.github.serfhandler.membership.MembershipReport;
import io.github.serfhandler.membership.NodeRemovals;
import io.github.serfhandler.util.ConnectProbe;
import io.github.serfhandler.util.Names;
import io.github.serfhandler.util.advice.NameSuggestions;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/**
 * {@code remove}: makes all nodes forget nodes that are no longer running. It chooses and checks
 * the nodes, and {@link MemberRemoval} removes them. Confined to one thread.
 */
public final class RemoveCommand {
  private static final Setting<Boolean> FAILED =
      Setting.ofSwitch("--failed", "remove all failed nodes");
  private static final Setting<Boolean> FORCE =
      Setting.ofSwitch("--force", "remove the nodes even if they may only be cut off");

  private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(1);

  private final Invocation invocation;
  private final SerfClient client;
  private final MemberRemoval removal;
  private final List<Member> members;
  private final KnownNodes known;

  private RemoveCommand(Invocation invocation, SerfClient client) {
    this.invocation = invocation;
    this.client = client;
    this.members = client.members();
    KnownNodes saved = new AgentClient(invocation.settings()).knownNodes();
    Catalog catalog = Catalog.of(members);
    long now = System.currentTimeMillis();
    this.known = saved.next(client.stats().agentName(), catalog, /* mayHaveRestarted= */ true, now);
    this.removal = new MemberRemoval(invocation, client, SerfOnlyNodes.of(catalog, saved, now));
  }

  public static Command command() {
    return new Command("remove", "makes the cluster forget failed nodes", RemoveCommand::run)
        .arguments("[NODE] ...")
        .options(FAILED, FORCE, SetupOptions.DRY_RUN)
        .settings("rpc conf_dir");
  }

  private static int run(Invocation invocation) throws InterruptedException {
    if (invocation.arguments().isEmpty() != invocation.value(FAILED)) {
      throw new UsageException("give either the names of the nodes or --failed");
    }
    if (invocation.arguments().stream().anyMatch(name -> name.contains(JoinToken.PREFIX))) {
      throw new UsageException(
          "a join token is not a node name; to revoke all tokens, run: serf-handler rotate-keys");
    }
    try (SerfClient client = Factories.client(invocation.settings())) {
      InviteCommand.requireNoClone(invocation.settings(), client);
      new RemoveCommand(invocation, client).run();
    }
    return ExitStatus.DONE;
  }

  private void run() throws InterruptedException {
    boolean isAll = invocation.value(FAILED);
    Set<String> names = isAll ? failed() : named();
    if (names.isEmpty()) {
      invocation.print("no node has failed");
      return;
    }
    if (isAll || names.size() > 1 || invocation.value(SetupOptions.DRY_RUN)) {
      names.forEach(this::show);
    }
    Optional<String> isolation = invocation.value(FORCE) ? Optional.empty() : isolation(names);
    if (isolation.isPresent() && (isAll || names.size() > 1)) {
      throw new FailedException(
          "cannot remove the nodes, because this node may be the isolated one: %s; check the network, and if the machines are really gone, add --force"
              .formatted(isolation.get()));
    }
    // Released versions remove a single node in any case, and scripts may rely on that.
    isolation.ifPresent(evidence ->
        invocation.warn(
            "this node may be the isolated one: %s; if the other side removes this node too, reconnect them with: serf-handler join ADDRESS"
                .formatted(evidence)));
    warnOfLastCopies(names);
    if (invocation.value(SetupOptions.DRY_RUN)) {
      invocation.print("This was a dry run; no node was removed.");
      return;
    }
    Set<String> removed = new HashSet<>();
    while (!names.isEmpty()) {
      removal.remove(names);
      removed.addAll(names);
      // A response has room for only some of the nodes that this node does not know itself.
      names = isAll ? reported() : new TreeSet<>();
      names.removeAll(removed);
      names.forEach(this::show);
    }
    invocation.progress(
        "removed " + (removed.size() == 1 ? removed.iterator().next() : removed.size() + " nodes"));
    invocation.note(
        "A removed machine still has the cluster's keys, and can rejoin if it starts again. To prevent that, run: serf-handler rotate-keys");
  }

  private void warnOfLastCopies(Set<String> names) {
    LastCopies.warnBeforeRemoval(
        invocation, client, members.stream().filter(one -> names.contains(one.name())).toList());
  }

  /** Returns the nodes that have failed for this or any other node. */
  private Set<String> failed() {
    Set<String> names = reported();
    names.addAll(MembershipReport.absent(known, /* withEphemeral= */ true).keySet());
    members.stream()
        .filter(one -> one.status() == MemberStatus.FAILED)
        .forEach(one -> names.add(one.name()));
    return names;
  }

  /** Returns the absent nodes that the daemons name, except for those that are running here. */
  private Set<String> reported() {
    Set<String> names = new TreeSet<>(NaturalOrder.INSTANCE);
    removal.reports("").values().forEach(report -> names.addAll(report.absent()));
    client.members().stream()
        .filter(MemberRemoval::isRunning)
        .forEach(one -> names.remove(one.name()));
    return names;
  }

  /** Returns the arguments, and fails for a node that is running or that nobody knows. */
  private Set<String> named() {
    Set<String> names = new LinkedHashSet<>(invocation.arguments());
    MemberRemoval.requireNotRunning(names, members);
    List<String> all = new ArrayList<>(known.nodes().keySet());
    members.forEach(member -> all.add(member.name()));
    for (String name : names) {
      if (!all.contains(name) && !mayBeKnown(name)) {
        boolean announces = names.size() == 1 && !invocation.value(SetupOptions.DRY_RUN);
        if (announces) {
          NodeRemovals.announce(client, name); // A node that has not responded may remember it.
        }
        throw new FailedException(
            "this node does not know a node named %s, %s%s"
                .formatted(
                    SafeText.quote(name),
                    announces ? "but asked the other nodes to forget it" : "so nothing was removed",
                    NameSuggestions.hint(name, all)));
      }
    }
    return names;
  }

  private boolean mayBeKnown(String name) {
    Collection<MembershipReport> reports = removal.reports(name).values();
    if (reports.stream().anyMatch(one -> one.absent().contains(name))) {
      return true;
    }
    boolean hasUnnamed = reports.stream().anyMatch(MembershipReport::hasMore);
    if (hasUnnamed) {
      invocation.warn(
          "cannot tell whether a node named %s exists, because some nodes do not name all the nodes that they remember; check the spelling"
              .formatted(SafeText.quote(name)));
    }
    return hasUnnamed;
  }

  private void show(String name) {
    KnownNodes.Known one = known.nodes().get(name);
    String address = one == null ? "" : " at " + one.address();
    String failure =
        one == null || one.failedAt() == 0
            ? ""
            : ", failed since " + Instant.ofEpochSecond(one.failedAt() / 1000);
    invocation.progress("to remove: " + SafeText.escape(name) + address + failure);
  }

  /** Returns why the nodes may be the healthy side of a network partition, if they may. */
  private Optional<String> isolation(Set<String> names) {
    Absences absences = new Absences(known);
    // As for all probes, only daemons count, because any Serf agent can join for a moment.
    List<String> lost = absences.outOfContact().stream().filter(known::hasHandler).toList();
    int group = absences.largestGroup(lost.stream().filter(names::contains).toList(), lost);
    Map<String, InetSocketAddress> running = new HashMap<>(known.addressesToReconnect());
    running.keySet().retainAll(names);
    running.keySet().removeAll(ConnectProbe.failures(running, PROBE_TIMEOUT).keySet());
    if (absences.alive() == 1 && !Collections.disjoint(names, absences.outOfContact())) {
      return Optional.of("it sees no other node");
    } else if (group >= absences.alive()) {
      return Optional.of(
          "%d nodes failed together, and only %d are alive".formatted(group, absences.alive()));
    }
    return running.isEmpty()
        ? Optional.empty()
        : Optional.of("Serf is still running at the address of " + Names.of(running.keySet()));
  }
}
