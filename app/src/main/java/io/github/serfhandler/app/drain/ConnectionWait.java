package io.github.serfhandler.app.drain;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.text.NodeReasons;
import io.github.serfhandler.catalog.NaturalOrder;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.cluster.ProgressWait;
import io.github.serfhandler.schedule.Backoff;
import io.github.serfhandler.service.OpenConnections;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.ToLongFunction;

/**
 * The last step of {@code drain --wait}: waits for the connections that a drain timeout will end,
 * and reports the others. Confined to one thread.
 */
final class ConnectionWait {
  /** How long requests in progress may take before they are reported as connections. */
  private static final Duration SETTLING = Duration.ofSeconds(1);

  private static final Duration MARGIN = Duration.ofMinutes(1);

  private final Invocation invocation;
  private final String name;
  private final Map<String, String> responses;
  private final Map<String, OpenConnections> balancers = new TreeMap<>(NaturalOrder.INSTANCE);

  /**
   * Creates a wait.
   *
   * @param name how messages refer to the drained services
   * @param responses the latest response of each live node, which each query updates
   */
  ConnectionWait(Invocation invocation, String name, Map<String, String> responses) {
    this.invocation = invocation;
    this.name = name;
    this.responses = responses;
  }

  /**
   * Waits, and reports the result.
   *
   * @throws FailedException if connections that should have ended remain at the timeout
   */
  void await(ProgressWait wait, boolean hasDrainTimeout, Consumer<Set<String>> query)
      throws InterruptedException {
    long settledAt = System.nanoTime() + SETTLING.toNanos();
    Backoff pauses = new Backoff(Duration.ofMillis(200), Duration.ofSeconds(5));
    readResponses();
    // A load balancer whose daemon restarts begins the drain timeout again.
    Duration limit = Duration.ofSeconds(2 * total().seconds()).plus(MARGIN);
    while (!wait.isOver(limit)
        && (total().closing() > 0
            || (total().lasting() > 0 && System.nanoTime() - settledAt < 0))) {
      if (total().closing() > 0) {
        wait.show(
            "%s; drain_timeout expires in %d s"
                .formatted(text(OpenConnections::closing), total().seconds()));
      }
      wait.pause(
          Collections.min(
              List.of(pauses.next(), Duration.ofSeconds(Math.max(1, total().seconds())))));
      query.accept(balancers.keySet());
      readResponses();
    }
    report(hasDrainTimeout);
  }

  /** A node that no longer confirms the drain keeps its last count. */
  private void readResponses() {
    responses.forEach(
        (node, text) -> OpenConnections.read(text).ifPresent(open -> balancers.put(node, open)));
    balancers.keySet().retainAll(responses.keySet());
    balancers.values().removeIf(OpenConnections.NONE::equals);
  }

  private OpenConnections total() {
    return balancers.values().stream().reduce(OpenConnections.NONE, OpenConnections::plus);
  }

  private void report(boolean hasDrainTimeout) {
    SortedMap<String, String> uncounted = new TreeMap<>(NaturalOrder.INSTANCE);
    balancers.forEach((node, open) -> uncounted.put(node, open.uncounted()));
    uncounted.values().removeIf(String::isEmpty);
    if (!uncounted.isEmpty()) {
      Consumer<String> output = hasDrainTimeout ? invocation::warn : invocation::note;
      output.accept(
          "connections to %s may remain on %s".formatted(name, NodeReasons.text(uncounted)));
    }
    if (total().lasting() > 0) {
      invocation.warn(
          "%s still has %s, whose clients keep using it; to end connections after a drain, set drain_timeout in the service's entry"
              .formatted(name, text(OpenConnections::lasting)));
    }
    if (total().closing() > 0) {
      throw new FailedException(
          "%s still has %s; use a --timeout that is longer than drain_timeout, or run: serf-handler status"
              .formatted(name, text(OpenConnections::closing)));
    }
  }

  /** Returns a text such as "3 connections on lb1, 1 connection on lb2". */
  private String text(ToLongFunction<OpenConnections> kind) {
    List<String> parts = new ArrayList<>();
    balancers.forEach((node, open) -> {
      long count = kind.applyAsLong(open);
      if (count > 0) {
        parts.add(
            count + (count == 1 ? " connection on " : " connections on ") + SafeText.escape(node));
      }
    });
    return String.join(", ", parts);
  }
}
