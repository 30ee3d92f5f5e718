package io.github.serfhandler.app.setup;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.StopSignal;
import io.github.serfhandler.app.setup.SystemFile.Access;
import io.github.serfhandler.app.text.LineDiff;
import io.github.serfhandler.util.FileLock;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.GroupPrincipal;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.nio.file.attribute.UserPrincipalNotFoundException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The changes that one setup command makes to the files and systemd units of a {@link Machine}.
 * Confined to one thread.
 *
 * <p>Each method first compares the machine with the wanted state, so a command that runs twice
 * changes nothing the second time. Each change is printed; a dry run only prints. If the command
 * fails, all files and units return to their earlier state. Either result is on disk when the
 * command ends.
 *
 * <p>If the process is killed, a marker file stays behind. The next run of the same command then
 * treats every file as changed, and so restarts the units that may not have read their files yet.
 * The marker is in {@code /run}, because after a reboot all units have read their files.
 */
public final class Transaction {
  /** The body of a transaction. */
  @FunctionalInterface
  public interface Work {
    void run(Transaction transaction) throws IOException, InterruptedException;
  }

  /** One change. */
  @FunctionalInterface
  public interface Step {
    void run() throws IOException, InterruptedException;
  }

  private record UnitState(boolean isActive, boolean isEnabled) {}

  private final Machine machine;
  private final boolean isDryRun;
  private final Consumer<String> output;
  private final Path marker;
  private final boolean wasInterrupted;

  /** Makes the changes durable. */
  private final Step sync;

  /** The steps that restore the files, the latest change first. */
  private final Deque<Step> undo = new ArrayDeque<>();

  /** The earlier state of each unit that was changed. */
  private final Map<String, UnitState> units = new LinkedHashMap<>();

  private boolean hasChanges;
  private boolean hasChangedUnitFiles;
  private boolean needsDaemonReload;

  private Transaction(Machine machine, String name, boolean isDryRun, Consumer<String> output) {
    this.machine = machine;
    this.isDryRun = isDryRun;
    this.output = output;
    this.marker = machine.stateDirectory().resolve(name + ".incomplete");
    this.wasInterrupted = Files.exists(marker);
    this.needsDaemonReload = wasInterrupted;
    // Serf's start must not wait for the data of other programs, and replace() syncs its files.
    this.sync = name.equals(SerfPreparation.TRANSACTION) ? () -> {} : machine::sync;
  }

  /**
   * Runs work as a transaction. Only one runs on a machine at a time.
   *
   * @param name identifies the commands that complete each other's interrupted work
   * @param output receives one line for each change, and the differences in a dry run
   * @return whether anything was changed or, in a dry run, would be changed
   * @throws FailedException if the work fails; the message says whether the changes were undone
   */
  @SuppressWarnings("try") // The lock is only held.
  public static boolean run(
      Machine machine, String name, boolean isDryRun, Consumer<String> output, Work work)
      throws IOException, InterruptedException {
    Path directory = Files.createDirectories(machine.stateDirectory());
    FileChannel channel =
        FileChannel.open(
            directory.resolve("lock"),
            Set.of(CREATE, WRITE),
            PosixFilePermissions.asFileAttribute(permissions(Access.ROOT)));
    try (FileLock unused =
        FileLock.tryAcquire(channel)
            .orElseThrow(() ->
                new FailedException(
                    "another serf-handler command is setting up this machine; wait until it has finished"))) {
      Transaction transaction = new Transaction(machine, name, isDryRun, output);
      Thread onSignal =
          new Thread(() -> output.accept("interrupted; run the same command again to complete it"));
      Runtime.getRuntime().addShutdownHook(onSignal);
      try {
        transaction.complete(work);
      } finally {
        StopSignal.removeHook(onSignal);
      }
      return transaction.hasChanges;
    }
  }

  private void complete(Work work) throws IOException, InterruptedException {
    try {
      work.run(this);
      reloadSystemd();
    } catch (IOException | RuntimeException e) {
      if (isDryRun || !hasChanges) {
        throw e;
      }
      String reason =
          e instanceof IOException ? FailedException.describe(e) : String.valueOf(e.getMessage());
      throw new FailedException(reason + (reason.endsWith(".") ? " " : ". ") + rollBack(), e);
    }
    if (!isDryRun) {
      Files.deleteIfExists(marker);
      try {
        sync.run();
      } catch (FailedException e) {
        throw new FailedException(
            e.getMessage()
                + "; the changes apply, but a power failure could undo them. Check the disk, and run this command again",
            e);
      }
    }
  }

