package io.github.serfhandler.haproxy;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.files.FileAccess;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.haproxy.HaproxySettings.Mode;
import io.github.serfhandler.render.RenderException;
import io.github.serfhandler.render.Renderer;
import io.github.serfhandler.render.RetainedSections;
import io.github.serfhandler.render.ServiceName;
import io.github.serfhandler.schedule.FileEvents;
import io.github.serfhandler.schedule.Tracked;
import io.github.serfhandler.util.FileFingerprint;
import io.github.serfhandler.util.TextDecoder;
import io.github.serfhandler.util.Utf8Buffer;
import java.nio.file.Path;
import java.time.Clock;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.regex.Pattern;

/**
 * Renders {@code haproxy.cfg}, a complete configuration for HAProxy 2.4 and newer with a backend
 * for each service, or {@code haproxy_PRODUCT.cfg} with the backends of one product.
 *
 * <p>A service keeps its section when its last instance leaves, so HAProxy responds with 503 or
 * closes the connection. Deleting the file removes the backends that have no instances.
 *
 * <p>The file sets an HAProxy environment variable to a hash of everything except the servers.
 * {@link HaproxyUpdater} reads that variable to decide whether the running HAProxy needs a reload.
 */
public final class HaproxyRenderer implements Renderer {
  /**
   * The placeholder address of spare servers, on which nothing listens. It is not {@code 0.0.0.0},
   * because HAProxy would then use the address that the client connected to.
   */
  static final String PLACEHOLDER_ADDRESS = "127.0.0.1:1";

  /**
   * The {@code head} value that means that HAProxy loads {@code global} and {@code defaults} from
   * another file.
   */
  private static final Path NO_HEAD = Path.of("/dev/null");

  private static final int MAX_HEAD_BYTES = 4 * 1024 * 1024;

  /** HAProxy multiplies an ID by 4096 in 32 bits (lb_chash.c), so larger IDs would collide. */
  private static final int MAX_SERVER_ID = (1 << 20) - 1;

  /**
   * By default, HAProxy 3.3 and newer end an old process and its connections at the 51st reload.
   * The limit matters only during a reload, so the hash omits it.
   */
  static final String NO_RELOAD_LIMIT = "mworker-max-reloads " + Integer.MAX_VALUE;

  /** Whether the last rendering omitted options, because the user's defaults were unknown. */
  final Tracked<Boolean> lacksDefaults = new Tracked<>(false);

  private final HaproxySettings settings;
  private final boolean isGraceful;
  private final Set<ServiceName> declared;
  private final Optional<RetainedSections> written;
  private final UserDefaults defaults;

  /** The services that were {@link Backend#isH2c h2c} when they last had instances. */
  private final Set<ServiceName> h2c = ConcurrentHashMap.newKeySet();

  private volatile List<FileFingerprint> defaultsRead = List.of();
  private volatile FileFingerprint headRead = FileFingerprint.MISSING;

  /** Creates a renderer. */
  public HaproxyRenderer(HaproxySettings settings) {
    this(settings, false, List.of());
  }

  /**
   * @deprecated Use {@link #HaproxyRenderer(HaproxySettings, boolean, List)}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public HaproxyRenderer(HaproxySettings settings, boolean isGraceful) {
    this(settings, isGraceful, List.of());
  }

  /**
   * Creates a renderer for a file that HAProxy loads after files of the user.
   *
   * @param isGraceful whether each section gets the options that keep requests from failing when a
   *     server stops or HAProxy reloads. A second {@code defaults} section could not add them,
   *     because it would discard the user's defaults.
   * @param check the check command, whose {@code -f} options name those files. The generated
   *     options do not override their {@code defaults}.
   */
  public HaproxyRenderer(HaproxySettings settings, boolean isGraceful, List<String> check) {
    this.defaults = new UserDefaults(settings.head(), check);
    this.settings = settings;
    this.isGraceful = isGraceful;
    this.declared = settings.declared();
    this.written = settings.file().map(Backend::written);
  }

  @Override
  public Renderer at(Path file) {
    return new HaproxyRenderer(settings.at(file), isGraceful, defaults.check());
  }

  @Override
  public boolean isMarked() {
    return true;
  }

  /**
   * Returns whether the settings name the service. If they name no services, every service that the
   * file may contain counts as used.
   */
  @Override
  public boolean uses(ServiceName service) {
    return declared.isEmpty() ? settings.has(service) : declared.contains(service);
  }

  @Override
  public String balancer() {
    return "HAProxy";
  }

  @Override
  public String fileName() {
    return settings.product().isEmpty()
        ? "haproxy.cfg"
        : "haproxy_" + settings.product().get() + ".cfg";
  }

  @Override
  public void prepare() {
    String unused = globalSections();
  }

