package io.github.serfhandler.app.control;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.discovery.ChangeLogger;
import io.github.serfhandler.files.Directories;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.http.BlockingHttpClient;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemList;
import io.github.serfhandler.service.registry.DrainRequest;
import io.github.serfhandler.service.registry.ServiceMonitor;
import io.github.serfhandler.util.FileLock;
import io.github.serfhandler.util.LazyLogger;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.net.SocketTimeoutException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * The client through which a command reads the state of the local daemon. Each command creates one.
 * Confined to one thread.
 *
 * <p>The daemon keeps its state in status files, and {@link #status} returns the current content of
 * one of them. It first sends a request to {@code api.socket}, see {@link CommandRoutes}. It falls
 * back to reading the file if no daemon is running, if the daemon has no socket, hangs or is an
 * older release, or if this user is not authorized. Only a hanging daemon is reported to the
 * caller, through {@link #timeoutWarning}.
 */
public final class AgentClient {
  private static final System.Logger LOG = new LazyLogger("io.github.serfhandler.health");
  private static final int MAX_BYTES = 64 * 1024 * 1024;
  private static final Duration TIMEOUT = Duration.ofSeconds(5);

  private final Settings settings;
  private final Path confDir;
  private final Duration timeout;

  /** Whether a request has timed out. If so, no further requests are sent. */
  private boolean timedOut;

  public AgentClient(Settings settings) {
    this(settings, TIMEOUT);
  }

  AgentClient(Settings settings, Duration timeout) {
    this.timeout = timeout;
    this.settings = settings;
    this.confDir = settings.confDir();
  }

  /** Returns whether a daemon is running with this directory; true if this user cannot tell. */
  public boolean isRunning() {
    try {
      return hasLock();
    } catch (IOException e) {
      return saved(ChangeLogger.STATUS_FILE, true, ChangeLogger::isOfRunningProcess);
    }
  }

  /**
   * Returns whether the daemon with this process ID is running. The ID alone is insufficient,
   * because another program may have it after a reboot.
   */
  public boolean isRunning(long pid) {
    return ProcessHandle.of(pid).isPresent() && isRunning();
  }

  /**
   * Returns whether a process holds the lock on the directory.
   *
   * @throws IOException if this user may not open the lock file, or the file system does not
   *     support locks
   */
  public boolean hasLock() throws IOException {
    if (Files.notExists(lockFile(confDir))) {
      return false;
    }
    Optional<FileLock> lock = FileLock.tryAcquire(openLock(confDir));
    if (lock.isPresent()) {
      lock.get().close();
    }
    return lock.isEmpty();
  }

  /** Returns the file that the daemon locks. */
  public static Path lockFile(Path confDir) {
    return confDir.resolve(StateFile.FOLDER).resolve("agent.lock");
  }

  /**
   * Opens the lock file, creating it for its owner only: any user who can read a file can lock it
   * and so keep the daemon from starting.
   */
  public static FileChannel openLock(Path confDir) throws IOException {
    return Directories.open(
        lockFile(confDir), "rw-------", Set.of(StandardOpenOption.READ, StandardOpenOption.WRITE));
  }

  /** Returns the warning that a command prints if no daemon is running. */
  public String notRunningWarning() {
    return "serf-handler is not running with the directory %s, or is still starting; if it uses another directory, set --conf-dir or SERF_HANDLER_CONFIG, otherwise check: systemctl status serf-handler"
        .formatted(confDir.toAbsolutePath());
  }

  /** Returns a warning if a request to the daemon has timed out; otherwise empty. */
  public Optional<String> timeoutWarning() {
    return timedOut
        ? Optional.of(
            "the daemon that uses %s does not respond, so the status shown may be out of date and changes are delayed; check: systemctl status serf-handler"
                .formatted(confDir.toAbsolutePath()))
        : Optional.empty();
  }

  /**
   * Returns a status, which may have been left by a daemon that has exited; empty if there is none.
   *
   * @param name the name of the status file
   * @throws StoreException if the file is needed and cannot be read
   * @throws JsonException if the file is damaged
   */
  public Optional<JsonValue> status(String name) {
    return ask(CommandRoutes.STATUS, JsonObject.EMPTY.with(CommandRoutes.NAME, JsonValue.of(name)))
        .or(() -> name.equals(ServiceMonitor.STATUS_FILE) ? readChecks() : read(name));
  }

  /**
   * Returns a parsed status, or {@code missing} if it is absent or damaged. {@code doctor} reports
   * damaged files.
   */
  public <T> T status(String name, T missing, Function<JsonValue, T> parser) {
    return orElse(missing, () -> status(name).map(parser));
  }

  /**
   * Parses a state file that the daemon keeps across restarts, or returns {@code missing} if it is
   * absent or damaged.
   */
  public <T> T saved(String name, T missing, Function<JsonValue, T> parser) {
    return orElse(missing, () -> read(name).map(parser));
  }

  /** Returns the nodes that the daemon has saved; none if it has saved none. */
  public KnownNodes knownNodes() {
    return saved(KnownNodes.FILE, KnownNodes.NONE, KnownNodes::parse);
  }

  /** Returns the problems that the daemon has last reported. */
  public List<Problem> problems() {
    return status(ProblemList.STATUS_FILE, List.of(), ProblemList::parse);
  }

  private static <T> T orElse(T missing, Supplier<Optional<T>> reader) {
    try {
      return reader.get().orElse(missing);
    } catch (StoreException | JsonException | IllegalArgumentException | DateTimeException e) {
      return missing;
    }
  }

  /** Returns the path of a status file, for a message. */
  public Path file(String name) {
    return settings.stateDir().resolve(name);
  }

  private Optional<JsonValue> read(String name) {
    return Factories.store(notice -> {}).read(file(name), MAX_BYTES).map(JsonValue::parse);
  }

  /** Returns the states of the services, with their secrets if this user may read them. */
  private Optional<JsonValue> readChecks() {
    Optional<JsonValue> status = read(ServiceMonitor.STATUS_FILE);
    if (status.isEmpty() || !Files.isReadable(file(ServiceMonitor.PRIVATE_STATUS_FILE))) {
      return status;
    }
    // An older release does not update the private file, so check that the process IDs match.
    return read(ServiceMonitor.PRIVATE_STATUS_FILE)
        .filter(whole -> whole.member("pid").equals(status.get().member("pid")))
        .or(() -> status);
  }

  /** Sends a drain request to the daemon; returns empty if the command must apply it itself. */
  public Optional<DrainRequest.Outcome> order(DrainRequest order) {
    return ask(CommandRoutes.DRAIN, order.json()).map(DrainRequest.Outcome::of);
  }

  /**
   * Sets the status of a TTL check and suspends its TTL; returns whether the daemon confirms it.
   */
  public boolean suspendTtl(String checkId, String status) {
    JsonObject check = JsonObject.builder().put("CheckID", checkId).put("Status", status).build();
    return ask(CommandRoutes.SUSPEND_TTL, check).isPresent();
  }

  /** Waits briefly for the daemon to catch up with a product, and returns whether it has not. */
  public boolean isCatchingUp(String product) {
    JsonObject request = JsonObject.builder().put(CommandRoutes.NAME, product).build();
    return ask(CommandRoutes.CATCH_UP, request).filter(done -> !done.asBoolean()).isPresent();
  }

  /** Returns whether the daemon runs with a settings file as it is now. */
  public boolean hasLoaded(Path settingsFile) {
    return isRunning()
        && status(ChangeLogger.STATUS_FILE)
            .filter(status -> status.required("state").asText().equals("following"))
            .flatMap(status -> status.member("settings"))
            .map(JsonValue::asText)
            .filter(SettingsLoader.fileVersion(settingsFile)::equals)
            .isPresent();
  }

  private Optional<JsonValue> ask(String path, JsonObject question) {
    Path socket = settings.get(SettingsTable.API_SOCKET).orElse(null);
    try {
      if (socket == null || timedOut || !hasLock() || !isOwnedByDaemon(socket)) {
        return Optional.empty();
      }
      String body =
          question
              .with(CommandRoutes.CONF_DIR, JsonValue.of(confDir.toAbsolutePath().toString()))
              .with(CommandRoutes.UNTIL, JsonValue.of(Instant.now().plus(timeout).toEpochMilli()))
              .compact();
      BlockingHttpClient http = new BlockingHttpClient(MAX_BYTES, timeout);
      var server = UnixDomainSocketAddress.of(socket);
      byte[] response = http.send(server, "localhost", "PUT", path, body.getBytes(UTF_8));
      return Optional.of(JsonValue.parse(new String(response, UTF_8)));
    } catch (BlockingHttpClient.StatusException e) {
      String response = SafeText.quote(String.valueOf(e.getMessage()));
      LOG.log(Level.DEBUG, "falling back to the status files; the daemon responded: " + response);
    } catch (IOException | JsonException e) {
      timedOut = e instanceof SocketTimeoutException;
      LOG.log(
          Level.DEBUG,
          "falling back to the status files; cannot query the daemon at "
              + socket
              + ": "
              + e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    return Optional.empty();
  }

  /**
   * Returns whether a socket belongs to root or the daemon's user. In a world-writable directory,
   * another user could impersonate the daemon.
   */
  boolean isOwnedByDaemon(Path socket) throws IOException {
    Object owner = Files.getAttribute(socket, "unix:uid", LinkOption.NOFOLLOW_LINKS);
    return owner.equals(0) || owner.equals(Files.getAttribute(settings.stateDir(), "unix:uid"));
  }
}
