package io.github.serfhandler.source;

import static java.nio.charset.StandardCharsets.UTF_16BE;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.json.JsonNumber;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.io.File;
import java.lang.reflect.InvocationTargetException;
import java.net.MalformedURLException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.charset.Charset;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

class ValueFormatTest {
  private static JsonObject yaml(String text) {
    return ValueFormat.YAML.parse(text.getBytes(UTF_8));
  }

  private static JsonObject json(String text) {
    return ValueFormat.JSON.parse(text.getBytes(UTF_8));
  }

  private static String reason(ValueFormat format, byte[] bytes) {
    Throwable thrown = catchThrowable(() -> format.parse(bytes));
    assertThat(thrown).isInstanceOf(RejectedException.class).hasNoCause();
    return ((RejectedException) thrown).reason();
  }

  private static String reason(String yaml) {
    return reason(ValueFormat.YAML, yaml.getBytes(UTF_8));
  }

  @Test
  void readsCommonYaml() {
    String text =
        """
        # The database of the shop.
        ---
        host: db1.example.com
        port: 3306
        ratio: 0.10
        replicas:
          - db2
          - name: db3
            lag: 1e-3
        tls: {on: true, ca: "a\\u00e9\\n"}
        text: |
          two
          lines
        none: null
        nothing:
        """;
    String same =
        """
        {"host": "db1.example.com", "port": 3306, "ratio": 0.10,
         "replicas": ["db2", {"name": "db3", "lag": 1e-3}],
         "tls": {"on": true, "ca": "a\\u00e9\\n"}, "text": "two\\nlines\\n",
         "none": null, "nothing": null}
        """;
    assertThat(yaml(text)).isEqualTo(json(same));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "01067", "6e12345", "48113E2", "+49", "0x10", "0o17", "007", "1_000", ".5", "1.", "-01",
        "1:30", ".inf", "-.Inf", ".nan", "1.2.3", "-0x1F", "0b1", "2026-11-25", "NO", "yes", "-",
        "1e"
      })
  void readsWhatJsonWritesOtherwiseAsText(String word) {
    // A dash alone would start a list.
    String text = word.equals("-") ? "a: \"-\"" : "a: " + word;
    assertThat(yaml(text)).isEqualTo(JsonObject.builder().put("a", word).build());
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "0",
        "-0",
        "1.0",
        "12345678901234567890123",
        "0.10000000000000000555",
        "1.5E400",
        "1e-7"
      })
  void keepsEveryDigitOfANumber(String number) {
    assertThat(yaml("a: " + number).members()).containsValue(JsonNumber.of(number));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "True|true",
        "FALSE|false",
        "~|null",
        "Null|null",
        "!!str 80|\"80\"",
        "!!str true|\"true\""
      })
  void readsTheCoreSchema(String written, String meaning) {
    assertThat(yaml("a: " + written)).isEqualTo(json("{\"a\":" + meaning + "}"));
  }

  @Test
  void convertsKeysToText() {
    assertThat(yaml("8080: a\nTrue: b\n~: c\n0x10: d\na: &s x\n*s : e\n1.10: f"))
        .isEqualTo(
            json(
                "{\"8080\":\"a\",\"True\":\"b\",\"~\":\"c\",\"0x10\":\"d\",\"a\":\"x\","
                    + "\"x\":\"e\",\"1.10\":\"f\"}"));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "{<<: *a, y: 9}|{\"x\":1,\"y\":9}",
        "{y: 9, <<: *a}|{\"x\":1,\"y\":9}",
        "{<<: [*a, *b]}|{\"x\":1,\"y\":2,\"z\":4}",
        "{<<: {x: 5}}|{\"x\":5}",
        "{'<<': 5}|{\"<<\":5}"
      })
  void mergesMappings(String written, String meaning) {
    JsonObject read = yaml("a: &a {x: 1, y: 2}\nb: &b {x: 3, z: 4}\nc: " + written);
    assertThat(read.members()).containsEntry("c", json(meaning));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '@',
      value = {
        "a: |\\n  x\\n@x\\n",
        "a: |\\n  x\\n# end@x\\n",
        "a: |\\n  x\\n...@x\\n",
        "a: |\\n  x@x",
        "a: >\\n  x\\n  y@x y",
        "a: |+\\n  \ud83d\ude00@\ud83d\ude00",
        "a: |\\n  x\\n# end@x\\n",
        "'a: |\\n  x\\n  '@x\\n",
        "'a: |\\n  x\\n   '@'x\\n '",
        "---\\na: x\\n...\\n@x"
      })
  void aBlockEndsLikeItsFile(String written, String meaning) {
    assertThat(yaml(written.replace("\\n", "\n"))).isEqualTo(yaml("a: \"" + meaning + "\""));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "a: 01067\\nb: 5\\nc: 1e6|a string, not a number, in line 1, 3.",
        "a: NO\\nb: [on, Norway]\\nc: off|a string, not a boolean, in line 1, 2, 3.",
        "a: 2026-11-25\\nb: 22:22|a string, not a date or time, in line 1, 2.",
        "a: 3.10\\nb: 0.10|a number whose trailing 0 many programs drop in line 1.",
        "a:\\n  b: 1\\n\u00a0\u00a0c: 2|a string that begins or ends with a typographic quote or an invisible character in line 3.",
        "a: \u201cx\u201d|a string that begins or ends with a typographic quote or an invisible character",
        "color: #fff\\nb: #a0b1c2|no value, since # begins a comment, in line 1, 2.",
        "a: 1e+06|a number with an exponent, which some programs read as a string, in line 1.",
        "a: \u00a05|a string that begins or ends with a typographic quote or an invisible character in line 1.",
      })
  void notesWhatOtherProgramsReadOtherwise(String written, String note) {
    List<String> notes = new ArrayList<>();
    var unused = ValueFormat.YAML.parse(written.replace("\\n", "\n").getBytes(UTF_8), notes::add);
    assertThat(notes).singleElement().asString().contains(note);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "a: '01067'",
        "a: \"NO\"",
        "a: !!str NO",
        "a: 1.5",
        "a: north",
        "a: # comment",
        "a: 1.5e-7",
        "on: true",
        "a: x:1"
      })
  void notesNothingWhereAllProgramsAgree(String written) {
    List<String> notes = new ArrayList<>();
    var unused = ValueFormat.YAML.parse(written.getBytes(UTF_8), notes::add);
    assertThat(notes).isEmpty();
  }

  @Test
  void readsAYamlFileOfJsonAsJson() {
    assertThat(yaml("\n{\"a\": 1e6}\n")).isEqualTo(json("{\"a\": 1e6}"));
  }

  @Test
  void readsCommentsAndLastCommasInJson() {
    String written =
        """
        \ufeff// settings, as .NET writes them
        {
          /* the "main" one, */
          "url": "http://db1//x", // not a comment: "//"
          "ports": [1, 2, ],
        }
        """;
    assertThat(json(written.replace("\n", "\r\n")))
        .isEqualTo(json("{\"url\":\"http://db1//x\",\"ports\":[1,2]}"));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "{\"a\":\u00a01}|line 1, column 6: expected a value, found a no-break or other special space (U+00A0)",
        "```json\\n{}|line 1, column 1: expected a value, found ``` as in Markdown",
        "{\"a\": NaN}|line 1, column 7: expected a value, found NaN, which JSON does not allow",
        "{// x\\n 'a': 1}|line 2, column 2: expected a field name or '}', found a single quote",
        "{\"a\": \u201cx\u201d}|line 1, column 7: expected a value, found a typographic quote (U+201C)",
        "{\"a\": 1 # x\\n}|line 1, column 9: expected ',' or '}', found #; comments begin with //",
        "{\"a\": 1,,}|line 1, column 9: expected a field name",
        "{\"a\": 1 /* x}|line 1, column 9: expected ',' or '}', found an unterminated comment",
        "{\"a\": 1\\n \"b\": 2}|line 2, column 2: expected ',' or '}', found a quote",
        "{\"a\": [1, 2}|line 1, column 12: expected ',' or ']', found '}'",
        "{\"a\": {\"b\": 1}|line 1, column 15: expected ',' or '}', found the end",
        "{}\\n{}|line 2, column 1: expected nothing after the value, found '{'",
        "{\\n<<<<<<< HEAD|line 2, column 1: expected a field name or '}', found <<<<<<<, an unresolved git merge conflict",
        "{\"a\": 007}|line 1, column 7: expected a value, found a number that begins with 0, which",
        "{\"a\": -0x1F}|line 1, column 7: expected a value, found a hexadecimal number, which JSON",
        "{\"a\": 10.0.0.1}|line 1, column 7: expected a value, found a string without double quotes",
        "{\"a\": +5}|line 1, column 7: expected a value, found '+'",
        "{\"a\": .5}|line 1, column 7: expected a value, found '.'",
        "{\"a\": 10s}|line 1, column 7: expected a value, found a string without double quotes",
        "{user: \"me\"}|line 1, column 2: expected a field name or '}', found a word without double",
        "{\"a\": me}|line 1, column 7: expected a value, found a word without double quotes",
        "{\"a\": \"x\"; \"b\": 1}|line 1, column 10: expected ',' or '}', found ';'",
        "{\"a\": {{ host }}}|line 1, column 8: expected a field name or '}', found {{ of an unrendered template",
        "{\"a\": ${PORT}}|line 1, column 7: expected a value, found ${ of an unrendered template",
        "version https://git-lfs.github.com/spec/v1\\noid sha256:4d|line 1, column 1: expected a value, found a Git LFS pointer",
        "$ANSIBLE_VAULT;1.1;AES256\\n3061|line 1, column 1: expected a value, found data encrypted with Ansible Vault",
        "-----BEGIN PGP MESSAGE-----\\n\\nhQ|line 1, column 1: expected a value, found data encrypted with PGP",
        "U2FsdGVkX19l|line 1, column 1: expected a value, found data encrypted with transcrypt or openssl",
      })
  void saysWhatJsonDoesNotHave(String written, String expected) {
    byte[] bytes = written.replace("\\n", "\n").getBytes(UTF_8);
    assertThat(reason(ValueFormat.JSON, bytes)).startsWith("not JSON: " + expected);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "a:\\n  b: 1\\n \u00a0c: 2|line 3 has a no-break or other special space (U+00A0), in column 2",
        "```yaml\\na: 1\\n```|line 1 has ``` as in Markdown, in column 1",
        "a: 1\\n\\tb: 2|line 2, column 1; line 2 has a tab, which is not allowed as indentation, in column 1",
        "a: 1\\n---\\nb: 2|line 2, column 1; a second document (---) begins; use one document",
        "a: *.log|line 1, column 5; an alias (*) without its anchor (&); quote a string",
        "a: &|line 1, column 5; & begins an anchor; quote a string",
        "a: 1\\n  b: 2|line 2, column 4; an unexpected colon; check the indentation",
        "a: it: is|line 1, column 6; an unexpected colon; check the indentation",
        "a: 'x|line 1, column 6; the quote of line 1, column 4 is not closed",
        "a: {b: 1|line 1, column 9; the bracket of line 1, column 4 is not closed, or a comma",
        "a: \"C:\\dir\"|line 1, column 8; a backslash in double quotes; write two, or use single",
        "a: @x|line 1, column 4; an unquoted string cannot begin with @; put quotes around it",
        "a: 1\\nb\\nc: 2|line 3, column 1; there is no colon and space after the"
            + " key of line 2, column 1",
        "a:\\n  b: 1\\n c: 2|line 3, column 2; the line is indented differently from the lines above",
        "a: 'it's'|line 1, column 8; text after the end of a value; quote the whole value",
        "a: 1\\n<<<<<<< HEAD\\nb: 1|line 2 has <<<<<<<, an unresolved git merge conflict",
        "a:\u00a01|line 1 has a no-break or other special space (U+00A0), in column 3",
        "version https://git-lfs.github.com/spec/v1\\noid sha256:4d\\nsize 5|line 1 has a Git LFS pointer",
        "$ANSIBLE_VAULT;1.1;AES256\\n3061|line 1 has data encrypted with Ansible Vault (run ansible-vault decrypt)",
        "-----BEGIN PGP MESSAGE-----\\nVersion: GnuPG v2\\n\\nhQ|line 1 has data encrypted with PGP (run gpg --decrypt)",
        "-----BEGIN AGE ENCRYPTED FILE-----\\nYWdl|line 1 has data encrypted with age (run age --decrypt)",
        "U2FsdGVkX19l|line 1 has data encrypted with transcrypt or openssl (run transcrypt)",
        "a: {{ host }}:80|line 1 has {{ of an unrendered template, in column 4",
        "{% if x %}\\na: 1|line 1 has {% of an unrendered template, in column 1",
      })
  void saysWhatYamlDoesNotHave(String written, String expected) {
    String text = written.replace("\\n", "\n").replace("\\t", "\t");
    assertThat(reason(text)).startsWith("not ").contains(expected);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "YAML|a: 1\\npassword: ENC[AES256_GCM,data:b=,iv:c=,tag:b=,type:str]\\nsops: "
            + "{}|/password has data encrypted with SOPS (run sops -d)",
        "JSON|{\"db\": [\"x\", \"ENC[AES256_GCM,data:b=]\"]}|/db/1 has data encrypted with SOPS",
        "YAML|key: >-\\n  $ANSIBLE_VAULT;1.1;AES256\\n  30|/key has data encrypted with Ansible Vault",
        "TEXT|\ufeff$ANSIBLE_VAULT;1.1;AES256\\n30|the string has data encrypted with Ansible Vault",
        "TEXT|version https://git-lfs.github.com/spec/v1\\noid|the string has a Git LFS pointer",
        "JSON|{\"a\": \"version https://git-lfs.github.com/spec/v1\"}|/a has a Git LFS pointer",
        "TEXT|a\\n<<<<<<< HEAD\\nb\\n=======\\nc\\n>>>>>>> 1a2b\\n|the string has <<<<<<<, an unresolved git merge conflict",
        "YAML|kind: SealedSecret\\nspec: {encryptedData: {a: Ag}}|a SealedSecret, which only its",
      })
  void rejectsWhatAToolMustProcessFirst(ValueFormat format, String written, String expected) {
    assertThat(reason(format, written.replace("\\n", "\n").getBytes(UTF_8))).contains(expected);
  }

  @ParameterizedTest
  @EnumSource
  void saysWhatIsNoText(ValueFormat format) {
    byte[] locked = "\0GITCRYPT\0\u0001".getBytes(UTF_8);
    assertThat(reason(format, locked))
        .endsWith("data encrypted with git-crypt (run git-crypt unlock)");
    byte[] gzip = {0x1f, (byte) 0x8b, 8, 0, 'a'};
    assertThat(reason(format, gzip)).contains("not text; was it encrypted or compressed?");
  }

  @Test
  void acceptsWhatApplicationsDecryptThemselves() {
    byte[] message = "-----BEGIN PGP MESSAGE-----\n\nhQ".getBytes(UTF_8);
    List<String> notes = new ArrayList<>();
    assertThat(ValueFormat.TEXT.parse(message, notes::add).required("value").asText())
        .startsWith("-----BEGIN PGP");
    assertThat(notes)
        .containsExactly("the nodes receive data encrypted with PGP (run gpg --decrypt) unchanged");
    for (String value : List.of("a <<<<<<< b", "=======", "ENC[PKCS7,MII]", "$ANSIBLE_VAULT")) {
      assertThat(yaml("a: '" + value + "'").required("a").asText()).isEqualTo(value);
    }
  }

  @ParameterizedTest
  @EnumSource
  void readsUtf16AsWindowsPowerShellWritesIt(ValueFormat format) {
    String text = "{\"\u00e9\": 1}";
    JsonObject value = format.parse(text.getBytes(UTF_8));
    for (Charset encoding : List.of(UTF_16LE, UTF_16BE)) {
      assertThat(format.parse(("\ufeff" + text).getBytes(encoding))).isEqualTo(value);
      assertThat(format.parse(text.replace("\u00e9", "a").getBytes(encoding)))
          .isEqualTo(format.parse("{\"a\": 1}".getBytes(UTF_8)));
    }
  }

  @ParameterizedTest
  @EnumSource(names = {"YAML", "JSON"})
  void skipsAByteOrderMark(ValueFormat format) {
    assertThat(format.parse("\ufeff{\"a\": 1}".getBytes(UTF_8))).isEqualTo(json("{\"a\": 1}"));
  }

  @Test
  void replacesAliasesByTheirValue() {
    assertThat(yaml("a: &x {b: [1, &y two]}\nc: *x\nd: *y"))
        .isEqualTo(json("{\"a\":{\"b\":[1,\"two\"]},\"c\":{\"b\":[1,\"two\"]},\"d\":\"two\"}"));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "a: 'secret|not YAML: line 1, column 11",
        "a: [secret|not YAML: line 1, column 11",
        "secret: x\\n\\tsecret: y|not YAML: line 2, column 1; line 2 has a tab, which is not allowed as indentation",
        "x: 1\\na: \"\\\\q secret\"|not YAML: line 2, column 6",
        "a: 1\\nb: secret\\u0007|not YAML: a control character",
        "a: 1\\nsecret: 1\\nsecret: 2|YAML at line 3, column 1: a duplicate key",
        "{secret: {secret: 1, \"secret\": 2}}|YAML at line 1, column 22: a duplicate key",
        "a: !secret x|YAML at line 1, column 4: a tag",
        "a: !vault secret|YAML at line 1, column 4: a value that Ansible Vault has encrypted",
        "a: {{ secret }}|YAML at line 1, column 5: {{ of an unrendered template",
        "a: !!binary c2VjcmV0|YAML at line 1, column 4: a tag",
        "a: !!timestamp 2026-11-25|YAML at line 1, column 4: a tag",
        "1: secret\\n'1': secret|YAML at line 2, column 1: a duplicate key",
        "? [secret]\\n: 1|YAML at line 1, column 3: a key that is a list",
        "a: &s [secret]\\n*s : 1|YAML at line 1, column 4: a key that is a list",
        "a: &s secret\\nb:\\n  <<: *s|not YAML: line 3, column 9",
        "a: *secret|not YAML: line 1, column 4",
        "a: &s [secret, *s]|YAML at line 1, column 8: nested deeper",
        "a: \"secret \\\\ud800\"|not YAML",
        "--- {a: secret}\\n--- {b: 2}|not YAML: line 2, column 1",
        "[secret]|not a YAML mapping",
        "secret|not a YAML mapping",
        "# secret|not a YAML mapping",
        "%YAML 9.9\\n---\\na: secret|not YAML",
      })
  void reportsThePositionWithoutTheContent(String written, String expected) {
    String text =
        written
            .replace("\\n", "\n")
            .replace("\\t", "\t")
            .replace("\\u0007", "\u0007")
            .replace("\\\\", "\\");
    assertThat(reason(text))
        .startsWith(expected)
        .doesNotContain("secret", "c2VjcmV0", "\n")
        .hasSizeLessThan(140);
  }

  @ParameterizedTest
  @EnumSource(names = {"YAML", "JSON"})
  void rejectsAnEmptyValue(ValueFormat format) {
    assertThat(reason(format, new byte[0])).startsWith("is empty; ");
  }

  @ParameterizedTest
  @EnumSource
  void rejectsInvalidUtf8(ValueFormat format) {
    for (byte[] bytes :
        new byte[][] {
          {'a', ':', ' ', (byte) 0xe9},
          {(byte) 0xc0, (byte) 0x80},
          {(byte) 0xff, 'a', 0}
        }) {
      assertThat(reason(format, bytes)).contains("UTF-8");
    }
  }

  @ParameterizedTest
  @EnumSource
  void rejectsTooLongText(ValueFormat format) {
    byte[] bytes = new byte[Update.MAX_FILE_BYTES + 1];
    Arrays.fill(bytes, (byte) ' ');
    assertThat(reason(format, bytes))
        .startsWith("has 1048577 bytes; the maximum is 1048576 (1 MiB)");
  }

  @ParameterizedTest
  @ValueSource(strings = {"[lol, lol, lol]", "[]", "{}", "''"})
  void rejectsAliasesThatGrowExponentially(String value) {
    StringBuilder text = new StringBuilder("a0: &a0 " + value + "\n");
    for (int i = 1; i < 40; i++) {
      String one = "*a" + (i - 1);
      text.append("a" + i + ": &a" + i + " [" + one + ", " + one + ", " + one + "]\n");
    }
    assertThat(reason(text.toString())).contains("with its aliases expanded");
  }

  @Test
  void rejectsTooDeepNestingThroughAliases() {
    StringBuilder text = new StringBuilder("a0: &a0 x\n");
    for (int i = 1; i < 200; i++) {
      text.append("a" + i + ": &a" + i + " [*a" + (i - 1) + "]\n");
    }
    assertThat(reason(text.toString())).contains("nested deeper than " + JsonValue.MAX_DEPTH);
    assertThat(reason("a: " + "[".repeat(100_000)))
        .isEqualTo("YAML that is nested deeper than 128 lists and mappings");
  }

  @ParameterizedTest
  @Timeout(600)
  @ValueSource(
      strings = {
        "[", "{a: ", "- ", "? ", "[{a: [", "a: &a ", "\"", "'", "!", "%", "&", "*", "|\n",
        "- - a\n", "#\n", ",", "{", "a:\n", "a: b: ", "\t", "---\n", "...\n", "\u0085", "\r"
      })
  @Tag("slow")
  void isFastWithRepeatedText(String part) {
    String text = part.repeat(300_000 / part.length());
    for (String each : new String[] {text, "a: " + text}) {
      Throwable thrown = catchThrowable(() -> yaml(each));
      // A comment or endless blanks are valid YAML.
      assertThat(thrown == null || thrown instanceof RejectedException).isTrue();
    }
  }

  @Test
  void rejectsAVeryLongNumber() {
    assertThat(reason("a: " + "1".repeat(1001))).contains("a number of more than 1000 characters");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "text\n",
        "a\u0000b",
        "{\"a\": 1}",
        "$(reboot)\r\n\r\n",
        "\ufeffa\ud83d\ude00"
      })
  void wrapsAnyTextUnchanged(String text) {
    assertThat(ValueFormat.TEXT.parse(text.getBytes(UTF_8)))
        .isEqualTo(JsonObject.builder().put("value", text).build());
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"{a: 1}", "{\"a\": 1,,}", "[1]", "1", "{\"a\": 1} x", "{\"a\":1,\"a\":1}"})
  void staysStrictWithJson(String text) {
    assertThat(reason(ValueFormat.JSON, text.getBytes(UTF_8)))
        .matches("not JSON: .*|contains .*; expected a JSON object.*");
  }

  /** The test uses a class loader without the YAML library. */
  @Test
  void needsTheYamlLibraryOnlyForYaml() throws Exception {
    URL[] urls =
        Stream.of(System.getProperty("java.class.path").split(File.pathSeparator))
            .filter(entry -> !entry.contains("snakeyaml"))
            .map(ValueFormatTest::url)
            .toArray(URL[]::new);
    try (URLClassLoader loader = new URLClassLoader(urls, ClassLoader.getPlatformClassLoader())) {
      Class<?> format = loader.loadClass(ValueFormat.class.getName());
      byte[] value = "{\"a\":1}".getBytes(UTF_8);
      for (Object constant : format.getEnumConstants()) {
        if (constant.toString().equals("YAML")) {
          assertThatThrownBy(
                  () -> format.getMethod("parse", byte[].class).invoke(constant, (Object) value))
              .isInstanceOf(InvocationTargetException.class)
              .hasCauseInstanceOf(NoClassDefFoundError.class);
        } else {
          assertThat(format.getMethod("parse", byte[].class).invoke(constant, (Object) value))
              .hasToString("an object of 1");
        }
      }
    }
  }

  private static URL url(String entry) {
    try {
      return Path.of(entry).toUri().toURL();
    } catch (MalformedURLException e) {
      throw new IllegalStateException(e);
    }
  }

  @Test
  void limitsMergeKeysThatCopyEmptyMappingsOrThemselves() {
    String empty = "a: &a [&e {}" + ", *e".repeat(2000) + "]\nb:\n" + "- <<: *a\n".repeat(2000);
    assertThat(List.of(reason(empty), reason("a: &a {<<: *a}")))
        .allMatch(reason -> reason.contains("merge keys (<<)"));
  }

  @Test
  @Tag("slow")
  void limitsMergeKeysBeforeTheyAreExpanded() {
    StringBuilder text = new StringBuilder("a: &a\n");
    for (int i = 0; i < 20_000; i++) {
      text.append(" k").append(i).append(": 1\n");
    }
    assertThat(reason(text + "b:\n" + "- <<: *a\n".repeat(50_000)))
        .contains("merge keys (<<) copy more than a million fields");
  }
}
