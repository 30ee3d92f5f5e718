package io.github.serfhandler.membership;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ClusterSecretTest {
  private static final String SECRET = "q3Zk0m1Xb7RrT9wYc2LhV5nJd8sGf4uPa6eKi+Ox/0E=";

  /** Machines of different releases must derive the same values, which are HMAC-SHA256. */
  @ParameterizedTest
  @ValueSource(strings = {"", "\n", "\r\n", " \n\n"})
  void derivesTheSameValuesInEveryRelease(String lineEnd) {
    assertThat(ClusterSecret.parse(SECRET + lineEnd))
        .isEqualTo(
            new ClusterSecret(
                0xdc5a661d667533cbL,
                new Keyring(List.of("2VjWiL/iML1OWBTonb5NF+BItqMMdZtcbnGkjKaCRhY="))));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "9f86d081884c7d659a2feaa0c55ad015",
        "123e4567-e89b-12d3-a456-426614174000",
        "${x!Kd0#mPq9(zR2]wV7<bN4&cT1?hL8*"
      })
  void acceptsWhatCommonToolsGenerate(String secret) {
    assertThat(ClusterSecret.parse(secret).keyring())
        .isNotEqualTo(ClusterSecret.parse(SECRET).keyring());
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "hunter2",
        "9f86d081884c7d659a2feaa0c55ad01",
        "xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx",
        "${random_password.serf_handler_secret.result}",
        "{{vault_serf_handler_cluster_secret}}",
        "An error occurred (AccessDenied) when calling the GetSecretValue operation",
        SECRET + "\n" + SECRET,
        "shj1." + SECRET
      })
  void rejectsAWeakSecretWithoutQuotingIt(String secret) {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> ClusterSecret.parse(secret))
        .withMessageNotContaining(secret);
  }

  @Test
  void printsNoKey() {
    ClusterSecret secret = ClusterSecret.parse(SECRET);
    assertThat(secret.toString()).doesNotContain(SECRET, secret.keyring().keys().get(0));
  }
}
