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
import java.net.DatagramPacket;
import java.net.DatagramSocket;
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
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.xbill.DNS.DClass;
import org.xbill.DNS.Header;
import org.xbill.DNS.Message;
import org.xbill.DNS.Name;
import org.xbill.DNS.Record;
import org.xbill.DNS.Section;
import org.xbill.DNS.Type;

/**
 * Measures how a change propagates through real nodes, each with a Serf agent and {@code
 * serf-handler agent}: from a check, a registration or a drain on the first node to HAProxy, files,
 * the HTTP API and DNS on the last. One row per stage shows where the time is spent. Confined to
 * one thread.
 */
final class ChangeTimes {
  private static final long TIMEOUT_NANOS = 60_000_000_000L;

  /** The pause between two changes, so that a file update is not delayed by the previous one. */
  private static final Duration PAUSE = Duration.ofSeconds(2);

  private static final String HAPROXY = "the last node's HAProxy";
  private static final String DNS = "the last node's DNS";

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
          - format: nginx
            path: FOLDER/upstreams.conf
            reload: ["true"]
      """;

  private final Path folder;
  private final Report report;
  private final int nodes;
  private final int rounds;
  private final Random random = new Random(1);
  private final List<MeasuredProcess> programs = new ArrayList<>();
  private final List<Application> applications = new ArrayList<>();

  /** A blocking request to the last node that waits for the next change. */
  private CompletableFuture<?> query = new CompletableFuture<>();

  /** An observation point: reads a value that a change replaces. */
  private interface Observer {
    Object read() throws IOException, InterruptedException;
  }

  /** Creates a benchmark that writes its files below {@code folder}. */
  ChangeTimes(Path folder, Report report, int nodes) {
    this.folder = folder.resolve(String.valueOf(nodes)).toAbsolutePath();
    this.report = report;
    this.nodes = nodes;
    this.rounds = report.rounds(5, 15);
  }

  void run() throws IOException, InterruptedException {
    Files.createDirectories(folder);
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
    InetSocketAddress lastApi = address();
    InetSocketAddress dns = address();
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
    start(
        last,
        "--config=" + settings,
        "--api-listen=127.0.0.1:" + lastApi.getPort(),
        "--dns-listen=127.0.0.1:" + dns.getPort());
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
      Map<String, Observer> observers = new LinkedHashMap<>();
      observers.put(
          "the last node's services.json",
          () -> Files.readString(conf(last).resolve("services.json")));
      Map<String, Observer> balancers = new LinkedHashMap<>(observers);
      balancers.put(HAPROXY, this::servers);
      balancers.put("the last node's haproxy.cfg", () -> Files.readString(config));
      balancers.put(
          "the last node's file with a reload",
          () -> Files.readString(folder.resolve("upstreams.conf")));
      failures(balancers);
      drains(balancers, first);
      registrations(observers, first, new ApiClient(lastApi), dns);
    }
  }

  private void failures(Map<String, Observer> observers) throws IOException, InterruptedException {
    Times times = new Times("a check fails", observers);
    for (Application each : applications.subList(1, applications.size())) {
      times.before();
      times.after(each.fail());
    }
    times.report();
  }

  private void drains(Map<String, Observer> observers, ApiClient first)
      throws IOException, InterruptedException {
    Times times = new Times("drain", observers);
    String drained = "/v1/agent/service/maintenance/web" + applications.get(0).port();
    for (int i = 0; i < rounds; i++) {
      times.before();
      long begin = System.nanoTime();
      first.put(drained + "?enable=true", "");
      times.after(begin);
      first.put(drained + "?enable=false", "");
      times.awaitReturn(HAPROXY);
    }
    times.report();
  }

  private void registrations(
      Map<String, Observer> common, ApiClient first, ApiClient last, InetSocketAddress dns)
      throws IOException, InterruptedException {
    Map<String, Observer> observers = new LinkedHashMap<>(common);
    observers.put("a query that waits at the last node", () -> query.isDone());
    observers.put(DNS, () -> hasAddress(dns));
    Times times = new Times("registration", observers);
    for (int i = 0; i < rounds; i++) {
      query = last.startWaiting("new", last.index("new"));
      last.awaitWaiting(1);
      times.before();
      long begin = System.nanoTime();
      first.put("/v1/agent/service/register", "{\"Name\": \"new\", \"Port\": 9}");
      times.after(begin);
      first.put("/v1/agent/service/deregister/new", "");
      times.awaitReturn(DNS);
    }
    times.report();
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
  private Object servers() throws IOException {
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

  private static boolean hasAddress(InetSocketAddress dns) throws IOException {
    byte[] query =
        Message.newQuery(Record.newRecord(Name.fromString("new.service.serf."), Type.A, DClass.IN))
            .toWire();
    try (DatagramSocket socket = new DatagramSocket()) {
      socket.connect(dns);
      socket.setSoTimeout(10_000);
      socket.send(new DatagramPacket(query, query.length));
      DatagramPacket answer = new DatagramPacket(new byte[512], 512);
      socket.receive(answer);
      return new Header(answer.getData()).getCount(Section.ANSWER) > 0;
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

  /** Records, over several rounds, how long a change takes to appear at each observation point. */
  private final class Times {
    private final String change;
    private final Map<String, Observer> observers;
    private final Map<String, List<Double>> millis = new LinkedHashMap<>();
    private final Map<String, Object> old = new HashMap<>();

    Times(String change, Map<String, Observer> observers) {
      this.change = change;
      this.observers = observers;
    }

    void before() throws IOException, InterruptedException {
      // The delay is random because some components poll at intervals.
      EtcdCluster.pause(PAUSE.plusMillis(random.nextInt(250)));
      for (Map.Entry<String, Observer> each : observers.entrySet()) {
        old.put(each.getKey(), each.getValue().read());
      }
    }

    /** Waits until all observation points show the change that started at {@code begin}. */
    void after(long begin) throws IOException, InterruptedException {
      Map<String, Observer> left = new LinkedHashMap<>(observers);
      while (!left.isEmpty()) {
        for (Map.Entry<String, Observer> each : List.copyOf(left.entrySet())) {
          String name = each.getKey();
          if (!each.getValue().read().equals(old.get(name))) {
            left.remove(name);
            millis
                .computeIfAbsent(name, unused -> new ArrayList<>())
                .add((System.nanoTime() - begin) / 1e6);
          }
        }
        if (System.nanoTime() - begin > TIMEOUT_NANOS) {
          throw new IOException(change + " is not visible: " + left.keySet());
        }
        LockSupport.parkNanos(500_000);
      }
    }

    /** Waits until an observation point shows its value from before the change again. */
    void awaitReturn(String name) throws IOException, InterruptedException {
      Observer observer = Objects.requireNonNull(observers.get(name));
      long begin = System.nanoTime();
      while (!observer.read().equals(old.get(name))) {
        if (System.nanoTime() - begin > TIMEOUT_NANOS) {
          throw new IOException(
              "the end of %s is not visible: %s is %s and was %s"
                  .formatted(change, name, observer.read(), old.get(name)));
        }
        LockSupport.parkNanos(5_000_000);
      }
    }

    void report() {
      millis.forEach(
          (name, values) ->
              report.add(
                  "%s -> %s, %d nodes".formatted(change, name, nodes), "ms", Figures.of(values)));
    }
  }
}
