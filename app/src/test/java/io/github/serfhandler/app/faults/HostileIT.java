package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.LiveFiles;
import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.system.ConfDir;
import io.github.serfhandler.app.system.ConfigCluster;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.client.TagChange;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import io.github.serfhandler.testkit.MsgpackValues;
import io.github.serfhandler.testkit.Records;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Sends hostile events, queries, tags and RPC records. */
class HostileIT {
  private static final int BATCH = 100;
  private static final int FALSE_RECORDS = 20;

  /** The probability that Serf rejects this many random tags in a row is below one in a million. */
  private static final int MAX_REJECTED = 50;

  /** The limit on heap growth. It also applies to long runs, which send much more. */
  private static final long MAX_HEAP_GROWTH_KIB = 4 * 1024;

  @RegisterExtension final SerfCluster serf = SerfCluster.create();

  @RegisterExtension final Programs programs = new Programs();

  @TempDir Path temp;

  private PackagedProgram agent(String rpcAddr, ConfDir conf) throws IOException {
    Path work = Files.createDirectories(temp.resolve("outer/work"));
    return programs.start(
        builder -> builder.directory(work.toFile()),
        "agent",
        "--rpc-addr=" + rpcAddr,
        conf.option(),
        "--config-sync-max=5s",
        "--script=user:note=cat >/dev/null",
        "--script=query:note=cat >/dev/null; echo noted");
  }

  private ConfDir conf() {
    return new ConfDir(temp.resolve("outer/conf"));
  }

  @Fault("hostile events, queries and tags through a real Serf agent")
  void appliesValidUpdatesAmongThousandsOfHostileOnes(Trial trial) throws IOException {
    SerfNode node =
        serf.start(
            SerfOptions.named("target")
                .withProfile("local")
                .withSetting("user_event_size_limit", 9216)
                .withTags(Map.of("products", "p", "svc", "p/web:80")));
    SerfNode tagged =
        serf.start(SerfOptions.named("hostile").withProfile("local").withTag("svc", "p/web:1"));
    tagged.join(node);
    ConfDir conf = conf();
    PackagedProgram agent = agent(node.rpcAddr(), conf);
    conf.awaitNodes("p", "web", "hostile", "target");
    agent.awaitEvents(node);
    HostileBytes hostile = new HostileBytes(trial.random());
    int batches = trial.rounds(6, 200);
    int sent = 0;
    int refused = 0;
    long before = 0;
    try (SerfClient client = client(node);
        SerfClient other = client(tagged)) {
      for (int batch = 1; batch <= batches; batch++) {
        for (int i = 0; i < BATCH; i++) {
          if (send(client, hostile, trial.random())) {
            sent++;
          } else {
            refused++;
          }
        }
        refused += setTags(other, hostile);
        if (batch == 1) {
          // Once the values are in the files, all classes have been loaded.
          conf.awaitNodes("p", "web", "target");
          before = LiveHeap.kib(agent);
        }
        Update valid = ConfigCluster.update("valid" + batch, batch, "valid");
        client.event("config_updated", message(valid), false);
        awaitFile(conf, valid);
        assertThat(conf.nodes("p", "web")).as("batch %d", batch).contains("target");
      }
      other.setTags(TagChange.none().set("svc", "p/web:1"));
    }
    conf.awaitNodes("p", "web", "hostile", "target");
    node.setTag("svc", "p/web:81");
    Waiting.until("port 81", () -> assertThat(conf.text("services.json")).contains("\"port\": 81"));
    assertThat(sent).as("payloads accepted by Serf").isGreaterThan(batches * BATCH / 2);
    assertUnharmed(agent, conf, sent);
    long grown = LiveHeap.kib(agent) - before;
    assertThat(grown).as("KiB of additional heap").isLessThan(MAX_HEAP_GROWTH_KIB);
    assertThat(agent.terminate()).isZero();
    trial.report(
        "%,d payloads and %d tag changes (%,d more rejected by Serf), %d valid ones among them"
            + " all arrived; heap %d KiB larger afterwards, %d KiB of log",
        sent, batches, refused, batches, grown, agent.err().length() / 1024);
  }

  private static SerfClient client(SerfNode node) {
    return SerfClient.open(SerfClientOptions.builder().address(node.rpc()).build());
  }

  /** Returns false if Serf itself rejects the event. */
  private static boolean send(SerfClient client, HostileBytes hostile, Random random) {
    String name = hostile.name();
    try {
      if (random.nextInt(50) == 0) {
        QueryRequest query =
            QueryRequest.builder(name)
                .payload(Payload.of(hostile.payload(700)))
                .timeout(Duration.ofMillis(100))
                .build();
        var ignored = client.query(query);
      } else {
        client.event(
            name, Payload.of(hostile.payload(random.nextInt(30) == 0 ? 8000 : 400)), false);
      }
      return true;
    } catch (SerfException | IllegalArgumentException e) {
      return false;
    }
  }

  /** Sets random tags until Serf accepts some. Returns the number of rejected ones. */
  private static int setTags(SerfClient client, HostileBytes hostile) {
    int refused = 0;
    while (!trySetTags(client, hostile)) {
      refused++;
      assertThat(refused).as("hostile tags, all rejected by Serf").isLessThan(MAX_REJECTED);
    }
    return refused;
  }

  private static boolean trySetTags(SerfClient client, HostileBytes hostile) {
    try {
      client.setTags(
          TagChange.none()
              .set("svc", hostile.word() + "," + hostile.word() + "/" + hostile.word() + ":80")
              .set("role", hostile.word())
              .set("p.service_type", hostile.word()));
      return true;
    } catch (SerfException | IllegalArgumentException e) {
      return false;
    }
  }

