package io.github.serfhandler.app.diagnostics;

import io.github.serfhandler.app.handlers.HandlerSources;
import io.github.serfhandler.app.settings.Secret;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.setup.NodeAddress;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.DiskAccess;
import io.github.serfhandler.schedule.FileEvents;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.util.Names;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Detects problems in the environment of a long-running process: a nearly full disk, a changed
 * settings file, or configured programs that do not exist. Thread-safe.
 */
public final class MachineProblems {
  /** Free space has no events. */
  private static final Duration DISK_INTERVAL = Duration.ofSeconds(5);

  /** Programs rarely disappear, and may be anywhere on the PATH. */
  private static final Duration PROGRAMS_INTERVAL = Duration.ofMinutes(1);

  private static final long MIN_MEBIBYTES = 16;
  private static final int MAX_SHOWN = 3;

  private final Optional<Path> settingsFile;

  /** The settings file and the secret files, with the versions that this process has read. */
  private final Map<Path, String> read = new LinkedHashMap<>();

  private final Supplier<List<String>> missing;
  private final List<Problem> failures;

  /**
   * Creates the checks for a process with these settings.
   *
   * @param missing finds the configured programs that cannot run
   */
  public MachineProblems(Settings settings, Supplier<List<String>> missing) {
    this.missing = missing;

    this.settingsFile = settings.get(SettingsTable.CONFIG).map(Path::toAbsolutePath);
    settingsFile.ifPresent(file -> read.put(file, settings.fileVersion()));
    for (Map.Entry<Setting<Secret>, Setting<Path>> pair : SettingsTable.SECRET_FILES) {
      settings
          .get(pair.getValue())
          .map(Path::toAbsolutePath)
          .ifPresent(file -> read.put(file, SettingsLoader.fileVersion(file)));
    }
    Stream<Problem> overrides =
        NodeAddress.setup(settings).flatMap(one -> one.signingConflict(settings)).stream()
            .map(why ->
                Problem.warning(
                        ProblemCode.SETTING_IGNORED,
                        "this node does not enforce the cluster's signing keys")
                    .because(why));
    Stream<Problem> ignored =
        settings.failures().stream()
            .map(why ->
                Problem.warning(ProblemCode.SETTING_IGNORED, "a setting has no effect")
                    .because(why)
                    .fix("correct the setting, then run: systemctl reload serf-handler"));
    Stream<Problem> handlers = HandlerSources.review(settings).problem().stream();
    this.failures = Stream.of(overrides, ignored, handlers).flatMap(problems -> problems).toList();
  }

  /** Returns a note while a limit of the system forces this process to poll files. */
  public static List<Problem> fileEvents() {
    String failure = FileEvents.failure();
    return failure.isEmpty()
        ? List.of()
        : List.of(
            Problem.note(ProblemCode.FILES_POLLED, "changes of files are noticed up to 3 s late")
                .because(failure)
                .fix(
                    "raise fs.inotify.max_user_instances and fs.inotify.max_user_watches with sysctl"));
  }

  /** Returns a problem while a disk is stalled or very slow. Does not touch a file. */
  public static List<Problem> stalledDisk() {
    return DiskAccess.stalled().stream()
        .map(file ->
            Problem.warning(ProblemCode.DISK_STALLED, "a disk is stalled or very slow")
                .because(
                    "access to %s takes many seconds, so files and handlers lag behind; DNS and the API stay current"
                        .formatted(SafeText.escape(directoryOf(file).toString())))
                .fix("check that disk or network share, and the kernel's log: dmesg"))
        .toList();
  }

  /** Returns the directory to name for a file. All state files have the same one. */
  private static Path directoryOf(Path file) {
    Path directory = file.toAbsolutePath();
    for (Path part = directory; part != null; part = part.getParent()) {
      directory = part.endsWith(StateFile.FOLDER) ? part : directory;
    }
    return Objects.requireNonNullElse(directory.getParent(), directory);
  }

  /** Returns a problem if configured programs cannot run. */
  public List<Problem> programs() {
    Reactions.pollIn(PROGRAMS_INTERVAL);
    return programs(missing.get());
  }

  private static List<Problem> programs(List<String> missing) {
    String text =
        missing.size() == 1
            ? "a program named in the settings cannot be run"
            : missing.size() + " programs named in the settings cannot be run";
    return missing.isEmpty()
        ? List.of()
        : List.of(
            Problem.warning(ProblemCode.PROGRAM_MISSING, text)
                .because(Names.of(missing, "; ", MAX_SHOWN)));
  }

  /** Returns the problems for settings that have had no effect since they were loaded. */
  public List<Problem> failures() {
    return failures;
  }

  /** Checks the free space, and whether this user may write to the directory. */
  public static List<Problem> disk(Path confDir) {
    Reactions.pollIn(DISK_INTERVAL);
    List<Problem> found = new ArrayList<>(0);
    // Not Files.getFileStore: in a chroot it does not find the root's mount point.
    long free = confDir.toFile().getUsableSpace() >> 20;
    if (!Files.isDirectory(confDir)) {
      return found; // The directory is created when the first file is written.
    } else if (!Files.isWritable(confDir)) {
      found.add(
          Problem.critical(
                  ProblemCode.CONF_DIR_READ_ONLY, "serf-handler cannot write to " + confDir)
              .because("the directory or its file system is read-only for this user")
              .fix("correct the owner, the permissions or the mount options"));
    } else if (free < MIN_MEBIBYTES) {
      found.add(
          Problem.warning(
                  ProblemCode.DISK_NEARLY_FULL, "the file system of " + confDir + " is nearly full")
              .because(free + " MiB are free; files cannot be updated once it is full")
              .fix("free some disk space"));
    }
    return found;
  }

  /**
   * Returns a problem if the settings file or a secret file has changed since this process read it.
   */
  public List<Problem> settings() {
    read.keySet().forEach(FileEvents::track);
    return changed().stream()
        .limit(1)
        .map(file ->
            Problem.warning(
                    ProblemCode.SETTINGS_CHANGED,
                    "the settings have changed but have not been reloaded")
                .because(
                    "%s was changed after process %d read it"
                        .formatted(file, ProcessHandle.current().pid()))
                .fix("run: systemctl reload serf-handler"))
        .toList();
  }

  /** Returns the files that have changed since this process read them. */
  private List<Path> changed() {
    List<Path> changed = new ArrayList<>(0);
    read.forEach((file, version) -> {
      String now = SettingsLoader.fileVersion(file);
      if (!now.isEmpty() && !version.isEmpty() && !now.equals(version)) {
        changed.add(file);
      }
    });
    return changed;
  }

  /** Returns whether a file with a secret has changed, and the settings file has not. */
  public boolean hasOnlyNewSecrets() {
    List<Path> changed = changed();
    return !changed.isEmpty() && settingsFile.filter(changed::contains).isEmpty();
  }
}
