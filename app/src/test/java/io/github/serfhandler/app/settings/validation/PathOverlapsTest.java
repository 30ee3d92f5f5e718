package io.github.serfhandler.app.settings.validation;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.settings.FileSetting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.app.settings.SettingsTable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PathOverlapsTest {
  @TempDir Path folder;

  @BeforeEach
  void makesALink() throws IOException {
    Files.createDirectories(folder.resolve("tree"));
    Path unused = Files.createSymbolicLink(folder.resolve("link"), folder.resolve("tree"));
  }

  /**
   * Finds overlaps among the paths in these flags, which are written without dashes. {@code /}
   * stands for the test's folder.
   */
  private PathOverlaps overlaps(String flags) {
    Map<String, String> values = new HashMap<>(Map.of("--conf-dir", folder + "/conf"));
    for (String flag : flags.split(" ")) {
      int equals = flag.indexOf('=');
      values.merge(
          "--" + flag.substring(0, equals),
          flag.substring(equals + 1).replace("/", folder + "/").replace("_", "/"),
          (one, other) -> one.startsWith(folder.toString()) ? other : one + "\n" + other);
    }
    Settings settings = SettingsLoader.load(Map.of(), values);
    return PathOverlaps.of(
        settings, FileSetting.specs(settings), settings.get(SettingsTable.WATCH_DIR));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "conf-dir=/tree watch-dir=/link|link is the same as conf_dir, which serf-handler writes to",
        "watch-dir=/tree_.._conf|conf is the same as conf_dir, which serf-handler writes to",
        "file=env=/tree_x file=nginx=/link_x|is also written for files.render",
        "file=env=/x.prom metrics-file=/x.prom|is also written for metrics.file",
        "metrics-file=/conf_services.json|is also written for files.defaults",
        "file=template=/tree_a.conf:/link_a.conf|would overwrite its own template",
        "api-socket=/x api-cert-file=/x api-key-file=/y|is the file of api.cert_file, which would"
      })
  void findsFilesThatWouldBeLost(String flags, String fault) {
    assertThat(overlaps(flags).faults()).singleElement().asString().contains(fault);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "watch-dir=/conf_.serf-handler_x|is in the directory .serf-handler of conf_dir",
        "file=env=/conf_.serf-handler_x|is in the directory .serf-handler of conf_dir",
        "conf-dir=/tree_conf watch-dir=/link|published as configuration of the product conf",
        "watch-dir=/conf_shop|serf-handler writes the configuration of the product shop",
        "watch-dir=/tree file=json=/link_shop_db.json|would be published as the configuration key shop/db",
        "watch-dir=/tree file=template=/tree_shop_db.yml:/x|as the configuration key shop/db",
        "file=env=/conf_shop_db.json|is where conf_dir stores the configuration key shop/db",
      })
  void warnsOfWhatNobodyExpects(String flags, String warning) {
    PathOverlaps overlaps = overlaps(flags);
    assertThat(overlaps.faults()).isEmpty();
    assertThat(overlaps.warnings()).singleElement().asString().contains(warning);
  }

  @ParameterizedTest
  @CsvSource({
    "watch-dir=/tree",
    "conf-dir=/tree_a_conf watch-dir=/tree",
    "conf-dir=/tree_.conf watch-dir=/tree",
    "watch-dir=/conf_a_b",
    "watch-dir=/tree file=env=/tree_shop_db.env",
    "file=json=/conf_services.json",
    "file=env=/a file=template=/a:/b",
    "metrics-file=/conf_x.prom"
  })
  void acceptsWhatDoesNoHarm(String flags) {
    assertThat(overlaps(flags)).isEqualTo(new PathOverlaps(List.of(), List.of()));
  }

  @Test
  void namesSettingsThatNeedAnother() {
    Settings settings =
        SettingsLoader.load(
            Map.of(), Map.of("--deletes", "on", "--dns-ttl", "2s", "--dns-node-ttl", "3s"));
    assertThat(UnusedSettings.of(settings))
        .containsExactly(
            "--deletes: watch.deletes: has no effect, because no configuration source is set; set etcd.endpoints, watch.dir or watch.store, or remove it",
            "--dns-ttl: dns.ttl, dns.node_ttl: has no effect, because the DNS server is disabled; set dns.listen or dns.bridge, or remove it");
    assertThat(UnusedSettings.of(Settings.defaults())).isEmpty();
  }
}
