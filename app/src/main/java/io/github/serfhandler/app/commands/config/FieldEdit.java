package io.github.serfhandler.app.commands.config;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.text.ShellWord;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.UnprocessedContent;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonBool;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonNull;
import io.github.serfhandler.json.JsonNumber;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonText;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.util.TextDecoder;
import io.github.serfhandler.util.advice.NameSuggestions;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Function;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * An edit of one JSON field of a configuration, as typed for {@code config set}. Immutable.
 *
 * <table>
 *   <caption>Syntax</caption>
 *   <tr><td>{@code port=5433} <td>a value of the field's current type, see {@link #typed}
 *   <tr><td>{@code port:=null} <td>any JSON value, possibly of another type
 *   <tr><td>{@code password@FILE} <td>the text of a file, which stays out of process listings
 *   <tr><td>{@code hosts+=db3} <td>appends an element to an array
 *   <tr><td>{@code pool.max=10}, {@code hosts.0=db1} <td>a nested field, an array element
 *   <tr><td>{@code "a.b"=1} <td>a new field name that contains dots
 * </table>
 *
 * <p>A value is never interpreted as a file reference, so a script can pass on untrusted input.
 * Missing fields and their missing parent objects are created, and the description of the edit
 * suggests an existing field with a similar name. A parent is not created if the path is ambiguous:
 * {@code hosts.0} may mean an array, and {@code pool.max} beside a field {@code "pool.min"} may
 * mean another name that contains a dot.
 */
final class FieldEdit {
  private static final Pattern SECRET =
      Pattern.compile("(?i).*(pass|pw|secret|token|credential|private).*|(?i).*key");

  private static final int MAX_SHOWN = 60;

  private enum Operation {
    SET,
    ADD,
    REMOVE
  }

  /** The field path as the user typed it. */
  private final String typed;

  private final List<String> names;
  private final Operation operation;
  private final String text;

  /**
   * The value if it was given as JSON; null if {@link #text} is converted according to the field's
   * type.
   */
  private final @Nullable JsonValue json;

  private final boolean isFromFile;

  private FieldEdit(
      String typed,
      List<String> names,
      Operation operation,
      String text,
      @Nullable JsonValue json,
      boolean isFromFile) {
    this.typed = typed;
    this.names = names;
    this.operation = operation;
    this.text = text;
    this.json = json;
    this.isFromFile = isFromFile;
  }

  /**
   * The outcome of an edit. Immutable.
   *
   * @param content the edited content
   * @param before the previous value of the field; empty if it did not exist
   * @param after the new value of the field; empty if it was removed
   * @param line a description of the edit for the user, without secrets
   */
  record Result(
      JsonObject content, Optional<JsonValue> before, Optional<JsonValue> after, String line) {}

  /** Parses the name of a field to remove. */
  static FieldEdit ofRemoval(String name) {
    return new FieldEdit(name, names(name, name), Operation.REMOVE, "", null, false);
  }

  /**
   * Parses an argument.
   *
   * @param files reads the file named in {@code NAME@FILE}
   */
  static FieldEdit parse(String argument, Function<String, byte[]> files) {
    if (argument.indexOf('\ufffd') >= 0) {
      throw new UsageException(
          "%s contains characters that the current locale cannot represent; run the command with LC_ALL=C.UTF-8, or escape them as \\u00fc in NAME:=JSON"
              .formatted(SafeText.quote(argument, MAX_SHOWN)));
    }
    int end = indexOf('=', argument);
    boolean isFromFile = end < 0;
    if (isFromFile) {
      end = indexOf('@', argument);
    }
    if (end < 0) {
      throw new UsageException(
          "%s has no value; write NAME=VALUE, such as port=5433"
              .formatted(SafeText.quote(argument, MAX_SHOWN)));
    }
    String value = argument.substring(end + 1);
    char sign = end == 0 ? ' ' : argument.charAt(end - 1);
    String name = argument.substring(0, sign == ':' || sign == '+' ? end - 1 : end);
    byte[] bytes = isFromFile ? files.apply(value) : new byte[0];
    JsonValue json = null;
    if (sign == ':') {
      try {
        json = isFromFile ? JsonValue.parseWritten(bytes) : JsonValue.parse(value);
      } catch (JsonException e) {
        throw new UsageException(
            "%s: invalid JSON: %s; quote the whole argument, as in 'hosts:=[\"db1\"]'"
                .formatted(SafeText.escape(name), e.getMessage()));
      }
    } else if (isFromFile) {
      value = text(value, bytes);
    }
    try {
      JsonValue unused = UnprocessedContent.reject(json == null ? new JsonText(value) : json);
    } catch (RejectedException e) {
      throw new FailedException(SafeText.escape(name) + ": " + e.reason(), e);
    }
    return new FieldEdit(
        name,
        names(name, argument),
        sign == '+' ? Operation.ADD : Operation.SET,
        value,
        json,
        isFromFile);
  }

