package io.github.serfhandler.app.settings;

import io.github.serfhandler.app.settings.InvalidValueException.LineError;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.util.advice.YamlMistakes;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.snakeyaml.engine.v2.api.LoadSettings;
import org.snakeyaml.engine.v2.api.LoadSettingsBuilder;
import org.snakeyaml.engine.v2.composer.Composer;
import org.snakeyaml.engine.v2.exceptions.MarkedYamlEngineException;
import org.snakeyaml.engine.v2.exceptions.ReaderException;
import org.snakeyaml.engine.v2.exceptions.YamlEngineException;
import org.snakeyaml.engine.v2.nodes.MappingNode;
import org.snakeyaml.engine.v2.nodes.Node;
import org.snakeyaml.engine.v2.nodes.NodeTuple;
import org.snakeyaml.engine.v2.nodes.ScalarNode;
import org.snakeyaml.engine.v2.nodes.SequenceNode;
import org.snakeyaml.engine.v2.nodes.Tag;
import org.snakeyaml.engine.v2.parser.ParserImpl;
import org.snakeyaml.engine.v2.scanner.StreamReader;
import org.snakeyaml.engine.v2.schema.CoreSchema;

/**
 * Parses the YAML text of the settings file. Aliases ({@code *}) and merge keys ({@code <<}) are
 * resolved, and tags are rejected. Used once, by one thread.
 */
final class SettingsFile {
  static final int MAX_BYTES = 1024 * 1024;

  private static final int MAX_DEPTH = 50;
  private static final int MAX_EXPANDED = 4 * MAX_BYTES;
  private static final int MAX_MERGED = 1_000_000;
  private static final Set<Tag> TAGS =
      Set.of(Tag.STR, Tag.INT, Tag.FLOAT, Tag.BOOL, Tag.NULL, Tag.SEQ, Tag.MAP);

  private final List<LineError> problems;
  private final Set<NodeTuple> duplicates = new HashSet<>();

  /** The size of the nodes converted so far. An alias counts with what it expands to. */
  private long size;

  /** The number of mappings and fields that merge keys have copied so far. */
  private long merged;

  /** The line of the file at which the text that is being parsed begins. */
  private int firstLine = 1;

  private SettingsFile(List<LineError> problems) {
    this.problems = problems;
  }

  /**
   * Parses a text into settings by key.
   *
   * @param problems receives the errors, which never quote a value because it may be a secret
   */
  static Map<String, YamlNode> parse(String text, List<LineError> problems) {
    return new SettingsFile(problems).settings(text);
  }

  private Map<String, YamlNode> settings(String text) {
    LoadSettingsBuilder options =
        LoadSettings.builder()
            .setCodePointLimit(MAX_BYTES)
            .setMaxAliasesForCollections(Integer.MAX_VALUE) // The expanded size is limited instead.
            // Non-scalar keys are allowed here so that read() can reject them with a better
            // message.
            .setAllowNonScalarKeys(true);
    if (text.contains("<<")) { // Only this schema supports merge keys, but it loads more classes.
      options.setSchema(new CoreSchema());
    }
    try {
      Node root = composer(options.build(), text).getSingleNode().orElse(null);
      if (root == null) {
        return Map.of();
      }
      YamlNode settings = read(root, 1, 0);
      if (settings.fields() != null) {
        return settings.fields();
      }
      if (!settings.isNull()) {
        problems.add(
            new LineError(
                line(root),
                "the settings must be a mapping; use, for example, conf_dir: conf, with a space after the colon"));
      }
    } catch (ReaderException e) {
      int end = Math.min(e.getPosition(), text.length());
      int line = text.substring(0, end).split("\n", -1).length;
      problems.add(
          new LineError(line, "contains a control character that YAML does not allow; remove it"));
    } catch (MarkedYamlEngineException e) {
      int line = e.getProblemMark().isPresent() ? e.getProblemMark().get().getLine() + 1 : 1;
      problems.add(new LineError(line, "invalid YAML: " + YamlMistakes.cause(text, e)));
    } catch (YamlEngineException | StackOverflowError e) {
      problems.add(new LineError(1, "too many nesting levels; is it the right file?"));
    } catch (InvalidValueException e) {
      problems.addAll(InvalidValueException.problems(e, "", 1));
    }
    return Map.of();
  }

