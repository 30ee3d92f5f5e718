package io.github.serfhandler.app.commands.setup;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.settings.FileSetting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.setup.AccessRestrictions;
import io.github.serfhandler.app.setup.Machine;
import io.github.serfhandler.app.setup.NodeFiles;
import io.github.serfhandler.app.setup.SystemFile;
import io.github.serfhandler.app.setup.Transaction;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.exec.Program;
import io.github.serfhandler.exec.ProgramResult;
import io.github.serfhandler.haproxy.Bind;
import io.github.serfhandler.haproxy.HaproxyRenderer;
import io.github.serfhandler.haproxy.HaproxySettings;
import io.github.serfhandler.schedule.Poller;
import io.github.serfhandler.util.Utf8Buffer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Makes HAProxy load a file that serf-handler generates, without editing any file of the user. Used
 * once, by one thread.
 *
 * <p>The first run writes the generated file, so that HAProxy can start before serf-handler, now
 * and at boot. Later runs leave the file to the daemon, which would otherwise revert it. HAProxy is
 * restarted only if it was started without the file, because a reload keeps the old arguments.
 */
final class HaproxySetup {
  static final String SETTINGS_FILE = NodeFiles.SETTINGS;
  static final String SETTINGS_DROP_IN = SETTINGS_FILE + ".d/haproxy.yml";
  static final String UNIT_DROP_IN = "/etc/systemd/system/serf-handler.service.d/haproxy.conf";
  private static final String DIRECTORY = "/etc/haproxy/serf-handler";
  static final String GENERATED = DIRECTORY + "/services.cfg";

  /** Not in {@code /run/haproxy}, which only some distributions create. */
  private static final String SOCKET = "/run/haproxy-serf-handler.sock";

  private static final String DAEMON = "serf-handler";

  /** Matches the name, mode and binds of a generated section, and then its other lines. */
  private static final Pattern FRONTEND =
      Pattern.compile("(?m)^(listen .*(?:\n +(?:mode|bind) .*)+)((?:\n ++(?!server ).*)*+)");

  /** Observes the two running programs. */
  interface Readiness {
    /** Returns whether HAProxy runs with the generated file as it is now. */
    boolean isLoaded(HaproxySettings haproxy, Path file) throws InterruptedException;

    /** Returns whether the daemon runs with the settings as they are now. */
    boolean hasCurrentSettings();

    /** Waits until a condition holds, and returns false after a timeout. */
    boolean await(Poller.Condition<IOException> condition) throws IOException, InterruptedException;
  }

  private final Machine machine;
  private final HaproxyUnit unit;
  private final Readiness readiness;
  private final List<Bind> earlierBinds;

  /** The units that this run has started or restarted. */
  private final List<String> started = new ArrayList<>();

  /**
   * Checks the prerequisites that do not depend on the cluster.
   *
   * @param settings the settings of the service
   */
  HaproxySetup(Machine machine, Settings settings, Readiness readiness)
      throws IOException, InterruptedException {
    machine.requireRoot("haproxy setup");
    machine.requireSystemd("haproxy setup");
    this.machine = machine;
    this.readiness = readiness;
    this.unit = new HaproxyUnit(machine);
    if (machine.read(SETTINGS_FILE).orElse("").isEmpty()) {
      throw new FailedException(
          SETTINGS_FILE
              + " is empty or missing, so the service serf-handler cannot start; install the serf-handler package, or restore the file");
    }
    machine.requireServiceSettings("haproxy setup", settings);
    this.earlierBinds = earlierBinds(settings);
  }

  /** Returns the binds of an earlier run, and fails if the user has an HAProxy entry. */
  private List<Bind> earlierBinds(Settings settings) {
    List<FileSetting> entries =
        settings.value(SettingsTable.FILES_RENDER).stream()
            .filter(entry -> entry.haproxy().isPresent())
            .toList();
    boolean hasDropIn = Files.exists(machine.path(SETTINGS_DROP_IN));
    for (FileSetting entry : entries) {
      Path path = entry.path(settings);
      if (!hasDropIn || !path.equals(Path.of(GENERATED))) {
        throw new FailedException(
            "%s: files.render already generates the HAProxy file %s; add the binds to that entry, or remove the entry and HAProxy's -f option for its file"
                .formatted(settings.origin(SettingsTable.FILES_RENDER), path));
      }
    }
    return entries.stream()
        .flatMap(entry -> entry.haproxy().orElseThrow().binds().stream())
        .toList();
  }

