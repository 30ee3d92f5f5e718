package io.github.serfhandler.discovery;

import io.github.serfhandler.catalog.Held;
import io.github.serfhandler.catalog.RetainedInstance;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.TagProblem;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.Member;
import java.lang.System.Logger.Level;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.BiConsumer;

/**
 * The result of one discovery pass, which renders the files from the member list. Immutable.
 *
 * @param snapshot the data from which the files were rendered
 * @param retained the instances that the mass-loss guard began to retain in this pass
 * @param updated the files that were written because their content changed
 * @param failures error messages for files that could not be rendered or written; these files are
 *     unchanged
 * @param withoutInput messages for files that are waiting for their first configuration; these
 *     files are unchanged
 * @param nextChange the time until the guard next releases a retained instance; empty if it retains
 *     none
 */
public record PassResult(
    Snapshot snapshot,
    List<RetainedInstance> retained,
    List<Path> updated,
    List<String> failures,
    List<String> withoutInput,
    Optional<Duration> nextChange) {
  /** The placeholder result before the first pass. */
  public static final PassResult NONE =
      new PassResult(
          Snapshot.of(View.EMPTY), List.of(), List.of(), List.of(), List.of(), Optional.empty());

  /** The warning for a node that neither subscribes to nor observes any product. */
  public static final String NO_PRODUCTS =
      "this node does not subscribe to or observe any product, so the files are "
          + "empty; set the tag products on the local Serf agent, or use --products";

  /**
   * The first remedy to try on a node that considers all other nodes failed, since those are
   * probably healthy.
   */
  public static final String CUT_OFF_REMEDY =
      "check this node's network and its gossip encryption key (if it missed rotate-keys, join again with a new token)";

  private static final int MAX_LISTED = 20;

  public PassResult {
    retained = List.copyOf(retained);
    updated = List.copyOf(updated);
    failures = List.copyOf(failures);
    withoutInput = List.copyOf(withoutInput);
  }

  /** Returns a copy that also includes the updates and failures of other files. */
  public PassResult with(List<Path> otherUpdated, List<String> otherFailures) {
    List<Path> allUpdated = new ArrayList<>(updated);
    allUpdated.addAll(otherUpdated);
    List<String> allFailures = new ArrayList<>(failures);
    allFailures.addAll(otherFailures);
    return new PassResult(snapshot, retained, allUpdated, allFailures, withoutInput, nextChange);
  }

  PassResult withRetained(List<RetainedInstance> others) {
    return new PassResult(snapshot, others, updated, failures, withoutInput, nextChange);
  }

  PassResult withUpdated(List<Path> others) {
    return new PassResult(snapshot, retained, others, failures, withoutInput, nextChange);
  }

  /**
   * Returns whether there are no failures.
   *
   * @deprecated Use {@link #failures}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public boolean complete() {
    return failures.isEmpty();
  }

  /** Returns the name of the local Serf agent. */
  public String agentName() {
    return snapshot.self();
  }

  /** Returns all members that the Serf agent knows, in any state. */
  public List<Member> members() {
    return snapshot.catalog().members();
  }

  /** Returns the service instances that are visible to this node. */
  public View view() {
    return snapshot.view();
  }

  /** Returns a message for each of the first 20 tag problems, followed by a count of any others. */
  public static List<String> messages(List<TagProblem> problems) {
    List<String> lines = new ArrayList<>();
    for (TagProblem problem : problems.subList(0, Math.min(problems.size(), MAX_LISTED))) {
      lines.add(problem.toString());
    }
    int others = problems.size() - MAX_LISTED;
    if (others > 0) {
      lines.add(
          "and " + count(others, "more invalid tag") + "; see: serf-handler nodes --format=json");
    }
    return lines;
  }

  /**
   * Returns the warning about instances retained because this node lost contact with their nodes;
   * empty if there are none.
   */
  public Optional<String> retainedMessage() {
    return message(
        "this node has lost contact with most nodes or with all instances of a "
            + "service, or its Serf agent has just restarted, so the mass-loss guard "
            + "retains the last known instances: ",
        retained.stream().filter(one -> one.cause().isOutOfSight()).toList());
  }

  /**
   * Returns the message about instances retained because their Serf agent is probably restarting;
   * empty if there are none.
   */
  Optional<String> restartMessage() {
    return message(
        "the last instance of a service has left or lost its tags, possibly because "
            + "Serf is restarting, so these instances are retained for a few seconds: ",
        retained.stream().filter(one -> !one.cause().isOutOfSight()).toList());
  }

  /**
   * Describes what the mass-loss guard has done since another pass, for the log and the history.
   */
  public void guardChanges(PassResult before, BiConsumer<Level, String> receiver) {
    retainedMessage().ifPresent(text -> receiver.accept(Level.WARNING, text));
    restartMessage().ifPresent(text -> receiver.accept(Level.INFO, text));
    if (!snapshot.unreachable().isEmpty() && before.snapshot.unreachable().isEmpty()) {
      receiver.accept(
          Level.WARNING, "the mass-loss guard takes unreachable instances out of rotation");
    }
    if (view().retained().isEmpty() && !before.view().retained().isEmpty()) {
      receiver.accept(Level.INFO, "the mass-loss guard no longer retains any instances");
    }
  }

  private static Optional<String> message(String text, List<RetainedInstance> about) {
    if (about.isEmpty()) {
      return Optional.empty();
    }
    int others = about.size() - MAX_LISTED;
    return Optional.of(
        text
            + about.subList(0, Math.min(about.size(), MAX_LISTED))
            + (others > 0 ? " and " + others + " more" : ""));
  }

  /**
   * Returns a log message with the names of the updated files and the numbers of instances,
   * products and members.
   */
  String updatedMessage() {
    List<String> names = new ArrayList<>();
    for (Path file : updated) {
      names.add(String.valueOf(file.getFileName()));
    }
    return "updated "
        + String.join(", ", names)
        + ": "
        + count(view().size(), "instance")
        + " in "
        + count(view().products().size(), "product")
        + ", "
        + count(members().size(), "member");
  }

  private static String count(int number, String thing) {
    return number + " " + thing + (number == 1 ? "" : "s");
  }

  /**
   * @deprecated Use {@link #members}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public int memberCount() {
    return members().size();
  }

  /**
   * @deprecated Use {@link #nextChange}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public Optional<Duration> nextDeadline() {
    return nextChange;
  }

  /**
   * @deprecated Use {@link #retained}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public List<Held> freshHeld() {
    return new View(view().products(), retained).held();
  }
}
