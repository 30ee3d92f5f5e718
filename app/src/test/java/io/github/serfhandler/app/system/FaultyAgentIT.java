package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.testkit.Answer;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import io.github.serfhandler.testkit.MsgpackValues;
import io.github.serfhandler.testkit.Records;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** Tests {@code agent} and {@code members} with a Serf agent that sends invalid responses. */
@Timeout(600)
class FaultyAgentIT {
  private static final FakeMember SELF =
      FakeMember.named("fake").withTag("products", "p").withTag("svc", "p/web:80");

  @RegisterExtension static final Programs RESIDENT = new Programs();

  @RegisterExtension final Programs programs = new Programs();

  @TempDir static Path shared;
  @TempDir Path temp;

  private static FakeAgent agent = FakeAgent.start();
  private static ConfDir conf;
  private static PackagedProgram resident;

  /** Starts one daemon for all faults, because it must recover from each of them. */
  @BeforeAll
  static void startFollowing() {
    conf = new ConfDir(shared.resolve("conf"));
    healthy();
    resident =
        RESIDENT.start("agent", "--rpc-addr=" + agent.rpcAddr(), "--rpc-timeout=2s", conf.option());
    conf.awaitNodes("p", "web", "fake", "other");
    conf.awaitStatus("state", "following");
    // Logged when all three files exist.
    PackagedProgram unused = resident.awaitErr("updated services.json");
  }

  @AfterAll
  static void stopAgent() {
    agent.close();
  }

  /**
   * Makes the fake agent send valid responses again. New members in its stats trigger an immediate
   * read.
   */
  private static void healthy() {
    for (String command : List.of("handshake", "stats", "members")) {
      agent.reset(command);
    }
    hint();
  }

  private static void hint() {
    agent.members(SELF, FakeMember.named("other").withTag("svc", "p/web:81"));
  }

  /**
   * Returns one fault of each kind, for cases that are handled in the same way as a response to
   * {@code members}.
   */
  static Stream<Arguments> someFaults() {
    List<String> names = List.of("half a body", "a member without a name", "nothing, for ever");
    return faults().filter(fault -> names.contains(fault.get()[0]));
  }

  private static Arguments fault(String name, Answer answer) {
    return Arguments.of(name, answer);
  }

  /** Returns a modified form of the valid response to {@code members}. */
  private static Answer modified(Function<byte[], byte[]> modify) {
    return x ->
        x.raw(
            MsgpackValues.concat(
                x.encode(MsgpackValues.header(x.request().seq(), "")),
                modify.apply(x.encode(MsgpackValues.map("Members", List.of(SELF.toMap()))))));
  }

  static Stream<Arguments> faults() {
    return Stream.of(
        fault("the end of the connection", x -> x.close()),
        fault(
            "half a header",
            x -> x.truncate(x.encode(MsgpackValues.header(x.request().seq(), "")), 5)),
        fault(
            "half a body",
            x -> {
              modified(body -> Arrays.copyOf(body, body.length / 2)).to(x);
              x.close();
            }),
        fault(
            "a header without its body, and the end",
            x -> {
              x.reply();
              x.close();
            }),
        fault("a huge map", modified(body -> MsgpackValues.claimedMap(Integer.MAX_VALUE))),
        fault("a huge text", modified(body -> MsgpackValues.claimedText(Integer.MAX_VALUE))),
        fault("huge bytes", modified(body -> MsgpackValues.claimedBytes(-1))),
        fault(
            "a huge list of members",
            modified(body ->
                MsgpackValues.concat(
                    new byte[] {(byte) 0x81},
                    MsgpackValues.encode("Members"),
                    MsgpackValues.claimedArray(-1)))),
        fault("a list in place of the header", x -> x.raw(x.encode(List.of(1, 2, 3)))),
        fault("a text in place of the body", x -> x.reply("members")),
        fault("nothing in the body", x -> x.reply(MsgpackValues.map())),
        fault("nil in place of the body", x -> x.reply(null)),
        fault("no members", x -> x.reply(MsgpackValues.map("Members", List.of()))),
        fault(
            "members that are none", x -> x.reply(MsgpackValues.map("Members", List.of(1, "two")))),
        fault(
            "a member without a name",
            x -> x.reply(MsgpackValues.map("Members", List.of(MsgpackValues.map())))),
        fault(
            "members of another cluster",
            x ->
                x.reply(
                    MsgpackValues.map(
                        "Members",
                        List.of(FakeMember.named("stranger").withTags(SELF.tags()).toMap())))),
        fault(
            "an address that is a text",
            x ->
                x.reply(
                    MsgpackValues.map(
                        "Members", List.of(MsgpackValues.map("Name", "fake", "Addr", 127.001))))),
        fault("another request's reply", x -> x.raw(x.encode(MsgpackValues.header(999_999, "")))),
        fault("an error that nobody knows", x -> x.error("out of\nluck \u001b[2J")),
        fault(
            "HTTP",
            x -> {
              byte[] http = "HTTP/1.1 400 Bad Request\r\n\r\n".getBytes(StandardCharsets.US_ASCII);
              x.truncate(http, http.length);
            }),
        fault("zeros", x -> x.raw(new byte[1000])),
        fault("the byte that msgpack never uses", x -> x.raw(new byte[] {(byte) 0xc1})),
        fault("nothing, for ever", x -> x.hang()));
  }

  @ParameterizedTest(name = "{0} in reply to members")
  @MethodSource("faults")
  void keepsTheFilesAndRecoversAfterInvalidMembers(String name, Answer answer) {
    survives("members", answer);
  }

