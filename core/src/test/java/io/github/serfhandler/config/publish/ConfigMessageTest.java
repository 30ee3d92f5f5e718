package io.github.serfhandler.config.publish;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class ConfigMessageTest {
  private static Update update(String text) {
    return ConfigMessage.parse(text.getBytes(UTF_8)).update();
  }

  private static String withVersion(String v) {
    return "{\"p\":\"product1\",\"k\":\"security\",\"v\":" + v + ",\"c\":{}}";
  }

  @Test
  void readsAMessage() {
    Update update =
        update("{\"p\":\"product1\",\"k\":\"security\",\"v\":12,\"c\":{\"user\":\"myUser\"}}\n");
    assertThat(update)
        .isEqualTo(
            Update.of(
                new Key("product1", "security"),
                12,
                JsonObject.builder().put("user", "myUser").build()))
        .hasToString("product1/security version 12");
  }

  @Test
  void ignoresUnknownMembers() {
    String more =
        "{\"sig\":[1],\"p\":\"p\",\"k\":\"k\",\"v\":1,\"c\":{\"a\":{\"b\":[]}},\"x\":null}";
    assertThat(update(more))
        .isEqualTo(update("{\"c\":{\"a\":{\"b\":[]}},\"v\":1,\"k\":\"k\",\"p\":\"p\"}"));
  }

  @ParameterizedTest
  @CsvSource({
    "0, 0",
    "\"0\", 0",
    "12, 12",
    "\"12\", 12",
    "\"0000000000000000000000000000012\", 12",
    "9007199254740991, 9007199254740991",
    "\"9007199254740991\", 9007199254740991",
  })
  void acceptsAnIntegerOrDigitsAsVersion(String v, long version) {
    assertThat(update(withVersion(v)).version().number()).isEqualTo(version);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "-1",
        "-0",
        "1.0",
        "1e2",
        "0.5",
        "9007199254740992",
        "\"9007199254740992\"",
        "99999999999999999999999999",
        "18446744073709551628",
        "\"18446744073709551628\"",
        "\"\"",
        "\" 1\"",
        "\"+1\"",
        "\"-1\"",
        "\"1.0\"",
        "\"\uFF11\"",
        "\"\u0661\"",
        "\"0x1\"",
        "null",
        "true",
        "[1]",
        "{}",
      })
  void rejectsAnyOtherVersion(String v) {
    assertThatThrownBy(() -> update(withVersion(v)))
        .isInstanceOf(RejectedException.class)
        .hasMessage(
            "v is not a valid version: expected an integer or a string of digits from 0 to 9007199254740991");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      value = {
        "``|not JSON: line 1, column 1:",
        "hello|not JSON: line 1, column 1:",
        "[]|not a JSON object with p, k, v and c",
        "{}|p is missing",
        "{\"p\":1}|p is not a string",
        "{\"p\":\"\"}|product \"\": not a valid name",
        "{\"p\":\"p\",\"v\":1,\"c\":{}}|k is missing",
        "{\"p\":\"p\",\"k\":{},\"v\":1,\"c\":{}}|k is not a string",
        "{\"p\":\"p\",\"k\":\"k\",\"c\":{}}|v is missing",
        "{\"p\":\"p\",\"k\":\"k\",\"v\":1}|c is missing",
        "{\"p\":\"p\",\"k\":\"k\",\"v\":1,\"c\":null}|c is not an object",
        "{\"p\":\"p\",\"k\":\"k\",\"v\":1,\"c\":[]}|c is not an object",
        "{\"p\":\"p\",\"k\":\"k\",\"v\":1,\"c\":\"{}\"}|c is not an object",
        "{\"p\":\"p\",\"p\":\"p\",\"k\":\"k\",\"v\":1,\"c\":{}}|not JSON: line 1, column 10:"
            + " expected each field name only once",
        "{\"p\":\"p\",\"k\":\"k\",\"v\":1,\"c\":{\"a\":1,\"a\":2}}|not JSON: line 1, column 35:"
            + " expected each field name only once",
        "{\"p\":\"p\",\"k\":\"k\",\"v\":1,\"c\":{\"_version\":1}}|the content has a field _version",
        "{\"p\":\"p\",\"k\":\"k\",\"v\":1,\"c\":{\"a\":\"\\ud800\"}}|not JSON: line 1, column 34:"
            + " expected surrogate escapes in pairs",
      })
  void explainsTheError(String text, String reason) {
    assertThatThrownBy(() -> update(text))
        .isInstanceOf(RejectedException.class)
        .hasMessageStartingWith(reason);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        ".",
        "..",
        "../x",
        "/etc/passwd",
        "a/b",
        "a\\\\b",
        "a\\u0000",
        "a..b",
        ".serf-handler",
        ".hidden",
        "-rf",
        "a b",
        "é",
        "a\\n",
        "C:",
        "0123456789012345678901234567890123456789012345678901234567890123",
      })
  void rejectsHostileNames(String name) {
    for (String form :
        new String[] {
          "{\"p\":\"%\",\"k\":\"k\",\"v\":1,\"c\":{}}", "{\"p\":\"p\",\"k\":\"%\",\"v\":1,\"c\":{}}"
        }) {
      assertThatThrownBy(() -> update(form.replace("%", name)))
          .isInstanceOf(RejectedException.class)
          .hasMessageContaining("not a valid name")
          .hasMessageMatching("[ -~é]{1,400}");
    }
  }

  @Test
  void acceptsUnusualValidNames() {
    assertThat(update("{\"p\":\"0.a_B-\",\"k\":\"CON\",\"v\":1,\"c\":{}}").key().product())
        .isEqualTo("0.a_B-");
  }

  @Test
  void rejectsTooLongOrTooDeepMessages() {
    String open = "{\"p\":\"p\",\"k\":\"k\",\"v\":1,\"c\":{\"a\":";
    assertThat(update(open + "[".repeat(63) + "]".repeat(63) + "}}")).isNotNull();
    assertThatThrownBy(() -> update(open + "[".repeat(64) + "]".repeat(64) + "}}"))
        .isInstanceOf(RejectedException.class)
        .hasMessageContaining("deeper than 64 levels of arrays and objects");
    assertThatThrownBy(() -> update(open + "[".repeat(200)))
        .isInstanceOf(RejectedException.class)
        .hasMessageContaining("at most 128 levels of nested arrays and objects");
    assertThatThrownBy(() -> update(open + "\"" + "x".repeat(1024 * 1024) + "\"}}"))
        .isInstanceOf(RejectedException.class)
        .hasMessageStartingWith("not JSON: expected at most 65536 bytes of JSON");
    assertThatThrownBy(() -> update("[".repeat(1024 * 1024))).isInstanceOf(RejectedException.class);
  }

  @Test
  void rejectsInvalidUtf8() {
    byte[] bytes = "{\"p\":\"p\",\"k\":\"k\",\"v\":1,\"c\":{\"a\":\"?\"}}".getBytes(UTF_8);
    bytes[36] = (byte) 0xff;
    assertThatThrownBy(() -> ConfigMessage.parse(bytes))
        .isInstanceOf(RejectedException.class)
        .hasMessage("not JSON: line 1, column 37: expected UTF-8, found other bytes");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "{\"p\":\"p\",\"k\":\"k\",\"v\":1,\"c\":{\"pass\":\"hunter2\"}",
        "{\"p\":\"p\",\"k\":\"k\",\"v\":1,\"c\":{\"pass\":\"hunter2\",}}",
        "{\"p\":\"p\",\"k\":\"k\",\"v\":1,\"c\":{\"pass\":hunter2}}",
        "{\"p\":\"p\",\"k\":\"k\",\"v\":1,\"c\":\"hunter2\"}",
        "{\"p\":\"p\",\"k\":\"k\",\"v\":\"hunter2\",\"c\":{}}",
        "{\"p\":\"p\",\"k\":\"k\",\"v\":1,\"c\":{\"_version\":\"hunter2\"}}",
        "{\"p\":\"p\",\"k\":\"k\",\"v\":1,\"c\":{\"hunter2\":1,\"hunter2\":2}}",
        "hunter2",
      })
  void errorsContainNoSecrets(String text) {
    assertThatThrownBy(() -> update(text))
        .isInstanceOf(RejectedException.class)
        .satisfies(e -> assertThat(e.toString()).doesNotContain("hunter2"));
  }

  @Test
  void toStringHidesTheConfiguration() {
    String text = "{\"p\":\"p\",\"k\":\"k\",\"v\":1,\"c\":{\"pass\":\"hunter2\"}}";
    assertThat(ConfigMessage.parse(text.getBytes(UTF_8))).hasToString("a message about p");
    assertThat(update(text).toString()).doesNotContain("hunter2");
  }

  @Test
  void writesTheDocumentedFile() {
    Update update =
        update(
            "{\"p\":\"p\",\"k\":\"k\",\"v\":\"012\",\"c\":{\"user\":\"myUser\",\"B\":[1.0,true]}}");
    byte[] bytes = update.fileBytes();
    assertThat(new String(bytes, UTF_8))
        .isEqualTo(
            """
            {
                "user": "myUser",
                "B": [
                    1.0,
                    true
                ],
                "_version": 12
            }
            """);
    assertThat(Update.ofFile(new Key("p", "k"), bytes)).isEqualTo(update);
    assertThat(new String(Update.of(new Key("p", "k"), 0, JsonObject.EMPTY).fileBytes(), UTF_8))
        .isEqualTo("{\n    \"_version\": 0\n}\n");
  }

  @Test
  void writesOneLineWhereBlanksWouldMakeAFileTooLong() {
    // 64 KiB that would become about 8 MiB with indentation.
    String deep = "[".repeat(60) + "0" + ",0".repeat(32_000) + "]".repeat(60);
    Update update = update("{\"p\":\"p\",\"k\":\"k\",\"v\":1,\"c\":{\"a\":" + deep + "}}");
    assertThat(new String(update.fileBytes(), UTF_8))
        .isEqualTo("{\"_version\":1,\"a\":" + deep + "}\n");
    assertThat(Update.ofFile(update.key(), update.fileBytes())).isEqualTo(update);
  }

  @Test
  void namesTheSizeOfATooLongContentAndTheMaximum() {
    Key key = new Key("p", "k");
    int longest = Update.MAX_FILE_BYTES - "{\"_version\":1,\"a\":\"\"}\n".length();
    JsonObject fits = JsonObject.builder().put("a", "x".repeat(longest)).build();
    assertThat(Update.of(key, 1, fits).fileBytes()).hasSize(Update.MAX_FILE_BYTES);
    JsonObject tooLong = JsonObject.builder().put("a", "x".repeat(longest + 1)).build();
    assertThatThrownBy(() -> Update.of(key, 1, tooLong).fileBytes())
        .isInstanceOf(RejectedException.class)
        .hasMessage(
            "with its _version, it has 1048577 bytes; the maximum is 1048576 (1 MiB). Split it, or remove unnecessary white space");
  }

  @Test
  void rejectsInvalidArguments() {
    assertThatThrownBy(() -> Update.of(new Key("..", "k"), 1, JsonObject.EMPTY))
        .isInstanceOf(RejectedException.class);
    assertThatThrownBy(() -> Update.of(new Key("p", "k"), -1, JsonObject.EMPTY))
        .isInstanceOf(RejectedException.class);
    assertThatThrownBy(() -> Update.of(new Key("p", "k"), Version.MAX_NUMBER + 1, JsonObject.EMPTY))
        .isInstanceOf(RejectedException.class);
    JsonObject versioned = JsonObject.EMPTY.with("_version", JsonValue.of(1));
    assertThatThrownBy(() -> Update.of(new Key("p", "k"), 1, versioned))
        .isInstanceOf(RejectedException.class);
  }
}
