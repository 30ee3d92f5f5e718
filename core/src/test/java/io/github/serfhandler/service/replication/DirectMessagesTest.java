package io.github.serfhandler.service.replication;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.memberlist.SerfKey;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.testing.Budgets;
import io.github.serfhandler.testing.RecordingLog;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import java.io.IOException;
import java.net.InetAddress;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests {@code DirectMessages} with a fake Serf agent whose Serf port is a socket owned by the
 * test.
 */
class DirectMessagesTest {
  private final RecordingLog log = new RecordingLog();
  private final FakeAgent agent = FakeAgent.start();
  private final AtomicLong now = new AtomicLong();
  private FakeSerfPort port;
  private SerfClient client;
  private DirectMessages messages;

  @BeforeEach
  void start() throws IOException {
    port = FakeSerfPort.open(InetAddress.getLoopbackAddress());
    agent.members(FakeMember.named("fake").withPort(port.number()));
    client = SerfClient.open(SerfClientOptions.builder().address(agent.address()).build());
    messages =
        new DirectMessages(
            Scheduler.SYSTEM,
            client,
            new SerfKey(System::nanoTime),
            List::of,
            Budgets.unlimited(),
            log,
            now::get);
  }

  @AfterEach
  void close() throws IOException {
    messages.close();
    client.close();
    agent.close();
    port.close();
  }

  /** Returns the payload of the next message. */
  private byte[] next() throws IOException {
    return port.nextPacket();
  }

  @Test
  void sendNothingBeforeATestHasComeBack() throws Exception {
    CountDownLatch changed = new CountDownLatch(1);
    messages.onChange(changed::countDown);
    messages.connected();
    byte[] test = next();
    assertThat(messages.received("node_test forged".getBytes(ISO_8859_1))).isFalse();
    assertThat(messages.isAvailable()).isFalse();
    messages.send(client.members(), new byte[] {1});
    assertThat(messages.received(test)).as("is for others").isFalse();
    changed.await();
    assertThat(messages.isAvailable()).isTrue();
    messages.send(client.members(), new byte[] {2});
    assertThat(next()).containsExactly(2);
  }

  /** Members ignore messages whose Lamport time is far behind their own clocks. */
  @Test
  @Tag("slow")
  void sendAChangeAgainIfItsTimeWasTooOld() throws Exception {
    messages.connected();
    messages.received(next());
    await().until(messages::isAvailable);
    List<Member> members = client.members();
    agent.serfStat("query_time", "1000");
    AtomicInteger number = new AtomicInteger();
    await("a message twice")
        .until(() -> {
          byte sent = (byte) number.incrementAndGet();
          messages.sendFirst(members, new byte[] {sent});
          return next()[0] == (byte) (sent - 1);
        });
  }

  @Test
  @Tag("slow")
  void sendChangesWhileTheAgentDoesNotReportItsTime() throws Exception {
    messages.connected();
    messages.received(next());
    await().until(messages::isAvailable);
    List<Member> members = client.members();
    CountDownLatch asked = new CountDownLatch(1);
    CountDownLatch release = new CountDownLatch(1);
    agent.on(
        "stats",
        x -> {
          asked.countDown();
          x.await(release);
          x.proceed();
        });
    await("the cached time to expire")
        .until(() -> {
          messages.sendFirst(members, new byte[] {1});
          return next()[0] == 1 && asked.getCount() == 0;
        });
    messages.send(members, new byte[] {2});
    messages.sendFirst(members, new byte[] {3});
    assertThat(next()).containsExactly(3);
    release.countDown();
    assertThat(next()).containsExactly(2);
    assertThat(log.lines().toString()).doesNotContain("cannot read the time");
  }

  /** In a cloud, Serf often binds to the private address and advertises the public one. */
  @Test
  void areTestedBehindNatWhereTheAgentListens() throws Exception {
    port.close();
    port = FakeSerfPort.open(InetAddress.getByName("127.0.0.2"));
    agent.members(FakeMember.named("fake").withAddr("192.0.2.1").withPort(port.number()));
    messages.connected();
    messages.received(next());
    await().until(messages::isAvailable);
  }

  @Test
  @Tag("slow")
  void failFiveMinutesAfterTheFirstFailedTestAndReportWhy() throws Exception {
    messages.connected();
    messages.received(next());
    await().until(messages::isAvailable);
    now.addAndGet(Duration.ofHours(1).toNanos()); // An idle node runs no self-tests.
    port.answersPings = false;
    messages.connected();
    await().until(() -> !messages.problems().isEmpty());
    assertThat(messages.isAvailable()).isFalse();
    assertThat(messages.problems())
        .singleElement()
        .returns(ProblemCode.DIRECT_MESSAGES_FAILING, Problem::code)
        .asString()
        .contains("cannot ping the Serf agent at TCP port " + port.number() + " of 127.0.0.1");
    assertThat(messages.hasFailed()).isFalse();
    now.addAndGet(Duration.ofMinutes(6).toNanos());
    assertThat(messages.hasFailed()).isTrue();
  }

  @Test
  @Tag("slow")
  void areTestedOverTcpIfPacketsDoNotArrive() throws Exception {
    messages.connected();
    messages.received(port.nextStream());
    await().until(messages::isAvailable);
  }

  @Test
  void useTcpOnRequest() throws Exception {
    messages.connected();
    messages.received(next());
    await().until(messages::isAvailable);
    messages.sendOverTcp(client.members(), new byte[] {4});
    await().until(() -> port.nextStream()[0] == 4);
  }

  @Test
  void moveTheClocksOfSerfAfterMany() throws Exception {
    messages.connected();
    messages.received(next());
    await().until(messages::isAvailable);
    byte[] any = {};
    for (int i = 0; i < 1000; i++) {
      assertThat(messages.received(any)).isTrue();
    }
    assertThat(agent.awaitRequest("query", 1).field("FilterNodes")).isEqualTo(List.of("fake"));
  }

  @Test
  void skipMembersWithoutAUsableAddress() throws Exception {
    messages.connected();
    messages.received(next());
    await().until(messages::isAvailable);
    FakeMember self = FakeMember.named("fake").withPort(port.number());
    agent.members(
        FakeMember.named("none").withAddr("0.0.0.0"), FakeMember.named("zero").withPort(0), self);
    messages.send(client.members(), new byte[] {3});
    assertThat(next()).containsExactly(3);
    assertThat(log.visibleLines()).isEqualTo(List.of());
  }
}
