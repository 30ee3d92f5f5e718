package io.github.serfhandler.template;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Fixtures;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.PublishedConfig;
import io.github.serfhandler.config.kv.PlainPair;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the functions that replace those of consul-template. */
class ConsulFunctionsTest {
  @TempDir Path folder;
  private TemplateRenderer renderer;
  private Snapshot snapshot = Snapshots.cluster();

  @BeforeEach
  void create() {
    FileStore store = new FileStore(Clock.systemUTC(), notice -> {});
    renderer =
        new TemplateRenderer(
            folder.resolve("a.peb"), new PublishedConfig(List.of(folder.resolve("conf")), store));
  }

  private String render(String template) throws IOException {
    Files.writeString(folder.resolve("a.peb"), template);
    return Snapshots.text(renderer, snapshot);
  }

  private Path store(Key key, JsonObject content) throws IOException {
    Path file = key.file(folder.resolve("conf"));
    Files.createDirectories(file.getParent());
    return Files.writeString(file, content.with("_version", JsonValue.of(1)).compact());
  }

  private Path put(String product, String name, String value) throws IOException {
    return store(
        PlainPair.key(product, name), new PlainPair(name, value.getBytes(ISO_8859_1), 0).content());
  }

  @Test
  void followsAKeyFromBeforeItsProductExists() throws IOException {
    String template = "{{ kv_get('/mail/db/port') | default('none') }}";
    assertThat(render(template)).isEqualTo("none");
    assertThat(renderer.isSecret()).isTrue();
    for (String value : List.of("25", "2525")) {
      put("shop", "mail/db/port", value);
      assertThat(renderer.isStale()).isTrue();
      assertThat(render(template)).isEqualTo(value);
    }
    put("shop", "unrelated", "1");
    assertThat(renderer.isStale()).isFalse();
  }

  @Test
  void listsAFolder() throws IOException {
    for (String name : List.of("mail/", "mail/a.b", "mail/db/", "mail/db/port", "mail2/c")) {
      put("shop", name, "1");
    }
    assertThat(render("{{ kv_list('mail/', recurse=true) }}")).isEqualTo("{a.b=1, db/port=1}");
    String template = "{% for p in kv_list('mail') %}{{ p.key }}={{ p.value }};{% endfor %}";
    assertThat(render(template)).isEqualTo("a.b=1;");
    Path added = put("shop", "mail/empty", "");
    assertThat(renderer.isStale()).isTrue();
    assertThat(render(template)).isEqualTo("a.b=1;empty=;");
    Files.delete(added);
    assertThat(renderer.isStale()).isTrue();
    assertThat(render(template)).isEqualTo("a.b=1;");
  }

  @Test
  void listsConfigurationBesidePairs() throws IOException {
    store(new Key("shop", "db"), JsonObject.builder().put("port", 1).build());
    put("shop", "shop/mail", "{\"port\": 2}");
    assertThat(render("{% for p in kv_list('shop') %}{{ p.value | trim }}{% endfor %}"))
        .isEqualTo("{\"port\":1}{\"port\": 2}");
  }

  @ParameterizedTest
  @CsvSource(
      delimiterString = "=>",
      quoteCharacter = '`',
      value = {
        "kv_get('a/b') => this node has no KV key \"a/b\"",
        "config('shop', 'password') => read KV keys with kv_get",
        "kv_get('password') / 2 => ***",
        "kv_get('binary') => not UTF-8",
        "kv_get('twice') => different values"
      })
  void explainsErrorsWithoutValuesOrHashes(String expression, String message) throws IOException {
    put("shop", "password", "s3cret");
    put("shop", "binary", "ÿ");
    put("shop", "twice", "1");
    put("blog", "twice", "2");
    assertThatThrownBy(() -> render("{{ " + expression + " }}"))
        .hasMessageContaining(message)
        .hasMessageNotContainingAny("s3cret", "shop/kv.");
  }

  @Test
  void selectsByTagAndKeepsTheIdOutOfJson() throws IOException {
    assertThat(
            render("{% for i in instances('product1/web', tag='Canary') %}{{ i.id }}{% endfor %}"))
        .isEqualTo("test3:web:80");
    assertThat(render("{{ instances('product1/web', tag='a.b:c') | length }}")).isEqualTo("0");
    assertThat(render("{{ services() | json }}")).doesNotContain("\"id\"");
  }

  @Test
  void listsAServiceWithoutAHealthyInstanceOnlyOnRequest() throws IOException {
    Catalog catalog =
        Catalog.of(
            List.of(
                Fixtures.member(
                    "n", "10.0.0.1", MemberStatus.ALIVE, "svc=p/a:1,p/b:2", "down=p/b:2")));
    snapshot =
        new Snapshot(
            "n", catalog, catalog.view(ProductSubscription.of(List.of("p"), List.of())), Map.of());
    assertThat(render("{{ services('p') }} {{ services('p', down=true) }}"))
        .isEqualTo("[a] [a, b]");
    assertThat(render("{% for s in services(down=true) %}{{ s.instances | length }}{% endfor %}"))
        .isEqualTo("10");
  }
}
