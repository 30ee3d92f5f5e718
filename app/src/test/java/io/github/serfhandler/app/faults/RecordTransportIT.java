package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.system.ConfDir;
import io.github.serfhandler.json.JsonObject;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Disrupts the direct messages while Serf itself keeps working. The first node has more services
 * than its tags can hold, so the other nodes need its service record.
 */
@Tag("long")
class RecordTransportIT {
  private static final String OLD_KEY = "HvY8ubRZMgafUOWvrOadwOckVa1wN3QWAo46FVKbVN8=";
  private static final String NEW_KEY = "5K9OtfP7efFrNKe5WCQvXvnaXJ5cWP0SvXiwe0kkjM4=";
  private static final int SERVICES = 40;

  @RegisterExtension final Programs programs = new Programs();

  @TempDir Path temp;

  private record Node(Namespaces host, Path folder) {
    ConfDir conf() {
      return new ConfDir(folder.resolve("conf"));
    }

    String configOption() {
      return "--config=" + folder.resolve("settings.yml");
    }
  }

  private final List<Node> nodes = new ArrayList<>();
  private final List<String> services = new ArrayList<>();
  private HostNetwork network;
  private long slowestMillis;

  @BeforeEach
  void createNetwork() {
    network = new HostNetwork("lan");
    IntStream.range(0, SERVICES).forEach(i -> services.add("app-" + i + "-backend"));
  }

  @AfterEach
  void closeNetwork() {
    if (network != null) {
      network.close();
    }
  }

  /** Adds a host, runs shell lines there, and starts Serf and serf-handler. */
  private Node start(String key, String fault) throws IOException {
    int number = nodes.size() + 1;
    Node node = new Node(network.add("lan"), Files.createDirectory(temp.resolve("n" + number)));
    nodes.add(node);
    Namespaces host = node.host().where(fault, "cannot cause this network fault here");
    JsonObject serf =
        JsonObject.builder()
            .put("node_name", "n" + number)
            .put("bind", "10.99.0." + number + ":7946")
            .put("encrypt_key", key)
            .put("tags", JsonObject.builder().put("products", "shop").build())
            .build();
    Path file = Files.writeString(node.folder().resolve("serf.json"), serf.compact());
    host.start(node.folder().resolve("serf.log"), List.of("serf", "agent", "-config-file=" + file));
    host.runUntilDone("serf join 10.99.0.1");
    String own =
        IntStream.range(0, number == 1 ? SERVICES : 0)
            .mapToObj(i -> "shop/" + services.get(i) + ":" + (20_000 + i))
            .collect(Collectors.joining(", "));
    Files.writeString(
        node.folder().resolve("settings.yml"),
        "conf_dir: %s\napi.listen: 127.0.0.1:8500\nservices: [%s]\n"
            .formatted(node.conf().folder(), own));
    var unused = programs.start(host.inside(), "agent", node.configOption());
    awaitAllServices(node);
    return node;
  }

  private void awaitAllServices(Node node) {
    Waiting.until(
        "all services in " + node.folder(),
        () -> assertThat(node.conf().text("services.json")).contains(services));
  }

  /** Registers a service with random metadata on the first node, and waits for it everywhere. */
  private void register(Random random, int metadataBytes) {
    JsonObject.Builder metadata = JsonObject.builder();
    for (int left = metadataBytes; left > 0; left -= 300) {
      byte[] bytes = new byte[Math.min(left, 300)];
      random.nextBytes(bytes);
      metadata.put("m" + left, Base64.getEncoder().encodeToString(bytes));
    }
    String name = "new-" + services.size() + "-backend";
    JsonObject service =
        JsonObject.builder()
            .put("Name", name)
            .put("Port", 20_000 + services.size())
            .put("Meta", metadata.build())
            .build();
    services.add(name);
    nodes
        .get(0)
        .host()
        .runUntilDone(
            "curl -fsS --noproxy '*' -X PUT -d \"$1\" http://127.0.0.1:8500/v1/agent/service/register",
            service.compact());
    long begin = System.nanoTime();
    nodes.forEach(this::awaitAllServices);
    slowestMillis = Math.max(slowestMillis, (System.nanoTime() - begin) / 1_000_000);
  }

  private void report(Trial trial) {
    assertThat(nodes.get(0).host().run("serf members -name=n1").split("-backend", -1))
        .as("services in the tags")
        .hasSizeLessThan(SERVICES);
    trial.report(
        "all %d services on %d nodes; the slowest of %d registrations took %d ms",
        services.size(), nodes.size(), services.size() - SERVICES, slowestMillis);
  }

  @Fault("a firewall allows only TCP to Serf's port")
  void recordsArriveWithoutUdp(Trial trial) throws IOException {
    String firewall = "ip rule add ipproto udp dport 7946 blackhole";
    start(OLD_KEY, firewall);
    Node reader = start(OLD_KEY, firewall);
    for (int i = 0; i < 5; i++) {
      register(trial.random(), 10);
    }
    Waiting.until(
        "the note about TCP",
        () ->
            assertThat(programs.run(reader.host().inside(), "status", reader.configOption()).out())
                .contains("requests over UDP to n1 get no response"));
    report(trial);
  }

  @Fault("the MTU is 1000 bytes, and fragments are dropped")
  void recordsArriveOverASmallMtu(Trial trial) throws IOException {
    String smallMtu =
        """
        ip link set eth0 mtu 1000
        echo 0 >/proc/sys/net/ipv4/ipfrag_low_thresh
        echo 0 >/proc/sys/net/ipv4/ipfrag_high_thresh
        """;
    start(OLD_KEY, smallMtu);
    Node reader = start(OLD_KEY, smallMtu);
    // First the whole service record, and later the change alone, fits into one packet but exceeds
    // the path MTU.
    for (int bytes : List.of(450, 900, 10, 2000)) {
      register(trial.random(), bytes);
    }
    assertThat(reader.host().run("nstat -az IpReasmFails")).containsPattern("IpReasmFails +[1-9]");
    report(trial);
  }

  @Fault("Serf's key is rotated, and a machine joins with only the new key")
  void recordsArriveDuringAKeyRotation(Trial trial) throws IOException {
    Node first = start(OLD_KEY, "true");
    start(OLD_KEY, "true");
    for (String step : List.of("-install=" + NEW_KEY, "-use=" + NEW_KEY)) {
      first.host().runUntilDone("serf keys \"$1\"", step);
      register(trial.random(), 10);
    }
    start(NEW_KEY, "true");
    register(trial.random(), 10);
    first.host().runUntilDone("serf keys -remove=\"$1\"", OLD_KEY);
    register(trial.random(), 10);
    register(trial.random(), 2000);
    for (Node node : nodes) {
      assertThat(node.folder().resolve("serf.log"))
          .content()
          .doesNotContain("Decrypt packet failed");
      assertHasNoKey(node.conf().folder().toFile());
    }
    report(trial);
  }

  /** {@link Files#walk} would fail if the daemon renames a temporary file meanwhile. */
  private static void assertHasNoKey(File directory) {
    for (File file : directory.listFiles()) {
      if (file.isDirectory()) {
        assertHasNoKey(file);
      } else if (file.getName().endsWith(".json")) {
        assertThat(file).content(StandardCharsets.ISO_8859_1).doesNotContain(OLD_KEY, NEW_KEY);
      }
    }
  }
}
