package io.github.serfhandler.app.settings.validation;

import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.FilePermissions;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsException;
import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.config.validation.SchemaException;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.http.TlsFiles;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import javax.net.ssl.SSLContext;

/**
 * Checks individually valid settings of {@code agent} against each other and against this machine.
 * {@code agent --check}, startup, a reload and {@code doctor} all report the same findings:
 *
 * <table>
 *   <caption>Consequences</caption>
 *   <tr><th> <th>{@code --check}, reload <th>startup
 *   <tr><td>a file would be lost <td>rejected <td>rejected
 *   <tr><td>a component cannot run <td>rejected <td>a warning, because discovery must continue
 *   <tr><td>anything else <td>a warning <td>a warning
 * </table>
 *
 * @param faults the findings that would destroy a file
 * @param failures the findings that keep a component from running
 * @param warnings the findings that may surprise the user
 */
public record SettingsReview(List<String> faults, List<String> failures, List<String> warnings) {
  /** Reviews the settings of a daemon that writes the given files. */
  public static SettingsReview of(Settings settings, List<FileSpec> files) {
    PathOverlaps paths = PathOverlaps.of(settings, files, settings.get(SettingsTable.WATCH_DIR));
    List<String> failures = new ArrayList<>(ListenAddress.conflicts(settings));
    failures.addAll(settings.failures());
    certificates(settings, failures);
    schemas(settings, failures);
    List<String> warnings = new ArrayList<>(paths.warnings());
    warnings.addAll(settings.warnings());
    warnings.addAll(UnusedSettings.of(settings));
    warnings.addAll(MisreadInput.of(settings));
    unreadable(settings, warnings);
    UnusableKeys.review(settings, failures, warnings);
    return new SettingsReview(paths.faults(), failures, warnings);
  }

  /**
   * Checks that no file would be lost.
   *
   * @param watchedDir the watched directory; empty for none
   * @throws SettingsException if a file would be lost
   */
  public static void requireNoFileLoss(
      Settings settings, List<FileSpec> files, Optional<Path> watchedDir) {
    List<String> faults = PathOverlaps.of(settings, files, watchedDir).faults();
    if (!faults.isEmpty()) {
      throw new SettingsException(faults);
    }
  }

  /**
   * Checks that there are no faults or failures.
   *
   * @throws SettingsException if there are any
   */
  public void requireNoFailures() {
    if (!faults.isEmpty() || !failures.isEmpty()) {
      List<String> all = new ArrayList<>(faults);
      all.addAll(failures);
      throw new SettingsException(all);
    }
  }

  private static void schemas(Settings settings, List<String> failures) {
    try {
      Factories.rules(settings).prepare();
    } catch (SchemaException e) {
      String why = SettingsLoader.schemaFailure(settings, String.valueOf(e.getMessage()));
      if (!failures.contains(why)) {
        failures.add(why);
      }
    }
  }

  private static void certificates(Settings settings, List<String> failures) {
    try {
      Optional<SSLContext> unused = Factories.apiCertificate(settings);
    } catch (IOException e) {
      failures.add(settings.origin(SettingsTable.API_CERT_FILE) + ": " + e.getMessage());
    }
    Optional<Path> ca = settings.get(SettingsTable.ETCD_CA_FILE);
    Optional<Path> certificate = settings.get(SettingsTable.ETCD_CERT_FILE);
    if (settings.get(SettingsTable.ETCD_ENDPOINTS).isPresent()
        && (ca.isPresent() || certificate.isPresent())) {
      try {
        SSLContext unused =
            TlsFiles.forClient(ca, certificate, settings.get(SettingsTable.ETCD_KEY_FILE));
      } catch (IOException e) {
        Setting<Path> setting =
            ca.isPresent() ? SettingsTable.ETCD_CA_FILE : SettingsTable.ETCD_CERT_FILE;
        failures.add(
            "%s: check etcd.ca_file, etcd.cert_file and etcd.key_file: %s"
                .formatted(settings.origin(setting), e.getMessage()));
      }
    }
  }

  /** Finds configured files that root can read but the service's user cannot. */
  private static void unreadable(Settings settings, List<String> warnings) {
    Path confDir = settings.confDir();
    for (Setting<?> setting : SettingsTable.ALL) {
      if (setting.type().placeholder().equals("FILE")
          && !setting.equals(SettingsTable.METRICS_FILE)
          // The signing key may be meant only for users who publish.
          && !setting.equals(SettingsTable.SIGNING_KEY_FILE)
          && settings.get(setting).orElse(null) instanceof Path file
          && FilePermissions.isHiddenFromOwner(file, confDir)) {
        warnings.add(
            "%s: %s: the service's user, who owns %s, cannot read %s; run: chgrp --reference=%3$s %4$s; chmod g+r %4$s"
                .formatted(settings.origin(setting), setting, confDir, file));
      }
    }
  }
}
