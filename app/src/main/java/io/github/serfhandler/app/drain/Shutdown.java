package io.github.serfhandler.app.drain;

import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.publish.LastCopies;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.StateTag;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.TagChange;
import io.github.serfhandler.schedule.DaemonThreads;
import io.github.serfhandler.service.DrainTimeout;
import io.github.serfhandler.service.registry.DrainRequest;
import io.github.serfhandler.service.registry.LocalServices;
import io.github.serfhandler.service.tags.ServiceTags;
import java.io.IOException;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * {@code leave --at-shutdown}: takes this node out of rotation on all nodes before its applications
 * stop, and tells them that its absence is expected. An ephemeral node also leaves the cluster.
 *
 * <p>Each step runs on its own thread and is abandoned at a deadline, because the network, the disk
 * or the other nodes may be gone already. Only a {@link DrainTimeout} extends the deadline.
 */
public final class Shutdown {
  private static final Duration DRAIN_LIMIT = Duration.ofSeconds(5);

  /** Docker kills a container after 10 s, in which the daemon must stop too. */
  private static final Duration CONTAINER_DRAIN_LIMIT = Duration.ofSeconds(3);

  /** Cloud providers give about 30 s notice before they reclaim a machine. */
  private static final Duration MAX_EPHEMERAL_DRAIN_TIMEOUT = Duration.ofSeconds(15);

  private static final Duration LEAVE_LIMIT = Duration.ofSeconds(3);
  private static final Duration QUERY_TIMEOUT = Duration.ofMillis(500);

  /** Lets clients connect that have only just looked up an address. */
  private static final Duration LINGER = Duration.ofSeconds(1);

  private final Invocation invocation;
  private final Settings settings;
  private final boolean isEphemeral;
  private final boolean isContainer;

  /** The longest drain timeout of this node's services; zero until it is known. */
  private volatile Duration drainTimeout = Duration.ZERO;

  private interface Step {
    void run(SerfClient client) throws IOException, InterruptedException;
  }

  public Shutdown(Invocation invocation, boolean isEphemeral, boolean isContainer) {
    this.invocation = invocation;
    this.settings = invocation.settings();
    this.isEphemeral = isEphemeral;
    this.isContainer = isContainer;
  }

  public void run() throws InterruptedException {
    long deadline =
        System.nanoTime() + (isContainer ? CONTAINER_DRAIN_LIMIT : DRAIN_LIMIT).toNanos();
    Future<?> drain = start(this::drain);
    Future<?> tag =
        start(client -> client.setTags(TagChange.none().set(StateTag.NAME, StateTag.SHUTDOWN)));
    await(tag, deadline, "announce the shutdown in the Serf tags");
    Optional<String> unused = failure(drain, deadline); // The drain timeout is known by then.
    boolean isCapped = isEphemeral && drainTimeout.compareTo(MAX_EPHEMERAL_DRAIN_TIMEOUT) > 0;
    Duration extra =
        isContainer ? Duration.ZERO : isCapped ? MAX_EPHEMERAL_DRAIN_TIMEOUT : drainTimeout;
    await(
        drain,
        deadline + extra.toNanos(),
        "confirm that this node is out of rotation on all nodes");
    if (isEphemeral) {
      await(start(this::leave), System.nanoTime() + LEAVE_LIMIT.toNanos(), "leave the cluster");
    }
  }

  private void drain(SerfClient client) throws IOException, InterruptedException {
    AgentClient daemon = new AgentClient(settings);
    boolean hasDaemon = daemon.isRunning();
    if (daemon.order(DrainRequest.SHUTDOWN).isEmpty()) {
      DrainRequest.Outcome unused =
          DrainRequest.SHUTDOWN.applyToFiles(
              Factories.store(invocation::warn),
              settings.confDir(),
              settings.value(SettingsTable.SERVICES),
              new ServiceTags(client.stats().tags()),
              hasDaemon ? null : client);
    }
    Node self =
        Factories.catalog(settings, client.members())
            .node(client.stats().agentName())
            .orElseThrow();
    drainTimeout =
        self.services().stream()
            .flatMap(service -> DrainTimeout.of(self.instance(service)).stream())
            .max(Comparator.naturalOrder())
            .orElse(Duration.ZERO);
    new DrainWait(invocation, client, daemon, /* inUse= */ false, Optional.empty())
        .awaitOutOfRotation("this node", List.of(LocalServices.ALL), hasDaemon);
    invocation.print("this node is out of rotation");
    Thread.sleep(LINGER.toMillis());
  }

  private void leave(SerfClient client) throws InterruptedException {
    LastCopies.warnBeforeLeave(invocation, client, QUERY_TIMEOUT);
    client.leave();
    invocation.print("left the cluster");
  }

  private Future<?> start(Step step) {
    FutureTask<Boolean> task =
        new FutureTask<>(() -> {
          try (SerfClient client = Factories.client(settings)) {
            step.run(client);
            return true;
          }
        });
    DaemonThreads.create("shutdown", task).start();
    return task;
  }

  private void await(Future<?> step, long deadline, String action) throws InterruptedException {
    failure(step, deadline)
        .ifPresent(
            why -> invocation.warn("cannot %s: %s; the shutdown continues".formatted(action, why)));
  }

  private static Optional<String> failure(Future<?> step, long deadline)
      throws InterruptedException {
    try {
      Object unused = step.get(deadline - System.nanoTime(), TimeUnit.NANOSECONDS);
      return Optional.empty();
    } catch (ExecutionException e) {
      return Optional.of(String.valueOf(Objects.requireNonNullElse(e.getCause(), e).getMessage()));
    } catch (TimeoutException e) {
      return Optional.of("timed out");
    }
  }
}