  public boolean isDryRun() {
    return isDryRun;
  }

  /**
   * Replaces a file atomically, unless it already has this content and these permissions.
   *
   * @return whether the programs that read the file have to read it again
   */
  @CanIgnoreReturnValue
  public boolean write(SystemFile file) throws IOException, InterruptedException {
    Path path = machine.path(file.path());
    Optional<String> before = machine.read(file.path());
    GroupPrincipal group = file.access() == Access.SERVICE ? serviceGroup() : null;
    if (before.isPresent() && before.get().equals(file.content())) {
      PosixFileAttributes found = Files.readAttributes(path, PosixFileAttributes.class);
      if (found.permissions().equals(permissions(file.access()))
          && (group == null || group.equals(found.group()))) {
        return wasInterrupted;
      }
    }
    change(
        "write " + file.path(),
        () -> {
          createDirectory(parent(path));
          remember(file.path());
          replace(path, file.content().getBytes(UTF_8), permissions(file.access()), group);
        });
    if (isDryRun && file.access() == Access.PUBLIC) {
      List<String> current = before.orElse("").lines().toList();
      LineDiff.of("current", current, "new", file.content().lines().toList()).stream()
          .skip(2)
          .forEach(line -> output.accept("    " + line));
    }
    return true;
  }

  /** Deletes a file if it exists, and returns whether it did. */
  @CanIgnoreReturnValue
  public boolean delete(String file) throws IOException, InterruptedException {
    Path path = machine.path(file);
    if (!Files.exists(path)) {
      return false;
    }
    change(
        "delete " + file,
        () -> {
          remember(file);
          Files.delete(path);
        });
    return true;
  }

  /**
   * Makes sure that a unit runs.
   *
   * @param mustRestart whether to restart the unit if it is already running
   */
  public void start(String unit, boolean mustRestart) throws IOException, InterruptedException {
    boolean isActive = machine.isActive(unit);
    if (!isActive || mustRestart) {
      control(isActive ? "restart" : "start", unit);
    }
  }

  /** Makes a running unit read its files again. */
  public void reload(String unit) throws IOException, InterruptedException {
    control("reload", unit);
  }

  /** Stops a unit, and does not leave it in the state "failed". */
  public void stop(String unit) throws IOException, InterruptedException {
    if (machine.isActive(unit)) {
      control("stop", unit);
    }
    if (!isDryRun) {
      machine.resetFailed(unit);
    }
  }

  /** Makes sure that a unit starts at boot. */
  public void enable(String unit) throws IOException, InterruptedException {
    if (!machine.isEnabled(unit)) {
      control("enable", unit);
    }
  }

  public void disable(String unit) throws IOException, InterruptedException {
    if (machine.isEnabled(unit)) {
      control("disable", unit);
    }
  }

  private void control(String verb, String unit, String... options)
      throws IOException, InterruptedException {
    change(
        verb + " " + machine.unitName(unit),
        () -> {
          if (!units.containsKey(unit)) {
            units.put(unit, new UnitState(machine.isActive(unit), machine.isEnabled(unit)));
          }
          reloadSystemd();
          machine.systemctl(
              Stream.concat(Stream.of(verb, unit), Stream.of(options)).toArray(String[]::new));
        });
  }

  /** Prints a change and makes it, unless this is a dry run. The step itself is not undone. */
  public void change(String description, Step step) throws IOException, InterruptedException {
    output.accept((isDryRun ? "would " : "") + description);
    if (isDryRun) {
      hasChanges = true;
      return;
    }
    if (!hasChanges) {
      Files.writeString(marker, "");
      hasChanges = true;
    }
    step.run();
  }

  /** If a directory is empty now, makes a rollback delete what the services create in it. */
  void keepEmptyOnRollback(Path directory) throws IOException {
    if (Files.isDirectory(directory) && contents(directory, 1).isEmpty()) {
      undo.push(() -> {
        for (Path path : contents(directory, Integer.MAX_VALUE)) {
          Files.delete(path);
        }
      });
    }
  }

  /** Lists a directory without following links, each subdirectory after its own entries. */
  private static List<Path> contents(Path directory, int depth) throws IOException {
    try (Stream<Path> paths = Files.walk(directory, depth)) {
      return paths.skip(1).sorted(Comparator.reverseOrder()).toList();
    }
  }

  private void reloadSystemd() throws InterruptedException {
    if (needsDaemonReload && !isDryRun) {
      machine.systemctl("daemon-reload");
      needsDaemonReload = false;
    }
  }

