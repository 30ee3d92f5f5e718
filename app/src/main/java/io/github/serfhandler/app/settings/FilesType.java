package io.github.serfhandler.app.settings;

import io.github.serfhandler.app.settings.Fields.Field;
import io.github.serfhandler.app.settings.FileSetting.Format;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.exec.Program;
import io.github.serfhandler.files.DebounceDelay;
import io.github.serfhandler.haproxy.Balance;
import io.github.serfhandler.haproxy.Bind;
import io.github.serfhandler.haproxy.HaproxySettings;
import io.github.serfhandler.haproxy.HaproxySettings.Mode;
import io.github.serfhandler.haproxy.HaproxySettings.ServiceSettings;
import io.github.serfhandler.render.ServiceName;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The settings type of a generated file: {@code FORMAT}, {@code FORMAT=PATH}, {@code
 * template=IN[:OUT]}, or a mapping with more options. Immutable.
 */
final class FilesType extends MappingType<FileSetting> {
  private static final String CHECK_EXAMPLE = "[haproxy, -c, -f, \"" + Program.FILE + "\"]";

  static final class FileFields {
    static final List<Field<?>> ALL = new ArrayList<>();
    static final Field<Format> FORMAT = field("format", ValueTypes.oneOf(Format.values()));
    static final Field<Key> CONFIG =
        field("config", ValueTypes.converted("PRODUCT/KEY", Key::parse));
    static final Field<Path> TEMPLATE = field("template", ValueTypes.path("FILE"));
    static final Field<Path> PATH = field("path", ValueTypes.path("FILE"));
    static final Field<String> PRODUCT = field("product", ValueTypes.name());
    static final Field<Boolean> NODES = field("nodes", ValueTypes.onOff());
    static final Field<Integer> MODE = field("mode", ValueTypes.mode());
    static final Field<String> OWNER = field("owner", ValueTypes.text("USER:GROUP"));
    static final Field<List<String>> CHECK = field("check", new Fields.CommandType(CHECK_EXAMPLE));
    static final Field<List<String>> RELOAD =
        field("reload", new Fields.CommandType("[systemctl, reload, haproxy]"));
    static final Field<Duration> TIMEOUT = field("timeout", ValueTypes.duration("10ms", "1h"));
    static final Field<DebounceDelay> WAIT = field("wait", new WaitType());
    static final Field<Boolean> LOG_OUTPUT = field("log_output", ValueTypes.onOff());
    static final Field<Duration> SPREAD = field("spread", ValueTypes.duration("0s", "24h"));
    static final Field<Boolean> IN_PLACE = field("in_place", ValueTypes.onOff());
    static final Field<String> BLOCK = field("block", ValueTypes.name());
    static final Field<Map<String, Fields>> SERVICES = field("services", new Services());
    static final Field<Integer> SLOTS =
        field("slots", ValueTypes.integer(0, HaproxySettings.MAX_SLOTS));
    static final Field<Path> SOCKET = field("socket", ValueTypes.path("SOCKET"));
    static final Field<Path> HEAD = field("head", ValueTypes.path("FILE"));
    static final Field<Duration> DRAIN = field("drain", ValueTypes.duration("0s", "24h"));
    static final Field<Boolean> GRACEFUL = field("graceful", ValueTypes.onOff());
    static final Field<Mode> PROTOCOL = field("protocol", ValueTypes.oneOf(Mode.values()));
    static final Field<Balance> BALANCE = field("balance", ValueTypes.oneOf(Balance.values()));
    static final Field<String> HOST =
        field("host", ValueTypes.converted("HOST", HaproxySettings::requireHost));
    static final Field<Integer> KEEPALIVE = field("keepalive", ValueTypes.integer(1, 65_535));
    static final Field<Boolean> ZONE = field("zone", ValueTypes.onOff());
    static final Field<List<String>> BIND = field("bind", ValueTypes.texts("BIND", ","));

    /** The fields that can also be set for an individual service. */
    static final List<Field<?>> PER_SERVICE = List.of(PROTOCOL, BALANCE, HOST, BIND);

    private static <T> Field<T> field(String name, ValueType<T> type) {
      return Field.in(ALL, name, type);
    }
  }

  FilesType() {
    super("FORMAT[=PATH]", "");
  }

  @Override
  List<Field<?>> fields() {
    return FileFields.ALL;
  }

