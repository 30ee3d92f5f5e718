package io.github.serfhandler.source;

import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.UnprocessedContent;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonText;
import io.github.serfhandler.util.WrittenText;
import io.github.serfhandler.util.advice.SuspectText;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.function.Consumer;

/**
 * How the values of a store are read as configuration, which is a JSON object. Each is in UTF-8 and
 * at most {@link Update#MAX_FILE_BYTES} long. Thread-safe.
 */
public enum ValueFormat {
  /** A JSON object, which may have comments and a comma after its last member. */
  JSON,
  /**
   * One YAML document that is a mapping. Words for null, true and false are those of the core
   * schema of YAML 1.2; numbers are written as in JSON, and all else is text. Keys are text.
   * Aliases and merge keys ({@code <<}) are expanded. Tags other than {@code !!str} and duplicate
   * keys are rejected.
   */
  YAML,
  /** Any text, which becomes the member {@code value} of an object, as it is. */
  TEXT;

  /** The formats of files by their endings, also as Windows and some editors write them. */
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

  /** The member that holds a text. */
  private static final String TEXT_MEMBER = "value";

  /** Reads a value. */
  public JsonObject parse(byte[] bytes) {
    return parse(bytes, note -> {});
  }

  /**
   * Reads a value.
   *
   * @param notes gets one line if other programs read something else in it, without any part of it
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
      text = WrittenText.decode(bytes);
    } catch (WrittenText.EncodingException e) {
      throw new RejectedException("line " + e.line() + ": " + e.reason());
    }
    if (this == TEXT) {
      SuspectText.encrypted(text)
          .ifPresent(found -> notes.accept("the nodes get " + found + " as it is"));
      UnprocessedContent.reject(new JsonText(text));
      String asItIs = new String(WrittenText.withoutUtf16(bytes), StandardCharsets.UTF_8);
      return JsonObject.builder().put(TEXT_MEMBER, asItIs).build();
    }
    if (text.isBlank()) {
      throw new RejectedException("is empty; write for example \"name: value\"");
    }
    // A class of its own, so that no library is loaded where there is no YAML.
    YamlReader reader = new YamlReader(text);
    JsonObject value = UnprocessedContent.reject(reader.read());
    reader.notes().ifPresent(notes);
    return value;
  }
}
