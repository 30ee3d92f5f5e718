package io.github.serfhandler.config.kv;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests which configuration key stores each key/value pair that a Consul client writes. */
class KvMappingTest {
  private static final List<String> PRODUCTS = List.of("dc1", "shop", "config");

  private static KvMapping map(String name, String value, long flags, Key... existing) {
    return KvMapping.of(
        new PlainPair(name, value.getBytes(UTF_8), flags),
        "dc1",
        PRODUCTS,
        Set.of(existing)::contains);
  }

  @ParameterizedTest
  @CsvSource({
    "shop/db, shop/db",
    "config/shop/db, shop/db",
    "config/db, config/db",
    "config/config/db, config/db"
  })
  void aJsonObjectInTheFolderOfAProductIsConfiguration(String name, String key) {
    assertThat(map(name, "{}", 0).key()).isEqualTo(Key.parse(key));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          shop/WORKERS            | 4     | 0 | shop
          shop/db                 | {}    | 9 | shop
          shop/db                 | [1]   | 0 | shop
          shop/a/b                | {}    | 0 | shop
          shop/                   | ''    | 0 | shop
          config/shop/data        | a: 1  | 0 | shop
          config/shop,prod/data   | a: 1  | 0 | shop
          config/config/data      | a: 1  | 0 | config
          config/                 | ''    | 0 | config
          config/application/data | a: 1  | 0 | dc1
          shopping/db             | {}    | 0 | dc1
          shop                    | {}    | 0 | dc1
          """)
  void everythingElseIsAPair(String name, String value, long flags, String product) {
    KvMapping mapping = map(name, value, flags);
    assertThat(mapping.key()).isEqualTo(PlainPair.key(product, name));
    PlainPair stored = PlainPair.of(mapping.key(), mapping.content()).orElseThrow();
    assertThat(stored.value()).isEqualTo(value.getBytes(UTF_8));
    assertThat(stored.flags()).isEqualTo(flags);
  }

  @Test
  void aPairStaysInItsProduct() {
    Key stored = PlainPair.key("dc1", "shop/a/b");
    assertThat(map("shop/a/b", "1", 0, stored).key()).isEqualTo(stored);
  }

  @Test
  void configurationTakesPrecedenceOverAPairOfItsName() {
    Key key = Key.parse("shop/db");
    assertThat(map("shop/db", "{}", 0, key, PlainPair.key("shop", "shop/db")).key()).isEqualTo(key);
    assertThatThrownBy(() -> map("shop/db", "{", 0, key))
        .isInstanceOf(RejectedException.class)
        .hasMessageContaining("shop/db: not JSON");
  }

  @Test
  void rejectsAPairWithoutAProductOrAValidName() {
    PlainPair pair = new PlainPair("a", new byte[0], 0);
    assertThatThrownBy(() -> KvMapping.of(pair, "", List.of(), key -> false))
        .hasMessageContaining("no product");
    assertThatThrownBy(() -> map("/a", "", 0)).hasMessageContaining("slash");
  }
}
