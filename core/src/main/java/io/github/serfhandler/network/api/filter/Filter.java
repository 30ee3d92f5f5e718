package io.github.serfhandler.network.api.filter;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.http.HttpException;
import io.github.serfhandler.http.ServerRequest;
import io.github.serfhandler.network.api.filter.FilterFields.Comparison;
import io.github.serfhandler.network.api.filter.FilterFields.Operator;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;

/**
 * Parses Consul's filter language, for example {@code Service.Meta.env == prod and not
 * (Node.Meta["x y"] is empty or v1 in Service.Tags)}. An instance parses one expression.
 *
 * <pre>
 * or    = and { "or" and }                 and   = not { "and" not }
 * not   = "not" not | "(" or ")" | match
 * match = field ("==" | "!=" | ["not"] "contains" | ["not"] "matches") value
 *       | field "is" ["not"] "empty"
 *       | value ["not"] "in" field
 * field = name { "." name | "[" text "]" }
 * value = text or letters, digits and _ / - . :
 * text  = "…" with escapes as in Go | `…`
 * </pre>
 *
 * <p>Unlike Consul, this parser accepts hyphens in names, and unquoted host names and addresses.
 *
 * @param <T> the type of the filtered elements
 */
public final class Filter<T> {
  /**
   * The maximum length of an expression. The HTTP server rejects requests with longer headers
   * anyway.
   */
  static final int MAX_LENGTH = 4096;

  /** The maximum nesting depth of parentheses and {@code not}. */
  static final int MAX_DEPTH = 50;

  private static final int END = -1;

  private final String text;
  private final FilterFields<T> fields;
  private final String datacenter;
  private final AtomicInteger steps = new AtomicInteger();
  private int next;
  private int depth;

  /**
   * An unquoted word or a quoted string in an expression.
   *
   * @param start its position in the expression
   * @param path its components if it can be a field selector; otherwise empty
   * @param value its content when it is used as a value
   */
  private record Operand(int start, List<String> path, String value) {}

  private Filter(String text, FilterFields<T> fields, String datacenter) {
    this.datacenter = datacenter;
    this.text = text;
    this.fields = fields;
  }

  /**
   * Parses the {@code filter} parameter of a request. Without one, everything matches. The result
   * must be used by one thread only.
   *
   * @throws HttpException if the filter is invalid; the message gives the position and what was
   *     expected there
   */
  public static <T> Predicate<T> of(ServerRequest request, FilterFields<T> fields) {
    return of(request, fields, "");
  }

  /** Parses the {@code filter} parameter of a request for the elements of the given datacenter. */
  public static <T> Predicate<T> of(
      ServerRequest request, FilterFields<T> fields, String datacenter) {
    String text = request.parameter("filter").orElse("");
    return text.isBlank() ? element -> true : parse(text, fields, datacenter);
  }

  /** Parses a filter expression for the elements of the given datacenter. */
  static <T> Predicate<T> parse(String text, FilterFields<T> fields, String datacenter) {
    if (text.length() > MAX_LENGTH) {
      throw new HttpException(
          400,
          "invalid filter: it has %d characters, but the limit is %d"
              .formatted(text.length(), MAX_LENGTH));
    }
    Filter<T> parser = new Filter<>(text, fields, datacenter);
    Predicate<T> all = parser.or();
    if (parser.peek() != END) {
      throw parser.expected("\"and\", \"or\" or the end");
    }
    return all;
  }

  private Predicate<T> or() {
    List<Predicate<T>> parts = new ArrayList<>();
    do {
      parts.add(and());
    } while (skip("or"));
    // Loop instead of chaining predicates, because a long chain would need a deep stack.
    return parts.size() == 1 ? parts.get(0) : element -> hasResult(parts, element, true);
  }

  private Predicate<T> and() {
    List<Predicate<T>> parts = new ArrayList<>();
    do {
      parts.add(not());
    } while (skip("and"));
    return parts.size() == 1 ? parts.get(0) : element -> !hasResult(parts, element, false);
  }

  /** Returns whether any part has the given result, without testing the parts after it. */
  private boolean hasResult(List<Predicate<T>> parts, T element, boolean result) {
    for (Predicate<T> part : parts) {
      if (part.test(element) == result) {
        return true;
      }
    }
    return false;
  }

  private Predicate<T> not() {
    if (++depth > MAX_DEPTH) {
      throw error(
          next, "parentheses or \"not\" are nested more than " + MAX_DEPTH + " levels deep");
    }
    Predicate<T> inner;
    if (skip("not")) {
      inner = not().negate();
    } else if (skipSymbol("(")) {
      inner = or();
      if (!skipSymbol(")")) {
        throw expected("\")\"");
      }
    } else {
      inner = match();
    }
    depth--;
    return inner;
  }

