package io.github.serfhandler.app.settings;

import io.github.serfhandler.app.settings.FilesType.FileFields;
import io.github.serfhandler.config.ConfigRenderer;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.PublishedConfig;
import io.github.serfhandler.exec.Program;
import io.github.serfhandler.files.FileAccess;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.Originals;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.files.managed.ManagedFile;
import io.github.serfhandler.files.managed.ManagedFiles;
import io.github.serfhandler.haproxy.Balance;
import io.github.serfhandler.haproxy.Bind;
import io.github.serfhandler.haproxy.HaproxyRenderer;
import io.github.serfhandler.haproxy.HaproxySettings;
import io.github.serfhandler.haproxy.HaproxyUpdater;
import io.github.serfhandler.render.EnvRenderer;
import io.github.serfhandler.render.HostsRenderer;
import io.github.serfhandler.render.JsonRenderer;
import io.github.serfhandler.render.ManagedBlock;
import io.github.serfhandler.render.NginxRenderer;
import io.github.serfhandler.render.PrometheusRenderer;
import io.github.serfhandler.render.Renderer;
import io.github.serfhandler.render.ServiceName;
import io.github.serfhandler.render.YamlRenderer;
import io.github.serfhandler.template.TemplateRenderer;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.stream.Stream;

/** One entry of {@code files.render}, which describes a generated file. Immutable. */
public final class FileSetting {
  private static final Duration DEFAULT_TIMEOUT = Duration.ofSeconds(30);

  private final Format format;
  private final Fields fields;
  // For formats other than HAProxy, these are the defaults plus the services that the entry names.
  final HaproxySettings haproxy;

  /** The format of a file. */
  enum Format {
    /** The services, as in {@code services.json}. */
    JSON,
    /** The services, as in {@code services.yml}. */
    YAML,
    /** The services, as in {@code fakedhosts.txt}. */
    FAKEDHOSTS("nodes"),
    /** A block in a hosts file. */
    HOSTS("product", "nodes", "block"),
    /** Configuration of HAProxy. */
    HAPROXY(
        "product",
        "services",
        "protocol",
        "balance",
        "host",
        "bind",
        "slots",
        "socket",
        "head",
        "drain",
        "graceful"),
    /** Upstreams of nginx. */
    NGINX("product", "services", "balance", "keepalive", "zone"),
    /** Targets for the {@code file_sd} of Prometheus. */
    PROMETHEUS("product"),
    /** Shell variables. */
    ENV("product"),
    /** The output of a template. */
    TEMPLATE("template"),
    /** Java properties, only for published configuration. */
    PROPERTIES;

    /** The formats of published configuration. */
    static final List<Format> CONFIG_FORMATS = List.of(JSON, YAML, PROPERTIES, ENV);

    @SuppressWarnings("ImmutableEnumChecker") // Created by List.of, so it is immutable.
    private final List<String> fields;

    Format(String... fields) {
      this.fields = List.of(fields);
    }

    String word() {
      return name().toLowerCase(Locale.ROOT);
    }

    /**
     * Returns whether a field applies to this format. Some fields are specific to other formats.
     */
    boolean allows(String field) {
      return fields.contains(field)
          || Stream.of(values()).noneMatch(other -> other.fields.contains(field));
    }
  }

  FileSetting(Format format, Fields fields, HaproxySettings haproxy) {
    this.format = format;
    this.fields = fields;
    this.haproxy = haproxy;
  }

  /** Returns the configuration key that the file contains instead of services, if any. */
  public Optional<Key> config() {
    return fields.get(FileFields.CONFIG);
  }

  /** Returns the product that the file is restricted to; empty for all products. */
  public Optional<String> product() {
    return fields.get(FileFields.PRODUCT);
  }

  /** Returns the declared services, which an HAProxy or nginx file always includes. */
  public Set<ServiceName> services() {
    return haproxy.declared();
  }

  /** Returns the HAProxy settings of this entry; empty if it has another format. */
  public Optional<HaproxySettings> haproxy() {
    return format == Format.HAPROXY ? Optional.of(haproxy) : Optional.empty();
  }

  /** Returns the input files: the template and the head, if configured. */
  public List<Path> inputs() {
    return Stream.of(FileFields.TEMPLATE, FileFields.HEAD)
        .flatMap(field -> fields.get(field).stream())
        .toList();
  }

  /** Returns where the file is written. */
  public Path path(Settings settings) {
    return spec(settings).path();
  }

  /**
   * Returns the command-line form, which cannot express options other than the format, template and
   * path.
   */
  @Override
  public String toString() {
    StringBuilder text = new StringBuilder(config().isPresent() ? "config" : format.word());
    fields.get(FileFields.TEMPLATE).ifPresent(template -> text.append('=').append(template));
    fields
        .get(FileFields.PATH)
        .ifPresent(path -> text.append(text.indexOf("=") < 0 ? '=' : ':').append(path));
    return text.toString();
  }

