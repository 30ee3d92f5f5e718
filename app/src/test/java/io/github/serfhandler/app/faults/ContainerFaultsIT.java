package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Stops, kills and restarts containers, a real Docker daemon and serf-handler, and checks which
 * instances another machine then has in rotation.
 */
class ContainerFaultsIT {
  /** Containers keep running while the daemon is stopped. */
  private static final String LIVE_RESTORE = "--live-restore";

  private static final String WEB = "-p 80 -l SERVICE_NAME=web";

  /** A server with a graceful shutdown, which lasts from SIGTERM until SIGUSR1. */
  private static final String[] GRACEFUL = {
    "sh", "-c", "trap '' TERM; trap 'exit 0' USR1; serve 80 & wait"
  };

  private static final String BALANCER =
      """
      files:
        render:
          - format: haproxy
            path: FOLDER/serf.cfg
            product: shop
            protocol: http
            services: [web]
            head: /dev/null
            socket: FOLDER/admin.sock
            reload: ["true"]    # All changes must go through the runtime API.
      """;

  @RegisterExtension static final Programs programs = new Programs();
  @RegisterExtension static final ContainerFleet fleet = new ContainerFleet();
  @TempDir static Path temp;

  @BeforeAll
  static void start() throws IOException {
    fleet.start(temp, programs, BALANCER, LIVE_RESTORE);
  }

  @Fault("a container is asked to stop")
  void leavesRotationBeforeTheContainerHasEnded(Trial trial) {
    fleet.run("web1", WEB, GRACEFUL);
    String endpoint = fleet.endpoint("web1");
    fleet.awaitInRotation("web", endpoint);

    CompletableFuture<?> stop = beginStop("web1");
    fleet.awaitRegistered("web");

    assertThat(fleet.get(endpoint)).isEqualTo("web1");
    finishStop("web1", stop);
    trial.report("out of rotation while it still served requests");
  }

  @Fault("a container crashes, exits or is removed")
  void deregistersAContainerThatHasEnded(Trial trial) {
    fleet.run("crashes", WEB);
    fleet.run("exits", WEB + " --rm", GRACEFUL);
    fleet.run("removed", WEB);
    awaitInRotation("crashes", "exits", "removed");

    fleet.docker().process("crashes").destroyForcibly();
    awaitRegistered("exits", "removed");
    fleet.docker().run("exec", "--detach", "exits", "kill", "-USR1", "1");
    awaitRegistered("removed");
    fleet.docker().run("rm", "--force", "removed");
    awaitRegistered();
    trial.report("3 containers ended, none stayed registered");
  }

  @Fault("a container is restarted or paused")
  void followsARestartToANewPort(Trial trial) {
    fleet.run("web1", WEB);
    String before = fleet.endpoint("web1");
    awaitInRotation("web1");

    fleet.docker().run("restart", "web1");
    assertThat(fleet.endpoint("web1")).isNotEqualTo(before);
    awaitInRotation("web1");
    awaitRegistered("web1");

    fleet.docker().run("pause", "web1");
    awaitRegistered();
    fleet.docker().run("unpause", "web1");
    awaitInRotation("web1");
    trial.report("only the new port was registered; out of rotation while paused");
  }

  @Fault("a container gets a signal that does not stop it")
  void keepsAContainerThatReloads(Trial trial) {
    fleet.run("web1", WEB);
    awaitInRotation("web1");

    fleet.docker().run("kill", "--signal=HUP", "web1");
    fleet.run("web2", WEB); // Its event follows that of the signal.

    awaitInRotation("web1", "web2");
    trial.report("in rotation after SIGHUP");
  }

  @Fault("the Docker daemon is down while a container ends")
  void keepsItsContainersWhileDockerIsUnreachable(Trial trial) {
    fleet.run("stays", WEB);
    fleet.run("ends", WEB);
    awaitInRotation("stays", "ends");
    String stays = fleet.endpoint("stays");
    ProcessHandle ends = fleet.docker().process("ends");

    fleet.docker().stop();
    try {
      fleet.awaitProblem("docker_unreachable", fleet.docker().socket().toString());
      ends.destroyForcibly();
      fleet.awaitInRotation("web", stays);

      fleet.host().agent().restart();
      fleet.host().agent().awaitLog(fleet.docker().socket().toString());
      Waiting.until(
          "the restored registration",
          () ->
              assertThat(fleet.host().run("curl -s 127.0.0.1:8500/v1/agent/services || :"))
                  .contains("docker1:stays:80"));
      fleet.awaitInRotation("web", stays);
    } finally {
      fleet.docker().start(LIVE_RESTORE);
    }
    fleet.run("new", WEB);

    awaitRegistered("stays", "new");
    awaitInRotation("stays", "new");
    Waiting.until("the recovery", () -> assertThat(fleet.problems("docker_unreachable")).isEmpty());
    trial.report("the running container stayed, and both changes were found afterwards");
  }

