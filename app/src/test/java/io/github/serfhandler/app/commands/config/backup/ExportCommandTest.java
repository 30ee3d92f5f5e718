package io.github.serfhandler.app.commands.config.backup;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code config export} with files that cannot be exported. */
class ExportCommandTest {
  private static final String ONLY_GOOD =
      "[\n{\"product\":\"shop\",\"key\":\"good\",\"version\":2,\"content\":{}}\n]\n";

  @TempDir Path conf;

  @BeforeEach
  void publishOneKey() throws InterruptedException {
    publish("good");
  }

  private void publish(String name) throws InterruptedException {
    FileStore files = new FileStore(Clock.systemUTC(), line -> {});
    var unused =
        new LocalStore(conf, files, Clock.systemUTC(), 2, line -> {})
            .apply(Update.of(new Key("shop", name), 2, JsonObject.EMPTY), "test");
  }

  private Run export() {
    return Run.of("config", "export", "--conf-dir=" + conf);
  }

  private void assertOnlyFails(String key) {
    Run run = export();
    assertThat(run.status()).isEqualTo(1);
    assertThat(run.err()).contains(key + " was not exported: ", "1 of 2 keys failed");
    assertThat(run.out()).isEqualTo(ONLY_GOOD);
  }

  @Test
  void writesTheFormatOfEarlierReleases() {
    assertThat(export().assertDone().out()).isEqualTo(ONLY_GOOD);
  }

  @Test
  void namesAKeyWhoseDataIsLostAndExportsTheOthers() throws Exception {
    publish("damaged");
    try (Stream<Path> files = Files.walk(conf)) {
      for (Path file :
          files.filter(one -> one.toFile().getName().startsWith("damaged.")).toList()) {
        Files.writeString(file, "garbage");
      }
    }
    assertOnlyFails("shop/damaged");
  }

  /** The file fits into 1 MiB only because it has no escapes, unlike those that nodes write. */
  @Test
  void namesAnUnpublishedFileThatAnImportWouldReject() throws IOException {
    String text = "\u007f".repeat(500_000);
    Files.writeString(conf.resolve("shop/big.json"), "{\"_version\":1,\"a\":\"" + text + "\"}");
    assertOnlyFails("shop/big");
  }

  @Test
  void warnsOfAFileThatIsNotConfiguration() throws IOException {
    Files.writeString(conf.resolve("shop/notes.json"), "{}");
    Run run = export();
    assertThat(run.status()).isZero();
    assertThat(run.err()).contains("skipping", "notes.json");
    assertThat(run.out()).isEqualTo(ONLY_GOOD);
  }
}
