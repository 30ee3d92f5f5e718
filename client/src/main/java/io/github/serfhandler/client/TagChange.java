package io.github.serfhandler.client;

import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The tags to set and delete on the local Serf agent. All other tags are kept. Immutable.
 *
 * @param set new values by tag name; a value may be empty, but a name may not
 * @param delete names of tags to delete; missing ones are ignored
 */
public record TagChange(Map<String, String> set, Set<String> delete) {
  private static final TagChange NONE = new TagChange(Map.of(), Set.of());

  public TagChange {
    set = Map.copyOf(set);
    delete = Set.copyOf(delete);
    for (String name : delete) {
      if (set.containsKey(name)) {
        throw new IllegalArgumentException("tag " + name + " cannot be both set and deleted");
      }
    }
    if (set.containsKey("") || delete.contains("")) {
      throw new IllegalArgumentException("a tag's name must not be empty");
    }
  }

  /** Returns an empty change. */
  public static TagChange none() {
    return NONE;
  }

  /** Returns a copy that also sets this tag. */
  public TagChange set(String name, String value) {
    Map<String, String> more = new TreeMap<>(set);
    more.put(name, value);
    return new TagChange(more, delete);
  }

  /** Returns a copy that also deletes this tag. */
  public TagChange delete(String name) {
    Set<String> more = new TreeSet<>(delete);
    more.add(name);
    return new TagChange(set, more);
  }
}
