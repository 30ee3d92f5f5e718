package io.github.serfhandler.util.advice;

import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Names what its author did not mean to have in a text: characters that nobody sees or that look
 * like others, and what git or a tool for secrets has put in the place of a value. Stateless.
 */
public final class SuspectText {
  /** Begin the lines that git puts around two versions of a text. */
  private static final List<String> CONFLICT = List.of("<<<<<<<", "=======", ">>>>>>>");

  private static final String CONFLICT_REMEDY = ", a conflict in git that nobody has resolved";

  private static final String LFS = "a pointer of Git LFS instead of the file (run git lfs pull)";

  /** What begins so can only be read with its tool. */
  private static final Map<String, String> UNPROCESSED =
      Map.of(
          "$ANSIBLE_VAULT;", "what Ansible Vault has encrypted (run ansible-vault decrypt)",
          "ENC[AES256_GCM,", "what SOPS has encrypted (run sops -d)",
          "version https://git-lfs.", LFS);

  /** The same, but applications may decrypt such values themselves. */
  private static final Map<String, String> ENCRYPTED =
      Map.of(
          "-----BEGIN PGP MESSAGE-----", "what PGP has encrypted (run gpg --decrypt)",
          "-----BEGIN AGE ENCRYPTED FILE-----", "what age has encrypted (run age --decrypt)",
          "age-encryption.org/", "what age has encrypted (run age --decrypt)",
          "U2FsdGVkX1", "what transcrypt or openssl has encrypted (run transcrypt)");

  private SuspectText() {}

  /**
   * Names what a tool has put in the place of a value, if nothing but this tool can read it: {@code
   * what SOPS has encrypted (run sops -d)}. The result is ASCII.
   */
  public static Optional<String> unprocessed(String text) {
    int conflict = text.indexOf(CONFLICT.get(0) + " ");
    for (String mark : CONFLICT) {
      conflict = conflict < 0 ? conflict : text.indexOf("\n" + mark, Math.max(0, conflict - 1));
    }
    return conflict >= 0
        ? Optional.of(CONFLICT.get(0) + CONFLICT_REMEDY)
        : ofTool(UNPROCESSED, text, 0);
  }

  /** Names what has encrypted a text that an application may decrypt itself. */
  public static Optional<String> encrypted(String text) {
    return ofTool(ENCRYPTED, text, 0);
  }

  private static Optional<String> ofTool(Map<String, String> tools, String text, int index) {
    for (Map.Entry<String, String> tool : tools.entrySet()) {
      if (text.startsWith(tool.getKey(), index)) {
        return Optional.of(tool.getValue());
      }
    }
    return Optional.empty();
  }

  /** Names the first character of a text that is often taken for another one, or for none. */
  public static Optional<String> confusing(String text) {
    for (int i = 0; i < text.length(); i++) {
      Optional<String> found = confusing(text, i);
      if (found.isPresent()) {
        return found;
      }
    }
    return Optional.empty();
  }

  /**
   * Names the character at an index if it is often taken for another one, or for none: {@code a
   * no-break blank (U+00A0)}. The result is ASCII.
   */
  public static Optional<String> confusing(String text, int index) {
    if (index >= text.length()) {
      return Optional.empty();
    }
    if (text.startsWith("```", index)) {
      return Optional.of("``` as in Markdown");
    }
    for (String mark : CONFLICT) {
      if (text.startsWith(mark, index)) {
        return Optional.of(mark + CONFLICT_REMEDY);
      }
    }
    if (index == 0 && text.startsWith("version https:")) { // What follows may be a blanked comment.
      return Optional.of(LFS);
    }
    Optional<String> tool =
        ofTool(UNPROCESSED, text, index).or(() -> ofTool(ENCRYPTED, text, index));
    if (tool.isPresent()) {
      return tool;
    }
    char c = text.charAt(index);
    if (c < '\u0080') {
      return Optional.empty();
    }
    String kind =
        switch (Character.getType(c)) {
          case Character.SPACE_SEPARATOR -> "a no-break or other special blank";
          case Character.FORMAT -> "an invisible character";
          case Character.INITIAL_QUOTE_PUNCTUATION, Character.FINAL_QUOTE_PUNCTUATION ->
              "a typographic quote";
          default -> c == '\u201e' || c == '\u201a' ? "a typographic quote" : "";
        };
    return kind.isEmpty() ? Optional.empty() : Optional.of("%s (U+%04X)".formatted(kind, (int) c));
  }
}
