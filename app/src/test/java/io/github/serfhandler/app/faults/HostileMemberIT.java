package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.app.system.ConfDir;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.SocketTimeoutException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Attacks by a cluster member without a signing key and without the peer secret. */
class HostileMemberIT {
  /** Half of the highest version, far above all valid ones. */
  private static final long HUGE = 1L << 52;

  /** A menu tree: an entry is a group, or a group with a title. */
  private static final String RECURSIVE =
      """
      {"$ref": "#/$defs/entry",
       "$defs": {
         "entry": {"anyOf": [{"$ref": "#/$defs/group"}, {"$ref": "#/$defs/titled"}]},
         "group": {"type": "object", "properties": {
           "in": {"type": "array", "items": {"$ref": "#/$defs/entry"}}}},
         "titled": {"type": "object", "required": ["title"], "properties": {
           "title": {"type": "string"},
           "in": {"type": "array", "items": {"$ref": "#/$defs/entry"}}}}}}
      """;

  @RegisterExtension final SerfCluster serf = SerfCluster.create();

  @RegisterExtension final Programs programs = new Programs();

  @TempDir Path temp;

  private ConfDir conf() {
    return new ConfDir(temp.resolve("conf"));
  }

  /** Starts two joined Serf agents; the second one belongs to the attacker. */
  private SerfNode start(SerfOptions attacker) {
    return serf.startJoined(
            Stream.of(SerfOptions.named("honest").withTag("svc", "p/web:80"), attacker)
                .map(options -> options.withProfile("local").withTag("products", "p"))
                .toList())
        .get(0);
  }

  private PackagedProgram agent(SerfNode node, String... options) {
    return programs
        .start(
            Stream.concat(
                    Stream.of(
                        "agent",
                        "--rpc-addr=" + node.rpcAddr(),
                        conf().option(),
                        "--log-level=debug"),
                    Stream.of(options))
                .toArray(String[]::new))
        .awaitErr("listening to user events and queries");
  }

  /** Creates the key pair of an operator and returns the public key. */
  private String keygen() {
    Run keygen = Run.of("config", "keygen", "ops", "--out=" + temp.resolve("ops.key"));
    assertThat(keygen.status()).as(keygen.toString()).isZero();
    return keygen.out().strip();
  }

