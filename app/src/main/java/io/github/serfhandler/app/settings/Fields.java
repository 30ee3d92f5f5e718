package io.github.serfhandler.app.settings;

import io.github.serfhandler.app.settings.InvalidValueException.LineError;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.exec.Program;
import io.github.serfhandler.util.advice.NameSuggestions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The validated fields of one YAML mapping in the settings file, such as a check. Immutable. */
final class Fields {
  private final int line;
  private final Map<String, YamlNode> nodes;
  private final Map<String, Object> values = new HashMap<>();

  /** A field of a mapping: its name in the file and its type. Immutable. */
  record Field<T>(String name, ValueType<T> type) {
    /** Creates a field and adds it to a table. */
    static <T> Field<T> in(List<Field<?>> table, String name, ValueType<T> type) {
      Field<T> field = new Field<>(name, type);
      table.add(field);
      return field;
    }
  }

  /**
   * Reads all fields of a mapping.
   *
   * @throws InvalidValueException listing every error, including unknown fields
   */
  Fields(YamlNode mapping, List<Field<?>> table) {
    line = mapping.line();
    nodes = mapping.fields() == null ? Map.of() : mapping.fields();
    Map<String, ValueType<?>> types = new TreeMap<>();
    table.forEach(field -> types.put(field.name(), field.type()));
    List<LineError> problems = new ArrayList<>();
    nodes.forEach((key, node) -> {
      // Programs that write YAML 1.1 turn the key "on" into true.
      boolean isOn = key.equals("true") && types.containsKey("on") && !nodes.containsKey("on");
      String name = isOn ? "on" : key;
      ValueType<?> type = types.get(name);
      try {
        if (type == null) {
          String hint = NameSuggestions.hint(name, List.copyOf(types.keySet()));
          String rule =
              nodes.size() == 1
                  ? "; a string that contains a colon must be quoted"
                  : "; valid keys are " + String.join(", ", types.keySet());
          throw new IllegalArgumentException("unknown key" + (hint.isEmpty() ? rule : hint));
        }
        values.put(name, type.read(node.requireValue()));
      } catch (IllegalArgumentException e) {
        String prefix = SafeText.escape(name) + ": ";
        problems.addAll(InvalidValueException.problems(e, prefix, node.line()));
      }
    });
    if (!problems.isEmpty()) {
      throw new InvalidValueException(problems);
    }
  }

  <T> Optional<T> get(Field<T> field) {
    // The cast is safe because each value was parsed by its field's type.
    @SuppressWarnings("unchecked")
    @Nullable T value = (@Nullable T) values.get(field.name());
    return Optional.ofNullable(value);
  }

  /**
   * Returns the value of a required field. {@code example} appears in the error message if it is
   * missing.
   */
  <T> T require(Field<T> field, String example) {
    return get(field).orElseThrow(() -> invalid(field, "is missing; use, for example, " + example));
  }

  /** Returns the program of a field with its arguments. */
  Optional<Program> program(Field<List<String>> field, Duration timeout) {
    return get(field).map(argv -> Program.of(argv, timeout));
  }

  /** Returns the names of the fields that have a value. */
  Set<String> names() {
    return nodes.keySet();
  }

  /** Returns an exception for a field that is missing or conflicts with others. */
  InvalidValueException invalid(Field<?> field, String reason) {
    YamlNode node = nodes.get(field.name());
    return new InvalidValueException(
        node == null ? line : node.line(), field.name() + ": " + reason);
  }

  /**
   * The settings type of a program with its arguments, written as a sequence of strings. Immutable.
   */
  static final class CommandType extends ValueType<List<String>> {
    private final String example;

    CommandType(String example) {
      super("[PROGRAM, ARGUMENT...]");
      this.example = example;
    }

    @Override
    public boolean hasText() {
      return false;
    }

    /** Omits the arguments, which may contain secrets. */
    @Override
    public String format(List<String> argv) {
      return argv.get(0);
    }

    @Override
    public List<String> parse(String text) {
      throw new IllegalArgumentException(
          "must be a list of the program and its arguments; use, for example, " + example);
    }

    @Override
    List<String> read(YamlNode node) {
      if (node.items() == null) {
        return parse("");
      }
      List<String> argv = new ArrayList<>();
      for (YamlNode item : node.items()) {
        if (item.text() == null) {
          throw new InvalidValueException(
              item.line(), "an entry is not a string; put it in quotes");
        }
        argv.add(item.text());
      }
      return Program.of(argv, Duration.ofSeconds(1)).argv();
    }
  }
}
