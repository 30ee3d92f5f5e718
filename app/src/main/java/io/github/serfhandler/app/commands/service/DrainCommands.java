package io.github.serfhandler.app.commands.service;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.ProgressThrottle;
import io.github.serfhandler.app.cli.UnitCommand;
import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.drain.DrainWait;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.settings.ValueTypes;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfConnectionException;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.discovery.ChangeLogger;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.schedule.Poller;
import io.github.serfhandler.service.registry.DrainRequest;
import io.github.serfhandler.service.registry.DrainRequest.Outcome;
import io.github.serfhandler.service.registry.LocalServices;
import io.github.serfhandler.service.registry.ServiceMonitor;
import io.github.serfhandler.service.tags.LocalTags;
import io.github.serfhandler.service.tags.ServiceTags;
import io.github.serfhandler.util.FileLock;
import io.github.serfhandler.util.Names;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;

/**
 * {@code drain} and {@code undrain}: take services of this node out of rotation, and put them back.
 * Confined to one thread.
 *
 * <p>Applications' systemd units run these commands, and systemd stops an application when its
 * {@code ExecStartPost} fails. Discovery must never decide whether an application runs, so {@code
 * undrain --wait} exits as follows:
 *
 * <table>
 *   <caption>Exit status</caption>
 *   <tr><td>the service is back in rotation on all nodes <td>0
 *   <tr><td>it is healthy but out of rotation: the Serf agent is unavailable, the whole node is
 *     drained, the service is flapping, or a node has not applied the change <td>0 and a warning
 *   <tr><td>it is a standby of an active/standby service <td>0 and a note
 *   <tr><td>its checks have had no result since it started <td>0 and a warning
 *   <tr><td>no daemon is running that could announce it <td>0 and a warning, after five seconds
 *   <tr><td>the application has exited, which systemd reports itself <td>0 immediately
 *   <tr><td>its check still fails at the timeout, so a deployment must stop <td>1 and the reason
 *   <tr><td>no consumer can reach it in time, so the next node would fail too <td>1 and the reason
 *   <tr><td>no consumer can reach it, but the command runs in a unit and the service does not
 *     listen on loopback only: it may still be starting, and reports from other nodes must not stop
 *     it <td>0 and a warning
 *   <tr><td>systemd started the application automatically, at boot or after a crash: nobody is
 *     waiting for the result, which could only stop the application again <td>0 immediately
 * </table>
 *
 * <p>{@code drain --wait} fails if a node still has the service in rotation. In a unit, this and
 * all other errors, such as a full disk, are only warnings: see {@link UnitCommand}. Draining the
 * last instance only warns, because a script could otherwise never restart a single instance.
 */
public final class DrainCommands {
  private static final Setting<Boolean> WAIT =
      Setting.ofSwitch("--wait", "wait until all nodes have applied the change");

  private static final Setting<String> REASON =
      Setting.option(
          "--reason",
          ValueTypes.freeText("TEXT"),
          null,
          "why the service is drained; shown on all nodes");

  /** Leaves room for the time and the user in the reason of a service record. */
  private static final int MAX_REASON = 120;

  private static final Duration STATUS_TIMEOUT = Duration.ofSeconds(2);
  private static final Duration STATUS_INTERVAL = Duration.ofMillis(20);

  private final Invocation invocation;
  private final SerfClient client;
  private final boolean inUse;
  private final boolean isAutomatic;
  private final boolean isWaiting;
  private final Path confDir;
  private final AgentClient agent;
  private final DrainWait wait;

  private DrainCommands(Invocation invocation, SerfClient client, boolean inUse)
      throws InterruptedException {
    this.invocation = invocation;
    this.client = client;
    this.inUse = inUse;
    this.confDir = invocation.settings().confDir();
    this.agent = new AgentClient(invocation.settings());
    this.wait =
        new DrainWait(invocation, client, agent, inUse, invocation.given(ProgressThrottle.TIMEOUT));
    this.isAutomatic = inUse && UnitCommand.isStartedBySystemd();
    this.isWaiting = invocation.value(WAIT) && !isAutomatic;
  }

  public static Command drain() {
    return command("drain", "takes services of this node out of rotation", /* inUse= */ false)
        .options(REASON, WAIT, ProgressThrottle.TIMEOUT);
  }

  public static Command undrain() {
    return command(
            "undrain", "puts drained services of this node back into rotation", /* inUse= */ true)
        .options(WAIT, ProgressThrottle.TIMEOUT);
  }

  private static Command command(String name, String summary, boolean inUse) {
    return new Command(name, summary, invocation -> run(invocation, inUse))
        .arguments("[SERVICE]")
        .settings("rpc conf_dir services")
        .optionalInUnits();
  }

  private static int run(Invocation invocation, boolean inUse)
      throws IOException, InterruptedException {
    return UnitCommand.run(
        invocation,
        () -> {
          try (SerfClient client = Factories.client(invocation.settings())) {
            return new DrainCommands(invocation, client, inUse).run();
          }
        });
  }

