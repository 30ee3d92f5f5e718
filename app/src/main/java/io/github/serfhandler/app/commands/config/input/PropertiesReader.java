package io.github.serfhandler.app.commands.config.input;

import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.util.advice.SuspectText;
import java.io.IOException;
import java.io.StringReader;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Properties;
import java.util.function.Consumer;
import java.util.regex.Pattern;

/**
 * Reads a {@code .properties} file with {@link Properties}, one logical line at a time. Stateless.
 *
 * <p>Java accepts almost any text. A line that its author cannot have meant as Java reads it is
 * rejected, such as {@code [section]} or {@code dir=C:\data}. A line that is only surprising, such
 * as a value in quotes, keeps Java's meaning and causes a warning.
 */
final class PropertiesReader {
  private static final Pattern INDENT = Pattern.compile("^[ \\t\\f]+");
  private static final Pattern USUAL_NAME =
      Pattern.compile("[\\p{L}\\w][\\p{L}\\w.@/\\[\\]\\\\ -]*");
  private static final Pattern WINDOWS_PATH = Pattern.compile("[A-Za-z]:\\\\[tnrf]");
  private static final Pattern QUOTED = Pattern.compile("(?s)\".*\"|'.*'");

  private PropertiesReader() {}

  /**
   * Returns the properties as strings. Names with dots stay as they are.
   *
   * @throws RejectedException with the line and the remedy, and without any part of the text
   */
  static JsonObject read(String text, Consumer<String> warn) {
    List<String> lines = Assignments.lines(text);
    Assignments result = new Assignments();
    int parentIndent = Integer.MAX_VALUE;
    int next = 0;
    while (next < lines.size()) {
      String raw = lines.get(next++);
      int line = next;
      String part = withoutIndent(raw);
      if (part.strip().matches("[#!]---")) {
        result.warn(line, "separates documents in Spring Boot, but all of them are merged here");
      }
      if (part.isEmpty() || part.startsWith("#") || part.startsWith("!")) {
        continue;
      }
      int indent = raw.length() - part.length();
      if (indent > parentIndent) {
        throw Assignments.invalid(
            line,
            "is nested as in YAML; rename the file to .yml, or write names such as a.b=VALUE");
      }
      parentIndent = part.matches("[\\w.-]+:\\s*") ? indent : Integer.MAX_VALUE;
      StringBuilder logical = new StringBuilder();
      while (isContinued(part)) {
        logical.append(part, 0, part.length() - 1);
        part = next < lines.size() ? withoutIndent(lines.get(next++)) : "";
      }
      add(line, logical.append(part).toString(), result);
    }
    return result.finish(warn);
  }

  private static String withoutIndent(String line) {
    return INDENT.matcher(line).replaceFirst("");
  }

  /** Returns whether a line ends with an odd number of backslashes. */
  private static boolean isContinued(String line) {
    int start = line.length();
    while (start > 0 && line.charAt(start - 1) == '\\') {
      start--;
    }
    return (line.length() - start) % 2 == 1;
  }

  private static void add(int line, String text, Assignments result) {
    int end = 0;
    while (end < text.length() && "=: \t\f".indexOf(text.charAt(end)) < 0) {
      end += text.charAt(end) == '\\' ? 2 : 1;
    }
    String name = text.substring(0, end);
    String rest = withoutIndent(text.substring(end));
    boolean hasSeparator = rest.startsWith("=") || rest.startsWith(":");
    String value = hasSeparator ? withoutIndent(rest.substring(1)) : rest;
    String confusing = SuspectText.confusing(name).orElse("");
    if (!confusing.isEmpty() && !name.chars().allMatch(c -> c < 0x80)) {
      throw Assignments.invalid(line, "the name has " + confusing + "; remove it");
    }
    if (!rest.startsWith("=") && !USUAL_NAME.matcher(name).matches()) {
      throw Assignments.invalid(line, "is not NAME=VALUE; start a comment with #");
    }
    if (hasStrayBackslash(text) || WINDOWS_PATH.matcher(value).lookingAt()) {
      throw Assignments.invalid(
          line, "has a backslash that Java would drop or read as an escape; double it");
    }
    if (!hasSeparator) {
      result.warn(
          line, "has no = or :, so its first word is read as the name and the rest as the value");
    }
    warnOfValue(line, value, result);
    Properties one = new Properties();
    try {
      one.load(new StringReader(text));
    } catch (IOException | IllegalArgumentException e) {
      throw Assignments.invalid(
          line, "has \\u without four hexadecimal digits; double the backslash");
    }
    for (String key : one.stringPropertyNames()) {
      String decoded = one.getProperty(key, "");
      if (!StandardCharsets.UTF_8.newEncoder().canEncode(key + "=" + decoded)) {
        throw Assignments.invalid(line, "has half of a surrogate pair; correct the \\u escape");
      }
      result.add(line, key, decoded);
    }
  }

  private static void warnOfValue(int line, String value, Assignments result) {
    if (QUOTED.matcher(value).matches()) {
      result.warn(line, "the quotes are part of the value, as in Java");
    }
    if ((value.endsWith(" ") && !value.endsWith("\\ ")) || value.endsWith("\t")) {
      result.warn(line, "trailing white space is part of the value, as in Java");
    }
    if (value.contains(" #") || value.contains("\t#")) {
      result.warn(line, "# and what follows it are part of the value, as in Java");
    }
    if (value.contains("${")) {
      result.warn(line, "${...} is published literally, without expansion");
    }
  }

  /** Returns whether a backslash precedes a letter or digit with which it forms no escape. */
  private static boolean hasStrayBackslash(String text) {
    for (int i = text.indexOf('\\'); i >= 0; i = text.indexOf('\\', i + 2)) {
      char c = text.charAt(i + 1); // A logical line does not end with a single backslash.
      if (Character.isLetterOrDigit(c) && "tnrfu".indexOf(c) < 0) {
        return true;
      }
    }
    return false;
  }
}
