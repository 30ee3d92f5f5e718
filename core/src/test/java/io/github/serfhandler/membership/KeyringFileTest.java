package io.github.serfhandler.membership;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class KeyringFileTest {
  private final Keyring first = Keyring.generate();

  @TempDir Path temp;

  @Test
  void keepsTheLastKeysWhileSerfRewritesTheFile() throws IOException {
    Path path = Files.writeString(temp.resolve("keyring"), first.json());
    KeyringFile file = KeyringFile.open(path);
    Files.writeString(path, "");
    assertThat(file.current()).isEqualTo(first);
    assertThat(file.readProblems())
        .extracting(Problem::code)
        .containsExactly(ProblemCode.KEYRING_UNREADABLE);

    Keyring both = new Keyring(List.of(Keyring.generate().keys().get(0), first.keys().get(0)));
    Files.writeString(path, both.json());
    assertThat(file.current()).isEqualTo(both);
    assertThat(file.readProblems()).isEmpty();
    assertThat(file.rotationProblems())
        .extracting(Problem::code)
        .containsExactly(ProblemCode.KEY_ROTATION_INCOMPLETE);
    Files.setLastModifiedTime(path, FileTime.from(Instant.now().minusSeconds(61)));
    assertThat(file.rotationProblems())
        .extracting(Problem::severity)
        .containsExactly(Problem.Severity.WARNING);
    assertThat(both.peerSecrets())
        .endsWith(first.peerSecrets().get(0))
        .doesNotHaveDuplicates()
        .doesNotContainAnyElementsOf(both.keys());
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "[]", "secret", "[\"secret\"]", "[\"c2VjcmV0\"]", "{\"secret\": 1}"})
  void rejectsAnInvalidFileWithoutQuotingIt(String content) throws IOException {
    Path path = Files.writeString(temp.resolve("keyring"), content);
    assertThatIOException()
        .isThrownBy(() -> KeyringFile.open(path))
        .withMessage(path + ": it is not a JSON list of gossip encryption keys");
  }
}
