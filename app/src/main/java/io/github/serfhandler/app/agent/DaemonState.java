package io.github.serfhandler.app.agent;

import io.github.serfhandler.app.agent.network.NetworkServices;
import io.github.serfhandler.app.cli.Cli;
import io.github.serfhandler.app.settings.LocalConfiguration;
import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.cluster.status.ClusterMonitor;
import io.github.serfhandler.config.sync.PeerPort;
import io.github.serfhandler.files.managed.ManagedFiles;
import io.github.serfhandler.gossip.GossipBudget;
import io.github.serfhandler.haproxy.ConnectionMonitor;
import io.github.serfhandler.haproxy.RequestMonitor;
import io.github.serfhandler.history.ChangeRecorder;
import io.github.serfhandler.history.History;
import io.github.serfhandler.memberlist.SerfKey;
import io.github.serfhandler.network.metrics.Metrics;
import io.github.serfhandler.problem.ProblemList;
import io.github.serfhandler.rollout.TrafficResponder;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.registry.LocalServices;
import java.time.Clock;
import java.util.Random;
import java.util.function.Supplier;

/** The objects that survive a reload of the settings. Each of them is thread-safe. */
record DaemonState(
    Scheduler scheduler,
    Metrics metrics,
    LocalServices services,
    NetworkServices network,
    PeerPort peerPort,
    LocalConfiguration configuration,
    ProblemList problems,
    ClusterMonitor cluster,
    SerfKey serfKey,
    GossipBudget budget,
    History history,
    ChangeRecorder recorder,
    RequestMonitor requests,
    TrafficResponder traffic,
    ConnectionMonitor connections,
    Watchdog watchdog) {
  /**
   * Creates the state.
   *
   * @param clients opens a new client of the Serf agent for each call
   * @param stats requests the statistics of the Serf agent over the daemon's connection
   */
  static DaemonState create(
      Scheduler scheduler, Supplier<SerfClient> clients, Supplier<AgentStats> stats) {
    GossipBudget budget = new GossipBudget(stats, scheduler::nanoTime, new Random());
    Clock clock = scheduler.clock();
    Metrics metrics = new Metrics(clock, scheduler::nanoTime);
    LocalServices services = new LocalServices(scheduler);
    LocalConfiguration configuration = new LocalConfiguration(scheduler);
    ProblemList problems = new ProblemList(clock);
    ClusterMonitor cluster =
        new ClusterMonitor(scheduler, clients, budget, problems, Cli.version(), Daemon.LOG);
    History history = new History(scheduler);
    NetworkServices network =
        new NetworkServices(
            scheduler, metrics, services, configuration, problems, cluster, history);
    RequestMonitor requests = new RequestMonitor(scheduler, Context.log(ManagedFiles.class));
    return new DaemonState(
        scheduler,
        metrics,
        services,
        network,
        new PeerPort(network.sockets),
        configuration,
        problems,
        cluster,
        new SerfKey(scheduler::nanoTime),
        budget,
        history,
        new ChangeRecorder(history),
        requests,
        new TrafficResponder(scheduler, requests),
        new ConnectionMonitor(scheduler, Context.log(ManagedFiles.class)),
        Watchdog.ofThisProcess(scheduler));
  }
}