  private int run() throws IOException, InterruptedException {
    String fault = connect();
    boolean hasDaemon = hasDaemon();
    Optional<String> given = inUse ? Optional.empty() : invocation.given(REASON);
    String reason = SafeText.replace(given.orElse(""), ' ').strip();
    if (reason.length() > MAX_REASON) {
      invocation.warn("--reason is truncated to " + MAX_REASON + " characters");
    }
    DrainRequest order =
        new DrainRequest(
            invocation.argument(0).orElse(null),
            inUse,
            author() + (reason.isEmpty() ? "" : ": " + SafeText.shorten(reason, MAX_REASON)),
            /* keepsReason= */ given.isEmpty(),
            /* mustExist= */ fault.isEmpty() && !(inUse && invocation.value(WAIT)),
            isAutomatic);
    Optional<Outcome> fromDaemon = agent.order(order);
    Outcome outcome =
        fromDaemon.isPresent() ? fromDaemon.get() : applyToFiles(order, fault.isEmpty(), hasDaemon);
    if (!outcome.unsaved().isEmpty()) {
      invocation.warn(
          outcome.unsaved().equals(LocalServices.STALLED)
              ? LocalServices.STALLED
              : "the change is not saved and applies only until serf-handler restarts: "
                  + outcome.unsaved());
    }
    if (outcome.isKept()) {
      return keepDrained(outcome.service());
    }
    boolean isAll = outcome.service().equals(LocalServices.ALL);
    String name = isAll ? "this node" : outcome.service();
    outcome.changed().forEach(one -> invocation.note(one + (inUse ? " undrained" : " drained")));
    if (outcome.changed().isEmpty()) {
      String drained = " is already drained" + (given.isEmpty() ? "" : "; the reason is saved");
      invocation.note(SafeText.escape(name) + (inUse ? " is not drained" : drained));
    }
    boolean hasWarned = false;
    if (!inUse && (isWaiting || !outcome.changed().isEmpty())) {
      hasWarned = warnOfOutage(outcome.awaited());
    }
    agent.timeoutWarning().ifPresent(invocation::warn);
    if (!hasDaemon) {
      invocation.report(withoutDaemon(agent, UnitCommand.isBooting()));
    }
    for (String one : outcome.downByHand()) {
      invocation.warn(
          one
              + " stays drained because it was added to the Serf tag down manually; remove"
              + " it from the Serf agent's configuration, then run: systemctl restart serf");
    }
    if (!isWaiting) {
      if (!fault.isEmpty()) {
        wait.warnNotInRotation(name, fault);
      }
      return ExitStatus.DONE;
    }
    // Wait only for the undrained services, because the others may be failing their checks.
    List<String> awaited = inUse && isAll ? outcome.changed() : outcome.awaited();
    if (awaited.isEmpty() && !isAll) {
      invocation.warn("not waiting: " + name + " is stopped, or shares an address in rotation");
      return ExitStatus.DONE;
    }
    if (inUse) {
      return wait.awaitInRotation(name, awaited, hasDaemon);
    }
    wait.awaitOutOfRotation(name, awaited, hasDaemon);
    if (!hasWarned) {
      warnOfOutage(awaited); // The other instances may have left rotation meanwhile.
    }
    return ExitStatus.DONE;
  }

  /**
   * Applies the request directly to the state files, which an unresponsive daemon reads soon. If no
   * daemon is running, this also sets the Serf tags.
   */
  @SuppressWarnings("try") // The body does not reference the lock.
  private Outcome applyToFiles(DrainRequest order, boolean hasSerf, boolean hasDaemon)
      throws IOException, InterruptedException {
    boolean maySetTags = hasSerf && !hasDaemon;
    // A daemon that starts from now on waits for this lock, so only one process owns the tags.
    try (FileLock held = maySetTags ? LocalTags.lock(confDir, invocation::warn) : null) {
      ServiceTags present = new ServiceTags(hasSerf ? client.stats().tags() : Map.of());
      Outcome outcome =
          order.applyToFiles(
              Factories.store(invocation::warn),
              confDir,
              invocation.settings().value(SettingsTable.SERVICES),
              present,
              maySetTags && !hasDaemon() ? client : null);
      if (!outcome.unsaved().isEmpty()) {
        // Fail, because an unsaved change would be lost when this process exits.
        throw new FailedException(outcome.unsaved());
      }
      if (hasSerf && hasDaemon && agent.timeoutWarning().isEmpty()) {
        boolean isService = outcome.awaited().contains(outcome.service());
        awaitStatusFile(outcome.changed(), isService ? "service" : "id");
      }
      return outcome;
    } catch (IllegalArgumentException e) {
      String typed = order.typed();
      if (hasSerf
          && typed != null
          && client.members().stream().anyMatch(member -> member.name().equals(typed))) {
        throw new FailedException(notAService(typed));
      }
      throw new FailedException(String.valueOf(e.getMessage()));
    }
  }

