package io.github.serfhandler.app.commands;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.cli.Cli;
import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.CommandTable;
import io.github.serfhandler.app.commands.config.FakeProductNodes;
import io.github.serfhandler.app.etcd.EtcdChange;
import io.github.serfhandler.app.etcd.EtcdWatcher;
import io.github.serfhandler.config.ClusterIdentity;
import io.github.serfhandler.config.ConfigStatus;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.source.ValueFormat;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.Request;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs the {@code etcd} command in this process with a fake Serf agent. */
class EtcdCommandTest {
  private static final String OK = "{\"user\":\"me\"}";

  @TempDir Path temp;

  /** By default, the command is run by hand. */
  private EtcdWatcher watcher = watcher("");

  private static EtcdWatcher watcher(String id) {
    long now = System.currentTimeMillis();
    return new EtcdWatcher(id, now, now);
  }

  /** The output of the command and its status. */
  private record Run(int status, String out, String err) {
    void assertPropagated() {
      assertThat(this).isEqualTo(new Run(0, "propagated\n", ""));
    }

    void assertFailed(String... texts) {
      assertThat(status).as(toString()).isEqualTo(1);
      assertThat(out).isEmpty();
      assertThat(err).contains(texts);
    }

    void assertIgnored(String... texts) {
      assertThat(status).as(toString()).isZero();
      assertThat(out).isEqualTo("ignored\n");
      assertThat(err.lines()).hasSize(1);
      assertThat(err).startsWith("serf-handler: ignored \"").contains(texts);
    }
  }

  /** Returns an environment; each character of the values is a byte. */
  private static Map<String, byte[]> variables(String... assignments) {
    Map<String, byte[]> variables = new HashMap<>();
    for (String assignment : assignments) {
      String[] parts = assignment.split("=", 2);
      variables.put("ETCD_WATCH_" + parts[0], parts[1].getBytes(ISO_8859_1));
    }
    return variables;
  }

  private static Map<String, byte[]> v2(String action, String key, String index, String value) {
    return variables("ACTION=" + action, "KEY=" + key, "MODIFIED_INDEX=" + index, "VALUE=" + value);
  }

  private static Map<String, byte[]> v3(String type, String key, String revision, String value) {
    return variables(
        "EVENT_TYPE=\"" + type + "\"",
        "KEY=\"" + key + "\"",
        "REVISION=" + revision,
        "VALUE=\"" + value.replace("\\", "\\\\").replace("\"", "\\\"") + "\"");
  }

  private Run run(Map<String, byte[]> environment, String... args) {
    return run(Duration.ofMillis(300), environment, args);
  }

  private Run run(Duration timeout, Map<String, byte[]> environment, String... args) {
    Command command = EtcdCommand.command(() -> environment, () -> watcher, timeout);
    CommandTable table =
        new CommandTable() {
          @Override
          public List<String> names() {
            return List.of("etcd");
          }

          @Override
          public Optional<Command> find(String name) {
            return Optional.of(command);
          }
        };
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    ByteArrayOutputStream err = new ByteArrayOutputStream();
    Cli cli =
        new Cli(
            table,
            Map.of(),
            new PrintStream(out, false, UTF_8),
            new PrintStream(err, false, UTF_8),
            Path.of("/dev/null"));
    List<String> all = new ArrayList<>(List.of("etcd", "--conf-dir=" + temp.resolve("conf")));
    all.addAll(List.of(args));
    int status = cli.run(all.toArray(new String[0]));
    // The next run may use another cluster, and must not skip the nodes that were silent here.
    for (String node : List.of("node1", "node2", "node10")) {
      boolean unused =
          temp.resolve("conf/.serf-handler/etcd/shop/.silent-" + node).toFile().delete();
    }
    return new Run(status, out.toString(UTF_8), err.toString(UTF_8));
  }

  /** Returns nodes that confirm every update. */
  private static FakeProductNodes storing() {
    FakeProductNodes cluster = new FakeProductNodes();
    for (String node : List.of("node1", "node2", "node10")) {
      cluster.answer("config_updated", node, "ok").answer("config_deleted", node, "ok");
    }
    return cluster;
  }