  private static Payload message(Update update) {
    return Payload.ofText(
        "{\"p\":\"p\",\"k\":\"%s\",\"v\":%d,\"c\":%s}"
            .formatted(
                update.key().name(),
                update.version().number(),
                update.content().orElseThrow().compact()));
  }

  private static void awaitFile(ConfDir conf, Update update) {
    Waiting.until(
        update.key() + " among the hostile ones",
        () ->
            assertThat(conf.text("p/" + update.key().name() + ".json"))
                .isEqualTo(ConfigCluster.file(update)));
  }

  private void assertUnharmed(PackagedProgram agent, ConfDir conf, int sent) {
    assertThat(agent.isRunning()).isTrue();
    String log = agent.err();
    assertThat(log).doesNotContain("\tat ", "Exception in thread", "OutOfMemory");
    assertThat(log.codePoints().filter(c -> c != '\n' && Character.isISOControl(c)).count())
        .as("control characters in the log")
        .isZero();
    // Each message may cause at most one log line, of limited length.
    assertThat(log.lines().count()).isLessThan(2L * sent + 1000);
    assertThat(log.lines().mapToInt(String::length).max().orElse(0)).isLessThan(2000);
    // The daemon may be replacing a file, so a temporary file can exist briefly.
    Waiting.until(
        "no unexpected files",
        () -> {
          assertThat(unexpectedFiles()).isEmpty();
          assertThat(conf.file("p")).isDirectoryNotContaining("glob:**.tmp*");
        });
    assertThat(Path.of("/tmp/escaped")).doesNotExist();
  }

  private List<String> unexpectedFiles() {
    return LiveFiles.below(temp, name -> true).stream()
        .map(file -> temp.relativize(file).toString())
        .filter(name -> !name.matches("outer/conf/\\.serf-handler/.*"))
        .filter(name -> !name.matches("outer/conf/(services.json|services.yml)"))
        .filter(name -> !name.matches("outer/conf/fakedhosts.txt"))
        .filter(name -> !name.matches("outer/conf/p/[A-Za-z0-9][A-Za-z0-9._-]*\\.json"))
        .toList();
  }

  @Fault("malformed records in the Serf event stream")
  void recoversAfterFalseRecordsOfAnAgent(Trial trial) throws IOException {
    try (FakeAgent fake = FakeAgent.start()) {
      fake.members(FakeMember.named("fake").withTag("products", "p").withTag("svc", "p/web:80"));
      ConfDir conf = conf();
      PackagedProgram agent = agent(fake.rpcAddr(), conf);
      conf.awaitNodes("p", "web", "fake");
      Waiting.until("the stream", () -> assertThat(fake.awaitStream("stream")).isNotNull());
      HostileBytes hostile = new HostileBytes(trial.random());
      int rounds = trial.rounds(3, 60);
      int bad = 0;
      int first = fake.accepted();
      long before = 0;
      for (int round = 1; round <= rounds; round++) {
        int had = bad;
        for (int i = 0; i < FALSE_RECORDS; i++) {
          bad += fake.push(falseRecord(hostile, trial.random()));
        }
        // The first invalid record is sent on the connection of the previous valid record.
        assertThat(bad).as("false records up to round %d", round).isGreaterThan(had);
        Update valid = ConfigCluster.update("valid" + round, round, "valid");
        long ltime = 1_000L * round;
        // Resend until the event arrives, because an invalid record may have closed the connection.
        Waiting.until(
            valid.key().name(),
            () -> {
              int ignored =
                  fake.push(Records.user(ltime, "config_updated", message(valid).bytes()));
              assertThat(conf.text("p/" + valid.key().name() + ".json"))
                  .isEqualTo(ConfigCluster.file(valid));
            });
        before = round == 1 ? LiveHeap.kib(agent) : before;
      }
      assertUnharmed(agent, conf, bad);
      int again = fake.accepted() - first;
      if (trial.isFull()) {
        assertThat(again).as("connections after a false record closed one").isPositive();
      }
      long grown = LiveHeap.kib(agent) - before;
      assertThat(grown).as("KiB of additional heap").isLessThan(MAX_HEAP_GROWTH_KIB);
      assertThat(agent.terminate()).isZero();
      trial.report(
          "%,d malformed records, %,d new connections, %d valid updates among them all arrived; heap %d"
              + " KiB larger afterwards, %d KiB of log",
          bad, again, rounds, grown, agent.err().length() / 1024);
    }
  }

  private static Map<String, Object> falseRecord(HostileBytes hostile, Random random) {
    byte[] payload = hostile.payload(2000);
    String name = hostile.name();
    return switch (random.nextInt(12)) {
      case 0 -> Records.user(-1, name, payload);
      case 1 -> Records.user(Long.MAX_VALUE, name, payload);
      case 2 -> Records.user(random.nextInt(1000), "n".repeat(100_000), payload);
      case 3 -> Records.user(random.nextInt(1000), name, new byte[1 << 20]);
      case 4 -> MsgpackValues.map("Event", "user", "LTime", "x", "Name", 7, "Payload", payload);
      case 5 -> MsgpackValues.map("Event", "user", "Name", List.of(name), "Payload", "text");
      case 6 -> MsgpackValues.map("Event", "user");
      case 7 -> Records.query(random.nextLong(), random.nextInt(1000), name, payload);
      case 8 -> Records.query(5, 5, "config_updated", payload);
      case 9 -> MsgpackValues.map("Event", "member-join", "Members", List.of(1, name, payload));
      case 10 ->
          MsgpackValues.map("Event", "user", "LTime", 3.5, "Name", name, "Payload", Map.of());
      default ->
          MsgpackValues.map(
              "Event",
              "user",
              "LTime",
              random.nextInt(1000),
              "Name",
              new String(payload, StandardCharsets.ISO_8859_1),
              "Payload",
              null);
    };
  }
}
