package io.github.serfhandler.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.github.serfhandler.client.LogStream.LogLevel;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.Installed;
import io.github.serfhandler.testkit.Records;
import io.github.serfhandler.testkit.Request;
import java.io.BufferedReader;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests authentication with a right, a wrong and a missing key. */
class AuthFakeAgentTest {

  private static final String KEY = "open sesame";

  private final FakeAgent agent = FakeAgent.start().authKey(KEY);

  @AfterEach
  void closeAgent() {
    agent.close();
  }

  @Test
  void sendsTheKeyRightAfterTheHandshake() {
    try (SerfClient client = withKey(KEY)) {
      assertThat(client.members()).hasSize(1);
      client.event("deploy", Payload.EMPTY);
      client.setTags(TagChange.none().set("a", "b"));
    }
    assertThat(agent.requests())
        .extracting(Request::command)
        .containsExactly("handshake", "auth", "members", "event", "handshake", "auth", "tags");
  }

  @Test
  void aWrongKeyIsAnAuthErrorWithoutTheKeyInIt() {
    try (SerfClient client = withKey("hunter2")) {
      for (int i = 1; i <= 2; i++) {
        assertThatThrownBy(client::members)
            .isInstanceOf(SerfAuthException.class)
            .hasMessageContaining(agent.rpcAddr())
            .hasMessageNotContainingAny("hunter2", KEY);
        assertThat(agent.accepted()).isEqualTo(i);
      }
      agent.authKey("hunter2");
      assertThat(client.members()).hasSize(1);
    }
  }

  @Test
  void doesNotSendTheKeyToAnotherUsersProgram() throws Exception {
    assumeTrue((int) Files.getAttribute(Path.of("/proc/self"), "unix:uid") == 0, "needs root");
    Installed.assume("/usr/bin/python3");
    // This listener accepts any handshake, then prints the next data that it receives.
    String listener =
        """
        import socket
        s = socket.create_server(("127.0.0.1", 0))
        print(s.getsockname()[1], flush=True)
        c, _ = s.accept()
        c.recv(4096)
        c.sendall(b"\\x82\\xa3Seq\\x01\\xa5Error\\xa0")
        print(repr(c.recv(4096)), flush=True)
        """;
    Process process =
        new ProcessBuilder(
                "setpriv",
                "--reuid=65534",
                "--regid=65534",
                "--clear-groups",
                "/usr/bin/python3",
                "-c",
                listener)
            .redirectErrorStream(true)
            .start();
    try (BufferedReader output = process.inputReader()) {
      int port = Integer.parseInt(output.readLine());
      SerfClientOptions.Builder options =
          SerfClientOptions.builder().address("127.0.0.1", port).authKey(KEY);
      try (SerfClient client = SerfClient.open(options.build())) {
        assertThatThrownBy(client::members)
            .isInstanceOf(SerfConnectionException.class)
            .hasMessageStartingWith("not sending the RPC key to 127.0.0.1:" + port)
            .hasMessageContaining("65534")
            .hasMessageNotContaining(KEY);
      }
      assertThat(output.readLine()).isEqualTo("b''");
    } finally {
      process.destroyForcibly();
    }
  }

  @Test
  void aMissingKeyIsAnAuthErrorAndLaterRepliesStillMatch() {
    try (SerfClient client = withKey("")) {
      // The agent takes the unread body for another request, and responds to that too.
      assertThatThrownBy(() -> client.setTags(TagChange.none().set("a", "b")))
          .isInstanceOf(SerfAuthException.class);
      assertThatThrownBy(() -> client.event("deploy", Payload.ofText("x")))
          .isInstanceOf(SerfAuthException.class);
      assertThatThrownBy(client::members).isInstanceOf(SerfAuthException.class);
      assertThatThrownBy(() -> client.query(QueryRequest.of("q")))
          .isInstanceOf(SerfAuthException.class);
      assertThatThrownBy(() -> client.stream(EventFilter.all()))
          .isInstanceOf(SerfAuthException.class);
      assertThatThrownBy(() -> client.monitor(LogLevel.INFO)).isInstanceOf(SerfAuthException.class);
      agent.authKey(null);
      client.setTags(TagChange.none().set("a", "b"));
      assertThat(client.stats().tags()).containsEntry("a", "b");
    }
  }

  @Test
  void rejectsAKeyIfTheAgentHasNone() {
    agent.authKey(null);
    try (SerfClient client = withKey(KEY)) {
      assertThatThrownBy(client::members).isInstanceOf(SerfAuthException.class);
    }
  }

  @Test
  void aStreamEndsWhenTheAgentRestartsWithAnotherKey() {
    try (SerfClient client = withKey(KEY);
        EventStream stream = client.stream(EventFilter.parse("user"))) {
      agent.awaitStream("stream").send(Records.user(1, "before", new byte[0]));
      assertThat(stream.take()).isInstanceOf(UserEvent.class);
      agent.authKey("another");
      agent.killConnections();
      assertThatThrownBy(
              () -> {
                while (true) {
                  stream.take();
                }
              })
          .isInstanceOf(SerfAuthException.class);
    }
  }

  private SerfClient withKey(String key) {
    return SerfClient.open(TestClients.at(agent).authKey(key).build());
  }
}
