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
 * The names that settings had in earlier builds. They keep working; no other class knows them.
 * Stateless.
 *
 * <p>Some variables have another name today. If both are set, the present one counts. And there
 * were two more settings: {@code etcd.prefixes}, which is now the begin of {@code watch.keys}, and
 * {@code etcd.lock}, which kept several watchers from publishing the same. Now that does no harm.
 */
public final class FormerNames {
  private static final String PREFIX = "SERF_HANDLER_";

  /** Variables, without their prefix, by the keys of their settings. */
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

  /** Settings that are no more; the summary says what replaces them. */
  public static final List<Setting<?>> SETTINGS = List.of(ETCD_PREFIXES, ETCD_LOCK);

  /** The commands that take their flags. */
  private static final Set<String> COMMANDS = Set.of("agent", "etcd", "watch etcd", "doctor");

  private FormerNames() {}

  /**
   * A name that still works.
   *
   * @param name a variable, a flag with {@code --}, or a key of the settings file
   * @param today what replaces it
   */
  public record FormerName(String name, String today) {
    @Override
    public String toString() {
      return name + " (" + today + ")";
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

  /** Returns the former variable of a setting if it counts, because only that one is set. */
  public static Optional<FormerName> variable(Setting<?> setting, Map<String, String> environment) {
    return variable(setting)
        .filter(former -> environment.getOrDefault(setting.variable(), "").isEmpty())
        .filter(former -> !environment.getOrDefault(former.name(), "").isEmpty());
  }

  /** Returns the former flags of a command. */
  public static List<Setting<?>> flags(String command) {
    return COMMANDS.contains(command) ? SETTINGS : List.of();
  }

  /** Returns the former setting with this key in the settings file. */
  public static @Nullable Setting<?> setting(String key) {
    for (Setting<?> setting : SETTINGS) { // A stream would cost each start a millisecond.
      if (setting.key().equals(key)) {
        return setting;
      }
    }
    return null;
  }

  /**
   * Replaces the values of former settings by those that do the same today.
   *
   * @param values the values of these settings
   * @param used gets the names of the former settings that are in use
   */
  public static void replace(
      Settings settings, Map<Setting<?>, Value> values, List<FormerName> used) {
    Optional<List<String>> prefixes = settings.get(ETCD_PREFIXES);
    if (prefixes.isPresent() && !prefixes.get().isEmpty()) {
      Setting<List<KeyLayout>> keys = SettingsTable.WATCH_KEYS;
      List<KeyLayout> patterns =
          prefixes.get().stream()
              .flatMap(prefix -> settings.value(keys).stream().map(each -> below(prefix, each)))
              .toList();
      Origin origin = settings.origin(ETCD_PREFIXES);
      String text = keys.type().format(patterns);
      values.put(keys, new Value(patterns, origin, text));
      String today = patterns.size() == 1 ? text : "[" + text.replace("\n", ", ") + "]";
      used.add(new FormerName(name(ETCD_PREFIXES, origin), "now watch.keys: " + today));
    }
    if (settings.get(ETCD_LOCK).isPresent()) {
      used.add(new FormerName(name(ETCD_LOCK, settings.origin(ETCD_LOCK)), ETCD_LOCK.summary()));
    }
  }

  private static String name(Setting<?> setting, Origin origin) {
    return origin.source() == Origin.Source.FILE ? setting.key() : origin.place();
  }

  /** Returns the pattern below a prefix. Of two slashes between them, one counts. */
  private static KeyLayout below(String prefix, KeyLayout layout) {
    if (layout.head().startsWith(prefix)) {
      return layout; // It is a present one already.
    }
    boolean hasBoth = prefix.endsWith("/") && layout.head().startsWith("/");
    String head = (hasBoth ? prefix.substring(0, prefix.length() - 1) : prefix) + layout.head();
    return new KeyLayout(layout.productFirst(), head, layout.between(), layout.tail());
  }
}
