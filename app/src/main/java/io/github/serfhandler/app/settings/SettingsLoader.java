package io.github.serfhandler.app.settings;

import io.github.serfhandler.app.settings.InvalidValueException.LineError;
import io.github.serfhandler.app.settings.legacy.FormerNames;
import io.github.serfhandler.app.settings.legacy.FormerNames.FormerName;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.config.validation.Rule;
import io.github.serfhandler.util.advice.ForeignFile;
import io.github.serfhandler.util.advice.NameSuggestions;
import io.github.serfhandler.util.advice.SuspectText;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Loads the settings of a run. In decreasing precedence, values come from flags, the environment,
 * the settings file, its {@link DropIns} and the defaults. All files are validated, including
 * overridden values. Not thread-safe.
 */
public final class SettingsLoader {
  /** The settings file of the installed service, which all commands read by default. */
  public static final Path DEFAULT_FILE = Path.of("/etc/serf-handler/serf-handler.yml");

  /** The flag that marks the settings of a development node. */
  public static final String DEVELOPMENT = "--dev";

  final Map<String, String> environment;
  private final Map<String, String> flags;
  private final @Nullable Path defaultFile;
  private final List<Setting<?>> used;
  private final boolean acceptsInsecureFile;

  private final Map<Setting<?>, Value> values = new HashMap<>();
  private final Settings settings = new Settings(values, this);

  /** The values of the file that is being parsed. */
  private final Map<Setting<?>, Value> fileValues = new HashMap<>();

  /** The errors found, one line each. */
  final List<String> problems = new ArrayList<>();

  /** Whether the settings file itself has been read and is not empty. */
  private boolean hasFile;

  /** Whether a flag is invalid or an explicitly named settings file is unusable. */
  private boolean hasInvalidFlag;

  /** The deprecated setting names that are in use. */
  final List<FormerName> formerNames = new ArrayList<>();

  /** See {@link Settings#failures}. */
  final List<String> failures = new ArrayList<>(0);

  /** See {@link Settings#warnings}. */
  final List<String> warnings = new ArrayList<>(0);

  final SettingsTexts files;

  /**
   * The configuration directory before flags and environment variables are applied; null if it is
   * invalid.
   */
  @Nullable Path fileConfDir;

  /**
   * The value of a setting. Immutable.
   *
   * @param value null if an empty secret overrides another one
   * @param text the unparsed value, used to detect changes
   */
  public record Value(@Nullable Object value, Origin origin, String text) {}

  private SettingsLoader(
      Map<String, String> environment,
      Map<String, String> flags,
      @Nullable Path defaultFile,
      List<Setting<?>> used,
      boolean acceptsInsecureFile) {
    this.environment = environment;
    this.flags = flags;
    this.defaultFile = defaultFile;
    this.used = used;
    this.acceptsInsecureFile = acceptsInsecureFile;
    this.files = new SettingsTexts(acceptsInsecureFile, problems);
  }

  /** Loads all settings, without a default settings file. */
  public static Settings load(Map<String, String> environment, Map<String, String> flags) {
    return load(environment, flags, null, SettingsTable.ALL, false);
  }

  /**
   * Loads the settings of a run.
   *
   * @param environment the environment; an empty variable is treated as not set
   * @param flags the flag values by name ({@code --rpc-addr})
   * @param defaultFile the file to read, if it exists, when no other is specified; null for none
   * @param used the settings that the command uses; the files of other secrets are not read
   * @param acceptsInsecureFile whether root may use a settings file that other users can modify,
   *     which lets them run programs as root
   * @throws SettingsException if a value is invalid or a file cannot be read
   */
  public static Settings load(
      Map<String, String> environment,
      Map<String, String> flags,
      @Nullable Path defaultFile,
      List<Setting<?>> used,
      boolean acceptsInsecureFile) {
    return new SettingsLoader(environment, flags, defaultFile, used, acceptsInsecureFile).load();
  }

  boolean isDevelopment() {
    return flags.containsKey(DEVELOPMENT);
  }

