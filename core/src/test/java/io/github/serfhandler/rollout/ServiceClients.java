package io.github.serfhandler.rollout;

import static io.github.serfhandler.rollout.SimulatedRollout.SECOND;

import io.github.serfhandler.haproxy.traffic.SimulatedBalancer;
import io.github.serfhandler.haproxy.traffic.SimulatedClients;
import io.github.serfhandler.haproxy.traffic.SimulatedClients.Peak;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;

/** The clients of one service in a {@link ServingCluster}, and what they experience. */
final class ServiceClients {
  /** How long HAProxy's retries bridge the lack of an instance. */
  private static final int RETRY_SECONDS = 3;

  private static final int MINUTE = 60;

  private record Totals(long ended, long failed) {}

  final String service;
  final List<SimulatedBalancer> backends;
  final SimulatedClients clients;

  /** The first time that a service with several instances had none; empty if never. */
  String outage = "";

  /** The first minute with a fifth of failed requests that ended green; empty if none did. */
  String falseGreen = "";

  boolean hadBadMinute;

  // The requests of the last second.
  long sent;
  long served;

  private final SimulatedRollout cluster;
  private final int instances;
  private final Deque<Totals> minute = new ArrayDeque<>();
  private long sentBefore;
  private long servedBefore;

  ServiceClients(
      String service,
      int instances,
      List<SimulatedBalancer> backends,
      Scenario scenario,
      List<Peak> peaks,
      SimulatedRollout cluster) {
    this.service = service;
    this.instances = instances;
    this.backends = backends;
    this.cluster = cluster;
    List<Peak> scaled =
        peaks.stream()
            .map(it -> new Peak(it.begin(), it.end(), it.ramp(), it.rate() * instances))
            .toList();
    clients =
        new SimulatedClients(
            cluster, scenario.rate * instances, scaled, backends, cluster.random.split());
    clients.size = scenario.clients;
  }

  /** Judges the requests of the last second. */
  void step() {
    sent = clients.sent - sentBefore;
    served = clients.served - servedBefore;
    sentBefore = clients.sent;
    servedBefore = clients.served;
    cluster.trace.accept("clients of " + service + ": " + served + " of " + sent + " served");
    boolean isOut =
        backends.stream()
            .anyMatch(one -> cluster.now - one.servedAt > (RETRY_SECONDS + 1) * SECOND);
    if (isOut) {
      recordOutage();
    }
    judgeStatus();
  }

  void recordOutage() {
    if (outage.isEmpty() && second() > 0 && instances > 1) {
      outage = service + " had no instance at " + second() + " s";
    }
  }

  /**
   * Begins a new minute, because the problems that a daemon saves on its disk are not simulated.
   */
  void daemonRestarted() {
    minute.clear();
  }

  /** Only errors and timeouts count here. Without a change to compare, a 401 may be intended. */
  private void judgeStatus() {
    Totals now =
        new Totals(
            backends.stream().mapToLong(one -> one.ended).sum(),
            backends.stream().mapToLong(one -> one.failed).sum());
    minute.add(now);
    if (minute.size() <= MINUTE) {
      return;
    }
    Totals before = minute.remove();
    long ended = now.ended - before.ended;
    long failed = now.failed - before.failed;
    if (failed > 0 && 5 * failed >= ended) {
      hadBadMinute = true;
      if (falseGreen.isEmpty() && backends.stream().allMatch(one -> one.problems().isEmpty())) {
        falseGreen =
            "%s was green at %d s after %d of %d requests had failed"
                .formatted(service, second(), failed, ended);
      }
    }
  }

  private long second() {
    return cluster.now / SECOND - Scenario.BEGIN;
  }
}
