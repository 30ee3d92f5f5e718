package io.github.serfhandler.service.registry;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.service.registry.CheckedNode.Response;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the checks of instances with limited capacity, in simulated time. */
class OverloadedChecksTest {
  private final CheckedNode node = new CheckedNode();
  private final List<CheckedNode> cluster = new ArrayList<>(List.of(node));

  /** Serves one request per step, which is ten a second. Checks wait in the same queue. */
  private static final class Server {
    final CheckedNode node;
    final int limit;
    int queue;

    Server(int interval, int limit, Random random) {
      this.node = new CheckedNode(Map.of(), 0, interval);
      this.limit = limit;
      for (int i = random.nextInt(10 * interval); i > 0; i--) {
        node.tick();
      }
      node.respond(() ->
          !accept()
              ? new Response('F', 0)
              : queue > 20 ? new Response('H', 2000) : new Response('P', 100L * queue));
    }

    boolean accept() {
      boolean hasRoom = queue < limit;
      queue += hasRoom ? 1 : 0;
      return hasRoom;
    }
  }

  /** Lets all nodes see each other's tags. */
  private static Catalog gossip(List<CheckedNode> nodes) {
    List<Member> members =
        IntStream.range(0, nodes.size()).mapToObj(i -> nodes.get(i).member("n" + i)).toList();
    Catalog catalog = Catalog.of(members);
    for (int i = 0; i < nodes.size(); i++) {
      boolean unused = nodes.get(i).services.checkLoop().updateCluster("n" + i, catalog);
    }
    return catalog;
  }

  /** Sends 130 % of the capacity and then 70 %, and returns the failures from 20 s after that. */
  private static int lateFailures(int size, int interval, int limit, Random random) {
    List<Server> servers =
        IntStream.range(0, size).mapToObj(i -> new Server(interval, limit, random)).toList();
    int peakEnd = 300 + random.nextInt(600);
    int sent = 0;
    int failed = 0;
    double due = 0;
    for (int step = 0; step < peakEnd + 550; step++) {
      boolean failsOpen =
          gossip(servers.stream().map(one -> one.node).toList()).isAllDown("shop", "web");
      List<Server> rotation =
          servers.stream().filter(one -> failsOpen || one.node.isInRotation()).toList();
      for (due += size * (step < peakEnd ? 1.3 : 0.7); due >= 1; due--) {
        boolean isServed = !rotation.isEmpty() && rotation.get(sent++ % rotation.size()).accept();
        failed += !isServed && step >= peakEnd + 200 ? 1 : 0;
      }
      for (Server one : servers) {
        one.node.isSuspected = one.queue == limit;
        int servedBeforeCheck = random.nextInt(2);
        one.queue = Math.max(0, one.queue - servedBeforeCheck);
        one.node.tick();
        one.queue = Math.max(0, one.queue - (1 - servedBeforeCheck));
      }
    }
    return failed;
  }

  @ParameterizedTest
  @CsvSource({
    "3, 2, 30, 4",
    "3, 2, 30, 5",
    "3, 10, 30, 5",
    "3, 10, 30, 12",
    "2, 10, 30, 5",
    "6, 5, 30, 0",
    "3, 2, 10, 13"
  })
  @Tag("slow")
  void checksDoNotProlongAnOverload(int size, int interval, int queueLimit, int seed) {
    assertThat(lateFailures(size, interval, queueLimit, new Random(seed))).isZero();
  }

  private void run(int seconds) {
    for (int i = 0; i < seconds; i++) {
      Catalog unused = gossip(cluster);
      cluster.forEach(one -> one.run(1));
    }
  }

  /** Lets each instance respond with its letter for 20 s, and then all of them recover. */
  private void outage(String responses) {
    while (cluster.size() < responses.length()) {
      cluster.add(new CheckedNode());
    }
    for (int i = 0; i < cluster.size(); i++) {
      cluster.get(i).respond(responses.substring(i, i + 1));
    }
    run(20);
    assertThat(node.isInRotation()).isFalse();
    cluster.forEach(one -> one.respond("P"));
    run(20);
  }

  /** Begins a failure directly after a run, which is the worst case. */
  private void failAfterNextRun(String response) {
    for (int runs = node.runs; node.runs == runs; ) {
      node.tick();
    }
    node.runs = 0;
    node.respond(response);
  }

  @ParameterizedTest(name = "{0}")
  @CsvSource({
    "the only instance, H, 0, H, 17000",
    "a hang of one instance, HPP, 0, H, 17000",
    "a hang of a minority, HHPPP, 0, H, 17000",
    "shared errors without a timeout, FFF, 0, F, 12000",
    "a crash after an overload, HHH, 0, R, 12000",
    "an overload long ago, HHH, 120, H, 17000"
  })
  @Tag("slow")
  void removalIsNotDelayed(String name, String before, int pause, String response, int millis) {
    outage(before);
    run(pause);
    failAfterNextRun(response);
    assertThat(node.untilChange()).as(name).isEqualTo(millis);
  }

  @Test
  void anOverloadedInstanceGetsOnlyRegularRunsAndIsReportedUntilItsRemoval() {
    outage("HHP");
    assertThat(node.services.warnings().unstableChecks()).isEmpty();
    failAfterNextRun("H");
    node.isSuspected = true;
    node.run(20);
    assertThat(node.services.warnings().unstableChecks())
        .singleElement()
        .returns(ProblemCode.CHECK_OVERLOADED, Problem::code)
        .returns("shop/web", Problem::about);
    assertThat(node.untilChange()).isEqualTo(12_000);
    assertThat(node.runs).isEqualTo(3);
    assertThat(node.services.warnings().unstableChecks()).isEmpty();
  }

  @Test
  void aConfirmedTimeoutCausesNoEarlyRun() {
    node.isSuspected = true;
    node.respond("H");
    long unused = node.untilChange();
    node.runs = 0;
    node.run(20);
    assertThat(node.runs).isEqualTo(2);
  }

  @Test
  @Tag("slow")
  void aFlappingInstanceWaitsUntilHalfOfTheInstancesAreDown() {
    for (int i = 0; i < 7; i++) {
      outage("FPP");
      run(i < 6 ? 30 : 5);
    }
    assertThat(node.isInRotation()).isFalse();
    cluster.get(1).respond("F");
    run(15);
    assertThat(node.isInRotation()).isTrue();
  }
}
