package io.github.serfhandler.catalog;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Lets instances share equal names, tags and metadata values. Thread-safe.
 *
 * <p>Each hash code has one slot, and a new value replaces the previous one. Memory use is
 * therefore fixed whatever other nodes send, and a frequent value is stored a few times instead of
 * once. No lock is needed, because the values are immutable.
 */
final class Interner {
  private static final int MAX_CHARACTERS = 128;
  private static final int MAX_ELEMENTS = 16;

  private static final @Nullable String[] TEXTS = new String[4096];
  private static final @Nullable Object[] LISTS = new Object[1024];

  private Interner() {}

  /** Returns an equal string, which may be shared. */
  static String text(String text) {
    if (text.length() > MAX_CHARACTERS) {
      return text;
    }
    int slot = Math.floorMod(text.hashCode(), TEXTS.length);
    String known = TEXTS[slot];
    if (known != null && known.equals(text)) {
      return known;
    }
    TEXTS[slot] = text;
    return text;
  }

  /** Returns an equal, immutable list, which may be shared. */
  @SuppressWarnings("unchecked") // The slots hold only lists of strings.
  static List<String> texts(List<String> texts) {
    int slot = Math.floorMod(texts.hashCode(), LISTS.length);
    Object known = LISTS[slot];
    if (known != null && known.equals(texts)) {
      return (List<String>) known;
    }
    String[] shared = new String[texts.size()];
    boolean isSmall = shared.length <= MAX_ELEMENTS;
    for (int i = 0; i < shared.length; i++) {
      shared[i] = text(texts.get(i));
      isSmall &= shared[i].length() <= MAX_CHARACTERS;
    }
    List<String> list = List.of(shared);
    if (isSmall) {
      LISTS[slot] = list;
    }
    return list;
  }
}