  private static Update sent(FakeProductNodes cluster) {
    Request event = cluster.event();
    assertThat(event.field("Coalesce")).isEqualTo(false);
    assertThat(event.field("Name")).isEqualTo("config_updated");
    return FakeProductNodes.message(event).update();
  }

  @ParameterizedTest
  @ValueSource(strings = {"set", "create", "update", "compareAndSwap"})
  void publishesValuesSetWithVersion2(String action) {
    try (FakeProductNodes cluster = storing().doesNotHold("node1")) {
      run(v2(action, "/shop/db", "12", OK), cluster.option()).assertPropagated();
      assertThat(sent(cluster)).hasToString("shop/db version 12");
      assertThat(sent(cluster).content().orElseThrow().compact()).isEqualTo(OK);
      Request query = cluster.queries("config_status").get(0);
      assertThat((List<?>) query.field("FilterNodes"))
          .map(Object::toString)
          .hasSize(2)
          .isSubsetOf("node1", "node2", "node10");
    }
  }

  @Test
  void publishesTheExactBytesOfAVersion3Put() {
    try (FakeProductNodes cluster = storing().doesNotHold("node1")) {
      Map<String, byte[]> change = v3("PUT", "/shop/db", "12", "");
      String escapes = "{\\\"a\\\":\\\"\\x41\\xc3\\xa4\\u00e9\\U0001f600'\\\\n\u00c3\u00bf\\\"}";
      change.put("ETCD_WATCH_VALUE", ('"' + escapes + '"').getBytes(ISO_8859_1));
      run(change, cluster.option()).assertPropagated();
      assertThat(sent(cluster).content().orElseThrow().required("a").asText())
          .isEqualTo("A\u00e4\u00e9\ud83d\ude00'\n\u00ff");
    }
  }

  @Test
  void readsAFileThatWasCopiedFromANode() {
    try (FakeProductNodes cluster = storing().doesNotHold("node1")) {
      run(v2("set", "/shop/db", "5", "{\"_version\":1,\"a\":1}"), cluster.option())
          .assertPropagated();
      Update expected =
          Update.of(new Key("shop", "db"), 5, JsonValue.parse("{\"a\":1}").asObject());
      assertThat(FakeProductNodes.message(cluster.event()).update()).isEqualTo(expected);
    }
  }

  @Test
  void publishesDeletionsIfEnabled() {
    for (Map<String, byte[]> change :
        List.of(v3("DELETE", "/shop/db", "12", ""), v2("expire", "/shop/db", "12", ""))) {
      try (FakeProductNodes cluster = storing().doesNotHold("node1")) {
        run(change, cluster.option()).assertIgnored("--deletes=on");
        run(change, cluster.option(), "--deletes=on").assertPropagated();
        assertThat(FakeProductNodes.message(cluster.event()).deletion())
            .hasToString("shop/db version 12 (deleted)");
      }
    }
  }

  @Test
  void publishesLongValuesAsAQuery() {
    try (FakeProductNodes cluster = storing().doesNotHold("node1")) {
      String value = "{\"user\":\"" + "x".repeat(600) + "\"}";
      run(v3("PUT", "/shop/db", "12", value), cluster.option()).assertPropagated();
      assertThat(cluster.queries("config_updated")).hasSize(1);
    }
  }

  @Test
  void publishesNewerVersionsAfterEtcdWasRebuilt() {
    watcher = watcher("etcdctl");
    try (FakeProductNodes cluster = storing().holds("node2", 900)) {
      Run run = run(v3("PUT", "/shop/db", "12", OK), cluster.option());
      assertThat(run.out()).isEqualTo("propagated\n");
      assertThat(run.err())
          .contains("shop/db version 12 was published as version 912")
          .hasLineCount(1);
      assertThat(sent(cluster).version().number()).isEqualTo(912);
    }
  }

  @Test
  void ignoresALowerIndexIfRunByHand() {
    try (FakeProductNodes cluster = storing().holds("node2", 12)) {
      run(v2("set", "/shop/db", "1", OK), cluster.option()).assertIgnored("version 12");
    }
  }

