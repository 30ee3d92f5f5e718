package io.github.serfhandler.source.etcd;

import static org.assertj.core.api.Assertions.assertThat;

import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.CharRange;
import org.junit.jupiter.api.Test;

class KeyRangeTest {
  @Property
  void containsOnlyKeysWithThePrefix(
      @ForAll @CharRange(from = '\0', to = '\u00ff') String prefix,
      @ForAll @CharRange(from = '\0', to = '\u00ff') String key) {
    KeyRange range = KeyRange.withPrefix(prefix);
    assertThat(range.contains(key)).isEqualTo(key.startsWith(prefix) && !key.isEmpty());
    assertThat(range.contains(prefix + "x" + key)).isTrue();
    assertThat(range.after(prefix + key).contains(prefix + key)).isFalse();
  }

  @Test
  void intersectsRanges() {
    KeyRange all = KeyRange.withPrefix("");
    KeyRange shop = KeyRange.withPrefix("/shop/");
    KeyRange one = KeyRange.of("/shop/db");
    KeyRange from = new KeyRange("/shop/c", KeyRange.UNBOUNDED);
    assertThat(all.intersect(shop)).contains(shop);
    assertThat(shop.intersect(all)).contains(shop);
    assertThat(shop.intersect(one)).contains(one);
    assertThat(shop.intersect(from)).contains(new KeyRange("/shop/c", shop.end()));
    assertThat(from.intersect(all)).contains(from);
    assertThat(shop.intersect(KeyRange.withPrefix("/blog/"))).isEmpty();
    assertThat(one.contains("/shop/db2")).isFalse();
  }
}
