package io.github.serfhandler.app.settings;

import io.github.serfhandler.app.settings.SettingsLoader.Value;
import io.github.serfhandler.app.settings.legacy.FormerNames.FormerName;
import io.github.serfhandler.app.settings.validation.UnknownVariables;
import io.github.serfhandler.files.StateFile;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** The settings of a run, each with its origin. Declared in {@link SettingsTable}. Immutable. */
public final class Settings {
  private final Map<Setting<?>, Value> values;
  private final SettingsLoader loader;

  Settings(Map<Setting<?>, Value> values, SettingsLoader loader) {
    this.values = values;
    this.loader = loader;
  }

  public static Settings defaults() {
    return SettingsLoader.load(Map.of(), Map.of());
  }

  /** Returns a copy that points to the Serf agent at another address and has no RPC key. */
  public Settings withRpcAddr(InetSocketAddress rpcAddr, String origin) {
    Settings changed = with(SettingsTable.RPC_ADDR, rpcAddr, origin);
    changed.values.remove(SettingsTable.RPC_AUTH);
    return changed;
  }

  /** Returns a copy in which one setting has a different value. */
  public <T> Settings with(Setting<T> setting, T value, String origin) {
    Map<Setting<?>, Value> changed = new HashMap<>(values);
    changed.put(setting, new Value(value, new Origin(Origin.Source.FLAG, origin), ""));
    return new Settings(changed, loader);
  }

  /**
   * Reads the settings file, its drop-ins and the secret files again. Flags and environment
   * variables keep their values.
   *
   * @throws SettingsException if the new settings are invalid
   */
  public Settings reload() {
    return loader.reload();
  }

  /** Returns whether these are the settings of {@code agent --dev}. */
  public boolean isDevelopment() {
    return loader.isDevelopment();
  }

  /** Returns the {@link SettingsLoader#fileVersion} that was read; empty if there is no file. */
  public String fileVersion() {
    return loader.files.version;
  }

  /** Returns the settings file, its drop-in directory if it has one, and the drop-ins. */
  public List<Path> files() {
    return List.copyOf(loader.files.files);
  }

  /**
   * Returns one line for each part of the settings that has no effect because a file that it names
   * is missing or invalid.
   */
  public List<String> failures() {
    return List.copyOf(loader.failures);
  }

  /** Returns one line for each likely mistake in the files that the settings name. */
  public List<String> warnings() {
    return List.copyOf(loader.warnings);
  }

  /**
   * Returns the errors, one line each, if these settings are the valid remainder from {@link
   * SettingsException#validSettings}.
   */
  public List<String> problems() {
    return List.copyOf(loader.problems);
  }

  /** Returns whether the settings file or a drop-in was read. */
  public boolean hasFile() {
    return !loader.files.texts.isEmpty();
  }

  /**
   * Returns the deprecated setting names that are in use, so that users can be told their
   * replacements.
   */
  public List<FormerName> formerNames() {
    return List.copyOf(loader.formerNames);
  }

  /** Returns one line for each environment variable that looks like a misspelt setting. */
  public List<String> misspeltVariables() {
    return UnknownVariables.misspelt(loader.environment);
  }

  /** Returns the keys of the settings that differ from earlier ones, in the order of the table. */
  public List<String> changesSince(Settings earlier) {
    List<String> keys = new ArrayList<>();
    for (Setting<?> setting : SettingsTable.ALL) {
      Value now = values.get(setting);
      Value before = earlier.values.get(setting);
      // An empty string differs from no value: for example, it means no products at all.
      if (!Objects.equals(now == null ? null : now.text(), before == null ? null : before.text())) {
        keys.add(setting.key());
      }
    }
    return keys;
  }

  /**
   * Returns the value of a setting that has a default.
   *
   * @throws IllegalArgumentException if it has neither a value nor a default
   */
  public <T> T value(Setting<T> setting) {
    Optional<T> value = get(setting);
    if (value.isEmpty()) {
      throw new IllegalArgumentException(setting + " has no value");
    }
    return value.get();
  }

  /** Returns the value of a setting; empty if there is none. */
  public <T> Optional<T> get(Setting<T> setting) {
    Value value = values.get(setting);
    // The cast is safe because each value was parsed by its setting's type.
    @SuppressWarnings("unchecked")
    @Nullable T typed = value == null ? null : (@Nullable T) value.value();
    return Optional.ofNullable(typed);
  }

  /**
   * Returns the environment variables for child processes, with which {@code serf} and {@code
   * serf-handler} find the same Serf agent and settings as this process.
   */
  public Map<String, String> variables() {
    Map<String, String> variables = new HashMap<>();
    if (!isDefault(SettingsTable.RPC_ADDR)) {
      variables.put(SettingsTable.RPC_ADDR.variable(), text(SettingsTable.RPC_ADDR));
    }
    for (Setting<Path> file : List.of(SettingsTable.CONFIG, SettingsTable.RPC_AUTH_FILE)) {
      Origin.Source source = origin(file).source();
      if (source == Origin.Source.FLAG || source == Origin.Source.ENVIRONMENT) {
        get(file)
            .ifPresent(path -> variables.put(file.variable(), path.toAbsolutePath().toString()));
      }
    }
    return variables;
  }

  /** Returns whether no file, variable or flag sets a setting. */
  public boolean isDefault(Setting<?> setting) {
    return origin(setting).source() == Origin.Source.DEFAULT;
  }

  /** Returns whether the value of a setting comes from the command line. */
  public boolean isFlag(Setting<?> setting) {
    return origin(setting).source() == Origin.Source.FLAG;
  }

  /** Returns where the value of a setting is from. */
  public Origin origin(Setting<?> setting) {
    Value value = values.get(setting);
    return value == null ? Origin.DEFAULT : value.origin();
  }

  /**
   * Formats a value as a user would write it, or as {@code -} if there is none. Secrets are hidden.
   */
  public <T> String text(Setting<T> setting) {
    Optional<T> value = get(setting);
    return value.isPresent() ? setting.type().format(value.get()) : "-";
  }

  /** Returns the directory for generated files, configuration and state. */
  public Path confDir() {
    return value(SettingsTable.CONF_DIR);
  }

  /** Returns the subdirectory of {@link #confDir} in which serf-handler keeps its own state. */
  public Path stateDir() {
    return confDir().resolve(StateFile.FOLDER);
  }

  /**
   * Returns the directories that may hold this node's published configuration: the effective
   * configuration directory and, if a flag or variable overrides it, the one from the settings
   * file.
   */
  public List<Path> configDirs() {
    Path usual = loader.fileConfDir;
    Path confDir = confDir();
    return usual == null || usual.equals(confDir) ? List.of(confDir) : List.of(confDir, usual);
  }

  /** Returns the etcd password, rereading it if it comes from a file that is currently readable. */
  public Secret currentEtcdPassword() {
    Secret first = value(SettingsTable.ETCD_PASSWORD);
    Origin file = origin(SettingsTable.ETCD_PASSWORD_FILE);
    try {
      return origin(SettingsTable.ETCD_PASSWORD).equals(file)
          ? Secret.read(value(SettingsTable.ETCD_PASSWORD_FILE), SettingsTable.ETCD_PASSWORD.type())
          : first;
    } catch (IllegalArgumentException e) {
      return first; // The file is probably being replaced.
    }
  }
}