  /** Reads everything again; see {@link Settings#reload}. */
  Settings reload() {
    SettingsLoader next =
        new SettingsLoader(environment, flags, defaultFile, used, acceptsInsecureFile);
    Settings settings = next.load();
    if (hasFile && !next.hasFile) {
      throw new SettingsException(
          List.of(
              SafeText.escape(String.valueOf(value(SettingsTable.CONFIG)))
                  + ": is empty or missing; restart to run without a settings file"));
    }
    return settings;
  }

  private Settings load() {
    for (Setting<?> setting : SettingsTable.ALL) {
      if (setting.defaultText() != null) {
        set(setting, setting.defaultText(), Origin.DEFAULT);
      }
    }
    readText(SettingsTable.CONFIG);
    if (value(SettingsTable.CONFIG) instanceof Path file) {
      hasInvalidFlag |= !readFiles(file, "");
    } else if (defaultFile != null
        && problems.isEmpty()
        // A broken link is an error, not a missing file.
        && !Files.notExists(defaultFile, LinkOption.NOFOLLOW_LINKS)) {
      values.put(SettingsTable.CONFIG, new Value(defaultFile, Origin.DEFAULT, ""));
      readFiles(defaultFile, "; --config=/dev/null ignores this file");
    }
    fileConfDir = value(SettingsTable.CONF_DIR) instanceof Path path ? path : null;
    for (Setting<?> setting : SettingsTable.ALL) {
      if (!setting.equals(SettingsTable.CONFIG)) {
        readText(setting);
      }
    }
    FormerNames.SETTINGS.forEach(this::readText);
    FormerNames.replace(settings, values, formerNames);
    checkCombinations();
    if (!problems.isEmpty()) {
      throw new SettingsException(problems, hasInvalidFlag ? null : settings);
    }
    return settings;
  }

  /**
   * Returns the path of a file, a space, and a word that changes when the file or its drop-ins
   * change; empty if it is not a regular file.
   */
  public static String fileVersion(Path file) {
    return SettingsTexts.version(file);
  }

  private @Nullable Object value(Setting<?> setting) {
    return settings.get(setting).orElse(null);
  }

  private Origin origin(Setting<?> setting) {
    return settings.origin(setting);
  }

  private void problem(Setting<?> setting, String text) {
    problems.add(origin(setting) + ": " + text);
  }

  private void set(Setting<?> setting, String text, Origin origin) {
    try {
      values.put(setting, new Value(setting.type().parse(text), origin, text));
    } catch (IllegalArgumentException e) {
      problems.add(origin + ": " + e.getMessage());
      hasInvalidFlag |= origin.source() == Origin.Source.FLAG;
    }
  }

  /** Reads the flag or the environment variable of a setting. */
  private void readText(Setting<?> setting) {
    String flag = flags.get(setting.flag());
    String variable = setting.variable();
    if (!setting.type().hasText()) {
      return;
    }
    if (flag != null) {
      set(setting, flag, new Origin(Origin.Source.FLAG, setting.flag()));
      return;
    }
    if (environment.getOrDefault(variable, "").isEmpty() && acceptsEtcdctl(setting)) {
      variable = "ETCDCTL_" + setting.flag().substring(2).toUpperCase(Locale.ROOT);
    }
    Optional<FormerName> former = FormerNames.variable(setting, environment);
    if (former.isPresent()) {
      variable = former.get().name();
      formerNames.add(former.get());
    }
    String text = environment.getOrDefault(variable, "");
    // Strip the CR left by an environment file with Windows line endings.
    if (text.endsWith("\r")) {
      text = text.substring(0, text.length() - 1);
    }
    if (!text.isEmpty()) {
      set(setting, text, new Origin(Origin.Source.ENVIRONMENT, variable));
    }
  }

  /**
   * Returns whether etcdctl's environment variable applies to a setting. It does for {@code watch
   * etcd} and {@code doctor}, but not for {@code agent}.
   */
  private boolean acceptsEtcdctl(Setting<?> setting) {
    return setting.key().startsWith("etcd.")
        && value(setting) == null
        && used.contains(SettingsTable.ETCD_ENDPOINTS)
        && (!used.contains(SettingsTable.WATCH_DIR) || acceptsInsecureFile);
  }