  /**
   * Validates and applies the setup.
   *
   * @return whether anything was changed or, in a dry run, would be changed
   */
  boolean run(
      List<Bind> binds,
      HaproxyProtocols protocols,
      Snapshot snapshot,
      boolean isDryRun,
      Consumer<String> output,
      Consumer<String> warnings)
      throws IOException, InterruptedException {
    HaproxySettings haproxy = settings(binds, protocols);
    Utf8Buffer text = new Utf8Buffer();
    new HaproxyRenderer(haproxy, true, unit.checkCommand(Program.FILE))
        .at(machine.path(GENERATED))
        .render(snapshot, text);
    SystemFile generated = SystemFile.of(GENERATED, new String(text.toByteArray(), UTF_8));
    for (Bind bind : binds) {
      HaproxyBinds.requireNotConfigured(bind, machine, unit.configuration());
      if (!unit.isRunningWith(GENERATED) || earlierBinds.stream().noneMatch(bind::overlaps)) {
        HaproxyBinds.requireFree(bind);
      }
    }
    check(generated);
    // SELinux may keep HAProxy from starting, so the advice precedes the changes.
    AccessRestrictions restrictions = new AccessRestrictions(machine);
    Stream.of(restrictions.selinux(), restrictions.firewalld(binds, List.of()))
        .flatMap(Optional::stream)
        .forEach(one -> warnings.accept(one.text() + "; " + one.remedy()));
    if (!binds.containsAll(earlierBinds)) {
      output.accept(
          "%sreplace the binds %s with %s"
              .formatted(isDryRun ? "would " : "", text(earlierBinds), text(binds)));
    }
    return Transaction.run(
        machine, "haproxy", isDryRun, output, changes -> apply(changes, haproxy, generated));
  }

  private static HaproxySettings settings(List<Bind> binds, HaproxyProtocols protocols) {
    HaproxySettings.Builder settings =
        HaproxySettings.builder()
            .mode(protocols.usual())
            .services(protocols.services(binds))
            .binds(binds)
            .head(Path.of("/dev/null"))
            .socket(Path.of(SOCKET));
    if (binds.stream().map(bind -> bind.service().product()).distinct().count() == 1) {
      settings.product(binds.get(0).service().product());
    }
    return settings.build();
  }

  /** Runs {@code haproxy -c} on the user's files and the generated one. */
  private void check(SystemFile generated) throws IOException, InterruptedException {
    Path candidate = Files.createTempFile("serf-handler-", ".cfg");
    try {
      Files.writeString(candidate, generated.content());
      ProgramResult result = machine.programs().run(unit.checkCommand(candidate.toString()));
      if (!result.succeeded()) {
        String alerts =
            result.output().stream()
                .filter(line -> line.startsWith("[ALERT]"))
                .map(line -> line.replaceFirst(".*?\\) : (config : )?", ""))
                .collect(joining(" "))
                .replace(candidate.toString(), GENERATED);
        throw new FailedException(
            "haproxy -c rejects the resulting configuration: %s; correct %s"
                .formatted(
                    alerts.isEmpty() ? result.reason() : alerts,
                    String.join(" or ", unit.configuration())));
      }
    } finally {
      Files.delete(candidate);
    }
  }

  private void apply(Transaction changes, HaproxySettings haproxy, SystemFile generated)
      throws IOException, InterruptedException {
    boolean isFirst = earlierBinds.isEmpty();
    boolean hasNewSettings = changes.write(settingsDropIn(haproxy));
    boolean hasNewDaemonUnit = changes.write(daemonDropIn());
    changes.write(unit.dropIn(GENERATED));
    if (isFirst || Files.notExists(machine.path(GENERATED))) {
      changes.write(generated);
    }
    if (Files.notExists(machine.path(GENERATED + ".state"))) {
      // HAProxy warns if the state file is missing.
      changes.write(SystemFile.of(GENERATED + ".state", "1\n"));
    }
    changes.enable(HaproxyUnit.NAME);
    changes.enable(DAEMON);
    try {
      if (isFirst) {
        startHaproxy(changes, true);
        startDaemon(changes, hasNewDaemonUnit, hasNewSettings, generated);
      } else {
        // With new settings, the daemon reloads HAProxy.
        startDaemon(changes, hasNewDaemonUnit, hasNewSettings, generated);
        startHaproxy(changes, !hasNewSettings && !isLoaded(haproxy));
      }
      if (!changes.isDryRun() && !readiness.await(() -> isLoaded(haproxy))) {
        throw notReady("HAProxy does not serve " + text(haproxy.binds()), HaproxyUnit.NAME);
      }
    } catch (FailedException e) {
      // The rollback would only reload a running unit, which keeps its new arguments and user.
      for (String name : started) {
        changes.stop(name);
      }
      throw e;
    }
  }

