package io.github.serfhandler.json;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** A daemon holds several copies of a value, which may consist of 1 MiB of tiny elements. */
@Tag("slow")
class JsonMemoryTest {
  private static final int MAX_MEMORY_PER_BYTE = 18;

  static Stream<String> elements() {
    return Stream.of(
        "{\"\":".repeat(60) + "0" + "}".repeat(60),
        "{\"a\":".repeat(60) + "0" + "}".repeat(60),
        "{\"a\":0}",
        "{\"c\":0,\"b\":1,\"a\":2}",
        "[".repeat(60) + "]".repeat(60),
        "[],[0]",
        "10",
        "\"a\"");
  }

  @ParameterizedTest
  @MethodSource("elements")
  void tinyElementsNeedLittleMemory(String element) {
    String text = "[" + (element + ",").repeat((1 << 20) / (element.length() + 1)) + "0]";
    long before = usedMemory();
    JsonValue value = JsonValue.parse(text);
    // Reading a value must not leave cached views in it.
    assertThat(value.hashCode()).isEqualTo(JsonValue.parse(value.canonical()).hashCode());
    long used = usedMemory() - before;
    assertThat(value.compact().equals(text)).as("the value is unchanged").isTrue();
    assertThat(used / text.length()).isLessThan(MAX_MEMORY_PER_BYTE);
  }

  /** The serial collector removes all garbage only in every fourth full collection. */
  private static long usedMemory() {
    long least = Long.MAX_VALUE;
    for (int i = 0; i < 4; i++) {
      System.gc();
      least =
          Math.min(least, Runtime.getRuntime().totalMemory() - Runtime.getRuntime().freeMemory());
    }
    return least;
  }
}