  @Test
  void skipsTheNumberOfAStagedVersion() {
    try (FakeProductNodes cluster = storing()) {
      cluster.key(
          "node2", FakeProductNodes.status(11, "a".repeat(64), "trying 14", Optional.empty()));
      assertThat(run(v2("set", "/shop/db", "12", OK), cluster.option()).out())
          .isEqualTo("propagated\n");
      assertThat(sent(cluster).version().number()).isEqualTo(15);
    }
  }

  @Test
  void replacesAVersionThatHasTakenItsIndex() {
    try (FakeProductNodes cluster = storing().holds("node2", 12)) {
      assertThat(run(v2("set", "/shop/db", "12", OK), cluster.option()).out())
          .isEqualTo("propagated\n");
      assertThat(sent(cluster).version().number()).isEqualTo(13);
    }
  }

  @Test
  void warnsIfNoNodeConfirmsTheChange() {
    try (FakeProductNodes cluster = new FakeProductNodes().doesNotHold("node1")) {
      Run run = run(v2("set", "/shop/db", "12", OK), cluster.option());

      assertThat(run.out()).isEqualTo("propagated\n");
      assertThat(run.err()).contains("whether a node has stored it is unknown");
    }
  }

  @Test
  void publishesEvenIfItCannotRememberTheChange() throws IOException {
    Path unused = Files.createFile(temp.resolve("conf")); // Not a directory.
    try (FakeProductNodes cluster = storing().doesNotHold("node1")) {
      Run run = run(v2("set", "/shop/db", "12", OK), cluster.option());
      assertThat(run.out()).isEqualTo("propagated\n");
      assertThat(run.err()).contains("warning: cannot record this change").hasLineCount(1);
    }
  }

  @Test
  void repeatsTheQueryIfNoNodeResponds() {
    watcher = watcher("etcdctl");
    try (FakeProductNodes cluster = storing().holds("node2", 900).ignoresOneQuery()) {
      assertThat(run(v3("PUT", "/shop/db", "12", OK), cluster.option()).out())
          .isEqualTo("propagated\n");
      assertThat(sent(cluster).version().number()).isEqualTo(912);
    }
  }

  /**
   * Nodes with an earlier release also appear to run only Serf, and they would ignore a version
   * number lower than their own.
   */
  @Test
  void asksNodesThatSeemToHaveOnlySerf() throws IOException {
    watcher = watcher("etcdctl");
    String known =
        "{\"address\":\"127.0.0.1:7946\",\"listed\":true,\"since\":0,\"status\":\"alive\",\"handler\":false,\"silent_until\":9999999999999}";
    Files.writeString(
        Files.createDirectories(temp.resolve("conf/.serf-handler")).resolve("nodes.json"),
        "{\"self\":\"node1\",\"address\":\"127.0.0.1:7946\",\"nodes\":{\"node2\":%s}}"
            .formatted(known));
    try (FakeProductNodes cluster = storing().holds("node2", 900).ignoresVersionsBelow(900)) {
      assertThat(run(v3("PUT", "/blog/db", "12", OK), cluster.option()).err())
          .contains("published as version 912");
    }
  }

  @Test
  void doesNotPublishUnchangedValues() {
    Update held = Update.of(new Key("shop", "db"), 1, ValueFormat.JSON.parse(OK.getBytes(UTF_8)));
    String hash = held.version().sha256();
    try (FakeProductNodes cluster = storing()) {
      cluster.key("node2", FakeProductNodes.status(900, hash, "", Optional.empty()));
      run(v3("PUT", "/shop/db", "12", OK), cluster.option())
          .assertIgnored("\"/shop/db\"", "the nodes have version 900 already");
      cluster.assertNothingSent();
    }
  }

  @Test
  void doesNotPublishValuesThatTheFirstReleaseHasUnchanged() {
    Update held = Update.of(new Key("shop", "db"), 1, ValueFormat.JSON.parse(OK.getBytes(UTF_8)));
    String hash = held.version().sha256();
    try (FakeProductNodes cluster = storing()) {
      cluster.holdsInFirstFormat("node2", 900, hash.substring(0, 16));
      run(v3("PUT", "/shop/db", "12", OK), cluster.option())
          .assertIgnored("\"/shop/db\"", "the nodes have version 900 already");
    }
  }

