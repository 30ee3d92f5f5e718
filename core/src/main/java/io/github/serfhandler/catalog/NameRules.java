package io.github.serfhandler.catalog;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.util.Sha256;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;

/**
 * The rule for the names of products, services and keys: 1 to 63 of {@code A-Z a-z 0-9 . _ -},
 * first a letter or digit, no {@code ..}. Such a name is safe as a file name, as a part of a host
 * name and in a tag.
 */
public final class NameRules {
  /** Maximum length of a legal name, in characters. */
  public static final int MAX_LENGTH = 63;

  /** A description of the rule for error messages. */
  public static final String RULE =
      "not a valid name: use 1 to 63 of the characters A-Z a-z 0-9 . _ -, starting "
          + "with a letter or digit, without two dots in a row";

  private static final int HASH_BYTES = 5;
  private static final int MAX_PREFIX_LENGTH = 40;

  private NameRules() {}

  /**
   * Maps any name to a legal name. A legal name is returned unchanged. Otherwise the result is the
   * name's letters and digits followed by a hash, ignoring case: {@code My App} becomes {@code
   * my-app-cccdfa68ad}.
   */
  public static String legalFor(String name) {
    if (isLegal(name)) {
      return name;
    }
    String lower = name.toLowerCase(Locale.ROOT);
    StringBuilder legal = new StringBuilder();
    for (int i = 0; i < lower.length() && legal.length() < MAX_PREFIX_LENGTH; i++) {
      if (isLetterOrDigit(lower.charAt(i))) {
        legal.append(lower.charAt(i));
      } else if (i > 0 && isLetterOrDigit(lower.charAt(i - 1))) {
        legal.append('-');
      }
    }
    if (!legal.isEmpty() && legal.charAt(legal.length() - 1) != '-') {
      legal.append('-');
    }
    return legal + HexFormat.of().formatHex(Sha256.of(lower.getBytes(UTF_8)), 0, HASH_BYTES);
  }

  /** Returns {@code PRODUCT/SERVICE} with the service part mapped by {@link #legalFor}. */
  public static String withLegalService(String typed) {
    int slash = typed.indexOf('/');
    return typed.substring(0, slash + 1) + legalFor(typed.substring(slash + 1));
  }

  /** Returns whether a name is legal. */
  public static boolean isLegal(String name) {
    int length = name.length();
    if (length == 0 || length > MAX_LENGTH || !isLetterOrDigit(name.charAt(0))) {
      return false;
    }
    for (int i = 1; i < length; i++) {
      char c = name.charAt(i);
      boolean doubled = c == '.' && name.charAt(i - 1) == '.';
      if (doubled || !(isLetterOrDigit(c) || c == '.' || c == '_' || c == '-')) {
        return false;
      }
    }
    return true;
  }

  private static boolean isLetterOrDigit(char c) {
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || (c >= 'A' && c <= 'Z');
  }

  /**
   * Returns the name unchanged if it is legal.
   *
   * @param what the kind of name for the error message, such as {@code product}
   * @throws IllegalArgumentException if the name is illegal; the message is one line and includes
   *     the name
   */
  public static String requireLegal(String what, String name) {
    if (!isLegal(name)) {
      throw new IllegalArgumentException(what + " " + SafeText.quote(name) + ": " + RULE);
    }
    return name;
  }

  /**
   * Splits a user-supplied list at {@code :} and {@code ,}. Parts are trimmed, and empty and
   * duplicate parts are dropped.
   */
  public static List<String> parts(String list) {
    if (list.indexOf(',') < 0 && list.indexOf(':') < 0) {
      String single = list.strip();
      return single.isEmpty() ? List.of() : List.of(single);
    }
    List<String> parts = new ArrayList<>();
    for (String text : list.replace(',', ':').split(":", -1)) {
      String part = text.strip();
      if (!part.isEmpty() && !parts.contains(part)) {
        parts.add(part);
      }
    }
    return parts;
  }

  /** Splits a list like {@link #parts}, but also at spaces and tabs. */
  public static List<String> names(String list) {
    return parts(list.replace(' ', ':').replace('\t', ':'));
  }
}
