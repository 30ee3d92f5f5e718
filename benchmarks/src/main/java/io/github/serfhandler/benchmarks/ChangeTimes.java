package io.github.serfhandler.benchmarks;

import com.sun.net.httpserver.HttpServer;
import io.github.serfhandler.benchmarks.report.Figures;
import io.github.serfhandler.benchmarks.report.Report;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.HaproxyProcess;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import java.util.stream.IntStream;

/**
 * Measures how a change propagates through real nodes, each with a Serf agent and {@code
 * serf-handler agent}: from a failed check or a drain on the first node to HAProxy on the last.
 * Confined to one thread.
 */
final class ChangeTimes {
  private static final long TIMEOUT_NANOS = 60_000_000_000L;

  /** The pause between two changes, so that a file update is not delayed by the previous one. */
  private static final Duration PAUSE = Duration.ofSeconds(2);

  private static final String SETTINGS =
      """
      files:
        render:
          - format: haproxy
            path: FOLDER/haproxy.cfg
            bind: ["shop/web=127.0.0.1:PORT"]
            socket: FOLDER/s
            check: [/usr/sbin/haproxy, -c, -f, "{}"]
            reload: [/bin/sh, -c, 'kill -USR2 $(cat "$0")', FOLDER/pid]
      """;

  private final Path folder;
  private final Report report;
  private final int nodes;
  private final int rounds;
  private final Random random = new Random(1);
  private final List<MeasuredProcess> programs = new ArrayList<>();
  private final List<Application> applications = new ArrayList<>();

  /** Creates a benchmark that writes its files below {@code folder}. */
  ChangeTimes(Path folder, Report report, int nodes) {
    this.folder = folder;
    this.report = report;
    this.nodes = nodes;
    this.rounds = report.rounds(5, 15);
  }

  void run() throws IOException, InterruptedException {
    for (int i = 0; i <= rounds; i++) {
      applications.add(new Application());
    }
    try (SerfCluster cluster = SerfCluster.create()) {
      measure(
          cluster.startJoined(
              IntStream.rangeClosed(1, nodes)
                  .mapToObj(i -> SerfOptions.named("node" + i).withProfile("lan"))
                  .map(options -> options.withTag("products", "shop"))
                  .toList()));
    } finally {
      programs.forEach(MeasuredProcess::close);
      applications.forEach(Application::close);
    }
  }

  private void measure(List<SerfNode> all) throws IOException, InterruptedException {
    SerfNode last = all.get(nodes - 1);
    InetSocketAddress api = address();
    Path settings = folder.resolve("settings.yml");
    Files.writeString(
        settings,
        SETTINGS
            .replace("FOLDER", folder.toString())
            .replace("PORT", String.valueOf(FreePort.find())));
    start(all.get(0), "--api-listen=127.0.0.1:" + api.getPort());
    for (SerfNode node : all.subList(1, nodes - 1)) {
      start(node);
    }
    start(last, "--config=" + settings);
    ApiClient first = new ApiClient(api);
    long unused = first.index("web");
    Path config = folder.resolve("haproxy.cfg");
    for (Application each : applications) {
      each.register(first);
    }
    for (Application each : applications) {
      Watched.await(programs.get(nodes - 1), config, "server node1:" + each.port());
    }
    try (HaproxyProcess haproxy = HaproxyProcess.start(config, folder)) {
      Files.writeString(folder.resolve("pid"), String.valueOf(haproxy.pid()));
      failures();
      drains(first);
    }
  }

  private void failures() throws IOException {
    List<Double> millis = new ArrayList<>();
    for (Application each : applications.subList(1, applications.size())) {
      List<String> before = settledServers();
      millis.add(await(each.fail(), now -> !now.equals(before)));
    }
    print("a check fails", millis);
  }

