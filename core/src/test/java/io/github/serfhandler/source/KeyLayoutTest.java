package io.github.serfhandler.source;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Combinators;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class KeyLayoutTest {
  private static final String LETTERS =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";

  @ParameterizedTest
  @CsvSource({
    "/PRODUCT/KEY, /shop/db, /",
    "/config/PRODUCT/KEY.json, /config/shop/db.json, /config/",
    "PRODUCT:KEY, shop:db, ''",
    "KEY@PRODUCT, db@shop, ''",
    "/KEY of PRODUCT!, /db of shop!, /"
  })
  void createsAndReadsKeys(String pattern, String storeKey, String head) {
    KeyLayout layout = KeyLayout.parse(pattern);
    assertThat(layout.storeKey(new Key("shop", "db"))).isEqualTo(storeKey);
    assertThat(layout.key(storeKey)).isEqualTo(new Key("shop", "db"));
    assertThat(layout.head()).isEqualTo(head);
    assertThat(layout).hasToString(pattern).isEqualTo(KeyLayout.parse(pattern));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "/",
        "/PRODUCT",
        "/KEY",
        "PRODUCTKEY",
        "PRODUCT.KEY",
        "PRODUCT-KEY",
        "KEY_PRODUCT",
        "PRODUCT/PRODUCT/KEY",
        "PRODUCT/KEY/KEY",
        "/product/key",
        "PRODUCTabcKEY"
      })
  void rejectsAPatternWithoutPlaceholders(String pattern) {
    assertThatThrownBy(() -> KeyLayout.parse(pattern))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageMatching("must (contain|separate) PRODUCT and KEY .*")
        .message()
        .hasLineCount(1);
  }

  @Test
  void rejectsAnEndlessPattern() {
    assertThatThrownBy(() -> KeyLayout.parse("/".repeat(600) + "PRODUCT/KEY"))
        .isInstanceOf(IllegalArgumentException.class);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "/",
        "//",
        "/shop",
        "/shop/",
        "//db",
        "/shop/db/more",
        "shop/db",
        "/../etc",
        "/shop/..",
        "/shop/.db",
        "/shop/d..b",
        "/shop/d b",
        "/shop/db\n",
        "/shop/db\u0000",
        "/sh\u00f6p/db",
        "/-a/b"
      })
  void rejectsKeysThatDoNotMatch(String storeKey) {
    assertThatThrownBy(() -> KeyLayout.DEFAULT.key(storeKey))
        .isInstanceOf(RejectedException.class)
        .message()
        .hasLineCount(1)
        .contains("/PRODUCT/KEY");
  }

  @Test
  void suggestsThePatternForAKeyInADirectory() {
    assertThatThrownBy(() -> KeyLayout.DEFAULT.key("/config/shop/db"))
        .hasMessageContaining("more parts than the pattern /PRODUCT/KEY")
        .hasMessageEndingWith("set --keys=/config/PRODUCT/KEY");
  }

  @Test
  void doesNotMatchAnOverlappingPrefixAndSuffix() {
    KeyLayout layout = KeyLayout.parse("/a/PRODUCT/KEY/a/");
    assertThatThrownBy(() -> layout.key("/a/")).isInstanceOf(RejectedException.class);
  }

  @Property
  void readsTheKeysItCreates(
      @ForAll("layouts") KeyLayout layout,
      @ForAll("names") String product,
      @ForAll("names") String key) {
    assertThat(layout.key(layout.storeKey(new Key(product, key)))).isEqualTo(new Key(product, key));
  }

  @Property
  void returnsValidNamesOrNone(
      @ForAll("layouts") KeyLayout layout, @ForAll("hostile") String middle) {
    for (String storeKey :
        new String[] {
          middle,
          layout.head() + middle,
          layout.head() + "a" + layout.between() + middle,
          layout.head() + middle + layout.between() + "a"
        }) {
      try {
        Key configKey = layout.key(storeKey);
        assertThat(NameRules.isLegal(configKey.product())).isTrue();
        assertThat(NameRules.isLegal(configKey.name())).isTrue();
        assertThat(layout.storeKey(configKey)).isEqualTo(storeKey);
      } catch (RejectedException e) {
        assertThat(e.reason()).doesNotContain("\n");
      }
    }
  }

  @Provide
  Arbitrary<String> names() {
    return Arbitraries.strings()
        .withChars(LETTERS + "._-")
        .ofMinLength(1)
        .ofMaxLength(NameRules.MAX_LENGTH)
        .filter(NameRules::isLegal);
  }

  @Provide
  Arbitrary<String> hostile() {
    return Arbitraries.oneOf(
        Arbitraries.strings().ofMaxLength(20),
        Arbitraries.strings().withChars("ab./:@-_ \n\0\u00e9").ofMaxLength(12));
  }

  @Provide
  Arbitrary<KeyLayout> layouts() {
    Arbitrary<String> around = Arbitraries.strings().withChars("ab/.-:@ ").ofMaxLength(5);
    Arbitrary<String> between =
        Combinators.combine(around, Arbitraries.of("/", ":", "@", " ", "//", "/a/", "-/."), around)
            .as((before, mark, after) -> before + mark + after);
    return Combinators.combine(around, between, around, Arbitraries.of(true, false))
        .as((head, middle, tail, productFirst) ->
            KeyLayout.parse(
                head
                    + (productFirst ? "PRODUCT" : "KEY")
                    + middle
                    + (productFirst ? "KEY" : "PRODUCT")
                    + tail));
  }
}