  /**
   * Parses each top-level key separately, to salvage the settings of a text that is not valid YAML
   * as a whole. The limits on aliases apply to all parts together.
   */
  static Map<String, YamlNode> parseSeparately(String text) {
    Map<String, YamlNode> settings = new LinkedHashMap<>();
    SettingsFile file = new SettingsFile(new ArrayList<>());
    // Each part begins with a top-level key.
    for (String part : text.split("(?m)^(?=[^\\s#}\\]-])", -1)) {
      file.settings(part).forEach(settings::putIfAbsent);
      file.firstLine += part.split("\n", -1).length - 1;
    }
    return settings;
  }

  /** Returns a parser that limits merge keys, which it expands before {@link #read} can count. */
  private Composer composer(LoadSettings options, String text) {
    return new Composer(options, new ParserImpl(options, new StreamReader(options, text))) {
      @Override
      protected MappingNode asMappingNode(Node node) {
        MappingNode source = super.asMappingNode(node);
        merged += 1 + source.getValue().size();
        if (merged > MAX_MERGED) {
          throw new InvalidValueException(
              line(node), "merge keys (<<) copy more than a million fields; use fewer");
        }
        return source;
      }
    };
  }

  /**
   * Converts a node recursively.
   *
   * @param line the line of its key, which for an alias differs from the node's own line
   */
  private YamlNode read(Node node, int line, int depth) {
    size += 4 + (node instanceof ScalarNode value ? value.getValue().length() : 0);
    if (size > MAX_EXPANDED) {
      throw new InvalidValueException(line, "the aliases expand to more than 4 MiB; use fewer");
    }
    if (depth > MAX_DEPTH) {
      throw new InvalidValueException(
          line,
          "more than 50 nesting levels, or an alias (*) inside its own anchor (&); remove it");
    }
    if (node.getTag().equals(Tag.ENV_TAG)) {
      throw new InvalidValueException(
          line, "variables (${...}) are not expanded; write the value, or quote a literal one");
    }
    if (!TAGS.contains(node.getTag())) {
      throw new InvalidValueException(
          line, "YAML tags (!) are not supported; quote the value or remove the tag");
    }
    YamlNode result = new YamlNode(line, null, null, null);
    if (node instanceof ScalarNode scalar) {
      String text = scalar.getValue();
      boolean isNothing =
          scalar.isPlain() && (text.isEmpty() || text.equals("~") || text.equalsIgnoreCase("null"));
      result = new YamlNode(line, isNothing ? null : text, null, null);
    } else if (node instanceof SequenceNode sequence) {
      List<YamlNode> items = new ArrayList<>();
      for (Node item : sequence.getValue()) {
        items.add(read(item, line(item), depth + 1));
      }
      result = new YamlNode(line, null, items, null);
    } else if (node instanceof MappingNode mapping) {
      Map<String, YamlNode> fields = new LinkedHashMap<>();
      for (NodeTuple field : mapping.getValue()) {
        int own = line(field.getKeyNode());
        if (!(field.getKeyNode() instanceof ScalarNode name)) {
          throw new InvalidValueException(
              own,
              "a key is a mapping or a list; expand any template ({{...}}) first, and quote a string that begins with { or [");
        }
        String key = name.getValue();
        size += key.length();
        YamlNode first = fields.putIfAbsent(key, read(field.getValueNode(), own, depth + 1));
        if (first != null && duplicates.add(field)) {
          problems.add(new LineError(own, SafeText.escape(key) + ": " + duplicate(first.line())));
        }
      }
      result = new YamlNode(line, null, null, fields);
    }
    return result;
  }

  /** Returns the message for a key that already appears on an earlier line. */
  static String duplicate(int line) {
    return "is set twice; remove one (the other is on line " + line + ")";
  }

  private int line(Node node) {
    return firstLine + (node.getStartMark().isPresent() ? node.getStartMark().get().getLine() : 0);
  }
}
