package io.github.serfhandler.app.agent;

import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.Purges;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.WorkerThread;
import java.time.Duration;

/** Completes pending erasures after each start and reload, and retries those that have failed. */
final class PurgeModule implements AgentModule {
  private static final Duration RETRY_INTERVAL = Duration.ofSeconds(10);

  private final Purges purges;
  private final Input failures;
  private final WorkerThread worker;

  /** Confined to the worker. */
  private boolean isSwept;

  PurgeModule(Scheduler scheduler, LocalReplica replica) {
    this.worker = scheduler.worker(Activity.CONFIG_PURGE);
    purges = replica.purges();
    failures = replica.purgeFailures();
  }

  @Override
  public void register(Registry registry) {
    registry.lifecycle.add(Lifecycle.Part.CONFIG_SYNC, worker::close);
    purges.onFailure(worker::signal);
    registry.report("purges", Duration.ZERO, failures, purges::problems);
    worker.start(this::step, Daemon.LOG);
  }

  private long step() throws InterruptedException {
    purges.retry();
    if (!isSwept) {
      try {
        purges.sweep(/* trims= */ true);
        isSwept = true;
      } catch (StoreException e) { // The unreadable directory is reported for each product.
        Daemon.LOG.log(System.Logger.Level.DEBUG, String.valueOf(e.getMessage()));
      }
    }
    return isSwept && purges.problems().isEmpty() ? WorkerThread.NEVER : RETRY_INTERVAL.toNanos();
  }
}
