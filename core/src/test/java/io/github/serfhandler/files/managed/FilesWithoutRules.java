package io.github.serfhandler.files.managed;

import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.schedule.Scheduler;
import java.nio.file.Path;
import java.util.List;

/** Starts {@link ManagedFiles} without commands from rules, supervised programs or drains. */
public final class FilesWithoutRules {
  private FilesWithoutRules() {}

  public static ManagedFiles start(
      List<FileSpec> files, FileStore store, Path confDir, System.Logger log) {
    long created = Scheduler.SYSTEM.nanoTime();
    return ManagedFiles.start(
        Scheduler.SYSTEM, files, List.of(), KeyWatchers.NONE, () -> created, store, confDir, log);
  }
}
