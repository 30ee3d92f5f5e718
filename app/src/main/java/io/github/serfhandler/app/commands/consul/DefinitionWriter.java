package io.github.serfhandler.app.commands.consul;

import static io.github.serfhandler.app.commands.consul.ConsulJson.field;
import static io.github.serfhandler.app.commands.consul.ConsulJson.text;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.settings.FilePermissions;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.setup.Machine;
import io.github.serfhandler.app.setup.NodeFiles;
import io.github.serfhandler.app.setup.SystemFile;
import io.github.serfhandler.app.setup.SystemFile.Access;
import io.github.serfhandler.app.setup.Transaction;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.service.definition.ConsulFile;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.ServiceDefinitions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Writes the definition files and the settings, and reloads the daemon. If that fails, the files
 * are restored. Each file has a checksum, and one that does not match belongs to the operator.
 */
record DefinitionWriter(
    Machine machine, ConsulAgent consul, List<Path> consulConfig, Findings findings) {
  private static final String CHECKSUM = "copied_from_consul";

  /** Returns the settings with which the daemon now runs. */
  Settings write(CopyPlan plan) throws IOException, InterruptedException {
    Path file = machine.path(NodeFiles.SETTINGS);
    Settings before = SettingsEditor.load(file);
    Path directory =
        before.get(SettingsTable.SERVICES_DIR).orElse(file.resolveSibling("services.d"));
    if (!directory.isAbsolute()
        || FilePermissions.otherWriter(directory).isPresent()
        || isConsuls(directory)) {
      throw new FailedException(
          "cannot write to services_dir %s; set it to an absolute path of its own, to which only root can write"
              .formatted(directory));
    }
    AgentClient daemon = new AgentClient(before);
    String port =
        before.get(SettingsTable.API_LISTEN).map(one -> Integer.toString(one.getPort())).orElse("");
    if (port.equals(text(consul.config(), "HTTPPort"))
        && Files.exists(directory)
        && !daemon.hasLoaded(file)) {
      throw new FailedException(
          "nothing was changed, because %s already has Consul's port for the switch; restore the previous ports, and repeat --write"
              .formatted(file));
    }
    SystemFile settings =
        SettingsEditor.withContent(
            machine, new SettingsEditor(file).edit(consul, directory, findings));
    Map<Path, String> contents = contents(plan, directory, before.value(SettingsTable.SERVICES));

    DaemonReadiness readiness = new DaemonReadiness(file);
    List<String> done = new ArrayList<>();
    boolean unused =
        Transaction.run(
            machine,
            "from-consul",
            false,
            done::add,
            changes -> {
              boolean hasChanged = changes.write(settings);
              changes.createDirectory(directory);
              for (Map.Entry<Path, String> one : contents.entrySet()) {
                String path = onMachine(one.getKey());
                // The headers, URLs and arguments of checks may contain passwords.
                hasChanged |=
                    one.getValue().isEmpty()
                        ? changes.delete(path)
                        : changes.write(new SystemFile(path, one.getValue(), Access.SERVICE));
              }
              if (hasChanged || !daemon.hasLoaded(file)) {
                // The daemon confirms a reload with this time, even if only definitions have
                // changed.
                Files.setLastModifiedTime(file, FileTime.from(Instant.now()));
                changes.reload(NodeFiles.DAEMON_UNIT);
                readiness.awaitSettings();
                readiness.awaitPorts(List.of());
              }
            });
    done.forEach(line -> findings.changed("files", line));
    return SettingsEditor.load(file);
  }

  /** Returns the validated content of each file to write; an empty one deletes the file. */
  private Map<Path, String> contents(CopyPlan plan, Path directory, List<LocalService> configured)
      throws IOException {
    Map<Path, String> contents = new TreeMap<>();
    Map<String, String> kept = new TreeMap<>();
    for (Path file :
        Files.exists(directory) ? ConsulDirectories.files(directory) : List.<Path>of()) {
      if (ConsulFile.hasExtension(file.toString())) {
        String content = new String(Files.readAllBytes(file), UTF_8);
        Optional<String> id = copiedId(content);
        if (id.isEmpty()) {
          kept.put(file.toString(), content);
        } else {
          contents.put(file, isObsolete(id.get(), plan) ? "" : content);
        }
      }
    }
    List<LocalService> own = new ServiceDefinitions(configured, kept).services();
    plan.definitions.forEach((id, definition) -> {
      Path file =
          directory.resolve(
              id.isEmpty()
                  ? "consul.node-checks.json"
                  : "consul-" + NameRules.legalFor(id) + ".json");
      String content =
          definition.with(CHECKSUM, JsonValue.of(definition.sha256())).indented() + "\n";
      if (kept.containsKey(file.toString())
          || !new ServiceDefinitions(own, Map.of(file.toString(), content)).problems().isEmpty()) {
        findings.step(
            "services",
            "your own definition of %s stays".formatted(CopyPlan.label(id)),
            "To copy Consul's instead, remove yours from the settings or from " + directory);
      } else {
        contents.put(file, content);
      }
    });
    contents.forEach(
        (file, content) -> kept.put(file.toString(), content.isEmpty() ? "{}" : content));
    List<String> problems = new ServiceDefinitions(configured, kept).problems();
    if (!problems.isEmpty()) {
      throw new FailedException(
          "nothing was changed, because the definitions would be invalid: " + problems.get(0));
    }
    return contents;
  }

  /**
   * An earlier copy stays while Consul may still have the service, unless a new copy replaces it.
   */
  private boolean isObsolete(String id, CopyPlan plan) {
    boolean isGone =
        id.isEmpty()
            ? ConsulAgent.checksOf("", consul.checks()).isEmpty()
            : !consul.services().containsKey(id);
    return (isGone && consul.seesAll())
        || plan.definitions.containsKey(id)
        || plan.registrations.containsKey(id);
  }

  /** Returns the service ID in an unedited file of this class; empty for any other file. */
  private static Optional<String> copiedId(String content) {
    try {
      JsonObject json = JsonValue.parse(content).asObject();
      return text(json, CHECKSUM).equals(json.without(CHECKSUM).sha256())
          ? Optional.of(text(field(json, "service"), "ID"))
          : Optional.empty();
    } catch (JsonException e) {
      return Optional.empty();
    }
  }

  private boolean isConsuls(Path directory) throws IOException {
    for (Path path : consulConfig) {
      if (Files.exists(directory) && Files.isSameFile(path, directory)) {
        return true;
      }
    }
    return false;
  }

  private String onMachine(Path path) {
    return "/" + machine.root().relativize(path);
  }
}