  private void startHaproxy(Transaction changes, boolean mustReload)
      throws IOException, InterruptedException {
    if (!unit.isRunningWith(GENERATED)) {
      started.add(HaproxyUnit.NAME);
      changes.start(HaproxyUnit.NAME, true);
    } else if (mustReload) {
      changes.reload(HaproxyUnit.NAME);
    }
  }

  /** Starts or reloads the daemon if necessary, and waits until its file has the new frontends. */
  private void startDaemon(
      Transaction changes, boolean mustRestart, boolean mustReload, SystemFile generated)
      throws IOException, InterruptedException {
    if (mustRestart || !machine.isActive(DAEMON)) {
      started.add(DAEMON);
      changes.start(DAEMON, true);
    } else if (mustReload || !hasFrontendsOf(generated)) {
      changes.reload(DAEMON);
    } else {
      return;
    }
    if (!changes.isDryRun()
        && !readiness.await(() -> readiness.hasCurrentSettings() && hasFrontendsOf(generated))) {
      throw notReady("serf-handler has not applied the new settings", DAEMON);
    }
  }

  private boolean isLoaded(HaproxySettings haproxy) throws InterruptedException {
    return readiness.isLoaded(haproxy, machine.path(GENERATED));
  }

  private boolean hasFrontendsOf(SystemFile generated) throws IOException {
    return frontends(machine.read(GENERATED).orElse("")).equals(frontends(generated.content()));
  }

  private static List<String> frontends(String text) {
    return FRONTEND
        .matcher(text)
        .results()
        .map(section -> section.group(1) + section.group(2).contains(" proto h2"))
        .toList();
  }

  private FailedException notReady(String problem, String name) throws InterruptedException {
    return new FailedException(
        "%s (its log: %s); see: journalctl -u %s".formatted(problem, machine.lastLog(name), name));
  }

  private SystemFile settingsDropIn(HaproxySettings haproxy) {
    Optional<String> product = haproxy.product();
    return SystemFile.of(
        SETTINGS_DROP_IN,
        """
        # Written by serf-handler haproxy setup, which replaces this file when it runs again.
        files.render:
          - format: haproxy
            path: %s
        %s    protocol: %s
            bind: %s%s
            graceful: on
            head: /dev/null
            socket: %s
            check: %s
            reload: [systemctl, try-reload-or-restart, haproxy]
        """
            .formatted(
                GENERATED,
                product.map(name -> "    product: '" + name + "'\n").orElse(""),
                haproxy.mode().word(),
                yamlList(haproxy.binds()),
                servicesField(haproxy),
                SOCKET,
                yamlList(unit.checkCommand(Program.FILE))));
  }

  private static String servicesField(HaproxySettings haproxy) {
    StringBuilder text = new StringBuilder(haproxy.services().isEmpty() ? "" : "\n    services:");
    new TreeMap<>(haproxy.services())
        .forEach((name, own) ->
            text.append(
                "\n      '%s': {protocol: %s}".formatted(name, own.mode().orElseThrow().word())));
    return text.toString();
  }

  private static SystemFile daemonDropIn() {
    return SystemFile.of(
        UNIT_DROP_IN,
        """
        # Written by serf-handler haproxy setup. The service runs as root, because systemd accepts
        # "systemctl reload" from root without further configuration.
        [Service]
        User=root
        CapabilityBoundingSet=CAP_CHOWN CAP_DAC_OVERRIDE CAP_FOWNER
        # With StateDirectory=, systemd would change the owner and group of all files in there to root.
        StateDirectory=
        ReadWritePaths=/var/lib/serf-handler -%s
        """
            .formatted(DIRECTORY));
  }

  private static String yamlList(List<?> items) {
    return items.stream()
        .map(item -> "'" + item.toString().replace("'", "''") + "'")
        .collect(joining(", ", "[", "]"));
  }

  static String text(List<Bind> binds) {
    return binds.stream().map(Bind::toString).collect(joining(", "));
  }
}