  @Fault("the Docker daemon restarts with its containers")
  void findsTheContainersThatDockerRestarts(Trial trial) {
    fleet.docker().stop();
    fleet.docker().start();
    try {
      fleet.run("always", WEB + " --restart=always");
      fleet.run("once", WEB);
      awaitInRotation("always", "once");
    } finally {
      fleet.docker().stop(); // Without live restore, this stops the containers.
      fleet.docker().start(LIVE_RESTORE);
    }

    Waiting.until("the restart", () -> assertThat(fleet.isRunning("always")).isTrue());
    awaitRegistered("always");
    awaitInRotation("always");
    trial.report("only the restarted container was registered");
  }

  @Fault("serf-handler is down while containers change")
  void findsTheChangesThatItHasMissed(Trial trial) {
    List<String> containers = List.of("stays", "restarted", "removed");
    containers.forEach(container -> fleet.run(container, WEB));
    awaitInRotation("stays", "restarted", "removed");

    fleet.host().agent().close();
    try {
      fleet.docker().run("restart", "restarted");
      fleet.docker().run("rm", "--force", "removed");
      fleet.run("new", WEB);
    } finally {
      fleet.host().agent().start();
    }

    awaitRegistered("stays", "restarted", "new");
    awaitInRotation("stays", "restarted", "new");
    trial.report("3 changes after a SIGKILL, all found");
  }

  @Fault("containers are replaced one at a time under constant requests")
  void losesNoRequestWhileContainersAreReplaced(Trial trial) {
    List<String> running = new ArrayList<>(List.of("web1", "web2"));
    running.forEach(container -> fleet.run(container, WEB, GRACEFUL));
    awaitInRotation("web1", "web2");
    int rounds = trial.rounds(4, 40);

    try (Unit haproxy = startHaproxy();
        Requests requests = Requests.start(fleet.balancer().folder().resolve("www.sock"))) {
      requests.awaitOnly("web1", "web2");
      for (int round = 1; round <= rounds; round++) {
        String old = running.remove(0);
        CompletableFuture<?> stop = beginStop(old);
        requests.awaitOnly(running.get(0));
        finishStop(old, stop);
        running.add("web" + (round + 2));
        fleet.run(running.get(1), WEB, GRACEFUL);
        requests.awaitOnly(running.get(0), running.get(1));
      }
      requests.finish();
      requests.assertNoneFailed();
      assertThat(haproxy.isRunning()).isTrue();
      trial.report("%d replacements, %d requests, none failed", rounds, requests.count());
    }
  }

  private static Unit startHaproxy() {
    Host balancer = fleet.balancer();
    Path servers = balancer.folder().resolve("serf.cfg");
    Waiting.until(
        "the file of HAProxy",
        () ->
            assertThat(servers).content().contains(fleet.endpoint("web1"), fleet.endpoint("web2")));
    // The manual recommends this option.
    String recommended =
        RoutineFleet.HAPROXY.replace("defaults", "defaults\n    option redispatch");
    balancer.write("haproxy.cfg", balancer.here(recommended));
    String settings = balancer.here("FOLDER/haproxy.cfg");
    Unit haproxy =
        balancer.unit(
            "haproxy",
            "TERM",
            Optional.empty(),
            "haproxy",
            "-W",
            "-f",
            settings,
            "-f",
            "" + servers);
    haproxy.start();
    haproxy.awaitLog("Loading success");
    return haproxy;
  }

  private static CompletableFuture<?> beginStop(String container) {
    return CompletableFuture.runAsync(() -> fleet.docker().run("stop", "-t", "600", container));
  }

  private static void finishStop(String container, CompletableFuture<?> stop) {
    fleet.docker().run("kill", "--signal=USR1", container);
    stop.join();
  }

  private static void awaitInRotation(String... containers) {
    fleet.awaitInRotation("web", endpoints(containers));
  }

  private static void awaitRegistered(String... containers) {
    fleet.awaitRegistered("web", endpoints(containers));
  }

  private static String[] endpoints(String... containers) {
    return List.of(containers).stream().map(fleet::endpoint).toArray(String[]::new);
  }
}
