package io.github.serfhandler.template;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Fixtures;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.config.PublishedConfig;
import io.github.serfhandler.files.FileStore;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the variables of templates and the rendered text. */
class TemplateRendererTest {
  @TempDir Path folder;

  private static String resource(String name) throws IOException {
    try (InputStream in = TemplateRendererTest.class.getResourceAsStream(name)) {
      return new String(Objects.requireNonNull(in, name).readAllBytes(), StandardCharsets.UTF_8);
    }
  }

  @Test
  void writesTheGoldenFile() throws IOException {
    for (String name : new String[] {"all.peb", "macros.peb", "part.peb"}) {
      Files.writeString(folder.resolve(name), resource(name));
    }
    TemplateRenderer renderer =
        new TemplateRenderer(folder.resolve("all.peb"), PublishedConfig.none());
    String rendered = Snapshots.text(renderer, Snapshots.cluster());
    assertThat(rendered).isEqualTo(resource("all.golden"));
    assertThat(Snapshots.text(renderer, Snapshots.cluster())).isEqualTo(rendered);
  }

  @Test
  void readsThePublishedConfiguration() throws IOException {
    Path template =
        Files.writeString(
            folder.resolve("a.peb"),
            """
            {{ config("shop", "db").pool.max + 1 }} {{ config("shop", "db").hosts | join(",") }}
            {{ config("shop", "none") | default("-") }}
            {{ config("shop/db").pool.max }}
            """);
    PublishedConfig config =
        new PublishedConfig(
            List.of(folder.resolve("conf")), new FileStore(Clock.systemUTC(), notice -> {}));
    TemplateRenderer renderer = new TemplateRenderer(template, config);
    assertThatThrownBy(() -> Snapshots.text(renderer, Snapshots.cluster()))
        .hasMessageContaining(
            "line 1: this node has no configuration \"shop/db\", or any other configuration");
    Path file = folder.resolve("conf/shop/db.json");
    Files.createDirectories(file.getParent());
    Files.writeString(file, "{\"_version\": 1, \"pool\": {\"max\": 4}, \"hosts\": [\"a\", \"b\"]}");
    assertThat(renderer.isStale()).isTrue();
    assertThat(Snapshots.text(renderer, Snapshots.cluster())).isEqualTo("5 a,b\n-\n4\n");
    assertThat(renderer.isStale()).isFalse();
    Files.writeString(template, "{{ config('shop', 'bd') }}");
    assertThatThrownBy(() -> Snapshots.text(renderer, Snapshots.cluster()))
        .hasMessageContaining("this node has no configuration \"shop/bd\", only: shop/db;");
    Files.writeString(template, "{{ config('shop', 'db').pol }}");
    assertThatThrownBy(() -> Snapshots.text(renderer, Snapshots.cluster()))
        .hasMessageContaining("Attribute [pol]");
  }

  /**
   * Error messages from Pebble and Java quote the offending value, and secrets must not reach the
   * log.
   */
  @ParameterizedTest
  @CsvSource(
      delimiterString = "=>",
      quoteCharacter = '`',
      value = {
        "{{ c.url / 2 }} => For input string: \"***",
        "{% for i in c.url | upper %}{% endfor %} => Not an iterable object. Value = [***",
        "{{ c[c.url | split('@') | first] }} => Attribute [***",
        "{{ c.url | date('yyyy') }} => Unparseable date:",
        "{% include c.url %} => there is no file",
        "{{ c.nmae }} => Attribute [nmae] does not exist",
      })
  void errorsShowNoConfiguration(String use, String message) throws IOException {
    Path file = folder.resolve("conf/shop/db.json");
    Files.createDirectories(file.getParent());
    Files.writeString(file, "{\"_version\": 1, \"url\": \"http://app:s3cr3t-Word@db1\"}");
    Path template = folder.resolve("a.peb");
    Files.writeString(template, "{% set c = config('shop', 'db') %}" + use);
    PublishedConfig config =
        new PublishedConfig(
            List.of(folder.resolve("conf")), new FileStore(Clock.systemUTC(), notice -> {}));
    TemplateRenderer renderer = new TemplateRenderer(template, config);
    assertThatThrownBy(() -> Snapshots.text(renderer, Snapshots.cluster()))
        .hasMessageContaining(message)
        .satisfies(error ->
            assertThat(error.getMessage())
                .doesNotContainIgnoringCase("s3cr3t")
                .doesNotContain("db1"));
  }

