package io.github.serfhandler.catalog;

import java.util.AbstractMap;
import java.util.AbstractSet;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/** A sorted map of strings that shares its keys and values with similar maps. Immutable. */
@SuppressWarnings("JdkObsolete") // ServiceMetadata exposes a SortedMap.
final class CompactMap extends AbstractMap<String, String> implements SortedMap<String, String> {
  private static final CompactMap EMPTY = new CompactMap(List.of(), List.of());

  private final List<String> keys;
  private final List<String> texts;

  private CompactMap(List<String> keys, List<String> texts) {
    this.keys = keys;
    this.texts = texts;
  }

  /** Returns a copy in the natural order of the keys. */
  static SortedMap<String, String> copyOf(Map<String, String> map) {
    if (map.isEmpty()) {
      return EMPTY;
    }
    SortedMap<String, String> sorted = new TreeMap<>(map);
    return new CompactMap(
        Interner.texts(new ArrayList<>(sorted.keySet())),
        Interner.texts(new ArrayList<>(sorted.values())));
  }

  @Override
  public int size() {
    return keys.size();
  }

  @Override
  public @Nullable String get(@Nullable Object key) {
    int index = key instanceof String text ? Collections.binarySearch(keys, text) : -1;
    return index < 0 ? null : texts.get(index);
  }

  @Override
  public void forEach(BiConsumer<? super String, ? super String> action) {
    for (int i = 0; i < keys.size(); i++) {
      action.accept(keys.get(i), texts.get(i));
    }
  }

  @Override
  public Set<Entry<String, String>> entrySet() {
    return new AbstractSet<>() {
      @Override
      public int size() {
        return keys.size();
      }

      @Override
      public Iterator<Entry<String, String>> iterator() {
        return new Iterator<>() {
          private int index;

          @Override
          public boolean hasNext() {
            return index < keys.size();
          }

          @Override
          public Entry<String, String> next() {
            if (!hasNext()) {
              throw new NoSuchElementException();
            }
            index++;
            return new SimpleImmutableEntry<>(keys.get(index - 1), texts.get(index - 1));
          }
        };
      }
    };
  }

  @Override
  public @Nullable Comparator<? super String> comparator() {
    return null;
  }

  @Override
  public SortedMap<String, String> subMap(String from, String to) {
    return tree().subMap(from, to);
  }

  @Override
  public SortedMap<String, String> headMap(String to) {
    return tree().headMap(to);
  }

  @Override
  public SortedMap<String, String> tailMap(String from) {
    return tree().tailMap(from);
  }

  @Override
  public String firstKey() {
    return tree().firstKey();
  }

  @Override
  public String lastKey() {
    return tree().lastKey();
  }

  private SortedMap<String, String> tree() {
    return Collections.unmodifiableSortedMap(new TreeMap<>(this));
  }
}
