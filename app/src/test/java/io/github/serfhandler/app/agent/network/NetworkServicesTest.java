package io.github.serfhandler.app.agent.network;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.app.settings.ConfigStoreSettings;
import io.github.serfhandler.app.settings.LocalConfiguration;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.cluster.status.ClusterMonitor;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateResult;
import io.github.serfhandler.gossip.GossipBudget;
import io.github.serfhandler.history.History;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.network.metrics.Metrics;
import io.github.serfhandler.problem.ProblemList;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.registry.LocalServices;
import io.github.serfhandler.testkit.FreePort;
import java.io.File;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Clock;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class NetworkServicesTest {
  private static final ClusterMonitor CLUSTER =
      new ClusterMonitor(
          Scheduler.SYSTEM,
          () -> SerfClient.open(SerfClientOptions.defaults()),
          new GossipBudget(() -> new AgentStats(Map.of()), System::nanoTime, new Random(1)),
          new ProblemList(Clock.systemUTC()),
          "",
          System.getLogger(ClusterMonitor.class.getName()));

  private static Settings listen(int port, String products) {
    return listen(port, Map.of("--products", products));
  }

  private static Settings listen(int port, Map<String, String> more) {
    Map<String, String> flags = new HashMap<>();
    flags.put("--api-listen", "127.0.0.1:" + port);
    // Not a temporary directory, which could be deleted while a thread writes.
    flags.put("--conf-dir", "target/network-services");
    flags.putAll(more);
    return SettingsLoader.load(Map.of(), flags);
  }

  private static NetworkServices services() {
    return new NetworkServices(
        Scheduler.SYSTEM,
        new Metrics(Clock.systemUTC(), System::nanoTime),
        new LocalServices(Scheduler.SYSTEM),
        new LocalConfiguration(Scheduler.SYSTEM),
        new ProblemList(Clock.systemUTC()),
        CLUSTER,
        new History(Scheduler.SYSTEM));
  }

  @Test
  @Tag("slow")
  void opensABusyPortLaterAndKeepsItOnAReload() throws Exception {
    try (NetworkServices services = services()) {
      int port = FreePort.find();
      try (ServerSocket other = new ServerSocket(port, 9, InetAddress.getLoopbackAddress())) {
        services.apply(listen(other.getLocalPort(), "shop"));
        await().until(() -> !services.problems().isEmpty());
        assertThat(services.problems())
            .singleElement()
            .asString()
            .startsWith("serf-handler cannot listen at 127.0.0.1:" + port + ": Address already in")
            .endsWith("; stop the program that uses it, or change api.listen");
      }
      await().until(() -> isOpen(port));
      await().until(() -> services.problems().isEmpty());
      try (Socket before = new Socket("127.0.0.1", port)) {
        services.apply(listen(port, "blog"));
        before
            .getOutputStream()
            .write("GET /health/live HTTP/1.1\r\nHost: a\r\n\r\n".getBytes(US_ASCII));
        assertThat(new String(before.getInputStream().readNBytes(12), US_ASCII))
            .isEqualTo("HTTP/1.1 200");
      }
      services.apply(Settings.defaults());
      await().until(() -> !isOpen(port));
    }
  }

  @Test
  void opensOnePortWhileTheHostOfAnotherIsUnknown() throws Exception {
    try (NetworkServices services = services()) {
      int port = FreePort.find();
      services.apply(
          SettingsLoader.load(
              Map.of(),
              Map.of(
                  "--conf-dir",
                  "target/network-services",
                  "--api-listen",
                  "unknown.invalid:" + port,
                  "--api-token",
                  "0123456789abcdef",
                  "--dns-listen",
                  "127.0.0.1:" + port)));
      await().until(() -> isOpen(port));
    }
  }

  @Test
  @Tag("slow")
  void takesSnapshotsWhileSettingsOpenAndCloseThePort() throws Exception {
    try (NetworkServices services = services()) {
      int port = FreePort.find();
      AtomicBoolean done = new AtomicBoolean();
      Future<Integer> follower =
          CompletableFuture.supplyAsync(() -> {
            int count = 0;
            while (!done.get()) {
              services.read(Snapshot.of(View.EMPTY));
              count++;
            }
            return count;
          });
      for (int i = 0; i < 5; i++) {
        services.apply(listen(port, "shop"));
        await().until(() -> isOpen(port));
        services.apply(Settings.defaults());
        await().until(() -> !isOpen(port));
      }
      done.set(true);
      assertThat(follower.get()).isPositive();
    }
  }

  @Test
  void leavesNothingOpenWhenPortsAreTaken() throws Exception {
    try (ServerSocket other = new ServerSocket(0, 9, InetAddress.getLoopbackAddress())) {
      int port = other.getLocalPort();
      failToOpen(port); // Loads classes.
      List<Thread> threads = threadsInUse();
      int files = openFiles();
      for (int i = 0; i < 3; i++) {
        failToOpen(port);
      }
      await()
          .pollInSameThread()
          .untilAsserted(() -> {
            assertThat(threads).containsAll(threadsInUse());
            assertThat(openFiles()).isLessThanOrEqualTo(files);
          });
    }
  }

  private static void failToOpen(int port) {
    try (NetworkServices services = services()) {
      services.apply(listen(port, Map.of("--dns-listen", "127.0.0.1:" + port)));
      await().pollInSameThread().until(() -> services.problems().size() == 2);
    }
  }

  /** Leaves out the idle threads of the process's pool, which keeps any two of them. */
  private static List<Thread> threadsInUse() {
    return Thread.getAllStackTraces().keySet().stream()
        .filter(thread -> !thread.getName().equals("housekeeping"))
        .toList();
  }

  private static int openFiles() {
    return Objects.requireNonNull(new File("/proc/self/fd").list()).length;
  }

  @Test
  @Tag("slow")
  void showsTheNewDirectoryAfterAReload() throws Exception {
    int port = FreePort.find();
    SortedMap<String, SortedMap<String, List<Instance>>> products = new TreeMap<>();
    products.put("shop", new TreeMap<>());
    try (NetworkServices services = services()) {
      services.read(Snapshot.of(new View(products, List.of())));
      for (String name : List.of("old", "new")) {
        Settings settings =
            listen(port, Map.of("--api-kv", "on", "--conf-dir", "target/network-services/" + name));
        JsonObject content = JsonObject.builder().put("is", name).build();
        UpdateResult unused =
            ConfigStoreSettings.open(settings, notice -> {})
                .apply(Update.of(new Key("shop", "db"), 1, content), "test");
        services.apply(settings);
        await().until(() -> get(port, "/v1/kv/shop/db?raw").contains(name));
      }
    }
  }

  private static String get(int port, String path) {
    try (Socket socket = new Socket("127.0.0.1", port)) {
      String request = "GET " + path + " HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n";
      socket.getOutputStream().write(request.getBytes(US_ASCII));
      return new String(socket.getInputStream().readAllBytes(), US_ASCII);
    } catch (IOException e) {
      return ""; // The port is not open at this moment.
    }
  }

  private static boolean isOpen(int port) {
    try (Socket socket = new Socket("127.0.0.1", port)) {
      return socket.isConnected();
    } catch (IOException e) {
      return false;
    }
  }
}