  @Test
  void takesMacrosFromAFileInALoop() throws IOException {
    Files.writeString(folder.resolve("lib.peb"), "{% macro hi(x) %}hi {{ x }}.{% endmacro %}");
    Files.writeString(
        folder.resolve("part.peb"), "{% from \"lib.peb\" import hi as hello %}{{ hello(i) }}");
    Path template =
        Files.writeString(
            folder.resolve("a.peb"),
            """
            {% for i in range(1, 2) %}{% include "part.peb" %}{% endfor %}
            {%- for i in range(3, 4) %}{% from "lib.peb" import hi %}{{ hi(i) }}{% endfor %}\
            """);
    assertThat(
            Snapshots.text(
                new TemplateRenderer(template, PublishedConfig.none()), Snapshots.cluster()))
        .isEqualTo("hi 1.hi 2.hi 3.hi 4.");
  }

  @Test
  void includesInstancesThatAreDownOnRequest() throws IOException {
    Path template =
        Files.writeString(
            folder.resolve("a.peb"),
            "{{ instances('p', 's') }} {% for i in instances('p/s', down=true) %}"
                + "{{ i.node }}:{{ i.down }} {% endfor %}{{ services('p') }}");
    Catalog catalog =
        Catalog.of(
            List.of(
                Fixtures.member("a", MemberStatus.ALIVE, "svc=p/s:1,p/t:2", "down=p/s,p/t"),
                Fixtures.member("b", MemberStatus.ALIVE, "svc=p/s:1")));
    View view = catalog.view(ProductSubscription.of(List.of("p"), List.of()));
    assertThat(
            Snapshots.text(
                new TemplateRenderer(template, PublishedConfig.none()),
                new Snapshot("a", catalog, view, Map.of())))
        .isEqualTo("[10.0.0.1:1] a:true b:false [s]");
  }

  @Test
  void showsNodesThatSerfHasForgotten() throws IOException {
    Path template = Files.writeString(folder.resolve("a.peb"), "{{ nodes() }}");
    Snapshot now = Snapshots.one("b", "");
    Node lost = Catalog.of(List.of(Fixtures.member("a", MemberStatus.ALIVE))).nodes().get(0);
    Snapshot snapshot =
        new Snapshot(
            "b", now.catalog(), now.view(), Map.of(), Map.of("a", lost), now.subscription());
    assertThat(Snapshots.text(new TemplateRenderer(template, PublishedConfig.none()), snapshot))
        .isEqualTo("[a, b]");
  }

  @Test
  void membersCannotAddALine() throws IOException {
    Path template =
        Files.writeString(
            folder.resolve("a.peb"),
            """
            {% for i in instances("p", "s") -%}
            {{ i.node }} {{ i.tags.note }} {{ tags(i.node).note }} {{ node(i.node) }} {{ self }}
            {{ i.tags.note | split("x") | first }} {{ i.tags.note | split("_") | length }}
            {{ i.node | shell }}
            {% endfor -%}
            """);
    String name = "evil\nserver 6.6.6.6 \u202e#\ud83d\ude00\udb40\udc41\u200b";
    assertThat(
            Snapshots.text(
                new TemplateRenderer(template, PublishedConfig.none()),
                Snapshots.one(name, "a\r\u2028b")))
        .isEqualTo(
            "E a__b a__b E E\na__b 3\n".replace("E", "evil_server 6.6.6.6 _#\ud83d\ude00__")
                + "'"
                + name
                + "'\n");
  }