  private void publish(SerfNode by, String publicKey, String value, String... options) {
    Path content = temp.resolve(value + ".json");
    try {
      Files.writeString(content, "{\"text\":\"" + value + "\"}");
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    Run run =
        Run.of(
            Stream.concat(
                    Stream.of(
                        "config",
                        "publish",
                        "p",
                        "db",
                        content.toString(),
                        "--rpc-addr=" + by.rpcAddr(),
                        "--conf-dir=" + temp.resolve("ops-" + by.name()),
                        "--trusted=" + publicKey,
                        "--signing-key=" + temp.resolve("ops.key")),
                    Stream.of(options))
                .toArray(String[]::new));
    assertThat(run.status()).as(run.toString()).isZero();
  }

  private void awaitValue(String value) {
    Waiting.until(value, () -> assertThat(conf().text("p/db.json")).contains(value));
  }

  @Fault("a member claims a huge version of a signed key")
  void ignoresAHugeVersionClaimedByAMember(Trial trial) throws IOException {
    Path answer = temp.resolve("answer");
    Files.writeString(
        answer,
        """
        #!/bin/sh
        echo '{"key":{"v":%d,"deleted":false,"hash":"ffffffffffffffff","drift":""},"products":[]}'
        """
            .formatted(HUGE));
    assertThat(answer.toFile().setExecutable(true)).isTrue();
    SerfNode node =
        start(SerfOptions.named("attacker").withEventHandler("query:config_status=" + answer));
    String publicKey = keygen();
    PackagedProgram ignored = agent(node, "--trusted=" + publicKey);
    int rounds = trial.rounds(2, 20);
    for (int i = 1; i <= rounds; i++) {
      publish(node, publicKey, "value" + i);
      awaitValue("value" + i);
    }
    assertThat(conf().text("p/db.json")).containsPattern("\"_version\": " + rounds + "\\b");
    trial.report("%d signed updates, the last one has version %d", rounds, rounds);
  }

  @Fault("a member publishes the highest possible version of a key before signatures are required")
  void publishesAgainOnceSignaturesAreRequired(Trial trial) {
    SerfNode node = start(SerfOptions.named("attacker"));
    PackagedProgram open = agent(node);
    long highest = (1L << 53) - 1;
    serf.nodes()
        .get(1)
        .event("config_updated", "{\"p\":\"p\",\"k\":\"db\",\"v\":" + highest + ",\"c\":{}}");
    awaitValue(String.valueOf(highest));
    assertThat(open.terminate()).isZero();
    String publicKey = keygen();
    PackagedProgram ignored = agent(node, "--trusted=" + publicKey).awaitErr("removed p/db.json");
    publish(node, publicKey, "signed");
    awaitValue("signed");
    trial.report("the unsigned version was removed, the signed update was accepted");
  }

  @Fault("a member replays an update that was signed for another cluster")
  void rejectsWhatWasSignedForAnotherCluster(Trial trial) {
    Path seen = temp.resolve("seen");
    SerfNode other =
        serf.start(
            SerfOptions.named("staging")
                .withProfile("local")
                .withTag("products", "p")
                .withEventHandler("user:config_updated=cat > " + seen));
    SerfNode node = start(SerfOptions.named("attacker"));
    SerfNode attacker = serf.nodes().get(2);
    String publicKey = keygen();
    PackagedProgram agent = agent(node, "--trusted=" + publicKey);
    publish(node, publicKey, "production");
    awaitValue("production");
    publish(other, publicKey, "staging", "--version=7");
    Waiting.until("the update for staging", () -> assertThat(seen).isNotEmptyFile());
    attacker.event("config_updated", read(seen));
    agent.awaitErr("signed for another cluster");
    publish(node, publicKey, "newer");
    awaitValue("newer");
    assertThat(agent.err()).doesNotContain("version 7 applied");
    trial.report("rejected; the next update for this cluster arrived");
  }

  @Fault("a member advertises another machine's address as its peer port")
  void connectsOnlyToTheAddressesOfMembers(Trial trial) throws IOException {
    SerfNode node = start(SerfOptions.named("attacker"));
    SerfNode attacker = serf.nodes().get(1);
    PackagedProgram ignored =
        agent(
            node,
            "--peer-listen=" + node.host() + ":7947",
            "--peer-secret=0123456789abcdef0123456789abcdef");
    try (ServerSocket elsewhere = new ServerSocket(0, 5, InetAddress.getByName("127.99.99.99"));
        ServerSocket own = new ServerSocket(0, 5, InetAddress.getByName(attacker.host()))) {
      attacker.setTag("config_peer", "127.99.99.99:" + elsewhere.getLocalPort());
      attacker.event("config_digest", digest(1));
      attacker.setTag("config_peer", String.valueOf(own.getLocalPort()));
      own.setSoTimeout(2_000);
      AtomicInteger tries = new AtomicInteger(1);
      Waiting.until(
          "a request to the member itself",
          () -> {
            attacker.event("config_digest", digest(tries.incrementAndGet()));
            assertThat(isAsked(own)).isTrue();
          });
      elsewhere.setSoTimeout(1);
      assertThat(isAsked(elsewhere)).as("a request to the other machine").isFalse();
    }
    trial.report("the member itself was contacted, the other machine was not");
  }

  /** Returns a digest that announces keys which the other nodes do not have. */
  private static String digest(int round) {
    return "{\"f\":1,\"p\":\"p\",\"n\":\"attacker\",\"i\":[[\"\",\"AAAAAAAAAAA\",%d]]}"
        .formatted(5000 + round);
  }

  private static boolean isAsked(ServerSocket socket) throws IOException {
    try {
      socket.accept().close();
      return true;
    } catch (SocketTimeoutException e) {
      return false;
    }
  }

  @Fault("a member whose name has line breaks appears in a template")
  void writesNoLineOfAMember(Trial trial) throws IOException {
    SerfNode node =
        start(
            SerfOptions.named("attacker\nserver backdoor 6.6.6.6:80 #").withTag("svc", "p/web:81"));
    Path template = temp.resolve("t.peb");
    Files.writeString(
        template,
        """
        {% for i in instances("p", "web") -%}
        server {{ i.node }} {{ i.hostport }}
        {% endfor -%}
        """);
    Path out = temp.resolve("servers.conf");
    PackagedProgram ignored = agent(node, "--file=template=" + template + ":" + out);
    Waiting.until("both servers", () -> assertThat(Files.readString(out)).contains(":80", ":81"));
    assertThat(Files.readAllLines(out)).hasSize(2).noneMatch(l -> l.startsWith("server backdoor"));
    trial.report("two servers, two lines");
  }

  @Fault("a member sends deeply nested content for a recursive schema")
  void rejectsOnlyTheKeyThatNeedsTooMuchMemory(Trial trial) throws IOException {
    SerfNode node = start(SerfOptions.named("attacker"));
    SerfNode attacker = serf.nodes().get(1);
    Path schema = temp.resolve("schema.json");
    Files.writeString(schema, RECURSIVE);
    Path settings = temp.resolve("settings.yml");
    Files.writeString(settings, "config:\n  rules:\n    - {match: p/*, schema: " + schema + "}\n");
    PackagedProgram agent = agent(node, "--config=" + settings);
    String deep = "{\"in\":[".repeat(15) + "1" + "]}".repeat(15);
    int rounds = trial.rounds(5, 90);
    for (int i = 1; i <= rounds; i++) {
      attacker.event("config_updated", message("bad" + i, deep));
      attacker.event("config_updated", message("good" + i, "{\"in\":[{\"title\":\"x\"}]}"));
      String good = "p/good" + i + ".json";
      Waiting.until(good, () -> assertThat(conf().file(good)).exists());
      assertThat(conf().file("p/bad" + i + ".json")).doesNotExist();
    }
    assertThat(agent.isRunning()).isTrue();
    assertThat(agent.err()).doesNotContain("OutOfMemory", "heap space");
    trial.report("%d such keys were rejected, and the same number of valid keys arrived", rounds);
  }

  private static String message(String key, String content) {
    return "{\"p\":\"p\",\"k\":\"" + key + "\",\"v\":1,\"c\":" + content + "}";
  }

  private static String read(Path file) {
    try {
      return Files.readString(file);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
