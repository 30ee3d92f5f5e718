package io.github.serfhandler.client.internal;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.client.SerfAuthException;
import io.github.serfhandler.client.SerfCommandException;
import io.github.serfhandler.client.SerfCommandException.Reason;
import io.github.serfhandler.client.SerfConnectionException;
import io.github.serfhandler.client.SerfException;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class AgentErrorsTest {

  /** Error texts copied from the sources of Serf 0.9.4 and 0.11.0. */
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          EVENT       | Unsupported command                                                     | UNSUPPORTED      | true
          QUERY       | Queries cannot contain the '_serf_' prefix                              | OTHER            | false
          TAGS        | Encoded length of tags exceeds limit of 512 bytes                       | TOO_LARGE        | true
          EVENT       | user event exceeds configured limit of 512 bytes before encoding        | TOO_LARGE        | true
          EVENT       | user event exceeds sane limit of 9216 bytes before encoding             | TOO_LARGE        | true
          EVENT       | encoded user event exceeds configured limit of 512 bytes after encoding | TOO_LARGE        | true
          EVENT       | encoded user event exceeds reasonable limit of 9216 bytes after encoding | TOO_LARGE       | true
          QUERY       | query exceeds limit of 1024 bytes                                       | TOO_LARGE        | true
          RESPOND     | failed to respond to key query: response exceeds limit of 1024 bytes    | TOO_LARGE        | true
          RESPOND     | No pending queries matching ID                                          | TOO_LATE         | true
          RESPOND     | failed to respond to key query: response is past the deadline           | TOO_LATE         | true
          RESPOND     | failed to respond to key query: response already sent                   | TOO_LATE         | true
          FORCE_LEAVE | timed out broadcasting node removal                                     | OTHER            | false
          TAGS        | timeout waiting for update broadcast                                    | OTHER            | true
          LEAVE       | timeout while waiting for graceful leave                                | OTHER            | false
          JOIN        | Serf can't Join after Leave or Shutdown                                 | OTHER            | true
          LEAVE       | Leave already in progress                                               | OTHER            | false
          LEAVE       | Leave called after Shutdown                                             | OTHER            | false
          USE_KEY     | 2/2 nodes reported failure                                              | OTHER            | true
          USE_KEY     | 1/2 nodes reported success                                              | OTHER            | true
          EVENT       | something new                                                           | OTHER            | false
          """)
  void mapsTheAgentsErrorTexts(RpcCommand command, String text, Reason reason, boolean retrySafe) {
    SerfException e = AgentErrors.of(command, "h:1", text);
    assertThat(e)
        .isInstanceOfSatisfying(
            SerfCommandException.class,
            refusal -> {
              assertThat(refusal.reason()).isEqualTo(reason);
              assertThat(refusal.agentText()).isEqualTo(text);
            })
        .hasMessageStartingWith("the Serf agent at h:1 rejected '" + command.word() + "' (");
    assertThat(e.retrySafe()).isEqualTo(retrySafe);
  }

  @ParameterizedTest
  @ValueSource(strings = {"Authentication required", "Invalid authentication token"})
  void recognisesAuthErrors(String text) {
    SerfException e = AgentErrors.of(RpcCommand.MEMBERS, "h:1", text);
    assertThat(e).isInstanceOf(SerfAuthException.class).hasMessageContaining("h:1");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"Unsupported IPC version", "Handshake required", "Handshake already performed"})
  void recognisesProtocolErrors(String text) {
    SerfException e = AgentErrors.of(RpcCommand.MEMBERS, "h:1", text);
    assertThat(e).isInstanceOf(SerfConnectionException.class).hasMessageEndingWith(text);
  }
}
