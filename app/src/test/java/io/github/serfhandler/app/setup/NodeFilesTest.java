package io.github.serfhandler.app.setup;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.json.JsonValue;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class NodeFilesTest {
  private static final NodeSetup SETUP =
      new NodeSetup(
          1,
          /* isFounder= */ false,
          AddressChoice.only(AddressChoiceTest.machine("eth0=10.0.0.1")),
          "",
          List.of("shop"),
          "fra",
          /* isEphemeral= */ true);

  @Test
  void savesTheChoicesForTheNextCommand(@TempDir Path folder) throws IOException {
    Path file = Files.writeString(folder.resolve(NodeSetup.FILE), NodeFiles.setup(SETUP).content());
    assertThat(NodeSetup.read(file)).contains(SETUP);
  }

  @Test
  void anUpgradeAddsTheCpuWeightToAUnitThatHasOnlyNice() {
    String unit = NodeFiles.serfUnit(Path.of("/usr/bin/serf")).content();
    String earlier = unit.replaceFirst("#.*\nCPUWeight=1000\n", "");
    assertThat(earlier).contains("\nNice=-10\n").doesNotContain("CPUWeight");
    assertThat(NodeFiles.upgradedSerfUnit(earlier).content()).isEqualTo(unit);
    assertThat(NodeFiles.upgradedSerfUnit(unit).content()).isEqualTo(unit);
  }

  @ParameterizedTest
  @ValueSource(strings = {"Nice=3", "CPUWeight=50", "CPUShares=512"})
  void anUpgradeKeepsTheOperatorsOwnPriority(String line) {
    assertThat(NodeFiles.upgradedSerfUnit("[Service]\n" + line + "\n").content())
        .contains(line)
        .doesNotContain("CPUWeight=1000");
  }

  @Test
  void configuresTheZoneAndEphemeralAsSerfTags() {
    JsonValue config = JsonValue.parse(NodeFiles.serfConfig(SETUP, "key").content());
    assertThat(config.required("tags").required("zone").asText()).isEqualTo("fra");
    assertThat(config.required("tags").required("ephemeral").asText()).isEqualTo("true");
  }
}
