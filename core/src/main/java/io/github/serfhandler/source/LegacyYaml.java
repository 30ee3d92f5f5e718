package io.github.serfhandler.source;

import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.json.JsonBool;
import io.github.serfhandler.json.JsonNull;
import io.github.serfhandler.json.JsonNumber;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonText;
import io.github.serfhandler.json.JsonValue;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.util.ArrayList;
import java.util.List;
import org.snakeyaml.engine.v2.nodes.ScalarNode;
import org.snakeyaml.engine.v2.nodes.Tag;
import org.snakeyaml.engine.v2.schema.CoreSchema;
import org.snakeyaml.engine.v2.schema.JsonSchema;
import org.snakeyaml.engine.v2.schema.Schema;

/**
 * Reads YAML as earlier versions did, to recognise what they published.
 *
 * <ul>
 *   <li>The first one, of commit 67d2ff01, knew only JSON's own words: {@code True} and {@code ~}
 *       were text, as {@code 0755} was.
 *   <li>The second one, of commit 5235e92d, made a number of everything that the core schema of
 *       YAML 1.2 calls one: {@code 0755} became 755, {@code 0x10} 16.
 * </ul>
 */
public final class LegacyYaml extends YamlReader {
  private LegacyYaml(String text, Schema schema) {
    super(text, schema);
  }

  /** Returns what the earlier versions read, without those that could not. */
  public static List<JsonObject> readings(String text) {
    List<JsonObject> readings = new ArrayList<>();
    for (Schema schema : List.of(new CoreSchema(), new JsonSchema())) {
      try {
        readings.add(new LegacyYaml(text, schema).read());
      } catch (RejectedException e) {
        // That version left it out.
      }
    }
    return readings;
  }

  @Override
  String key(ScalarNode key) {
    return scalar(key) instanceof JsonText text ? text.asText() : scalar(key).compact();
  }

  @Override
  JsonValue scalar(ScalarNode scalar) {
    String text = scalar.getValue();
    Tag type = scalar.getTag();
    if (type.equals(Tag.STR)) {
      return new JsonText(text);
    }
    if (type.equals(Tag.NULL)) {
      return JsonNull.NULL;
    }
    if (type.equals(Tag.BOOL)) {
      return text.equalsIgnoreCase("true") ? JsonBool.TRUE : JsonBool.FALSE;
    }
    if (!type.equals(Tag.INT) && !type.equals(Tag.FLOAT)) {
      throw unknownTag(scalar);
    }
    try {
      if (JsonNumber.isNumber(text)) {
        return JsonNumber.of(text);
      }
      return JsonNumber.of(
          text.startsWith("0x")
              ? new BigInteger(text.substring(2), 16).toString()
              : text.startsWith("0o")
                  ? new BigInteger(text.substring(2), 8).toString()
                  : new BigDecimal(text).toString());
    } catch (IllegalArgumentException e) {
      throw new RejectedException("not a number of JSON");
    }
  }
}
