package io.github.serfhandler.app.commands;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.Rows;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.wiring.Wiring;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.discovery.ChangeLogger;
import io.github.serfhandler.files.OwnFile;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.health.ServiceMonitor;
import io.github.serfhandler.health.ServiceTags;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonValue;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** The command that prints the services of this node and whether they work. Stateless. */
final class ChecksCommand {
  private static final int MAX_BYTES = 64 * 1024 * 1024;

  /** The longest reason in a table, in characters. */
  private static final int MAX_REASON = 100;

  private ChecksCommand() {}

  static Command command() {
    return new Command(
            "checks", "prints whether the services of this node work", ChecksCommand::run)
        .options(Rows.FORMAT)
        .settings("conf_dir");
  }

  private static int run(Invocation invocation) {
    Path confDir = invocation.settings().value(SettingsTable.CONF_DIR);
    AgentLock.awaitStart(invocation.settings());
    Rows rows = new Rows("service", "status", "since", "checks", "reason");
    boolean isJson = invocation.value(Rows.FORMAT);
    boolean isCurrent;
    boolean hasWarning = false;
    try {
      Optional<JsonValue> status = status(confDir);
      isCurrent = isCurrent(confDir, status);
      if (status.isPresent()) {
        for (JsonValue service : status.get().required("services").asArray()) {
          add(rows, service, isCurrent, isJson);
          hasWarning |= service.required("status").asText().equals("warning");
        }
        String problem = status.get().required("problem").asText();
        if (!problem.isEmpty()) {
          invocation.warn(problem);
        }
      }
    } catch (StoreException e) {
      throw new FailedException(String.valueOf(e.getMessage()));
    } catch (JsonException e) {
      throw new FailedException(
          file(confDir, ServiceMonitor.STATUS_FILE)
              + " cannot be read: "
              + e.getMessage()
              + "; delete it");
    }
    rows.print(invocation);
    if (isCurrent && hasWarning) {
      // Many programs end with status 1 when a service is down, as grep does.
      invocation.note(
          "A warning leaves the service in use. To take it out, let the program end with status 2,"
              + " or add \"warning: fails\" to the check.");
    }
    if (!isCurrent) {
      invocation.warn(AgentLock.unused(confDir));
    } else if (rows.isEmpty()) {
      invocation.note(
          "this node checks no services; name them in its settings (services), or register them"
              + " over the HTTP API");
    }
    return ExitStatus.DONE;
  }

  /**
   * Fails if {@code agent} would announce a removed service again.
   *
   * @param service as in the tag {@code svc}; without a port, all its ports
   */
  static void requireRemovable(String service, Path confDir) {
    sources(confDir)
        .forEach(
            (name, source) -> {
              if (!new ServiceTags(Map.of(ServiceTags.SVC, name)).services(service).isEmpty()) {
                throw new FailedException(
                    "cannot remove %s: it %s"
                        .formatted(
                            SafeText.escape(name),
                            source.equals("settings")
                                ? "comes from the settings; remove it there"
                                : "was registered over the HTTP API; deregister it there"));
              }
            });
  }

  /** Returns the services that {@code agent} announces, each with its source. */
  static Map<String, String> sources(Path confDir) {
    Map<String, String> sources = new TreeMap<>();
    try {
      Optional<JsonValue> status = current(confDir);
      if (status.isPresent()) {
        for (JsonValue known : status.get().required("services").asArray()) {
          sources.put(known.required("service").asText(), known.required("source").asText());
        }
      }
    } catch (StoreException | JsonException e) {
      return Map.of(); // The command checks reports it.
    }
    sources.values().removeIf("tags"::equals);
    return sources;
  }

