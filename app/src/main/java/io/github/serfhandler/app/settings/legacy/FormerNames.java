package io.github.serfhandler.app.settings.legacy;

import io.github.serfhandler.app.settings.Origin;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsLoader.Value;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.settings.ValueTypes;
import io.github.serfhandler.source.KeyLayout;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The deprecated names that settings had in older releases. They are still accepted, and only this
 * class knows them. Stateless.
 *
 * <p>Some environment variables were renamed; if both names are set, the current one takes
 * precedence. Two settings were removed: {@code etcd.prefixes}, which became the prefix of {@code
 * watch.keys}, and {@code etcd.lock}, which kept several watchers from publishing the same change
 * and is unnecessary because duplicates are harmless.
 */
public final class FormerNames {
  private static final String PREFIX = "SERF_HANDLER_";

  /** The deprecated variable names, without their prefix, by setting key. */
  private static final Map<String, String> VARIABLES =
      Map.ofEntries(
          Map.entry("config.trusted", "TRUSTED"),
          Map.entry("config.signing_key_file", "SIGNING_KEY"),
          Map.entry("config.event_limit", "EVENT_LIMIT"),
          Map.entry("config.query_limit", "QUERY_LIMIT"),
          Map.entry("files.defaults", "DEFAULT_FILES"),
          Map.entry("files.render", "FILES"),
          Map.entry("guard.enabled", "GUARD"),
          Map.entry("handlers.jars", "HANDLERS"),
          Map.entry("handlers.scripts", "SCRIPTS"),
          Map.entry("handlers.timeout", "HANDLER_TIMEOUT"),
          Map.entry("handlers.queue", "HANDLER_QUEUE"),
          Map.entry("handlers.answer_limit", "ANSWER_LIMIT"));

  private static final Setting<List<String>> ETCD_PREFIXES =
      new Setting<>(
          "etcd.prefixes",
          "--prefix",
          PREFIX + "ETCD_PREFIXES",
          ValueTypes.texts("PREFIX", ","),
          null,
          "now watch.keys");

  private static final Setting<Boolean> ETCD_LOCK =
      new Setting<>(
          "etcd.lock",
          "--lock",
          PREFIX + "ETCD_LOCK",
          ValueTypes.onOff(),
          null,
          "no longer needed");

  /** The removed settings. Each summary says what replaces it. */
  public static final List<Setting<?>> SETTINGS = List.of(ETCD_PREFIXES, ETCD_LOCK);

  /** The commands that accept the flags of the removed settings. */
  private static final Set<String> COMMANDS = Set.of("agent", "etcd", "watch etcd", "doctor");

  private FormerNames() {}

  /**
   * A deprecated name that is still accepted.
   *
   * @param name a variable, a flag with {@code --}, or a key of the settings file
   * @param replacement what replaces it
   */
  public record FormerName(String name, String replacement) {
    @Override
    public String toString() {
      return name + " (" + replacement + ")";
    }
  }

  /** Returns all former names, in the order of the settings. */
  public static List<FormerName> all() {
    List<FormerName> names = new ArrayList<>();
    SettingsTable.ALL.forEach(setting -> variable(setting).ifPresent(names::add));
    for (Setting<?> setting : SETTINGS) {
      for (String name : List.of(setting.key(), setting.flag(), setting.variable())) {
        names.add(new FormerName(name, setting.summary()));
      }
    }
    return names;
  }

  /** Returns the former variable of a setting, if it has one. */
  private static Optional<FormerName> variable(Setting<?> setting) {
    return Optional.ofNullable(VARIABLES.get(setting.key()))
        .map(name -> new FormerName(PREFIX + name, "now " + setting.variable()));
  }

  /**
   * Returns the deprecated variable of a setting if it applies, that is, if it is set and the
   * current variable is not.
   */
  public static Optional<FormerName> variable(Setting<?> setting, Map<String, String> environment) {
    return variable(setting)
        .filter(former -> environment.getOrDefault(setting.variable(), "").isEmpty())
        .filter(former -> !environment.getOrDefault(former.name(), "").isEmpty());
  }

  /** Returns the deprecated flags that a command accepts. */
  public static List<Setting<?>> flags(String command) {
    return COMMANDS.contains(command) ? SETTINGS : List.of();
  }

  /** Returns the removed setting with this YAML key; null if there is none. */
  public static @Nullable Setting<?> setting(String key) {
    for (Setting<?> setting : SETTINGS) { // A stream would add a millisecond to every startup.
      if (setting.key().equals(key)) {
        return setting;
      }
    }
    return null;
  }

  /**
   * Translates the values of removed settings into their current equivalents.
   *
   * @param values the values behind {@code settings}, which are updated in place
   * @param used receives the deprecated names that are in use
   */
  public static void replace(
      Settings settings, Map<Setting<?>, Value> values, List<FormerName> used) {
    Optional<List<String>> prefixes = settings.get(ETCD_PREFIXES);
    if (prefixes.isPresent() && !prefixes.get().isEmpty()) {
      Setting<List<KeyLayout>> keys = SettingsTable.WATCH_KEYS;
      List<KeyLayout> patterns =
          prefixes.get().stream()
              .flatMap(
                  prefix -> settings.value(keys).stream().map(each -> withPrefix(prefix, each)))
              .toList();
      Origin origin = settings.origin(ETCD_PREFIXES);
      String text = keys.type().format(patterns);
      values.put(keys, new Value(patterns, origin, text));
      String replacement = patterns.size() == 1 ? text : "[" + text.replace("\n", ", ") + "]";
      used.add(new FormerName(name(ETCD_PREFIXES, origin), "now watch.keys: " + replacement));
    }
    if (settings.get(ETCD_LOCK).isPresent()) {
      used.add(new FormerName(name(ETCD_LOCK, settings.origin(ETCD_LOCK)), ETCD_LOCK.summary()));
    }
  }

  private static String name(Setting<?> setting, Origin origin) {
    return origin.source() == Origin.Source.FILE ? setting.key() : origin.location();
  }

  /** Prepends a prefix to a key pattern, collapsing a double slash between them. */
  private static KeyLayout withPrefix(String prefix, KeyLayout layout) {
    if (layout.head().startsWith(prefix)) {
      return layout; // The pattern already includes the prefix.
    }
    boolean hasBoth = prefix.endsWith("/") && layout.head().startsWith("/");
    String head = (hasBoth ? prefix.substring(0, prefix.length() - 1) : prefix) + layout.head();
    return new KeyLayout(layout.productFirst(), head, layout.between(), layout.tail());
  }
}
