package io.github.serfhandler.app.settings.validation;

import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.FileRights;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsException;
import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.config.validation.SchemaException;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.util.http.TlsFiles;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import javax.net.ssl.SSLContext;

/**
 * Checks settings of {@code agent} that are valid each by itself against each other and against
 * this machine. {@code agent --check}, a start, a reload and {@code doctor} say the same:
 *
 * <table>
 *   <caption>What follows</caption>
 *   <tr><th></th><th>{@code --check}, reload</th><th>start</th></tr>
 *   <tr><td>a file would be lost</td><td>refused</td><td>refused</td></tr>
 *   <tr><td>a part cannot work</td><td>refused</td><td>a warning: discovery must go on</td></tr>
 *   <tr><td>anything else</td><td>a warning</td><td>a warning</td></tr>
 * </table>
 *
 * @param faults with which a file would be lost
 * @param failures because of which a part of the program cannot work
 * @param warnings what may surprise somebody
 */
public record SettingsReview(List<String> faults, List<String> failures, List<String> warnings) {
  /** Reviews the settings of {@code agent}, which writes these files. */
  public static SettingsReview of(Settings settings, List<FileSpec> files) {
    PathOverlaps paths = PathOverlaps.of(settings, files, settings.get(SettingsTable.WATCH_DIR));
    List<String> failures = new ArrayList<>(ListenAddress.conflicts(settings));
    failures.addAll(settings.failures());
    certificates(settings, failures);
    schemas(settings, failures);
    List<String> warnings = new ArrayList<>(paths.warnings());
    warnings.addAll(UnusedSettings.of(settings));
    unreadable(settings, warnings);
    return new SettingsReview(paths.faults(), failures, warnings);
  }

  /** Returns one line for each address that nothing can listen at as things are now. */
  public static List<String> unusableAddresses(Settings settings) {
    return ListenAddress.unusable(settings);
  }

  /**
   * Checks that no file would be lost.
   *
   * @param followed the directory that is followed; empty for none
   * @throws SettingsException if one would
   */
  public static void requireHarmless(
      Settings settings, List<FileSpec> files, Optional<Path> followed) {
    List<String> faults = PathOverlaps.of(settings, files, followed).faults();
    if (!faults.isEmpty()) {
      throw new SettingsException(faults);
    }
  }

  /**
   * Checks that all parts can work.
   *
   * @throws SettingsException if one cannot
   */
  public void requireWorking() {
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
        Setting<Path> place =
            ca.isPresent() ? SettingsTable.ETCD_CA_FILE : SettingsTable.ETCD_CERT_FILE;
        failures.add(
            "%s: check etcd.ca_file, etcd.cert_file and etcd.key_file: %s"
                .formatted(settings.origin(place), e.getMessage()));
      }
    }
  }

  /** Finds files that root can read, and the user of the service cannot. */
  private static void unreadable(Settings settings, List<String> warnings) {
    Path confDir = settings.value(SettingsTable.CONF_DIR);
    for (Setting<?> setting : SettingsTable.ALL) {
      if (setting.type().placeholder().equals("FILE")
          && !setting.equals(SettingsTable.METRICS_FILE)
          && !setting.equals(SettingsTable.SIGNING_KEY_FILE) // Also for people who publish.
          && settings.get(setting).orElse(null) instanceof Path file
          && FileRights.isHiddenFromOwner(file, confDir)) {
        warnings.add(
            "%s: %s: the user of the service, who owns %s, cannot read %s; run: chgrp --reference=%3$s %4$s; chmod g+r %4$s"
                .formatted(settings.origin(setting), setting, confDir, file));
      }
    }
  }
}
