package io.github.serfhandler.app.commands;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.wiring.CommandRoutes;
import io.github.serfhandler.app.wiring.Wiring;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.discovery.ChangeLogger;
import io.github.serfhandler.files.OwnFile;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.health.DrainOrder;
import io.github.serfhandler.health.ServiceMonitor;
import io.github.serfhandler.health.ServiceTags;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.util.TimedExchange;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.net.UnixDomainSocketAddress;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The one way on which a command learns what {@code agent} on this machine knows. Immutable.
 *
 * <p>It asks at {@code api.socket}: see {@link CommandRoutes}. The status files count if that gives
 * no answer: no agent runs, it has no socket or is of an earlier version, or this user may not ask.
 */
final class RunningAgent {
  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.health");
  private static final int MAX_BYTES = 64 * 1024 * 1024;
  private static final Duration TIMEOUT = Duration.ofSeconds(5);
  private static final String END_OF_HEAD = "\r\n\r\n";

  private final Settings settings;
  private final Path confDir;

  RunningAgent(Settings settings) {
    this.settings = settings;
    this.confDir = settings.value(SettingsTable.CONF_DIR);
  }

  /** Returns whether {@code agent} runs with the directory; true if this user may not look. */
  boolean isRunning() {
    try {
      return AgentLock.isHeld(confDir);
    } catch (IOException e) {
      return true;
    }
  }

  /** Lets the agent carry out an order; empty if the command has to do so itself. */
  Optional<DrainOrder.Outcome> order(DrainOrder order) {
    return ask(CommandRoutes.DRAIN, order.json()).map(DrainOrder.Outcome::of);
  }