  /**
   * Warns about the drained services that have no other healthy instance in the cluster, and
   * returns whether there are any.
   */
  private boolean warnOfOutage(List<String> drained) {
    Set<String> affected = new TreeSet<>();
    Set<String> healthy = new HashSet<>();
    try {
      String self = client.stats().agentName();
      Catalog catalog = Factories.catalog(invocation.settings(), client.members());
      for (Node node : catalog.nodes()) {
        for (ServiceRegistration one : node.services()) {
          String service = one.product() + "/" + one.service();
          if (node.name().equals(self) && DrainWait.covers(drained, one)) {
            affected.add(service);
          } else if (node.status() == MemberStatus.ALIVE && !one.down() && one.weight() > 0) {
            healthy.add(service);
          }
        }
      }
    } catch (SerfException e) {
      invocation.warn("cannot tell whether other instances remain: " + e.getMessage());
    }
    affected.removeAll(healthy);
    if (!affected.isEmpty()) {
      invocation.warn(
          "no healthy instance of %s remains, so requests may fail until you undrain it or start another"
              .formatted(Names.of(affected)));
    }
    return !affected.isEmpty();
  }

  /** Gives the daemon a moment to notice the change, so that the next command shows it. */
  private void awaitStatusFile(List<String> changed, String field) throws InterruptedException {
    Function<JsonValue, Boolean> isOutdated =
        status ->
            status.required("services").asArray().elements().stream()
                .filter(one -> changed.contains(one.required(field).asText()))
                .anyMatch(one -> one.required("drained").asBoolean() == inUse);
    new Poller(STATUS_TIMEOUT, STATUS_INTERVAL)
        .await(() -> !agent.saved(ServiceMonitor.STATUS_FILE, false, isOutdated));
  }

  /** Returns the error for a node name that was typed in place of a service. */
  private String notAService(String node) {
    boolean isSelf = node.equals(client.stats().agentName());
    return "%1$s is a node, but %2$s takes a service and acts only on the local node; to %2$s all services of %1$s, run%3$s: serf-handler %2$s"
        .formatted(
            SafeText.escape(node), inUse ? "undrain" : "drain", isSelf ? "" : " on that node");
  }

  /** Returns the message for a missing daemon. At boot, an application may simply start first. */
  static String withoutDaemon(AgentClient agent, boolean isBooting) {
    return isBooting
        ? "the system is booting; the daemon applies this change when it has started"
        : "warning: " + agent.notRunningWarning();
  }

  private int keepDrained(String service) {
    if (isAutomatic) {
      throw new FailedException(
          "an automatic start does not end a user's drain; to end it, run: serf-handler undrain");
    } else if (!invocation.value(WAIT)) {
      throw new FailedException(
          "cannot undrain a single service while the whole node is drained; to undrain"
              + " the node, run: serf-handler undrain");
    }
    invocation.warn(
        SafeText.escape(service)
            + " stays drained because the whole node is drained; to undrain the node, run:"
            + " serf-handler undrain");
    return ExitStatus.DONE;
  }

  /** Returns who is draining the service, for the recorded reason. */
  private static String author() {
    return UnitCommand.isInUnit(System.getenv()) ? DrainRequest.UNIT : "by " + Invocation.user();
  }

  /**
   * Connects to the Serf agent, and returns the error or an empty string. Only {@code undrain}
   * continues without the Serf agent, because its change takes effect as soon as that is back.
   */
  private String connect() throws InterruptedException {
    while (true) {
      try {
        requireNode(client.stats().agentName());
        return "";
      } catch (SerfConnectionException e) {
        if (!inUse) {
          throw e;
        } else if (!isWaiting || wait.isStartOverdue() || wait.isOverdue()) {
          return String.valueOf(e.getMessage());
        }
      }
      wait.pause();
    }
  }

  /**
   * Fails if the daemon has used the configuration directory for another node.
   *
   * @param node the name of the node at the RPC address
   */
  private void requireNode(String node) {
    String here = invocation.settings().text(SettingsTable.RPC_ADDR);
    String fault =
        agent.status(
            ChangeLogger.STATUS_FILE,
            "",
            status -> {
              String owner = status.required("agentName").asText();
              String address = status.required("agentAddr").asText();
              boolean isRenamed = address.equals(here);
              return owner.isEmpty() || owner.equals(node) || isRenamed
                  ? ""
                  : "%s belongs to the node %s, but %s is the node %s; use the --conf-dir of %4$s, or --rpc-addr=%s for %2$s"
                      .formatted(
                          SafeText.escape(confDir.toString()),
                          SafeText.escape(owner),
                          here,
                          SafeText.escape(node),
                          SafeText.escape(address));
            });
    if (!fault.isEmpty()) {
      throw new FailedException(fault);
    }
  }

  private boolean hasDaemon() throws IOException {
    try {
      return agent.hasLock();
    } catch (AccessDeniedException e) {
      throw new FailedException(
          "cannot %s services: no permission to write to %s; run the command with sudo"
              .formatted(inUse ? "undrain" : "drain", confDir.toAbsolutePath()));
    }
  }
}