  /**
   * Fails if {@code agent} has used the configuration directory for another node.
   *
   * @param node the name of the node at the RPC address
   */
  static void requireNode(String node, Settings settings) {
    Path confDir = settings.value(SettingsTable.CONF_DIR);
    String owner;
    String address;
    try {
      Optional<JsonValue> status = read(confDir, ChangeLogger.STATUS_FILE);
      if (status.isEmpty()) {
        return;
      }
      owner = status.get().required("agentName").asText();
      address = status.get().required("agentAddr").asText();
    } catch (StoreException | JsonException e) {
      return; // The command doctor reports it.
    }
    if (!owner.isEmpty() && !owner.equals(node)) {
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

  private static Path file(Path confDir, String name) {
    return confDir.resolve(OwnFile.FOLDER).resolve(name);
  }

  /** Returns a status file of {@code agent}; empty if there is none. */
  static Optional<JsonValue> read(Path confDir, String name) {
    return Wiring.store(notice -> {}).read(file(confDir, name), MAX_BYTES).map(JsonValue::parse);
  }

  private static Optional<JsonValue> status(Path confDir) {
    Optional<JsonValue> status = read(confDir, ServiceMonitor.STATUS_FILE);
    if (status.isEmpty() || !Files.isReadable(file(confDir, ServiceMonitor.PRIVATE_STATUS_FILE))) {
      return status;
    }
    // An earlier version leaves the private one as it is.
    return read(confDir, ServiceMonitor.PRIVATE_STATUS_FILE)
        .filter(whole -> whole.member("pid").equals(status.get().member("pid")))
        .or(() -> status);
  }

  /** Returns the status file if {@code agent} runs and keeps it. */
  static Optional<JsonValue> current(Path confDir) {
    Optional<JsonValue> status = status(confDir);
    return isCurrent(confDir, status) ? status : Optional.empty();
  }

  /** Returns whether {@code agent} runs with a directory; true if this user may not look. */
  static boolean isRunning(Path confDir) {
    try {
      return AgentLock.isHeld(confDir);
    } catch (IOException e) {
      return true;
    }
  }

  /**
   * Returns why {@code agent} does not announce a service of this node; empty if it does not know
   * the service.
   *
   * @param service as in the tag {@code svc}; without a port, any of its ports
   */
  static String reason(String service, Path confDir) {
    try {
      for (JsonValue known :
          current(confDir)
              .flatMap(status -> status.member("services"))
              .orElse(JsonArray.EMPTY)
              .asArray()) {
        String name = known.required("service").asText();
        if (name.equals(service) || ServiceTags.withoutPort(name).equals(service)) {
          String reason = known.required("reason").asText();
          return reason.isEmpty()
              ? "%s is %s".formatted(name, known.required("status").asText())
              : reason;
        }
      }
    } catch (StoreException | JsonException e) {
      return ""; // The command checks reports it.
    }
    return "";
  }

  /** Returns whether {@code agent} runs and keeps the status file. */
  private static boolean isCurrent(Path confDir, Optional<JsonValue> status) {
    try {
      return AgentLock.isHeld(confDir);
    } catch (IOException e) {
      // Other users may not open the lock. A process that was killed may still have its ID.
      return status.isEmpty()
          || ProcessHandle.of(status.get().required("pid").asLong()).isPresent();
    }
  }

  /** Adds a service; a table has the number of its checks and the start of a long reason. */
  private static void add(Rows rows, JsonValue service, boolean isCurrent, boolean isJson) {
    JsonArray checks = service.required("checks").asArray();
    String status =
        service.required("drained").asBoolean() ? "drained" : service.required("status").asText();
    String reason = service.required("reason").asText();
    for (JsonValue check : checks) {
      String problem = check.required("problem").asText();
      if (!problem.isEmpty()) {
        reason = "check " + check.required("id").asText() + ": " + problem;
      } else if (status.equals("pending") && check.required("status").asText().equals("critical")) {
        reason = check.required("output").asText(); // Why it does not return from a drain.
      }
    }
    rows.add(
        service.required("service").asText(),
        isCurrent ? status : "unknown",
        service.required("since").asText(),
        isJson ? checks : checks.size(),
        isCurrent ? (isJson ? reason : SafeText.shorten(reason, MAX_REASON)) : "was " + status);
  }
}
