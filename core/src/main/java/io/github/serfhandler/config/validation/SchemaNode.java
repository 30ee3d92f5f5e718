package io.github.serfhandler.config.validation;

import dev.harrel.jsonschema.JsonNode;
import dev.harrel.jsonschema.JsonNodeFactory;
import dev.harrel.jsonschema.SimpleType;
import dev.harrel.jsonschema.internal.AbstractJsonNode;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonBool;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonNumber;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonText;
import io.github.serfhandler.json.JsonValue;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Adapts a JSON value to the node interface of the schema library. Numbers are exact, up to an
 * exponent of 10,000.
 */
final class SchemaNode extends AbstractJsonNode<JsonValue> {
  static final JsonNodeFactory FACTORY = new Factory();

  private static final int MAX_EXPONENT = 10_000;
  private static final long NODE_BYTES = 100;

  private final SchemaLimits limits;

  private SchemaNode(JsonValue value, String pointer, SchemaLimits limits) {
    super(value, pointer);
    this.limits = limits;
  }

  static SchemaNode of(JsonValue value, String pointer, SchemaLimits limits) {
    limits.use(NODE_BYTES + pointer.length());
    if (value instanceof JsonNumber number && !isInRange(number)) {
      throw new SchemaLimits.LimitException("exponent out of range", pointer);
    }
    return new SchemaNode(value, pointer, limits);
  }

  private static boolean isInRange(JsonNumber number) {
    try {
      BigDecimal exact = number.asBigDecimal();
      return exact.signum() == 0 || Math.abs((long) exact.scale()) <= MAX_EXPONENT;
    } catch (JsonException e) {
      return false;
    }
  }

  @Override
  protected SimpleType computeNodeType(JsonValue value) {
    if (value instanceof JsonNumber number) {
      BigDecimal exact = number.asBigDecimal().stripTrailingZeros();
      rawNode = exact;
      return exact.scale() <= 0 ? SimpleType.INTEGER : SimpleType.NUMBER;
    }
    if (value instanceof JsonText text) {
      rawNode = text.asText();
      return SimpleType.STRING;
    }
    if (value instanceof JsonBool bool) {
      rawNode = bool.asBoolean();
      return SimpleType.BOOLEAN;
    }
    if (value instanceof JsonObject) {
      return SimpleType.OBJECT;
    }
    return value instanceof JsonArray ? SimpleType.ARRAY : SimpleType.NULL;
  }

  @Override
  protected List<JsonNode> createArray() {
    List<JsonNode> elements = new ArrayList<>();
    for (JsonValue element : node.asArray()) {
      elements.add(of(element, jsonPointer + "/" + elements.size(), limits));
    }
    return elements;
  }

  @Override
  protected Map<String, JsonNode> createObject() {
    Map<String, JsonNode> members = new LinkedHashMap<>();
    for (Map.Entry<String, JsonValue> field : node.asObject().members().entrySet()) {
      String pointer = jsonPointer + "/" + JsonNode.encodeJsonPointer(field.getKey());
      members.put(field.getKey(), of(field.getValue(), pointer, limits));
    }
    return members;
  }

  /**
   * Passes existing nodes through. Only the meta-schema of the JSON Schema draft is parsed from
   * text.
   */
  private static final class Factory implements JsonNodeFactory {
    @Override
    public JsonNode wrap(Object node) {
      return (JsonNode) node;
    }

    @Override
    public JsonNode create(String rawJson) {
      return SchemaNode.of(JsonValue.parse(rawJson), "", new SchemaLimits());
    }
  }
}
