package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Stops, kills and restarts containers, a real Docker daemon and serf-handler, and checks which
 * instances another machine then has in rotation.
 */
@Tag("long")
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
  @RegisterExtension static final ContainerCluster cluster = new ContainerCluster();
  @TempDir static Path temp;

  @BeforeAll
  static void start() throws IOException {
    cluster.start(temp, programs, BALANCER, LIVE_RESTORE);
  }

  @Fault("a container is asked to stop")
  void leavesRotationBeforeTheContainerHasEnded(Trial trial) {
    cluster.run("web1", WEB, GRACEFUL);
    String endpoint = cluster.endpoint("web1");
    cluster.awaitInRotation("web", endpoint);

    CompletableFuture<?> stop = beginStop("web1");
    cluster.awaitRegistered("web");

    assertThat(cluster.get(endpoint)).isEqualTo("web1");
    finishStop("web1", stop);
    trial.report("out of rotation while it still served requests");
  }

  @Fault("a container crashes, exits or is removed")
  void deregistersAContainerThatHasEnded(Trial trial) {
    cluster.run("crashes", WEB);
    cluster.run("exits", WEB + " --rm", GRACEFUL);
    cluster.run("removed", WEB);
    awaitInRotation("crashes", "exits", "removed");

    cluster.docker().process("crashes").destroyForcibly();
    awaitRegistered("exits", "removed");
    cluster.docker().run("exec", "--detach", "exits", "kill", "-USR1", "1");
    awaitRegistered("removed");
    cluster.docker().run("rm", "--force", "removed");
    awaitRegistered();
    trial.report("3 containers ended, none stayed registered");
  }

  @Fault("a container is restarted or paused")
  void followsARestartToANewPort(Trial trial) {
    cluster.run("web1", WEB);
    String before = cluster.endpoint("web1");
    awaitInRotation("web1");

    cluster.docker().run("restart", "web1");
    assertThat(cluster.endpoint("web1")).isNotEqualTo(before);
    awaitInRotation("web1");
    awaitRegistered("web1");

    cluster.docker().run("pause", "web1");
    awaitRegistered();
    cluster.docker().run("unpause", "web1");
    awaitInRotation("web1");
    trial.report("only the new port was registered; out of rotation while paused");
  }

  @Fault("a container gets a signal that does not stop it")
  void keepsAContainerThatReloads(Trial trial) {
    cluster.run("web1", WEB);
    awaitInRotation("web1");

    cluster.docker().run("kill", "--signal=HUP", "web1");
    cluster.run("web2", WEB); // Its event follows that of the signal.

    awaitInRotation("web1", "web2");
    trial.report("in rotation after SIGHUP");
  }

  @Fault("the Docker daemon is down while a container ends")
  void keepsItsContainersWhileDockerIsUnreachable(Trial trial) {
    cluster.run("stays", WEB);
    cluster.run("ends", WEB);
    awaitInRotation("stays", "ends");
    String stays = cluster.endpoint("stays");
    ProcessHandle ends = cluster.docker().process("ends");

    cluster.docker().stop();
    try {
      cluster.awaitProblem("docker_unreachable", cluster.docker().socket().toString());
      ends.destroyForcibly();
      cluster.awaitInRotation("web", stays);

      cluster.host().agent().restart();
      cluster.host().agent().awaitLog(cluster.docker().socket().toString());
      Waiting.until(
          "the restored registration",
          () ->
              assertThat(cluster.host().run("curl -s 127.0.0.1:8500/v1/agent/services || :"))
                  .contains("docker1:stays:80"));
      cluster.awaitInRotation("web", stays);
    } finally {
      cluster.docker().start(LIVE_RESTORE);
    }
    cluster.run("new", WEB);

    awaitRegistered("stays", "new");
    awaitInRotation("stays", "new");
    Waiting.until(
        "the recovery", () -> assertThat(cluster.problems("docker_unreachable")).isEmpty());
    trial.report("the running container stayed, and both changes were found afterwards");
  }

  @Fault("the Docker daemon restarts with its containers")
  void findsTheContainersThatDockerRestarts(Trial trial) {
    cluster.docker().stop();
    cluster.docker().start();
    try {
      cluster.run("always", WEB + " --restart=always");
      cluster.run("once", WEB);
      awaitInRotation("always", "once");
    } finally {
      cluster.docker().stop(); // Without live restore, this stops the containers.
      cluster.docker().start(LIVE_RESTORE);
    }

    Waiting.until("the restart", () -> assertThat(cluster.isRunning("always")).isTrue());
    awaitRegistered("always");
    awaitInRotation("always");
    trial.report("only the restarted container was registered");
  }

  @Fault("serf-handler is down while containers change")
  void findsTheChangesThatItHasMissed(Trial trial) {
    List<String> containers = List.of("stays", "restarted", "removed");
    containers.forEach(container -> cluster.run(container, WEB));
    awaitInRotation("stays", "restarted", "removed");

    cluster.host().agent().close();
    try {
      cluster.docker().run("restart", "restarted");
      cluster.docker().run("rm", "--force", "removed");
      cluster.run("new", WEB);
    } finally {
      cluster.host().agent().start();
    }

    awaitRegistered("stays", "restarted", "new");
    awaitInRotation("stays", "restarted", "new");
    trial.report("3 changes after a SIGKILL, all found");
  }

  @Fault("containers are replaced one at a time under constant requests")
  void losesNoRequestWhileContainersAreReplaced(Trial trial) {
    List<String> running = new ArrayList<>(List.of("web1", "web2"));
    running.forEach(container -> cluster.run(container, WEB, GRACEFUL));
    awaitInRotation("web1", "web2");
    int rounds = trial.rounds(4, 40);

    try (Unit haproxy = startHaproxy();
        Requests requests = Requests.start(cluster.balancer().folder().resolve("www.sock"))) {
      requests.awaitOnly("web1", "web2");
      for (int round = 1; round <= rounds; round++) {
        String old = running.remove(0);
        CompletableFuture<?> stop = beginStop(old);
        requests.awaitOnly(running.get(0));
        finishStop(old, stop);
        running.add("web" + (round + 2));
        cluster.run(running.get(1), WEB, GRACEFUL);
        requests.awaitOnly(running.get(0), running.get(1));
      }
      requests.finish();
      requests.assertNoneFailed();
      assertThat(haproxy.isRunning()).isTrue();
      trial.report("%d replacements, %d requests, none failed", rounds, requests.count());
    }
  }

  private static Unit startHaproxy() {
    Host balancer = cluster.balancer();
    Path servers = balancer.folder().resolve("serf.cfg");
    Waiting.until(
        "the file of HAProxy",
        () ->
            assertThat(servers)
                .content()
                .contains(cluster.endpoint("web1"), cluster.endpoint("web2")));
    // The manual recommends this option.
    String recommended =
        RoutineCluster.HAPROXY.replace("defaults", "defaults\n    option redispatch");
    balancer.write("haproxy.cfg", balancer.here(recommended));
    Unit haproxy = balancer.haproxyUnit("serf.cfg");
    balancer.startHaproxy(haproxy);
    return haproxy;
  }

  private static CompletableFuture<?> beginStop(String container) {
    return CompletableFuture.runAsync(() -> cluster.docker().run("stop", "-t", "600", container));
  }

  private static void finishStop(String container, CompletableFuture<?> stop) {
    cluster.docker().run("kill", "--signal=USR1", container);
    stop.join();
  }

  private static void awaitInRotation(String... containers) {
    cluster.awaitInRotation("web", endpoints(containers));
  }

  private static void awaitRegistered(String... containers) {
    cluster.awaitRegistered("web", endpoints(containers));
  }

  private static String[] endpoints(String... containers) {
    return List.of(containers).stream().map(cluster::endpoint).toArray(String[]::new);
  }
}
