package io.github.serfhandler.app.settings;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.config.ConfigIndex;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.schedule.Scheduler;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LocalConfigurationTest {
  private static final Key KEY = new Key("shop", "db");

  @TempDir Path folder;

  private static Settings settings(Path confDir, String mode) {
    return SettingsLoader.load(
        Map.of(), Map.of("--conf-dir", confDir.toString(), "--config-mode", mode));
  }

  @Test
  void writesAMissingFileWithTheModeOfTheLastReload() throws Exception {
    Settings before = settings(folder, "0644");
    try (LocalConfiguration configuration = new LocalConfiguration(Scheduler.SYSTEM);
        ConfigIndex index = configuration.index(before)) {
      LocalStore store = configuration.store(before);
      assertThat(store.apply(Update.of(KEY, 1, JsonObject.EMPTY), "event").changed()).isTrue();

      assertThat(configuration.store(settings(folder, "0600"))).isSameAs(store);
      Files.delete(KEY.file(folder));
      assertThat(index.refresh(List.of("shop")).problems()).isEmpty();

      assertThat(Files.getPosixFilePermissions(KEY.file(folder)))
          .isEqualTo(PosixFilePermissions.fromString("rw-------"));
    }
  }

  @Test
  void hasAnotherStoreAndIndexForAnotherDirectory() {
    Settings next = settings(folder.resolve("b"), "0600");
    try (LocalConfiguration configuration = new LocalConfiguration(Scheduler.SYSTEM);
        ConfigIndex first = configuration.index(settings(folder.resolve("a"), "0600"));
        ConfigIndex second = configuration.index(next)) {
      assertThat(first.store().folder()).isEqualTo(folder.resolve("a"));
      assertThat(second.store().folder()).isEqualTo(folder.resolve("b"));
      assertThat(configuration.store(next)).isSameAs(LocalStore.of(second.store()));
    }
  }
}
