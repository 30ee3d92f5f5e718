package io.github.serfhandler.app.settings;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.exec.ProgramRunner;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Tests rules for every row of the table of settings. */
class SettingsTableTest {
  static List<Setting<?>> all() {
    return SettingsTable.ALL;
  }

  @Test
  void eachSettingHasUniqueNames() {
    assertThat(SettingsTable.ALL).extracting(Setting::key).doesNotHaveDuplicates();
    assertThat(SettingsTable.ALL).extracting(Setting::flag).doesNotHaveDuplicates();
    assertThat(SettingsTable.ALL).extracting(Setting::variable).doesNotHaveDuplicates();
  }

  @Test
  void usesNoKeyBothAsAValueAndAsAGroup() {
    for (Setting<?> setting : SettingsTable.ALL) {
      // The setting that names the settings file cannot appear in that file, where config is a
      // group.
      assertThat(SettingsTable.ALL)
          .noneMatch(other -> setting.inFile() && other.key().startsWith(setting.key() + "."));
    }
  }

  @Test
  void otherProgramsInheritNoSecret() {
    Map<String, String> environment = new HashMap<>();
    SettingsTable.ALL.forEach(setting -> environment.put(setting.variable(), "x"));
    ProgramRunner.removeSecrets(environment);
    assertThat(SettingsTable.ALL)
        .filteredOn(setting -> setting.type() instanceof Secret.Type)
        .extracting(Setting::variable)
        .isNotEmpty()
        .doesNotContainAnyElementsOf(environment.keySet());
  }

  @ParameterizedTest
  @MethodSource("all")
  void defaultsCanBeReadAndWritten(Setting<?> setting) throws Exception {
    assertThat(setting.flag()).matches("--[a-z]+(-[a-z]+)*");
    assertThat(setting.variable()).matches("SERF_[A-Z]+(_[A-Z]+)*");
    assertThat(setting.summary()).doesNotEndWith(".").hasSizeLessThan(75);
    String text = setting.defaultText();
    if (text != null) {
      roundTrip(setting, text);
    }
  }

  private static <T> void roundTrip(Setting<T> setting, String text) throws Exception {
    T value = setting.type().parse(text);
    String written = setting.type() instanceof Secret.Type ? text : setting.type().format(value);
    assertThat(written).isEqualTo(text);
  }

  /**
   * For every setting and any combination of origins, the value with the highest precedence
   * applies.
   */
  @Property
  void usesTheSourceWithTheHighestPrecedence(
      @ForAll("settings") Setting<?> setting,
      @ForAll boolean inFile,
      @ForAll boolean inEnvironment,
      @ForAll boolean asFlag)
      throws IOException {
    Map<Origin.Source, String> texts = texts(setting);
    Map<String, String> environment = new HashMap<>();
    Map<String, String> flags = new HashMap<>();
    Origin.Source expected = Origin.Source.DEFAULT;
    Path file = Files.createTempFile("conf", ".yml");
    try {
      if (inFile) {
        String yaml = setting.key() + ": '" + texts.get(Origin.Source.FILE) + "'\n";
        Files.writeString(file, yaml);
        expected = Origin.Source.FILE;
      }
      environment.put("SERF_HANDLER_CONFIG", file.toString());
      if (setting.equals(SettingsTable.PEER_LISTEN)) {
        environment.put("SERF_HANDLER_PEER_SECRET", "1".repeat(16));
      }
      if (setting.equals(SettingsTable.API_LISTEN)) {
        environment.put("SERF_HANDLER_API_TOKEN", "1".repeat(16));
      }
      if (inEnvironment) {
        environment.put(setting.variable(), texts.get(Origin.Source.ENVIRONMENT));
        expected = Origin.Source.ENVIRONMENT;
      }
      if (asFlag) {
        flags.put(setting.flag(), texts.get(Origin.Source.FLAG));
        expected = Origin.Source.FLAG;
      }
      Settings settings = SettingsLoader.load(environment, flags);
      assertThat(settings.origin(setting).source()).isEqualTo(expected);
      if (expected != Origin.Source.DEFAULT && !(setting.type() instanceof Secret.Type)) {
        assertThat(settings.text(setting)).isEqualTo(texts.get(expected));
      }
    } finally {
      Files.delete(file);
    }
  }

