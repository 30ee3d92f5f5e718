package io.github.serfhandler.files.managed;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.exec.LastFailure;
import io.github.serfhandler.files.LiveUpdate;
import io.github.serfhandler.files.LiveUpdate.LiveUpdateException;
import io.github.serfhandler.files.LiveUpdate.NoSocketException;
import io.github.serfhandler.files.LiveUpdate.NotRunningException;
import io.github.serfhandler.files.Unreached;
import io.github.serfhandler.files.managed.GroupStatus.Contact;
import io.github.serfhandler.util.RetrySchedule;
import io.github.serfhandler.util.WorkerThread;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The running program that reads a file and follows the cluster by a {@link LiveUpdate}, so that it
 * need not reload for each change. Confined to the thread of the file's group.
 *
 * <p>It is updated before and after its file, and follows the cluster also while the file cannot.
 * If an update is not enough, or the program does not answer after a change of the file, it
 * reloads.
 */
final class LiveProgram {
  private static final Duration MAX_RETRY = Duration.ofSeconds(30);

  /** A program that does not run is soon started again, and a refused connection costs nothing. */
  private static final Duration STOPPED_RETRY = Duration.ofSeconds(1);

  /** After so many reloads without effect, the program has not just been slow to start. */
  private static final int VAIN_RELOADS = 3;

  private final String file;
  private final LiveUpdate update;
  private final @Nullable GroupCommand reload;
  private final Runnable mark;
  private final FileGroup.Context context;
  private final WorkerThread worker;
  private final RetrySchedule schedule = new RetrySchedule(Duration.ZERO, Duration.ZERO, MAX_RETRY);
  private final LastFailure problem;
  private @Nullable Snapshot sent;
  private boolean fileReplaced;
  private Contact contact = Contact.POSSIBLE;
  private boolean needsReload;

  /** How many reloads have succeeded since the program needs one. */
  private int reloads;

  private long updates;
  private List<Unreached> unreached = List.of();

  /**
   * Creates one for the program that reads a file.
   *
   * @param file its name, for messages
   * @param reload the command that makes it read the file again; null for none
   * @param mark remembers that the reload is pending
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

  /** The file has a new content, which the program has not read. */
  void fileReplaced() {
    fileReplaced = true;
  }

  /**
   * Makes the program follow a snapshot, if that is due.
   *
   * @param isFileOutdated whether the file does not show it, because it cannot be made now
   */
  void follow(Snapshot snapshot, boolean isFileOutdated) throws InterruptedException {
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
    } catch (RuntimeException | Error e) { // A bug, or no thread: the others go on.
      reportUnreachable("internal error while updating the program of " + file + ": " + e);
      return;
    }
    schedule.succeeded();
    if (wasStopped && reload != null && reload.hasFailed()) {
      reload.request(Set.of()); // It had nothing to reload, and its next attempt may be far away.
    }
    tell(result.unreached());
    result.again().ifPresent(again -> schedule.schedule(now(), again));
    if (!result.done().isEmpty()) {
      updates++;
      context.log().accept(Level.INFO, file + ": " + result.done());
    }
    boolean reloadNeeded = result.needsReload() && !isFileOutdated;
    reloads = reloadNeeded && !fileReplaced ? reloads : 0;
    if (reloadNeeded && reload == null) {
      problem.report(Level.ERROR, file + " needs a reload, and none is set; set one");
    } else if (reloads >= VAIN_RELOADS) {
      // Its command ends before the program has read the file, and cannot know whether that fails.
      problem.report(
          Level.WARNING,
          file
              + " is reloaded without effect: the program still has the old one; its log says why, for"
              + " example a port in use: journalctl -u haproxy");
    } else {
      if (problem.solve()) {
        context.log().accept(Level.INFO, "the program of " + file + " is up to date again");
      }
    }
    if (reload != null) {
      reloadIfNeeded(reload, reloadNeeded);
    }
    fileReplaced = false;
  }

  private void tell(List<Unreached> found) {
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
      command.satisfied();
    }
    needsReload = needed;
  }

  private void reportUnreachable(String reason) {
    schedule.failed(now());
    if (contact != Contact.POSSIBLE) {
      schedule.schedule(now(), STOPPED_RETRY);
    }
    unreached = List.of(); // Nobody knows.
    if (fileReplaced && reload != null) {
      // No failure yet: this is how the program is started for the first time.
      context.log().accept(Level.INFO, reason + "; reloading instead");
      reload.request(Set.of());
    } else if (!context.once()) { // Otherwise the program reads its file when it starts.
      problem.report(Level.WARNING, reason);
    }
    fileReplaced = false;
  }

  /** The program has read the file again. Returns whether that was enough. */
  boolean reloaded() {
    reloads++;
    schedule.schedule(now(), Duration.ofSeconds(1));
    return !needsReload;
  }

  /** Returns whether it has received this snapshot. */
  boolean follows(Snapshot snapshot) {
    return snapshot.equals(sent);
  }

  /** Returns whether it did not run at the last update. */
  boolean isStopped() {
    return contact == Contact.STOPPED;
  }

  /** Returns what the last update found at its socket. */
  Contact contact() {
    return contact;
  }

  /** Returns why it cannot be updated; empty if it can. */
  LastFailure problem() {
    return problem;
  }

  /** Returns what it does not reach. */
  List<Unreached> unreached() {
    return unreached;
  }

  /** Returns how many updates have changed it. */
  long updates() {
    return updates;
  }

  /** Returns the nanoseconds until the next {@link #follow}. */
  long remaining(long now) {
    return schedule.remaining(now);
  }
}
