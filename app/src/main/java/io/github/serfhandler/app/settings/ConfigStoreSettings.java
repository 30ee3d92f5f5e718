package io.github.serfhandler.app.settings;

import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.files.FileStore;
import java.time.Clock;
import java.util.OptionalInt;
import java.util.function.Consumer;

/**
 * Creates the {@link LocalStore} of a process from the settings. Stateless.
 *
 * <p>A process must have only one store, because the store counts the keys and remembers what it
 * has reported. It is held by {@code LocalConfiguration} in a long-running process, by {@code
 * ForkedNode} in a process forked by the Serf agent, and by the {@code Invocation} in any other
 * command. All other classes obtain it from there.
 */
public final class ConfigStoreSettings {
  private ConfigStoreSettings() {}

  /** Creates the store for the configuration directory, without reading anything yet. */
  public static LocalStore open(Settings settings, Consumer<String> notices) {
    return new LocalStore(
        settings.confDir(),
        new FileStore(Clock.systemUTC(), notices),
        Clock.systemUTC(),
        settings.value(SettingsTable.CONFIG_HISTORY),
        mode(settings),
        notices);
  }

  /** Applies reloaded settings to the existing store of their configuration directory. */
  public static void reload(Settings settings, LocalStore store) {
    store.configure(settings.value(SettingsTable.CONFIG_HISTORY), mode(settings));
  }

  private static OptionalInt mode(Settings settings) {
    return settings.isDefault(SettingsTable.CONFIG_MODE)
        ? OptionalInt.empty()
        : OptionalInt.of(settings.value(SettingsTable.CONFIG_MODE));
  }
}