  private void drains(ApiClient first) throws IOException, InterruptedException {
    List<Double> millis = new ArrayList<>();
    String drained = "/v1/agent/service/maintenance/web" + applications.get(0).port();
    for (int i = 0; i < rounds; i++) {
      List<String> before = settledServers();
      long begin = System.nanoTime();
      first.put(drained + "?enable=true", "");
      millis.add(await(begin, now -> !now.equals(before)));
      first.put(drained + "?enable=false", "");
      double unused = await(begin, before::equals);
    }
    print("drain", millis);
  }

  private List<String> settledServers() throws IOException {
    // The delay is random because some components poll at intervals.
    Watched.pause(PAUSE.plusMillis(random.nextInt(250)));
    return servers();
  }

  /** Waits for a state of HAProxy's servers, and returns the milliseconds since {@code begin}. */
  private double await(long begin, Predicate<List<String>> condition) throws IOException {
    while (!condition.test(servers())) {
      if (System.nanoTime() - begin > TIMEOUT_NANOS) {
        throw new IOException("the change has not reached HAProxy, which has " + servers());
      }
      LockSupport.parkNanos(500_000);
    }
    return (System.nanoTime() - begin) / 1e6;
  }

  private void print(String change, List<Double> millis) {
    report.add(
        "%s -> the last node's HAProxy, %d nodes".formatted(change, nodes),
        "ms",
        Figures.of(millis));
  }

  private Path conf(SerfNode node) {
    return folder.resolve(node.name());
  }

  private void start(SerfNode node, String... options) throws IOException {
    List<String> all = new ArrayList<>();
    all.addAll(List.of("agent", "--rpc-addr=" + node.rpcAddr(), "--conf-dir=" + conf(node)));
    all.addAll(List.of(options));
    MeasuredProcess program = MeasuredProcess.start(folder, all.toArray(new String[0]));
    programs.add(program);
    Watched.await(program, conf(node).resolve("services.json"), "{");
  }

  private static InetSocketAddress address() {
    return new InetSocketAddress(InetAddress.getLoopbackAddress(), FreePort.find());
  }

  /** Returns the states that serf-handler has set in HAProxy. */
  private List<String> servers() throws IOException {
    try (SocketChannel channel =
        SocketChannel.open(UnixDomainSocketAddress.of(folder.resolve("s")))) {
      channel.write(
          ByteBuffer.wrap("show servers state shop_web\n".getBytes(StandardCharsets.US_ASCII)));
      String answer =
          new String(Channels.newInputStream(channel).readAllBytes(), StandardCharsets.US_ASCII);
      return answer
          .lines()
          .map(line -> line.split(" ", -1))
          .filter(fields -> fields.length > 7)
          .map(fields -> fields[4] + " " + fields[6] + " " + fields[7])
          .toList();
    }
  }

  /**
   * An instance of a service. Each instance fails only once, because serf-handler dampens flapping
   * instances.
   */
  private static final class Application implements AutoCloseable {
    private final HttpServer server;
    private final CompletableFuture<Long> failure = new CompletableFuture<>();
    private volatile boolean works = true;

    Application() throws IOException {
      server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
      server.createContext(
          "/",
          exchange -> {
            boolean fails = !works;
            boolean unused = fails && failure.complete(System.nanoTime());
            exchange.sendResponseHeaders(fails ? 503 : 200, -1);
            exchange.close();
          });
      server.start();
    }

    int port() {
      return server.getAddress().getPort();
    }

    void register(ApiClient api) throws IOException, InterruptedException {
      api.put(
          "/v1/agent/service/register",
          """
          {"ID": "webPORT", "Name": "web", "Port": PORT,
           "Check": {"HTTP": "http://127.0.0.1:PORT", "Interval": "1s", "FailuresBeforeCritical": 1}}
          """
              .replace("PORT", String.valueOf(port())));
    }

    /** Makes the check fail, and returns the time of the first failing response. */
    long fail() {
      works = false;
      return failure.join();
    }

    @Override
    public void close() {
      server.stop(0);
    }
  }
}