  /** Reads a settings file and its drop-ins, and returns whether the file itself is usable. */
  private boolean readFiles(Path file, String hintIfUnreadable) {
    boolean isUsable = files.read(file, hintIfUnreadable);
    hasFile = files.texts.containsKey(file);
    for (Map.Entry<Path, String> text : files.texts.entrySet()) {
      fileValues.clear();
      parseFile(text.getKey(), text.getValue());
      warnings.addAll(DropIns.warnings(fileValues, values));
      DropIns.apply(fileValues, values);
    }
    return isUsable;
  }

  private void parseFile(Path file, String text) {
    String name = SafeText.escape(file.toString());
    List<LineError> found = new ArrayList<>();
    Map<String, YamlNode> fields = SettingsFile.parse(text, found);
    readFields("", fields, name, found);
    new MisreadFields(name, warnings).check(fields);
    if (!found.isEmpty()) {
      if (fields.isEmpty()) {
        readFields("", SettingsFile.parseSeparately(text), name, new ArrayList<>());
      }
      ForeignFile.rejectedData(text).ifPresent(advice -> problems.add(name + ": " + advice));
      found.sort(Comparator.comparingInt(LineError::line));
      found.forEach(
          problem -> problems.add(name + ":" + problem.line() + ": " + problem.message()));
    }
  }

  /**
   * Reads the settings in a mapping.
   *
   * @param prefix the keys of the enclosing mappings, each followed by a dot
   */
  private void readFields(
      String prefix, Map<String, YamlNode> fields, String file, List<LineError> found) {
    String above = "";
    for (Map.Entry<String, YamlNode> field : fields.entrySet()) {
      String key = prefix + field.getKey();
      YamlNode node = field.getValue();
      Setting<?> setting = null;
      boolean isGroup = false;
      for (Setting<?> known : SettingsTable.ALL) {
        setting = known.inFile() && known.key().equals(key) ? known : setting;
        isGroup |= known.inFile() && known.key().startsWith(key + ".");
      }
      if (setting == null) {
        setting = FormerNames.setting(key);
      }
      if (setting != null) {
        try {
          Object value = value(setting, node, file);
          Origin origin = new Origin(Origin.Source.FILE, file + ":" + node.line());
          fileValues.put(setting, new Value(value, origin, node.toString()));
        } catch (IllegalArgumentException e) {
          found.addAll(InvalidValueException.problems(e, key + ": ", node.line()));
        }
      } else if (!isGroup) {
        found.add(
            new LineError(node.line(), SafeText.escape(key) + ": unknown key" + hint(key, above)));
      } else if (node.fields() != null) {
        readFields(key + ".", node.fields(), file, found);
      } else if (!node.isNull()) {
        found.add(new LineError(node.line(), key + ": " + groupProblem(key, node)));
      } else {
        above = key;
      }
    }
  }

  private Object value(Setting<?> setting, YamlNode node, String file) {
    Value earlier = fileValues.get(setting);
    if (earlier != null) {
      int line = Integer.parseInt(earlier.origin().location().substring(file.length() + 1));
      throw new IllegalArgumentException(SettingsFile.duplicate(line));
    }
    return setting.type().read(node.requireValue());
  }

  /**
   * Returns the error and remedy for a group that has a value instead of nested settings. The value
   * is not quoted.
   */
  private static String groupProblem(String group, YamlNode node) {
    String text = String.valueOf(node.text());
    for (Setting<?> setting : SettingsTable.ALL) {
      String name = setting.key().substring(setting.key().indexOf('.') + 1);
      if (setting.key().equals(group + "." + name) && text.startsWith(name + ":")) {
        return "a space is missing after " + name + ":";
      }
    }
    return node.items() == null
        ? "is a group of settings; write them on indented lines below it"
        : "is a list; remove the dashes (-) before its settings";
  }