  @ParameterizedTest(name = "{0} in reply to stats")
  @MethodSource("someFaults")
  void keepsTheFilesAndRecoversAfterInvalidStats(String name, Answer answer) {
    survives("stats", answer);
  }

  private List<String> warnings() {
    return resident.logged("WARN").stream().filter(line -> line.contains(" discovery: ")).toList();
  }

  private void survives(String command, Answer answer) {
    Map<String, String> before = conf.texts();
    int warnings = warnings().size();
    agent.on(command, answer);
    hint();
    conf.awaitStatus("state", "agent-away");
    // Expect one warning, plus one for each retry that failed for a different reason.
    Waiting.until(
        "a warning",
        () ->
            assertThat(warnings().stream().skip(warnings))
                .isNotEmpty()
                .allMatch(line -> line.contains("keeping the files")));
    assertThat(conf.texts()).isEqualTo(before);
    healthy();
    conf.awaitStatus("state", "following");
    assertThat(conf.texts()).isEqualTo(before);
    assertThat(resident.isRunning()).isTrue();
    assertThat(resident.err()).doesNotContain("\tat ", "Exception", "\u001b");
  }

  @ParameterizedTest(name = "{0}")
  @MethodSource("someFaults")
  void failsOnceWithOneLine(String name, Answer answer) {
    try (FakeAgent own = FakeAgent.start()) {
      own.members(SELF);
      own.on("members", answer);
      ConfDir mine = new ConfDir(temp.resolve("conf"));
      PackagedProgram program =
          programs.start(
              "members", "--rpc-addr=" + own.rpcAddr(), "--rpc-timeout=500ms", mine.option());
      program.assertFailed();
      assertThat(program.err()).containsAnyOf(own.rpcAddr(), "the Serf agent fake");
      assertThat(mine.file("services.json")).doesNotExist();
    }
  }

  @Test
  void reportsTheFirstOfManyBadTags() {
    try (FakeAgent own = FakeAgent.start()) {
      String bad = "p/a:0,p/b:0,p/c:0,p/d:0,p/e:0,p/f:0,p/g:0,p/h:0";
      own.members(
          SELF,
          FakeMember.named("other1").withTag("svc", bad),
          FakeMember.named("other2").withTag("svc", bad),
          FakeMember.named("other3").withTag("svc", bad));
      PackagedProgram program =
          programs.run(
              "members", "--rpc-addr=" + own.rpcAddr(), "--conf-dir=" + temp.resolve("conf"));
      assertThat(program.status()).isZero();
      assertThat(program.err().lines()).hasSize(21);
      assertThat(program.err())
          .endsWith("and 4 more invalid tags; see: serf-handler nodes --format=json\n");
    }
  }

  @Test
  void stopsCleanlyWhileTheAgentHangs() throws InterruptedException {
    try (FakeAgent own = FakeAgent.start()) {
      own.members(SELF);
      ConfDir mine = new ConfDir(temp.resolve("conf"));
      // The RPC timeout is longer than this test waits for the daemon to exit.
      PackagedProgram program =
          programs.start(
              "agent", "--rpc-addr=" + own.rpcAddr(), "--rpc-timeout=10m", mine.option());
      mine.awaitNodes("p", "web", "fake");
      mine.awaitStatus("state", "following");
      CountDownLatch asked = new CountDownLatch(1);
      own.on(
          "stats",
          x -> {
            asked.countDown();
            x.hang();
          });
      assertThat(asked.await(2, TimeUnit.MINUTES)).isTrue();
      assertThat(program.terminate()).isZero();
      assertThat(mine.status().get("state")).isEqualTo("stopped");
      assertThat(mine.nodes("p", "web")).containsExactly("fake");
      assertThat(program.err()).endsWith("stopped; files are kept\n");
      assertThat(program.logged("WARN")).isEmpty();
    }
  }

  @Test
  void stopsIfTheAgentHangsWhileAScriptFinishes() throws Exception {
    try (FakeAgent own = FakeAgent.start()) {
      own.members(SELF);
      Path runs = temp.resolve("runs");
      Path go = temp.resolve("go");
      PackagedProgram program =
          programs.start(
              "agent",
              "--rpc-addr=" + own.rpcAddr(),
              "--rpc-timeout=10m",
              "--script=user:slow=touch %s; while [ ! -e %s ]; do sleep 0.05; done"
                  .formatted(runs, go),
              new ConfDir(temp.resolve("conf")).option());
      Waiting.until(
          "the stream",
          () -> assertThat(own.push(Records.user(1, "slow", new byte[0]))).isEqualTo(1));
      Waiting.until("the script", () -> assertThat(runs).exists());
      program.signal("TERM").awaitErr("waiting up to 60 s for running handlers");
      CountDownLatch asked = new CountDownLatch(1);
      own.on(
          "members",
          x -> {
            asked.countDown();
            x.hang();
          });
      assertThat(asked.await(2, TimeUnit.MINUTES)).isTrue();
      Files.createFile(go);
      assertThat(program.status()).isZero();
    }
  }

  @Test
  void stopsCleanlyIfTheAgentHangsAtTheStart() throws InterruptedException {
    try (FakeAgent own = FakeAgent.start()) {
      CountDownLatch asked = new CountDownLatch(1);
      own.on(
          "handshake",
          x -> {
            asked.countDown();
            x.hang();
          });
      ConfDir mine = new ConfDir(temp.resolve("conf"));
      PackagedProgram program =
          programs.start("agent", "--rpc-addr=" + own.rpcAddr(), mine.option());
      assertThat(asked.await(2, TimeUnit.MINUTES)).isTrue();
      assertThat(program.terminate()).isZero();
    }
  }
}
