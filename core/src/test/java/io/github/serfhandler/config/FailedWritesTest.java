package io.github.serfhandler.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.files.FailingDirectories;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonObject;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FailedWritesTest {
  private static final Key KEY = new Key("shop", "db");

  private final FailingDirectories disk = new FailingDirectories();
  @TempDir Path folder;

  private LocalStore open() {
    return new LocalStore(folder, disk.store, Clock.systemUTC(), /* history= */ 0, notice -> {});
  }

  private static Update version(int number) {
    return Update.of(KEY, number, JsonObject.builder().put("number", number).build());
  }

  @Test
  void failsIfTheDirectoryOfTheHistoryFileCannotBeSynced() throws InterruptedException {
    LocalStore store = open();
    var unused = store.apply(version(1), "api");
    disk.error = "Input/output error";
    assertThatThrownBy(() -> store.apply(version(2), "api")).isInstanceOf(StoreException.class);
  }

  @Test
  void repairsAValueFileThatHasMissedTwoVersions() throws Exception {
    for (int number = 1; number <= 3; number++) {
      var unused = open().apply(version(number), "api");
      Files.write(KEY.file(folder), version(1).fileBytes());
    }
    var unused = open().apply(version(3), "api");
    assertThat(KEY.file(folder)).hasBinaryContent(version(3).fileBytes());
  }
}