  @Test
  void ignoresValuesThatCannotBePublished() {
    try (FakeProductNodes cluster = storing()) {
      String secret = "hunter2";
      Map<String, byte[]> unquoted = v3("PUT", "/shop/db", "1", "{}");
      unquoted.put("ETCD_WATCH_VALUE", "\"\\x\"".getBytes(ISO_8859_1));
      List<Map<String, byte[]>> hopeless =
          List.of(
              unquoted,
              v2("set", "/shop/db", "1", secret),
              v2("set", "/shop/db", "1", ""),
              v2("set", "/shop/db", "1", "\"" + secret + "\""),
              v2("set", "/shop/db", "1", "{\"a\":\"" + secret + "\u0080\"}"),
              v2("set", "/shop/db", "1", "{\"a\":\"\u00ef\u00bf\u00bd\"}"),
              v2("set", "/shop/db", "1", "{\"a\":\"" + secret + "x".repeat(2000) + "\"}"),
              v2("set", "/shop", "1", "{}"),
              v2("set", "/shop/a/b", "1", "{}"),
              v2("set", "/../db", "1", "{}"),
              v2("set", "/shop/db\n\u001b[2J", "1", "{}"),
              v2("set", "/shop/\u00ff", "1", "{}"),
              v2("set", "/shop/db", "9007199254740992", "{}"),
              v2("set", "/shop/db", "-1", "{}"),
              v2("get", "/shop/db", "1", "{}"),
              v3("WATCH", "/shop/db", "1", "{}"),
              v3("PUT", "/shop/d\\nb", "1", "{}"));
      for (Map<String, byte[]> change : hopeless) {
        Run run = run(change, cluster.option());
        run.assertIgnored("\": ");
        assertThat(run.err()).doesNotContain(secret).doesNotContain("\u001b");
      }
      run(
              v2("set", "/shop/db", "1", "{}"),
              cluster.option(),
              "--trusted=ops:7JS4ll4vyLQcJbHXky4_cmQLoNFRw46iD_KoJRuT6BQ")
          .assertFailed("cannot publish shop/db version 1: not signed", "--signing-key=FILE");
      run(v2("set", "/shop/db", "1", "{}"), cluster.option(), "--keys=/config/PRODUCT/KEY")
          .assertIgnored("does not match the pattern /config/PRODUCT/KEY");
      cluster.assertNothingSent();
    }
  }

  @Test
  void mapsKeysByTheirPattern() {
    try (FakeProductNodes cluster = storing().doesNotHold("node1")) {
      run(v2("set", "/config/shop/db", "12", OK), "--keys=/config/PRODUCT/KEY", cluster.option())
          .assertPropagated();
      assertThat(sent(cluster)).hasToString("shop/db version 12");
    }
  }

  @Test
  void signsIfThereIsAKey() throws IOException {
    SigningKey.Pair pair = SigningKey.generate("ops");
    Path key = Files.writeString(temp.resolve("key"), pair.text());
    try (FakeProductNodes cluster = storing().holds("node1", 20)) {
      Run run =
          run(
              v2("set", "/shop/db", "12", OK),
              cluster.option(),
              "--signing-key=" + key,
              "--config-fleet=test",
              "--trusted=" + pair.publicKey().text());
      assertThat(run.out()).isEqualTo("propagated\n");
      // The response of node1 is not signed.
      assertThat(sent(cluster).version().number()).isEqualTo(12);
      assertThat(sent(cluster).signature()).isPresent();
    }
    Run bad = run(v2("set", "/shop/db", "13", OK), "--signing-key=" + temp.resolve("none"));
    assertThat(bad.out()).isEmpty();
  }

  @Test
  void signsWithTheClusterIdentityOfTheNodes() throws IOException {
    Path key = Files.writeString(temp.resolve("key"), SigningKey.generate("ops").text());
    Optional<String> identity = ClusterIdentity.of("production").known();
    ConfigStatus status = new ConfigStatus(List.of(), false, Optional.empty(), identity, false);
    try (FakeProductNodes cluster = storing().status("node2", status)) {
      run(v2("set", "/shop/db", "12", OK), cluster.option(), "--signing-key=" + key)
          .assertPropagated();
      assertThat(sent(cluster).signature().orElseThrow()).startsWith(identity.orElseThrow());
    }
  }

