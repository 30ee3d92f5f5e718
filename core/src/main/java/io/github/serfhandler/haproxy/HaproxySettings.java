package io.github.serfhandler.haproxy;

import io.github.serfhandler.render.ServiceName;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;

/**
 * The settings of a generated HAProxy configuration file. Immutable.
 *
 * @param product the only product in the file; empty for all products
 * @param mode the default protocol of services
 * @param balance the default load-balancing algorithm of services
 * @param host the default Host header of HTTP checks
 * @param binds the addresses of the frontends
 * @param services the services that always have a backend, with their own settings
 * @param slots the number of spare servers per backend, which are filled at run time
 * @param socket the absolute path of the runtime socket
 * @param head the user's file with the {@code global} and {@code defaults} sections, which replace
 *     the generated ones; {@code /dev/null} if HAProxy loads them from another file
 * @param drain how long the connections of a drained server may last before its slot is reused
 * @param file the path of the generated file; empty if unknown
 * @param elsewhere selects the services whose backends are in another file
 */
public record HaproxySettings(
    Optional<String> product,
    Mode mode,
    Balance balance,
    String host,
    List<Bind> binds,
    Map<ServiceName, ServiceSettings> services,
    int slots,
    Optional<Path> socket,
    Optional<Path> head,
    Duration drain,
    Optional<Path> file,
    Predicate<ServiceName> elsewhere) {
  /** The largest value of {@link #slots}. */
  public static final int MAX_SLOTS = 1000;

  private static final int DEFAULT_SLOTS = 8;

  // Linux allows 107 bytes for such a path, and HAProxy first binds it with ".PID.tmp" appended.
  private static final int MAX_SOCKET_BYTES = 90;
  private static final String PLAIN_PATH = "[A-Za-z0-9/._+=-]+";

  /** The protocol between HAProxy and the servers. */
  public enum Mode {
    /** All traffic of a connection goes to one server. */
    TCP,
    /** Each request may go to a different server. */
    HTTP,
    /** Like {@link #HTTP}, but HAProxy speaks HTTP/2 without TLS to the servers. */
    GRPC;

    /** Returns the value of the setting {@code protocol}. */
    public String word() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  /** The settings of one service. Empty values fall back to the file's defaults. Immutable. */
  public record ServiceSettings(
      Optional<Mode> mode, Optional<Balance> balance, Optional<String> host) {}

  /** Copies the collections. */
  public HaproxySettings {
    binds = List.copyOf(binds);
    services = Map.copyOf(services);
  }

  /**
   * Validates and returns a host name, which may include a port.
   *
   * @throws IllegalArgumentException if it is invalid
   */
  public static String requireHost(String host) {
    if (!host.matches("[A-Za-z0-9._-]{1,253}(:[0-9]{1,5})?")) {
      throw new IllegalArgumentException("specify a host name, for example shop.example.com");
    }
    return host;
  }

  /** Returns a builder with the default settings. */
  public static Builder builder() {
    return new Builder();
  }

  /** Returns a copy for the file at the given path, whose existing backends are then kept. */
  HaproxySettings at(Path path) {
    return with(Optional.of(path), elsewhere);
  }

  /**
   * Returns a copy that omits the services whose backends are in other files. {@link #declared
   * Declared} services are kept.
   */
  public HaproxySettings without(Predicate<ServiceName> others) {
    return with(file, others);
  }

  private HaproxySettings with(Optional<Path> newFile, Predicate<ServiceName> others) {
    return new HaproxySettings(
        product, mode, balance, host, binds, services, slots, socket, head, drain, newFile, others);
  }

  /**
   * Returns the protocol of a service.
   *
   * @param isH2c see {@link Backend#isH2c}; it refines the file's default {@code http}
   */
  Mode mode(ServiceName service, boolean isH2c) {
    Mode usual = mode == Mode.HTTP && isH2c ? Mode.GRPC : mode;
    ServiceSettings own = services.get(service);
    return own == null ? usual : own.mode().orElse(usual);
  }

  Balance balance(ServiceName service) {
    ServiceSettings own = services.get(service);
    return own == null ? balance : own.balance().orElse(balance);
  }

  String host(ServiceName service) {
    ServiceSettings own = services.get(service);
    return own == null ? host : own.host().orElse(host);
  }

  /** Returns the services that the settings name. */
  public Set<ServiceName> declared() {
    Set<ServiceName> declared = new HashSet<>(services.keySet());
    binds.forEach(bind -> declared.add(bind.service()));
    return declared;
  }

  /** Returns whether the file may have a backend for a service that the settings do not name. */
  boolean has(ServiceName name) {
    return product.orElse(name.product()).equals(name.product()) && !elsewhere.test(name);
  }

  /**
   * Returns the server state file, which HAProxy reads when it reloads. Empty if there is no
   * socket, or if the path would need quoting in HAProxy's configuration.
   */
  Optional<Path> stateFile() {
    return file.filter(path -> socket.isPresent())
        .map(path -> Path.of(path.toAbsolutePath().normalize() + ".state"))
        .filter(path -> path.toString().matches(PLAIN_PATH));
  }

  /**
   * Builds {@link HaproxySettings}. The defaults are all products, {@link Mode#TCP}, {@link
   * Balance#ROUNDROBIN}, a {@code drain} of one minute, and 8 slots if there is a socket. Not
   * thread-safe.
   */
  public static final class Builder {
    private Optional<String> product = Optional.empty();
    private Mode mode = Mode.TCP;
    private Balance balance = Balance.ROUNDROBIN;
    private String host = "localhost";
    private List<Bind> binds = List.of();
    private Map<ServiceName, ServiceSettings> services = Map.of();
    private int slots = -1;
    private Optional<Path> socket = Optional.empty();
    private Optional<Path> head = Optional.empty();
    private Duration drain = Duration.ofMinutes(1);

    private Builder() {}

    public Builder product(String value) {
      product = Optional.of(value);
      return this;
    }

    public Builder mode(Mode value) {
      mode = value;
      return this;
    }

    public Builder balance(Balance value) {
      balance = value;
      return this;
    }

    public Builder host(String value) {
      host = value;
      return this;
    }

    public Builder binds(List<Bind> value) {
      binds = value;
      return this;
    }

    public Builder services(Map<ServiceName, ServiceSettings> value) {
      services = value;
      return this;
    }

    public Builder slots(int value) {
      slots = value;
      return this;
    }

    /**
     * Sets the runtime socket.
     *
     * @throws IllegalArgumentException if HAProxy cannot use it; the message explains how to fix it
     */
    public Builder socket(Path value) {
      String text = value.toString();
      if (!value.isAbsolute() || text.length() > MAX_SOCKET_BYTES || !text.matches(PLAIN_PATH)) {
        throw new IllegalArgumentException(
            "HAProxy's socket must be an absolute path of at most 90 of the characters "
                + "A-Z a-z 0-9 / . _ + = -; use a path such as /run/haproxy/serf-handler.sock");
      }
      socket = Optional.of(value);
      return this;
    }

    public Builder head(Path value) {
      head = Optional.of(value);
      return this;
    }

    public Builder drain(Duration value) {
      drain = value;
      return this;
    }

    /** Returns the settings. */
    public HaproxySettings build() {
      return new HaproxySettings(
          product,
          mode,
          balance,
          host,
          binds,
          services,
          slots >= 0 ? slots : socket.isPresent() ? DEFAULT_SLOTS : 0,
          socket,
          head,
          drain,
          Optional.empty(),
          name -> false);
    }
  }
}