  /**
   * Returns the files to keep up to date: the default files, unless they are disabled, and those of
   * {@code files.render}, which replace a default file with the same path.
   *
   * @throws SettingsException if two entries of {@code files.render} conflict
   */
  public static List<FileSpec> specs(Settings settings) {
    List<FileSpec> defaults =
        settings.value(SettingsTable.FILES_DEFAULTS)
            ? FileSpec.plain(
                settings.confDir(),
                new JsonRenderer(),
                new YamlRenderer(),
                new HostsRenderer(settings.value(SettingsTable.HOSTS_SLOTS)))
            : List.of();
    List<FileSetting> named = settings.value(SettingsTable.FILES_RENDER);
    if (named.isEmpty()) {
      return defaults;
    }
    Map<Path, FileSpec> files = new LinkedHashMap<>();
    defaults.forEach(file -> files.put(file.path().toAbsolutePath().normalize(), file));
    try {
      requireDistinctBinds(named);
      List<FileSpec> specs = named.stream().map(file -> file.spec(settings)).toList();
      ManagedFiles.requireDistinct(specs);
      specs.forEach(file -> files.put(file.path().toAbsolutePath().normalize(), file));
    } catch (IllegalArgumentException e) {
      String origin = settings.origin(SettingsTable.FILES_RENDER) + ": ";
      throw new SettingsException(origin + e.getMessage(), e);
    }
    return List.copyOf(files.values());
  }

  private FileSpec spec(Settings settings) {
    HaproxySettings complete = completeHaproxy(settings.value(SettingsTable.FILES_RENDER));
    Renderer renderer = renderer(settings, complete);
    Path path = fields.get(FileFields.PATH).orElse(settings.confDir().resolve(renderer.fileName()));
    FileSpec.Builder spec = FileSpec.of(path, renderer).access(access());
    if (format == Format.HOSTS) {
      spec.block(fields.get(FileFields.BLOCK).orElseGet(() -> block(path, settings)));
    } else if (format == Format.NGINX && check().isPresent()) {
      String unused = NginxRenderer.checkFrame(path.toAbsolutePath());
      spec.checkFrame(NginxRenderer::checkFrame);
    } else if (format == Format.HAPROXY && haproxy.socket().isPresent()) {
      HaproxyUpdater updater = new HaproxyUpdater(complete, isGraceful(), checkCommand());
      spec.live(settings.value(SettingsTable.FILES_EJECT) ? updater : updater.withoutEjection());
    }
    check().ifPresent(spec::check);
    program(FileFields.RELOAD)
        .map(reload -> usesOwnPlaceholder(reload) ? reload : reload.withFile(path.toAbsolutePath()))
        .ifPresent(spec::reload);
    fields.get(FileFields.WAIT).ifPresent(spec::waits);
    fields.get(FileFields.LOG_OUTPUT).ifPresent(spec::logsOutput);
    fields.get(FileFields.SPREAD).ifPresent(spec::spread);
    if (fields.get(FileFields.IN_PLACE).orElse(false)) {
      spec.inPlace();
    }
    return spec.build();
  }

  /** Returns whether {@code {}} belongs to {@code find} or {@code xargs}. */
  private static boolean usesOwnPlaceholder(Program program) {
    return program.argv().contains("-exec") || program.argv().contains("-I");
  }

  /**
   * Returns this instance's own block name if the file already has such a block, created because
   * another serf-handler shares the file; otherwise an empty name.
   */
  private static String block(Path path, Settings settings) {
    String own = Originals.blockName(settings.confDir());
    try {
      return new FileStore(Clock.systemUTC(), notice -> {})
          .read(path, ManagedFile.MAX_BYTES_AROUND_BLOCK)
          .filter(existing -> ManagedBlock.isIn(existing, own))
          .map(existing -> own)
          .orElse("");
    } catch (StoreException e) {
      return ""; // The error is reported when the file is written.
    }
  }

  private boolean isGraceful() {
    return fields.get(FileFields.GRACEFUL).orElse(false);
  }

  private List<String> checkCommand() {
    return check().map(Program::argv).orElse(List.of());
  }

  private Optional<Program> check() {
    return program(FileFields.CHECK);
  }

  private Optional<Program> program(Fields.Field<List<String>> field) {
    return fields.program(field, fields.get(FileFields.TIMEOUT).orElse(DEFAULT_TIMEOUT));
  }

  private FileAccess access() {
    Optional<Integer> mode = fields.get(FileFields.MODE);
    String owner = fields.get(FileFields.OWNER).orElse("");
    int colon = (owner + ":").indexOf(':');
    return new FileAccess(
        mode.isPresent() ? OptionalInt.of(mode.get()) : OptionalInt.empty(),
        Optional.of(owner.substring(0, colon)).filter(user -> !user.isEmpty()),
        Optional.of(owner.substring(colon).replace(":", "")).filter(group -> !group.isEmpty()));
  }

