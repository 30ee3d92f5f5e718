package io.github.serfhandler.util.advice;

import java.util.List;
import java.util.Optional;
import org.snakeyaml.engine.v2.exceptions.Mark;
import org.snakeyaml.engine.v2.exceptions.MarkedYamlEngineException;

/**
 * Explains YAML syntax errors in terms that users understand. Unlike the library's messages, these
 * never quote the text, which may be secret. Stateless.
 */
public final class YamlMistakes {
  private YamlMistakes() {}

  /**
   * Returns the cause and the remedy in one line, without the position that the library reports.
   */
  public static String cause(String text, MarkedYamlEngineException error) {
    int line = error.getProblemMark().map(Mark::getLine).orElse(0);
    return confusingNear(text, line).orElseGet(() -> describe(text, error));
  }

  private static String describe(String text, MarkedYamlEngineException error) {
    String problem = String.valueOf(error.getProblem());
    int at = error.getProblemMark().map(Mark::getIndex).orElse(0);
    int index = text.offsetByCodePoints(0, Math.min(at, text.codePointCount(0, text.length())));
    char found = index < text.length() ? text.charAt(index) : ' ';
    String start =
        error
            .getContextMark()
            .map(mark -> " of line " + (mark.getLine() + 1) + ", column " + (mark.getColumn() + 1))
            .orElse("");
    if (problem.contains("another document")) {
      return "a second document (---) begins; use one document per file";
    }
    if (problem.contains("tag handle")) {
      return "an unknown tag (!); remove it, or put the string in quotes";
    }
    if (problem.contains("undefined alias")
        || String.valueOf(error.getContext()).contains("alias")) {
      return "an alias (*) without its anchor (&); quote a string that begins with *";
    }
    if (problem.contains("anchor") || String.valueOf(error.getContext()).contains("anchor")) {
      return "& begins an anchor; quote a string that begins with it";
    }
    if (problem.contains("mapping values are not allowed")) {
      return withoutColon(text, error)
          .orElse(
              "an unexpected colon; check the indentation, or quote a string that contains "
                  + "a colon followed by a space");
    }
    if (problem.contains("end of stream")) {
      return "the quote" + start + " is not closed";
    }
    if (problem.contains("but got")) {
      return "the bracket" + start + " is not closed, or a comma is missing";
    }
    if (problem.contains("unknown escape")) {
      return "a backslash in double quotes; write two, or use single quotes";
    }
    if (problem.contains("cannot start any token") && found > ' ') {
      return "an unquoted string cannot begin with " + found + "; put quotes around it";
    }
    if (problem.contains("could not find expected ':'")) {
      return "there is no colon and space after the key" + start;
    }
    if (problem.contains("expected <block end>")) {
      return found == '-' || problem.contains("block mapping start")
          ? "the line is indented differently from the lines above"
          : "text after the end of a value; quote the whole value, and double the quotes inside it";
    }
    return "look for a missing quote, or a missing space after a colon";
  }

  /**
   * Detects a preceding line that lacks a colon and a space, such as {@code name:value} or {@code
   * name = value}.
   */
  private static Optional<String> withoutColon(String text, MarkedYamlEngineException error) {
    List<String> lines =
        text.lines().limit(error.getProblemMark().map(Mark::getLine).orElse(0)).toList();
    for (int i = lines.size() - 1; i >= 0; i--) {
      String line = lines.get(i).strip();
      if (!line.isEmpty() && !line.startsWith("#")) {
        return line.contains(": ") || line.endsWith(":")
            ? Optional.empty()
            : Optional.of("line " + (i + 1) + " has no colon and space after its key");
      }
    }
    return Optional.empty();
  }

  /** Returns whether a value or a line begins with a template placeholder, as in Jinja and Helm. */
  private static boolean isTemplate(String line, int at) {
    return (line.startsWith("{{", at) || line.startsWith("{%", at))
        && (at == 0
            || (line.charAt(at - 1) == ' '
                && (at == 1 || ":- ".indexOf(line.charAt(at - 2)) >= 0)));
  }

  /**
   * Describes the first {@linkplain SuspectText#confusing look-alike character}, indenting tab or
   * template placeholder in a line or in the line before it, such as {@code line 2 has a tab, which
   * cannot indent, in column 1}.
   *
   * @param last the zero-based line number
   */
  public static Optional<String> confusingNear(String text, int last) {
    List<String> lines = text.lines().limit(last + 1L).toList();
    for (int i = lines.size() - 1; i >= Math.max(0, last - 1); i--) {
      String line = lines.get(i);
      int indent = line.length() - line.stripLeading().length();
      for (int at = 0; at < line.length(); at++) {
        Optional<String> found =
            line.charAt(at) == '\t' && at < indent
                ? Optional.of("a tab, which is not allowed as indentation")
                : isTemplate(line, at)
                    ? Optional.of(line.substring(at, at + 2) + " of an unrendered template")
                    : SuspectText.confusing(line, at);
        if (found.isPresent()) {
          return Optional.of("line %d has %s, in column %d".formatted(i + 1, found.get(), at + 1));
        }
      }
    }
    return Optional.empty();
  }
}
