package io.github.serfhandler.benchmarks;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.benchmarks.report.Figures;
import io.github.serfhandler.benchmarks.report.Report;
import io.github.serfhandler.service.replication.DirectMessages;
import io.github.serfhandler.service.replication.SimulatedNode;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.MsgpackValues;
import io.github.serfhandler.util.FileFingerprint;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Measures a daemon with default settings, the API, DNS and a file for HAProxy in a cluster of
 * 1,000 nodes with 30 services each. The Serf agent and the other nodes are simulated: the daemon
 * starts with their saved records, and receives their changes on its event stream. Confined to one
 * thread.
 */
final class LargeCluster {
  private static final int NODES = 1000;
  private static final int INSTANCES = NODES * SimulatedNode.SERVICES;
  private static final String OF = ", 30,000 simulated instances";
  private static final Pattern TOTAL = Pattern.compile("Total +\\d+ +(\\d+)");
  private static final Pattern GAPS = Pattern.compile("(\\d+) +\\S+FillerElement");

  private final Path folder;
  private final Report report;

  LargeCluster(Path folder, Report report) {
    this.folder = folder;
    this.report = report;
  }

  void run() throws IOException, InterruptedException {
    double alone;
    try (Cluster cluster = new Cluster(0)) {
      alone = cluster.liveBytes();
    }
    try (Cluster cluster = new Cluster(NODES)) {
      double each = (cluster.liveBytes() - alone) / INSTANCES;
      report.add("live heap for an instance" + OF, "bytes", new Figures(each), 1024);
      cluster.changes();
    }
  }

  /** A daemon that sees the product {@code shop}, and its simulated cluster. */
  private final class Cluster implements AutoCloseable {
    private final List<SimulatedNode> nodes = new ArrayList<>();
    private final FakeAgent serf;
    private final MeasuredProcess daemon;
    private final ApiClient api;
    private final Path conf;

    Cluster(int size) throws IOException {
      conf = Files.createTempDirectory(folder, "conf");
      int serfPort = FreePort.find();
      List<FakeMember> members = new ArrayList<>();
      members.add(LocalCluster.member(0).withPort(serfPort));
      for (int i = 1; i <= size; i++) {
        SimulatedNode node = new SimulatedNode(i, "shop");
        node.save(conf);
        nodes.add(node);
        FakeMember member = FakeMember.named(node.name()).withAddr(LocalCluster.member(i).addr());
        members.add(member.withPort(serfPort).withTags(node.tags()));
      }
      serf = LocalCluster.agent(members);
      int port = FreePort.find();
      api = new ApiClient(new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
      daemon =
          MeasuredProcess.start(
              folder,
              "agent",
              "--rpc-addr=" + serf.rpcAddr(),
              "--conf-dir=" + conf,
              "--products=shop",
              "--api-listen=127.0.0.1:" + port,
              "--dns-listen=127.0.0.1:" + FreePort.find(),
              "--file=haproxy=" + conf.resolve("haproxy.cfg"));
    }

    /** Waits for the files and the API, and returns the heap in use after a full collection. */
    double liveBytes() throws IOException, InterruptedException {
      Watched.await(daemon, conf.resolve("services.json"), "shop");
      Watched.await(daemon, conf.resolve("haproxy.cfg"), "serf-handler");
      Watched.await(daemon, conf.resolve(".serf-handler/guard"), "end");
      long unused = api.index("orders-api-0");
      Watched.pause(Duration.ofSeconds(2));
      String jcmd = Path.of(System.getProperty("java.home"), "bin", "jcmd").toString();
      Process process =
          new ProcessBuilder(jcmd, String.valueOf(daemon.pid()), "GC.class_histogram")
              .redirectErrorStream(true)
              .start();
      String output = new String(process.getInputStream().readAllBytes(), UTF_8);
      Matcher total = TOTAL.matcher(output);
      if (process.waitFor() != 0 || !total.find()) {
        throw new IOException("jcmd failed: " + output);
      }
      // The collector leaves gaps, which newer versions of Java list as a class.
      Matcher gaps = GAPS.matcher(output);
      return Long.parseLong(total.group(1)) - (gaps.find() ? Long.parseLong(gaps.group(1)) : 0);
    }

    /** Lets one instance after another fail while a blocking query waits for its service. */
    void changes() throws IOException, InterruptedException {
      List<Double> millis = new ArrayList<>();
      List<Double> memory = new ArrayList<>();
      int rounds = report.rounds(3, 30);
      Path guard = conf.resolve(".serf-handler/guard"); // A pass writes this file last.
      for (int round = 0; round < rounds; round++) {
        Change change = new Change(round);
        Watched.pause(Duration.ofSeconds(1));
        memory.add(daemon.residentMiB());
        FileFingerprint written = FileFingerprint.of(guard);
        millis.add(change.send());
        while (written.equals(FileFingerprint.of(guard))) {
          daemon.check();
          Watched.pause(Duration.ofMillis(50));
        }
      }
      report.add("direct message to API response" + OF, "ms", Figures.of(millis), 50);
      report.add("resident memory with API, DNS and HAProxy" + OF, "MiB", Figures.of(memory), 160);
      List<Double> delayed = new ArrayList<>();
      for (int round = rounds; round < rounds + report.rounds(2, 10); round += 2) {
        Change first = new Change(round);
        Change second = new Change(round + 1);
        Watched.pause(Duration.ofSeconds(5));
        double unused = first.send();
        delayed.add(second.send());
      }
      report.add(
          "direct message to API response during the previous change" + OF,
          "ms",
          Figures.of(delayed));
    }

    /** The failure of one instance, with a blocking query that waits for it. */
    private final class Change {
      private final int number;
      private final String service;
      private final CompletableFuture<HttpResponse<String>> response;
      private final byte[] message;

      Change(int number) throws IOException, InterruptedException {
        this.number = number;
        SimulatedNode node = nodes.get(number * 37 % NODES);
        int index = number % SimulatedNode.SERVICES;
        service = node.service(index);
        response = api.startWaiting(service, api.index(service));
        message = node.fail(index);
      }

      /** Announces the failure, and returns the milliseconds until the query's response. */
      double send() throws IOException {
        long begin = System.nanoTime();
        serf.push(
            MsgpackValues.map(
                "Event", "query",
                "ID", number,
                "LTime", number,
                "Name", DirectMessages.NAME,
                "Payload", message));
        String body = response.join().body();
        double millis = (System.nanoTime() - begin) / 1e6;
        if (!body.contains("critical")) {
          throw new IOException("the response lacks the failed instance of " + service);
        }
        return millis;
      }
    }

    @Override
    public void close() {
      daemon.close();
      serf.close();
    }
  }
}