  @Test
  void goesThroughAllKeysAndMergesThem() throws IOException {
    Path template =
        Files.writeString(
            folder.resolve("a.peb"),
            """
            {{ keys("shop") | join(",") }} {{ keys("../x") | length }}
            {% set site = config("shop", "app." ~ (tags(self).site | default("none"))) | default({}) -%}
            {{ config("shop", "app") | merge(site, deep=true) | json }}
            {{ config("shop", "app") | merge(site) | json }} {{ [1] | merge([2]) | json }}
            """);
    Path shop = Files.createDirectories(folder.resolve("shop"));
    Files.writeString(shop.resolve("app.json"), "{\"_version\":1,\"pool\":{\"max\":5,\"min\":1}}");
    Files.writeString(shop.resolve("service.web.json"), "{\"_version\":1}");
    TemplateRenderer renderer =
        new TemplateRenderer(
            template,
            new PublishedConfig(List.of(folder), new FileStore(Clock.systemUTC(), line -> {})));
    assertThat(Snapshots.text(renderer, Snapshots.cluster()))
        .startsWith("app 0\n{\"pool\":{\"max\":5,\"min\":1}}\n");
    assertThat(renderer.configuration()).contains("shop/*");
    assertThat(renderer.isStale()).isFalse();

    Files.writeString(shop.resolve("other.json"), "{\"_version\":1}");
    assertThat(renderer.isStale()).isTrue();
    Files.writeString(shop.resolve("app.none.json"), "{\"_version\":1,\"pool\":{\"max\":50}}");
    assertThat(Snapshots.text(renderer, Snapshots.cluster()))
        .isEqualTo(
            """
            app,app.none,other 0
            {"pool":{"max":50,"min":1}}
            {"pool":{"max":50}} [1,2]
            """);
  }

  @Test
  void keepsTheTypesOfConfiguration() throws IOException {
    Files.writeString(
        Files.createDirectories(folder.resolve("shop")).resolve("app.json"),
        "{\"_version\":1,\"debug\":false,\"share\":0.10,\"id\":12345678901234567890}");
    Path template =
        Files.writeString(
            folder.resolve("a.peb"),
            "{% set app = config('shop', 'app') %}"
                + "{{ app.debug ? 'on' : 'off' }} {{ app.share }} {{ app.share < 1 }} {{ app.id }}");
    TemplateRenderer renderer =
        new TemplateRenderer(
            template,
            new PublishedConfig(List.of(folder), new FileStore(Clock.systemUTC(), line -> {})));
    assertThat(Snapshots.text(renderer, Snapshots.cluster()))
        .isEqualTo("off 0.10 true 12345678901234567890");
  }

  @Test
  void doesNotExpandAHugeExponent() throws IOException {
    Path product = Files.createDirectories(folder.resolve("shop"));
    Files.writeString(
        product.resolve("db.json"), "{\"_version\": 1, \"a\": 1e999999999, \"b\": 1e3}");
    Path template =
        Files.writeString(
            folder.resolve("a.peb"), "{% set c = config('shop/db') %}{{ c.a }} {{ c.b }}");
    PublishedConfig config =
        new PublishedConfig(List.of(folder), new FileStore(Clock.systemUTC(), notice -> {}));
    assertThat(Snapshots.text(new TemplateRenderer(template, config), Snapshots.cluster()))
        .isEqualTo("1e999999999 1000");
  }

  @Test
  void replacesAndJoins() throws IOException {
    Path template =
        Files.writeString(
            folder.resolve("a.peb"), "{{ ['aa', 'ba'] | join('-') | replace({'a': 'xy'}) }}");
    assertThat(
            Snapshots.text(
                new TemplateRenderer(template, PublishedConfig.none()), Snapshots.cluster()))
        .isEqualTo("xyxy-bxy");
  }
}