  @Override
  public boolean isStale() {
    settings.head().ifPresent(FileEvents::track);
    if (!defaultsRead.equals(defaults.fingerprints())) {
      return true;
    }
    return settings.head().isPresent()
        && !headRead.equals(FileFingerprint.of(settings.head().get()));
  }

  /**
   * Returns whether the user's {@code head} file is not world-readable, in which case it may
   * contain passwords.
   */
  @Override
  public boolean isSecret() {
    return settings.head().filter(FileAccess::isPrivate).isPresent();
  }

  @Override
  public void restore(String memory) {
    written.ifPresent(before -> before.restore(memory));
  }

  @Override
  public String memory() {
    return written.map(RetainedSections::memory).orElse("");
  }

  @Override
  public List<String> warnings(Snapshot snapshot) {
    return written.map(RetainedSections::warnings).orElse(List.of());
  }

  @Override
  public void render(Snapshot snapshot, Utf8Buffer out) {
    List<Backend> backends =
        Backend.all(
            settings,
            snapshot,
            services -> written.ifPresent(before -> before.addTo(services, settings::has)));
    String globalSections = globalSections();
    String socket =
        settings
            .socket()
            .filter(path -> !hasSocket(globalSections, path))
            .map(path -> "    stats socket " + path + " mode 600 level admin\n")
            .orElse("");
    defaultsRead = defaults.fingerprints();
    GracefulOptions graceful = new GracefulOptions(defaults.read());
    lacksDefaults.set(graceful.defaults().isEmpty());
    Map<SectionKind, String> options = new HashMap<>();
    List<String> fixed = new ArrayList<>(List.of(globalSections, socket));
    for (Backend backend : backends) {
      fixed.add(
          head(backend, kind -> options.computeIfAbsent(kind, any -> options(kind, graceful))));
      fixed.add(spares(backend));
    }
    Iterator<String> parts = fixed.listIterator(2);
    out.ascii("# Written by serf-handler, which replaces it when the cluster changes.\n");
    out.raw(globalSections.getBytes(ISO_8859_1));
    out.ascii("\nglobal\n").ascii(socket);
    if (graceful.defaults().isPresent() && !defaults.mayLimitReloads()) {
      out.ascii("    .if version_atleast(3.3)\n    " + NO_RELOAD_LIMIT + "\n    .endif\n");
    }
    out.ascii("    setenv ").ascii(variable(settings)).ascii(' ');
    out.ascii(Backend.hash(String.join("\0", fixed) + "\0")).ascii('\n');
    for (Backend backend : backends) {
      out.ascii(parts.next());
      boolean isSticky = settings.balance(backend.service()) == Balance.SOURCE;
      Set<Integer> ids = new HashSet<>();
      for (Backend.Server server : backend.servers()) {
        out.ascii("    server ").ascii(server.name()).ascii(' ');
        out.endpoint(server.instance().addr(), server.instance().port());
        if (isSticky) {
          out.ascii(" id ").number(stableId(server.name(), ids));
        }
        out.ascii(" weight ").number(server.weight());
        out.ascii(server.checked() ? " check" : "").ascii(server.down() ? " disabled\n" : "\n");
      }
      out.ascii(parts.next());
    }
  }

  /** What the options of a section depend on. */
  private record SectionKind(Mode mode, boolean hasFrontend) {}

  private String options(SectionKind kind, GracefulOptions graceful) {
    StringBuilder out = new StringBuilder();
    if (isGraceful) {
      out.append(graceful.lines(kind.mode));
      if (kind.hasFrontend && kind.mode == Mode.HTTP) {
        out.append("    option idle-close-on-response\n");
      }
    }
    out.append(new IdleTimeouts(graceful, isGraceful).lines(kind.mode, kind.hasFrontend));
    out.append(StickyCookie.lines(graceful, kind.mode));
    if (kind.mode == Mode.GRPC) {
      // The frontend needs no option, because HAProxy recognises HTTP/2 by its first bytes.
      out.append("    default-server proto h2\n");
      out.append("    .if version_atleast(2.5)\n    default-server ws h1\n    .endif\n");
    }
    return out.toString();
  }

  /** An empty backend keeps its protocol, so that replacing a container needs no reload. */
  private Mode mode(Backend backend) {
    if (Backend.isH2c(backend.servers())) {
      h2c.add(backend.service());
    } else if (!backend.servers().isEmpty()) {
      h2c.remove(backend.service());
    }
    return settings.mode(backend.service(), h2c.contains(backend.service()));
  }

  private static String proxyMode(Mode mode) {
    return mode == Mode.TCP ? "tcp" : "http";
  }

