package io.github.serfhandler.files.managed;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.exec.LastFailure;
import io.github.serfhandler.files.LiveUpdate;
import io.github.serfhandler.files.LiveUpdate.LiveUpdateException;
import io.github.serfhandler.files.LiveUpdate.NoSocketException;
import io.github.serfhandler.files.LiveUpdate.NotRunningException;
import io.github.serfhandler.files.Unreached;
import io.github.serfhandler.files.managed.GroupStatus.Contact;
import io.github.serfhandler.problem.OutOfMemory;
import io.github.serfhandler.schedule.RetrySchedule;
import io.github.serfhandler.schedule.WorkerThread;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a running program in sync with the cluster through a {@link LiveUpdate}, so that it need
 * not reload each time its file changes. Confined to the thread of the file's group, except for
 * {@link #follow}.
 *
 * <p>The program is updated before and after its file is written, and keeps tracking the cluster
 * even while the file cannot be updated. A reload is requested if a live update is not sufficient,
 * or if the program does not respond after its file has changed. The group's thread may be waiting
 * for the disk or for a command, so another one applies each snapshot first, as far as that needs
 * no file.
 */
final class LiveProgram {
  private static final Duration MAX_RETRY = Duration.ofSeconds(30);

  /**
   * The retry delay for a stopped program. It is short because such a program is usually restarted
   * soon, and a refused connection is cheap.
   */
  private static final Duration STOPPED_RETRY = Duration.ofSeconds(1);

  /**
   * The number of ineffective reloads after which a slow start is ruled out and a warning is
   * logged.
   */
  private static final int MAX_INEFFECTIVE_RELOADS = 3;

  private final String file;
  private final LiveUpdate update;
  private final @Nullable GroupCommand reload;
  private final Runnable mark;
  private final FileGroup.Context context;
  private final WorkerThread worker;
  private final RetrySchedule schedule = new RetrySchedule(Duration.ZERO, Duration.ZERO, MAX_RETRY);
  private final LastFailure problem;
  private volatile @Nullable Snapshot sent;

  /** The snapshot of the last {@link #follow}, and confined to its thread. */
  private @Nullable Snapshot followed;

  private boolean fileReplaced;
  private Contact contact = Contact.POSSIBLE;
  private boolean needsReload;

  /** The number of successful reloads since the program began to need one. */
  private int reloads;

  private final AtomicLong updates = new AtomicLong();
  private List<Unreached> unreached = List.of();

  /**
   * Creates an updater for the program that reads a file.
   *
   * @param file the file's name, for messages
   * @param reload the command that makes the program reload the file; null if there is none
   * @param mark persists that a reload is pending
   */
  LiveProgram(
      String file,
      LiveUpdate update,
      @Nullable GroupCommand reload,
      Runnable mark,
      FileGroup.Context context,
      WorkerThread worker) {
    this.file = file;
    this.update = update;
    this.reload = reload;
    this.mark = mark;
    this.context = context;
    this.worker = worker;
    this.problem = context.problem();
  }

  private long now() {
    return context.now();
  }

  /** Records that the file has new content, which the program has not read yet. */
  void fileReplaced() {
    fileReplaced = true;
  }

  /**
   * Applies a snapshot to the running program if the snapshot is new, the file was replaced, or a
   * retry is due.
   *
   * @param isFileOutdated whether the file does not reflect the snapshot because it cannot be
   *     updated at the moment
   */
  void applySnapshot(Snapshot snapshot, boolean isFileOutdated) throws InterruptedException {
    if (!schedule.poll(now()) && !fileReplaced && snapshot.equals(sent)) {
      return;
    }
    sent = snapshot;
    boolean wasStopped = contact != Contact.POSSIBLE;
    contact = Contact.POSSIBLE;
    LiveUpdate.Result result;
    try {
      result = worker.interruptibly(() -> update.update(snapshot));
    } catch (LiveUpdateException e) {
      if (e instanceof NotRunningException) {
        contact = Contact.STOPPED;
      } else if (e instanceof NoSocketException) {
        contact = Contact.NO_SOCKET;
      }
      reportUnreachable(String.valueOf(e.getMessage()));
      return;
      // A bug or a failure to create a thread must not stop the other files.
    } catch (RuntimeException | Error e) {
      OutOfMemory.record(e);
      reportUnreachable("internal error while updating the program that reads " + file + ": " + e);
      return;
    }
    schedule.succeeded();
    if (wasStopped && reload != null && reload.hasFailed()) {
      // The reload failed because the program was stopped, and its next retry may be far away.
      reload.request(Set.of());
    }
    updateUnreached(result.unreached());
    result.again().ifPresent(again -> schedule.schedule(now(), again));
    report(result.done());
    boolean reloadNeeded = result.needsReload() && !isFileOutdated;
    reloads = reloadNeeded && !fileReplaced ? reloads : 0;
    if (reloadNeeded && reload == null) {
      problem.report(
          Level.ERROR,
          file + " needs a reload but has no reload command; set reload for this file");
    } else if (reloads >= MAX_INEFFECTIVE_RELOADS) {
      // The reload command exits before the program has read the file, so it cannot report that
      // this failed.
      problem.report(
          Level.WARNING,
          file
              + " was reloaded without effect: the program still uses the old version; see "
              + "its log for the cause, such as a port that is already in use: journalctl -u "
              + "haproxy");
    } else {
      if (problem.clear()) {
        context.log().accept(Level.INFO, "the program that reads " + file + " is up to date again");
      }
    }
    if (reload != null) {
      reloadIfNeeded(reload, reloadNeeded);
    }
    fileReplaced = false;
  }

  private void report(String done) {
    if (!done.isEmpty()) {
      updates.incrementAndGet();
      context.log().accept(Level.INFO, file + ": " + done);
    }
  }

  /**
   * Applies the part of a snapshot that needs no file, and returns whether the group has yet to
   * catch up with it. One thread besides the group's may call this.
   */
  boolean follow(Snapshot latest) throws InterruptedException {
    // Before the first update, the program may be running a file that is not from serf-handler.
    if (sent != null && !(latest.equals(sent) && latest.equals(followed))) {
      followed = latest;
      try {
        report(update.updateInMemory(latest));
      } catch (LiveUpdateException e) {
        // The group gets the same error and reports it.
      }
    }
    return sent != null && !latest.equals(sent);
  }

  private void updateUnreached(List<Unreached> found) {
    List<String> known =
        unreached.stream().flatMap(Unreached::rejection).map(one -> one.text()).toList();
    found.stream()
        .flatMap(Unreached::rejection)
        .filter(one -> !known.contains(one.text()))
        .forEach(one -> context.log().accept(Level.WARNING, one.toString()));
    unreached = found;
  }

  private void reloadIfNeeded(GroupCommand command, boolean needed) {
    if (needed && fileReplaced) {
      command.request(Set.of());
    } else if (needed && !command.isScheduled()) {
      mark.run();
      if (needsReload) {
        command.requestAgain();
      } else {
        command.request(Set.of());
      }
    } else if (!needed && needsReload) {
      command.resetBackoff();
    }
    needsReload = needed;
  }

  private void reportUnreachable(String reason) {
    schedule.failed(now());
    if (contact != Contact.POSSIBLE) {
      schedule.schedule(now(), STOPPED_RETRY);
    }
    unreached = List.of(); // Reachability is unknown while the program does not respond.
    if (fileReplaced && reload != null) {
      // This is not a failure yet, because the reload is also how the program is first started.
      context.log().accept(Level.INFO, reason + "; reloading instead");
      reload.request(Set.of());
      // A one-shot run does not warn, because the program reads its file when it starts.
    } else if (!context.once()) {
      problem.report(Level.WARNING, reason);
    }
    fileReplaced = false;
  }

  /**
   * Records a successful reload and schedules another live update. Returns false if the last live
   * update required a reload, whose effect still has to be verified.
   */
  boolean reloaded() {
    reloads++;
    schedule.schedule(now(), Duration.ofSeconds(1));
    return !needsReload;
  }

  /** Returns whether the last live update attempt used this snapshot. */
  boolean hasApplied(Snapshot snapshot) {
    return snapshot.equals(sent);
  }

  /** Returns whether the program was stopped at the last update. */
  boolean isStopped() {
    return contact == Contact.STOPPED;
  }

  /** Returns the state of the program's socket at the last update. */
  Contact contact() {
    return contact;
  }

  /** Returns the tracker of live update failures. */
  LastFailure problem() {
    return problem;
  }

  /** Returns the instances that the program cannot reach. */
  List<Unreached> unreached() {
    return unreached;
  }

  /** Returns the number of live updates that changed something. */
  long updates() {
    return updates.get();
  }

  /** Returns the nanoseconds until the next {@link #applySnapshot}. */
  long remaining(long now) {
    return schedule.remaining(now);
  }
}