  /** Records how to restore a file that is about to change. */
  private void remember(String file) throws IOException {
    Path path = machine.path(file);
    if (Files.exists(path)) {
      byte[] content = Files.readAllBytes(path);
      PosixFileAttributes found = Files.readAttributes(path, PosixFileAttributes.class);
      undo.push(() -> {
        replace(path, content, found.permissions(), found.group());
        Files.setOwner(path, found.owner());
      });
    } else {
      undo.push(() -> Files.deleteIfExists(path));
    }
    if (file.startsWith("/etc/systemd/")) {
      hasChangedUnitFiles = true;
      needsDaemonReload = true;
    }
  }

  /** Restores the units and files, and returns a sentence about the result. */
  private String rollBack() throws IOException, InterruptedException {
    List<Step> steps = new ArrayList<>();
    // Stop and disable units while their files still exist, and start them after the restoration.
    units.forEach((unit, before) -> {
      if (!before.isActive) {
        steps.add(() -> machine.systemctl("stop", unit));
        steps.add(() -> machine.resetFailed(unit));
      }
      if (!before.isEnabled) {
        steps.add(() -> machine.systemctl("disable", unit));
      }
    });
    steps.addAll(undo);
    needsDaemonReload = hasChangedUnitFiles;
    steps.add(this::reloadSystemd);
    units.forEach((unit, before) -> {
      if (before.isEnabled) {
        steps.add(() -> machine.systemctl("enable", unit));
      }
      if (before.isActive) {
        steps.add(() -> machine.systemctl("reload-or-restart", unit));
      }
    });
    steps.add(sync);
    List<String> failures = new ArrayList<>();
    for (Step step : steps) {
      try {
        step.run();
      } catch (IOException e) {
        failures.add(FailedException.describe(e));
      } catch (FailedException e) {
        failures.add(String.valueOf(e.getMessage()));
      }
    }
    if (!failures.isEmpty()) {
      return "Not all changes could be undone: " + String.join("; ", failures);
    }
    if (!wasInterrupted) {
      Files.deleteIfExists(marker);
    }
    return "The changes to configuration files and services were undone";
  }

  /** Creates a directory that every user may list, unless it exists. Not for a dry run. */
  public void createDirectory(Path directory) throws IOException {
    if (!Files.isDirectory(directory)) {
      createDirectory(parent(directory));
      Files.createDirectory(directory);
      undo.push(() -> Files.delete(directory));
      // Set explicitly, because root's umask may hide the directory from the service.
      Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwxr-xr-x"));
    }
  }

  /**
   * Returns the group of the service. It is null below a replaced root, which has no such group,
   * and in a container, where the service runs as the user of this process.
   */
  private @Nullable GroupPrincipal serviceGroup() throws IOException {
    if (machine.root().getNameCount() > 0 || machine.isContainer()) {
      return null;
    }
    try {
      return machine
          .root()
          .getFileSystem()
          .getUserPrincipalLookupService()
          .lookupPrincipalByGroupName(SystemFile.SERVICE_USER);
    } catch (UserPrincipalNotFoundException e) {
      throw new FailedException(
          "the group %s does not exist; install the serf-handler package first"
              .formatted(SystemFile.SERVICE_USER),
          e);
    }
  }

  /** Writes a file so that it has either its old or its new content after a power failure. */
  private static void replace(
      Path path, byte[] content, Set<PosixFilePermission> mode, @Nullable GroupPrincipal group)
      throws IOException {
    Path temporary = path.resolveSibling("." + path.getFileName() + ".new");
    Files.deleteIfExists(temporary);
    try {
      try (FileChannel channel =
          FileChannel.open(
              temporary,
              Set.of(CREATE_NEW, WRITE),
              PosixFilePermissions.asFileAttribute(permissions(Access.ROOT)))) {
        Channels.newOutputStream(channel).write(content);
        if (group != null) {
          Files.getFileAttributeView(temporary, PosixFileAttributeView.class).setGroup(group);
        }
        Files.setPosixFilePermissions(temporary, mode);
        channel.force(true);
      }
      Files.move(temporary, path, StandardCopyOption.ATOMIC_MOVE);
    } finally {
      Files.deleteIfExists(temporary);
    }
    try (FileChannel directory = FileChannel.open(parent(path), READ)) {
      directory.force(true);
    }
  }

  private static Path parent(Path path) {
    return Objects.requireNonNull(path.getParent());
  }

  private static Set<PosixFilePermission> permissions(Access access) {
    return PosixFilePermissions.fromString(access.mode);
  }
}
