package io.github.serfhandler.app.settings;

import io.github.serfhandler.config.ConfigStore;
import io.github.serfhandler.files.FileStore;
import java.time.Clock;
import java.util.OptionalInt;
import java.util.function.Consumer;

/**
 * Makes the {@link ConfigStore} of a process from the settings. Stateless.
 *
 * <p>A process has one store, since it counts the keys and knows what it has reported. That of a
 * resident process is in {@code LocalConfiguration}, that of a process that Serf has forked in
 * {@code ForkedNode}, that of any other command in its {@code Invocation}. All others get it from
 * there.
 */
public final class ConfigStoreSettings {
  private ConfigStoreSettings() {}

  /** Creates the store of the configuration directory, which has read nothing yet. */
  public static ConfigStore open(Settings settings, Consumer<String> notices) {
    return new ConfigStore(
        settings.value(SettingsTable.CONF_DIR),
        new FileStore(Clock.systemUTC(), notices),
        Clock.systemUTC(),
        settings.value(SettingsTable.CONFIG_HISTORY),
        mode(settings),
        notices);
  }

  /** Gives reloaded settings to the store of their configuration directory. */
  public static void reload(Settings settings, ConfigStore store) {
    store.configure(settings.value(SettingsTable.CONFIG_HISTORY), mode(settings));
  }

  private static OptionalInt mode(Settings settings) {
    return settings.origin(SettingsTable.CONFIG_MODE).source() == Origin.Source.DEFAULT
        ? OptionalInt.empty()
        : OptionalInt.of(settings.value(SettingsTable.CONFIG_MODE));
  }
}