  /**
   * Suggests the key that the user probably meant.
   *
   * @param above the preceding group if it has no settings; otherwise empty
   */
  private static String hint(String key, String above) {
    Optional<String> confusing = SuspectText.confusing(key);
    if (confusing.isPresent()) {
      return "; it has " + confusing.get();
    }
    if (key.equals("role") || key.equals("zone")) {
      return "; it is a tag of the node, so run: serf-handler join --" + key + " NAME";
    }
    List<String> keys = new ArrayList<>();
    for (Setting<?> setting : SettingsTable.ALL) {
      if (setting.key().equals(above + "." + key)) {
        return "; to be " + setting + ", it must be indented below " + above + ":";
      }
      if (setting.flag().equals(key) || setting.variable().equals(key)) {
        return NameSuggestions.suggestion(setting.toString());
      }
      keys.add(setting.key());
      keys.add(setting.key().split("\\.", 2)[0]);
    }
    String meant = NameSuggestions.hint(key, keys);
    return meant.isEmpty() ? "; remove it, or install a version that supports it" : meant;
  }

  private void checkCombinations() {
    for (Map.Entry<Setting<Secret>, Setting<Path>> pair : SettingsTable.SECRET_FILES) {
      readSecretFile(pair.getKey(), pair.getValue());
    }
    splitEtcdUser();
    requireDistinctServices();
    readServicesDir();
    // Avoid lambdas, which would slow the startup of the event command.
    for (Rule rule : settings.value(SettingsTable.CONFIG_RULES)) {
      if (rule.schema().isPresent() && rule.schema().get().problem().isPresent()) {
        failures.add(schemaFailure(settings, rule.schema().get().problem().get()));
      }
    }
    if (!problems.isEmpty()) {
      return;
    }
    if (used.contains(SettingsTable.PEER_SECRET)
        && value(SettingsTable.PEER_LISTEN) != null
        && value(SettingsTable.PEER_SECRET) == null
        && value(SettingsTable.KEYRING_FILE) == null) {
      problem(
          SettingsTable.PEER_LISTEN,
          "peer.listen: without a secret, anyone could read the configuration from this port; write the same secret to a file on all nodes and set peer.secret_file");
    }
    if (used.contains(SettingsTable.API_TOKEN)
        && value(SettingsTable.API_LISTEN) instanceof InetSocketAddress address
        && value(SettingsTable.API_TOKEN) == null
        && !(value(SettingsTable.API_CLIENT_NETWORKS) instanceof List<?> list && !list.isEmpty())
        && !LocalPorts.isLoopback(address)
        && !(isDevelopment() && flags.containsKey(SettingsTable.API_LISTEN.flag()))) {
      problem(
          SettingsTable.API_LISTEN,
          "api.listen: other machines can reach this address, so the API requires a token; write one to a file and set api.token_file, or list the networks that may read without it in api.client_networks, or listen at 127.0.0.1");
    }
    if (value(SettingsTable.API_ALLOW) instanceof List<?> users
        && !users.isEmpty()
        && value(SettingsTable.API_SOCKET) == null) {
      problem(
          SettingsTable.API_ALLOW,
          "api.allow: clients can be identified only on a Unix socket; set api.socket as well");
    }
    if (used.contains(SettingsTable.ETCD_PASSWORD)) {
      requireBoth(SettingsTable.ETCD_USER, SettingsTable.ETCD_PASSWORD);
    }
    requireBoth(SettingsTable.API_CERT_FILE, SettingsTable.API_KEY_FILE);
    requireBoth(SettingsTable.ETCD_CERT_FILE, SettingsTable.ETCD_KEY_FILE);
    if (origin(SettingsTable.POLL_PROBE).source() == Origin.Source.DEFAULT
        && settings
                .value(SettingsTable.POLL_PROBE)
                .compareTo(settings.value(SettingsTable.POLL_MEMBERS_MAX))
            > 0) {
      values.put(SettingsTable.POLL_PROBE, values.get(SettingsTable.POLL_MEMBERS_MAX));
    }
    requireOrder(SettingsTable.POLL_PROBE, SettingsTable.POLL_MEMBERS_MAX);
    requireOrder(SettingsTable.GUARD_WINDOW, SettingsTable.GUARD_HOLD);
  }

