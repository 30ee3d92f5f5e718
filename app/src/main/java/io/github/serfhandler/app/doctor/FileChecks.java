package io.github.serfhandler.app.doctor;

import io.github.serfhandler.app.diagnostics.SnapshotWarnings;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.FileSetting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.files.managed.FilePreview;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.render.RenderException;
import io.github.serfhandler.schedule.FileEvents;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Checks the configuration directory and its files without writing there. Stateless. */
final class FileChecks {
  private static final String CONF_DIR = "conf dir";
  private static final long MIN_MEBIBYTES = 16;
  private static final int MAX_DEPTH = 6;
  private static final int MAX_FILES = 20_000;

  private FileChecks() {}

  static void directory(Path confDir, Findings found) {
    Path directory = confDir.toAbsolutePath().normalize();
    if (!Files.exists(directory)) {
      found.warn(
          CONF_DIR,
          directory + " does not exist yet; the first run creates it",
          "run: serf-handler members");
    } else if (!Files.isDirectory(directory)) {
      found.fail(CONF_DIR, directory + " is not a directory", "move it away, or set --conf-dir");
    } else {
      if (Files.isWritable(directory) && Files.isExecutable(directory)) {
        found.ok(CONF_DIR, directory + " is writable");
      } else {
        found.fail(
            CONF_DIR,
            directory + " is not writable by this user",
            "use sudo, or, if the daemon runs as this user, change the directory's owner or permissions");
      }
      // Avoid Files.getFileStore, which cannot find the root's mount point in a chroot.
      long free = directory.toFile().getUsableSpace() >> 20;
      if (free >= MIN_MEBIBYTES) {
        found.ok("disk space", free + " MiB free");
      } else {
        found.warn(
            "disk space",
            free + " MiB free",
            "free some space, because files cannot be updated on a full disk");
      }
      owners(directory, found);
    }
  }

  /** Finds files that the service's user, taken to be the owner of the directory, cannot access. */
  static void owners(Path directory, Findings found) {
    try (Stream<Path> files = Files.walk(directory.toRealPath(), MAX_DEPTH)) {
      if (Files.getPosixFilePermissions(directory).contains(PosixFilePermission.OTHERS_WRITE)) {
        // The directory is world-writable, so the service may run as another user, as in a
        // container.
        return;
      }
      String user = Files.getOwner(directory).getName();
      int uid = number(directory, "uid");
      Optional<Path> unusable =
          files
              .limit(MAX_FILES)
              // A command of root has such files while it runs, and leaves them after a power
              // failure.
              .filter(file -> !isTemporary(file))
              .filter(file -> uid != 0 && !isUsable(file, uid))
              .min(Comparator.naturalOrder());
      if (unusable.isEmpty()) {
        found.ok("file owners", user + " can read and replace the files in " + directory);
      } else {
        found.fail(
            "file owners",
            "%s, who owns %s, cannot access %s".formatted(user, directory, unusable.get()),
            "as root, run: chown -R --reference=%1$s %1$s".formatted(directory));
      }
    } catch (IOException | UncheckedIOException e) {
      found.warn("file owners", "cannot read all of " + directory + ": " + e.getMessage(), "");
    }
  }

  private static boolean isTemporary(Path file) {
    return String.valueOf(file.getFileName()).startsWith(FileEvents.TEMPORARY_PREFIX);
  }

  /**
   * Returns whether a user can read a file or fully access a directory, ignoring group permissions.
   */
  private static boolean isUsable(Path file, int uid) {
    try {
      int needed = Files.isDirectory(file, LinkOption.NOFOLLOW_LINKS) ? 7 : 4;
      return number(file, "uid") == uid || (number(file, "mode") & needed) == needed;
    } catch (IOException e) {
      return true; // It was removed meanwhile.
    }
  }

  private static int number(Path path, String attribute) throws IOException {
    return (int) Files.getAttribute(path, "unix:" + attribute, LinkOption.NOFOLLOW_LINKS);
  }

  /** Compares the files with the state of the cluster. */
  static void files(
      Settings settings, LocalStore configuration, AgentChecks.Report report, Findings found) {
    List<FileSpec> files = FileSetting.specs(settings);
    FileStore store = Factories.store(notice -> {});
    Snapshot snapshot =
        Factories.discovery(
                settings,
                files,
                store,
                configuration,
                null,
                problem -> found.warn("guard memory", problem, "delete the file"))
            .preview(report.stats().agentName(), report.members());
    ProductSubscription subscription = snapshot.subscription();
    if (subscription.products().isEmpty() && subscription.observed().isEmpty()) {
      found.warn(
          "subscription",
          "this node neither subscribes to nor observes any product, so the generated files are empty",
          "set this node's products tag, or --products");
    } else {
      found.ok("subscription", subscription.toString());
    }
    long held =
        snapshot.view().retained().stream().filter(one -> one.cause().isOutOfSight()).count();
    if (held > 0) {
      found.warn(
          "guard",
          "retains " + held + " instances whose nodes have disappeared",
          "see: serf-handler services; they stay in rotation until their nodes return or the retention time expires");
    }
    for (FileSpec file : files) {
      try {
        compare(file, FilePreview.of(file, snapshot, store), found);
      } catch (StoreException | RenderException e) {
        found.fail("files", String.valueOf(e.getMessage()), "");
      }
    }
    // This must follow the rendering, which reveals the names that a template looks up.
    for (String warning : new SnapshotWarnings(settings, files).apply(snapshot)) {
      found.warn("files", warning, "");
    }
  }

  private static void compare(FileSpec spec, FilePreview preview, Findings found) {
    Path file = spec.path();
    if (spec.renderer().wantsDistances()) {
      // Skip the comparison, because measuring distances takes one RPC call per node.
      found.ok(
          "files",
          file + " depends on network distances; compare it with: serf-handler render --dry-run");
    } else if (preview.obsolete().isPresent() && !preview.exists()) {
      found.ok("files", file + " is removed: " + preview.obsolete().get());
    } else if (preview.isCurrent()) {
      found.ok("files", file + " is up to date");
    } else if (found.isReported(
            file.getFileName() + " ",
            ProblemCode.FILE_OUTDATED,
            ProblemCode.FILE_REJECTED,
            ProblemCode.RELOAD_FAILED)
        || found.isReported(file + ": ")) {
      return; // The daemon has already reported why it cannot update the file.
    } else if (!preview.exists()) {
      found.warn("files", file + " does not exist yet", "run: serf-handler members");
    } else {
      found.warn(
          "files",
          file + " is out of date",
          "check that serf-handler runs with these settings. To update the file, run: serf-handler members");
    }
  }
}
