package io.github.serfhandler.app.diagnostics;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsLoader;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MachineProblemsTest {
  @TempDir Path folder;

  private List<String> missing = List.of();

  @Test
  void findsSettingsThatWereChangedSinceTheyWereRead() throws IOException {
    Path file = Files.writeString(folder.resolve("a.yml"), "products: p\n");
    Settings settings = SettingsLoader.load(Map.of(), Map.of("--config", file.toString()));
    assertThat(look(settings).settings()).isEmpty();
    Files.setLastModifiedTime(file, FileTime.from(Instant.EPOCH));
    assertThat(look(settings).settings())
        .singleElement()
        .asString()
        .startsWith(
            "the settings have changed but have not been reloaded: " + file + " was changed")
        .endsWith("run: systemctl reload serf-handler");
    Files.delete(file);
    assertThat(look(settings).settings()).isEmpty();
  }

  /** This happens when Serf's RPC key is rotated. */
  @Test
  void findsSecretsThatWereChangedSinceTheyWereRead() throws IOException {
    Path key = Files.writeString(folder.resolve("rpc.key"), "old");
    Settings settings = SettingsLoader.load(Map.of(), Map.of("--rpc-auth-file", key.toString()));
    MachineProblems machine = new MachineProblems(settings, () -> missing);
    Files.setLastModifiedTime(key, FileTime.from(Instant.EPOCH));

    assertThat(machine.settings()).singleElement().asString().contains(key + " was changed after");
    assertThat(machine.hasOnlyNewSecrets()).isTrue();
  }

  @Test
  void joinsTheProgramsThatAreMissing() {
    assertThat(look(Settings.defaults()).programs()).isEmpty();
    missing = List.of("a");
    assertThat(look(Settings.defaults()).programs().get(0))
        .hasToString("a program named in the settings cannot be run: a");
    missing = List.of("a", "b", "c", "d");
    assertThat(look(Settings.defaults()).programs().get(0))
        .hasToString("4 programs named in the settings cannot be run: a; b; c and 1 more");
  }

  private MachineProblems look(Settings settings) {
    return new MachineProblems(settings, () -> missing);
  }

  /** FullDiskIT covers a full disk. */
  @Test
  void findsNothingWrongWithAHealthyDisk() {
    assertThat(MachineProblems.disk(folder)).isEmpty();
    assertThat(MachineProblems.disk(folder.resolve("missing"))).isEmpty();
  }
}