  /**
   * Returns an ID that depends on the name of a server instead of its position in the file, and
   * adds it to {@code taken}. HAProxy places a server on the consistent hash ring by its ID.
   */
  private static int stableId(String server, Set<Integer> taken) {
    int id = Integer.parseInt(Backend.hash(server), 0, 7, 16) % MAX_SERVER_ID + 1;
    while (!taken.add(id)) {
      id = id % MAX_SERVER_ID + 1;
    }
    return id;
  }

  /**
   * Returns the name of the environment variable that holds the hash. The name depends on the
   * file's path, because one HAProxy may load several files.
   */
  static String variable(HaproxySettings settings) {
    return settings
        .file()
        .map(file -> Backend.hash(file.toAbsolutePath().normalize().toString()))
        .map(hash -> Backend.VARIABLE + "_" + hash.substring(0, 8).toUpperCase(Locale.ROOT))
        .orElse(Backend.VARIABLE);
  }

  /** Returns the {@code global} and {@code defaults} sections. */
  private String globalSections() {
    if (settings.head().isPresent()) {
      headRead = FileFingerprint.of(settings.head().get());
      return read(settings.head().get());
    }
    return """
    global
        maxconn 4000

    defaults
        mode %s
        timeout connect 5s
        timeout client 1m
        timeout server 1m
        timeout queue 30s
    %s    retries 3
        option redispatch
    """
        .formatted(
            proxyMode(settings.mode()),
            settings.mode() != Mode.TCP ? "    timeout http-request 10s\n" : "");
  }

  /** Reads the user's {@code head} file as ISO 8859-1, so that each byte becomes one character. */
  private static String read(Path head) {
    if (head.equals(NO_HEAD)) {
      return "";
    }
    try {
      byte[] bytes =
          new FileStore(Clock.systemUTC(), warning -> {})
              .read(head, MAX_HEAD_BYTES)
              .orElseThrow(() ->
                  new RenderException(
                      "there is no file "
                          + head
                          + " to use as the head of the HAProxy configuration; create it with the "
                          + "global and defaults sections"));
      String text =
          TextDecoder.withUnixLines(new String(TextDecoder.withoutUtf16(bytes), ISO_8859_1));
      return text.isEmpty() || text.endsWith("\n") ? text : text + "\n";
    } catch (StoreException e) {
      throw new RenderException(String.valueOf(e.getMessage()), e);
    }
  }

  private static boolean hasSocket(String globalSections, Path socket) {
    String path = Pattern.quote(socket.toString());
    return Pattern.compile("(?m)^[ \t]*stats[ \t]+socket[ \t]+(?:unix@)?" + path + "(?!\\S)")
        .matcher(globalSections)
        .find();
  }

  /**
   * Returns the lines of a section that precede its servers. A service with a bind gets a single
   * {@code listen} section, because HAProxy 3.3 and newer reject a frontend and a backend with the
   * same name.
   */
  private String head(Backend backend, Function<SectionKind, String> options) {
    StringBuilder out = new StringBuilder(160);
    List<Bind> binds =
        settings.binds().stream().filter(bind -> bind.service().equals(backend.service())).toList();
    out.append(binds.isEmpty() ? "\nbackend " : "\nlisten ").append(backend.name());
    Balance balance = settings.balance(backend.service());
    Mode mode = mode(backend);
    out.append("\n    mode ").append(proxyMode(mode));
    for (Bind bind : binds) {
      out.append("\n    bind ").append(bind.addr()).append(':').append(bind.port());
    }
    out.append("\n    balance ").append(balance.word()).append('\n');
    if (balance == Balance.SOURCE) {
      out.append("    hash-type consistent\n");
    }
    out.append(options.apply(new SectionKind(mode, !binds.isEmpty())));
    if (backend.path().isPresent()) {
      // By default, the option sends an HTTP/1.0 request without a Host header, which some servers
      // reject.
      out.append("    option httpchk\n    http-check send meth GET uri ");
      out.append(backend.path().get()).append(" ver HTTP/1.1 hdr Host ");
      // Accept 400 and 421: a server that rejects the Host header is running, and reveals nothing
      // more.
      out.append(settings.host(backend.service())).append("\n    http-check expect status ");
      out.append("200-400,421\n");
    }
    if (settings.stateFile().isPresent()) {
      out.append("    load-server-state-from-file local\n    server-state-file-name ");
      out.append(settings.stateFile().get()).append('\n');
    }
    return out.append("    default-server inter 2000ms\n").toString();
  }

  private String spares(Backend backend) {
    StringBuilder out = new StringBuilder(settings.slots() * 50);
    for (int i = 1; i <= settings.slots(); i++) {
      out.append("    server spare").append(i).append(' ').append(PLACEHOLDER_ADDRESS);
      out.append(" weight 0").append(backend.checked() ? " check" : "").append(" disabled\n");
    }
    return out.toString();
  }
}
