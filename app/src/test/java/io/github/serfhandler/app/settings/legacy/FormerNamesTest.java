package io.github.serfhandler.app.settings.legacy;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.settings.legacy.FormerNames.FormerName;
import io.github.serfhandler.config.PublicKey;
import io.github.serfhandler.source.KeyLayout;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FormerNamesTest {
  private static final String KEY = "ops:7JS4ll4vyLQcJbHXky4_cmQLoNFRw46iD_KoJRuT6BQ";

  /** Variables that the first reference page of the settings documented, with sample values. */
  private static final Map<String, String> VALUES =
      Map.ofEntries(
          Map.entry("SERF_HANDLER_DEFAULT_FILES", "off"),
          Map.entry("SERF_HANDLER_FILES", "haproxy=/etc/haproxy/serf.cfg"),
          Map.entry("SERF_HANDLER_GUARD", "off"),
          Map.entry("SERF_HANDLER_HANDLERS", "/etc/serf-handler/handlers"),
          Map.entry("SERF_HANDLER_SCRIPTS", "user:deploy=/etc/serf/deploy.sh"),
          Map.entry("SERF_HANDLER_HANDLER_TIMEOUT", "5m"),
          Map.entry("SERF_HANDLER_HANDLER_QUEUE", "100"),
          Map.entry("SERF_HANDLER_ANSWER_LIMIT", "4096"),
          Map.entry("SERF_HANDLER_TRUSTED", KEY),
          Map.entry("SERF_HANDLER_SIGNING_KEY", "/etc/serf-handler/ops.key"),
          Map.entry("SERF_HANDLER_EVENT_LIMIT", "600"),
          Map.entry("SERF_HANDLER_QUERY_LIMIT", "1300"));

  @Test
  void everyFormerVariableGivesItsSettingTheValue() {
    Settings settings = SettingsLoader.load(VALUES, Map.of());
    assertThat(settings.formerNames())
        .extracting(FormerName::name)
        .containsExactlyInAnyOrderElementsOf(VALUES.keySet());
    for (FormerName former : settings.formerNames()) {
      Setting<?> setting =
          SettingsTable.ALL.stream()
              .filter(each -> former.replacement().equals("now " + each.variable()))
              .findFirst()
              .orElseThrow();
      assertThat(settings.text(setting)).as(former.name()).isEqualTo(VALUES.get(former.name()));
      assertThat(settings.origin(setting)).hasToString(former.name());
    }
  }

  @Test
  void thePresentVariableAndAFlagOverrideTheFormerOne() {
    Map<String, String> both =
        Map.of("SERF_HANDLER_GUARD", "off", "SERF_HANDLER_GUARD_ENABLED", "on");
    Settings settings = SettingsLoader.load(both, Map.of());
    assertThat(settings.value(SettingsTable.GUARD)).isTrue();
    assertThat(settings.formerNames()).isEmpty();
    settings = SettingsLoader.load(VALUES, Map.of("--trusted", KEY.replace("ops", "ci")));
    assertThat(settings.value(SettingsTable.CONFIG_TRUSTED))
        .extracting(PublicKey::name)
        .isEqualTo(List.of("ci"));
  }

  @Test
  void aPrefixOfEtcdIsTheBeginOfItsKeys() {
    Map<String, String> flags = Map.of("--prefix", "/config/");
    Settings settings = SettingsLoader.load(Map.of(), flags);
    assertThat(settings.text(SettingsTable.WATCH_KEYS)).isEqualTo("/config/PRODUCT/KEY");
    assertThat(settings.formerNames())
        .containsExactly(new FormerName("--prefix", "now watch.keys: /config/PRODUCT/KEY"));

    Map<String, String> variable = Map.of("SERF_HANDLER_ETCD_PREFIXES", "/config,/site");
    settings = SettingsLoader.load(variable, Map.of("--keys", "/KEY/of/PRODUCT"));
    assertThat(settings.text(SettingsTable.WATCH_KEYS))
        .isEqualTo("/config/KEY/of/PRODUCT\n/site/KEY/of/PRODUCT");

    settings = SettingsLoader.load(variable, Map.of("--keys", "/config/PRODUCT/KEY"));
    assertThat(settings.text(SettingsTable.WATCH_KEYS))
        .as("somebody has changed the keys, but not removed the prefixes")
        .startsWith("/config/PRODUCT/KEY\n");
  }

  @Test
  void settingsThatAreNoMoreStayValidInTheFile(@TempDir Path directory) throws IOException {
    Path file = directory.resolve("conf.yml");
    Files.writeString(file, "etcd: {prefixes: [/a, /b], lock: off}\n");
    Settings settings = SettingsLoader.load(Map.of(), Map.of("--config", file.toString()));
    assertThat(settings.value(SettingsTable.WATCH_KEYS))
        .containsExactly(KeyLayout.parse("/a/PRODUCT/KEY"), KeyLayout.parse("/b/PRODUCT/KEY"));
    assertThat(settings.origin(SettingsTable.WATCH_KEYS)).hasToString(file + ":1");
    assertThat(settings.formerNames())
        .extracting(FormerName::toString)
        .containsExactly(
            "etcd.prefixes (now watch.keys: [/a/PRODUCT/KEY, /b/PRODUCT/KEY])",
            "etcd.lock (no longer needed)");
  }

  @Test
  void commandsThatWatchEtcdAcceptItsFormerFlags() {
    String change =
        "agent --check --prefix=/config --lock=off --endpoints=127.0.0.1:1 --rpc-addr=127.0.0.1:1 --conf-dir=/none";
    Run.of(change.split(" ")).assertDone();
    Run.of("members", "--prefix=/config").assertFailed(2, "unknown option --prefix");
  }

  @Test
  void membersMayBeReadMoreOftenThanTheAgentIsCheckedByDefault() {
    Settings settings = SettingsLoader.load(Map.of(), Map.of("--poll-members-max", "100ms"));
    assertThat(settings.value(SettingsTable.POLL_PROBE)).isEqualTo(Duration.ofMillis(100));
  }
}