  @Provide
  Arbitrary<Setting<?>> settings() {
    // Excluded: the path of the file itself is not in the file, rules and commands exist only
    // there,
    // and files with secrets and a directory with services would have to exist.
    return Arbitraries.of(
        SettingsTable.ALL.stream()
            .filter(s ->
                s.inFile()
                    && !s.equals(SettingsTable.CONFIG_RULES)
                    && !s.equals(SettingsTable.WATCH_VERIFY)
                    && !s.equals(SettingsTable.RPC_AUTH_FILE)
                    && !s.equals(SettingsTable.API_TOKEN_FILE)
                    && !s.equals(SettingsTable.PEER_SECRET_FILE)
                    && !s.equals(SettingsTable.ETCD_PASSWORD_FILE)
                    && !s.equals(SettingsTable.SERVICES_DIR)
                    // Each of these requires another setting.
                    && !s.equals(SettingsTable.ETCD_USER)
                    && !s.equals(SettingsTable.ETCD_PASSWORD)
                    && !s.equals(SettingsTable.API_ALLOW)
                    && !s.equals(SettingsTable.API_CERT_FILE)
                    && !s.equals(SettingsTable.API_KEY_FILE)
                    && !s.equals(SettingsTable.ETCD_CERT_FILE)
                    && !s.equals(SettingsTable.ETCD_KEY_FILE))
            .toList());
  }

  private static Map<Origin.Source, String> texts(Setting<?> setting) {
    List<String> texts = threeTexts(setting);
    Map<Origin.Source, String> bySource = new EnumMap<>(Origin.Source.class);
    bySource.put(Origin.Source.FILE, texts.get(0));
    bySource.put(Origin.Source.ENVIRONMENT, texts.get(1));
    bySource.put(Origin.Source.FLAG, texts.get(2));
    return bySource;
  }

  /** Values that are valid together with the defaults of the other settings. */
  private static List<String> threeTexts(Setting<?> setting) {
    String type = setting.type().placeholder();
    List<String> byKey =
        switch (setting.key()) {
          case "api.names" -> List.of("plain", "joined", "plain");
          case "uses", "prefer_zone" -> List.of("a/b", "c/d", "e/f");
          case "metrics.file" -> List.of("/a.prom", "/b.prom", "/c.prom");
          case "watch.values" -> List.of("json", "yaml", "text");
          case "watch.deletes" -> List.of("on", "off", "all");
          case "config.rolling" -> List.of("required", "off", "required");
          case "log.level" -> List.of("error", "warn", "debug");
          case "peer.secret" -> List.of("1".repeat(16), "2".repeat(16), "3".repeat(16));
          default -> List.of();
        };
    if (!byKey.isEmpty()) {
      return byKey;
    }
    boolean isLong = setting.key().startsWith("guard.") || setting.key().startsWith("config.");
    List<String> byType =
        switch (type) {
          case "on|off" -> List.of("on", "off", "on");
          case "PATTERN" -> List.of("a/PRODUCT/KEY", "b/PRODUCT/KEY", "c/KEY/PRODUCT");
          case "URL[,URL...]" -> List.of("http://a:1", "https://b:2,http://c:3", "http://[::1]:4");
          case "FORMAT[=PATH]" -> List.of("haproxy", "env=/x.env", "template=a.peb:/b");
          case "CIDR[,...]" -> List.of("10.0.0.0/8", "fd00::/64,::1/128", "0.0.0.0/0");
          case "MODE" -> List.of("0600", "0640", "0644");
          case "NAME=VALUE" -> List.of("a=1", "b=2", "c=3,4");
          case "HOST:PORT" -> List.of("a:1", "b:2", "c:3");
          case "DURATION" -> isLong ? List.of("40s", "50s", "55s") : List.of("1s", "2s", "3s");
          case "FRACTION" -> List.of("0.1", "0.2", "0.3");
          case "NAME:KEY" ->
              Stream.of("a", "b", "c")
                  .map(name -> name + ":7JS4ll4vyLQcJbHXky4_cmQLoNFRw46iD_KoJRuT6BQ")
                  .toList();
          default -> List.of();
        };
    if (!byType.isEmpty()) {
      return byType;
    }
    boolean limit = setting.key().endsWith("_limit");
    return limit ? List.of("300", "400", "500") : List.of("11", "22", "33");
  }
}
