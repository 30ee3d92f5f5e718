package io.github.serfhandler.app.doctor;

import io.github.serfhandler.app.diagnostics.SnapshotWarnings;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsException;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.settings.validation.ListenAddress;
import io.github.serfhandler.app.settings.validation.SettingsReview;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.SerfAuthException;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.files.managed.FilePreview;
import io.github.serfhandler.http.TlsFiles;
import io.github.serfhandler.render.RenderException;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.registry.LocalServices;
import io.github.serfhandler.source.ValueFormat;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The additional checks that {@code agent --check} applies to valid settings. They write no files
 * and run no programs.
 */
public final class SettingsCheck {
  private SettingsCheck() {}

  /** Returns one warning for each likely mistake. */
  public static List<String> warnings(
      Settings settings, List<FileSpec> files, LocalStore configuration) {
    List<String> found = new ArrayList<>(SettingsReview.of(settings, files).warnings());
    found.addAll(settings.misspeltVariables());
    found.addAll(ListenAddress.unusable(settings));
    found.addAll(unusableDirectory(settings));
    found.addAll(expiredCertificates(settings, Instant.now()));
    found.addAll(missingOwners(files));
    files.forEach(file -> found.addAll(file.renderer().inputWarnings()));
    found.addAll(MissingPrograms.of(settings, System.getenv()));
    found.addAll(unknownNames(settings, files, configuration));
    return found.stream().distinct().toList();
  }

  /**
   * Checks that the configured services fit into this node's service record, together with the
   * saved registrations if this user can read them.
   *
   * @throws SettingsException if they do not fit
   */
  public static void requireServicesFit(Settings settings) {
    LocalServices saved = new LocalServices(Scheduler.SYSTEM);
    Path confDir = settings.confDir();
    if (LocalServices.hasReadableRegistrations(confDir)) {
      saved.open(Factories.store(notice -> {}), confDir);
    }
    requireServicesFit(settings, saved);
  }

  /**
   * Checks that the configured services fit into this node's service record together with the
   * registrations in {@code present}.
   */
  public static void requireServicesFit(Settings settings, LocalServices present) {
    Optional<String> excess = present.excess(settings.value(SettingsTable.SERVICES));
    if (excess.isPresent()) {
      throw new SettingsException(
          List.of(settings.origin(SettingsTable.SERVICES) + ": services: " + excess.get()));
    }
  }

  /**
   * Rejects settings whose {@code conf_dir} is not writable. At startup the directory may be
   * missing for a while, but a reload must not abandon a usable directory.
   */
  public static void requireWritable(Settings next) {
    Path folder = next.confDir().toAbsolutePath();
    Path existing = folder;
    while (existing.getParent() != null && !Files.exists(existing)) {
      existing = existing.getParent();
    }
    if (!Files.isDirectory(existing) || !Files.isWritable(existing)) {
      throw new SettingsException(
          List.of(
              "%s: conf_dir: cannot write to %s; give this user write permission (with systemd, also in ReadWritePaths=), or use another directory"
                  .formatted(next.origin(SettingsTable.CONF_DIR), existing)));
    }
  }

  /**
   * Returns a warning for each expired certificate. These are not errors, because a reload must
   * remain possible.
   */
  public static List<String> expiredCertificates(Settings settings, Instant now) {
    List<String> found = new ArrayList<>();
    for (Setting<Path> setting :
        List.of(SettingsTable.API_CERT_FILE, SettingsTable.ETCD_CERT_FILE)) {
      Optional<Path> file = settings.get(setting);
      file.flatMap(TlsFiles::expiry)
          .filter(now::isAfter)
          .ifPresent(end ->
              found.add(
                  "%s: %s: the certificate in %s expired at %s, so connections fail; renew it"
                      .formatted(settings.origin(setting), setting, file.orElseThrow(), end)));
    }
    return found;
  }

  /**
   * Returns a warning for each file that cannot be written because its owner or group does not
   * exist on this machine.
   */
  static List<String> missingOwners(List<FileSpec> files) {
    List<String> found = new ArrayList<>();
    for (FileSpec file : files) {
      try {
        file.access().requireOwners(file.path());
      } catch (StoreException e) {
        found.add(String.valueOf(e.getMessage()));
      }
    }
    return found;
  }

  /** Returns a warning if nothing can currently be published from the watched directory. */
  static List<String> unusableDirectory(Settings settings) {
    Setting<Path> setting = SettingsTable.WATCH_DIR;
    return settings
        .get(setting)
        .map(path -> problem(path.toAbsolutePath().normalize()))
        .filter(problem -> !problem.isEmpty())
        .map(problem -> "%s: %s: %s".formatted(settings.origin(setting), setting, problem))
        .stream()
        .toList();
  }

  private static String problem(Path directory) {
    if (Files.notExists(directory)) {
      return directory + " does not exist; create or mount it, or specify another directory";
    } else if (Files.isRegularFile(directory)) {
      return directory + " is a file; specify a directory with one subdirectory per product";
    }
    File[] entries = directory.toFile().listFiles(entry -> !entry.getName().startsWith("."));
    return entries != null
            && Stream.of(entries).noneMatch(File::isDirectory)
            && Stream.of(entries).anyMatch(SettingsCheck::isConfiguration)
        ? "%s contains files but no product subdirectories; if it is a product's directory, specify %s"
            .formatted(directory, directory.resolveSibling(""))
        : "";
  }

  private static boolean isConfiguration(File file) {
    return ValueFormat.ENDINGS.keySet().stream().anyMatch(file.getName()::endsWith);
  }

  /**
   * Returns warnings about names that do not exist in the cluster; none if the Serf agent does not
   * respond.
   */
  private static List<String> unknownNames(
      Settings settings, List<FileSpec> files, LocalStore configuration) {
    FileStore store = Factories.store(notice -> {});
    Snapshot snapshot;
    try (SerfClient client = Factories.client(settings)) {
      snapshot =
          Factories.discovery(settings, files, store, configuration, null, warning -> {})
              .preview(client.stats().agentName(), client.members());
    } catch (SerfAuthException e) {
      throw e; // Startup would fail too.
    } catch (SerfException e) {
      return List.of(); // The settings may be written before the Serf agent is installed.
    }
    List<String> found = new ArrayList<>();
    for (FileSpec file : files) {
      try {
        if (!file.isPlain() && !file.renderer().wantsDistances()) {
          // Rendering makes a template look up the names that it uses.
          FilePreview unused = FilePreview.of(file, snapshot, store);
        }
      } catch (RenderException | StoreException e) {
        found.add(String.valueOf(e.getMessage()));
      }
    }
    found.addAll(new SnapshotWarnings(settings, files).ofSettings(snapshot));
    return found;
  }
}