  @Override
  public FileSetting parse(String text) {
    Map<String, YamlNode> fields = new LinkedHashMap<>();
    int equals = text.indexOf('=');
    String format = equals < 0 ? text : text.substring(0, equals).strip();
    fields.put("format", YamlNode.ofText(format));
    if (equals >= 0) {
      String path = text.substring(equals + 1).strip();
      int colon = path.lastIndexOf(':');
      if (!format.equals("template")) {
        fields.put("path", YamlNode.ofText(path));
      } else if (colon < 0) {
        fields.put("template", YamlNode.ofText(path));
      } else {
        fields.put("template", YamlNode.ofText(path.substring(0, colon)));
        fields.put("path", YamlNode.ofText(path.substring(colon + 1)));
      }
    }
    return read(new YamlNode(0, null, null, fields));
  }

  @Override
  FileSetting of(Fields fields) {
    Optional<Key> config = fields.get(FileFields.CONFIG);
    if (config.isPresent()) {
      Path unused = fields.require(FileFields.PATH, "path: /etc/app/db.env");
    }
    Format format = config.isPresent() ? configFormat(fields) : format(fields);
    Optional<List<String>> check = fields.get(FileFields.CHECK);
    if (check.isPresent() && !Program.takesFile(check.get())) {
      throw fields.invalid(
          FileFields.CHECK,
          "has no argument for the new file; use %s as the placeholder, for example %s"
              .formatted(Program.FILE, CHECK_EXAMPLE));
    }
    String owner = fields.get(FileFields.OWNER).orElse(":group");
    if (!owner.matches("[^:]+:?|[^:]*:[^:]+")) {
      throw fields.invalid(
          FileFields.OWNER,
          SafeText.quote(owner)
              + " is not USER, USER:GROUP or :GROUP; use, for example, root:haproxy");
    }
    Map<ServiceName, Fields> services = services(fields);
    if (format == Format.NGINX
        && services.values().stream().anyMatch(service -> !service.names().isEmpty())) {
      throw fields.invalid(
          FileFields.SERVICES,
          "per-service settings apply only to haproxy; list only the service names");
    }
    if (format == Format.NGINX
        && fields.get(FileFields.BALANCE).equals(Optional.of(Balance.FIRST))) {
      throw fields.invalid(
          FileFields.BALANCE,
          "nginx does not support first; use roundrobin, leastconn, random or source");
    }
    return new FileSetting(format, fields, haproxy(fields, services));
  }

  /** Returns the format of a configuration file, which defaults to that of its file extension. */
  private static Format configFormat(Fields fields) {
    String path = fields.get(FileFields.PATH).map(Path::toString).orElse("");
    String ending = path.substring(path.lastIndexOf('.') + 1).replace("yml", "yaml");
    String word = fields.get(FileFields.FORMAT).map(Format::word).orElse(ending);
    for (Format format : Format.CONFIG_FORMATS) {
      if (format.word().equals(word)) {
        return format;
      }
    }
    throw fields.invalid(
        fields.get(FileFields.FORMAT).isEmpty() ? FileFields.PATH : FileFields.FORMAT,
        "does not specify a format for configuration; use a path that ends in .json, .yaml, .yml, .properties or .env, set a format such as format: env, or use a template for other formats");
  }

  private static Format format(Fields fields) {
    boolean hasTemplate = fields.get(FileFields.TEMPLATE).isPresent();
    Format format =
        fields.require(FileFields.FORMAT, hasTemplate ? "format: template" : "format: haproxy");
    if (format == Format.PROPERTIES) {
      throw fields.invalid(
          FileFields.FORMAT, "properties applies only to configuration; add config: PRODUCT/KEY");
    }
    if (format == Format.TEMPLATE) {
      Path unused = fields.require(FileFields.TEMPLATE, "template=app.conf.peb:/etc/app.conf");
    }
    for (Field<?> field : FileFields.ALL) {
      if (fields.names().contains(field.name()) && !format.allows(field.name())) {
        throw fields.invalid(
            field, "does not apply to the format " + format.word() + "; remove the line");
      }
    }
    return format;
  }

