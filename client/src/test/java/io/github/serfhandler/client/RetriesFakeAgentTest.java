package io.github.serfhandler.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.client.SerfCommandException.Reason;
import io.github.serfhandler.testkit.Exchange;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.MsgpackValues;
import java.util.List;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests retries against an agent that stops, restarts and rejects commands. */
class RetriesFakeAgentTest {

  private final FakeAgent agent = FakeAgent.start();
  private final SerfClient client = TestClients.open(agent);

  @AfterEach
  void closeBoth() {
    client.close();
    agent.close();
  }

  @Test
  void explainsHowToFixAMissingAgent() {
    agent.stop();
    assertThatThrownBy(client::members)
        .isInstanceOfSatisfying(
            SerfConnectionException.class, e -> assertThat(e.retrySafe()).isTrue())
        .hasMessageContaining(agent.rpcAddr())
        .hasMessageContaining("start it, or correct the RPC address")
        .hasMessageNotContaining("\n");
  }

  @Test
  void retriesReadsAfterTheAgentRestarted() {
    assertThat(client.members()).hasSize(1);
    restartUnseen();
    assertThat(client.members()).hasSize(1);
    assertThat(agent.accepted()).isEqualTo(2);
  }

  @Test
  void repeatsACommandAfterAnIdleConnectionWasReset() {
    assertThat(client.members()).hasSize(1);
    agent.resetConnections();
    Awaitility.await().until(() -> agent.connected() == 0);
    assertThat(client.members()).hasSize(1);
    agent.resetConnections();
    Awaitility.await().until(() -> agent.connected() == 0);
    client.event("deploy", Payload.EMPTY);
    assertThat(agent.requests("event")).hasSize(1);
  }

  @Test
  void sendsAChangeOnceAfterTheAgentRestarted() {
    client.event("first", Payload.EMPTY);
    client.setTags(TagChange.none().set("a", "1"));
    restartUnseen();
    client.event("second", Payload.EMPTY);
    client.setTags(TagChange.none().set("a", "2"));
    assertThat(agent.requests("event")).hasSize(2);
    assertThat(agent.requests("tags")).hasSize(2);
  }

  @Test
  void neverSendsACommandTwice() {
    client.stats();
    agent.on("members", Exchange::close);
    assertThatThrownBy(client::members)
        .isInstanceOfSatisfying(
            SerfConnectionException.class, e -> assertThat(e.retrySafe()).isTrue());
    assertThat(agent.requests("members")).hasSize(1);
    agent.on("event", Exchange::close);
    assertThatThrownBy(() -> client.event("deploy", Payload.EMPTY))
        .isInstanceOfSatisfying(
            SerfConnectionException.class, e -> assertThat(e.retrySafe()).isFalse());
    assertThat(agent.requests("event")).hasSize(1);
    agent.on("force-leave", Exchange::close);
    assertThatThrownBy(() -> client.forceLeave("n", false))
        .isInstanceOfSatisfying(
            SerfConnectionException.class, e -> assertThat(e.retrySafe()).isFalse());
    assertThat(agent.requests("force-leave")).hasSize(1);
    agent.on("tags", Exchange::close);
    assertThatThrownBy(() -> client.setTags(TagChange.none().set("a", "b")))
        .isInstanceOfSatisfying(
            SerfConnectionException.class, e -> assertThat(e.retrySafe()).isTrue());
    assertThat(agent.requests("tags")).hasSize(1);
  }

  @Test
  void reportsAConnectionThatIsClosedAtOnce() {
    agent.closeAtAccept(1);
    assertThatThrownBy(client::members).isInstanceOf(SerfConnectionException.class);
    assertThat(client.members()).hasSize(1);
  }

  @Test
  void anUnsupportedCommandDoesNotAffectTheNext() {
    agent.on(
        "get-coordinate",
        x -> {
          x.error("Unsupported command");
          x.close();
        });
    assertThatThrownBy(() -> client.coordinate("a"))
        .isInstanceOfSatisfying(
            SerfCommandException.class, e -> assertThat(e.reason()).isEqualTo(Reason.UNSUPPORTED));
    assertThat(client.members()).hasSize(1);
  }

  @Test
  void readsTheBodyOfAnErrorResponse() {
    agent.once(
        "join",
        x ->
            x.error(
                "2 errors occurred:\n"
                    + "\t* Failed to join 10.0.0.1: dial\n"
                    + "\t* Failed to join x: no\n\n",
                MsgpackValues.map("Num", 0)));
    assertThatThrownBy(() -> client.join(List.of("10.0.0.1", "x"), false))
        .isInstanceOf(SerfCommandException.class)
        .hasMessageContaining("Failed to join 10.0.0.1: dial; Failed to join x: no")
        .hasMessageNotContaining("\n");
    agent.once(
        "list-keys",
        x ->
            x.error(
                "1/2 nodes reported success",
                MsgpackValues.map(
                    "Messages",
                    MsgpackValues.map("b", "no keyring"),
                    "NumNodes",
                    2,
                    "NumResp",
                    1)));
    assertThatThrownBy(client::listKeys)
        .isInstanceOfSatisfying(
            SerfKeyException.class, e -> assertThat(e.response().nodes()).isEqualTo(2))
        .hasMessageContaining("no keyring");
    assertThat(client.join(List.of("10.0.0.1"), true)).isEqualTo(1);
    assertThat(agent.accepted()).isEqualTo(1);
  }

  @Test
  void escapesTheAgentsErrorTextToOneLine() {
    agent.once("event", x -> x.error("bad\n\u001b[31mred\u001b[0m\r\nand \u202e more"));
    assertThatThrownBy(() -> client.event("deploy", Payload.EMPTY))
        .isInstanceOfSatisfying(
            SerfCommandException.class, e -> assertThat(e.reason()).isEqualTo(Reason.OTHER))
        .message()
        .doesNotContain("\n", "\r", "\u001b", "\u202e")
        .contains("and \\u202e more");
    assertThat(client.members()).hasSize(1);
    assertThat(agent.accepted()).isEqualTo(1);
  }

  @Test
  void doesNotSendAnInvalidRequest() {
    assertThatThrownBy(() -> client.event("deploy", Payload.of(new byte[100_000])))
        .isInstanceOf(IllegalArgumentException.class);
    assertThatThrownBy(() -> client.event("", Payload.EMPTY))
        .isInstanceOf(IllegalArgumentException.class);
    assertThat(agent.requests("event")).isEmpty();
    client.event("deploy", Payload.EMPTY);
    assertThat(agent.requests("event")).hasSize(1);
  }

  private void restartUnseen() {
    agent.stop();
    Awaitility.await().until(() -> agent.connected() == 0);
    agent.restart();
  }
}
