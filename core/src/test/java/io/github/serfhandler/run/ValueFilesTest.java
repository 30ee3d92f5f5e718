package io.github.serfhandler.run;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.KeySelector;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.kv.PlainPair;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.render.MissingInputException;
import io.github.serfhandler.render.RenderException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests which environment variables a program gets from configuration keys and from Consul KV
 * prefixes.
 */
class ValueFilesTest {
  @TempDir Path conf;

  private final FileStore store = new FileStore(Clock.systemUTC(), line -> {});
  private final List<String> log = new ArrayList<>();

  @BeforeEach
  void writeServices() throws Exception {
    Files.writeString(conf.resolve("services.json"), "{}");
  }

  private void write(Key key, JsonObject content) {
    try {
      Files.createDirectories(conf.resolve(key.product()));
      Files.write(key.file(conf), Update.of(key, 1, content).fileBytes());
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  private void publish(String key, String json) {
    write(Key.parse(key), JsonValue.parse(json.replace('\'', '"')).asObject());
  }

  private void put(String product, String name, String value) {
    write(PlainPair.key(product, name), new PlainPair(name, value.getBytes(UTF_8), 0).content());
  }

  private ValueFiles open(String... names) {
    return new ValueFiles(
        conf, store, Stream.of(names).map(KeySelector::parse).toList(), name -> true, log::add);
  }

  private static Map<String, String> variables(ValueFiles files) throws InterruptedException {
    boolean unused = files.refresh();
    return files.values().config();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      textBlock =
          """
          {'a': [1, 2, 3]}          | {'a': [4]}           | {a_0=4}
          {'a': [1], 'b': 2}        | {'a': []}            | {b=2}
          {'a': [{'x': 1, 'y': 2}]} | {'a': [{'x': 3}]}    | {a_0_x=3}
          {'a': {'b': [1, 2]}}      | {'a': {'b': [3]}}    | {a_b_0=3}
          {'a': {'x': 1, 'y': 2}}   | {'a': {'y': 3}}      | {a_x=1, a_y=3}
          {'a': {'x': 1}}           | {'a': {}}            | {a_x=1}
          {'a': {'x': 1}}           | {'a': 'off'}         | {a=off}
          {'a': {'x': 1}}           | {'a': null}          | {a=}
          {'a': {'x': 1}}           | {'a': [2]}           | {a_0=2}
          {'a': 1}                  | {'a': {'x': 2}}      | {a_x=2}
          {'a': 1}                  | {'a': {}}            | {}
          {'a': null}               | {'a': [1.50]}        | {a_0=1.50}
          {'a': {'x': 1}}           | {'a_x': 2}           | {a_x=2}
          {'a_x': 1, 'a': {'y': 1}} | {'a': {'x': 2}}      | {a_x=2, a_y=1}
          """)
  void mergesKeysAsTemplatesDo(String base, String override, String expected) throws Exception {
    publish("shop/app", base);
    publish("shop/site", override);
    assertThat(variables(open("shop/app", "shop/site"))).hasToString(expected);
  }

  @Test
  void whatOneKeyHasReplacedDoesNotReturnWithTheNext() throws Exception {
    publish("shop/a", "{'db': {'host': 'a', 'port': 1}}");
    publish("shop/b", "{'db': null}");
    publish("shop/c", "{'db': {'host': 'c'}}");
    assertThat(variables(open("shop/a", "shop/b", "shop/c"))).hasToString("{db_host=c}");
  }

  @Test
  void namesTheKeyWhoseOwnFieldsCollide() throws Exception {
    publish("shop/app", "{'a': 1}");
    publish("shop/site", "{'b-c': 1, 'b.c': 2}");
    assertThatThrownBy(() -> variables(open("shop/app", "shop/site")))
        .hasMessageContaining("two fields of shop/site map to the same name b_c");
  }

  @Test
  void namesTheVariablesOfAFolderAsEnvconsulDoes() throws Exception {
    for (String name : List.of("mail", "mail/", "mail/db/", "mail2/OTHER", "x/mail/OTHER")) {
      put("dc1", name, "not in the folder");
    }
    put("dc1", "mail/EMPTY", "");
    put("dc1", "mail/TEXT", " {\"\u00e4\": 1}\n");
    put("dc1", "mail/db/host", "h");
    put("dc1", "mail/a.b", "dot");
    put("dc1", "mail/a_b", "underscore");
    put("dc1", "mail/x=$(y)", "odd");
    assertThat(variables(open("mail/")))
        .isEqualTo(
            Map.of(
                "EMPTY", "",
                "TEXT", " {\"\u00e4\": 1}\n",
                "db/host", "h",
                "db_host", "h",
                "a.b", "dot",
                "a_b", "underscore",
                "x___y_", "odd"));
    assertThat(variables(open("mail/db/"))).hasToString("{host=h}");
  }

  @Test
  void laterFoldersAndKeysOverrideEarlierOnes() throws Exception {
    put("dc1", "common/A", "common");
    put("dc1", "common/B", "common");
    put("dc1", "mail/B", "mail");
    publish("dc1/app", "{'A': 'key', 'B': 'key'}");
    assertThat(variables(open("common/", "mail/"))).hasToString("{A=common, B=mail}");
    assertThat(variables(open("common/", "dc1/app", "mail/"))).hasToString("{A=key, B=mail}");
  }

  @Test
  void noticesKeysThatAreAddedChangedAndDeleted() throws Exception {
    ValueFiles files = open("mail/");
    assertThatThrownBy(() -> variables(files))
        .isInstanceOf(MissingInputException.class)
        .hasMessageContaining("no keys under mail/");
    put("dc1", "mail/A", "1");
    assertThat(files.refresh()).isTrue();
    put("dc1", "mail/B", "2");
    assertThat(files.refresh()).isTrue();
    assertThat(variables(files)).hasToString("{A=1, B=2}");
    put("dc1", "other/A", "1");
    assertThat(files.refresh()).isFalse();
    put("dc1", "mail/A", "longer");
    assertThat(files.refresh()).isTrue();
    Files.delete(PlainPair.key("dc1", "mail/B").file(conf));
    assertThat(files.refresh()).isTrue();
    assertThat(variables(files)).hasToString("{A=longer}");
    assertThat(files.versions()).containsOnlyKeys(PlainPair.key("dc1", "mail/A").toString());
    assertThat(files.product()).isEqualTo("dc1");
  }

  @Test
  void theFolderOfAProductAlsoContainsItsConfiguration() throws Exception {
    put("shop", "shop/WORKERS", "4");
    publish("shop/FEATURES", "{'b': 1, 'a': 2}");
    publish("shop/service.web", "{}");
    assertThat(variables(open("shop/")))
        .containsOnlyKeys("FEATURES", "WORKERS")
        .hasEntrySatisfying(
            "FEATURES", json -> assertThat(JsonValue.parse(json).member("a")).isPresent());
  }

  @Test
  void rejectsAKeyWhoseValueDiffersBetweenProducts() throws Exception {
    put("blog", "mail/A", "1");
    put("shop", "mail/A", "1");
    assertThat(variables(open("mail/"))).hasToString("{A=1}");
    put("shop", "mail/A", "2");
    assertThatThrownBy(() -> variables(open("mail/")))
        .hasMessageContaining("different values in the products blog and shop");
    put("mail", "mail/A", "3");
    assertThat(variables(open("mail/"))).hasToString("{A=3}");
  }

  @Test
  void rejectsAValueThatIsNotText() throws Exception {
    write(PlainPair.key("dc1", "mail/A"), new PlainPair("mail/A", new byte[] {-1}, 0).content());
    assertThatThrownBy(() -> variables(open("mail/")))
        .isInstanceOf(RenderException.class)
        .hasMessageContainingAll("mail/A", "not UTF-8");
  }

  @Test
  void anUnreadableFileIsAnErrorOnlyInTheProductOfTheFolder() throws Exception {
    put("dc1", "mail/A", "1");
    put("blog", "blog/A", "1");
    Files.writeString(PlainPair.key("blog", "blog/A").file(conf), "{");
    assertThat(variables(open("mail/"))).hasToString("{A=1}");
    assertThat(log).singleElement().asString().contains("mail/ in the product blog");

    Files.writeString(PlainPair.key("dc1", "mail/B").file(conf), "{");
    ValueFiles files = open("mail/");
    assertThatThrownBy(files::refresh).isInstanceOf(StoreException.class);
    put("dc1", "mail/B", "2");
    assertThat(variables(files)).hasToString("{A=1, B=2}");
  }

  @Test
  void theReportOfALargeFolderStaysReadable() throws Exception {
    String product = "p".repeat(63);
    for (int i = 0; i < 700; i++) {
      put(product, "mail/K" + i, "");
    }
    ValueFiles files = open("mail/");
    assertThat(variables(files)).hasSize(700);
    assertThat(new Report("program", files.versions(), "", false, false).bytes().length)
        .isLessThan(Report.MAX_BYTES);
    assertThat(log).singleElement().asString().contains("more than 500 keys");
  }

  @Test
  @Tag("slow")
  void limitsTheVariablesOfAllKeysTogether() throws Exception {
    for (String name : List.of("a", "b")) {
      publish("shop/" + name, "{'" + name.repeat(5000) + "': [" + "0,".repeat(999) + "0]}");
    }
    ValueFiles one = open("shop/a");
    ValueFiles both = open("shop/a", "shop/b");
    assertThat(one.refresh() && both.refresh()).isTrue();
    assertThat(one.values().config()).hasSize(1000);
    assertThatThrownBy(both::values).hasMessageContainingAll("shop/b", "more than 8 MiB");
  }
}
