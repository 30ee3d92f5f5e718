package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.FutureTask;
import java.util.stream.Collectors;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests that each entry point of a write reports success only if some node has stored it.
 *
 * <p>A command waits for a silent node until Serf's queries time out, so the silent nodes form a
 * cluster of their own. {@code UnstoredWritesTest} checks the other forms of the commands, with
 * silent nodes whose queries end at once.
 */
@Timeout(600)
class StoredWritesIT {
  private static final String TOKEN = "0123456789abcdef0123456789abcdef";
  private static final int API = FreePort.find();

  @RegisterExtension static final SerfCluster serf = SerfCluster.create();
  @RegisterExtension static final Programs programs = new Programs();
  @TempDir static Path temp;

  /** The name of each product says what its only node does. */
  @BeforeAll
  static void startCluster() throws IOException {
    Path source = Files.createDirectories(temp.resolve("source/shopp"));
    Files.writeString(source.resolve("db.json"), "{}");
    Files.writeString(temp.resolve("value.json"), "{\"a\": 1}");
    Files.writeString(temp.resolve("token"), TOKEN);
    // The queries of this profile wait long enough for a busy machine.
    List<SerfNode> nodes =
        serf.startJoined(
            List.of(
                node("a", "shop").withProfile("wan"),
                node("b", "rejecting:unwritable").withProfile("wan")));
    List<SerfNode> silent =
        serf.startJoined(
            List.of(
                node("c", "stopped").withTag("config_peer", "7947"),
                node("d", "mute").withEventHandler("user:config_updated=" + event("d", "mute"))));
    Files.writeString(temp.resolve("rpc"), silent.get(1).rpcAddr());
    for (SerfNode node : silent) {
      Path unused = configure(node, "");
    }
    Files.createDirectories(temp.resolve("b"));
    Files.writeString(temp.resolve("b/unwritable"), "a file instead of the directory");
    start(
        nodes.get(0),
        "api.listen: 127.0.0.1:%d\napi.kv: on\napi.token_file: %s\nwatch.dir: %s"
            .formatted(API, temp.resolve("token"), source.getParent()));
    start(
        nodes.get(1),
        "products: rejecting:unwritable:untagged\nconfig.rules: [{match: 'rejecting/*', check: [/bin/false]}]");
    run("config publish PRODUCT db FILE", "shop").assertDone();
  }

  private static SerfOptions node(String name, String products) {
    return SerfOptions.named(name).withTag("products", products);
  }

  private static String event(String node, String product) {
    return Programs.command("event", "--products=" + product, "--conf-dir=" + temp.resolve(node))
        .stream()
        .collect(
            Collectors.joining("' '", "'", "' --rpc-addr=$(cat '" + temp.resolve("rpc") + "')"));
  }

  private static Path configure(SerfNode node, String settings) throws IOException {
    return Files.writeString(
        temp.resolve(node.name() + ".yml"),
        "rpc.addr: %s\nconf_dir: %s\n%s\n"
            .formatted(node.rpcAddr(), temp.resolve(node.name()), settings));
  }

  private static void start(SerfNode node, String settings) throws IOException {
    Path file = configure(node, settings);
    programs.start("agent", "--log-level=debug", "--config=" + file).awaitEvents(node);
  }

  private static Run run(String command, String product) throws IOException {
    return run("a", command, product);
  }

