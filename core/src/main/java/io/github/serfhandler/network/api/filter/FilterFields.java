package io.github.serfhandler.network.api.filter;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.http.HttpException;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import java.util.regex.Pattern;
import java.util.regex.PatternSyntaxException;
import org.jspecify.annotations.Nullable;

/**
 * Defines the fields of an object that a {@link Filter} can select by name, and how each is
 * compared. Thread-safe once it is built and no longer modified.
 *
 * <p>A list of objects matches if any element does: {@code Checks.Status != passing} means that at
 * least one check is not passing. A missing map entry is empty and is not equal to any value.
 *
 * @param <T> the type of the object
 */
public final class FilterFields<T> {
  /**
   * The number of characters that the regular expressions of one filter may read in total, which
   * takes about 0.1 s. Pathological patterns would otherwise never finish.
   */
  private static final int MAX_PATTERN_STEPS = 10_000_000;

  /** The comparisons, each of which can be negated. */
  enum Operator {
    EQUALS("=="),
    CONTAINS("in"),
    MATCHES("matches"),
    IS_EMPTY("is empty");

    private final String symbol;

    Operator(String symbol) {
      this.symbol = symbol;
    }
  }

  /**
   * A comparison with a value.
   *
   * @param value the value; {@code ""} if the operator takes none
   * @param steps counts the characters that all regular expressions of the filter have read
   * @param datacenter the datacenter that contains the filtered elements
   */
  record Comparison(
      Operator operator, boolean negated, String value, AtomicInteger steps, String datacenter) {
    /** Returns a predicate that applies the negation. */
    private <V extends @Nullable Object> Predicate<V> of(Predicate<V> comparison) {
      return negated ? comparison.negate() : comparison;
    }

    private IllegalArgumentException unsupported(String kind) {
      return new IllegalArgumentException(
          "%s cannot be applied to a field that is %s".formatted(operator.symbol, kind));
    }
  }

  /** Builds the predicate for a field, or for the nested field that {@code rest} selects in it. */
  private interface Selectable<T> {
    Predicate<T> test(List<String> rest, Comparison test);
  }

  private final Map<String, Selectable<T>> fields = new LinkedHashMap<>();

  /** Returns the names of the fields. */
  String names() {
    return String.join(", ", fields.keySet());
  }

  /**
   * Returns a predicate that applies a comparison to the field at the given path.
   *
   * @throws IllegalArgumentException if the field does not exist or does not support the comparison
   */
  Predicate<T> test(List<String> path, Comparison test) {
    Selectable<T> field = path.isEmpty() ? null : fields.get(path.get(0));
    if (field == null) {
      throw new IllegalArgumentException(
          path.isEmpty()
              ? "missing subfield; use one of " + names()
              : "unknown field %s; use one of %s".formatted(SafeText.quote(path.get(0)), names()));
    }
    return field.test(path.subList(1, path.size()), test);
  }

  private FilterFields<T> add(String name, Selectable<T> field) {
    fields.put(name, field);
    return this;
  }

  /** Adds a field that has no subfields. */
  private FilterFields<T> addLeaf(String name, Function<Comparison, Predicate<T>> field) {
    return add(
        name,
        (rest, test) -> {
          requireEnd(rest);
          return field.apply(test);
        });
  }

  private static void requireEnd(List<String> rest) {
    if (!rest.isEmpty()) {
      throw new IllegalArgumentException(
          "the field has no subfield " + SafeText.quote(rest.get(0)));
    }
  }

  /** Adds a string field, for which {@code in} tests for a substring. */
  public FilterFields<T> text(String name, Function<T, String> getter) {
    return addLeaf(name, test -> ofText(getter, test));
  }

  /** Adds the field {@code Datacenter}. */
  public FilterFields<T> datacenter() {
    return addLeaf(
        "Datacenter",
        test -> {
          boolean matches = text(test).test(test.datacenter());
          return element -> matches;
        });
  }

  /** Adds a boolean field. */
  public FilterFields<T> flag(String name, Predicate<T> getter) {
    return addLeaf(name, test -> ofFlag(getter, test));
  }

  private static <T> Predicate<T> ofFlag(Predicate<T> getter, Comparison test) {
    if (test.operator() != Operator.EQUALS) {
      throw test.unsupported("true or false");
    }
    boolean value = test.value().equalsIgnoreCase("true");
    if (!value && !test.value().equalsIgnoreCase("false")) {
      throw new IllegalArgumentException(
          "expected true or false, found " + SafeText.quote(test.value()));
    }
    return test.of(element -> getter.test(element) == value);
  }

  /** Adds an integer field. */
  public FilterFields<T> number(String name, ToLongFunction<T> getter) {
    return addLeaf(name, test -> ofNumber(getter, test));
  }

  private static <T> Predicate<T> ofNumber(ToLongFunction<T> getter, Comparison test) {
    if (test.operator() != Operator.EQUALS) {
      throw test.unsupported("a number");
    }
    try {
      long value = Long.parseLong(test.value());
      return test.of(element -> getter.applyAsLong(element) == value);
    } catch (NumberFormatException e) {
      throw new IllegalArgumentException(
          "expected a number, found " + SafeText.quote(test.value()));
    }
  }

