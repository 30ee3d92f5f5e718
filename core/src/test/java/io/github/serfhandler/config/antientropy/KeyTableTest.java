package io.github.serfhandler.config.antientropy;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.antientropy.KeyTable.KeySum;
import io.github.serfhandler.config.antientropy.KeyTable.LocalKey;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import net.jqwik.api.EdgeCasesMode;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.IntRange;

/** Compares the hashes and lists of any prefix with those of a plain map. */
class KeyTableTest {
  @Property(tries = 50, edgeCases = EdgeCasesMode.NONE)
  void hasTheSameHashesAsAPlainMap(
      @ForAll Random random, @ForAll @IntRange(max = 100) int changes) {
    KeyTable table = new KeyTable();
    Map<Long, LocalKey> plain = new HashMap<>();
    for (int i = 0; i < changes; i++) {
      // Only a few digits vary, so that many keys have a common prefix.
      long key = random.nextLong() & (random.nextBoolean() ? -1 : 0xF000_0000_0000_00FFL);
      LocalKey held = table.find(key);
      assertThat(held).isSameAs(plain.get(key));
      if (held == null) {
        LocalKey added = new LocalKey("key" + key, key, Version.ofDeletion(random.nextInt(5)), 0);
        table.add(added);
        plain.put(key, added);
      } else if (random.nextBoolean()) {
        table.update(held, Version.ofDeletion(random.nextInt(1000)));
      } else {
        table.remove(held);
        assertThat(plain.remove(key)).isSameAs(held);
      }
      if (!plain.isEmpty() && random.nextInt(4) == 0) {
        LocalKey any = new ArrayList<>(plain.values()).get(random.nextInt(plain.size()));
        table.update(any, Version.ofDeletion(random.nextInt(1000)));
      }
    }
    assertThat(table.sum()).isEqualTo(table.sum(HashPrefix.ALL));
    List<Long> keys = new ArrayList<>(plain.keySet());
    keys.add(random.nextLong());
    for (long key : keys) {
      HashPrefix prefix = HashPrefix.ALL;
      for (int digits = 0; digits <= HashPrefix.MAX_DIGITS; digits++) {
        HashPrefix under = prefix;
        List<LocalKey> expected =
            plain.values().stream()
                .filter(held -> under.contains(held.line.key()))
                .sorted((a, b) -> Long.compareUnsigned(a.line.key(), b.line.key()))
                .toList();
        long hash = expected.stream().mapToLong(held -> held.line.hash()).sum();
        assertThat(table.sum(prefix)).isEqualTo(new KeySum(hash, expected.size()));
        assertThat(table.within(prefix)).isEqualTo(expected);
        prefix = digits == HashPrefix.MAX_DIGITS ? prefix : prefix.towards(key);
      }
    }
  }

  @Property
  void parsesAPrefixThatItWrites(
      @ForAll long key, @ForAll @IntRange(max = HashPrefix.MAX_DIGITS) int digits) {
    HashPrefix prefix = HashPrefix.ALL;
    for (int i = 0; i < digits; i++) {
      prefix = prefix.towards(key);
    }
    assertThat(HashPrefix.parse(prefix.toString())).isEqualTo(prefix);
    assertThat(prefix.contains(key)).isTrue();
    assertThat(prefix.contains(~key)).isEqualTo(digits == 0);
  }
}
