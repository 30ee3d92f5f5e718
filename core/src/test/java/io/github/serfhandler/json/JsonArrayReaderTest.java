package io.github.serfhandler.json;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.testkit.TestSeed;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.Charset;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class JsonArrayReaderTest {
  private static final String TRICKY =
      """
      // a "comment" ]
      [ {"a": "}\\"{", "b\\\\": [1, {"c": []},], /* } " */ "url": "http://x/*"}, /***/
        {"é": "😀" // }
        }, {},
      ]\
      """;

  private static List<JsonValue> read(byte[] bytes, int maxLength) throws IOException {
    JsonArrayReader reader = new JsonArrayReader(new ByteArrayInputStream(bytes), maxLength);
    List<JsonValue> objects = new ArrayList<>();
    for (Optional<JsonObject> next = reader.next(); next.isPresent(); next = reader.next()) {
      objects.add(next.get());
    }
    return objects;
  }

  private static List<JsonValue> read(String text) throws IOException {
    return read(text.getBytes(UTF_8), 100);
  }

  @ParameterizedTest
  @ValueSource(strings = {"UTF-8", "UTF-16LE", "UTF-16BE"})
  void readsCharactersThatSpanBuffersWithAndWithoutAByteOrderMark(String charset)
      throws IOException {
    String text = "[" + ("{\"a\": \"" + "😀€x".repeat(3000) + "\"},").repeat(3) + "]";
    for (String mark : List.of("", "\ufeff")) {
      assertThat(read((mark + text).getBytes(Charset.forName(charset)), 10_000))
          .isEqualTo(JsonValue.parseWritten(text).asArray().elements());
    }
  }

  @Test
  void agreesWithTheParserOfWholeFilesOnMutatedInput() throws IOException {
    assertThat(read(TRICKY)).hasSize(3);
    Random random = new Random(TestSeed.get());
    String inserted = "{}[]\",:/*\\\n 1";
    for (int i = 0; i < 5000; i++) {
      int at = random.nextInt(TRICKY.length());
      byte[] bytes =
          new StringBuilder(TRICKY)
              .delete(at, at + random.nextInt(3))
              .insert(at, inserted.charAt(random.nextInt(inserted.length())))
              .toString()
              .getBytes(UTF_8);
      String shown = new String(bytes, UTF_8);
      List<JsonValue> expected;
      try {
        expected = JsonValue.parseWritten(bytes).asArray().elements();
        expected.forEach(JsonValue::asObject);
      } catch (JsonException e) {
        assertThatThrownBy(() -> read(bytes, 100), "%s", shown).isInstanceOf(JsonException.class);
        continue;
      }
      assertThat(read(bytes, 100)).as("%s", shown).isEqualTo(expected);
    }
  }

  @Test
  void rejectsEveryTruncation() {
    byte[] whole = TRICKY.getBytes(UTF_8);
    for (int length = 0; length < whole.length; length++) {
      byte[] start = Arrays.copyOf(whole, length);
      assertThatThrownBy(() -> read(start, 100)).isInstanceOf(JsonException.class);
    }
  }

  @Test
  void reportsPositionsInTheWholeInput() {
    assertThatThrownBy(() -> read("[{},\n  {\"a\": x}]"))
        .hasMessageStartingWith("line 2, column 9:");
    assertThatThrownBy(() -> read("[{},\n  {\n\"a\": x}]"))
        .hasMessageStartingWith("line 3, column 6:");
    assertThatThrownBy(() -> read("[{}]\n[{}]")).hasMessageStartingWith("line 2, column 1:");
    assertThatThrownBy(() -> read("[{},\n{\"é\": 1}]".getBytes(ISO_8859_1), 100))
        .hasMessage("line 2, column 3: expected UTF-8, found other bytes");
  }

  @Test
  void limitsEachObjectButNotTheArray() throws IOException {
    assertThat(read("[" + "{\"a\": 1},".repeat(1000) + "]")).hasSize(1000);
    assertThatThrownBy(() -> read("[{\"a\": [" + "1,".repeat(50) + "1]}]"))
        .hasMessageContaining("at most 100 characters");
    assertThatThrownBy(() -> read("[{\"a\": \"" + "x".repeat(800) + "\"}]"))
        .hasMessageContaining("at most 800 characters");
  }
}
