package io.github.serfhandler.util.advice;

import io.github.serfhandler.util.Names;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import org.snakeyaml.engine.v2.exceptions.Mark;
import org.snakeyaml.engine.v2.nodes.ScalarNode;

/**
 * Collects the lines of a YAML document that other programs interpret differently, such as {@code
 * NO}, which is false in YAML 1.1. Confined to one thread.
 */
public final class YamlNotes {
  /** The kinds of ambiguity. */
  private enum Kind {
    NUMBER("a string, not a number,"),
    TRUTH("a string, not a boolean,"),
    TIME("a string, not a date or time,"),
    ZERO("a number whose trailing 0 many programs drop"),
    EXPONENT("a number with an exponent, which some programs read as a string,"),
    COMMENT("no value, since # begins a comment,"),
    ODD("a string that begins or ends with a typographic quote or an invisible character");

    private final String reading;

    Kind(String reading) {
      this.reading = reading;
    }
  }

  private static final Pattern NUMBER =
      Pattern.compile("[-+]?(\\.?\\d[\\d_]*(\\.[\\d_]*)?([eE][-+]?\\d+)?|0[xbo][0-9a-fA-F_]+)");

  private static final Pattern TIME =
      Pattern.compile("\\d{4}-\\d\\d?-\\d\\d?([Tt ].*)?|\\d+(:[0-5]?\\d)+");

  private static final Pattern LIKE_A_VERSION = Pattern.compile("[1-9]\\d*\\.[1-9]\\d*0");

  private final Map<Kind, List<Integer>> lines = new EnumMap<>(Kind.class);

  public YamlNotes() {}

  /** Notes a scalar that was read as a number. */
  public void number(ScalarNode scalar) {
    String text = scalar.getValue();
    if (LIKE_A_VERSION.matcher(text).matches()) {
      add(Kind.ZERO, scalar);
    } else if (text.indexOf('.') < 0 && (text.contains("e") || text.contains("E"))) {
      add(Kind.EXPONENT, scalar); // Helm writes 1e+06 for 1000000.
    }
  }

  /** Notes a scalar that was read as null, such as the value in {@code color: #fff}. */
  public void nullValue(ScalarNode scalar) {
    Mark start = scalar.getStartMark().orElseThrow();
    int[] text = start.getBuffer();
    int at = start.getPointer();
    while (at < text.length && text[at] == ' ') {
      at++;
    }
    int end = at + 1;
    while (end < text.length && Character.digit(text[end], 16) >= 0) {
      end++;
    }
    if (scalar.getValue().isEmpty() && at < text.length && text[at] == '#' && end - at > 3) {
      add(Kind.COMMENT, scalar);
    }
  }

  /** Notes a key, which is always text. */
  public void key(ScalarNode key) {
    String text = key.getValue();
    if (key.isPlain() && !text.isEmpty() && (isOdd(text, 0) || isOdd(text, text.length() - 1))) {
      add(Kind.ODD, key);
    }
  }

  private static boolean isOdd(String text, int index) {
    return text.charAt(index) > '\u007f' && SuspectText.confusing(text, index).isPresent();
  }

  /** Notes a scalar that was read as text. */
  public void text(ScalarNode scalar) {
    String text = scalar.getValue();
    if (!scalar.isPlain() || text.isEmpty()) {
      return;
    }
    key(scalar);
    char first = text.charAt(0);
    if ("yYnNoO".indexOf(first) >= 0) {
      if (text.length() <= 3 && text.matches("(?i)yes|no|on|off")) {
        add(Kind.TRUTH, scalar);
      }
    } else if (first == '.' && text.matches("(?i)\\.inf|\\.nan")) {
      add(Kind.NUMBER, scalar);
    } else if (first <= '9' && NUMBER.matcher(text).matches()) {
      add(Kind.NUMBER, scalar);
    } else if (first <= '9' && TIME.matcher(text).matches()) {
      add(Kind.TIME, scalar);
    }
  }

  private void add(Kind kind, ScalarNode scalar) {
    Mark start = scalar.getStartMark().orElseThrow();
    // An explicit tag such as !!str removes the ambiguity.
    if (start.getBuffer()[start.getPointer()] != '!') {
      lines.computeIfAbsent(kind, unused -> new ArrayList<>()).add(start.getLine() + 1);
    }
  }

  /**
   * Returns all notes in one line, with the remedy and without any value; empty if there are none.
   */
  public Optional<String> text() {
    if (lines.isEmpty()) {
      return Optional.empty();
    }
    List<String> texts = new ArrayList<>();
    lines.forEach((kind, where) -> texts.add(kind.reading + " in line " + Names.of(where)));
    return Optional.of(
        "the YAML is ambiguous; serf-handler reads "
            + String.join("; ", texts)
            + ". Put strings in quotes; write numbers, true and false as JSON does");
  }
}
