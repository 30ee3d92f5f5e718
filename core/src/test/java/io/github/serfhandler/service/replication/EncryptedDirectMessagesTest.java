package io.github.serfhandler.service.replication;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.memberlist.SerfKey;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.Trigger;
import io.github.serfhandler.testing.Budgets;
import io.github.serfhandler.testing.RecordingLog;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import java.io.IOException;
import java.net.InetAddress;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests that {@code DirectMessages} confirms Serf's key without blocking its callers. */
class EncryptedDirectMessagesTest {
  private static final byte[] OLD = "0123456789abcdef".getBytes(UTF_8);
  private static final byte[] NEW = "fedcba9876543210".getBytes(UTF_8);

  private final RecordingLog log = new RecordingLog();
  private final FakeAgent agent = FakeAgent.start().serfStat("encrypted", "true");
  private final SerfKey key = new SerfKey(System::nanoTime);
  private final Set<String> readers = ConcurrentHashMap.newKeySet();
  private volatile CompletableFuture<List<byte[]>> file = fileWith(OLD);
  private final Trigger fileEvents = new Trigger();
  private FakeSerfPort port;
  private SerfClient client;
  private DirectMessages messages;
  private List<Member> members;

  private static CompletableFuture<List<byte[]>> fileWith(byte[] primary) {
    return CompletableFuture.completedFuture(List.of(primary));
  }

  private List<byte[]> readFile() {
    fileEvents.track();
    readers.add(Thread.currentThread().getName());
    return file.join();
  }

  @BeforeEach
  void start() throws IOException {
    port = FakeSerfPort.open(InetAddress.getLoopbackAddress());
    port.key = OLD;
    agent.members(FakeMember.named("fake").withPort(port.number()));
    client = SerfClient.open(SerfClientOptions.builder().address(agent.address()).build());
    members = client.members();
    messages =
        new DirectMessages(Scheduler.SYSTEM, client, key, this::readFile, Budgets.unlimited(), log);
    messages.connected();
    messages.received(port.nextPacket());
    await().until(messages::isAvailable);
  }

  @AfterEach
  void close() throws IOException {
    file.complete(List.of());
    port.close();
    messages.close();
    client.close();
    agent.close();
  }

  /** Makes the next message need a ping, as it does after a pause. */
  private void expireConfirmation() {
    key.offer(List.of(OLD));
    port.pings.drainPermits();
  }

  /** Returns the next message that is not a self-test. */
  private byte[] next() throws IOException {
    byte[] payload = port.nextPacket();
    return messages.received(payload) ? payload : next();
  }

  private static UserEvent event(int payload) {
    return new UserEvent(1, "deploy", Payload.of(new byte[] {(byte) payload}), false);
  }

  @Test
  void areSentWithTheKeyInMemoryWhileTheDiskIsStalled() throws Exception {
    file = new CompletableFuture<>();
    fileEvents.fire();
    await("a read that hangs")
        .until(() -> {
          messages.sendFirst(members, new byte[] {1});
          return next()[0] == 1 && file.getNumberOfDependents() > 0;
        });
    port.pings.drainPermits();
    await("the key to be confirmed by a ping instead")
        .until(() -> {
          messages.sendFirst(members, new byte[] {2});
          return next()[0] == 2 && port.pings.tryAcquire();
        });
    messages.forward(members, event(3));
    assertThat(next()).containsExactly(3);
    assertThat(readers).containsExactly("direct-messages-keyring");
  }

  @Test
  void passTheSelfTestWhileTheDiskIsStalled() throws Exception {
    file = new CompletableFuture<>();
    expireConfirmation();
    messages.connected();
    assertThat(messages.received(port.nextPacket())).as("is for others").isFalse();
  }

  @Test
  void waitInOrderWithoutBlockingTheCallerWhileTheAgentHangs() throws Exception {
    port.hang = new CountDownLatch(1);
    expireConfirmation();
    messages.forward(members, event(1));
    port.pings.acquire();
    messages.sendFirst(members, new byte[] {2});
    messages.send(members, new byte[] {3});
    assertThat(log.lines().toString()).as("the ping is pending").doesNotContain("cannot confirm");
    port.hang.countDown();
    assertThat(List.of(next()[0], next()[0], next()[0]))
        .containsExactly((byte) 1, (byte) 2, (byte) 3);
  }

  @Test
  void useTheNewKeyIfItChangesWhileTheyWait() throws Exception {
    port.hang = new CountDownLatch(1);
    expireConfirmation();
    messages.sendFirst(members, new byte[] {1});
    port.pings.acquire();
    port.key = NEW;
    file = fileWith(NEW);
    port.hang.countDown();
    assertThat(next()).containsExactly(1);
  }

  @Test
  void keepAChangeUntilTheKeyIsConfirmedAgain() throws Exception {
    port.answersPings = false;
    expireConfirmation();
    messages.sendFirst(members, new byte[] {1});
    await().until(() -> !messages.isAvailable());
    port.key = NEW; // A packet that was sent without confirmation cannot be decrypted.
    file = fileWith(NEW);
    port.answersPings = true;
    assertThat(next()).containsExactly(1);
  }
}
