package io.github.serfhandler.app.publish;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.ProgressThrottle;
import io.github.serfhandler.app.cli.Rows;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.haproxy.traffic.FailureRate;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.rollout.BatchResponse.Evidence;
import io.github.serfhandler.rollout.CombinedUpdate;
import io.github.serfhandler.rollout.Rollout;
import io.github.serfhandler.rollout.Rollout.Batch;
import io.github.serfhandler.rollout.Rollout.FailedBatch;
import io.github.serfhandler.rollout.RolloutCoordinator;
import io.github.serfhandler.rollout.Verification;
import io.github.serfhandler.util.Names;
import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.TreeSet;

/** Prints the progress of a rolling update. Not thread-safe. */
final class RollingOutput implements RolloutCoordinator.Observer {
  /** Estimated time that a batch needs in addition to the soak time. */
  private static final Duration BATCH_OVERHEAD = Duration.ofSeconds(8);

  private final Invocation invocation;
  private final ProductNodes cluster;
  private final Duration soak;
  private final Optional<Version> before;

  /** Number of batches printed so far. */
  private int printedBatches;

  /** Number of rolled-back nodes printed so far. */
  private int returned;

  private final ProgressThrottle progress = new ProgressThrottle();

  private boolean isAnnounced;
  private boolean hasFailed;

  /**
   * Creates the output for one rolling update.
   *
   * @param soak how long each batch must stay healthy, used for the time estimate
   * @param before the version that the nodes have; empty if they do not have the key
   */
  RollingOutput(
      Invocation invocation, ProductNodes cluster, Duration soak, Optional<Version> before) {
    this.invocation = invocation;
    this.cluster = cluster;
    this.soak = soak;
    this.before = before;
  }

  @Override
  public void unreachable(String reason) {
    showProgress(new Rollout.Wait("waiting for the Serf agent", reason));
  }

  @Override
  public void foreign(String node, Payload answer) {
    cluster.warnIfForeign(node, ProductNodes.firstLine(answer));
  }

  @Override
  public void verificationFailed(List<String> output) {
    output.forEach(line -> invocation.note("verify: " + line));
  }

  /** Prints what has changed since the last step. */
  @Override
  public void changed(RolloutCoordinator lead) {
    Rollout rollout = lead.rollout();
    announce(lead.update(), rollout);
    List<Batch> all = rollout.batches();
    all.subList(Math.min(printedBatches, all.size()), all.size())
        .forEach(batch -> printPassed(lead, batch));
    printedBatches = all.size();
    if (!hasFailed && rollout.failedBatch().isPresent()) {
      hasFailed = true;
      printFailed(lead.update(), rollout.failedBatch().get());
    }
    List<String> back = rollout.returned();
    if (back.size() > returned) {
      printRolledBack(lead.update(), new TreeSet<>(back.subList(returned, back.size())));
      returned = back.size();
    }
    invocation.out().flush();
    rollout.waiting().ifPresent(this::showProgress);
  }

  /** Prints a line on standard error. With JSON output, only a terminal shows the progress. */
  private void showProgress(Rollout.Wait wait) {
    if (invocation.value(Rows.FORMAT)) {
      cluster.showProgress(wait.stage() + ": " + wait.detail());
    } else {
      progress.line(wait, System.nanoTime()).ifPresent(invocation::note);
    }
  }

  private void announce(Update update, Rollout rollout) {
    if (isAnnounced || rollout.planned() == 0 || invocation.value(Rows.FORMAT)) {
      return;
    }
    isAnnounced = true;
    long seconds = soak.plus(BATCH_OVERHEAD).multipliedBy(rollout.planned()).toSeconds();
    invocation.print(
        "%s: accepted by %d nodes; %d batch%s, about %s; press Ctrl-C to roll back"
            .formatted(
                name(update),
                rollout.nodes(),
                rollout.planned(),
                rollout.planned() == 1 ? "" : "es",
                seconds < 90 ? seconds + " s" : Math.round(seconds / 60.0) + " minutes"));
  }

  private void printPassed(RolloutCoordinator lead, Batch batch) {
    FailureRate requests = lead.requests(batch);
    boolean isUsed =
        !Collections.disjoint(batch.nodes(), lead.rollout().nodesWith(Evidence::isUsed));
    long seconds = Duration.ofNanos(batch.took()).toSeconds();
    Collection<String> nodes = new TreeSet<>(batch.nodes());
    if (invocation.value(Rows.FORMAT)) {
      JsonObject.Builder line =
          ResultTable.json(lead.update(), "works")
              .put("turn", batch.number())
              .put("nodes", JsonArray.ofTexts(List.copyOf(nodes)))
              .put("seconds", seconds)
              .put("requests", requests.total())
              .put("failedRequests", requests.failed())
              .put("verified", isUsed);
      print(batch.doubt().isEmpty() ? line : line.put("reason", batch.doubt()));
    } else {
      List<String> idle = lead.idleServices(batch);
      String doubt = batch.doubt().isEmpty() ? "" : "; however, " + batch.doubt();
      printBatch(
          batch.number(),
          nodes,
          "%s after %d s%s%s%s"
              .formatted(
                  isUsed ? passed(lead.verification()) : "stored, with no known reader,",
                  seconds,
                  requests.isEmpty() ? "" : ", " + requests + " failed",
                  idle.isEmpty() ? "" : ", but no requests to " + Names.of(idle),
                  doubt));
    }
  }

