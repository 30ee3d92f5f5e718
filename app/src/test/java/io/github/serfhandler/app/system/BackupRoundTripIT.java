package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.TestSeed;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Random;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * A property test: after random commands and API requests, an export that is imported into a new
 * cluster gives the same versions, the same files and the same responses of the KV API.
 */
@Timeout(600)
class BackupRoundTripIT {
  private static final int CHANGES = 120;

  @RegisterExtension final SerfCluster serf = SerfCluster.create();
  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path temp;

  @ParameterizedTest(name = "signed: {0}")
  @ValueSource(booleans = {false, true})
  void restoresTheSameState(boolean isSigned) throws Exception {
    String settings = isSigned ? signingSettings() : "";
    BackupNode original = new BackupNode(serf, programs, temp, "original", settings);
    Random random = new Random(2 * TestSeed.get() + (isSigned ? 1 : 0));
    RandomChanges changes = new RandomChanges(random, original, temp.resolve("value.json"));
    for (int i = 0; i < CHANGES; i++) {
      changes.next();
    }
    String export = original.config("export").assertDone().out();
    assertThat(export).contains("\"text\":").hasSizeGreaterThan(500);
    String backup = Files.writeString(temp.resolve("backup.json"), export).toString();

    BackupNode restored = new BackupNode(serf, programs, temp, "restored", settings);
    restored.config("import --wait", backup).assertDone();

    assertThat(restored.config("export").assertDone().out()).isEqualTo(export);
    assertThat(restored.files()).isEqualTo(original.files());
    Waiting.until(
        "the same pairs", () -> assertThat(restored.pairs("")).isEqualTo(original.pairs("")));
    for (BackupNode node : new BackupNode[] {original, restored}) {
      assertThat(node.config("import", backup).assertDone().out().lines())
          .allMatch(line -> line.startsWith("unchanged "));
    }
  }

  private String signingSettings() {
    Path key = temp.resolve("ops.key");
    String trusted = Run.of("config", "keygen", "ops", "--out=" + key).out().strip();
    return "config.trusted: %s\nconfig.signing_key_file: %s\nconfig.fleet: test"
        .formatted(trusted, key);
  }
}