  private Renderer renderer(Settings settings, HaproxySettings complete) {
    int slots = settings.value(SettingsTable.HOSTS_SLOTS);
    Optional<String> product = product();
    if (config().isPresent()) {
      Key key = config().get();
      ConfigRenderer.Format own = ConfigRenderer.Format.valueOf(format.name());
      return new ConfigRenderer(published(settings), key.product(), key.name(), own);
    }
    return switch (format) {
      case JSON -> new JsonRenderer();
      case YAML -> new YamlRenderer();
      case FAKEDHOSTS -> withNodes(new HostsRenderer(slots));
      case HOSTS ->
          withNodes(
              product
                  .map(name -> HostsRenderer.block(slots, name))
                  .orElseGet(() -> HostsRenderer.block(slots)));
      case HAPROXY -> new HaproxyRenderer(complete, isGraceful(), checkCommand());
      case NGINX ->
          product
              .map(NginxRenderer::new)
              .orElseGet(NginxRenderer::new)
              .with(services())
              .with(nginxOptions());
      case PROMETHEUS -> product.map(PrometheusRenderer::new).orElseGet(PrometheusRenderer::new);
      case ENV -> product.map(EnvRenderer::new).orElseGet(EnvRenderer::new);
      case TEMPLATE ->
          new TemplateRenderer(fields.get(FileFields.TEMPLATE).orElseThrow(), published(settings));
      case PROPERTIES -> throw new IllegalStateException("properties without a configuration");
    };
  }

  private NginxRenderer.Options nginxOptions() {
    String method =
        switch (fields.get(FileFields.BALANCE).orElse(Balance.ROUNDROBIN)) {
          // nginx has no "first" method; validation has already rejected it.
          case ROUNDROBIN, FIRST -> "";
          case LEASTCONN -> "least_conn";
          case RANDOM -> "random two least_conn";
          case SOURCE -> "hash $remote_addr consistent";
        };
    return new NginxRenderer.Options(
        method,
        fields.get(FileFields.KEEPALIVE).orElse(0),
        fields.get(FileFields.ZONE).orElse(false));
  }

  private static PublishedConfig published(Settings settings) {
    return new PublishedConfig(
        settings.configDirs(), new FileStore(Clock.systemUTC(), notice -> {}));
  }

  private Renderer withNodes(HostsRenderer renderer) {
    return fields.get(FileFields.NODES).orElse(false) ? renderer.withNodes() : renderer;
  }

  /**
   * Returns this file's HAProxy settings, adjusted for the other files. If one HAProxy loads
   * several files, each service's backend goes into exactly one of them: the file that names the
   * service, or else the first.
   */
  private HaproxySettings completeHaproxy(List<FileSetting> all) {
    Set<ServiceName> named = new HashSet<>();
    List<Optional<String>> earlier = new ArrayList<>();
    boolean isEarlier = !services().isEmpty();
    for (FileSetting other : all) {
      isEarlier &= other != this;
      if (other != this && other.format == Format.HAPROXY && isSameHaproxy(other)) {
        named.addAll(other.services());
        if (isEarlier) {
          earlier.add(other.product());
        }
      }
    }
    return haproxy.without(name ->
        named.contains(name)
            || earlier.stream()
                .anyMatch(product -> product.orElse(name.product()).equals(name.product())));
  }

  private boolean isSameHaproxy(FileSetting other) {
    return (haproxy.socket().isPresent() && other.haproxy.socket().isPresent())
        ? haproxy.socket().equals(other.haproxy.socket())
        : fields.get(FileFields.RELOAD).equals(other.fields.get(FileFields.RELOAD));
  }

  /**
   * Rejects overlapping binds within one HAProxy. Files with neither a socket nor a reload command
   * are not compared with each other, because they may belong to different HAProxy instances, for
   * example in containers.
   */
  private static void requireDistinctBinds(List<FileSetting> files) {
    Map<Bind, FileSetting> seen = new LinkedHashMap<>();
    for (FileSetting file : files) {
      for (Bind bind : file.haproxy.binds()) {
        seen.forEach((other, owner) -> {
          boolean isSame = owner == file && other.service().equals(bind.service());
          boolean isOneHaproxy =
              owner == file
                  || ((file.haproxy.socket().isPresent()
                          || file.fields.get(FileFields.RELOAD).isPresent())
                      && file.isSameHaproxy(owner));
          if (!isSame && isOneHaproxy && other.overlaps(bind)) {
            throw new IllegalArgumentException(
                "the binds %s (%s) and %s (%s) overlap; use another address or port for one of them"
                    .formatted(other, owner, bind, file));
          }
        });
        seen.put(bind, file);
      }
    }
  }
}
