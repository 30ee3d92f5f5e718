package io.github.serfhandler.app.commands.config.input;

import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.util.advice.ForeignFile;
import io.github.serfhandler.util.advice.SuspectText;
import java.util.List;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Reads a {@code .env} file as Docker Compose and the dotenv libraries do. Used once, by one
 * thread.
 *
 * <p>A line whose meaning depends on the tool or on the environment is rejected. For example,
 * {@code PASSWORD=a$b} is {@code a} for Compose and a shell, but {@code a$b} for systemd.
 */
final class DotenvReader {
  private static final Pattern IGNORED = Pattern.compile("(?s)\\s*(?:#.*)?");
  private static final Pattern ASSIGNMENT =
      Pattern.compile("(?s)\\s*(export\\s+)?([\\w.-]+)\\s*=(.*)");
  private static final Pattern NAME_ALONE = Pattern.compile("\\s*(?:export\\s+)?[\\w.-]+\\s*");
  private static final Pattern COMMENT = Pattern.compile("[ \\t]#");
  private static final Pattern EXPANSION = Pattern.compile("\\$\\S|`");
  private static final Pattern SECOND_ASSIGNMENT = Pattern.compile("\\s[A-Za-z_]\\w*=");
  private static final Pattern VARIABLE_LINE =
      Pattern.compile("(?:export )?[A-Z_][A-Z0-9_]*=[^=\\s]");
  private static final Pattern WINDOWS_PATH = Pattern.compile("\"[A-Za-z]:\\\\\\w");

  private static final String NOT_EXPANDED =
      "has $ or `, which some tools expand and serf-handler does not; write the final value, in single quotes if the character is part of it";
  private static final String BACKSLASH =
      "has a backslash, which tools interpret differently; double it, or use single quotes";

  private final List<String> lines;
  private final Assignments result = new Assignments();

  /** The number of lines that were read, and therefore the number of the current line. */
  private int line;

  private DotenvReader(String text) {
    lines = Assignments.lines(text);
  }

  /**
   * Returns the variables as strings.
   *
   * @throws RejectedException with the line and the remedy, and without any part of the text
   */
  static JsonObject read(String text, Consumer<String> warn) {
    DotenvReader reader = new DotenvReader(text);
    while (reader.line < reader.lines.size()) {
      reader.readAssignment(reader.lines.get(reader.line++));
    }
    return reader.result.finish(warn);
  }

  private void readAssignment(String text) {
    if (IGNORED.matcher(text).matches()) {
      return;
    }
    Matcher assignment = ASSIGNMENT.matcher(text);
    if (!assignment.matches()) {
      throw invalid(notAnAssignment(text));
    }
    int first = line;
    String rest = assignment.group(3);
    String start = rest.replaceFirst("^\\s+", "");
    String value =
        start.startsWith("'") || start.startsWith("\"")
            ? quoted(start)
            : unquoted(rest, assignment.group(1) != null);
    result.add(first, assignment.group(2), value);
  }

  private static String notAnAssignment(String text) {
    if (NAME_ALONE.matcher(text).matches()) {
      return "has a name without a value; write NAME=VALUE, or NAME= for an empty value";
    }
    return SuspectText.confusing(text.split("=", 2)[0])
        .map(found -> "has " + found + "; remove it")
        .orElse(
            "is not NAME=VALUE with a name of letters, digits, _, . and -; start a comment with #, and quote a value of several lines");
  }

  private String unquoted(String text, boolean isExported) {
    Matcher comment = COMMENT.matcher(text);
    String value = (comment.find() ? text.substring(0, comment.start()) : text).trim();
    if (value.isEmpty()) {
      return value;
    }
    if (ForeignFile.unquotedTags(value).isPresent()) {
      throw invalid("has a template tag; put the value in single quotes if that is intended");
    }
    if (EXPANSION.matcher(value).find() && SuspectText.unprocessed(value).isEmpty()) {
      throw invalid(NOT_EXPANDED);
    }
    if (value.endsWith("\\")) {
      throw invalid("ends with a backslash; join the lines, or put the value in single quotes");
    }
    if (isExported && SECOND_ASSIGNMENT.matcher(value).find()) {
      throw invalid("exports several variables; write one on each line, or quote the value");
    }
    for (int index : new int[] {0, value.length() - 1}) {
      String found = SuspectText.confusing(value.substring(index, index + 1)).orElse("");
      if (!found.isEmpty()) {
        throw invalid(
            "the value starts or ends with %s; remove it, or put the value in single quotes"
                .formatted(found));
      }
    }
    return value;
  }

  /** Reads a value from its opening quote on, also from the following lines. */
  private String quoted(String start) {
    int first = line;
    char quote = start.charAt(0);
    if (WINDOWS_PATH.matcher(start).lookingAt()) {
      throw invalid(BACKSLASH);
    }
    StringBuilder value = new StringBuilder();
    String text = start.substring(1);
    int end = appendUntil(quote, text, value);
    while (end < 0 && line < lines.size()) {
      text = lines.get(line++);
      if (VARIABLE_LINE.matcher(text).lookingAt()) {
        result.warn(line, "is part of the quoted value above; check that no quote is missing");
      }
      end = appendUntil(quote, text, value.append('\n'));
    }
    boolean isClosed = end >= 0 && IGNORED.matcher(text.substring(end + 1)).matches();
    if (!isClosed) {
      throw Assignments.invalid(
          first,
          end < 0 || line > first
              ? "the quote is not closed; add " + quote + " at the end of the value"
              : "has text after the closing quote; put the whole value in double quotes, with \\\" for a quote inside");
    }
    return value.toString();
  }

  /** Appends one line of a quoted value, and returns the index of the closing quote, or -1. */
  private int appendUntil(char quote, String text, StringBuilder value) {
    int i = 0;
    while (i < text.length()) {
      char c = text.charAt(i++);
      if (c == quote) {
        return i - 1;
      } else if (quote == '"' && c == '\\') {
        value.append(unescape(i < text.length() ? text.charAt(i++) : '\n'));
      } else if (quote == '"' && c == '$' && i < text.length() && isExpanded(text.charAt(i))) {
        throw invalid(NOT_EXPANDED);
      } else {
        value.append(c);
      }
    }
    return -1;
  }

  private static boolean isExpanded(char afterDollar) {
    return afterDollar != '"' && afterDollar != ' ';
  }

  private String unescape(char c) {
    return switch (c) {
      case 'n' -> "\n";
      case 'r' -> "\r";
      case 't' -> "\t";
      case '"', '\\', '$', '`' -> String.valueOf(c);
      case 'a', 'b', 'f', 'v', 'u', 'x', '0', '\'', '\n' -> throw invalid(BACKSLASH);
      default -> "\\" + c;
    };
  }

  private RejectedException invalid(String reason) {
    return Assignments.invalid(line, reason);
  }
}
