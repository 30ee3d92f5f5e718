package io.github.serfhandler.app.setup;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.membership.JoinHost;
import io.github.serfhandler.membership.SigningPolicy;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class NodeFilesTest {
  private static final SigningPolicy POLICY =
      new SigningPolicy(
          List.of(SigningKey.generate("ops").publicKey(), SigningKey.generate("ci").publicKey()),
          "it's: #1");
  private static final NodeSetup SETUP =
      new NodeSetup(
          1,
          /* isFounder= */ false,
          AddressChoice.only(AddressChoiceTest.machine("eth0=10.0.0.1")),
          "",
          List.of("shop"),
          "fra",
          /* role= */ "",
          /* isEphemeral= */ true,
          Optional.of(POLICY),
          List.of(),
          List.of());

  @Test
  void keepsTheDnsNamesOfTheToken(@TempDir Path folder) throws IOException {
    Path file =
        Files.writeString(
            folder.resolve(NodeSetup.FILE),
            """
            {"cluster_id": "1", "founder": false, "advertise": "lo", "name": "", "products": "shop",
             "hosts": ["a.test", "b.test:443"]}
            """);
    NodeSetup setup = NodeSetup.read(file).orElseThrow();
    Files.writeString(file, setup.with(setup.advertise()).json());
    assertThat(NodeSetup.read(file).orElseThrow().hosts())
        .containsExactly(new JoinHost("a.test", 7947), new JoinHost("b.test", 443));
  }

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

  @Test
  void theDropInEnforcesTheSigningPolicyUnlessTheSettingsOverrideIt(@TempDir Path root)
      throws IOException {
    Path dropIn = root.resolve(NodeFiles.DROP_IN.substring(1));
    Files.createDirectories(dropIn.resolveSibling("."));
    Files.writeString(dropIn, NodeFiles.dropIn(SETUP).content());
    Settings settings = load(root, "# Empty.");
    assertThat(settings.value(SettingsTable.CONFIG_TRUSTED)).isEqualTo(POLICY.keys());
    assertThat(settings.value(SettingsTable.CONFIG_FLEET)).isEqualTo(POLICY.clusterName());
    assertThat(SETUP.signingConflict(settings)).isEmpty();
    assertThat(SETUP.signingConflict(load(root, "config.fleet: \"it's: #1\""))).isEmpty();
    assertThat(SETUP.signingConflict(load(root, "config.trusted: []")).orElseThrow())
        .contains("serf-handler.yml:1: config.trusted");
    assertThat(SETUP.signingConflict(load(root, "config.fleet: other")).orElseThrow())
        .contains("serf-handler.yml:1: config.fleet");
  }

  private static Settings load(Path root, String text) throws IOException {
    Path file = Files.writeString(root.resolve(NodeFiles.SETTINGS.substring(1)), text);
    return SettingsLoader.load(
        Map.of(), Map.of(), file, List.of(), /* acceptsInsecureFile= */ false);
  }
}
