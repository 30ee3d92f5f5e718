package io.github.serfhandler.client;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SafeTextTest {
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "plain | plain",
        "a\\b | a\\b",
        "größe 大 😀 | größe 大 😀",
      })
  void keepsSafeTextUnchanged(String text, String expected) {
    assertThat(SafeText.escape(text)).isEqualTo(expected);
  }

  @Test
  void escapesLineBreaksAndTerminalControls() {
    assertThat(SafeText.escape("a\nWARN b\r\t\u001b[2J\u009b\u2028\u202e\\"))
        .isEqualTo("a\\nWARN b\\r\\t\\u001b[2J\\u009b\\u2028\\u202e\\\\");
  }

  @Test
  void escapesUnpairedSurrogates() {
    assertThat(SafeText.escape("\ud83d!\ude00")).isEqualTo("\\ud83d!\\ude00");
  }

  @Test
  void shortensLongText() {
    assertThat(SafeText.quote("x".repeat(1000))).hasSize(82).endsWith("...\"");
    assertThat(SafeText.shorten("x".repeat(1000), 80)).hasSize(83).endsWith("x...");
  }

  @Test
  void keepsTheStartOfALongWord() {
    String start = "check failed at 2026-01-01T00:00:00Z: 503 Service Unavailable: ";
    String once = SafeText.shorten(start + "{\"status\":\"DOWN\"," + "x".repeat(100), 100);
    assertThat(once).startsWith(start + "{\"status\":\"DOWN\"").endsWith("x...");
    assertThat(SafeText.shorten(once, 100)).isEqualTo(once);
  }

  @Test
  void cutsBetweenWords() {
    String text = "line 12: unknown keyword 'foo' in 'global' section";
    assertThat(SafeText.shorten(text, 30)).isEqualTo("line 12: unknown keyword...");
    for (int max = 4; max <= text.length(); max++) {
      String once = SafeText.shorten(text, max);
      assertThat(SafeText.shorten(once, max)).isEqualTo(once);
    }
  }

  @Test
  void escapesInvisibleCharactersAlsoBeyondTheFirstPlane() {
    assertThat(SafeText.escape("a\u200bb\u00ad\u3164\ufe0f" + Character.toString(0xe0041)))
        .isEqualTo("a\\u200bb\\u00ad\\u3164\\ufe0f\\udb40\\udc41");
    assertThat(SafeText.replace("a" + Character.toString(0xe0041) + "\ud83d\ude00\n", '_'))
        .isEqualTo("a_\ud83d\ude00_");
  }

  /**
   * Java's Unicode tables grow with each release, but a format character must always remain unsafe.
   */
  @Test
  void escapesAllControlAndFormatCharacters() {
    for (int c = 0; c <= Character.MAX_CODE_POINT; c++) {
      switch (Character.getType(c)) {
        case Character.CONTROL,
            Character.LINE_SEPARATOR,
            Character.PARAGRAPH_SEPARATOR,
            Character.SURROGATE ->
            assertThat(SafeText.isSafe(c)).as("U+%x", c).isFalse();
        case Character.FORMAT ->
            // These are visible characters of Arabic, Syriac, Kaithi and Egyptian.
            assertThat(SafeText.isSafe(c))
                .as("U+%x", c)
                .isEqualTo(
                    (c >= 0x600 && c <= 0x605)
                        || c == 0x6dd
                        || c == 0x70f
                        || (c >= 0x890 && c <= 0x8e2)
                        || c == 0x110bd
                        || c == 0x110cd
                        || (c >= 0x13430 && c <= 0x1345f));
        case Character.UPPERCASE_LETTER, Character.DECIMAL_DIGIT_NUMBER ->
            assertThat(SafeText.isSafe(c)).as("U+%x", c).isTrue();
        default -> {}
      }
    }
  }
}
