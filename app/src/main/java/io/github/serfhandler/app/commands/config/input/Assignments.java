package io.github.serfhandler.app.commands.config.input;

import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.UnprocessedContent;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonText;
import io.github.serfhandler.util.Names;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/**
 * The names and string values of a {@code .env} or {@code .properties} file, in the order of the
 * file. Messages have line numbers instead of names: in a damaged file, part of a secret can look
 * like a name. Not thread-safe.
 */
final class Assignments {
  private final Map<String, JsonText> values = new LinkedHashMap<>();
  private final Map<String, Integer> lines = new HashMap<>();

  /** The line numbers by warning. */
  private final Map<String, List<Integer>> warnings = new LinkedHashMap<>();

  /** Splits a text at LF, CRLF and CR, and rejects control characters that no editor writes. */
  static List<String> lines(String text) {
    List<String> lines = text.lines().toList();
    for (int i = 0; i < lines.size(); i++) {
      if (lines.get(i).chars().anyMatch(c -> c < ' ' && c != '\t' && c != '\f')) {
        throw invalid(i + 1, "has a control character; remove it, and save the file as UTF-8");
      }
    }
    return lines;
  }

  static RejectedException invalid(int line, String reason) {
    return new RejectedException("line " + line + ": " + reason);
  }

  /** Adds a value. Tools differ in which of two values applies, so a conflict is rejected. */
  void add(int line, String name, String value) {
    JsonText text = new JsonText(value);
    JsonText earlier = values.putIfAbsent(name, text);
    Integer earlierLine = lines.putIfAbsent(name, line);
    if (earlier != null && !earlier.equals(text)) {
      throw invalid(
          line,
          "sets the same name as line "
              + earlierLine
              + " to a different value; remove one of the lines");
    }
  }

  void warn(int line, String text) {
    warnings.computeIfAbsent(text, unused -> new ArrayList<>()).add(line);
  }

  /** Returns the values, and reports each kind of warning once. */
  JsonObject finish(Consumer<String> warn) {
    if (values.isEmpty()) { // Probably the output of a program that has failed.
      throw new RejectedException("has no values; write lines such as NAME=VALUE");
    }
    JsonObject content = UnprocessedContent.reject(JsonObject.ofWritten(values));
    warnings.forEach((text, numbers) ->
        warn.accept((numbers.size() == 1 ? "line " : "lines ") + Names.of(numbers) + ": " + text));
    return content;
  }
}
