package io.github.serfhandler.app.commands.service;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.settings.ValueTypes;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfConnectionException;
import io.github.serfhandler.discovery.ChangeLogger;
import io.github.serfhandler.service.registry.DrainRequest;
import io.github.serfhandler.service.registry.DrainRequest.Outcome;
import io.github.serfhandler.service.registry.LocalServices;
import io.github.serfhandler.service.tags.ServiceTags;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * {@code drain} and {@code undrain}: take services of this node out of use, and bring them back.
 * Confined to one thread.
 *
 * <p>The systemd units of applications run these commands, and systemd stops an application when
 * its {@code ExecStartPost} fails. But discovery never decides whether an application runs. So
 * {@code undrain --wait} ends like this:
 *
 * <table>
 *   <caption>Exit status</caption>
 *   <tr><td>all nodes use the service again <td>0
 *   <tr><td>it works, but is not in use: Serf is away, the whole node is drained, it failed often,
 *     a node does not follow <td>0 and a warning
 *   <tr><td>it is a standby of an active/standby service <td>0 and a note
 *   <tr><td>its checks have no result since its start <td>0 and a warning
 *   <tr><td>no {@code agent} runs that could announce it <td>0 and a warning, after five seconds
 *   <tr><td>the application has ended, which systemd reports itself <td>0 at once
 *   <tr><td>its check fails until the timeout, so that a deployment has to stop <td>1 and the
 *     reason
 *   <tr><td>until the timeout none of its users reaches it, so that the next node would be no
 *     better <td>1 and the reason
 *   <tr><td>the same in a unit, unless it listens on loopback alone: it may still start, and the
 *     word of other nodes must not stop it <td>0 and a warning
 *   <tr><td>systemd has started the application by itself, at boot or after a crash. Nobody waits
 *     for an answer, which could only stop the application again <td>0 at once
 * </table>
 *
 * <p>{@code drain --wait} fails if a node still uses the service. In a unit, this and all other
 * faults, as a full disk, are only warnings: see {@link UnitCommand}.
 */
public final class DrainCommands {
  private static final Setting<Boolean> WAIT =
      Setting.ofSwitch("--wait", "wait until all nodes have followed");
  private static final Setting<Duration> TIMEOUT =
      Setting.option("--timeout", ValueTypes.duration("1s", "1h"), "1m", "longest time for --wait");

  private final Invocation invocation;
  private final SerfClient client;
  private final boolean inUse;
  private final boolean isWaiting;
  private final Path confDir;
  private final AgentClient agent;
  private final DrainWait wait;

  private DrainCommands(Invocation invocation, SerfClient client, boolean inUse)
      throws InterruptedException {
    this.invocation = invocation;
    this.client = client;
    this.inUse = inUse;
    this.confDir = invocation.settings().value(SettingsTable.CONF_DIR);
    this.agent = new AgentClient(invocation.settings());
    this.wait = new DrainWait(invocation, client, agent, inUse, invocation.value(TIMEOUT));
    this.isWaiting = invocation.value(WAIT) && !(inUse && UnitCommand.isStartedBySystemd());
  }

  public static Command drain() {
    return command("drain", "takes services of this node out of use", /* inUse= */ false);
  }

  public static Command undrain() {
    return command("undrain", "brings drained services of this node back", /* inUse= */ true);
  }

  private static Command command(String name, String summary, boolean inUse) {
    return new Command(name, summary, invocation -> run(invocation, inUse))
        .arguments("[SERVICE]")
        .options(WAIT, TIMEOUT)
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
    boolean hasAgent = hasAgent();
    DrainRequest order =
        new DrainRequest(
            invocation.argument(0).orElse(null),
            inUse,
            "by " + user(),
            /* mustExist= */ fault.isEmpty() && !(inUse && invocation.value(WAIT)));
    Optional<Outcome> told = agent.order(order);
    Outcome outcome =
        told.isPresent() ? told.get() : applyToFiles(order, fault.isEmpty(), hasAgent);
    if (!outcome.unsaved().isEmpty()) {
      invocation.warn("this counts only until serf-handler restarts: " + outcome.unsaved());
    }
    if (outcome.isNodeDrained()) {
      return keepDrained(outcome.service());
    }
    boolean isAll = outcome.service().equals(LocalServices.ALL);
    String name = isAll ? "this node" : outcome.service();
    outcome.changed().forEach(one -> invocation.note(one + (inUse ? " undrained" : " drained")));
    if (outcome.changed().isEmpty()) {
      invocation.note(SafeText.escape(name) + (inUse ? " is not drained" : " is drained"));
    }
    agent.silence().ifPresent(invocation::warn);
    if (!hasAgent) {
      invocation.warn(agent.absence());
    }
    for (String one : outcome.downByHand()) {
      invocation.warn(
          one
              + " stays out of use: it is in the tag down, set by hand; remove it from the"
              + " configuration of the Serf agent, and run: serf tags -delete down");
    }
    if (!isWaiting) {
      if (!fault.isEmpty()) {
        wait.warnNotUsed(name, fault);
      }
      return ExitStatus.DONE;
    }
    // Others need no undrain, and may fail their checks.
    List<String> awaited = inUse && isAll ? outcome.changed() : List.of(outcome.service());
    if (inUse) {
      return wait.awaitUse(name, awaited, hasAgent);
    }
    wait.awaitEndOfUse(name, awaited, hasAgent);
    return ExitStatus.DONE;
  }

  /** An agent that does not answer reads the files soon. Without one, this sets the tags, too. */
  private Outcome applyToFiles(DrainRequest order, boolean hasSerf, boolean hasAgent)
      throws IOException, InterruptedException {
    ServiceTags present = new ServiceTags(hasSerf ? client.stats().tags() : Map.of());
    try {
      Outcome outcome =
          order.applyToFiles(
              Factories.store(invocation::warn),
              confDir,
              invocation.settings().value(SettingsTable.SERVICES),
              present,
              hasSerf && !hasAgent ? client : null);
      if (!outcome.unsaved().isEmpty()) {
        throw new FailedException(outcome.unsaved()); // It would end with this process.
      }
      return outcome;
    } catch (IllegalArgumentException e) {
      throw new FailedException(String.valueOf(e.getMessage()));
    }
  }

  private int keepDrained(String service) {
    if (!invocation.value(WAIT)) {
      throw new FailedException(
          "all services of this node are drained; bring all of them back, not one");
    }
    invocation.warn(
        SafeText.escape(service)
            + " stays out of use, as all services of this node are drained; to bring them back,"
            + " run: serf-handler undrain");
    return ExitStatus.DONE;
  }

  /** Returns who takes the service out of use, for those who ask why. */
  private static String user() {
    return UnitCommand.isInUnit(System.getenv())
        ? "the systemd unit of the service"
        : Invocation.user();
  }

  /**
   * Returns why the Serf agent does not answer; empty if it does. Only {@code undrain} goes on
   * without: what it writes counts as soon as Serf is back.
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
   * Fails if {@code agent} has used the configuration directory for another node.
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

  private boolean hasAgent() throws IOException {
    try {
      return agent.hasLock();
    } catch (AccessDeniedException e) {
      throw new FailedException(
          "cannot %s services: this user may not change %s; run it with sudo"
              .formatted(inUse ? "undrain" : "drain", confDir.toAbsolutePath()));
    }
  }
}
