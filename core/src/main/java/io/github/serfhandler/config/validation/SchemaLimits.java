package io.github.serfhandler.config.validation;

import dev.harrel.jsonschema.EvaluationContext;
import dev.harrel.jsonschema.Evaluator;
import dev.harrel.jsonschema.JsonNode;
import dev.harrel.jsonschema.SchemaParsingContext;
import io.github.serfhandler.util.CpuTimeLimit;
import java.lang.reflect.Field;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Limits the time and memory of validations by the schema library, which has no limits of its own.
 * Confined to one validation at a time.
 */
final class SchemaLimits {
  /**
   * The memory limit of one validation. Together with a document of 1 MiB, it fits into the default
   * heap of 64 MB.
   */
  private static final long MAX_BYTES = 16 << 20;

  private static final long RESULT_BYTES = 300;
  private static final long LEVEL_BYTES = 30;
  private static final int CHECK_INTERVAL = 1024;

  /**
   * The library collects errors and annotations without a limit and exposes neither count, so they
   * are read by reflection.
   */
  private static final Field ERRORS = field("errors");

  private static final Field ANNOTATIONS = field("annotations");

  /**
   * Null until the first validation starts, so that no limits apply to compiling the operator's
   * schema.
   */
  private @Nullable CpuTimeLimit time;

  private long begin;
  private long bytes;
  private int depth;
  private int steps;

  private static Field field(String name) {
    try {
      Field field = EvaluationContext.class.getDeclaredField(name);
      field.setAccessible(true);
      return field;
    } catch (NoSuchFieldException e) {
      throw new IllegalStateException("unsupported version of the schema library", e);
    }
  }

  void start(Duration timeout) {
    time = new CpuTimeLimit(timeout);
    begin = System.nanoTime();
    bytes = 0;
    depth = 0;
    steps = 0;
  }

  /** Accounts for bytes that stay allocated until the validation ends. */
  void use(long count) {
    bytes += count;
    if (time != null && bytes > MAX_BYTES) {
      throw new LimitException("validation needs too much memory", null);
    }
  }

  /** Counts one unit of work, and periodically checks for a timeout or an interrupt. */
  void step() {
    if (++steps % CHECK_INTERVAL == 0 && time != null) {
      if (time.isReachedAfter(System.nanoTime() - begin)) {
        throw new LimitException("validation takes too long", null);
      }
      if (Thread.currentThread().isInterrupted()) {
        throw new LimitException("", null);
      }
    }
  }

  void checkResults(EvaluationContext context) {
    try {
      long results =
          ((Collection<?>) ERRORS.get(context)).size()
              + (long) ((Collection<?>) ANNOTATIONS.get(context)).size();
      if (time != null && bytes + results * (RESULT_BYTES + LEVEL_BYTES * depth) > MAX_BYTES) {
        throw new LimitException("validation needs too much memory", null);
      }
    } catch (IllegalAccessException e) {
      throw new IllegalStateException(e);
    }
  }

  /** Returns the library's evaluator for a keyword, wrapped so that it enforces these limits. */
  Optional<Evaluator> evaluator(SchemaParsingContext context, String keyword, JsonNode node) {
    List<Pattern> patterns = new ArrayList<>();
    if (keyword.equals("pattern") && node.isString()) {
      patterns.add(Pattern.compile(node.asString()));
    } else if (keyword.equals("patternProperties") && node.isObject()) {
      node.asObject().keySet().forEach(pattern -> patterns.add(Pattern.compile(pattern)));
    }
    return context
        .getDialect()
        .getEvaluatorFactory()
        .create(context, keyword, node)
        .map(evaluator -> new LimitedEvaluator(evaluator, patterns, this));
  }

  /**
   * Wraps a keyword evaluator of the library and enforces the limits. Java's regular expressions
   * can take exponential time and ignore interrupts, so each pattern is first run on a {@code
   * CharSequence} that checks the time limit, before the library matches it again.
   */
  private record LimitedEvaluator(Evaluator evaluator, List<Pattern> patterns, SchemaLimits limits)
      implements Evaluator {
    @Override
    public Result evaluate(EvaluationContext context, JsonNode node) {
      limits.step();
      limits.checkResults(context);
      for (Pattern pattern : patterns) {
        if (node.isString()) {
          boolean unused = pattern.matcher(new LimitedText(node.asString(), limits)).find();
        } else if (node.isObject()) {
          for (String name : node.asObject().keySet()) {
            boolean unused = pattern.matcher(new LimitedText(name, limits)).find();
          }
        }
      }
      limits.depth++;
      Result result = evaluator.evaluate(context, node);
      limits.depth--;
      return result;
    }

    @Override
    public int getOrder() {
      return evaluator.getOrder();
    }
  }

  private record LimitedText(String text, SchemaLimits limits) implements CharSequence {
    @Override
    public int length() {
      return text.length();
    }

    @Override
    public char charAt(int index) {
      limits.step();
      return text.charAt(index);
    }

    @Override
    public CharSequence subSequence(int start, int end) {
      return new LimitedText(text.substring(start, end), limits);
    }

    @Override
    public String toString() {
      return text;
    }
  }

  /**
   * Thrown when a validation exceeds a limit. An empty reason means that the thread was
   * interrupted.
   */
  static final class LimitException extends RuntimeException {
    final String reason;
    final @Nullable String pointer;

    LimitException(String reason, @Nullable String pointer) {
      super(reason, null, false, false);
      this.reason = reason;
      this.pointer = pointer;
    }
  }
}
