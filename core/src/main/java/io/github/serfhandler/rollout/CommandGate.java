package io.github.serfhandler.rollout;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.exec.CallerEnvironment;
import io.github.serfhandler.exec.Program;
import io.github.serfhandler.exec.ProgramResult;
import io.github.serfhandler.exec.ProgramRunner;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.util.Addresses;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Runs the operator's verification command after each batch of a rolling update. Not thread-safe.
 *
 * <p>The command runs in the background, because nodes roll back if the coordinator's queries stop.
 */
final class CommandGate implements AutoCloseable {
  /** Linux limits an environment variable to 128 KiB. */
  private static final int MAX_KEYS = 1000;

  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.rollout");

  private record Run(int batch, WorkerThread worker, CompletableFuture<ProgramResult> result) {}

  private final Scheduler scheduler;
  private final RolloutCoordinator.Options options;
  private final RolloutCoordinator.Observer observer;
  private volatile @Nullable Run run;

  CommandGate(
      Scheduler scheduler,
      RolloutCoordinator.Options options,
      RolloutCoordinator.Observer observer) {
    this.scheduler = scheduler;
    this.options = options;
    this.observer = observer;
  }

  /**
   * Starts the command once for each batch, and fails the rollout if the command has failed.
   *
   * @param mayStart whether the batch has passed all other gates
   * @return why the batch must wait; empty if the command has succeeded, or there is none
   */
  Optional<String> verify(Update update, Rollout rollout, Catalog members, boolean mayStart) {
    if (options.verify().isEmpty()) {
      return Optional.empty();
    }
    if (mayStart && (run == null || run.batch != rollout.batch())) {
      close();
      Program program =
          Program.of(options.verify(), options.timeout()).with(CallerEnvironment.variables());
      run = start(rollout.batch(), program.with(environment(update, rollout, members)));
    }
    if (run == null || run.batch != rollout.batch() || !run.result.isDone()) {
      return Optional.of("waiting for the verification command");
    }
    ProgramResult result = run.result.join();
    if (!result.succeeded()) {
      // The output may contain secrets, and the reason reaches other nodes.
      observer.verificationFailed(result.output());
      String reason =
          "the verification command "
              + switch (result.end()) {
                case EXITED -> "exited with status " + result.status();
                case TIMED_OUT -> "timed out after %d s".formatted(options.timeout().toSeconds());
                case NOT_STARTED -> "cannot be started: " + result.problem();
              };
      rollout.fail(RolloutFailure.byGate(rollout.latestNodes().get(0), reason));
    }
    return Optional.empty();
  }

  private static Map<String, String> environment(Update update, Rollout rollout, Catalog members) {
    List<String> nodes = rollout.latestNodes();
    List<Update> parts = CombinedUpdate.of(update).updates();
    return Map.of(
        "ROLLOUT_PRODUCT",
        update.key().product(),
        "ROLLOUT_KEYS",
        words(parts.stream().limit(MAX_KEYS).map(part -> part.key().name())),
        "ROLLOUT_VERSION",
        Long.toString(update.version().number()),
        "ROLLOUT_BATCH",
        Integer.toString(rollout.batch()),
        "ROLLOUT_NODES",
        words(nodes.stream()),
        "ROLLOUT_ADDRESSES",
        words(
            nodes.stream()
                .flatMap(node -> members.node(node).stream())
                .flatMap(node -> Stream.ofNullable(node.member().addr()))
                .map(Addresses::text)));
  }

  /** Any member can choose its name, so a name must stay one word without a shell's wildcards. */
  private static String words(Stream<String> names) {
    return names
        .map(name -> name.replaceAll("[^\\p{L}\\p{N}_.:@%+=-]", "_"))
        .collect(Collectors.joining(" "));
  }

  private Run start(int batch, Program command) {
    Run run = new Run(batch, scheduler.worker(Activity.VERIFY), new CompletableFuture<>());
    run.worker.startInterruptible(
        () -> {
          try {
            run.result.complete(new ProgramRunner().run(command, ProgramRunner.NO_INPUT));
          } catch (RuntimeException e) {
            run.result.complete(
                new ProgramResult(
                    ProgramResult.End.NOT_STARTED, -1, Duration.ZERO, List.of(), e.toString()));
          }
          run.worker.close();
          return WorkerThread.NEVER;
        },
        LOG);
    return run;
  }

  /** Terminates the command if it is running. Any thread may call this. */
  @Override
  public void close() {
    Run last = run;
    if (last != null) {
      WorkerThread.closeAll(List.of(last.worker), ProgramRunner.MAX_TERMINATION_TIME);
    }
  }
}
