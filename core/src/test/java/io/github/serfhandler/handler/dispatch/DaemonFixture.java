package io.github.serfhandler.handler.dispatch;

import io.github.serfhandler.catalog.GuardSettings;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.Trust;
import io.github.serfhandler.config.UpdateValidator;
import io.github.serfhandler.discovery.Discovery;
import io.github.serfhandler.discovery.MembershipPoller;
import io.github.serfhandler.discovery.MembershipPoller.FollowSettings;
import io.github.serfhandler.discovery.ProductSelection;
import io.github.serfhandler.discovery.SnapshotPipeline;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.handler.SerfHandlerProxy;
import io.github.serfhandler.handler.dispatch.AgentHandlers.HandlerLimits;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.render.JsonRenderer;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.testing.RecordingLog;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/** Runs the components of the {@code agent} command in the test's process. Thread-safe. */
final class DaemonFixture implements AutoCloseable {
  private static final FollowSettings FOLLOW_SETTINGS =
      new FollowSettings(
          Duration.ofMillis(20),
          Duration.ofMillis(50),
          Duration.ofSeconds(1),
          Duration.ofMillis(200));

  /** The log of the handlers; discovery has its own. */
  final RecordingLog log = new RecordingLog();

  final AgentConnection connection;
  private final Path conf;
  private final HandlerLimits settings;
  private final SerfHandlerProxy proxy;
  private CountDownLatch stop;
  private Thread thread;
  private volatile Supplier<List<Problem>> problems = List::of;

  /** The current handlers. */
  volatile AgentHandlers handlers;

  /** Connects to the Serf agent and starts polling it. */
  DaemonFixture(
      InetSocketAddress agent, Path conf, HandlerLimits settings, SerfHandlerProxy proxy) {
    SerfClient client =
        SerfClient.open(
            SerfClientOptions.builder()
                .address(agent)
                .commandTimeout(Duration.ofSeconds(10))
                .build());
    this.connection = new AgentConnection(Scheduler.SYSTEM, client, log);
    this.conf = conf;
    this.settings = settings;
    this.proxy = proxy;
    this.stop = new CountDownLatch(1);
    this.thread = start(stop);
  }

  private Thread start(CountDownLatch until) {
    Clock clock = Clock.systemUTC();
    FileStore store = new FileStore(clock, warning -> {});
    AgentHandlers handlers =
        new AgentHandlers(
            Scheduler.SYSTEM, connection, proxy, settings, replica(conf), conf, store, log);
    problems = handlers::problems;
    this.handlers = handlers;
    Discovery discovery =
        new Discovery(
            conf,
            new ProductSelection(Optional.empty(), List.of()),
            FileSpec.plain(conf, new JsonRenderer()),
            GuardSettings.DEFAULT,
            Discovery.Sources.NONE,
            store,
            clock,
            System::nanoTime,
            warning -> {});
    SnapshotPipeline pipeline =
        new SnapshotPipeline(
            discovery, List.of(handlers), System::nanoTime, Duration.ZERO, () -> {}, () -> {});

    MembershipPoller poller =
        new MembershipPoller(
            connection.client()::stats,
            connection.client()::members,
            pipeline,
            FOLLOW_SETTINGS,
            System::nanoTime,
            () -> false);
    Supplier<Duration> follower =
        () -> {
          Duration next = poller.step();
          pipeline.build();
          pipeline.write();
          return next;
        };
    Thread started = new Thread(() -> follow(follower, handlers, until), "rig");
    started.start();
    return started;
  }

  /** Returns the problems that the handlers report. */
  List<Problem> problems() {
    return problems.get();
  }

  /** Replaces the handlers as SIGHUP does and keeps the connection. */
  void reload() throws InterruptedException {
    stop.countDown();
    thread.join();
    stop = new CountDownLatch(1);
    thread = start(stop);
  }

  /** Creates a replica of the configuration in a folder. */
  static LocalReplica replica(Path folder) {
    FileStore store = new FileStore(Clock.systemUTC(), warning -> {});
    return new LocalReplica(
        new LocalStore(folder, store, Clock.systemUTC(), 10, notice -> {}),
        Trust.EVERYONE,
        UpdateValidator.ACCEPT_ALL);
  }

  /** Returns the default settings. */
  static HandlerLimits settings() {
    return HandlerLimits.of(Duration.ofMinutes(1), 256, Duration.ZERO);
  }

  private static void follow(
      Supplier<Duration> follower, AgentHandlers handlers, CountDownLatch until) {
    try (handlers) {
      while (!until.await(follower.get().toMillis(), TimeUnit.MILLISECONDS)) {
        handlers.writeStatus();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Stops all parts in order. */
  @Override
  public void close() {
    stop.countDown();
    try {
      thread.join();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    connection.close();
  }
}
