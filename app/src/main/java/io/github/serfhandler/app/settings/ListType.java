package io.github.serfhandler.app.settings;

import io.github.serfhandler.app.settings.InvalidValueException.LineError;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * The settings type of a list, written as a YAML sequence or as a string with separators. Duplicate
 * entries are dropped. Immutable.
 *
 * @param <E> the type of an entry
 */
class ListType<E> extends ValueType<List<E>> {
  final ValueType<E> entry;
  private final String separators;

  /** Creates a list type whose string form has one entry per line. */
  ListType(ValueType<E> entry) {
    this(entry, entry.placeholder(), "\n");
  }

  /**
   * Creates a list type.
   *
   * @param separators the characters that separate entries in the string form, in addition to line
   *     breaks; the first is used to format a list
   */
  ListType(ValueType<E> entry, String placeholder, String separators) {
    super(placeholder);
    this.entry = entry;
    this.separators = separators;
  }

  @Override
  public List<E> parse(String text) {
    Set<E> entries = new LinkedHashSet<>();
    int start = 0;
    for (int i = 0; i <= text.length(); i++) {
      if (i == text.length() || text.charAt(i) == '\n' || separators.indexOf(text.charAt(i)) >= 0) {
        String part = text.substring(start, i).strip();
        if (!part.isEmpty()) {
          entries.add(entry.parse(part));
        }
        start = i + 1;
      }
    }
    return List.copyOf(entries);
  }

  /** Reads a sequence or a string. A mapping is read as a list with one entry. */
  @Override
  List<E> read(YamlNode node) {
    if (node.fields() != null) {
      return List.of(entryOf(node));
    }
    List<YamlNode> items = node.items();
    if (items == null) {
      return super.read(node);
    }
    Set<E> entries = new LinkedHashSet<>();
    List<LineError> problems = new ArrayList<>();
    for (YamlNode item : items) {
      try {
        entries.addAll(entries(item));
      } catch (IllegalArgumentException e) {
        problems.addAll(InvalidValueException.problems(e, "", item.line()));
      }
    }
    if (!problems.isEmpty()) {
      throw new InvalidValueException(problems);
    }
    return List.copyOf(entries);
  }

  private List<E> entries(YamlNode item) {
    String text = item.text();
    if (item.fields() != null) {
      return List.of(entryOf(item));
    }
    if (text == null || text.isBlank()) {
      String what = item.items() == null ? "empty" : "a list";
      throw new InvalidValueException(item.line(), "an entry is " + what + "; use a string");
    }
    // Do not split the entry: a script may span several lines.
    return separators.equals("\n") ? List.of(entry.parse(text.strip())) : parse(text);
  }

  private E entryOf(YamlNode mapping) {
    if (entry instanceof MappingType<?>) {
      return entry.read(mapping);
    }
    throw new InvalidValueException(
        mapping.line(),
        "expected a list, but found a mapping; start each entry with a dash and a space, and remove the colon");
  }

  @Override
  public String format(List<E> value) {
    StringBuilder text = new StringBuilder();
    for (E one : value) {
      text.append(text.length() == 0 ? "" : separators.substring(0, 1)).append(entry.format(one));
    }
    return text.toString();
  }

  @Override
  public boolean isList() {
    return true;
  }

  @Override
  public boolean hasText() {
    return entry.hasText();
  }
}
