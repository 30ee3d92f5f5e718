package io.github.serfhandler.app.settings;

import io.github.serfhandler.app.settings.legacy.FormerNames;
import io.github.serfhandler.client.SafeText;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Generates {@code docs/reference/settings.schema.json} from the table of settings. Stateless. */
public final class SettingsSchema {
  private SettingsSchema() {}

  public static String text() {
    Map<String, Object> properties = new LinkedHashMap<>();
    Map<String, Map<String, Object>> groups = new TreeMap<>();
    List<Setting<?>> settings = new ArrayList<>(SettingsTable.ALL);
    settings.addAll(FormerNames.SETTINGS);
    for (Setting<?> setting : settings) {
      if (setting.inFile()) {
        Map<String, Object> schema = new TreeMap<>(schema(setting.type()));
        if (FormerNames.SETTINGS.contains(setting)) {
          schema.put("deprecated", true);
          schema.put("deprecationMessage", setting.summary()); // For VS Code.
        }
        String standard = setting.defaultText();
        schema.put(
            "description",
            setting.summary()
                + (standard == null || standard.isEmpty() ? "" : " (default: " + standard + ")"));
        properties.put(setting.key(), schema);
        int dot = setting.key().indexOf('.');
        if (dot > 0) {
          groups
              .computeIfAbsent(setting.key().substring(0, dot), group -> new LinkedHashMap<>())
              .put(setting.key().substring(dot + 1), schema);
        }
      }
    }
    groups.forEach((group, members) -> properties.put(group, mapping(members)));
    Map<String, Object> root = mapping(properties);
    root.put("$schema", "http://json-schema.org/draft-07/schema#");
    root.put("title", "Settings of serf-handler");
    StringBuilder out = new StringBuilder(65536);
    write(root, "\n", out);
    return out.append('\n').toString();
  }

  /** Returns the schema of a value: its type, but not its exact format. */
  private static Map<String, Object> schema(ValueType<?> type) {
    Map<String, Object> text = Map.of("type", "string");
    String words = type.placeholder();
    if (type instanceof ListType<?> list) {
      return Map.of("type", List.of("string", "array"), "items", schema(list.entry));
    } else if (type instanceof RulesType) {
      return fields(RulesType.RuleFields.ALL);
    } else if (type instanceof FilesType) {
      return Map.of("anyOf", List.of(text, fields(FilesType.FileFields.ALL)));
    } else if (type instanceof ScriptsType) {
      return Map.of("anyOf", List.of(text, fields(ScriptsType.ScriptFields.ALL)));
    } else if (type instanceof ServicesType) {
      return Map.of("anyOf", List.of(text, fields(ServicesType.ServiceFields.ALL)));
    } else if (type instanceof ChecksType) {
      return fields(ChecksType.CheckFields.ALL);
    } else if (type instanceof ServicesType.Metadata) {
      return Map.of("type", "object", "additionalProperties", text);
    } else if (type instanceof FilesType.Services) {
      Map<String, Object> names = schema(ValueTypes.texts("SERVICE", ","));
      Map<String, Object> settings = fields(FilesType.FileFields.PER_SERVICE);
      return Map.of(
          "anyOf", List.of(names, Map.of("type", "object", "additionalProperties", settings)));
    } else if (type instanceof FilesType.WaitType) {
      return Map.of("anyOf", List.of(text, fields(FilesType.WaitType.FIELDS)));
    } else if (type instanceof Fields.CommandType) {
      return Map.of("type", "array", "minItems", 1, "items", text);
    } else if (type instanceof ScriptsType.Run) {
      return Map.of("anyOf", List.of(text, schema(new Fields.CommandType(""))));
    } else if (words.matches("[a-z]+(\\|[a-z]+)+")) {
      List<Object> values = new ArrayList<>(List.of(words.split("\\|")));
      if (values.contains("on")) {
        values.addAll(List.of("yes", true));
      }
      if (values.contains("off")) {
        values.addAll(List.of("no", false));
      }
      return Map.of("enum", values);
    } else if (words.equals("FRACTION")) {
      return Map.of("type", "number", "minimum", 0, "exclusiveMaximum", 1);
    } else if (words.equals("N")) {
      String[] bounds = type.range().split(" to ", 2);
      return Map.of(
          "type",
          "integer",
          "minimum",
          Long.valueOf(bounds[0]),
          "maximum",
          Long.valueOf(bounds[1]));
    }
    return text;
  }

  private static Map<String, Object> fields(List<Fields.Field<?>> table) {
    Map<String, Object> properties = new TreeMap<>();
    table.forEach(field -> properties.put(field.name(), schema(field.type())));
    if (properties.containsKey("on")) {
      properties.put("true", properties.get("on")); // YAML 1.1 reads the key "on" as true.
    }
    return Map.of("type", "object", "additionalProperties", false, "properties", properties);
  }

  /** Returns a schema for a mapping without other keys; it may be empty. */
  private static Map<String, Object> mapping(Map<String, Object> properties) {
    Map<String, Object> schema = new TreeMap<>();
    schema.put("type", List.of("object", "null"));
    schema.put("additionalProperties", false);
    schema.put("properties", properties);
    return schema;
  }

  /** Writes a value as JSON. Lists are on one line. */
  private static void write(Object value, String newLine, StringBuilder out) {
    String before = "";
    if (value instanceof Map<?, ?> map) {
      out.append('{');
      String inner = newLine + "  ";
      // The order of Map.of differs in each run.
      Map<?, ?> sorted = map instanceof LinkedHashMap<?, ?> ? map : new TreeMap<>(map);
      for (Map.Entry<?, ?> member : sorted.entrySet()) {
        out.append(before).append(inner).append('"').append(member.getKey()).append("\": ");
        write(member.getValue(), inner, out);
        before = ",";
      }
      out.append(newLine).append('}');
    } else if (value instanceof List<?> list) {
      out.append('[');
      for (Object item : list) {
        out.append(before);
        write(item, newLine, out);
        before = ", ";
      }
      out.append(']');
    } else if (value instanceof String text) {
      out.append(SafeText.quote(text, Integer.MAX_VALUE));
    } else {
      out.append(value);
    }
  }
}