  /** Decodes the text of a file. If it is a single line, the line terminator is removed. */
  private static String text(String file, byte[] bytes) {
    try {
      String text = TextDecoder.decode(bytes);
      return text.lines().count() > 1 ? text : text.lines().findFirst().orElse("");
    } catch (TextDecoder.EncodingException e) {
      throw new FailedException(
          "%s: line %d: %s".formatted(SafeText.escape(file), e.line(), e.reason()), e);
    }
  }

  /** Returns the first index of a character outside quotes; -1 if there is none. */
  private static int indexOf(char wanted, String argument) {
    for (int i = 0; i < argument.length(); i++) {
      if (argument.charAt(i) == wanted) {
        return i;
      }
      if (isQuote(argument, i)) {
        i = endOfQuotes(argument, i);
      }
    }
    return -1;
  }

  /** Returns whether a quoted name starts at this index. Quotes can only enclose a whole name. */
  private static boolean isQuote(String text, int index) {
    return text.charAt(index) == '"' && (index == 0 || text.charAt(index - 1) == '.');
  }

  /** Returns the index of the closing quote. */
  private static int endOfQuotes(String text, int start) {
    for (int i = start + 1; i < text.length(); i++) {
      if (text.charAt(i) == '"') {
        return i;
      }
      i += text.charAt(i) == '\\' ? 1 : 0;
    }
    throw new UsageException(
        SafeText.quote(text, MAX_SHOWN) + " has an unclosed quote in the field name");
  }

  /**
   * Splits a field path such as {@code pool.max}, {@code "a.b".c} or, as in jq, {@code .hosts[0]}.
   */
  private static List<String> names(String typed, String argument) {
    List<String> names = new ArrayList<>();
    String rest = typed.startsWith(".") ? typed.substring(1) : typed;
    while (true) {
      int end;
      if (rest.startsWith("\"")) {
        end = endOfQuotes(rest, 0) + 1;
        names.add(unquoted(rest.substring(0, end), argument));
      } else {
        end = rest.replaceAll("(\\.|\\[\\d+\\]).*", "").length();
        names.add(rest.substring(0, end));
        if (end == 0) {
          throw new UsageException(
              "%s has an empty field name; write NAME=VALUE, such as port=5433"
                  .formatted(SafeText.quote(argument, MAX_SHOWN)));
        }
      }
      rest = rest.substring(end);
      if (rest.startsWith("[")) {
        rest = "." + rest.substring(1).replaceFirst("\\]", "");
      }
      if (rest.isEmpty()) {
        return List.copyOf(names);
      }
      if (!rest.startsWith(".")) {
        throw new UsageException(
            SafeText.quote(argument, MAX_SHOWN) + ": expected a dot after the closing quote");
      }
      rest = rest.substring(1);
    }
  }

  private static String unquoted(String quoted, String argument) {
    try {
      return JsonValue.parse(quoted).asText();
    } catch (JsonException e) {
      throw new UsageException(SafeText.quote(argument, MAX_SHOWN) + ": " + e.getMessage());
    }
  }

  /** Returns this edit as a command-line argument, omitting a value that may be secret. */
  String argument() {
    String sign = operation == Operation.ADD ? "+=" : json == null ? "=" : ":=";
    return operation == Operation.REMOVE
        ? "--remove=" + typed
        : typed + sign + (isFromFile || isSecret() ? "..." : json == null ? text : json.compact());
  }

