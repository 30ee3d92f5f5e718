package io.github.serfhandler.app.membership;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.ProgressThrottle;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfCommandException;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.cluster.ProgressWait;
import io.github.serfhandler.cluster.SerfReader;
import io.github.serfhandler.membership.MembershipReport;
import io.github.serfhandler.membership.NodeRemovals;
import io.github.serfhandler.schedule.Backoff;
import io.github.serfhandler.util.Names;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;

/**
 * Removes nodes from all Serf agents and daemons. Confined to one thread.
 *
 * <p>The nodes are first marked as left, which a running node refutes. Only when the daemons have
 * forgotten them are they deleted from Serf's lists, which cannot be undone.
 */
public final class MemberRemoval {
  /** The time for each daemon to see a node as left, and to release its retained instances. */
  private static final Duration SETTLE_TIME = Duration.ofSeconds(3);

  /** How long to wait if no further node forgets a removed one. */
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  /**
   * Serf responds to a removal once it has gossiped it, or after 5 s. This many connections
   * therefore remove at least 25 members per second.
   */
  private static final int CONNECTIONS = 128;

  /** Users can select messages by this name, so it does not follow the package. */
  private static final String LOGGER = "io.github.serfhandler.app.commands.setup.MemberRemoval";

  private final Invocation invocation;
  private final SerfClient client;
  private final Set<String> serfOnly;
  private final ProgressWait wait;

  public MemberRemoval(Invocation invocation, SerfClient client, Set<String> serfOnly) {
    this.invocation = invocation;
    this.client = client;
    this.serfOnly = serfOnly;
    this.wait = ProgressThrottle.start(invocation, Optional.empty());
  }

  /** Asks all daemons for one absent node, or for all if the name is empty. */
  public Map<String, MembershipReport> reports(String node) {
    return MembershipReport.collect(wait.reader(SerfReader.of(client)), serfOnly, node, "");
  }

  public void remove(Set<String> names) throws InterruptedException {
    requireNotRunning(names, client.members());
    // Serf passes this on to the agents that list a node, even if the local one does not.
    forceLeave(names, /* prune= */ false);
    NodeRemovals.announce(client, names);
    Thread.sleep(SETTLE_TIME.toMillis());
    Set<String> repeated = new HashSet<>();
    wait.restart();
    wait.poll(new Backoff(SETTLE_TIME, SETTLE_TIME), () -> areForgotten(names, repeated));
    List<Member> members = client.members();
    requireNotRunning(names, members);
    forceLeave(
        members.stream().map(Member::name).filter(names::contains).toList(), /* prune= */ true);
  }

  private void forceLeave(Collection<String> names, boolean prune) throws InterruptedException {
    Queue<String> remaining = new ConcurrentLinkedQueue<>(names);
    AtomicReference<SerfException> failure = new AtomicReference<>();
    List<Thread> threads = new ArrayList<>();
    while (threads.size() < Math.min(CONNECTIONS, names.size())) {
      Thread thread =
          new Thread(() -> {
            try (SerfClient own = Factories.client(invocation.settings())) {
              for (String name = remaining.poll(); name != null; name = remaining.poll()) {
                forceLeave(own, name, prune);
              }
            } catch (SerfException e) {
              failure.set(e);
            }
          });
      thread.setDaemon(true);
      thread.start();
      threads.add(thread);
    }
    for (Thread thread : threads) {
      thread.join();
    }
    SerfException last = failure.get();
    if (last != null) {
      throw last;
    }
  }

  private static void forceLeave(SerfClient client, String name, boolean prune) {
    try {
      client.forceLeave(name, prune);
    } catch (SerfCommandException e) {
      // Serf's only error here is a slow broadcast. It has applied the removal, and keeps sending.
      System.getLogger(LOGGER)
          .log(System.Logger.Level.DEBUG, "the removal is not gossiped yet: " + e.getMessage());
    }
  }

  /** Returns whether no daemon remembers the nodes, and fails at the timeout. */
  private boolean areForgotten(Set<String> names, Set<String> repeated) {
    Set<String> nodes = new TreeSet<>();
    Set<String> remembered = new TreeSet<>();
    reportsAbout(names, this::reports)
        .forEach((node, report) -> {
          List<String> found = report.absent().stream().filter(names::contains).toList();
          if (!found.isEmpty()) {
            nodes.add(node);
            remembered.addAll(found);
          }
        });
    if (nodes.isEmpty()) {
      return true;
    }
    // Earlier releases need an event for each node.
    remembered.stream()
        .filter(name -> names.size() > 1 && repeated.add(name))
        .forEach(name -> NodeRemovals.announce(client, name));
    wait.done(repeated.size() - nodes.size());
    if (wait.isOver(TIMEOUT)) {
      throw new FailedException(
          "cannot remove %s from %s; run this command again, on %s"
              .formatted(Names.of(remembered), Names.of(nodes), nodes.iterator().next()));
    }
    wait.show("waiting for %s to forget %s".formatted(Names.of(nodes), Names.of(remembered)));
    return false;
  }

  /**
   * Returns reports that name one of the nodes if any daemon remembers one. If other absent nodes
   * fill a response, it asks for each node that may have been cut off.
   */
  static Map<String, MembershipReport> reportsAbout(
      Set<String> names, Function<String, Map<String, MembershipReport>> ask) {
    if (names.size() == 1) {
      return ask.apply(names.iterator().next());
    }
    Map<String, MembershipReport> all = ask.apply("");
    Map<String, MembershipReport> last = all;
    for (String name : names) {
      if (last.values().stream().anyMatch(one -> !Collections.disjoint(names, one.absent()))) {
        break;
      }
      if (all.values().stream().anyMatch(one -> one.mayOmit(name))) {
        last = ask.apply(name);
      }
    }
    return last;
  }

  public static boolean isRunning(Member member) {
    return member.status() != MemberStatus.FAILED && member.status() != MemberStatus.LEFT;
  }

  public static void requireNotRunning(Set<String> names, List<Member> members) {
    for (Member member : members) {
      if (names.contains(member.name()) && isRunning(member)) {
        throw new FailedException(
            "cannot remove %s: it is %s; if it has just failed, wait a few seconds, and otherwise run on that machine: serf-handler leave --yes"
                .formatted(member.name(), member.status().word()));
      }
    }
  }
}
