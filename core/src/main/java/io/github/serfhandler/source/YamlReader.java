package io.github.serfhandler.source;

import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonNull;
import io.github.serfhandler.json.JsonNumber;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonText;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.util.TextDecoder;
import io.github.serfhandler.util.advice.YamlMistakes;
import io.github.serfhandler.util.advice.YamlNotes;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import org.snakeyaml.engine.v2.api.LoadSettings;
import org.snakeyaml.engine.v2.common.ScalarStyle;
import org.snakeyaml.engine.v2.composer.Composer;
import org.snakeyaml.engine.v2.exceptions.Mark;
import org.snakeyaml.engine.v2.exceptions.MarkedYamlEngineException;
import org.snakeyaml.engine.v2.exceptions.ReaderException;
import org.snakeyaml.engine.v2.nodes.MappingNode;
import org.snakeyaml.engine.v2.nodes.Node;
import org.snakeyaml.engine.v2.nodes.NodeTuple;
import org.snakeyaml.engine.v2.nodes.ScalarNode;
import org.snakeyaml.engine.v2.nodes.SequenceNode;
import org.snakeyaml.engine.v2.nodes.Tag;
import org.snakeyaml.engine.v2.parser.ParserImpl;
import org.snakeyaml.engine.v2.scanner.StreamReader;
import org.snakeyaml.engine.v2.schema.CoreSchema;
import org.snakeyaml.engine.v2.schema.Schema;

/**
 * Converts one YAML document to a JSON object, as {@link ValueFormat#YAML} describes. Each instance
 * is used once.
 *
 * <p>The conversion is lossless: a scalar becomes a number only if it is written in JSON syntax.
 * The zip code {@code 01067}, the mode {@code 0755}, the commit {@code 6e12345} and the phone
 * number {@code +4930} remain strings. Where other programs would interpret a value differently,
 * {@link #notes} names the line.
 *
 * <p>Aliases count with their expanded size, which stops "billion laughs" documents. Unlike the
 * library's messages, the messages of this class never quote the input.
 */
class YamlReader {
  private static final String TOO_DEEP =
      "nested deeper than " + JsonValue.MAX_DEPTH + " lists and mappings";

  private static final Pattern LINE_OF_BLANKS = Pattern.compile("(^|\n)[ \t]+\n$");

  private final String text;
  private final Schema schema;
  private final YamlNotes notes = new YamlNotes();
  private long size;

  /**
   * Creates a reader.
   *
   * @param text at most {@link Update#MAX_FILE_BYTES} long, without a byte order mark
   */
  YamlReader(String text) {
    this(text, new CoreSchema());
  }

  YamlReader(String text, Schema schema) {
    this.text = text;
    this.schema = schema;
  }

  /** Parses the document. */
  JsonObject read() {
    if (text.stripLeading().startsWith("{")) {
      try { // A file that is valid JSON is parsed by JSON's rules, so 1e6 is a number.
        return JsonValue.parse(text).asObject();
      } catch (JsonException e) {
        // Not JSON, so parse it as YAML in flow style.
      }
    }
    LoadSettings settings =
        LoadSettings.builder()
            .setSchema(schema)
            .setCodePointLimit(Update.MAX_FILE_BYTES)
            .setMaxAliasesForCollections(Integer.MAX_VALUE) // The expanded size is limited instead.
            .setAllowNonScalarKeys(true) // They are rejected later, with a better message.
            .build();
    try {
      Optional<Node> root = composer(settings).getSingleNode();
      if (root.isPresent() && value(root.get(), 1) instanceof JsonObject object) {
        return object;
      }
    } catch (RejectedException e) {
      throw e;
    } catch (ReaderException e) {
      throw new RejectedException(
          "not YAML: a control character; write it as an escape in double quotes");
    } catch (MarkedYamlEngineException e) {
      throw new RejectedException(
          "not YAML: " + position(e.getProblemMark()) + "; " + YamlMistakes.cause(text, e));
    } catch (StackOverflowError e) {
      throw new RejectedException("YAML that is " + TOO_DEEP);
    } catch (RuntimeException e) {
      throw new RejectedException("not YAML: too many aliases, or a key that is not a string");
    }
    throw new RejectedException(
        "not a YAML mapping"
            + YamlMistakes.confusingNear(text, 0)
                .map(found -> "; " + found)
                .orElse("; use a mapping such as \"name: value\""));
  }

  /** Returns a parser that limits merge keys, which it expands before {@link #value} can count. */
  private Composer composer(LoadSettings settings) {
    return new Composer(settings, new ParserImpl(settings, new StreamReader(settings, text))) {
      private long merged;

      @Override
      protected MappingNode asMappingNode(Node node) {
        MappingNode source = super.asMappingNode(node);
        merged += 1 + source.getValue().size();
        if (merged > 1_000_000) {
          throw rejected(node, "merge keys (<<) copy more than a million fields; use fewer");
        }
        return source;
      }
    };
  }

