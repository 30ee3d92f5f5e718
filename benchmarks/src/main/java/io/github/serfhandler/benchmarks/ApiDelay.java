package io.github.serfhandler.benchmarks;

import io.github.serfhandler.benchmarks.report.Figures;
import io.github.serfhandler.benchmarks.report.Report;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.client.TagChange;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.SerfNode;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/**
 * Measures the time from a tag change to the response to a blocking request, and to the update of
 * the file on the same node. Confined to one thread.
 */
final class ApiDelay {
  /** The interval between reads of the file in ms, which limits the precision. */
  private static final double RESOLUTION = 1;

  private final Path folder;
  private final Report report;
  private final SerfNode node;

  ApiDelay(Path folder, Report report, SerfNode node) {
    this.folder = folder;
    this.report = report;
    this.node = node;
  }

  void run() throws IOException, InterruptedException {
    InetSocketAddress address =
        new InetSocketAddress(InetAddress.getLoopbackAddress(), FreePort.find());
    Path conf = folder.resolve("delay");
    Path file = conf.resolve("services.json");
    ApiClient http = new ApiClient(address);
    int rounds = report.rounds(20, 100);
    double[] files = new double[rounds];
    double[] answers = new double[rounds];
    double[] later = new double[rounds];
    Random random = new Random(1);
    // Set tags on another thread, because the call returns long after the Serf agent shows the new
    // tags.
    ExecutorService setter = Executors.newSingleThreadExecutor();
    try (MeasuredProcess agent =
            MeasuredProcess.start(
                folder,
                "agent",
                "--rpc-addr=" + node.rpcAddr(),
                "--conf-dir=" + conf,
                "--api-listen=127.0.0.1:" + address.getPort());
        SerfClient serf =
            SerfClient.connect(SerfClientOptions.builder().address(node.rpc()).build())) {
      serf.setTags(TagChange.none().set("svc", "shop/web:80"));
      Watched.await(agent, file, "80");
      for (int i = 0; i < rounds; i++) {
        String port = String.valueOf(20_000 + i);
        CompletableFuture<Long> answered =
            http.startWaiting("web", http.index("web")).thenApply(answer -> System.nanoTime());
        http.awaitWaiting(1);
        EtcdCluster.pause(Duration.ofNanos(random.nextInt(100_000_000)));
        long begin = System.nanoTime();
        Future<?> set =
            setter.submit(() -> serf.setTags(TagChange.none().set("svc", "shop/web:" + port)));
        files[i] = Watched.await(List.of(agent), List.of(file), port, begin)[0];
        answers[i] = (answered.join() - begin) / 1e6;
        later[i] = answers[i] - files[i];
        EtcdCluster.done(set);
      }
      report.add("tag change -> renamed file, with the API on", "ms", new Figures(files));
      report.add("tag change -> answer of a waiting request", "ms", new Figures(answers));
      report.add("the answer is later than the file by", "ms", new Figures(later), RESOLUTION);
    } finally {
      setter.shutdownNow();
    }
  }
}
