package io.github.serfhandler.benchmarks;

import io.github.serfhandler.benchmarks.report.Figures;
import io.github.serfhandler.benchmarks.report.Report;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;

/**
 * Run time of the {@code serf-handler event} process for a joining member, compared with the same
 * work in plain Python. Uses a real agent with three members and a fake agent with 1000. Confined
 * to one thread.
 *
 * <p>Fails if the two programs write different bytes.
 */
final class EventStart {
  private static final int RUNS = 41;
  private static final int WARM_UP = 3;
  private static final List<String> FILES =
      List.of("services.json", "services.yml", "fakedhosts.txt");

  private final Path folder;
  private final Report report;

  /** Creates a benchmark that writes its files to {@code folder}. */
  EventStart(Path folder, Report report) {
    this.folder = folder;
    this.report = report;
  }

  void run() throws IOException, InterruptedException {
    try (SerfCluster cluster = SerfCluster.create()) {
      String address =
          cluster
              .startJoined(List.of(offering("node1"), offering("node2"), offering("node3")))
              .get(0)
              .rpcAddr();
      measure("3 members", address, "node1", "product1");
    }
    try (FakeAgent fake = LocalCluster.agent(1000)) {
      measure("1000 members", fake.rpcAddr(), "node0", LocalCluster.PRODUCTS);
    }
  }

  private void measure(String what, String address, String self, String products)
      throws IOException, InterruptedException {
    Path input = Files.writeString(folder.resolve("stdin"), "node2\t127.0.0.1\tweb\trole=web\n");
    // An installed program reads a settings file at every start.
    Path settings = Files.writeString(folder.resolve("settings.yml"), "rpc: {timeout: 10s}\n");
    // Separate folders: in a shared one the second program would find its files up to date.
    Path ours = folder.resolve("event-" + self);
    Path unarchived = folder.resolve("cold-" + self);
    Path theirs = folder.resolve("python-" + self);
    Map<String, String> environment =
        Map.of(
            "SERF_HANDLER_CONFIG",
            settings.toString(),
            "SERF_EVENT",
            "member-join",
            "SERF_SELF_NAME",
            self,
            "SERF_SELF_ROLE",
            "web",
            "SERF_TAG_ROLE",
            "web",
            "SERF_TAG_PRODUCTS",
            products);
    List<String> flags = List.of("--rpc-addr=" + address, "--products=" + products);
    List<String> launched = new ArrayList<>(List.of(MeasuredProcess.LAUNCHER, "event"));
    launched.addAll(flags);
    launched.add("--conf-dir=" + ours);
    // The launcher's Java command, without the launcher and without the archive.
    List<String> cold = new ArrayList<>(JavaCommand.oneShot());
    cold.add("event");
    cold.addAll(flags);
    cold.add("--conf-dir=" + unarchived);
    MeasuredProcess.Call python =
        new MeasuredProcess.Call(
            List.of(
                "/usr/bin/python3",
                "benchmarks/python/event_handler.py",
                theirs.toString(),
                address,
                products),
            environment,
            input);
    List<MeasuredProcess.Call> calls =
        List.of(
            new MeasuredProcess.Call(launched, environment, input),
            new MeasuredProcess.Call(cold, environment, input),
            python);
    compare(what + ", unchanged", calls, () -> {});
    compare(what + ", all files change", calls, () -> spoil(List.of(ours, unarchived, theirs)));
    for (String file : FILES) {
      byte[] right = Files.readAllBytes(theirs.resolve(file));
      for (Path each : List.of(ours, unarchived)) {
        if (!Arrays.equals(Files.readAllBytes(each.resolve(file)), right)) {
          throw new IOException("the programs write different " + file + ", with " + what);
        }
      }
    }
  }

  /**
   * Runs the three programs in rotating order, so that load on the machine affects all of them
   * equally.
   */
  private void compare(String what, List<MeasuredProcess.Call> calls, Step before)
      throws IOException, InterruptedException {
    int runs = report.rounds(7, RUNS);
    double[][] millis = new double[calls.size()][runs];
    for (int i = -WARM_UP; i < runs; i++) {
      before.run();
      for (int step = 0; step < calls.size(); step++) {
        int which = Math.floorMod(i + step, calls.size());
        double took = MeasuredProcess.run(folder, calls.get(which));
        if (i >= 0) {
          millis[which][i] = took;
        }
      }
    }
    Figures mine = new Figures(millis[0]);
    Figures unarchived = new Figures(millis[1]);
    Figures theirs = new Figures(millis[2]);
    report.add("event, whole process, " + what, "ms", mine);
    report.add("the same without the launcher and its archive of classes", "ms", unarchived);
    report.add("the same work in Python", "ms", theirs);
    report.ratio("event beside Python, " + what, mine, theirs, Double.NaN);
    report.ratio(
        "without launcher and archive beside with them, " + what, unarchived, mine, Double.NaN);
  }

  private static void spoil(List<Path> folders) throws IOException {
    for (Path each : folders) {
      for (String file : FILES) {
        Files.writeString(each.resolve(file), "changed by hand\n");
      }
    }
  }

  private static SerfOptions offering(String name) {
    return SerfOptions.named(name)
        .withTag("role", "web")
        .withTag("products", "product1")
        .withTag("svc", "product1/web:8080,product1/mysql:3306");
  }

  private interface Step {
    void run() throws IOException;
  }
}
