package io.github.serfhandler.traefik;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A text that the host name or the path of a request must contain. Immutable.
 *
 * <p>Patterns are never compiled or run. They are reduced to the literals that every match
 * contains: {@code ^.+\.example\.com$} becomes the suffix {@code .example.com}.
 */
record Literal(String text, boolean isPrefix, boolean isSuffix) {
  /** One element of a regular expression in Go's syntax, or the beginning of a group. */
  private static final Pattern ATOM =
      Pattern.compile(
          "(?s)\\[\\^?+]?+(?:\\\\.|[^\\[\\]\\\\])*+]|\\\\[\\W_dDsSwWbB]"
              + "|\\((?:\\?(?::|P?<\\w++>))?+(?!\\?)|[^\\[(\\\\]");

  private static final Pattern QUANTIFIER = Pattern.compile("(?:[*+?]|\\{\\d++(?:,\\d*+)?+})++");
  private static final Pattern CHARACTER = Pattern.compile("\\\\\\p{Punct}|[ -~&&[^.^$()|]]");

  static Literal exact(String text) {
    return new Literal(text, /* isPrefix= */ true, /* isSuffix= */ true);
  }

  boolean isExact() {
    return isPrefix && isSuffix;
  }

  /** Returns false only if no text satisfies both literals. */
  boolean mayOverlap(Literal other) {
    if (isExact() || other.isExact()) {
      return isExact() ? other.accepts(text) : accepts(other.text);
    }
    boolean haveOneAnchor = (isPrefix && other.isPrefix) || (isSuffix && other.isSuffix);
    return !haveOneAnchor || accepts(other.text) || other.accepts(text);
  }

  private boolean accepts(String value) {
    if (isPrefix) {
      return isSuffix ? value.equals(text) : value.startsWith(text);
    }
    return isSuffix ? value.endsWith(text) : value.contains(text);
  }

  /** Returns the literal for host names in lower case and without trailing dots. */
  Literal forHost() {
    int end = text.length();
    while (end > 0 && text.charAt(end - 1) == '.') {
      end--;
    }
    return new Literal(text.substring(0, end).toLowerCase(Locale.ROOT), isPrefix, isSuffix);
  }

  /**
   * Returns the literals that each branch of a regular expression requires. An expression with
   * flags, unusual escapes or POSIX classes has one branch, which requires nothing.
   */
  static List<List<Literal>> ofRegexp(String regexp) {
    List<List<Literal>> branches = new ArrayList<>();
    List<String> atoms = new ArrayList<>();
    Matcher atom = ATOM.matcher(regexp);
    Matcher quantifier = QUANTIFIER.matcher(regexp);
    int depth = 0;
    for (int at = 0; at < regexp.length(); ) {
      if (!atom.region(at, regexp.length()).lookingAt()) {
        return List.of(List.of());
      }
      String text = atom.group();
      depth += text.startsWith("(") ? 1 : text.equals(")") ? -1 : 0;
      boolean isRepeated = quantifier.region(atom.end(), regexp.length()).lookingAt();
      at = isRepeated ? quantifier.end() : atom.end();
      if (depth == 0 && text.equals("|")) {
        branches.add(ofBranch(atoms));
        atoms.clear();
      } else {
        atoms.add(depth != 0 || isRepeated ? "." : text);
      }
    }
    branches.add(ofBranch(atoms));
    return List.copyOf(branches);
  }

  private static List<Literal> ofBranch(List<String> atoms) {
    List<Literal> literals = new ArrayList<>();
    for (int end = 0; end < atoms.size(); end++) {
      boolean isPrefix = end > 0 && atoms.get(end - 1).equals("^");
      StringBuilder text = new StringBuilder();
      for (; end < atoms.size() && CHARACTER.matcher(atoms.get(end)).matches(); end++) {
        text.append(atoms.get(end).charAt(atoms.get(end).length() - 1));
      }
      if (!text.isEmpty()) {
        boolean isSuffix = end < atoms.size() && atoms.get(end).equals("$");
        literals.add(new Literal(text.toString(), isPrefix, isSuffix));
      }
    }
    return literals;
  }

  /** Does the same for a template of Traefik 2, such as {@code /users/{id:[0-9]+}}. */
  static List<List<Literal>> ofTemplate(String template, boolean isComplete) {
    StringBuilder regexp = new StringBuilder("^");
    int depth = 0;
    int start = 0;
    for (int i = 0; i < template.length(); i++) {
      char c = template.charAt(i);
      if (c == '{' && depth++ == 0) {
        start = i + 1;
      } else if (c == '}' && --depth == 0) {
        String[] variable = template.substring(start, i).split(":", 2);
        regexp.append("(?:").append(variable.length > 1 ? variable[1] : "").append(')');
      } else if (depth == 0) {
        regexp.append("\\.+*?()|[]^$".indexOf(c) < 0 ? "" : "\\").append(c);
      } else if (depth < 0) {
        break;
      }
    }
    return depth == 0 ? ofRegexp(regexp + (isComplete ? "$" : "")) : List.of();
  }
}
