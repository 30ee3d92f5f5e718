package io.github.serfhandler.source;

import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.UnprocessedContent;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonText;
import io.github.serfhandler.util.TextDecoder;
import io.github.serfhandler.util.advice.SuspectText;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.function.Consumer;

/**
 * How the values of a source are parsed into configuration, which is a JSON object. Each value is
 * in UTF-8 and at most {@link Update#MAX_FILE_BYTES} long. Thread-safe.
 */
public enum ValueFormat {
  /** A JSON object, which may have comments and a trailing comma. */
  JSON,
  /**
   * One YAML document that is a mapping. Null and Boolean literals follow the YAML 1.2 core schema,
   * numbers follow JSON syntax, and all other scalars are strings. Keys are strings. Aliases and
   * merge keys ({@code <<}) are expanded. Tags other than {@code !!str} and duplicate keys are
   * rejected.
   */
  YAML,
  /** Any text, which is stored unchanged in the field {@code value} of an object. */
  TEXT;

  /**
   * The formats by file extension, including the capitalized forms that Windows and some editors
   * produce.
   */
  public static final Map<String, ValueFormat> ENDINGS =
      Map.of(
          ".json", JSON,
          ".JSON", JSON,
          ".Json", JSON,
          ".yml", YAML,
          ".YML", YAML,
          ".Yml", YAML,
          ".yaml", YAML,
          ".YAML", YAML,
          ".Yaml", YAML);

  /** The JSON field that holds a text value. */
  private static final String TEXT_MEMBER = "value";

  /** Parses a value. */
  public JsonObject parse(byte[] bytes) {
    return parse(bytes, note -> {});
  }

  /**
   * Parses a value and reports ambiguities.
   *
   * @param notes receives one line, without any part of the value, if other programs would
   *     interpret the value differently
   */
  public JsonObject parse(byte[] bytes, Consumer<String> notes) {
    if (this == JSON) {
      return Update.readObject(bytes);
    }
    if (bytes.length > Update.MAX_FILE_BYTES) {
      throw new RejectedException(Update.tooLong(bytes.length));
    }
    String text;
    try {
      text = TextDecoder.decode(bytes);
    } catch (TextDecoder.EncodingException e) {
      throw new RejectedException("line " + e.line() + ": " + e.reason());
    }
    if (this == TEXT) {
      SuspectText.encrypted(text)
          .ifPresent(found -> notes.accept("the nodes receive " + found + " unchanged"));
      UnprocessedContent.reject(new JsonText(text));
      String asItIs = new String(TextDecoder.withoutUtf16(bytes), StandardCharsets.UTF_8);
      return JsonObject.builder().put(TEXT_MEMBER, asItIs).build();
    }
    if (text.isBlank()) {
      throw new RejectedException("is empty; add a field such as \"name: value\"");
    }
    // A separate class, so that the YAML library is loaded only when it is needed.
    YamlReader reader = new YamlReader(text);
    JsonObject value = UnprocessedContent.reject(reader.read());
    reader.notes().ifPresent(notes);
    return value;
  }
}
