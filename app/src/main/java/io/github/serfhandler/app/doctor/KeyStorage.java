package io.github.serfhandler.app.doctor;

import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.membership.KeyringState;
import io.github.serfhandler.membership.KeyringState.Storage;
import java.nio.file.Path;
import java.util.Optional;

/** Finds out where the local Serf agent stores its keys. Stateless. */
public final class KeyStorage {
  private KeyStorage() {}

  /**
   * Inspects the keyring file or, if the settings name none, the configuration of the Serf agent.
   */
  public static KeyringState inspect(Settings settings, String node, String fingerprint) {
    Optional<Path> file = settings.get(SettingsTable.KEYRING_FILE);
    if (file.isPresent()) {
      return KeyringState.read(file.get(), fingerprint);
    }
    // Serf refuses to start with both encrypt_key and keyring_file.
    boolean isFixed =
        SerfSettings.ofNode(node, settings.value(SettingsTable.RPC_ADDR).getPort())
            .flatMap(serf -> serf.last("encrypt_key"))
            .filter(key -> !key.text().isEmpty())
            .isPresent();
    return KeyringState.of(isFixed ? Storage.FIXED : Storage.UNKNOWN);
  }
}