  private static HaproxySettings haproxy(Fields fields, Map<ServiceName, Fields> services) {
    HaproxySettings.Builder settings = HaproxySettings.builder();
    Optional<String> product = fields.get(FileFields.PRODUCT);
    product.ifPresent(settings::product);
    fields.get(FileFields.SLOTS).ifPresent(settings::slots);
    fields.get(FileFields.DRAIN).ifPresent(settings::drain);
    fields.get(FileFields.PROTOCOL).ifPresent(settings::mode);
    fields.get(FileFields.HEAD).ifPresent(settings::head);
    fields.get(FileFields.BALANCE).ifPresent(settings::balance);
    fields.get(FileFields.HOST).ifPresent(settings::host);
    Map<ServiceName, ServiceSettings> own = new LinkedHashMap<>();
    List<String> binds = new ArrayList<>(fields.get(FileFields.BIND).orElse(List.of()));
    services.forEach((name, service) -> {
      for (String bind : service.get(FileFields.BIND).orElse(List.of())) {
        binds.add(name.product() + "/" + name.service() + "=" + bind);
      }
      own.put(
          name,
          new ServiceSettings(
              service.get(FileFields.PROTOCOL),
              service.get(FileFields.BALANCE),
              service.get(FileFields.HOST)));
    });
    Field<?> field = FileFields.SOCKET;
    try {
      fields.get(FileFields.SOCKET).ifPresent(settings::socket);
      field = FileFields.BIND;
      return settings
          .services(own)
          .binds(
              binds.stream().map(bind -> Bind.parse(bind.replaceAll("\\s", ""), product)).toList())
          .build();
    } catch (IllegalArgumentException e) {
      throw fields.invalid(field, String.valueOf(e.getMessage()));
    }
  }

  private static Map<ServiceName, Fields> services(Fields fields) {
    Optional<String> product = fields.get(FileFields.PRODUCT);
    Map<ServiceName, Fields> services = new LinkedHashMap<>();
    for (Map.Entry<String, Fields> entry :
        fields.get(FileFields.SERVICES).orElse(Map.of()).entrySet()) {
      String text = entry.getKey();
      try {
        // A service name has the same syntax as a key.
        Key name = Key.parse(text.indexOf('/') < 0 ? product.orElse("") + "/" + text : text);
        if (name.product().equals(product.orElse(name.product()))) {
          services.put(new ServiceName(name.product(), name.name()), entry.getValue());
          continue;
        }
      } catch (RejectedException e) {
        // Reported below.
      }
      throw fields.invalid(
          FileFields.SERVICES,
          "%s is not a service of this file; use, for example, %s"
              .formatted(SafeText.quote(text), product.isPresent() ? "web" : "shop/web"));
    }
    return services;
  }

  /** Two durations, {@code MIN:MAX} or a mapping; without MAX it is four times MIN. */
  static final class WaitType extends ValueType<DebounceDelay> {
    private static final ValueType<Duration> TIME = ValueTypes.duration("0s", "1h");
    private static final Field<Duration> MIN = new Field<>("min", TIME);
    private static final Field<Duration> MAX = new Field<>("max", TIME);
    static final List<Field<?>> FIELDS = List.of(MIN, MAX);

    WaitType() {
      super("MIN[:MAX]");
    }

    @Override
    public DebounceDelay parse(String text) {
      int colon = text.indexOf(':');
      return colon < 0
          ? delay(TIME.parse(text), Optional.empty())
          : delay(
              TIME.parse(text.substring(0, colon)),
              Optional.of(TIME.parse(text.substring(colon + 1).strip())));
    }

    @Override
    DebounceDelay read(YamlNode node) {
      if (node.fields() == null) {
        return super.read(node);
      }
      Fields fields = new Fields(node, FIELDS);
      return delay(fields.require(MIN, "{min: 2s, max: 10s}"), fields.get(MAX));
    }

    private static DebounceDelay delay(Duration min, Optional<Duration> max) {
      Duration usual = min.multipliedBy(4);
      return new DebounceDelay(
          min,
          max.orElse(usual.compareTo(DebounceDelay.LONGEST) > 0 ? DebounceDelay.LONGEST : usual));
    }
  }

  /** Services by name: a list of names, or a mapping of names to settings for HAProxy. */
  static final class Services extends ValueType<Map<String, Fields>> {
    private static final ValueType<List<String>> NAMES = ValueTypes.texts("SERVICE", ":, ");

    Services() {
      super("SERVICE");
    }

    @Override
    public Map<String, Fields> parse(String text) {
      return read(YamlNode.ofText(text));
    }

    @Override
    Map<String, Fields> read(YamlNode node) {
      Map<String, Fields> services = new LinkedHashMap<>();
      if (node.fields() == null) {
        Fields none = new Fields(YamlNode.ofText(null), List.of());
        NAMES.read(node).forEach(name -> services.put(name, none));
        return services;
      }
      for (Map.Entry<String, YamlNode> service : node.fields().entrySet()) {
        if (service.getValue().fields() == null) {
          throw new InvalidValueException(
              service.getValue().line(),
              "each name needs a mapping; use, for example, web: {balance: first}");
        }
        services.put(service.getKey(), new Fields(service.getValue(), FileFields.PER_SERVICE));
      }
      return services;
    }
  }
}