  private Predicate<T> match() {
    Operand left = operand("a field");
    if (skipSymbol("==")) {
      return test(left, Operator.EQUALS, false, value());
    } else if (skipSymbol("!=")) {
      return test(left, Operator.EQUALS, true, value());
    } else if (skip("is")) {
      boolean negated = skip("not");
      if (!skip("empty")) {
        throw expected(negated ? "\"empty\"" : "\"empty\" or \"not empty\"");
      }
      return test(left, Operator.IS_EMPTY, negated, "");
    }
    boolean negated = skip("not");
    if (skip("in")) {
      return test(operand("a field"), Operator.CONTAINS, negated, left.value());
    } else if (skip("contains")) {
      return test(left, Operator.CONTAINS, negated, value());
    } else if (skip("matches")) {
      return test(left, Operator.MATCHES, negated, value());
    }
    if (left.path().isEmpty() && peek() == END && !negated) {
      throw error(left.start(), "expected a comparison; remove the quotes around the whole filter");
    }
    throw expected(
        negated
            ? "\"in\", \"contains\" or \"matches\""
            : "==, !=, \"in\", \"contains\", \"matches\" or \"is empty\"");
  }

  private Predicate<T> test(Operand field, Operator operator, boolean negated, String value) {
    if (field.path().isEmpty()) {
      throw error(field.start(), "expected a field name, such as " + fields.names());
    }
    try {
      return fields.test(field.path(), new Comparison(operator, negated, value, steps, datacenter));
    } catch (IllegalArgumentException e) {
      throw error(field.start(), String.valueOf(e.getMessage()));
    }
  }

  private String value() {
    return operand("a value").value();
  }

  private Operand operand(String what) {
    int first = peek();
    int start = next;
    if (first == '"' || first == '`') {
      return new Operand(start, List.of(), quoted());
    }
    List<String> path = new ArrayList<>();
    if (isLetter(first)) {
      path.add(name());
      while (at(next) == '.' || at(next) == '[') {
        path.add(part());
      }
    } else if (first != '-' && !isDigit(first)) {
      throw expected(what);
    }
    int end = next;
    while (isNamePart(at(next)) || at(next) == '.' || at(next) == ':') {
      next++;
    }
    if (at(next) != END && !isSpace(at(next)) && ")=!".indexOf(at(next)) < 0) {
      throw error(next, "a value that contains the character %s must be quoted".formatted(found()));
    }
    return new Operand(start, next == end ? path : List.of(), text.substring(start, next));
  }

  /** Reads {@code .name} or {@code ["name"]}. */
  private String part() {
    if (at(next++) == '.') {
      if (!isLetter(at(next)) && !isDigit(at(next))) {
        throw expected("a name");
      }
      return name();
    }
    if (peek() != '"' && peek() != '`') {
      throw expected("a name in quotes");
    }
    String name = quoted();
    if (!skipSymbol("]")) {
      throw expected("\"]\"");
    }
    return name;
  }

  private String name() {
    int start = next;
    while (isNamePart(at(next))) {
      next++;
    }
    return text.substring(start, next);
  }

  private String quoted() {
    int start = next;
    char quote = text.charAt(next++);
    StringBuilder value = new StringBuilder();
    while (at(next) != quote) {
      if (at(next) == END) {
        throw error(start, "unterminated string");
      }
      char c = text.charAt(next++);
      value.append(c == '\\' && quote == '"' ? escaped() : c);
    }
    next++;
    return value.toString();
  }

  private char escaped() {
    int c = at(next++);
    return switch (c) {
      case '"', '\\', '\'' -> (char) c;
      case 'n' -> '\n';
      case 't' -> '\t';
      case 'r' -> '\r';
      default -> throw error(next - 2, "write a backslash as \\\\, or use `…`");
    };
  }

  /** Skips white space and returns the next character. */
  private int peek() {
    while (isSpace(at(next))) {
      next++;
    }
    return at(next);
  }

  private int at(int index) {
    return index < text.length() ? text.charAt(index) : END;
  }

  private boolean skipSymbol(String symbol) {
    boolean isNext = peek() != END && text.startsWith(symbol, next);
    next += isNext ? symbol.length() : 0;
    return isNext;
  }

  private boolean skip(String word) {
    int unused = peek();
    boolean isNext = text.startsWith(word, next) && !isNamePart(at(next + word.length()));
    next += isNext ? word.length() : 0;
    return isNext;
  }

  private static boolean isSpace(int c) {
    return c == ' ' || c == '\t' || c == '\r' || c == '\n';
  }

  private static boolean isDigit(int c) {
    return c >= '0' && c <= '9';
  }

  private static boolean isLetter(int c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
  }

  private static boolean isNamePart(int c) {
    return isLetter(c) || isDigit(c) || c == '_' || c == '/' || c == '-';
  }

  private HttpException expected(String what) {
    int unused = peek();
    return error(next, "expected " + what + ", found " + found());
  }

  private String found() {
    return next >= text.length()
        ? "the end"
        : SafeText.quote(text.substring(next, text.offsetByCodePoints(next, 1)));
  }

  private static HttpException error(int position, String problem) {
    return new HttpException(400, "invalid filter at character " + (position + 1) + ": " + problem);
  }
}
