package io.github.serfhandler.catalog;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class CompactMapTest {
  @Test
  void behavesLikeATreeMap() {
    SortedMap<String, String> tree = new TreeMap<>(Map.of("c", "1", "a", "2", "b", "1"));
    SortedMap<String, String> map = CompactMap.copyOf(tree);
    assertThat(map).isEqualTo(tree).hasSameHashCodeAs(tree).hasToString(tree.toString());
    assertThat(tree).isEqualTo(map);
    assertThat(map.get("d")).isNull();
    assertThat(map.headMap("c")).containsOnlyKeys("a", "b");
    assertThat(map.lastKey()).isEqualTo("c");
  }

  @Test
  void instancesShareEqualTagsAndValues() {
    ServiceMetadata one = new ServiceMetadata(List.of("v" + 1), Map.of("team", "A".repeat(2)));
    ServiceMetadata other = new ServiceMetadata(List.of("v" + 1), Map.of("team", "A".repeat(2)));
    assertThat(other.tags()).isSameAs(one.tags());
    assertThat(other.meta().get("team")).isSameAs(one.meta().get("team"));
  }

  @Test
  void valuesWithEqualHashCodesStayDistinct() {
    assertThat(Interner.texts(List.of("Aa"))).containsExactly("Aa");
    assertThat(Interner.texts(List.of("BB"))).containsExactly("BB");
  }
}
