package io.github.serfhandler.config.validation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.metadata.NodeMetadata;
import java.util.regex.Pattern;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class KeyPatternTest {
  @Test
  void matchesTheWholeProductAndTheWholeKey() {
    KeyPattern pattern = KeyPattern.parse("shop/db-*");
    assertThat(pattern.matches(new Key("shop", "db-main"))).isTrue();
    assertThat(pattern.matches(new Key("shop", "db-"))).isTrue();
    assertThat(pattern.matches(new Key("shop", "a-db-main"))).isFalse();
    assertThat(pattern.matches(new Key("shop2", "db-main"))).isFalse();
    assertThat(KeyPattern.parse("*/limits").matches(new Key("any.thing", "limits"))).isTrue();
    assertThat(KeyPattern.parse("*/*").matches(new Key("a", "b"))).isTrue();
    assertThat(pattern).hasToString("shop/db-*");
  }

  /**
   * Otherwise starting an instance would trigger a command that is meant for configuration changes.
   */
  @Test
  void starsDoNotMeanTheMetadataOfInstances() {
    Key key = NodeMetadata.key("shop", "web1", "web");
    assertThat(KeyPattern.parse("*/*").matches(key)).isFalse();
    assertThat(KeyPattern.parse("shop/s*").matches(key)).isFalse();
    assertThat(KeyPattern.parse("shop/service.*").matches(key)).isTrue();
    assertThat(KeyPattern.parse("*/*").matches(new Key("shop", "service.web"))).isTrue();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "/",
        "shop",
        "shop/",
        "/key",
        "a/b/c",
        "../x",
        "a/..",
        "a/b c",
        "a/b\n",
        "a/-x",
        "a/[b]",
        "a/b?",
        "a/**\u0000",
        "a/\u001b[31m"
      })
  void rejectsPatternsThatNoNameCanMatch(String text) {
    assertThatThrownBy(() -> KeyPattern.parse(text))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageStartingWith("match \"")
        .hasMessageContaining("use a pattern such as shop/*")
        .message()
        .doesNotContain("\n", "\u001b", "\u0000");
  }

  @Test
  void rejectsALongPatternWithAShortMessage() {
    assertThatThrownBy(() -> KeyPattern.parse("a/" + "x".repeat(100_000)))
        .message()
        .hasSizeLessThan(300);
  }

  /** Compares the result with Java's regular expressions. */
  @Property
  void matchesAsARegularExpressionDoes(
      @ForAll("patterns") String product,
      @ForAll("patterns") String key,
      @ForAll("names") String otherProduct,
      @ForAll("names") String otherKey) {
    boolean expected = matchesAsRegex(product, otherProduct) && matchesAsRegex(key, otherKey);
    assertThat(new KeyPattern(product, key).matches(new Key(otherProduct, otherKey)))
        .isEqualTo(expected);
  }

  @Property
  void matchesTheNamesInThePattern(@ForAll("names") String product, @ForAll("names") String key) {
    assertThat(KeyPattern.parse(product + "/" + key).matches(new Key(product, key))).isTrue();
  }

  @Test
  void isFastWithManyStars() {
    String name = "a".repeat(63);
    assertThat(new KeyPattern("*a".repeat(31) + "b", "*").matches(new Key(name, "k"))).isFalse();
  }

  private static boolean matchesAsRegex(String pattern, String name) {
    StringBuilder regex = new StringBuilder();
    for (String part : pattern.split("\\*", -1)) {
      regex.append(regex.length() == 0 ? "" : ".*").append(Pattern.quote(part));
    }
    return Pattern.matches(regex.toString(), name);
  }

  @Provide
  Arbitrary<String> patterns() {
    return Arbitraries.strings().withChars("ab*").ofMinLength(1).ofMaxLength(8);
  }

  @Provide
  Arbitrary<String> names() {
    return Arbitraries.strings().withChars("ab").ofMinLength(1).ofMaxLength(10);
  }
}