  private Optional<JsonValue> ask(String path, JsonObject question) {
    Path socket = settings.get(SettingsTable.API_SOCKET).orElse(null);
    try {
      if (socket == null || !AgentLock.isHeld(confDir) || !isOfAgent(socket)) {
        return Optional.empty();
      }
      String body =
          question
              .with(CommandRoutes.CONF_DIR, JsonValue.of(confDir.toAbsolutePath().toString()))
              .with(CommandRoutes.UNTIL, JsonValue.of(Instant.now().plus(TIMEOUT).toEpochMilli()))
              .compact();
      String head = "PUT " + path + " HTTP/1.0\r\nHost: localhost\r\nContent-Length: ";
      byte[] request = (head + body.getBytes(UTF_8).length + END_OF_HEAD + body).getBytes(UTF_8);
      String answer =
          new String(
              TimedExchange.run(UnixDomainSocketAddress.of(socket), request, MAX_BYTES, TIMEOUT),
              UTF_8);
      if (answer.startsWith(" 200 ", "HTTP/1.1".length())) {
        return Optional.of(JsonValue.parse(answer.substring(answer.indexOf(END_OF_HEAD) + 1)));
      }
      LOG.log(Level.DEBUG, "using the files; the agent answers: " + SafeText.quote(answer));
    } catch (IOException | JsonException e) {
      LOG.log(Level.DEBUG, "using the files; cannot ask at " + socket + ": " + e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    return Optional.empty();
  }

  /** In a folder that all can write, another user may listen in the place of the agent. */
  private boolean isOfAgent(Path socket) throws IOException {
    Object owner = Files.getAttribute(socket, "unix:uid", LinkOption.NOFOLLOW_LINKS);
    return owner.equals(0)
        || owner.equals(Files.getAttribute(confDir.resolve(OwnFile.FOLDER), "unix:uid"));
  }

  Path file(String name) {
    return confDir.resolve(OwnFile.FOLDER).resolve(name);
  }

  /** Returns a status file; empty if there is none. */
  Optional<JsonValue> read(String name) {
    return Wiring.store(notice -> {}).read(file(name), MAX_BYTES).map(JsonValue::parse);
  }

  /** Returns the states of the services, also those that an agent has left that runs no more. */
  Optional<JsonValue> status() {
    return ask(CommandRoutes.SERVICES, JsonObject.EMPTY).or(this::savedStatus);
  }

  private Optional<JsonValue> savedStatus() {
    Optional<JsonValue> status = read(ServiceMonitor.STATUS_FILE);
    if (status.isEmpty() || !Files.isReadable(file(ServiceMonitor.PRIVATE_STATUS_FILE))) {
      return status;
    }
    // An earlier version leaves the private one as it is.
    return read(ServiceMonitor.PRIVATE_STATUS_FILE)
        .filter(whole -> whole.member("pid").equals(status.get().member("pid")))
        .or(() -> status);
  }

  /** Returns whether {@code agent} runs and keeps what {@link #status} returned. */
  boolean keeps(Optional<JsonValue> status) {
    try {
      return AgentLock.isHeld(confDir);
    } catch (IOException e) {
      // Other users may not open the lock. A process that was killed may still have its ID.
      return status.isEmpty()
          || ProcessHandle.of(status.get().required("pid").asLong()).isPresent();
    }
  }

  /**
   * A service of this node. Immutable.
   *
   * @param place as in the tag {@code svc}
   * @param source {@code settings}, {@code api} or {@code tags}
   * @param state why it is not in use, or else its status, for people
   * @param failures its checks that fail
   */
  record Service(String place, String source, String state, List<Failure> failures) {
    /** Returns whether it is a service as in the tag {@code svc}; without a port, at any port. */
    boolean is(String named) {
      return !new ServiceTags(Map.of(ServiceTags.SVC, place)).services(named).isEmpty();
    }
  }

  /**
   * A check that fails. Immutable.
   *
   * @param since in whole seconds
   */
  record Failure(Instant since, String output) {}

  /** Returns the services that the agent has now; none if it does not run, or nobody knows. */
  List<Service> services() {
    try {
      Optional<JsonValue> status = status();
      return status.isEmpty() || !keeps(status)
          ? List.of()
          : status.get().required("services").asArray().elements().stream()
              .map(RunningAgent::service)
              .toList();
    } catch (StoreException | JsonException | DateTimeException e) {
      return List.of(); // The command checks reports it.
    }
  }

  private static Service service(JsonValue json) {
    List<Failure> failures = new ArrayList<>();
    for (JsonValue check : json.required("checks").asArray()) {
      if (check.required("status").asText().equals("critical")) {
        Instant since = Instant.parse(check.required("since").asText());
        failures.add(new Failure(since, check.required("output").asText()));
      }
    }
    String place = json.required("service").asText();
    String reason = json.required("reason").asText();
    return new Service(
        place,
        json.required("source").asText(),
        reason.isEmpty() ? place + " is " + json.required("status").asText() : reason,
        failures);
  }

  /** Returns the services that the agent itself puts into the tags. */
  List<Service> announced() {
    return services().stream().filter(one -> !one.source().equals("tags")).toList();
  }

  /**
   * Returns why the agent does not announce a service; empty if it does not know the service.
   *
   * @param service as in the tag {@code svc}; without a port, any of its ports
   */
  String reason(String service) {
    return services().stream()
        .filter(one -> ServiceTags.isMeant(one.place(), service))
        .map(Service::state)
        .findFirst()
        .orElse("");
  }

  /**
   * Fails if {@code agent} has used the configuration directory for another node.
   *
   * @param node the name of the node at the RPC address
   */
  void requireNode(String node) {
    String owner;
    String address;
    try {
      Optional<JsonValue> status = read(ChangeLogger.STATUS_FILE);
      if (status.isEmpty()) {
        return;
      }
      owner = status.get().required("agentName").asText();
      address = status.get().required("agentAddr").asText();
    } catch (StoreException | JsonException e) {
      return; // The command doctor reports it.
    }
    boolean isRenamed = address.equals(settings.text(SettingsTable.RPC_ADDR));
    if (!owner.isEmpty() && !owner.equals(node) && !isRenamed) {
      throw new FailedException(
          "%s belongs to the node %s, but %s is the node %s; use the --conf-dir of %4$s, or --rpc-addr=%s for %2$s"
              .formatted(
                  SafeText.escape(confDir.toString()),
                  SafeText.escape(owner),
                  settings.text(SettingsTable.RPC_ADDR),
                  SafeText.escape(node),
                  SafeText.escape(address)));
    }
  }
}
