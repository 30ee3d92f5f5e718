package io.github.serfhandler.app.commands.config.input;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.config.ConfigRenderer;
import io.github.serfhandler.config.PublishedConfig;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.util.Utf8Buffer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** In the tables, ¶ is a line break, and § separates the columns. */
class InputFileTest {
  private static final String SECRET = "qXzJ";

  private final List<String> warnings = new ArrayList<>();

  private JsonObject parse(String name, String text) {
    return InputFile.parse(name, text.replace('¶', '\n').getBytes(UTF_8), warnings::add);
  }

  private static JsonObject valueOfA(String value) {
    return JsonObject.builder().put("A", value.replace('¶', '\n')).build();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {".env", "a/.env.production", "app.env", "APP.ENV", ".env-test", "a.properties"})
  void choosesTheFormatByNameAndStillAcceptsJson(String name) {
    assertThat(parse(name, "A=007")).isEqualTo(valueOfA("007"));
    assertThat(parse(name, "// comment¶{\"A\": 7}").compact()).isEqualTo("{\"A\":7}");
    assertThatThrownBy(() -> parse(name, "{\"A\": 7")).hasMessageStartingWith("not JSON");
  }

  @Test
  void prefersTheLastExtension() {
    assertThat(parse(".env.yml", "A: 7").compact()).isEqualTo("{\"A\":7}");
    for (String name : List.of("app.env.json", "app.env/db", "-", "app.environment")) {
      assertThatThrownBy(() -> parse(name, "A=7")).hasMessageContaining(".env or .properties");
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '§',
      quoteCharacter = '¦',
      textBlock =
          """
          .env § export A = a b  # comment § a b
          .env § A=a#b § a#b
          .env § A= # comment § ¦¦
          .env § A=x=y;z § x=y;z
          .env § A={"a":{"b":1}} § {"a":{"b":1}}
          .env § A=C:\\new § C:\\new
          .env § A=5$ § 5$
          .env § A='a $b \\n # c\\' # comment § a $b \\n # c\\
          .env § A="a\\n\\"\\$\\\\\\d" § a¶"$\\\\d
          .env § A="one¶# two¶¶dGhyZWU=" § one¶# two¶¶dGhyZWU=
          .env § A=1¶A='1' § 1
          a.properties § ! comment \\¶  A : a=b § a=b
          a.properties § A=one,\\¶   #two § one,#two
          a.properties § A=\\u00e9\\t\\\\ä\\: § é\t\\ä:
          a.properties § A=a$b § a$b
          a.properties § A=a\\ § a
          """)
  void readsTheCommonMeaning(String name, String text, String value) {
    assertThat(parse(name, text)).isEqualTo(valueOfA(value));
    assertThat(warnings).isEmpty();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '§',
      quoteCharacter = '¦',
      textBlock =
          """
          a.properties § A="qXzJ" § "qXzJ" § quotes are part
          a.properties § ¦A=qXzJ ¦ § ¦qXzJ ¦ § white space
          a.properties § A=qXzJ # b § qXzJ # b § # and what follows
          a.properties § A=${qXzJ} § ${qXzJ} § without expansion
          a.properties § A={{ qXzJ }} § {{ qXzJ }} § unrendered template
          a.properties § #---¶A=qXzJ § qXzJ § separates documents
          a.properties § A qXzJ § qXzJ § has no = or :
          .env § A="a¶B=qXzJ" § a¶B=qXzJ § no quote is missing
          a.yml § A: '{{ key "qXzJ" }}' § {{ key "qXzJ" }} § consul-template
          """)
  void warnsOfWhatMaySurprise(String name, String text, String value, String warning) {
    assertThat(parse(name, text)).isEqualTo(valueOfA(value));
    assertThat(warnings).singleElement().asString().contains(warning).doesNotContain(SECRET);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '§',
      quoteCharacter = '¦',
      textBlock =
          """
          .env § A=a$qXzJ § single quotes
          .env § A="${qXzJ:-b}" § single quotes
          .env § A=`qXzJ` § single quotes
          .env § A="qXzJ¶B=1 § not closed
          .env § A="qXzJ¶B="b" § not closed
          .env § A='it\\'s qXzJ' § after the closing quote
          .env § A="C:\\temp\\qXzJ" § double it
          .env § A=qXzJ\\¶b § join the lines
          .env § A=“qXzJ” § typographic quote
          .env § export A=1 B=qXzJ § several variables
          .env § qXzJ § without a value
          .env § A: qXzJ § NAME=VALUE
          .env § \ufeffA=qXzJ § invisible
          .env § A=\0qXzJ § control character
          .env § FIRST=qXzJ § same name as line 1
          .env § A={{ qXzJ }} § unrendered template
          a.properties § FIRST=qXzJ § same name as line 1
          a.properties § A=C:\\qXzJ § double it
          a.properties § A=C:\\temp § double it
          a.properties § A=\\uqXzJ § hexadecimal
          a.properties § A=\\ud83d § surrogate
          a.properties § \ufeffA=qXzJ § invisible
          a.properties § [qXzJ]¶a=1 § TOML or INI
          a.properties § <<<<<<< qXzJ § NAME=VALUE
          """)
  void rejectsWithLineAndRemedyButWithoutTheValue(String name, String text, String remedy) {
    assertThatThrownBy(() -> parse(name, "FIRST=1¶" + text))
        .isInstanceOf(RejectedException.class)
        .hasMessageStartingWith("line 2: ")
        .hasMessageContaining(remedy)
        .hasMessageNotContaining(SECRET);
  }

  @ParameterizedTest
  @ValueSource(strings = {".env", "a.properties"})
  void readsWhatEditorsSave(String name) {
    for (String end : List.of("\n", "\r\n", "\r")) {
      String text = "A=Größe" + end + "# comment" + end;
      for (byte[] bytes :
          List.of(
              ("\ufeff" + text).getBytes(UTF_8), text.getBytes(UTF_16), text.getBytes(UTF_16LE))) {
        assertThat(InputFile.parse(name, bytes, warnings::add)).isEqualTo(valueOfA("Größe"));
      }
    }
    assertThat(warnings).isEmpty();
    assertThatThrownBy(() -> parse(name, "# only a comment")).hasMessageContaining("no values");
  }

  @Test
  void readsLatin1OnlyAsProperties() {
    byte[] bytes = "A=Größe".getBytes(ISO_8859_1);
    assertThat(InputFile.parse("a.properties", bytes, warnings::add)).isEqualTo(valueOfA("Größe"));
    assertThat(warnings).singleElement().asString().contains("ISO 8859-1");
    assertThatThrownBy(() -> InputFile.parse(".env", bytes, warnings::add))
        .hasMessage("line 1: not UTF-8; save the file as UTF-8");
    byte[] euroOfWindows = {'A', '=', (byte) 0x80};
    assertThatThrownBy(() -> InputFile.parse("a.properties", euroOfWindows, warnings::add))
        .hasMessageContaining("save the file as UTF-8");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '§',
      quoteCharacter = '¦',
      textBlock =
          """
          [¶ {¶ "key": "a/b",¶ "flags": 0,¶ "value": "eA=="¶ }¶] § consul kv export; load it with
          [¶{"product":"a","key":"b","version":1,"content":{"value":1}}¶] § config export; load it
          {{ range ls "shop" }}¶{{ .Key }}={{ .Value }}¶{{ end }} § template for consul-template
          {% for a in b %}¶a: {{ a }}¶{% endfor %} § unrendered template
          template {¶  source = "a.ctmpl"¶} § configuration of consul-template
          upcase = true¶prefix {¶  path = "shop"¶} § envconsul
          datacenter = "dc1"¶ports {¶  dns = 53¶} § Consul agent
          job "web" {¶  count = 1¶} § HCL
          [database]¶port = 5432 § TOML or INI
          $ANSIBLE_VAULT;1.1;AES256¶6162 § ansible-vault decrypt
          version https://git-lfs.github.com/spec/v1¶oid sha256:4d7a¶size 12 § git lfs pull
          """)
  void recognisesAFileForAnotherToolUnderAnyName(String text, String advice) {
    for (String name : List.of("-", "a.json", "a.yml", "a.env", "a.properties")) {
      assertThatThrownBy(() -> parse(name, text), name).as(name).hasMessageContaining(advice);
    }
  }

  @Test
  void rejectsEncryptedValuesAndYaml() {
    for (String name : List.of("-", "a.yml", ".env", "a.properties")) {
      assertThatThrownBy(() -> parse(name, "\0GITCRYPT\0abc"))
          .hasMessageContaining("git-crypt unlock");
    }
    for (String name : List.of(".env", "a.properties")) {
      assertThatThrownBy(() -> parse(name, "A=ENC[AES256_GCM,data:eA==,type:str]"))
          .hasMessageContaining("sops -d");
    }
    assertThatThrownBy(() -> parse("a.properties", "server:¶  port: 80"))
        .hasMessageContaining("YAML");
  }

  @ParameterizedTest
  @EnumSource(names = {"ENV", "PROPERTIES"})
  @Tag("slow")
  void readsBackWhatItWrites(ConfigRenderer.Format format, @TempDir Path folder)
      throws IOException {
    boolean isEnv = format == ConfigRenderer.Format.ENV;
    List<String> pieces =
        new ArrayList<>(
            List.of(
                "a",
                "n",
                "u",
                "C:",
                " ",
                "\t",
                "'",
                "\"",
                "\\",
                "$",
                "${a}",
                "`",
                "#",
                "!",
                "=",
                ":",
                "{{ a }}",
                "[",
                "<%= a %>",
                "é",
                "\u00a0",
                "\u0085",
                "\u2028",
                "\ufeff",
                "“",
                "\ud83d\ude80"));
    if (!isEnv) {
      pieces.addAll(List.of("\n", "\r", "\f", "\0"));
    }
    Random random = new Random(1);
    JsonObject.Builder values = JsonObject.builder();
    for (int i = 0; i < 3000; i++) {
      values.put((isEnv ? "V" : text(pieces, random)) + i, text(pieces, random));
    }
    JsonObject content = values.build();
    Files.writeString(
        Files.createDirectory(folder.resolve("shop")).resolve("db.json"),
        content.with("_version", JsonValue.of(1)).compact());
    FileStore store = new FileStore(Clock.systemUTC(), notice -> {});
    ConfigRenderer renderer =
        new ConfigRenderer(new PublishedConfig(List.of(folder), store), "shop", "db", format);
    Utf8Buffer out = new Utf8Buffer();
    renderer.render(Snapshot.of(View.EMPTY), out);

    assertThat(InputFile.parse(renderer.fileName(), out.toByteArray(), warnings::add).members())
        .containsExactlyInAnyOrderEntriesOf(content.members());
  }

  private static String text(List<String> pieces, Random random) {
    StringBuilder text = new StringBuilder();
    for (int i = random.nextInt(6); i > 0; i--) {
      text.append(pieces.get(random.nextInt(pieces.size())));
    }
    return text.toString();
  }
}
