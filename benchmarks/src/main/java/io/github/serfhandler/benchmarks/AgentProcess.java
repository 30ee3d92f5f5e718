package io.github.serfhandler.benchmarks;

import io.github.serfhandler.benchmarks.report.Figures;
import io.github.serfhandler.benchmarks.report.Report;
import io.github.serfhandler.testkit.FakeAgent;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/**
 * Measures the memory and CPU time of the daemon, both idle and with 100 member changes per second.
 * The baseline is a client that only reads the same data. Confined to one thread.
 */
final class AgentProcess {
  private static final int CHANGES_A_SECOND = 100;

  private final Path folder;
  private final Report report;

  AgentProcess(Path folder, Report report) {
    this.folder = folder;
    this.report = report;
  }

  void idle() throws IOException {
    for (int size : report.isQuick() ? new int[] {100} : new int[] {100, 1_000, 10_000}) {
      try (FakeAgent fake = LocalCluster.agent(size);
          MeasuredProcess agent = follow(fake.rpcAddr(), folder.resolve("idle" + size))) {
        // Wait for the JIT compiler to finish compiling the hot code.
        EtcdCluster.pause(Duration.ofSeconds(report.rounds(3, size == 100 ? 300 : 10)));
        double before = agent.cpuSeconds();
        int seconds = report.rounds(8, 30);
        List<Double> memory = new ArrayList<>();
        for (int second = 0; second < seconds; second++) {
          EtcdCluster.pause(Duration.ofSeconds(1));
          agent.check();
          memory.add(agent.residentMiB());
        }
        double share = (agent.cpuSeconds() - before) / seconds * 100;
        String of = ", " + number(size) + " members";
        report.add("resident memory, idle" + of, "MiB", Figures.of(memory), size == 100 ? 56 : 128);
        report.add(
            "processor time, idle" + of, "%", new Figures(share), size == 100 ? 0.4 : Double.NaN);
      }
    }
  }

  void churn() throws IOException, InterruptedException {
    for (int size : report.isQuick() ? new int[] {100, 10_000} : new int[] {100, 1_000, 10_000}) {
      double agent = churn(size, false);
      double reader = churn(size, true);
      report.ratio(
          "processor time a reading beside a client that only reads, " + number(size) + " members",
          new Figures(agent),
          new Figures(reader),
          Double.NaN);
    }
  }

  /**
   * Returns the CPU time per read of the members in ms, including the work that follows the read.
   */
  private double churn(int size, boolean readsOnly) throws IOException, InterruptedException {
    try (Churn churn = new Churn(size);
        MeasuredProcess program =
            readsOnly
                ? MeasuredProcess.java(folder, ReaderProgram.class, churn.rpcAddr())
                : follow(churn.rpcAddr(), conf(size))) {
      churn.begin(CHANGES_A_SECOND);
      EtcdCluster.pause(Duration.ofSeconds(report.rounds(3, 8)));
      double before = program.cpuSeconds();
      int changes = churn.changes();
      int reads = churn.reads();
      int seconds = report.rounds(5, 20);
      List<Double> memory = new ArrayList<>();
      for (int second = 0; second < seconds; second++) {
        EtcdCluster.pause(Duration.ofSeconds(1));
        program.check();
        memory.add(program.residentMiB());
      }
      double used = program.cpuSeconds() - before;
      double share = used / seconds * 100;
      int changed = churn.changes() - changes;
      double each = (double) (churn.reads() - reads) / seconds;
      if (changed < CHANGES_A_SECOND * seconds / 2 || each == 0) {
        throw new IOException(
            "no churn: "
                + changed
                + " changes in "
                + seconds
                + " s, read "
                + each
                + " times a second");
      }
      int last = churn.end();
      if (!readsOnly) { // Check that the daemon has written the last change.
        Watched.await(program, conf(size).resolve("services.json"), "\"port\": " + last);
      }
      String of =
          (readsOnly ? ", a client that only reads, " : ", 100 changes a second, ")
              + number(size)
              + " members";
      report.add("processor time" + of, "%", new Figures(share));
      report.add("processor time for a change" + of, "ms", new Figures(used * 1000 / changed));
      report.add("readings of the members" + of, "/s", new Figures(each));
      report.add("resident memory" + of, "MiB", Figures.of(memory));
      report.add(
          "processor time for a reading" + of, "ms", new Figures(used * 1000 / seconds / each));
      return used * 1000 / seconds / each;
    }
  }

  private Path conf(int size) {
    return folder.resolve("churn" + size);
  }

  /** Starts {@code agent} and waits for its first files. */
  private MeasuredProcess follow(String rpcAddr, Path conf) throws IOException {
    MeasuredProcess agent =
        MeasuredProcess.start(
            folder,
            "agent",
            "--rpc-addr",
            rpcAddr,
            "--conf-dir",
            conf.toString(),
            "--products",
            LocalCluster.PRODUCTS);
    Watched.await(agent, conf.resolve("fakedhosts.txt"), "svc-product9-");
    return agent;
  }

  private static String number(int size) {
    return String.format(Locale.ROOT, "%,d", size);
  }
}
