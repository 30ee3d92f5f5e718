package io.github.serfhandler.json;

import java.util.AbstractMap;
import java.util.AbstractSet;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.Iterator;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** A view of the fields of an object as a map that is sorted by name. Immutable. */
@SuppressWarnings("JdkObsolete") // The public API returns a SortedMap.
final class SortedFields extends AbstractMap<String, JsonValue>
    implements SortedMap<String, JsonValue> {
  private final JsonObject object;

  SortedFields(JsonObject object) {
    this.object = object;
  }

  @Override
  public @Nullable JsonValue get(Object name) {
    int index = object.indexOf((String) name);
    return index < 0 ? null : object.byName[index].getValue();
  }

  @Override
  public boolean containsKey(Object name) {
    return get(name) != null;
  }

  @Override
  public Set<Entry<String, JsonValue>> entrySet() {
    return new AbstractSet<>() {
      @Override
      public Iterator<Entry<String, JsonValue>> iterator() {
        return Arrays.<Entry<String, JsonValue>>asList(object.byName).iterator();
      }

      @Override
      public int size() {
        return object.size();
      }
    };
  }

  @Override
  public @Nullable Comparator<String> comparator() {
    return null;
  }

  @Override
  public String firstKey() {
    return copy().firstKey();
  }

  @Override
  public String lastKey() {
    return copy().lastKey();
  }

  @Override
  public SortedMap<String, JsonValue> subMap(String from, String to) {
    return copy().subMap(from, to);
  }

  @Override
  public SortedMap<String, JsonValue> headMap(String to) {
    return copy().headMap(to);
  }

  @Override
  public SortedMap<String, JsonValue> tailMap(String from) {
    return copy().tailMap(from);
  }

  private SortedMap<String, JsonValue> copy() {
    return Collections.unmodifiableSortedMap(new TreeMap<>(this));
  }
}
