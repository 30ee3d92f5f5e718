package io.github.serfhandler.traefik;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * Parses the rule of a router, which is an expression in Go's syntax. Used once, by one thread.
 *
 * <pre>
 * or       = and { "||" and }
 * and      = operand { "&amp;&amp;" operand }
 * operand  = "!" operand | "(" or ")" | name "(" string { "," string } [ "," ] ")"
 * </pre>
 *
 * <p>The parser accepts every rule that Traefik accepts, and some more, such as unknown matchers.
 * Traefik drops a router whose rule has a syntax error, so such a rule matches nothing. A rule that
 * is too long or too deep may match everything. Traefik expands no Go templates in labels, so
 * {@code {{ .Name }}} is ordinary text.
 */
final class RuleParser {
  private static final int MAX_LENGTH = 16 * 1024;
  private static final int MAX_DEPTH = 50;

  /** The matchers that, in Traefik 2, take a list of which one element must match. */
  private static final Pattern LIST =
      Pattern.compile("host(header|(sni)?(regexp)?)|path(prefix)?|method|clientip|alpn");

  private static final class SyntaxException extends Exception {}

  private final String text;
  private int at;

  /** Whether the rule exceeds a limit, or has an escape that this class does not decode. */
  private boolean isOpaque;

  private RuleParser(String text) {
    this.text = text;
  }

  /** Parses a rule. An empty one, as UDP routers have, matches everything. */
  static Rule parse(String text) {
    if (text.isEmpty() || text.length() > MAX_LENGTH) {
      return Rule.opaque(text);
    }
    RuleParser parser = new RuleParser(text);
    Set<Rule.Region> regions = Set.of();
    try {
      Rule rule = parser.or(/* isNegated= */ false, 0);
      parser.skipBlanks();
      if (parser.at == text.length()) {
        if (!rule.alternatives().isEmpty()) {
          return rule;
        }
        regions = rule.regions();
      }
    } catch (SyntaxException e) {
      if (parser.isOpaque) {
        return Rule.opaque(text);
      }
    }
    return new Rule(Set.of(Conjunction.of(text)), regions);
  }

  // De Morgan's laws move each negation down to the matchers.
  private Rule or(boolean isNegated, int depth) throws SyntaxException {
    List<Rule> operands = new ArrayList<>();
    do {
      operands.add(and(isNegated, depth));
    } while (accept("||"));
    return isNegated ? Rule.all(operands) : Rule.any(operands);
  }

  private Rule and(boolean isNegated, int depth) throws SyntaxException {
    List<Rule> operands = new ArrayList<>();
    do {
      operands.add(operand(isNegated, depth));
    } while (accept("&&"));
    return isNegated ? Rule.any(operands) : Rule.all(operands);
  }

  private Rule operand(boolean isNegated, int depth) throws SyntaxException {
    giveUpIf(depth > MAX_DEPTH);
    if (accept("!")) {
      return operand(!isNegated, depth + 1);
    } else if (accept("(")) {
      Rule inner = or(isNegated, depth + 1);
      require(accept(")"));
      return inner;
    }
    int start = at;
    while (at < text.length() && Character.isLetterOrDigit(text.charAt(at))) {
      at++;
    }
    String name = text.substring(start, at).toLowerCase(Locale.ROOT);
    require(!name.isEmpty() && accept("("));
    List<String> values = new ArrayList<>(List.of(argument()));
    while (!accept(")")) {
      require(accept(","));
      if (accept(")")) {
        break;
      }
      values.add(argument());
    }
    List<Rule> rules =
        (LIST.matcher(name).matches() ? values : List.of(String.join("`", values)))
            .stream().map(value -> Rule.of(name, value, isNegated)).toList();
    return isNegated ? Rule.all(rules) : Rule.any(rules);
  }

  private String argument() throws SyntaxException {
    boolean isRaw = accept("`");
    require(isRaw || accept("\""));
    StringBuilder value = new StringBuilder();
    for (char c = next(); c != (isRaw ? '`' : '"'); c = next()) {
      if (c == '\\' && !isRaw) {
        c = next();
        giveUpIf("abfnrtvxuU01234567".indexOf(c) >= 0);
        require(c == '\\' || c == '"');
      }
      if (c != '\r' || !isRaw) {
        value.append(c);
      }
    }
    return value.toString();
  }

  private char next() throws SyntaxException {
    require(at < text.length());
    return text.charAt(at++);
  }

  private boolean accept(String token) {
    skipBlanks();
    boolean isNext = text.startsWith(token, at);
    at += isNext ? token.length() : 0;
    return isNext;
  }

  /** Skips white space, comments, a byte order mark, and the {@code ...} that Traefik ignores. */
  private void skipBlanks() {
    while (at < text.length()) {
      if (text.startsWith("//", at) || text.startsWith("/*", at)) {
        String end = text.charAt(at + 1) == '/' ? "\n" : "*/";
        int found = text.indexOf(end, at + 2);
        at = found < 0 ? text.length() : found + end.length();
      } else if (text.startsWith("...", at)) {
        at += 3;
      } else if (" \t\r\n\uFEFF".indexOf(text.charAt(at)) >= 0) {
        at++;
      } else {
        return;
      }
    }
  }

  private void giveUpIf(boolean condition) throws SyntaxException {
    isOpaque = condition;
    require(!condition);
  }

  private static void require(boolean condition) throws SyntaxException {
    if (!condition) {
      throw new SyntaxException();
    }
  }
}
