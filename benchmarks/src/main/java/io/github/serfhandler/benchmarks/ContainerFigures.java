package io.github.serfhandler.benchmarks;

import io.github.serfhandler.benchmarks.report.Figures;
import io.github.serfhandler.benchmarks.report.Report;
import io.github.serfhandler.testkit.DockerDaemon;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.regex.Pattern;

/**
 * The time until another node's {@code services.json} follows the start, stop and crash of a
 * container, and the cost of a host with 200 containers. Confined to one thread.
 *
 * <p>A real Docker daemon and two nodes run in a private network. Each container is a service of
 * its own, with a published port and the default TCP check.
 */
final class ContainerFigures {
  private static final int FEW = 5;
  private static final double KILL_GOAL_MILLIS = 300;
  private static final Pattern INSTANCE = Pattern.compile("\"addr\"");

  private final Path folder;
  private final Report report;
  private final Random random = new Random(1);
  private final List<MeasuredProcess> programs = new ArrayList<>();
  private int containers;

  ContainerFigures(Path folder, Report report) {
    this.folder = folder;
    this.report = report;
  }

  void run() throws IOException, InterruptedException {
    Optional<String> obstacle = DockerDaemon.obstacle();
    if (obstacle.isPresent()) {
      report.note("not measured, because " + obstacle.get());
      return;
    }
    try (DockerDaemon docker = DockerDaemon.inNewNetwork(folder)) {
      startSerf(docker, 1);
      startSerf(docker, 2);
      programs.add(startDaemon(docker, 2));
      measure(docker, FEW);
      measure(docker, report.rounds(20, 200));
    } finally {
      programs.forEach(MeasuredProcess::close);
    }
  }

  private void startSerf(DockerDaemon docker, int node) throws IOException, InterruptedException {
    String address = "10.99.0." + node;
    MeasuredProcess.start(folder, docker.inNetwork("ip", "addr", "add", address, "dev", "lo"))
        .end();
    programs.add(
        MeasuredProcess.start(
            folder,
            docker.inNetwork(
                "serf",
                "agent",
                "-node=node" + node,
                "-bind=" + address,
                "-rpc-addr=127.0.0." + node + ":7373",
                "-tag=products=shop",
                "-retry-join=10.99.0.1",
                "-retry-interval=1s")));
  }

  private MeasuredProcess startDaemon(DockerDaemon docker, int node, String... options)
      throws IOException {
    List<String> command =
        new ArrayList<>(
            docker.inNetwork(
                MeasuredProcess.LAUNCHER,
                "agent",
                "--rpc-addr=127.0.0." + node + ":7373",
                "--conf-dir=" + folder.resolve("node" + node)));
    command.addAll(List.of(options));
    return MeasuredProcess.start(folder, command);
  }

  /** Adds containers while serf-handler is stopped, then starts it and measures. */
  private void measure(DockerDaemon docker, int count) throws IOException {
    while (containers < count) {
      containers++;
      docker.run("start", create(docker, "web" + containers));
    }
    String of = ", " + count + " containers";
    long begin = System.nanoTime();
    try (MeasuredProcess daemon = startDaemon(docker, 1, "--docker-socket=" + docker.socket())) {
      double all =
          await(
              count + " instances",
              text -> INSTANCE.matcher(text).results().count() == count,
              begin);
      report.add(
          "start of serf-handler -> all in rotation on another node" + of, "ms", new Figures(all));
      new Load(report).of("serf-handler" + of, daemon.pid()).idle();
      lifecycle(docker, of);
    }
  }

  private void lifecycle(DockerDaemon docker, String of) throws IOException {
    List<Double> commands = new ArrayList<>();
    List<Double> starts = new ArrayList<>();
    List<Double> kills = new ArrayList<>();
    List<Double> stops = new ArrayList<>();
    for (int round = 0; round < report.rounds(6, 30); round++) {
      String name = create(docker, "extra" + containers + "x" + round);
      Predicate<String> isListed = text -> text.contains('"' + name + '"');
      pause();
      long begin = System.nanoTime();
      docker.run("start", name);
      commands.add((System.nanoTime() - begin) / 1e6);
      starts.add(await(name, isListed, begin));

      ProcessHandle process = docker.process(name);
      pause();
      begin = System.nanoTime();
      if (round % 2 == 0) {
        process.destroyForcibly();
        kills.add(await("end of " + name, isListed.negate(), begin));
      } else {
        CompletableFuture<?> stop = CompletableFuture.runAsync(() -> docker.run("stop", name));
        stops.add(await("end of " + name, isListed.negate(), begin));
        stop.join();
      }
      docker.run("rm", "--force", name);
    }
    report.add("run time of docker start" + of, "ms", Figures.of(commands));
    report.add("docker start -> in rotation on another node" + of, "ms", Figures.of(starts));
    report.add("docker stop -> out of rotation on another node" + of, "ms", Figures.of(stops));
    report.add(
        "kill -> out of rotation on another node" + of, "ms", Figures.of(kills), KILL_GOAL_MILLIS);
  }

  private static String create(DockerDaemon docker, String name) {
    docker.run(
        "create", "--name", name, "-p", "80", "-l", "SERVICE_NAME=" + name, DockerDaemon.IMAGE);
    return name;
  }

  /** Lets the previous change settle. The length is random, so that no timer is always in phase. */
  private void pause() {
    EtcdCluster.pause(Duration.ofMillis(1000 + random.nextInt(1000)));
  }

  private double await(String what, Predicate<String> condition, long begin) throws IOException {
    List<Path> file = List.of(folder.resolve("node2").resolve("services.json"));
    return Watched.await(programs, file, what, condition, begin)[0];
  }
}
