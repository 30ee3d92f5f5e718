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
 * Parses YAML as older releases did, in order to recognize the values that they published.
 *
 * <ul>
 *   <li>The first release, commit 67d2ff01, knew only JSON's literals: {@code True}, {@code ~} and
 *       {@code 0755} were strings.
 *   <li>The second, commit 5235e92d, converted everything that is a number in the YAML 1.2 core
 *       schema: {@code 0755} became 755, and {@code 0x10} became 16.
 * </ul>
 */
public final class LegacyYaml extends YamlReader {
  private LegacyYaml(String text, Schema schema) {
    super(text, schema);
  }

  /**
   * Returns the value that each older release would have parsed, omitting releases that rejected
   * the text.
   */
  public static List<JsonObject> readings(String text) {
    List<JsonObject> readings = new ArrayList<>();
    for (Schema schema : List.of(new CoreSchema(), new JsonSchema())) {
      try {
        readings.add(new LegacyYaml(text, schema).read());
      } catch (RejectedException e) {
        // That release did not publish the value.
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
      throw new RejectedException("not a valid JSON number");
    }
  }
}