  private static Run run(String node, String command, String product) throws IOException {
    Path export =
        Files.writeString(
            temp.resolve("export.json"),
            "[{\"product\":\"%s\",\"key\":\"imported\",\"version\":3,\"content\":{}}]"
                .formatted(product));
    String[] args =
        (command + " --config=" + temp.resolve(node + ".yml"))
            .replace("PRODUCT", product)
            .replace("FILE", temp.resolve("value.json").toString())
            .replace("EXPORT", export.toString())
            .split(" ", -1);
    if (!command.equals("etcd") && !command.contains("edit") && !command.contains("--rolling")) {
      return Run.of(args);
    }
    Map<String, String> variables =
        Map.of(
            "VISUAL",
            "cp " + temp.resolve("value.json"),
            "TMPDIR",
            temp.toString(),
            "ETCD_WATCH_ACTION",
            "set",
            "ETCD_WATCH_KEY",
            "/" + product + "/etcd",
            "ETCD_WATCH_MODIFIED_INDEX",
            "5",
            "ETCD_WATCH_VALUE",
            "{}");
    PackagedProgram program = programs.run(child -> child.environment().putAll(variables), args);
    return new Run(program.status(), program.out(), program.err());
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          a | config publish PRODUCT db FILE             | shpo       | did you mean shop
          a | config publish PRODUCT db FILE --rolling   | shpo       | did you mean shop
          a | config set PRODUCT db a=1                  | shpo       | did you mean shop
          a | config edit PRODUCT db                     | shpo       | did you mean shop
          a | config delete PRODUCT db                   | shpo       | did you mean shop
          a | config rollback PRODUCT db                 | shpo       | did you mean shop
          a | config import EXPORT                       | shpo       | did you mean shop
          a | etcd                                       | shpo       | did you mean shop
          d | config publish PRODUCT db FILE --version=7 | stopped    | start serf-handler on c
          a | config publish PRODUCT db FILE             | rejecting  | no node has stored it; b:
          a | config import EXPORT --wait                | rejecting  | was not imported
          a | etcd                                       | rejecting  | no node has stored it; b:
          a | config publish PRODUCT db FILE --version=7 | unwritable | no node has stored it; b:
          """)
  void aWriteThatNoNodeStoresFails(String node, String command, String product, String reason)
      throws IOException {
    Run run = run(node, command, product);
    assertThat(run.err()).as(run.toString()).contains(reason);
    assertThat(run.out()).doesNotContain("publish", "deleted", "propagated");
    // Another exit status would stop etcdctl.
    assertThat(run.status()).isEqualTo(command.equals("etcd") ? 0 : 1);
  }

  @ParameterizedTest
  @ValueSource(strings = {"shop", "untagged"})
  void aReportedWriteIsStoredAlready(String product) throws IOException {
    Path folder = temp.resolve(product.equals("shop") ? "a" : "b").resolve(product);
    assertThat(run("config publish PRODUCT one FILE --json", product).assertDone().out())
        .contains("\"stored\": true");
    run("config delete PRODUCT one", product).assertDone();
    run("config publish PRODUCT one FILE --wait", product).assertDone();
    assertThat(folder.resolve("one.json")).content().contains("\"_version\": 3");
    assertThat(run("etcd", product).out()).isEqualTo("propagated\n");
    assertThat(folder.resolve("etcd.json")).exists();
  }

  @Test
  void aNodeThatCannotRespondStillGetsItsValue() throws IOException {
    Run run = run("c", "config publish PRODUCT db FILE --version=7", "mute");
    assertThat(run.status()).as(run.toString()).isZero();
    assertThat(run.out()).startsWith("sent mute/db version 7");
    assertThat(run.err()).contains("no response from d");
    Waiting.until("the value", () -> assertThat(temp.resolve("d/mute/db.json")).exists());
  }

  @Test
  void theKeyValueApiRefusesAProductThatItsNodeDoesNotStore() throws Exception {
    HttpRequest put =
        HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + API + "/v1/kv/rejecting/db"))
            .header("X-Consul-Token", TOKEN)
            .PUT(HttpRequest.BodyPublishers.ofString("{}"))
            .build();
    assertThat(
            HttpClient.newHttpClient().send(put, HttpResponse.BodyHandlers.ofString()).statusCode())
        .isEqualTo(400);
  }

  @Test
  void aWatcherStoresAMistypedProductItselfAndReportsIt() {
    Waiting.until(
        "the problem",
        () ->
            assertThat(run("status --json", "").out())
                .contains("product_without_nodes", "did you mean shop?"));
    assertThat(temp.resolve("a/shopp/db.json")).exists();
  }

  @Test
  void concurrentCommandsOnOneNodeEachGetAVersion() throws Exception {
    List<FutureTask<Run>> commands = new ArrayList<>();
    for (int i = 0; i < 6; i++) {
      Path file = Files.writeString(temp.resolve("race" + i + ".json"), "{\"a\": " + i + "}");
      commands.add(
          new FutureTask<>(() ->
              Run.of(
                  "config",
                  "publish",
                  "shop",
                  "race",
                  file.toString(),
                  "--json",
                  "--config=" + temp.resolve("a.yml"))));
    }
    commands.forEach(command -> new Thread(command).start());
    List<Long> versions = new ArrayList<>();
    for (FutureTask<Run> command : commands) {
      command.get().assertDone();
      versions.add(JsonValue.parse(command.get().out()).required("version").asLong());
    }
    assertThat(versions).containsExactlyInAnyOrder(1L, 2L, 3L, 4L, 5L, 6L);
  }
}