  /** Returns what messages call an update. */
  static String name(Update update) {
    return CombinedUpdate.isMultiKey(update.key())
        ? "%s (%d keys) %s"
            .formatted(
                update.key().product(), update.content().orElseThrow().size(), update.version())
        : update.toString();
  }

  private static String passed(Verification verified) {
    return verified.hasExceptions() ? "passed, with accepted effects," : "healthy";
  }

  private void printFailed(Update update, FailedBatch batch) {
    if (invocation.value(Rows.FORMAT)) {
      print(
          ResultTable.json(update, "failed")
              .put("turn", batch.batch())
              .put("nodes", JsonArray.ofTexts(List.of(batch.node())))
              .put("reason", batch.reason()));
    } else {
      printBatch(batch.batch(), List.of(batch.node()), "failed: " + batch.reason());
    }
  }

  private void printBatch(int number, Collection<String> nodes, String result) {
    invocation.print("batch %-3d %-40s %s".formatted(number, String.join(", ", nodes), result));
  }

  private void printRolledBack(Update update, Collection<String> nodes) {
    if (!invocation.value(Rows.FORMAT)) {
      String result =
          before.isPresent() && !before.get().deleted()
              ? "rolled back to version %d".formatted(before.get().number())
              : CombinedUpdate.isMultiKey(update.key())
                  ? "rolled back"
                  : "rolled back and removed the key";
      invocation.print(String.join(", ", nodes) + " " + result);
    }
  }

  void printPublished(Update update, Rollout rollout, Verification verified) {
    int staged = rollout.stagedNodes().size(); // Nodes that failed before their batch do not count.
    FailureRate requests = verified.requests();
    if (invocation.value(Rows.FORMAT)) {
      print(
          ResultTable.json(update, "published")
              .put("nodes", staged)
              .put("requests", requests.total())
              .put("failedRequests", requests.failed())
              .put("verified", verified.used() > 0)
              .put("usedNodes", verified.used())
              .put("checkedNodes", verified.checked())
              .put("warnings", JsonArray.ofTexts(verified.gaps())));
    } else {
      invocation.print(
          "the value was used on %d of %d nodes, and health checks confirmed it on %d%s"
              .formatted(
                  verified.used(),
                  staged,
                  verified.checked(),
                  verified.hasCommand() ? "; the verification command confirmed each batch" : ""));
      if (verified.used() > 0
          && verified.used() == rollout.nodesWith(Evidence::isOnlyRead).size()) {
        invocation.print(
            "only watchers and handlers received the value, which does not show that an application can start with it");
      }
      invocation.print(
          requests.isEmpty()
              ? "the health gate saw no requests through HAProxy"
              : "the health gate saw %d requests through HAProxy, of which %d failed"
                  .formatted(requests.total(), requests.failed()));
      invocation.print(
          verified.used() == 0
              ? "published %s: stored on %d of %d nodes, but unverified"
                  .formatted(name(update), staged, rollout.size())
              : "published %s: %s on %d of %d nodes"
                  .formatted(name(update), passed(verified), staged, rollout.size()));
    }
    verified.gaps().forEach(invocation::warn);
    if (staged < rollout.size()) {
      invocation.warn(
          "%s could not take part, and will get the version without a health gate; see: serf-handler config status"
              .formatted(Names.of(rollout.skippedNodes())));
    }
  }

  /**
   * Prints the final JSON line, if JSON was requested, and returns the error with which the command
   * fails.
   */
  FailedException notPublished(Update update, Rollout rollout) {
    warnIfNotRecovered(rollout);
    String reason = rollout.failure().orElse("");
    if (invocation.value(Rows.FORMAT)) {
      print(ResultTable.json(update, "returned").put("reason", reason));
    }
    return new FailedException(
        "%s was not published: %s"
            .formatted(
                name(update),
                hasFailed
                    ? rollout
                        .failedBatch()
                        .filter(FailedBatch::isFromNode)
                        .map(RollingOutput::failureLocation)
                        .orElse(reason)
                    : reason));
  }

  void warnIfNotRecovered(Rollout rollout) {
    if (!rollout.unrecovered().isEmpty()) {
      invocation.warn(
          "%s did not confirm a recovery from the rollback in time; see: serf-handler status"
              .formatted(Names.of(rollout.unrecovered())));
    }
  }

  private static String failureLocation(FailedBatch batch) {
    return "the update failed on %s; see that node's log, or run: serf-handler history"
        .formatted(batch.node());
  }

  private void print(JsonObject.Builder line) {
    invocation.printData(line.build().compact());
    invocation.out().flush();
  }
}
