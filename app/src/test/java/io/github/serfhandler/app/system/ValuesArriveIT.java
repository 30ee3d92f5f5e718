package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.json.JsonNumber;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.testkit.EtcdNode;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.TestSeed;
import java.io.IOException;
import java.math.BigInteger;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Publishes random values through every transport and checks that they arrive unchanged, including
 * the digits of numbers.
 */
@Timeout(600)
class ValuesArriveIT {
  private static final String[] NUMBERS = {
    "0.10", "-0", "1E+40", "1e-7", "1.0", "9007199254740993", "12345678901234567890.50"
  };

  private static final String[] TEXTS = {
    "01067",
    "6e12345",
    "+49",
    "no",
    "~",
    "null",
    "#fff",
    "a: b",
    "- a",
    "' \"",
    "\\",
    "\r\n\t",
    "\u00e4\u20ac\ud83d\ude00",
    "\u2028",
    "\u0000",
    " ",
    "",
    "*",
    "|",
    "2026-12-24",
    "1_000",
    "0x1f"
  };

  private static final String PEERS = "--peer-listen=HOST:7947";

  @RegisterExtension final SerfCluster serf = SerfCluster.create();
  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path temp;

  private final long seed = TestSeed.get();
  private final Random random = new Random(seed);
  private final Map<String, String> expected = new TreeMap<>();
  private String secretOption = "";

  /** Creates and records a random value of about {@code bytes} bytes for a key. */
  private String value(String key, int bytes) {
    Map<String, JsonValue> members = new LinkedHashMap<>();
    String value = "{}";
    for (int i = 0; value.length() < bytes; i++) {
      String name = TEXTS[random.nextInt(TEXTS.length)] + i;
      members.put(name, random.nextBoolean() ? number() : text());
      value = JsonObject.ofWritten(members).compact();
    }
    expected.put(key, value);
    return value;
  }

  private JsonValue number() {
    return JsonNumber.of(
        random.nextBoolean()
            ? NUMBERS[random.nextInt(NUMBERS.length)]
            : new BigInteger(100, random).toString());
  }

  private JsonValue text() {
    return JsonValue.of(TEXTS[random.nextInt(TEXTS.length)]);
  }

  /** Converts a JSON object to YAML with one field per line. */
  private static String yaml(String json) {
    StringBuilder lines = new StringBuilder();
    ((JsonObject) JsonValue.parse(json))
        .written()
        .forEach((name, value) ->
            lines
                .append(JsonValue.of(name).compact())
                .append(": ")
                .append(value.compact())
                .append('\n'));
    return lines.toString();
  }

  private void publish(SerfNode by, String key, int bytes, String way) throws IOException {
    Path file = Files.writeString(temp.resolve(key), value(key, bytes));
    Run command =
        Run.of(
            "config",
            "publish",
            "p",
            key,
            file.toString(),
            "--rpc-addr=" + by.rpcAddr(),
            "--conf-dir=" + temp.resolve(by.name()));
    assertThat(command.status()).as(command.toString()).isZero();
    assertThat(command.out()).contains(way);
  }

  private void watch(StoreCluster cluster, SerfNode by, String... args) {
    PackagedProgram unused =
        cluster.watch(by, args[0], args[1], PEERS.replace("HOST", by.host()), secretOption);
  }

  @Test
  void valuesArriveAsTheyWereWritten() throws IOException {
    Path secret = Files.writeString(temp.resolve("secret"), "a secret of this test\n");
    secretOption = "--peer-secret-file=" + secret;
    StoreCluster cluster =
        new StoreCluster(serf, programs, temp, PEERS, secretOption).withLanProfile();
    SerfNode node = cluster.start("a", "b").get(0);
    Path tree = Files.createDirectories(temp.resolve("tree/p"));
    Files.writeString(tree.resolve("json.json"), value("json", 2000));
    Files.writeString(tree.resolve("yaml.yml"), yaml(value("yaml", 2000)));
    // The command cannot publish a large value until the node announces its peer port.
    Waiting.until("the tag", () -> assertThat(node.cli(List.of("info"))).contains("config_peer"));
    try (EtcdNode etcd = EtcdNode.start(Files.createDirectory(temp.resolve("etcd")))) {
      etcd.put("/p/etcd", value("etcd", 1000));
      watch(cluster, cluster.coordinator("w1"), "etcd", "--endpoints=" + etcd.endpoint());
      watch(cluster, cluster.coordinator("w2"), "dir", temp.resolve("tree").toString());
      publish(node, "event", 200, "event");
      publish(node, "query", 600, "query");
      publish(node, "peer", 20_000, "peer");
      cluster.awaitContents(expected);
    } catch (AssertionError e) {
      throw new AssertionError("random seed " + seed, e);
    }
  }
}
