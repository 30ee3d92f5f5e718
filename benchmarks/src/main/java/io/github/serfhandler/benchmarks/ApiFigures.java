package io.github.serfhandler.benchmarks;

import io.github.serfhandler.benchmarks.report.Figures;
import io.github.serfhandler.benchmarks.report.Report;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.xbill.DNS.Type;

/**
 * The HTTP API and the DNS server of {@code agent} in a cluster with 1,000 instances, 950 of the
 * service {@code web} and 50 of {@code db}. A real Consul agent answers the same requests, if it
 * can be built. Confined to one thread.
 */
final class ApiFigures {
  private static final int INSTANCES = 1000;
  private static final int WAITING = 500;
  private static final String OFF = "1,000 instances, everything off";
  private static final String ON = "1,000 instances, everything on";

  private final Path folder;
  private final Report report;

  ApiFigures(Path folder, Report report) {
    this.folder = folder;
    this.report = report;
  }

  void run() throws IOException, InterruptedException {
    InetSocketAddress api =
        new InetSocketAddress(InetAddress.getLoopbackAddress(), FreePort.find());
    InetSocketAddress dns =
        new InetSocketAddress(InetAddress.getLoopbackAddress(), FreePort.find());
    List<FakeMember> members =
        IntStream.range(0, INSTANCES)
            .mapToObj(
                i ->
                    LocalCluster.member(i)
                        .withTags(Map.of("products", "shop", "svc", "shop/" + service(i) + ":80")))
            .toList();
    try (FakeAgent fake = LocalCluster.agent(members);
        MeasuredProcess off = agent(fake, "off");
        MeasuredProcess on =
            agent(
                fake,
                "on",
                "--api-listen=127.0.0.1:" + api.getPort(),
                "--api-kv=on",
                "--dns-listen=127.0.0.1:" + dns.getPort(),
                "--metrics-file=" + folder.resolve("metrics.prom"))) {
      idle(off, on);
      waiting(on, new ApiClient(api));
      rates("", on, api, dns, "service.serf.", true);
      report.add(
          "resident memory, everything on, after these answers",
          "MiB",
          new Figures(on.residentMiB()),
          96);
    }
    try (SerfCluster cluster = SerfCluster.create()) {
      SerfNode node = cluster.start(SerfOptions.named("node1").withTag("products", "shop"));
      new ApiDelay(folder, report, node).run();
      Path consul = report.isQuick() ? null : Peers.built().get("consul");
      if (consul != null) {
        // The address is reserved for Serf, which uses other ports.
        consul(consul, node.host());
      }
    }
  }

  private static String service(int instance) {
    return instance % 20 == 0 ? "db" : "web";
  }

  private MeasuredProcess agent(FakeAgent fake, String name, String... options) throws IOException {
    Path conf = folder.resolve(name);
    List<String> all = new ArrayList<>();
    all.addAll(List.of("agent", "--rpc-addr=" + fake.rpcAddr(), "--conf-dir=" + conf));
    all.addAll(List.of(options));
    MeasuredProcess agent = MeasuredProcess.start(folder, all.toArray(new String[0]));
    Watched.await(agent, conf.resolve("fakedhosts.txt"), "svc-shop-web-");
    return agent;
  }

  private void idle(MeasuredProcess off, MeasuredProcess on) throws IOException {
    EtcdCluster.pause(
        Duration.ofSeconds(
            report.rounds(10, 20))); // Java compiles frequently used code during the warm-up.
    Load load = new Load(report).of(OFF, off.pid()).of(ON, on.pid());
    load.idle();
    report.ratio(
        "idle processor time, everything on beside everything off",
        load.processor(ON),
        load.processor(OFF),
        1.2);
  }

  /** Measures the memory of requests that wait for a change. */
  private void waiting(MeasuredProcess agent, ApiClient client)
      throws IOException, InterruptedException {
    for (int i = 0; i < WAITING; i++) { // Load the classes first.
      long unused = client.index("web");
    }
    EtcdCluster.pause(Duration.ofSeconds(report.rounds(2, 10)));
    double before = agent.residentMiB();
    long index = client.index("web");
    for (int i = 0; i < WAITING; i++) {
      var unused = client.startWaiting("web", index);
    }
    client.awaitWaiting(WAITING);
    EtcdCluster.pause(Duration.ofSeconds(report.rounds(2, 10)));
    report.add(
        "memory for 500 requests that wait", "MiB", new Figures(agent.residentMiB() - before), 10);
  }

  /** Measures the response rates of a server. Goals apply only to serf-handler. */
  private void rates(
      String server,
      MeasuredProcess program,
      InetSocketAddress api,
      InetSocketAddress dns,
      String domain,
      boolean hasGoals)
      throws IOException, InterruptedException {
    AnswerRate rate = new AnswerRate(report, program);
    double apiGoal = hasGoals ? 2000 : Double.NaN;
    double dnsGoal = hasGoals ? 5000 : Double.NaN;
    String small = server + "API answers with 50 instances";
    String large = server + "API answers with 950 instances";
    rate.http(small, api, "/v1/health/service/db", "gzip", apiGoal);
    rate.http(large, api, "/v1/health/service/web", "gzip", apiGoal);
    rate.http(large + ", not compressed", api, "/v1/health/service/web", "identity", Double.NaN);
    rate.dns(server + "DNS answers, A", dns, "web." + domain, Type.A, 512, dnsGoal);
    rate.dns(server + "DNS answers, SRV, 8 kB", dns, "web." + domain, Type.SRV, 8192, dnsGoal);
  }

  private void consul(Path consul, String host) throws IOException, InterruptedException {
    try (ConsulNode node = ConsulNode.start(folder, consul, host)) {
      for (int i = 0; i < INSTANCES; i++) {
        node.register(service(i), i, 1 + i);
      }
      InetSocketAddress api = new InetSocketAddress(host, ConsulNode.HTTP_PORT);
      InetSocketAddress dns = new InetSocketAddress(host, ConsulNode.DNS_PORT);
      rates("Consul: ", node.program(), api, dns, "service.consul.", false);
      report.add("Consul: resident memory", "MiB", new Figures(node.program().residentMiB()));
    }
  }
}
