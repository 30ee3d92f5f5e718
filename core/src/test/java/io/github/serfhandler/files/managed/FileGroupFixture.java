package io.github.serfhandler.files.managed;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.exec.Program;
import io.github.serfhandler.exec.ProgramResult;
import io.github.serfhandler.exec.ProgramRunner;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.TextRenderer;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.testing.RecordingLog;
import io.github.serfhandler.testkit.ManualClock;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** A {@code FileGroup} with a manual clock and simulated programs. */
final class FileGroupFixture {
  // The clock value overflows during the test.
  static final long START = Long.MAX_VALUE - 5_000_000L;

  final RecordingLog log = new RecordingLog();
  final ManualClock clock = ManualClock.create();

  /**
   * One entry for each program that ran: its last argument or, for a check, the content of the
   * checked file.
   */
  final List<String> ran = new ArrayList<>();

  Function<String, ProgramResult> outcome = what -> exited(0);
  long now = START;

  /** A hook that runs after each log line, to simulate another thread acting at that moment. */
  Runnable logged = () -> {};

  /** The grace period beyond its timeout that was given to the last reload. */
  Duration grace = Duration.ZERO;

  /**
   * The callback that the group passed with the last reload, to be called while the reload runs.
   */
  ProgramRunner.Meanwhile meanwhile = () -> {};

  final FileGroups groups = new FileGroups(Scheduler.SYSTEM);
  final FileGroup group;
  private @Nullable Snapshot last;

  FileGroupFixture(Path folder, FileSpec... files) {
    FileGroup.Context context =
        new FileGroup.Context(
            new FileStore(clock, notice -> {}),
            folder.resolve(".serf-handler"),
            new Scheduler(Clock.systemUTC(), () -> now),
            new ProgramRunner() {
              @Override
              public ProgramResult run(Program program, byte[] input) {
                return finish(program);
              }

              @Override
              public ProgramResult run(
                  Program program,
                  byte[] input,
                  Duration grace,
                  Runnable overdue,
                  Meanwhile meanwhile) {
                FileGroupFixture.this.grace = grace;
                FileGroupFixture.this.meanwhile = meanwhile;
                return finish(program);
              }
            },
            (level, line) -> {
              log.log(level, line);
              logged.run();
            },
            false,
            FileGroup.Context.twoBuffers(),
            groups);
    this.group =
        new FileGroup(List.of(files), null, context, Scheduler.SYSTEM.worker(Activity.FILES));
  }

  static ProgramResult exited(int status) {
    return new ProgramResult(
        ProgramResult.End.EXITED, status, Duration.ofMillis(20), List.of("said so"), "");
  }

  private ProgramResult finish(Program program) {
    String last = program.argv().get(program.argv().size() - 1);
    String what = last.startsWith("/") ? "check " + read(Path.of(last)) : last;
    ran.add(what);
    return outcome.apply(what);
  }

  static String read(Path file) {
    try {
      return Files.readString(file);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Offers a snapshot, as {@code MembershipPoller} does on each pass, and runs a step. */
  void offer(String text) {
    if (last == null || !last.self().equals(text)) {
      last = TextRenderer.snapshot(text);
    }
    group.offer(last);
    step();
  }

  long step() {
    try {
      return group.step();
    } catch (InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }

  /** Runs the work that the group performs while its command is running. */
  void runMeanwhile() {
    try {
      meanwhile.run();
    } catch (InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }

  /** Advances the time and runs each step when it is due. */
  void pass(Duration time) {
    long end = now + time.toNanos();
    long wait = step();
    while (wait <= end - now) {
      now += wait;
      clock.advance(Duration.ofNanos(wait));
      wait = step();
    }
    clock.advance(Duration.ofNanos(end - now));
    now = end;
  }

  /** Returns the programs that ran since the last call. */
  List<String> ran() {
    List<String> all = List.copyOf(ran);
    ran.clear();
    return all;
  }
}
