package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Performs routine operations while clients continuously send requests through HAProxy. No request
 * may fail. Each test leaves the cluster as it was.
 */
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class RoutineWorkIT {
  /**
   * With the documented timeout of one minute, a busy machine would stop a server that is still in
   * rotation.
   */
  private static final String PATIENT = "--timeout=5m";

  @RegisterExtension static final Programs PROGRAMS = new Programs();

  @TempDir static Path temp;

  private static RoutineCluster cluster;

  @BeforeAll
  static void start() {
    cluster = RoutineCluster.start(temp, PROGRAMS);
  }

  @AfterAll
  static void stop() {
    if (cluster != null) {
      cluster.close();
    }
  }

  /**
   * Repeats an action while clients send requests, and checks after each round that changes
   * propagate again.
   */
  private static void repeat(Trial trial, int rounds, String what, Runnable action) {
    long requests = 0;
    long slowest = 0;
    for (int i = 0; i < rounds; i++) {
      try (Requests clients = cluster.requests()) {
        Moment.within(Duration.ofMillis(500), trial.random());
        action.run();
        cluster.awaitChange();
        clients.awaitOnly(cluster.answers());
        clients.finish();
        clients.assertNoneFailed();
        requests += clients.count();
        slowest = Math.max(slowest, clients.slowest());
      } catch (RuntimeException | AssertionError e) {
        e.addSuppressed(new AssertionError(cluster.logs()));
        throw e;
      }
    }
    trial.report(
        "%d %s, %d requests, none failed, the slowest took %d ms", rounds, what, requests, slowest);
  }

  @Fault("all Serf agents are restarted at once")
  @Order(1)
  void losesNoRequestWhenAllSerfAgentsAreRestarted(Trial trial) {
    repeat(
        trial,
        trial.rounds(1, 5),
        "restarts on all nodes",
        () -> {
          RoutineCluster.together(cluster.hosts(), host -> host.serf().restart());
          awaitAllAlive();
        });
  }

  @Fault("all Serf agents reload their configuration, which erases the tags set at run time")
  @Order(2)
  void losesNoRequestWhenAllSerfAgentsReadTheirSettings(Trial trial) {
    repeat(
        trial,
        trial.rounds(2, 10),
        "reloads on all nodes",
        () -> RoutineCluster.together(cluster.hosts(), host -> host.serf().signal("HUP")));
  }

  @Fault("serf-handler is restarted on all nodes at once")
  @Order(3)
  @Tag("long")
  void losesNoRequestWhenAllSerfHandlersAreRestarted(Trial trial) {
    repeat(trial, 5, "restarts on all nodes", RoutineWorkIT::restartAllSerfHandlers);
  }

  @Fault("serf-handler is upgraded on all nodes at once")
  @Order(4)
  void losesNoRequestWhenAllSerfHandlersAreUpgraded(Trial trial) {
    repeat(
        trial,
        trial.rounds(1, 3),
        "upgrades on all nodes",
        () -> {
          // Until the restart, the old program runs without its files.
          cluster.uninstall();
          cluster.awaitChange();
          cluster.install();
          restartAllSerfHandlers();
        });
  }

  private static void restartAllSerfHandlers() {
    RoutineCluster.together(cluster.hosts(), host -> host.agent().restart());
    cluster
        .hosts()
        .forEach(host -> host.agent().awaitLog("the Serf agent at 127.0.0.1:7373 answers"));
  }

  @Fault("serf-handler reloads changed settings on all nodes at once")
  @Order(5)
  void losesNoRequestWhenAllSettingsChange(Trial trial) {
    repeat(
        trial,
        trial.rounds(1, 3),
        "changes of the settings on all nodes, each reverted",
        () -> {
          for (String more : List.of("  - shop/metrics:9100\n", "")) {
            cluster.webs().forEach(web -> web.configure(WebHost.PORT, more));
            RoutineCluster.together(cluster.hosts(), host -> host.agent().signal("HUP"));
            Host balancer = cluster.balancer();
            Waiting.until(
                "the new service",
                () ->
                    assertThat(balancer.conf().nodes("shop", "metrics"))
                        .hasSize(more.isEmpty() ? 0 : cluster.webs().size()));
          }
        });
  }

  @Fault("HAProxy is reloaded")
  @Order(6)
  void losesNoRequestWhenHaproxyIsReloaded(Trial trial) {
    repeat(trial, trial.rounds(1, 10), "reloads", RoutineWorkIT::reloadHaproxy);
  }

  private static void reloadHaproxy() {
    int before = loads();
    AtomicInteger looks = new AtomicInteger();
    Waiting.until(
        "the reload",
        () -> {
          if (looks.getAndIncrement() % 100 == 0) { // HAProxy can miss the signal.
            cluster.haproxy().signal("USR2");
          }
          assertThat(loads()).isGreaterThan(before);
        });
  }

  private static int loads() {
    return cluster.haproxy().log().split("Loading success", -1).length;
  }

  @Fault("etcd is restarted, and a value is published at once")
  @Order(7)
  void publishesRightAfterEtcdIsRestarted(Trial trial) {
    AtomicInteger value = new AtomicInteger();
    repeat(
        trial,
        trial.rounds(1, 5),
        "restarts, each value arrived on all nodes",
        () -> {
          cluster.etcd().restart();
          cluster.store().put("/shop/flags", "{\"n\": " + value.incrementAndGet() + "}");
          for (Host host : cluster.hosts()) {
            Waiting.until(
                "the value on " + host.name(),
                () ->
                    assertThat(host.conf().parsed("shop/flags.json").get("n"))
                        .isEqualTo(value.get()));
          }
        });
  }

  @Fault("a new version is deployed one node at a time")
  @Order(8)
  void losesNoRequestDuringADeployment(Trial trial) {
    repeat(
        trial,
        trial.rounds(1, 3),
        "deployments",
        () -> {
          for (WebHost web : cluster.webs().subList(0, trial.rounds(1, 3))) {
            web.installNext("200");
            web.restart(PATIENT).assertSucceeded();
          }
        });
  }

  @Fault("a version is deployed that does not start")
  @Order(9)
  void stopsTheDeploymentOfAVersionThatDoesNotStart(Trial trial) {
    // The long timeout costs no time, because nothing waits for a server that has exited.
    deployBroken(trial, "nonsense", PATIENT);
  }

  @Fault("a version is deployed that fails its health check")
  @Order(10)
  @Tag("long")
  void stopsTheDeploymentOfAVersionThatFailsItsCheck(Trial trial) {
    deployBroken(trial, "500", "--timeout=60s"); // This is the documented timeout.
  }

  /**
   * Deploys a broken version. The deployment stops at the first node, where the old version is then
   * reinstalled.
   */
  private static void deployBroken(Trial trial, String health, String timeout) {
    repeat(
        trial,
        1,
        "deployment stopped at the first node",
        () -> {
          WebHost first = cluster.webs().get(0);
          first.installNext(health);
          first.stop(PATIENT);
          first.start(timeout).assertFailed();
          first.installPrevious();
          first.restart(PATIENT).assertSucceeded();
        });
  }

  @Fault("a new version is deployed while Serf is down on a node")
  @Order(11)
  @Tag("long")
  void deploysWhileSerfIsDown(Trial trial) {
    repeat(
        trial,
        1,
        "deployment on three nodes",
        () -> {
          WebHost without = cluster.webs().get(1);
          without.host().serf().stop();
          cluster.awaitInUse(List.of(cluster.webs().get(0), cluster.webs().get(2)));
          for (WebHost web : cluster.webs()) {
            web.installNext("200");
            web.restart(PATIENT).assertSucceeded();
          }
          without.host().serf().start();
          awaitAllAlive();
        });
  }

  @Fault("a host with two of three web servers is powered off")
  @Order(12)
  @Tag("long")
  void losesOnlyRequestsToADeadHost(Trial trial) {
    powerOff(trial, false);
  }

  @Fault("a host with two of three web servers loses its network")
  @Order(13)
  @Tag("long")
  void losesOnlyRequestsToAHostWithoutNetwork(Trial trial) {
    powerOff(trial, true);
  }

  private static void powerOff(Trial trial, boolean hanging) {
    List<WebHost> dead = cluster.webs().subList(0, 2);
    List<WebHost> alive = cluster.webs().subList(2, 3);
    int rounds = trial.rounds(1, 2);
    long requests = 0;
    long before = 0;
    for (int i = 0; i < rounds; i++) {
      try (Requests clients = cluster.requests()) {
        Moment.within(Duration.ofMillis(500), trial.random());
        if (hanging) {
          dead.forEach(web -> cluster.unplug(web.host()));
        }
        RoutineCluster.together(dead, web -> web.host().powerOff());
        cluster.awaitInUse(alive);
        Duration noticed = clients.now();
        clients.awaitOnly(alive.get(0).answer());
        for (WebHost web : dead) {
          cluster.plug(web.host());
          web.host().serf().start();
        }
        awaitAllAlive(); // Serf may well be back before the web server.
        for (WebHost web : dead) {
          web.server().start();
          web.host().agent().start();
        }
        cluster.awaitInUse(cluster.webs());
        cluster.awaitChange();
        clients.awaitOnly(cluster.answers());
        clients.finish();
        assertThat(clients.failures()).allMatch(failure -> failure.sent().compareTo(noticed) < 0);
        requests += clients.count();
        before += clients.failures().size();
      } catch (RuntimeException | AssertionError e) {
        e.addSuppressed(new AssertionError(cluster.logs()));
        throw e;
      }
    }
    trial.report(
        "%d times, %d requests; %d failed before Serf noticed, none later",
        rounds, requests, before);
  }

  @Fault("HAProxy is reloaded while a drained web server is down")
  @Order(20)
  void usesNoStoppedServerAfterAReload(Trial trial) {
    repeat(
        trial,
        trial.rounds(1, 3),
        "reloads",
        () -> {
          WebHost web = cluster.webs().get(0);
          web.stop(PATIENT);
          reloadHaproxy();
          Moment.within(Duration.ofSeconds(2), trial.random());
          web.start(PATIENT).assertSucceeded();
        });
  }

  @Fault("all web servers move to another port at once")
  @Order(21)
  void losesNoRequestWhenAllInstancesAreReplaced(Trial trial) {
    repeat(
        trial,
        trial.rounds(1, 3),
        "moves, each reverted",
        () -> {
          for (int port : new int[] {WebHost.OTHER_PORT, WebHost.PORT}) {
            cluster.webs().forEach(web -> web.configure(port, ""));
            RoutineCluster.together(cluster.webs(), web -> web.host().agent().signal("HUP"));
            cluster.awaitInUse(port, cluster.webs());
          }
        });
  }

  @Fault("a machine rejoins with a different address")
  @Order(22)
  @Tag("long")
  void losesNoRequestWhenAMachineChangesItsAddress(Trial trial) {
    repeat(
        trial,
        1,
        "address change, then reverted",
        () -> {
          WebHost web = cluster.webs().get(2);
          String before = web.host().address();
          for (String address : List.of("10.99.0.99", before)) {
            web.stop(PATIENT);
            web.host().agent().stop();
            // The documentation recommends this for a reboot.
            String ignored = web.host().run("exec serf leave");
            web.host().serf().stop();
            web.host().moveTo(address);
            web.host().serf().start();
            web.host().agent().start();
            web.start(PATIENT).assertSucceeded();
            cluster.awaitInUse(cluster.webs());
          }
        });
  }

  @Fault("a running node is removed with serf force-leave")
  @Order(23)
  void losesNoRequestWhenALivingNodeIsRemoved(Trial trial) {
    repeat(
        trial,
        trial.rounds(1, 5),
        "removals",
        () -> {
          for (WebHost web : cluster.webs()) {
            String ignored =
                cluster.balancer().run("exec serf force-leave \"$1\"", web.host().name());
          }
          // A node does not refute its removal if a state exchange overtakes the gossip message
          // (serf.go, handleNodeLeaveIntent). It then stays "leaving" until it joins again.
          for (WebHost web : cluster.webs()) {
            String ignored = web.host().run("exec serf join \"$1\"", cluster.balancer().address());
          }
          awaitAllAlive();
        });
  }

  @Fault("all programs are restarted at once, and the web servers had registered themselves")
  @Order(24)
  void keepsRegistrationsWhenEverythingIsRestarted(Trial trial) {
    removeServicesFromSettings();
    cluster.awaitAnnounced(List.of());
    cluster.webs().forEach(WebHost::register);
    cluster.awaitAnnounced(cluster.webs());
    cluster.awaitInUse(cluster.webs());
    repeat(
        trial,
        trial.rounds(1, 3),
        "restarts on all nodes",
        () -> {
          RoutineCluster.together(cluster.hosts(), host -> host.serf().restart());
          restartAllSerfHandlers();
          awaitAllAlive();
          cluster.awaitInUse(cluster.webs());
        });
    returnServicesToSettings();
  }

  @Fault("API registrations replace the services in the settings on all nodes at once")
  @Order(26)
  @Tag("long")
  void losesNoRequestWhenRegistrationsReplaceTheSettings(Trial trial) {
    repeat(
        trial,
        3,
        "changes, each reverted",
        () -> {
          removeServicesFromSettings();
          RoutineCluster.together(cluster.webs(), WebHost::register);
          Moment.after(Duration.ofSeconds(10));
          returnServicesToSettings();
        });
  }

  /**
   * {@code -Dfaults.minutes=60} sets the duration of this test. Each kind of operation runs at
   * least once.
   */
  @Fault("deployments and restarts continue for several minutes")
  @Order(19)
  @Timeout(value = 1, unit = TimeUnit.DAYS)
  @Tag("long")
  void raisesNoAlarmDuringRoutineWork(Trial trial) {
    Duration length = Duration.ofMinutes(Long.getLong("faults.minutes", 3));
    Random random = trial.random();
    List<Host> hosts = cluster.hosts();
    // An empty configuration source would be reported as a problem.
    cluster.store().put("/shop/flags", "{}");
    for (Host host : hosts) {
      Waiting.until("the end of earlier faults", () -> assertThat(Views.status(host)).isEmpty());
      Waiting.until("the same on the page", () -> assertThat(Views.page(host)).contains(List.of()));
    }
    int done = 0;
    try (Requests clients = cluster.requests();
        Alarms alarms = new Alarms(hosts, List.of(cluster.store()))) {
      do {
        List<Map.Entry<String, Runnable>> round = new ArrayList<>(routineWork(random).entrySet());
        Collections.shuffle(round, random);
        for (Map.Entry<String, Runnable> work : round) {
          alarms.during(work.getKey());
          work.getValue().run();
          clients.awaitOnly(cluster.answers());
          alarms.ask(hosts.get(random.nextInt(hosts.size())));
          Moment.within(Duration.ofSeconds(15), random);
          done++;
        }
      } while (clients.now().compareTo(length) < 0);
      String result =
          "%d deployments and restarts in %d minutes, %d requests"
              .formatted(done, clients.now().toMinutes(), clients.count());
      System.out.println(result + ", failed: " + clients.reasons());
      alarms.assertNone();
      clients.finish();
      clients.assertNoneFailed();
      trial.report("%s, none failed; no alarm in %d polls of all nodes", result, alarms.looks());
    } catch (RuntimeException | AssertionError e) {
      e.addSuppressed(new AssertionError(cluster.logs()));
      throw e;
    }
  }

  /** Returns each kind of operation by name, on randomly chosen machines. */
  private static Map<String, Runnable> routineWork(Random random) {
    Host host = cluster.hosts().get(random.nextInt(cluster.hosts().size()));
    WebHost web = cluster.webs().get(random.nextInt(cluster.webs().size()));
    Map<String, Runnable> work = new LinkedHashMap<>();
    work.put(
        "a deployment",
        () -> {
          for (WebHost each : cluster.webs()) {
            each.installNext("200");
            each.restart(PATIENT).assertSucceeded();
          }
        });
    work.put(
        "a restart of serf-handler on " + host.name(),
        () -> {
          host.agent().restart();
          host.agent().awaitLog("the Serf agent at 127.0.0.1:7373 answers");
        });
    work.put(
        "a restart of Serf on " + host.name(),
        () -> {
          host.serf().restart();
          awaitAllAlive();
        });
    work.put("a restart of serf-handler on all nodes", RoutineWorkIT::restartAllSerfHandlers);
    work.put(
        "a reload of serf-handler on all nodes",
        () -> cluster.hosts().forEach(each -> each.agent().signal("HUP")));
    work.put("a reload of HAProxy", RoutineWorkIT::reloadHaproxy);
    work.put(
        "a new value in etcd",
        () -> cluster.store().put("/shop/flags", "{\"n\": " + random.nextInt() + "}"));
    work.put("a reboot of " + web.host().name(), () -> cluster.reboot(web, web.server(), () -> {}));
    return work;
  }

  private static void removeServicesFromSettings() {
    cluster.webs().forEach(web -> web.configureWithoutServices(""));
    RoutineCluster.together(cluster.webs(), web -> web.host().agent().signal("HUP"));
  }

  private static void returnServicesToSettings() {
    cluster.webs().forEach(web -> web.configure(WebHost.PORT, ""));
    RoutineCluster.together(cluster.webs(), web -> web.host().agent().signal("HUP"));
  }

  private static void awaitAllAlive() {
    List<Host> hosts = cluster.hosts();
    hosts.forEach(host -> host.awaitMembers("alive", hosts.size()));
  }
}
