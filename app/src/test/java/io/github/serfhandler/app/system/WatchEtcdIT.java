package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.testkit.EtcdNode;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import java.io.IOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests nodes that sync from a real etcd. */
@Timeout(600)
class WatchEtcdIT {
  @RegisterExtension final SerfCluster serf = SerfCluster.create();

  @RegisterExtension final Programs programs = new Programs();

  @TempDir Path temp;

  private EtcdNode etcd;

  @BeforeEach
  void start() throws IOException {
    etcd = EtcdNode.start(Files.createDirectory(temp.resolve("etcd")));
  }

  @AfterEach
  void stop() {
    etcd.close();
  }

  private static List<String> leftOut(PackagedProgram agent) {
    return agent.logged("WARN").stream().filter(line -> line.contains("is skipped")).toList();
  }

  @Test
  void syncsFromEtcdAndADirectoryWithoutInvalidValues() throws IOException {
    Path tree = temp.resolve("tree");
    Path unused =
        Files.writeString(
            Files.createDirectories(tree.resolve("p")).resolve("limits.yml"), "rate: 5\n");
    ConfigCluster agents =
        new ConfigCluster(
            serf, programs, temp, "--endpoints=" + etcd.endpoint(), "--watch-dir=" + tree);
    SerfNode node = agents.start("a").get(0);
    PackagedProgram agent = agents.program(node).awaitErr("watching; ");
    String secret = "s3cret";
    etcd.put("/p/text", secret);
    etcd.put("/p/list", "[\"" + secret + "\"]");
    etcd.put("/p/big", "{\"a\":\"" + secret.repeat(1000) + "\"}");
    etcd.put("/p/twice", "{\"" + secret + "\":1,\"" + secret + "\":2}");
    etcd.put("/p/deep", "[".repeat(500) + secret);
    etcd.put("/p/version", "{\"_version\":\"" + secret + "\"}");
    etcd.put("/p", secret);
    etcd.put("/p/a/b/c", "{}");
    etcd.put("/p/../../etc/passwd", "{}");
    etcd.put("/p/.hidden", "{}");
    etcd.put("/p/$(touch x)", "{}");
    etcd.put("/p/line\nend", "{}");
    etcd.put("not below the prefix", "{}");
    etcd.put("/p/quotes", "{\"a\":\"\\\"'`$(touch x)\\n\\u0000\"}");
    etcd.put("/p/last", "{\"a\":\"\u00e4\ud83d\ude00\"}");
    Waiting.until(
        "the files",
        () -> assertThat(agents.files(node)).containsOnlyKeys("last", "limits", "quotes"));
    assertThat(agents.files(node).get("last")).contains("\u00e4\ud83d\ude00");
    assertThat(agents.files(node).get("limits")).contains("\"rate\": 5");
    Waiting.until("the warnings", () -> assertThat(leftOut(agent)).hasSize(12));
    List<String> left = leftOut(agent);
    for (String name :
        List.of("text", "list", "big", "twice", "deep", "version", "a/b/c", ".hidden", "$(touch")) {
      assertThat(left)
          .as(name)
          .filteredOn(line -> line.contains("/" + name) || line.contains(" p/" + name))
          .hasSize(1);
    }
    assertThat(agent.err()).doesNotContain(secret).doesNotContain("\tat ");
    Waiting.until(
        "the count",
        () ->
            assertThat(agents.conf(node).text(".serf-handler/watch.json"))
                .contains("\"skipped\": 12"));
  }

  @Test
  void signsUpdatesForNodesWithTrustedKeys() throws IOException {
    SigningKey.Pair pair = SigningKey.generate("ops");
    Path key = Files.writeString(temp.resolve("ops.key"), pair.text());
    String trusted = "--trusted=" + pair.publicKey().text();
    StoreCluster strict = new StoreCluster(serf, programs, temp, trusted);
    strict.start("a");
    SerfNode coordinator = strict.coordinator("w");
    etcd.put("/p/db", "{\"n\":1}");
    String endpoints = "--endpoints=" + etcd.endpoint();
    PackagedProgram unsigned = strict.watch(coordinator, "etcd", endpoints, trusted);
    unsigned.awaitErr("p/db is skipped: rejected on this node");
    unsigned.signal("TERM");
    assertThat(unsigned.status()).isZero();
    PackagedProgram signed =
        strict.watch(
            coordinator, "etcd", endpoints, trusted, "--signing-key=" + key, "--config-fleet=test");
    strict.awaitContents(Map.of("db", "{\"n\":1}"));
    assertThat(signed.logged("WARN")).isEmpty();
  }

  @Test
  void publishesManyKeysWithFewEvents() throws IOException, InterruptedException {
    int keys = 400;
    Path secret = Files.writeString(temp.resolve("secret"), "a secret of this test\n");
    String[] peers = {"--peer-listen=HOST:7947", "--peer-secret-file=" + secret};
    StoreCluster many = new StoreCluster(serf, programs, temp, peers);
    List<SerfNode> nodes = many.start("a", "b");
    SerfNode coordinator = many.coordinator("w");
    Map<String, String> expected = new TreeMap<>();
    for (int i = 0; i < keys; i++) {
      expected.put("key" + i, "{\"n\":" + i + "}");
    }
    putAll(etcd, expected);
    long eventsBefore = eventTime(nodes.get(0));
    String[] args = {
      "etcd",
      "--endpoints=" + etcd.endpoint(),
      peers[0].replace("HOST", coordinator.host()),
      peers[1]
    };
    PackagedProgram watcher =
        many.watch(coordinator, args).awaitErr(keys + " keys, " + keys + " changed");
    many.awaitContents(expected);
    // The keys are spread by digests, not by one event per key.
    assertThat(eventTime(nodes.get(0)) - eventsBefore).isLessThan(200);

    // A second listing finds no change.
    watcher.signal("TERM");
    assertThat(watcher.status()).isZero();
    PackagedProgram unused = many.watch(coordinator, args).awaitErr(keys + " keys, 0 changed");
  }

  /** Puts values like {@code etcdctl put}, in transactions of 100. */
  static void putAll(EtcdNode etcd, Map<String, String> contents)
      throws IOException, InterruptedException {
    HttpClient http = HttpClient.newHttpClient();
    List<String> puts = new ArrayList<>();
    for (Map.Entry<String, String> entry : contents.entrySet()) {
      puts.add(
          "{\"request_put\":{\"key\":\""
              + base64("/p/" + entry.getKey())
              + "\",\"value\":\""
              + base64(entry.getValue())
              + "\"}}");
      if (puts.size() == 100) {
        send(etcd, http, puts);
      }
    }
    send(etcd, http, puts);
  }

  private static void send(EtcdNode etcd, HttpClient http, List<String> puts)
      throws IOException, InterruptedException {
    String body = "{\"success\":[" + String.join(",", puts) + "]}";
    HttpRequest request =
        HttpRequest.newBuilder(etcd.endpoint().resolve("/v3/kv/txn"))
            .POST(HttpRequest.BodyPublishers.ofString(body))
            .build();
    assertThat(http.send(request, HttpResponse.BodyHandlers.ofString()).statusCode())
        .isEqualTo(200);
    puts.clear();
  }

  private static String base64(String text) {
    return Base64.getEncoder().encodeToString(text.getBytes(StandardCharsets.UTF_8));
  }

  /** Returns the number of user events in the cluster, as known to this agent. */
  private static long eventTime(SerfNode node) {
    SerfClientOptions options = SerfClientOptions.builder().address(node.rpc()).build();
    try (SerfClient client = SerfClient.open(options)) {
      return client.stats().eventTime();
    }
  }
}