  private boolean isSecret() {
    return isFromFile || SECRET.matcher(names.get(names.size() - 1)).matches();
  }

  Result applyTo(JsonObject content) {
    List<String> path = new ArrayList<>(find(content, names));
    JsonValue before = path.isEmpty() ? null : get(content, path);
    JsonValue after = null;
    if (operation == Operation.ADD) {
      if (!(before instanceof JsonArray array)) {
        throw new FailedException(
            "cannot add to %s: it is %s, not an array; to create an array, write '%s:=[...]'"
                .formatted(shown(), before == null ? "missing" : before.kind(), typed));
      }
      path.add(Integer.toString(array.size()));
      after = typed(array.size() == 0 ? null : array.elements().get(array.size() - 1));
      before = null;
    } else if (operation == Operation.SET) {
      after = typed(before);
      if (before == null) {
        path = newPath(content);
      }
    } else if (before == null) {
      return new Result(
          content,
          Optional.empty(),
          Optional.empty(),
          shown() + ": no such field" + nameHint(content));
    }
    try {
      JsonObject changed = replace(content, path, after).asObject();
      return new Result(
          changed,
          Optional.ofNullable(before),
          Optional.ofNullable(after),
          line(content, path, before, after));
    } catch (IllegalArgumentException e) {
      throw new FailedException("cannot set " + shown() + ": " + e.getMessage(), e);
    }
  }

  private String shown() {
    return SafeText.escape(typed);
  }

  private String line(
      JsonObject content,
      List<String> path,
      @Nullable JsonValue before,
      @Nullable JsonValue after) {
    String name = SafeText.escape(String.join(".", path));
    if (after == null) {
      return name + ": removed";
    }
    if (after.equals(before)) {
      return name + ": already has this value";
    }
    boolean isShown = !isSecret() && !isContainer(before) && !isContainer(after);
    String value = isShown ? SafeText.shorten(after.compact(), MAX_SHOWN) : "";
    if (before == null) {
      return name
          + ": "
          + (isShown ? value + " (new" : "new")
          + nameHint(content)
          + (isShown ? booleanHint(after) + ")" : "");
    }
    return name
        + ": "
        + (isShown ? SafeText.shorten(before.compact(), MAX_SHOWN) + " -> " + value : "changed");
  }

  /**
   * Returns whether a value is an object or array. These are not printed, because they can contain
   * secrets under any name.
   */
  private static boolean isContainer(@Nullable JsonValue value) {
    return value instanceof JsonObject || value instanceof JsonArray;
  }

  /**
   * Suggests the field name that the user probably meant. Names that differ only in digits, such as
   * db1 and db2, are not suggested.
   */
  private String nameHint(JsonObject content) {
    List<String> parent = existingParent(content);
    List<String> path = find(content, parent);
    if (!(get(content, path) instanceof JsonObject object) || operation == Operation.ADD) {
      return "";
    }
    String name = names.get(parent.size());
    List<String> others =
        object.members().keySet().stream()
            .filter(other -> !withoutDigits(other).equals(withoutDigits(name)))
            .toList();
    return SafeText.escape(NameSuggestions.hint(name, others));
  }

  private static String withoutDigits(String name) {
    return name.replaceAll("\\d", "");
  }

  /**
   * Converts the typed text to the field's current type. A string field stays a string, so {@code
   * 07}, {@code 1.10} and {@code true} are stored as typed. For other types, this fails if the text
   * does not match the type. The value of a new field is read as in YAML files: a JSON number,
   * true, false or null has that type, and anything else is a string. Applying the same edit twice
   * is idempotent.
   */
  private JsonValue typed(@Nullable JsonValue present) {
    if (json != null) {
      return json;
    }
    if (present == null || present instanceof JsonNull) {
      boolean isText = isFromFile || TextDecoder.isHash(text) || !text.equals(text.strip());
      return isText ? new JsonText(text) : parsed();
    }
    boolean isText = present instanceof JsonText && (isFromFile || !text.startsWith("\""));
    JsonValue value = isText ? new JsonText(text) : parsed();
    if (!value.kind().equals(present.kind())) {
      throw new FailedException(
          operation == Operation.ADD
              ? "cannot add to %s: its last element is %s, but the new element is not; write the whole array as JSON: '%s:=[...]'"
                  .formatted(shown(), present.kind(), shown())
              : "cannot set %s: it is %s, but the new value is not; %s"
                  .formatted(shown(), present.kind(), remedy(present, value)));
    }
    return value;
  }

