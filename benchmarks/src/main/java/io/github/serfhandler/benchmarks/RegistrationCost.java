package io.github.serfhandler.benchmarks;

import io.github.serfhandler.benchmarks.report.Figures;
import io.github.serfhandler.benchmarks.report.Report;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/**
 * Compares the cost of 1,000 consecutive registrations on a new node with that of 100, until the
 * generated files list all of them. Confined to one thread.
 */
final class RegistrationCost {
  private static final double MAX_RATIO = 12;
  private static final int FIRST_PORT = 20_000;

  /** The time for the work that follows a change, such as writing the status files. */
  private static final Duration SETTLE = Duration.ofSeconds(3);

  private static final String BODY =
      """
      {"Name": "orders-%1$d", "Port": %1$d, "Tags": ["v1.4.2", "http", "env=prod"],
       "Meta": {"version": "1.4.2", "team": "checkout"},
       "Check": {"TTL": "1h", "Status": "passing"}}""";

  private record Cost(Figures cpuSeconds, Figures writtenMiB) {}

  private final Path folder;
  private final Report report;

  RegistrationCost(Path folder, Report report) {
    this.folder = folder;
    this.report = report;
  }

  void run() throws IOException, InterruptedException {
    Cost few = register(100);
    Cost many = register(1_000);
    report.add("CPU time, 100 registrations", "s", few.cpuSeconds());
    report.add("CPU time, 1,000 registrations", "s", many.cpuSeconds());
    report.add("written, 100 registrations", "MiB", few.writtenMiB());
    report.add("written, 1,000 registrations", "MiB", many.writtenMiB());
    String of = " of 1,000 registrations compared with 100";
    report.ratio("CPU time" + of, many.cpuSeconds(), few.cpuSeconds(), MAX_RATIO);
    report.ratio("bytes written" + of, many.writtenMiB(), few.writtenMiB(), MAX_RATIO);
  }

  private Cost register(int count) throws IOException, InterruptedException {
    InetSocketAddress address =
        new InetSocketAddress(InetAddress.getLoopbackAddress(), FreePort.find());
    Path conf = folder.resolve("register" + count);
    try (SerfCluster cluster = SerfCluster.create()) {
      SerfNode node = cluster.start(SerfOptions.named("node1").withTag("products", "shop"));
      try (MeasuredProcess agent =
          MeasuredProcess.start(
              folder,
              "agent",
              "--rpc-addr=" + node.rpcAddr(),
              "--conf-dir=" + conf,
              "--api-listen=127.0.0.1:" + address.getPort())) {
        ApiClient http = new ApiClient(address);
        long unused = http.index("orders");
        EtcdCluster.pause(SETTLE);
        double cpu = agent.cpuSeconds();
        double written = writtenMiB(agent);
        for (int i = 1; i <= count; i++) {
          http.put("/v1/agent/service/register", BODY.formatted(FIRST_PORT + i));
        }
        Watched.await(agent, conf.resolve("services.json"), "orders-" + (FIRST_PORT + count));
        EtcdCluster.pause(SETTLE);
        return new Cost(
            new Figures(agent.cpuSeconds() - cpu), new Figures(writtenMiB(agent) - written));
      }
    }
  }

  /** Returns the bytes that a process has written to files and sockets so far. */
  private static double writtenMiB(MeasuredProcess process) throws IOException {
    for (String line : Files.readAllLines(Path.of("/proc/" + process.pid() + "/io"))) {
      if (line.startsWith("wchar:")) {
        return Long.parseLong(line.replaceAll("[^0-9]", "")) / (1024.0 * 1024);
      }
    }
    throw new IOException("no wchar");
  }
}
