package io.github.serfhandler.catalog;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.CharRange;
import net.jqwik.api.constraints.StringLength;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class NameRulesTest {
  @ParameterizedTest
  @ValueSource(strings = {"a", "7", "product1", "A.b_c-d", "0.9", "a.", "a-", "no", "x.y.z"})
  void acceptsValidNames(String name) {
    assertThat(NameRules.isLegal(name)).isTrue();
    assertThat(NameRules.requireLegal("product", name)).isSameAs(name);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        " ",
        ".",
        "..",
        ".a",
        "-a",
        "_a",
        "a..b",
        "a...",
        "a/b",
        "a\\b",
        "a b",
        " a",
        "a ",
        "a:b",
        "a,b",
        "a\u0000",
        "a\n",
        "ä",
        "aä",
        "٣",
        "a٣",
        "ａ",
        "a\uD83D\uDE00",
        "a\uD800",
        "../etc"
      })
  void rejectsInvalidNames(String name) {
    assertThat(NameRules.isLegal(name)).isFalse();
  }

  @Test
  void endsAt63Characters() {
    assertThat(NameRules.isLegal("a".repeat(63))).isTrue();
    assertThat(NameRules.isLegal("a".repeat(64))).isFalse();
  }

  @Test
  void showsTheInvalidNameOnOneLine() {
    assertThatThrownBy(() -> NameRules.requireLegal("product", "a\nb"))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageStartingWith("product \"a\\nb\": not a valid name: ");
  }

  @Property
  void matchesTheDocumentedPattern(
      @ForAll
          @StringLength(max = 66)
          @CharRange(from = '+', to = ':')
          @CharRange(from = 'Y', to = 'c')
          String name) {
    assertThat(NameRules.isLegal(name))
        .isEqualTo(name.matches("(?!.*\\.\\.)[A-Za-z0-9][A-Za-z0-9._-]{0,62}"));
  }

  @Test
  void splitsNamesAtBlanks() {
    assertThat(NameRules.names("shop crm, web :\tdb shop"))
        .containsExactly("shop", "crm", "web", "db");
    assertThat(NameRules.parts("load balancer:web")).containsExactly("load balancer", "web");
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "a b", "../..", "-a", "ä", "a,b:1", "$(x);\n", "İ"})
  void anyNameHasALegalOneOfItsOwn(String name) {
    for (String one : List.of(name, name + "x".repeat(100), (name + "x ").repeat(100))) {
      assertThat(NameRules.isLegal(NameRules.legalFor(one))).isTrue();
      assertThat(NameRules.legalFor(one)).isNotEqualTo(NameRules.legalFor(one + " "));
    }
  }

  /** All nodes and all releases must derive the same name. */
  @Test
  void theLegalNameStays() {
    assertThat(NameRules.legalFor("Web_1")).isEqualTo("Web_1");
    assertThat(NameRules.legalFor("My App")).isEqualTo("my-app-cccdfa68ad");
  }
}
