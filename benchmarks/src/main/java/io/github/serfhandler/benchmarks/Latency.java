package io.github.serfhandler.benchmarks;

import io.github.serfhandler.benchmarks.report.Figures;
import io.github.serfhandler.benchmarks.report.Report;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.client.TagChange;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.publish.ConfigMessage;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/**
 * Measures two latencies on one node: from a tag change over RPC to the renamed file, and from
 * storing published configuration to the file generated from it. {@link Propagation} measures the
 * other nodes. Confined to one thread.
 */
final class Latency {
  private final Path folder;
  private final Report report;

  Latency(Path folder, Report report) {
    this.folder = folder;
    this.report = report;
  }

  void run() throws IOException, InterruptedException {
    try (SerfCluster cluster = SerfCluster.create()) {
      SerfNode node =
          cluster
              .startJoined(List.of(offering("node1"), offering("node2"), offering("node3")))
              .get(0);
      Path conf = folder.resolve("latency");
      Path file = conf.resolve("services.json");
      // Setting tags returns only after gossip, long after the agent shows them, so use another
      // thread.
      ExecutorService setter = Executors.newSingleThreadExecutor();
      try (MeasuredProcess agent =
              MeasuredProcess.start(
                  folder, "agent", "--rpc-addr", node.rpcAddr(), "--conf-dir=" + conf);
          SerfClient client =
              SerfClient.connect(SerfClientOptions.builder().address(node.rpc()).build())) {
        Watched.await(agent, file, "node1");
        Random random = new Random(1);
        double[] millis = new double[report.rounds(20, 100)];
        for (int i = 0; i < millis.length; i++) {
          // A random delay, because the agent is polled in intervals.
          EtcdCluster.pause(Duration.ofNanos(random.nextInt(100_000_000)));
          String port = String.valueOf(20_000 + i);
          long begin = System.nanoTime();
          Future<?> set =
              setter.submit(
                  () -> client.setTags(TagChange.none().set("svc", "product1/web:" + port)));
          Watched.await(agent, file, port);
          millis[i] = (System.nanoTime() - begin) / 1e6;
          EtcdCluster.done(set);
        }
        report.add("tag change on the local agent -> renamed file", "ms", new Figures(millis), 300);
      } finally {
        setter.shutdownNow();
      }
      configuration(node);
    }
  }

  private void configuration(SerfNode node) throws IOException, InterruptedException {
    Path conf = folder.resolve("published");
    Path made = folder.resolve("published.env");
    Path settings = folder.resolve("published.yml");
    Files.writeString(
        settings, "files.render: [{config: product1/db, path: " + made.toAbsolutePath() + "}]\n");
    try (MeasuredProcess agent =
            MeasuredProcess.start(
                folder,
                "agent",
                "--config=" + settings,
                "--rpc-addr=" + node.rpcAddr(),
                "--conf-dir=" + conf);
        SerfClient client =
            SerfClient.connect(SerfClientOptions.builder().address(node.rpc()).build())) {
      Watched.await(agent, conf.resolve("services.json"), "node1");
      Path published = conf.resolve("product1/db.json");
      // Retry, because the daemon subscribes to events slightly later.
      while (!Files.exists(published)) {
        publish(client, 0);
        EtcdCluster.pause(Duration.ofMillis(200));
      }
      double[] millis = new double[report.rounds(20, 100)];
      for (int i = 0; i < millis.length; i++) {
        publish(client, i + 1);
        Watched.await(agent, published, "value" + (i + 1) + ".");
        long begin = System.nanoTime();
        Watched.await(agent, made, "value" + (i + 1) + ".");
        millis[i] = (System.nanoTime() - begin) / 1e6;
      }
      report.add("published configuration -> file made of it", "ms", new Figures(millis), 100);
    }
  }

  private static void publish(SerfClient client, int number) {
    JsonObject content = JsonObject.builder().put("n", "value" + number + ".").build();
    Update update = Update.of(new Key("product1", "db"), number, content);
    client.event("config_updated", Payload.of(ConfigMessage.of(update)));
  }

  private static SerfOptions offering(String name) {
    return SerfOptions.named(name)
        .withTag("products", "product1")
        .withTag("svc", "product1/web:8080");
  }
}