  /** Suggests what to type instead of a value whose type differs from the field's. */
  private String remedy(JsonValue present, JsonValue value) {
    if (present instanceof JsonObject) {
      return "to change one of its fields, write " + shown() + ".NAME=VALUE";
    }
    if (present instanceof JsonArray array && !(value instanceof JsonNull)) {
      return "to add an element, write %s+=VALUE; to replace the array, write %s"
          .formatted(shown(), shownJson(list(array, value)));
    }
    Optional<JsonValue> truth = truth(text);
    return present instanceof JsonBool && truth.isPresent()
        ? "write " + shown() + "=" + (isSecret() ? "true or false" : truth.get().compact())
        : "to change the type, write " + shownJson(value);
  }

  /** Formats a shell-quoted {@code NAME:=JSON} argument. A long or secret value is omitted. */
  private String shownJson(JsonValue value) {
    String written = value.compact();
    boolean isShown = !isSecret() && written.length() <= MAX_SHOWN;
    return ShellWord.of(shown() + ":=" + (isShown ? written : "..."));
  }

  /**
   * Converts a comma-separated value such as {@code db1,db2} to the array that the user probably
   * meant.
   */
  private static JsonArray list(JsonArray present, JsonValue value) {
    boolean hasTexts = present.size() > 0 && present.elements().get(0) instanceof JsonText;
    if (value instanceof JsonObject || !(hasTexts || value instanceof JsonText)) {
      return JsonArray.of(List.of(value));
    }
    String words = value instanceof JsonText ? value.asText() : value.compact();
    List<JsonValue> elements = new ArrayList<>();
    for (String word : words.split(",", -1)) {
      String element = word.strip();
      if (!element.isEmpty()) {
        boolean isNumber = !hasTexts && JsonNumber.isNumber(element);
        elements.add(isNumber ? JsonNumber.of(element) : new JsonText(element));
      }
    }
    return JsonArray.of(elements);
  }

  /** Parses common boolean words such as {@code yes} and {@code off}; empty for any other word. */
  private static Optional<JsonValue> truth(String word) {
    return switch (word.strip().toLowerCase(Locale.ROOT)) {
      case "true", "yes", "on", "1" -> Optional.of(JsonBool.TRUE);
      case "false", "no", "off", "0" -> Optional.of(JsonBool.FALSE);
      default -> Optional.empty();
    };
  }

  /** Returns a hint if a new field is a string that other programs would read as a boolean. */
  private String booleanHint(JsonValue after) {
    boolean isTyped = operation == Operation.SET && json == null && !isFromFile;
    return isTyped && after.equals(new JsonText(text))
        ? truth(text)
            .map(truth ->
                "; stored as a string: for the boolean "
                    + truth.compact()
                    + ", write "
                    + shownJson(truth))
            .orElse("")
        : "";
  }

  /** Parses the typed text as JSON, falling back to a string. */
  private JsonValue parsed() {
    try {
      return JsonValue.parse(text);
    } catch (JsonException e) {
      if (text.isEmpty() || "[{\"".indexOf(text.charAt(0)) < 0) {
        return new JsonText(text);
      }
      throw new FailedException(
          "cannot set %s: the value looks like JSON but is invalid (%s); quote the whole argument, as in 'hosts=[\"db1\"]', or write '%s:=\"...\"' for a string"
              .formatted(shown(), e.getMessage(), shown()),
          e);
    }
  }

  /** Returns the names of the innermost parent that exists; empty if that is the whole content. */
  private List<String> existingParent(JsonObject content) {
    int count = names.size() - 1;
    while (count > 0 && find(content, names.subList(0, count)).isEmpty()) {
      count--;
    }
    return names.subList(0, count);
  }