  /** Returns the message for an unusable schema. */
  public static String schemaFailure(Settings settings, String why) {
    return settings.origin(SettingsTable.CONFIG_RULES) + ": config.rules: " + why;
  }

  /** Adds the services from Consul service definitions, if the command uses services. */
  private void readServicesDir() {
    if (used.contains(SettingsTable.SERVICES)
        && value(SettingsTable.SERVICES_DIR) instanceof Path directory) {
      ServicesDir files =
          ServicesDir.read(
              settings.value(SettingsTable.SERVICES),
              directory,
              acceptsInsecureFile || !FilePermissions.isRoot());
      String text = settings.text(SettingsTable.SERVICES) + files.texts();
      Origin origin = origin(SettingsTable.SERVICES_DIR);
      values.put(SettingsTable.SERVICES, new Value(files.services(), origin, text));
      files.problems().forEach(why -> failures.add(origin + ": services_dir: " + why));
      files.warnings().forEach(why -> warnings.add(origin + ": services_dir: " + why));
    }
  }

  /**
   * Accepts {@code USER:PASSWORD} as etcdctl does. This password overrides one with lower
   * precedence.
   */
  private void splitEtcdUser() {
    Origin origin = origin(SettingsTable.ETCD_USER);
    if (value(SettingsTable.ETCD_USER) instanceof String text
        && text.indexOf(':') > 0
        && (value(SettingsTable.ETCD_PASSWORD) == null
            || origin.source().compareTo(origin(SettingsTable.ETCD_PASSWORD).source()) > 0)) {
      int colon = text.indexOf(':');
      set(SettingsTable.ETCD_USER, text.substring(0, colon), origin);
      set(SettingsTable.ETCD_PASSWORD, text.substring(colon + 1), origin);
    }
  }

  private void requireDistinctServices() {
    Set<String> endpoints = new HashSet<>();
    if (value(SettingsTable.SERVICES) instanceof List<?> services) {
      for (Object service : services) {
        if (!endpoints.add(service.toString())) {
          problem(SettingsTable.SERVICES, "services: " + service + " occurs twice; remove one");
        }
      }
    }
  }

  private void requireBoth(Setting<?> one, Setting<?> other) {
    boolean hasOne = value(one) != null;
    if (hasOne != (value(other) != null)) {
      Setting<?> given = hasOne ? one : other;
      problem(given, given + " needs " + (hasOne ? other : one) + " as well; set both");
    }
  }

  private void requireOrder(Setting<Duration> first, Setting<Duration> second) {
    if (value(first) instanceof Duration shorter
        && value(second) instanceof Duration longer
        && shorter.compareTo(longer) > 0) {
      problem(
          origin(first).source() == Origin.Source.DEFAULT ? second : first,
          "%s (%s) is longer than %s (%s); decrease the first or increase the second"
              .formatted(
                  first, first.type().format(shorter), second, second.type().format(longer)));
    }
  }

  /** Reads a secret from its file if the file has precedence and the command uses the secret. */
  private void readSecretFile(Setting<Secret> secret, Setting<Path> secretFile) {
    Origin origin = origin(secretFile);
    if (value(secretFile) instanceof Path path) {
      int precedence = origin.source().compareTo(origin(secret).source());
      if (value(secret) != null && precedence == 0) {
        problem(
            secretFile,
            "%s: %s is also set (%s); remove one of them"
                .formatted(secretFile, secret, origin(secret)));
      } else if (used.contains(secret) && (value(secret) == null || precedence > 0)) {
        try {
          Secret read = Secret.read(path, secret.type());
          values.put(secret, new Value(read, origin, read.reveal()));
        } catch (IllegalArgumentException e) {
          problem(secretFile, secretFile + ": " + e.getMessage());
        }
      }
    }
    if (value(secret) instanceof Secret value && value.reveal().isEmpty()) {
      values.put(secret, new Value(null, origin(secret), ""));
    }
  }
}
