package io.github.serfhandler.app.commands;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.StandardStreams;
import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.publish.ProductNodes;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.text.NodeReasons;
import io.github.serfhandler.catalog.NaturalOrder;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.run.Child;
import io.github.serfhandler.run.JobLock;
import io.github.serfhandler.util.Names;
import io.github.serfhandler.util.Sha256;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.Consumer;

/**
 * {@code once}: runs a job on only one node although all nodes of a product start it. Stateless.
 *
 * <p>Each node hashes the job name with the name of each alive node, and the highest hash wins
 * (rendezvous hashing). Nodes with the same member list therefore agree without messages or clocks,
 * jobs are spread across the nodes, and a job moves only when its node leaves or a new node wins.
 */
final class OnceCommand {
  private static final Setting<Boolean> DRY_RUN =
      Setting.ofSwitch("--dry-run", "print which node would run the job, without running it");
  private static final Setting<Boolean> ALONE =
      Setting.ofSwitch("--alone", "run the job even if this node cannot reach any other node");

  private OnceCommand() {}

  static Command command() {
    return new Command("once", "runs a job on only one of the nodes of a product", OnceCommand::run)
        .arguments("PRODUCT/JOB -- PROGRAM [ARGUMENT ...]")
        .options(DRY_RUN, ALONE, RunCommand.KILL_TIMEOUT)
        .settings("rpc conf_dir");
  }

  private static int run(Invocation invocation) throws IOException, InterruptedException {
    List<Key> names = RunCommand.names(invocation, "JOB", Key::parse);
    if (names.size() > 1) {
      throw new UsageException("write one PRODUCT/JOB before --");
    }
    // Check the program first, so that a node that lacks it reports this before the job moves
    // there.
    return RunCommand.withChild(
        invocation,
        child -> {
          child.command().check();
          Optional<String> node = nodeIfChosen(invocation, names.get(0));
          return node.isPresent()
              ? runExclusively(invocation, names.get(0), node.get(), child)
              : ExitStatus.DONE;
        });
  }

  /**
   * Runs the job unless its previous run is still alive. A locking error never prevents the job
   * from running.
   */
  private static int runExclusively(Invocation invocation, Key job, String node, Child child)
      throws IOException, InterruptedException {
    Path directory = Path.of(System.getProperty("java.io.tmpdir"));
    Consumer<IOException> warn =
        e ->
            invocation.warn(
                "cannot record the run of %s in %s: %s; runs may overlap. Make that directory writable"
                    .formatted(job, directory, e));
    JobLock lock;
    try {
      lock = JobLock.acquire(directory, job + "\n" + node);
    } catch (IOException e) {
      warn.accept(e);
      return child.run(Map.of(), pid -> {});
    }
    try (lock) {
      OptionalLong previous = lock.running();
      if (previous.isPresent()) {
        throw new FailedException(
            "%s was not started: its previous run is still running on this node as process %d; wait for it, or stop that process"
                .formatted(job, previous.getAsLong()));
      }
      return child.run(
          Map.of(),
          pid -> {
            try {
              lock.started(pid);
            } catch (IOException e) {
              warn.accept(e);
            }
          });
    }
  }

  /** Returns this node's name and Serf port if it is chosen to run the job. */
  private static Optional<String> nodeIfChosen(Invocation invocation, Key job) {
    try (SerfClient client = Factories.client(invocation.settings())) {
      ProductNodes cluster = new ProductNodes(client, invocation);
      SortedSet<String> nodes = cluster.of(job.product());
      boolean isDry = invocation.value(DRY_RUN);
      if (isDry ? nodes.isEmpty() : !nodes.contains(cluster.self())) {
        throw new FailedException(
            "%s does not run here: %s is not an alive node with %s in its products tag; see: serf-handler nodes"
                .formatted(job, cluster.self(), job.product()));
      }
      if (cluster.alive().size() == 1 && !invocation.value(ALONE)) {
        requireNotPartitioned(invocation, job, cluster.self(), client.members());
      }
      String chosen = Collections.max(nodes, Comparator.comparing(node -> rank(job, node)));
      if (isDry) {
        invocation.print(
            "%s would run on %s (candidates: %s)".formatted(job, chosen, NodeReasons.names(nodes)));
        warnOfUnavailableNodes(invocation, cluster.ask(job, nodes, Duration.ZERO));
      } else if (!chosen.equals(cluster.self()) && StandardStreams.errIsTerminal()) {
        // Only on a terminal, because cron would mail the note.
        invocation.note(job + " runs on " + chosen);
      }
      if (isDry || !chosen.equals(cluster.self())) {
        return Optional.empty();
      }
      // Add the port: Serf agents of two clusters on one machine have the same name by default.
      return Optional.of(
          chosen
              + client.members().stream()
                  .filter(member -> member.name().equals(chosen))
                  .map(member -> ":" + member.port())
                  .findFirst()
                  .orElse(""));
    }
  }

  private static String rank(Key job, String node) {
    return HexFormat.of().formatHex(Sha256.of((job + "\n" + node).getBytes(UTF_8)));
  }

  /**
   * Fails if this node has lost contact with all others, since a network partition is more likely
   * than the failure of all of them.
   */
  private static void requireNotPartitioned(
      Invocation invocation, Key job, String self, List<Member> members) {
    SortedSet<String> lost = new TreeSet<>(NaturalOrder.INSTANCE);
    KnownNodes known = new AgentClient(invocation.settings()).knownNodes();
    // Use the saved node list, because a restarted Serf agent knows no other members.
    if (known.self().equals(self) || members.size() == 1) {
      known
          .nodes()
          .forEach((name, node) -> {
            if (node.status() == MemberStatus.ALIVE || node.status() == MemberStatus.FAILED) {
              lost.add(name);
            }
          });
    }
    for (Member member : members) {
      boolean unused =
          member.status() == MemberStatus.FAILED
              ? lost.add(member.name())
              : lost.remove(member.name());
    }
    if (!lost.isEmpty()) {
      throw new FailedException(
          "%s does not run here: this node cannot reach any other node, and %s may run it; see: serf-handler status. To run it anyway, add --alone"
              .formatted(job, Names.of(lost)));
    }
    invocation.warn(
        "this node knows no other nodes, so it runs %s; join the cluster, or add --alone if this is the only node"
            .formatted(job));
  }

  private static void warnOfUnavailableNodes(Invocation invocation, ProductNodes.Answers answers) {
    SortedSet<String> nodes = answers.earlier();
    nodes.addAll(answers.silent());
    if (!nodes.isEmpty()) {
      invocation.warn(
          "a job assigned to one of these nodes may not run, because serf-handler there is an older version or does not respond: "
              + NodeReasons.names(nodes));
    }
  }
}
