package io.github.serfhandler.util.advice;

import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Describes content that the author of a text did not intend: invisible or look-alike characters,
 * and placeholders that git or a secrets tool has put in place of a value. Stateless.
 */
public final class SuspectText {
  /** The markers of a git merge conflict. */
  private static final List<String> CONFLICT = List.of("<<<<<<<", "=======", ">>>>>>>");

  private static final String CONFLICT_REMEDY = ", an unresolved git merge conflict";

  private static final String LFS = "a Git LFS pointer instead of the file (run git lfs pull)";

  /** Prefixes of content that only the tool that produced it can read. */
  private static final Map<String, String> UNPROCESSED =
      Map.of(
          "$ANSIBLE_VAULT;", "data encrypted with Ansible Vault (run ansible-vault decrypt)",
          "ENC[AES256_GCM,", "data encrypted with SOPS (run sops -d)",
          "version https://git-lfs.", LFS);

  /** Prefixes of encrypted content that applications may decrypt themselves. */
  private static final Map<String, String> ENCRYPTED =
      Map.of(
          "-----BEGIN PGP MESSAGE-----", "data encrypted with PGP (run gpg --decrypt)",
          "-----BEGIN AGE ENCRYPTED FILE-----", "data encrypted with age (run age --decrypt)",
          "age-encryption.org/", "data encrypted with age (run age --decrypt)",
          "U2FsdGVkX1", "data encrypted with transcrypt or openssl (run transcrypt)");

  private SuspectText() {}

  /**
   * Describes a merge conflict, or content that only the tool that produced it can read, such as
   * {@code what SOPS has encrypted (run sops -d)}. The result is ASCII.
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

  /** Describes the encryption of a text that an application may decrypt itself. */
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

  /** Describes the first look-alike or invisible character in a text. */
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
   * Describes the character at an index if it is a look-alike or invisible, such as {@code a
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
    // The rest of the URL may have been blanked out as a comment.
    if (index == 0 && text.startsWith("version https:")) {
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
          case Character.SPACE_SEPARATOR -> "a no-break or other special space";
          case Character.FORMAT -> "an invisible character";
          case Character.INITIAL_QUOTE_PUNCTUATION, Character.FINAL_QUOTE_PUNCTUATION ->
              "a typographic quote";
          default -> c == '\u201e' || c == '\u201a' ? "a typographic quote" : "";
        };
    return kind.isEmpty() ? Optional.empty() : Optional.of("%s (U+%04X)".formatted(kind, (int) c));
  }
}
