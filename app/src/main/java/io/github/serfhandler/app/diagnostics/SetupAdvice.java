package io.github.serfhandler.app.diagnostics;

import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsException;
import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.setup.Machine;
import io.github.serfhandler.app.setup.PendingJoin;
import io.github.serfhandler.problem.Problem;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/** Explains why nothing runs on a machine, if starting the services would not help. Stateless. */
public final class SetupAdvice {
  private SetupAdvice() {}

  /**
   * Returns one line if the package is installed but the machine is not set up, or if its keyring
   * is damaged. Call this only if the daemon is not running.
   */
  public static Optional<String> of(Settings settings) {
    Optional<Path> keyring = settings.get(SettingsTable.KEYRING_FILE);
    if (keyring.isEmpty()) {
      Optional<Problem> pending = new PendingJoin(Machine.local()).problem();
      if (pending.isPresent()) {
        return Optional.of(pending.get().text() + ": " + pending.get().reason());
      }
      return isUntouchedInstallation(settings)
          ? Optional.of(
              "this machine is not set up; unless you run Serf yourself, create a cluster with serf-handler init, or join one with serf-handler join")
          : Optional.empty();
    }
    if (Files.exists(keyring.get()) && !Files.isReadable(keyring.get())) {
      return Optional.empty(); // This user cannot tell.
    }
    try {
      var unused = Factories.keyringFile(settings);
      return Optional.empty();
    } catch (SettingsException e) {
      return Optional.of(String.join("; ", e.problems()));
    }
  }

  private static boolean isUntouchedInstallation(Settings settings) {
    String[] serfFiles = Path.of("/etc/serf").toFile().list((any, name) -> name.endsWith(".json"));
    return settings.get(SettingsTable.CONFIG).equals(Optional.of(SettingsLoader.DEFAULT_FILE))
        && (serfFiles == null || serfFiles.length == 0);
  }
}
