package io.github.serfhandler.util.advice;

import java.text.Normalizer;
import java.util.List;
import java.util.Optional;

/**
 * Suggests the name that a user probably meant, for commands, options, settings, tags, products,
 * keys and nodes. All of them use the rule in {@link #to}. Stateless.
 */
public final class NameSuggestions {
  private NameSuggestions() {}

  /**
   * Returns the word with the smallest edit distance (insertions, deletions, substitutions and
   * transpositions) from the typed text. The distance may be at most three and at most a third of
   * the word's length, except that one edit is allowed for any word of two or more characters. A
   * word that differs only in case, {@code _}, {@code -} and dots always wins. Returns empty if no
   * word qualifies.
   */
  public static Optional<String> to(String typed, List<String> words) {
    String best = null;
    int bestEdits = Integer.MAX_VALUE;
    String normalized = normalized(typed);
    for (String word : words) {
      if (!normalized.isEmpty() && normalized.equals(normalized(word))) {
        return Optional.of(word);
      }
      int limit = Math.min(3, Math.max(1, word.length() / 3));
      if (Math.abs(word.length() - typed.length()) > limit) {
        continue;
      }
      int edits = edits(typed, word);
      if (edits <= limit && edits < word.length() && edits < bestEdits) {
        best = word;
        bestEdits = edits;
      }
    }
    return Optional.ofNullable(best);
  }

  private static String normalized(String word) {
    StringBuilder normalized = new StringBuilder(word.length());
    // This also normalizes full-width letters.
    String plain = Normalizer.normalize(word, Normalizer.Form.NFKC);
    for (int i = 0; i < plain.length(); i++) {
      char c = plain.charAt(i);
      if (c != '_' && c != '-' && c != '.') {
        normalized.append(Character.toLowerCase(c));
      }
    }
    return normalized.toString();
  }

  /** Returns {@code "; did you mean WORD?"}, or an empty text if no word is near. */
  public static String hint(String typed, List<String> words) {
    Optional<String> word = to(typed, words);
    return word.isPresent() ? suggestion(word.get()) : "";
  }

  /** Returns {@code "; did you mean WORD?"}, for a caller that knows the word. */
  public static String suggestion(String word) {
    return "; did you mean " + word + "?";
  }

  private static int edits(String a, String b) {
    int[] before = new int[b.length() + 1];
    int[] last = new int[b.length() + 1];
    int[] row = new int[b.length() + 1];
    for (int j = 0; j <= b.length(); j++) {
      last[j] = j;
    }
    for (int i = 1; i <= a.length(); i++) {
      row[0] = i;
      for (int j = 1; j <= b.length(); j++) {
        boolean same = a.charAt(i - 1) == b.charAt(j - 1);
        row[j] = Math.min(last[j - 1] + (same ? 0 : 1), Math.min(last[j], row[j - 1]) + 1);
        if (i > 1
            && j > 1
            && a.charAt(i - 1) == b.charAt(j - 2)
            && a.charAt(i - 2) == b.charAt(j - 1)) {
          row[j] = Math.min(row[j], before[j - 2] + 1);
        }
      }
      int[] free = before;
      before = last;
      last = row;
      row = free;
    }
    return last[b.length()];
  }
}
