package io.github.serfhandler.app.faults;

import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * A fault of the soak test that lasts until it is repaired. Immutable.
 *
 * @param isReported matches the problem that {@code status} must show while the fault lasts
 */
record SoakFault(String name, Runnable cause, Runnable repair, Predicate<Problem> isReported) {
  /** The kinds of faults. */
  enum Type {
    APPLICATION_CRASH,
    APPLICATION_ERRORS,
    APPLICATION_HANG,
    DAEMON_CRASH,
    SERF_CRASH,
    POWER_LOSS,
    SUSPENDED_NODE,
    SUSPENDED_DAEMON,
    FULL_DISK,
    STALLED_DISK,
    ISOLATED_NODE,
    PARTITION;

    /** Returns whether the fault ends the daemon, which would hide a leak. */
    boolean endsDaemon() {
      return this == DAEMON_CRASH || this == POWER_LOSS;
    }
  }

  static SoakFault of(Type type, WebHost web, SoakCluster cluster) {
    Host host = web.host();
    String name = type + " on " + host.name();
    Predicate<Problem> namesNode = problem -> Views.head(problem).contains(host.name());
    return switch (type) {
      case APPLICATION_CRASH ->
          new SoakFault(name, web.server()::close, web.server()::start, namesNode);
      case APPLICATION_ERRORS ->
          new SoakFault(
              name,
              () -> web.respondWith(500),
              () -> web.respondWith(200),
              problem ->
                  problem.code() == ProblemCode.INSTANCE_OUTLIER
                      && (problem.text() + problem.reason()).contains(host.name()));
      case APPLICATION_HANG ->
          new SoakFault(
              name,
              () -> web.signalWorkers("STOP"),
              () -> web.signalWorkers("CONT"),
              namesNode.and(problem -> problem.code() == ProblemCode.INSTANCE_UNHEALTHY));
      case DAEMON_CRASH -> new SoakFault(name, host.agent()::close, host.agent()::start, namesNode);
      case SERF_CRASH -> new SoakFault(name, host.serf()::close, host.serf()::start, namesNode);
      case POWER_LOSS ->
          new SoakFault(name, () -> cluster.powerOff(web), () -> cluster.boot(web), namesNode);
      case SUSPENDED_NODE ->
          new SoakFault(
              name,
              signal("STOP", host.serf(), host.agent()),
              signal("CONT", host.serf(), host.agent()),
              namesNode);
      case SUSPENDED_DAEMON ->
          new SoakFault(
              name, signal("STOP", host.agent()), signal("CONT", host.agent()), namesNode);
      case FULL_DISK ->
          new SoakFault(
              name,
              () -> host.run(host.here("! cat /dev/zero > FOLDER/disk/ballast")),
              () -> host.run(host.here("rm FOLDER/disk/ballast")),
              namesNode);
      case STALLED_DISK ->
          new SoakFault(
              name,
              cluster.disk(host)::stall,
              cluster.disk(host)::resume,
              namesNode.and(problem -> problem.code() == ProblemCode.DISK_STALLED));
      case ISOLATED_NODE -> new SoakFault(name, () -> host.drop(""), host::dropNothing, namesNode);
      case PARTITION ->
          new SoakFault(
              type.name(),
              () -> cluster.setPartitioned(true),
              () -> cluster.setPartitioned(false),
              problem -> problem.code() == ProblemCode.NODE_FAILED);
    };
  }

  private static Runnable signal(String name, Unit... units) {
    return () -> Stream.of(units).forEach(unit -> unit.signal(name));
  }
}
