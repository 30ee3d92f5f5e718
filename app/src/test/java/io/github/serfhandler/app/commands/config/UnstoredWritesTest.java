package io.github.serfhandler.app.commands.config;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests that each form of a write fails if no node stores its product, although a silent node
 * might. {@code StoredWritesIT} runs each command with real nodes.
 */
class UnstoredWritesTest {
  @TempDir Path folder;

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          config publish shpo db FILE             | did you mean shop
          config publish shpo db FILE --wait      | did you mean shop
          config publish shpo db FILE --rolling   | did you mean shop
          config publish shpo db FILE --version=7 | did you mean shop
          config publish shpo db FILE --dry-run   | did you mean shop
          config publish shpo db FILE --json      | did you mean shop
          config set shpo db a=1                  | did you mean shop
          config set shpo db --remove=a           | did you mean shop
          config edit shpo db                     | did you mean shop
          config delete shpo db                   | did you mean shop
          config delete shpo db --version=7       | did you mean shop
          config rollback shpo db                 | did you mean shop
          config import EXPORT                    | did you mean shop
          config set unrelated db a=1             | no responding node stores
          """)
  void aWriteThatNoNodeStoresFails(String command, String reason) throws IOException {
    Run run = run(command);
    assertThat(run.err()).as(run.toString()).contains(reason);
    assertThat(run.out()).doesNotContain("publish", "deleted");
    assertThat(run.status()).isEqualTo(1);
  }

  private Run run(String command) throws IOException {
    // Commands that start from the local value take their suggestion from the local keys.
    Path product = Files.createDirectories(folder.resolve("conf/shop"));
    Files.writeString(product.resolve("db.json"), "{\"_version\": 1}");
    Path file = Files.writeString(folder.resolve("value.json"), "{\"a\": 1}");
    Path export =
        Files.writeString(
            folder.resolve("export.json"),
            "[{\"product\":\"shpo\",\"key\":\"db\",\"version\":3,\"content\":{}}]");
    try (FakeProductNodes cluster = new FakeProductNodes()) {
      String[] args =
          (command + " " + cluster.option() + " --conf-dir=" + folder.resolve("conf"))
              .replace("FILE", file.toString())
              .replace("EXPORT", export.toString())
              .split(" ", -1);
      return command.startsWith("config edit")
          ? Run.of(EditCommand.command(Map.of("VISUAL", "cp " + file)), args)
          : Run.of(args);
    }
  }
}