  /**
   * Otherwise each run would generate a different cluster identity, and the nodes would reject the
   * signature.
   */
  @Test
  void signsWithoutAClusterIdentityIfNoneIsKnown() throws IOException {
    SigningKey.Pair pair = SigningKey.generate("ops");
    Path key = Files.writeString(temp.resolve("key"), pair.text());
    try (FakeProductNodes cluster = storing().holds("node1", 11)) {
      String[] keys = {"--signing-key=" + key, "--trusted=" + pair.publicKey().text()};
      run(v2("set", "/shop/db", "12", OK), cluster.option(), keys[0], keys[1]).assertPropagated();
      assertThat(sent(cluster).signature().orElseThrow()).hasSize(86);
    }
  }

  @Test
  void failsIfALongValueCannotBeStoredForThePeers() throws IOException {
    Path unused = Files.createFile(temp.resolve("conf")); // Not a directory.
    String value = "{\"user\":\"" + "x".repeat(2000) + "\"}";
    try (FakeProductNodes cluster = storing().servingPeers()) {
      run(v3("PUT", "/shop/db", "12", value), cluster.option())
          .assertFailed("; retrying for ", "cannot publish shop/db version 12 within ", "/conf");
      cluster.assertNothingSent();
    }
  }

  @Test
  void reportsAChangeThatNoNodeStoresAsIgnored() {
    try (FakeProductNodes cluster = storing()) {
      Run run = run(v2("set", "/shopp/db", "12", OK), cluster.option());
      run.assertIgnored("did you mean shop?");
    }
  }

  @Test
  void reportsAChangeForAStoppedDaemonAsIgnored() {
    try (FakeProductNodes cluster = new FakeProductNodes().onlyAStoppedDaemon()) {
      Run run = run(v2("set", "/shop/db", "12", OK), cluster.option());
      run.assertIgnored("start serf-handler on node2");
    }
  }

  @Test
  @Tag("slow")
  void retriesOnlyTemporaryErrors() {
    // Long enough for a second attempt on a slow machine.
    Run away =
        run(Duration.ofSeconds(3), v2("set", "/shop/db", "12", OK), "--rpc-addr=127.0.0.1:1");
    assertThat(away.status()).isEqualTo(1);
    assertThat(away.out()).isEmpty();
    assertThat(away.err())
        .hasLineCount(2)
        .contains("; retrying for ")
        .contains("serf-handler: cannot publish shop/db version 12 within ")
        .contains("cannot reach the Serf agent at 127.0.0.1:1");
    try (FakeAgent agent = FakeAgent.start().authKey("right")) {
      Run wrong =
          run(v2("set", "/shop/db", "12", OK), "--rpc-addr=" + agent.rpcAddr(), "--rpc-auth=wrong");
      assertThat(wrong.status()).isEqualTo(1);
      assertThat(wrong.err().lines()).hasSize(1);
    }
    try (FakeAgent agent = FakeAgent.start()) {
      agent.on("event", x -> x.error("user event exceeds limit of 400 bytes"));
      Run tooLong = run(v2("set", "/shop/db", "12", OK), "--rpc-addr=" + agent.rpcAddr());
      assertThat(tooLong.out()).isEqualTo("ignored\n");
      assertThat(tooLong.err())
          .contains("exceeds limit of 400 bytes")
          .doesNotContain("retrying", "again");
    }
  }

  @Test
  void explainsTheUsageIfVariablesAreMissing() {
    for (Map<String, byte[]> incomplete :
        List.of(
            variables(),
            variables("KEY=/a/b"),
            variables("ACTION=set"),
            variables("ACTION=set", "KEY=/a/b"),
            variables("REVISION=1", "KEY=/a/b"))) {
      Run run = run(incomplete);
      assertThat(run.status()).isEqualTo(2);
      assertThat(run.out()).isEmpty();
      assertThat(run.err())
          .contains("ETCD_WATCH_ACTION=set ETCD_WATCH_KEY=/product1/security")
          .hasLineCount(1);
    }
  }

  @Test
  void readsTheEnvironmentOfThisProcess() {
    assertThat(EtcdChange.environment().get("PATH"))
        .isEqualTo(System.getenv("PATH").getBytes(UTF_8));
  }
}