  private JsonValue value(Node node, int depth) {
    if (depth > JsonValue.MAX_DEPTH) {
      throw rejected(node, TOO_DEEP);
    }
    size += node instanceof ScalarNode scalar ? scalar.getValue().length() + 2 : 2;
    if (size > Update.MAX_FILE_BYTES) {
      throw rejected(
          node, "more than " + Update.MAX_FILE_BYTES + " bytes with its aliases expanded");
    }
    if (node instanceof ScalarNode scalar) {
      return scalar(scalar);
    }
    if (node instanceof SequenceNode sequence && node.getTag().equals(Tag.SEQ)) {
      List<JsonValue> elements = new ArrayList<>();
      for (Node element : sequence.getValue()) {
        elements.add(value(element, depth + 1));
      }
      return JsonArray.of(elements);
    }
    if (node instanceof MappingNode mapping && node.getTag().equals(Tag.MAP)) {
      Map<String, JsonValue> members = new LinkedHashMap<>();
      for (NodeTuple member : mapping.getValue()) {
        if (!(member.getKeyNode() instanceof ScalarNode key)) {
          throw rejected(
              member.getKeyNode(),
              isTemplate(member.getKeyNode())
                  ? "{{ of an unrendered template; render it, or quote the string"
                  : "a key that is a list or a mapping; use a string");
        }
        size += key.getValue().length() + 2;
        if (members.put(key(key), value(member.getValueNode(), depth + 1)) != null) {
          throw rejected(key, "a duplicate key; remove one");
        }
      }
      return JsonObject.ofWritten(members);
    }
    throw unknownTag(node);
  }

  /** Returns whether a key that is a mapping begins at the second brace of {@code {{ name }}}. */
  private static boolean isTemplate(Node key) {
    Mark start = key.getStartMark().orElseThrow();
    int[] text = start.getBuffer();
    int at = start.getPointer();
    return at > 0 && text[at] == '{' && text[at - 1] == '{';
  }

  /** Returns a mapping key exactly as it is written, because JSON keys are always strings. */
  String key(ScalarNode key) {
    notes.key(key);
    return key.getValue();
  }

  /** Returns the value of a scalar. */
  JsonValue scalar(ScalarNode scalar) {
    String value = scalar.getValue();
    Tag type = scalar.getTag();
    if (type.equals(Tag.NULL)) {
      notes.nullValue(scalar);
      return JsonNull.NULL;
    }
    if (type.equals(Tag.BOOL)) {
      return JsonValue.of(value.equalsIgnoreCase("true"));
    }
    if (type.equals(Tag.INT) || type.equals(Tag.FLOAT)) {
      if (value.length() > JsonNumber.MAX_LENGTH) {
        throw rejected(
            scalar,
            "a number of more than " + JsonNumber.MAX_LENGTH + " characters; put it in quotes");
      }
      if (JsonNumber.isNumber(value) && !TextDecoder.isHash(value)) {
        notes.number(scalar);
        return JsonNumber.of(value);
      }
    } else if (!type.equals(Tag.STR)) {
      throw unknownTag(scalar);
    }
    notes.text(scalar);
    return new JsonText(
        isBlockWithoutLineEnd(scalar) ? value.substring(0, value.length() - 1) : value);
  }

  /**
   * Returns whether the library has appended a newline to a block scalar ({@code |}) at the end of
   * a file that has no final newline. By the rule {@code b-chomped-last} of YAML 1.2, and in
   * Python, Go and Ruby, the value has none.
   */
  private boolean isBlockWithoutLineEnd(ScalarNode scalar) {
    return (scalar.getScalarStyle() == ScalarStyle.LITERAL
            || scalar.getScalarStyle() == ScalarStyle.FOLDED)
        && scalar.getValue().endsWith("\n")
        && !text.endsWith("\n")
        && !text.endsWith("\r")
        && scalar.getEndMark().orElseThrow().getIndex() >= text.codePointCount(0, text.length())
        // A final line of spaces belongs to the block only if it is indented further.
        && (!text.substring(text.lastIndexOf('\n') + 1).isBlank()
            || LINE_OF_BLANKS.matcher(scalar.getValue()).find());
  }

  /**
   * Returns a note on values that other programs would interpret differently; see {@link
   * YamlNotes}.
   */
  Optional<String> notes() {
    return notes.text();
  }

  static RejectedException unknownTag(Node node) {
    return rejected(
        node,
        node.getTag().getValue().equals("!vault")
            ? "a value that Ansible Vault has encrypted; decrypt it first"
            : "a tag (!) that is not supported; remove it, or quote the value");
  }

  private static RejectedException rejected(Node node, String what) {
    return new RejectedException("YAML at " + position(node.getStartMark()) + ": " + what);
  }

  private static String position(Optional<Mark> mark) {
    return mark.isEmpty()
        ? "an unknown line"
        : "line " + (mark.get().getLine() + 1) + ", column " + (mark.get().getColumn() + 1);
  }
}