  /** Adds a field with a list of strings, for which {@code in} tests for an element. */
  public FilterFields<T> texts(String name, Function<T, Collection<String>> getter) {
    return addLeaf(name, test -> ofCollection(getter, test, "a list; use \"in\""));
  }

  /** Adds a field with a map of strings, for which {@code in} tests for a key. */
  public FilterFields<T> map(String name, Function<T, Map<String, String>> getter) {
    return add(
        name,
        (rest, test) -> {
          if (rest.isEmpty()) {
            return ofMap(getter, test);
          }
          requireEnd(rest.subList(1, rest.size()));
          String key = rest.get(0);
          Predicate<@Nullable String> matches = text(test);
          return element -> matches.test(getter.apply(element).get(key));
        });
  }

  /** Adds a field with a map of objects, for which {@code in} tests for a key. */
  public <U> FilterFields<T> objects(
      String name, Function<T, ? extends Map<String, U>> getter, FilterFields<U> parts) {
    return add(
        name,
        (rest, test) -> {
          if (rest.isEmpty()) {
            return ofMap(getter, test);
          }
          String key = rest.get(0);
          Predicate<U> matches = parts.test(rest.subList(1, rest.size()), test);
          boolean ofMissing = (test.operator() == Operator.IS_EMPTY) != test.negated();
          return element -> {
            U part = getter.apply(element).get(key);
            return part == null ? ofMissing : matches.test(part);
          };
        });
  }

  private static <T> Predicate<T> ofMap(
      Function<T, ? extends Map<String, ?>> getter, Comparison test) {
    return ofCollection(element -> getter.apply(element).keySet(), test, "a map; add a key");
  }

  private static <T> Predicate<T> ofCollection(
      Function<T, Collection<String>> getter, Comparison test, String kind) {
    return switch (test.operator()) {
      case CONTAINS -> test.of(element -> getter.apply(element).contains(test.value()));
      case IS_EMPTY -> test.of(element -> getter.apply(element).isEmpty());
      default -> throw test.unsupported(kind);
    };
  }

  /** Adds a nested object with its own fields. */
  public <U> FilterFields<T> object(String name, Function<T, U> getter, FilterFields<U> parts) {
    return add(
        name,
        (rest, test) -> {
          Predicate<U> matches = parts.test(rest, test);
          return element -> matches.test(getter.apply(element));
        });
  }

  /**
   * Adds a nested object that has its own fields and can also be compared as a whole, as the string
   * that {@code text} returns.
   */
  public <U> FilterFields<T> object(
      String name, Function<T, U> getter, FilterFields<U> parts, Function<U, String> text) {
    return add(
        name,
        (rest, test) -> {
          Predicate<U> matches = rest.isEmpty() ? ofText(text, test) : parts.test(rest, test);
          return element -> matches.test(getter.apply(element));
        });
  }

  private static <T> Predicate<T> ofText(Function<T, String> getter, Comparison test) {
    Predicate<@Nullable String> matches = text(test);
    return element -> matches.test(getter.apply(element));
  }

  /** Adds a list of objects, which matches if any element does. */
  public <U> FilterFields<T> anyOf(
      String name, Function<T, List<U>> getter, FilterFields<U> parts) {
    return add(
        name,
        (rest, test) -> {
          if (rest.isEmpty() && test.operator() == Operator.IS_EMPTY) {
            return test.of(element -> getter.apply(element).isEmpty());
          }
          Predicate<U> matches = parts.test(rest, test);
          return element -> getter.apply(element).stream().anyMatch(matches);
        });
  }

  /** Returns the predicate for a string, in which null represents a missing value. */
  private static Predicate<@Nullable String> text(Comparison test) {
    String value = test.value();
    return switch (test.operator()) {
      case EQUALS -> test.of(value::equals);
      case CONTAINS -> test.of(text -> text != null && text.contains(value));
      case IS_EMPTY -> test.of(text -> text == null || text.isEmpty());
      case MATCHES -> test.of(pattern(value, test.steps()));
    };
  }

  private static Predicate<@Nullable String> pattern(String value, AtomicInteger steps) {
    Pattern pattern;
    try {
      pattern = Pattern.compile(value);
    } catch (PatternSyntaxException e) {
      throw new IllegalArgumentException(
          "invalid pattern %s: %s".formatted(SafeText.quote(value), e.getDescription()));
    }
    return text -> {
      try {
        return text != null && pattern.matcher(new CountedText(text, steps)).find();
        // Java's regular expressions use stack space for each repetition of a group.
      } catch (StackOverflowError e) {
        throw tooSlow();
      }
    };
  }

  private static HttpException tooSlow() {
    return new HttpException(
        400,
        "invalid filter: the patterns after \"matches\" take too long to evaluate; simplify them");
  }

  /**
   * A {@code CharSequence} that fails once too many characters have been read. Used by one thread.
   */
  private record CountedText(String text, AtomicInteger steps) implements CharSequence {
    @Override
    public int length() {
      return text.length();
    }

    @Override
    public char charAt(int index) {
      if (steps.incrementAndGet() > MAX_PATTERN_STEPS) {
        throw tooSlow();
      }
      return text.charAt(index);
    }

    @Override
    public CharSequence subSequence(int start, int end) {
      return text.subSequence(start, end);
    }

    @Override
    public String toString() {
      return text;
    }
  }
}
