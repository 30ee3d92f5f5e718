package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.problem.Problem;
import java.time.LocalTime;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Collects false alarms: the warnings and critical problems that an operator could see while
 * nothing is wrong. Reads the dashboard and the metrics of all machines every second, and runs
 * {@code status --watch} on some of them. Confined to the test's thread.
 */
final class Alarms implements AutoCloseable {
  private final List<Host> hosts;
  private final ScheduledExecutorService timer = new ScheduledThreadPoolExecutor(1);
  private final ScheduledFuture<?> looking;
  private final Map<Host, Unit> watches = new LinkedHashMap<>();

  /** How much of the output of each {@code status --watch} was read. */
  private final Map<Host, Integer> read = new ConcurrentHashMap<>();

  private final Set<String> known = ConcurrentHashMap.newKeySet();
  private final ConcurrentLinkedQueue<String> found = new ConcurrentLinkedQueue<>();
  private final AtomicLong looks = new AtomicLong();
  private volatile String work = "";

  /**
   * Starts monitoring the machines.
   *
   * @param watching the machines where {@code status --watch} runs
   */
  Alarms(List<Host> hosts, List<Host> watching) {
    this.hosts = List.copyOf(hosts);
    for (Host host : watching) {
      Unit watch = host.commandUnit("status", "--watch", "--format=json");
      read.put(host, watch.log().length());
      watch.start();
      watches.put(host, watch);
    }
    watches.values().forEach(watch -> watch.awaitLog("]\n"));
    looking = timer.scheduleWithFixedDelay(this::look, 0, 1, TimeUnit.SECONDS);
  }

  /** Sets the name of the current activity, which labels subsequent alarms. */
  void during(String what) {
    work = what;
    known.clear();
  }

  private void look() {
    for (Host host : hosts) {
      Views.page(host).ifPresent(problems -> add("the page", host, problems));
      Views.metrics(host)
          .ifPresent(heads -> heads.forEach(one -> add("the metrics", host, one, "")));
    }
    watches.forEach((host, watch) -> {
      String log = watch.log();
      int end = log.lastIndexOf('\n') + 1;
      log.substring(read.put(host, end), end)
          .lines()
          .filter(line -> line.startsWith("["))
          .forEach(line -> add("status --watch", host, Views.parse(line)));
    });
    looks.incrementAndGet();
  }

  /** Runs {@code status} on a machine and records its alarms. */
  void ask(Host host) {
    add("status", host, Views.status(host));
  }

  private void add(String view, Host host, List<Problem> problems) {
    problems.forEach(one -> add(view, host, Views.head(one), ": " + one.reason()));
  }

  private void add(String view, Host host, String head, String reason) {
    if (!head.startsWith("note ") && known.add(host.name() + head)) {
      String line =
          "%s, %s: %s on %s: %s%s"
              .formatted(
                  LocalTime.now().truncatedTo(ChronoUnit.SECONDS),
                  work,
                  view,
                  host.name(),
                  head,
                  reason);
      // Printed immediately because a run may take an hour.
      System.out.println("false alarm at " + line);
      found.add(line);
    }
  }

  /** Returns how many times the dashboards and metrics of all machines have been read. */
  long looks() {
    return looks.get();
  }

  /** Runs {@code status} on every machine, and asserts that there has been no alarm. */
  void assertNone() {
    hosts.forEach(this::ask);
    assertThat(looking.isDone()).as("whether reading pages and metrics has failed").isFalse();
    assertThat(looks).hasPositiveValue();
    assertThat(new ArrayList<>(found)).as("false alarms").isEmpty();
  }

  @Override
  public void close() {
    timer.shutdown();
    watches.values().forEach(Unit::close);
  }
}
