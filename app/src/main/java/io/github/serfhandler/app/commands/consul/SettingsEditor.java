package io.github.serfhandler.app.commands.consul;

import static io.github.serfhandler.app.commands.consul.ConsulJson.texts;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.settings.DropIns;
import io.github.serfhandler.app.settings.FilePermissions;
import io.github.serfhandler.app.settings.LocalPorts;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsException;
import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.setup.Machine;
import io.github.serfhandler.app.setup.NodeFiles;
import io.github.serfhandler.app.setup.SystemFile;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.util.Addresses;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Edits the text of the settings file so that serf-handler runs beside Consul, or in its place.
 * Used once, by one thread. A drop-in would not do, because the packaged file has Consul's ports
 * and takes precedence. A value that the operator has chosen stays, unless it is a port of Consul.
 */
final class SettingsEditor {
  private static final int PORTS_TO_TRY = 50;
  private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(2);
  private static final List<Setting<InetSocketAddress>> LISTENERS =
      List.of(SettingsTable.API_LISTEN, SettingsTable.DNS_LISTEN);

  /** These stay free even if Consul has others, because the report may advise it to use them. */
  private static final List<String> CONSUL_DEFAULT_PORTS = List.of("8500", "8600");

  private final Path file;
  private final Settings current;
  private final List<String> lines;

  SettingsEditor(Path file) throws IOException {
    this.file = file;
    this.current = load(file);
    this.lines = new ArrayList<>(Files.readAllLines(file));
  }

  /** Loads settings as the service sees them, without this command's environment. */
  static Settings load(Path file) {
    return SettingsLoader.load(Map.of(), Map.of(), file, List.of(SettingsTable.API_TOKEN), false);
  }

  /** Returns the new text, after validating it together with the drop-ins. */
  String edit(ConsulAgent consul, Path servicesDir, Findings findings) throws IOException {
    List<String> taken = texts(consul.config(), "HTTPPort", "HTTPSPort", "DNSPort");
    LISTENERS.forEach(setting -> listen(setting, taken));
    add(SettingsTable.SERVICES_DIR, servicesDir.toString(), findings);
    add(SettingsTable.API_KV, "on", findings);
    if (!consul.domain().matches("[\\w.-]+")) {
      throw new FailedException(
          "Consul's domain %s is not a DNS name; correct it"
              .formatted(SafeText.quote(consul.domain())));
    }
    add(SettingsTable.DNS_DOMAIN, consul.domain(), findings);
    if (consul.addressLimit() > 0) {
      add(SettingsTable.DNS_A_RECORD_LIMIT, Integer.toString(consul.addressLimit()), findings);
    }
    return validated();
  }

  /** Returns the text with these listen addresses, after validating it. */
  String edit(Map<Setting<InetSocketAddress>, InetSocketAddress> addresses) throws IOException {
    addresses.forEach((setting, address) -> set(setting, Addresses.text(address)));
    return validated();
  }

  /** Returns the text with other ports if a listen address is in use; empty if all are free. */
  Optional<String> leaveUsedPorts() throws IOException {
    List<String> used =
        LISTENERS.stream()
            .flatMap(setting -> current.get(setting).stream())
            .filter(address -> LocalPorts.isOpen(address, PROBE_TIMEOUT))
            .map(address -> Integer.toString(address.getPort()))
            .toList();
    if (used.isEmpty()) {
      return Optional.empty();
    }
    LISTENERS.stream()
        .filter(setting -> current.get(setting).isPresent())
        .forEach(setting -> listen(setting, used));
    return Optional.of(validated());
  }

  private String validated() throws IOException {
    String content = String.join("\n", lines) + "\n";
    Path directory = Files.createTempDirectory("serf-handler-");
    Path candidate = directory.resolve("settings.yml");
    try {
      Files.writeString(candidate, content);
      Files.createSymbolicLink(DropIns.directory(candidate), DropIns.directory(file));
      Settings unused = load(candidate);
      return content;
    } catch (SettingsException e) {
      throw new FailedException(
          "nothing was changed, because the new settings would be invalid: "
              + e.problems().get(0).replace(candidate.toString(), file.toString()),
          e);
    } finally {
      Files.deleteIfExists(DropIns.directory(candidate));
      Files.deleteIfExists(candidate);
      Files.delete(directory);
    }
  }

  /** Returns the service's settings file with another content, and the same readers. */
  static SystemFile withContent(Machine machine, String content) throws IOException {
    Path file = machine.path(NodeFiles.SETTINGS).toRealPath();
    return new SystemFile(
        "/" + machine.root().relativize(file),
        content,
        FilePermissions.isReadableByOthers(file)
            ? SystemFile.Access.PUBLIC
            : SystemFile.Access.SERVICE);
  }

  private void add(Setting<?> setting, String value, Findings findings) {
    if (current.isDefault(setting)) {
      lines.add(setting.key() + ": " + value);
    } else if (!current.text(setting).equals(value)) {
      findings.step(
          "settings",
          "%s stays %s, as set in %s"
              .formatted(setting.key(), current.text(setting), current.origin(setting)),
          "For Consul's clients, set %s: %s".formatted(setting.key(), value));
    }
  }

  private void listen(Setting<InetSocketAddress> setting, List<String> consulPorts) {
    List<String> taken =
        Stream.concat(consulPorts.stream(), CONSUL_DEFAULT_PORTS.stream()).toList();
    int first = setting.equals(SettingsTable.API_LISTEN) ? 8501 : 8601;
    if (current
        .get(setting)
        .filter(own -> !taken.contains(Integer.toString(own.getPort())))
        .isPresent()) {
      return;
    }
    InetAddress loopback = InetAddress.getLoopbackAddress();
    int port =
        IntStream.range(first, first + PORTS_TO_TRY)
            .filter(one -> !taken.contains(Integer.toString(one)))
            .filter(one -> LocalPorts.isFree(new InetSocketAddress(loopback, one)))
            .findFirst()
            .orElseThrow(() ->
                new FailedException(
                    "port %d and those after it are in use; set %s to a free port"
                        .formatted(first, setting.key())));
    set(setting, "127.0.0.1:" + port);
  }

  private void set(Setting<InetSocketAddress> setting, String address) {
    String value = address.startsWith("[") ? "'" + address + "'" : address;
    String origin = current.origin(setting).location();
    if (!origin.startsWith(file + ":")) {
      lines.add(setting.key() + ": " + value);
      return;
    }
    int index = Integer.parseInt(origin.substring(origin.lastIndexOf(':') + 1)) - 1;
    if (!lines.get(index).contains(current.text(setting))) {
      throw new FailedException(
          "%s: cannot edit %s; change it to %s".formatted(origin, setting.key(), value));
    }
    String old = "['\"]?" + Pattern.quote(current.text(setting)) + "['\"]?";
    lines.set(index, lines.get(index).replaceFirst(old, value));
  }
}