  /** Returns the path for a new field of an object or a new last element of an array. */
  private List<String> newPath(JsonObject content) {
    List<String> parent = existingParent(content);
    String name = names.get(parent.size());
    List<String> path = new ArrayList<>(find(content, parent));
    JsonValue around = get(content, path);
    if (around instanceof JsonObject
        || (around instanceof JsonArray array && name.equals(Integer.toString(array.size())))) {
      requireUnambiguous(around, parent.size());
      path.addAll(names.subList(parent.size(), names.size()));
      return path;
    }
    String joined = SafeText.escape(String.join(".", parent));
    if (around instanceof JsonArray array) {
      throw new FailedException(
          "cannot set %s: %s has %d elements, numbered from %s.0; to add an element, write %s+=VALUE"
              .formatted(shown(), joined, array.size(), joined, joined));
    }
    throw new FailedException(
        "cannot set %s: %s is %s, not an object".formatted(shown(), joined, around.kind()));
  }

  /** Fails if the missing parents, which start at this index, may not be meant as objects. */
  private void requireUnambiguous(JsonValue around, int first) {
    for (int i = first + 1; i < names.size(); i++) {
      String joined = SafeText.escape(String.join(".", names.subList(0, i)));
      if (names.get(i).matches("\\d+")) {
        throw new FailedException(
            "cannot set %1$s: there is no array or object %2$s; to create it, write '%2$s:=[...]' or '%2$s:={...}'"
                .formatted(shown(), joined));
      }
      if (around instanceof JsonObject object
          && object.members().keySet().stream()
              .anyMatch(other -> other.startsWith(names.get(first) + "."))) {
        throw new FailedException(
            "cannot set %1$s: there is no object %2$s, but there are field names that begin with \"%2$s.\"; put a name that contains a dot in double quotes, as in '\"a.b\"=1', or create the object with '%2$s:={}'"
                .formatted(shown(), joined));
      }
    }
  }

  /**
   * Resolves the path of a field whose names may contain dots; empty if the field does not exist.
   */
  private static List<String> find(JsonValue value, List<String> names) {
    for (int count = names.size(); count > 0; count--) {
      String name = String.join(".", names.subList(0, count));
      JsonValue child = child(value, name);
      if (child != null) {
        List<String> path = new ArrayList<>(List.of(name));
        path.addAll(find(child, names.subList(count, names.size())));
        if (path.size() > 1 || count == names.size()) {
          return path;
        }
      }
    }
    return List.of();
  }

  private static @Nullable JsonValue child(JsonValue value, String name) {
    if (value instanceof JsonObject object) {
      return object.member(name).orElse(null);
    }
    if (value instanceof JsonArray array && name.matches("\\d{1,7}")) {
      int index = Integer.parseInt(name);
      return index < array.size() ? array.elements().get(index) : null;
    }
    return null;
  }

  private static JsonValue get(JsonValue value, List<String> path) {
    JsonValue found = value;
    for (String name : path) {
      found = Objects.requireNonNull(child(found, name));
    }
    return found;
  }

  /**
   * Returns a copy in which the value at a path is replaced, or removed if {@code after} is null.
   * Missing parents become objects.
   */
  private static JsonValue replace(JsonValue value, List<String> path, @Nullable JsonValue after) {
    String name = path.get(0);
    JsonValue next =
        path.size() == 1
            ? after
            : replace(
                Objects.requireNonNullElse(child(value, name), JsonObject.EMPTY),
                path.subList(1, path.size()),
                after);
    if (value instanceof JsonObject object) {
      if (next == null) {
        return object.without(name);
      }
      // Append new fields. with() would insert them in sorted order if the existing names are
      // sorted.
      Map<String, JsonValue> members = new LinkedHashMap<>(object.written());
      members.put(name, next);
      return JsonObject.ofWritten(members);
    }
    List<JsonValue> elements = new ArrayList<>(value.asArray().elements());
    int index = Integer.parseInt(name);
    if (next == null) {
      JsonValue unused = elements.remove(index);
    } else if (index == elements.size()) {
      elements.add(next);
    } else {
      JsonValue unused = elements.set(index, next);
    }
    return JsonArray.of(elements);
  }
}
