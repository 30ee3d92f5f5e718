package io.github.serfhandler.app.settings;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.files.DebounceDelay;
import io.github.serfhandler.files.FileAccess;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.haproxy.Balance;
import io.github.serfhandler.haproxy.HaproxyRenderer;
import io.github.serfhandler.haproxy.HaproxySettings;
import io.github.serfhandler.render.ServiceName;
import io.github.serfhandler.util.Utf8Buffer;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class FilesTypeTest {
  @TempDir Path temp;

  private Settings load(String parts) throws IOException {
    String yaml =
        "files:\n  defaults: off\n  render:\n    - " + parts.replace("\n", "\n      ") + "\n";
    Path file = Files.writeString(temp.resolve("conf.yml"), yaml);
    return SettingsLoader.load(Map.of("SERF_HANDLER_CONFIG", file.toString()), Map.of());
  }

  private FileSetting one(String parts) throws IOException {
    return load(parts).value(SettingsTable.FILES_RENDER).get(0);
  }

  private FileSpec spec(String parts) throws IOException {
    return FileSetting.specs(load(parts)).get(0);
  }

  @Test
  void readsTextsInTheFormOfTheCommandLine() throws Exception {
    String text = "json\n\n nginx=/etc/nginx/up.conf \ntemplate=a:b.peb:/etc/c\ntemplate=a.peb";
    assertThat(SettingsTable.FILES_RENDER.type().parse(text))
        .extracting(Object::toString)
        .containsExactly(
            "json", "nginx=/etc/nginx/up.conf", "template=a:b.peb:/etc/c", "template=a.peb");
  }

  @Test
  void readsAllPropertiesOfAFile() throws Exception {
    String parts =
        """
        format: haproxy
        product: shop
        path: /etc/haproxy/haproxy.cfg
        mode: "0640"
        owner: root:haproxy
        check: [haproxy, -c, -f, "{}"]
        reload: [systemctl, reload, haproxy]
        timeout: 5s
        wait: 1s:8s
        protocol: http
        balance: leastconn
        bind: ["web=*:80", "shop/api=[::1]:81"]
        slots: 3
        socket: /run/haproxy/serf.sock
        drain: 30s\
        """;
    FileSpec file = spec(parts);
    assertThat(file.renderer()).isInstanceOf(HaproxyRenderer.class);
    assertThat(file.path()).isEqualTo(Path.of("/etc/haproxy/haproxy.cfg"));
    assertThat(file.access())
        .isEqualTo(
            new FileAccess(OptionalInt.of(0640), Optional.of("root"), Optional.of("haproxy")));
    assertThat(file.check().orElseThrow().argv()).containsExactly("haproxy", "-c", "-f", "{}");
    assertThat(file.check().orElseThrow().timeout()).isEqualTo(Duration.ofSeconds(5));
    assertThat(file.reload().orElseThrow().argv())
        .containsExactly("systemctl", "reload", "haproxy");
    assertThat(file.waits())
        .isEqualTo(new DebounceDelay(Duration.ofSeconds(1), Duration.ofSeconds(8)));
    assertThat(one(parts).product()).contains("shop");
    HaproxySettings haproxy = one(parts).haproxy;
    assertThat(haproxy.mode()).isEqualTo(HaproxySettings.Mode.HTTP);
    assertThat(haproxy.balance()).isEqualTo(Balance.LEASTCONN);
    assertThat(haproxy.binds()).hasToString("[shop/web=*:80, shop/api=[::1]:81]");
    assertThat(haproxy.slots()).isEqualTo(3);
    assertThat(haproxy.socket()).contains(Path.of("/run/haproxy/serf.sock"));
    assertThat(haproxy.drain()).isEqualTo(Duration.ofSeconds(30));
  }

  @Test
  void readsSettingsOfSingleServices() throws Exception {
    HaproxySettings haproxy =
        one("""
        format: haproxy
        product: shop
        protocol: http
        bind: web=*:80
        services:
          mysql: {protocol: tcp, balance: leastconn, bind: ["*:3306", "[::1]:3307"]}
          api: {host: "api.example.com:8443"}\
        """)
            .haproxy;
    assertThat(haproxy.mode()).isEqualTo(HaproxySettings.Mode.HTTP);
    assertThat(haproxy.binds())
        .hasToString("[shop/web=*:80, shop/mysql=*:3306, shop/mysql=[::1]:3307]");
    assertThat(haproxy.declared())
        .containsExactlyInAnyOrder(
            new ServiceName("shop", "web"),
            new ServiceName("shop", "mysql"),
            new ServiceName("shop", "api"));
    assertThat(one("format: nginx\nservices: [shop/web]").services())
        .containsExactly(new ServiceName("shop", "web"));
  }

  @ParameterizedTest
  @CsvSource({
    "leastconn, least_conn",
    "random, random two least_conn",
    "source, hash $remote_addr consistent",
  })
  void readsHowNginxUsesItsServers(String balance, String method) throws Exception {
    String parts = "format: nginx\nservices: [shop/web]\nkeepalive: 16\nzone: on\nbalance: ";
    Utf8Buffer out = new Utf8Buffer();
    spec(parts + balance).renderer().render(Snapshot.of(View.EMPTY), out);
    assertThat(new String(out.toByteArray(), StandardCharsets.UTF_8))
        .contains("zone shop_web 64k;\n    " + method + ";\n", "keepalive 16;\n");
  }

  @Test
  void readsListsWithAnySeparator() throws Exception {
    HaproxySettings haproxy =
        one("""
        format: haproxy
        product: shop
        bind: " web = *:80, api=[::1]:81 ,"
        services: "mysql : redis,web"
        """)
            .haproxy;
    assertThat(haproxy.binds()).hasToString("[shop/web=*:80, shop/api=[::1]:81]");
    assertThat(haproxy.declared())
        .extracting(ServiceName::service)
        .containsExactlyInAnyOrder("web", "api", "mysql", "redis");
    assertThat(one("format: nginx\nservices: [\"a/b, a/c\", a/d]").services()).hasSize(3);
  }

  @Test
  void readsAFileForAKeyOfTheConfiguration() throws Exception {
    assertThat(one("config: shop/db\npath: /etc/app/db.properties").config())
        .contains(new Key("shop", "db"));
    assertThat(
            spec("config: shop/db\nformat: env\npath: /etc/default/app\nmode: \"0640\"").access())
        .isEqualTo(new FileAccess(OptionalInt.of(0640), Optional.empty(), Optional.empty()));
  }

  @Test
  void usesDefaultsForMissingProperties() throws Exception {
    FileSpec file = spec("format: env");
    assertThat(file.access()).isEqualTo(FileAccess.AS_IT_IS);
    assertThat(file.waits()).isEqualTo(DebounceDelay.NONE);
    assertThat(file.check()).isEmpty();
    assertThat(file.reload()).isEmpty();
    assertThat(file.inPlace()).isFalse();
    assertThat(spec("format: env\nin_place: true").inPlace()).isTrue();
    assertThat(spec("format: hosts\nblock: east").block()).contains("east");
    assertThat(one("format: haproxy").haproxy.slots()).isZero();
    assertThat(spec("format: env\nreload: [x]").reload().orElseThrow().timeout())
        .isEqualTo(Duration.ofSeconds(30));
  }

  @Test
  void waitsAtMostFourTimesAsLongByDefault() throws Exception {
    assertThat(spec("format: env\nwait: 2s").waits())
        .isEqualTo(new DebounceDelay(Duration.ofSeconds(2), Duration.ofSeconds(8)));
    assertThat(spec("format: env\nwait: 2s:3s").waits())
        .isEqualTo(new DebounceDelay(Duration.ofSeconds(2), Duration.ofSeconds(3)));
    assertThat(spec("format: env\nwait: {min: 2s}").waits())
        .isEqualTo(spec("format: env\nwait: 2s").waits());
    assertThat(spec("format: env\nwait: {max: 3s, min: 2s}").waits())
        .isEqualTo(spec("format: env\nwait: 2s:3s").waits());
    assertThat(spec("format: env\nwait: 30m").waits())
        .isEqualTo(new DebounceDelay(Duration.ofMinutes(30), Duration.ofHours(1)));
    assertThat(spec("format: env\nwait: 0s").waits()).isEqualTo(DebounceDelay.NONE);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "path: /x|4: files.render: format: is missing; use, for example, format: haproxy",
        "format: hapoxy|4: files.render: format: \"hapoxy\"",
        "format: hapoxy|json, yaml, fakedhosts,",
        "format: hapoxy|did you mean haproxy?",
        "format: template|4: files.render: template: is missing; use, for example,",
        "format: env\\ntemplate: x|5: files.render: template: does not apply to the format env",
        "format: yaml\\nproduct: x|5: files.render: product: does not apply to the format yaml",
        "format: nginx\\nbalance: first|5: files.render: balance: nginx does not support first; use",
        "format: nginx\\nbalance: least_conn|did you mean leastconn?",
        "format: haproxy\\nkeepalive: 1|5: files.render: keepalive: does not apply to the format",
        "format: nginx\\nsocket: /x|5: files.render: socket: does not apply to the format nginx",
        "format: env\\nproduct: ../x|5: files.render: product: \"../x\"",
        "format: hosts\\nblock: a b|5: files.render: block: \"a b\"",
        "format: env\\n"
            + "mode: 0888|5: files.render: mode: \"0888\" is not a mode; write three or four",
        "format: env\\nowner: 'a:b:c'|5: files.render: owner: \"a:b:c\" is not USER, USER:GROUP",
        "format: env\\ncheck: [true]|5: files.render: check: has no argument for the new file",
        "template: /x\\npath: /y|4: files.render: format: is missing; use, for example, format: template",
        "format: env\\ncheck: x {}|5: files.render: check: must be a list of the program and its",
        "format: env\\nwait: soon|5: files.render: wait: \"soon\"",
        "format: env\\nwait: 9s:2s|5: files.render: wait: must be MIN:MAX, where MAX is at least MIN",
        "format: env\\nwait: [2s]|5: files.render: wait: must be a single value",
        "format: env\\nrelaod: [x]|5: files.render: relaod: unknown key; did you mean reload?",
        "format: haproxy\\n" + "balance: static-rr|5: files.render: balance: \"static-rr\"",
        "format: haproxy\\nbalance: static-rr|roundrobin",
        "format: haproxy\\n"
            + "bind: 'web=*:80'|5: files.render: bind: web=*:80 is not a valid bind; use"
            + " PRODUCT/SERVICE=ADDR:PORT",
        "format: env\\nproduct: a,b|5: files.render: product: \"a,b\"",
        "format: haproxy\\nsocket: s.sock|5: files.render: socket: HAProxy's socket must be an",
        "format: haproxy\\n" + "protocol: udp|5: files.render: protocol: \"udp\"",
        "format: haproxy\\nprotocol: udp|tcp, http",
        "format: haproxy\\nservices: [web]|5: files.render: services: \"web\" is not a service of",
        "format: haproxy\\nservices: {a/b: {x: 1}}|5: files.render: services: x: unknown key",
        "format: haproxy\\nservices: {a/b: 1}|5: files.render: services: each name needs a mapping",
        "format: env\\nservices: [a/b]|5: files.render: services: does not apply to the format env",
        "config: db\\npath: /a.env|4: files.render: config: expected PRODUCT/KEY, found \"db\"",
        "config: a/b|4: files.render: path: is missing; use, for example, path: /etc/app/db.env",
        "config: a/b\\npath: /x.conf|5: files.render: path: does not specify a format for configuration",
        "format: haproxy\\nslots: 1001|5: files.render: slots: \"1001\"",
      })
  void reportsLinePropertyValueAndFix(String parts, String message) {
    assertThatThrownBy(() -> one(parts.replace("\\n", "\n")))
        .isInstanceOf(SettingsException.class)
        .hasMessageContaining(message);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "nginx=|is not a path",
        "ngin|did you mean nginx?",
        "template|template: is missing; use, for example, template=app.conf.peb:/etc/app.conf",
        "template=:/x|template: \"\" is not a path",
      })
  void reportsMissingPartsOfAText(String text, String message) {
    assertThatThrownBy(() -> SettingsTable.FILES_RENDER.type().parse(text))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining(message);
  }
}
