package io.github.serfhandler.config;

import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonNumber;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonText;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.render.MissingInputException;
import io.github.serfhandler.render.PlainScalars;
import io.github.serfhandler.render.RenderException;
import io.github.serfhandler.render.Renderer;
import io.github.serfhandler.util.Utf8Buffer;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * Writes one key of the published configuration as a file for the programs of this node: JSON,
 * YAML, Java properties, or variables ({@code .env}). Confined to one thread, except {@link
 * #isStale}.
 */
public final class ConfigRenderer implements Renderer {
  /** The format of the file. */
  public enum Format {
    /** JSON, indented by 4 spaces. */
    JSON,
    /** YAML in block style. */
    YAML,
    /** The format of {@code java.util.Properties}. Nested names are joined with dots. */
    PROPERTIES,
    /**
     * Environment variables for a shell, systemd or Docker. Nested names are joined with
     * underscores.
     */
    ENV
  }

  private static final int MAX_BYTES = 16 << 20;
  private static final Pattern PLAIN_VALUE = Pattern.compile("[A-Za-z0-9_./:@%+,=-]*");

  private final PublishedConfig config;
  private final String product;
  private final String key;
  private final Format format;
  private final String file;

  /** Creates a renderer for one key. {@code product} and {@code key} must be legal names. */
  public ConfigRenderer(PublishedConfig config, String product, String key, Format format) {
    this(config, product, key, format, "a file");
  }

  private ConfigRenderer(
      PublishedConfig config, String product, String key, Format format, String file) {
    this.config = config;
    this.product = product;
    this.key = key;
    this.format = format;
    this.file = file;
  }

  @Override
  public Renderer at(Path path) {
    return new ConfigRenderer(config, product, key, format, path.toString());
  }

  @Override
  public String fileName() {
    return key + "." + format.name().toLowerCase(Locale.ROOT);
  }

  @Override
  public boolean isStale() {
    return !config.isCurrent();
  }

  @Override
  public Set<String> configuration() {
    return Set.of(name());
  }

  @Override
  public boolean isSecret() {
    return true;
  }

  /**
   * The file is obsolete if the key was deleted, or if the key is gone because the node has left
   * the product.
   */
  @Override
  public Optional<String> obsolete(Snapshot snapshot) {
    config.begin();
    if (config.read(product, key).isPresent()) {
      return Optional.empty();
    }
    if (config.isDeleted(new Key(product, key))) {
      return Optional.of("the configuration " + name() + " was deleted");
    }
    ProductSubscription subscription = snapshot.subscription();
    Set<String> subscribed = subscription.products();
    return subscription.open() || subscribed.isEmpty() || subscribed.contains(product)
        ? Optional.empty()
        : Optional.of("this node no longer belongs to the product " + product);
  }

  @Override
  public void render(Snapshot snapshot, Utf8Buffer out) {
    config.readWhole(config::begin); // Completes a change set that a crash has interrupted.
    JsonObject content =
        config
            .read(product, key)
            .orElseThrow(() ->
                new MissingInputException(
                    "cannot write %s: this node does not have the configuration %s; publish it, or check the name"
                        .formatted(file, name())));
    switch (format) {
      case JSON -> {
        out.raw(content.indented(MAX_BYTES - 1).toByteArray()).ascii('\n');
      }
      case YAML -> yaml(content, "", out);
      case PROPERTIES -> properties(flat(content), content.order().isEmpty(), out);
      case ENV ->
          flat(content)
              .forEach((name, value) -> out.text(name + "=" + envValue(name, value) + "\n"));
    }
    requireFits(out.length());
  }

  /**
   * Returns the variables that a {@code .env} file for the content would define, without quoting.
   *
   * @throws RenderException if two values would have the same name
   */
  public static Map<String, String> variables(Key key, JsonObject content) {
    return new ConfigRenderer(
            PublishedConfig.none(), key.product(), key.name(), Format.ENV, "variables")
        .flat(content);
  }

  /**
   * Estimates the characters of all flattened names and values without building them. Each name
   * repeats the names of its parents, so 1 MiB of JSON can expand to many gigabytes. Each scalar
   * value counts {@code overhead} in addition.
   */
  public static long flatSize(JsonValue value, long nameLength, int overhead) {
    long size = 0;
    if (value instanceof JsonObject object) {
      for (Map.Entry<String, JsonValue> field : object.members().entrySet()) {
        size += flatSize(field.getValue(), nameLength + 1 + field.getKey().length(), overhead);
      }
    } else if (value instanceof JsonArray array) {
      for (JsonValue element : array) {
        size += flatSize(element, nameLength + 2, overhead);
      }
    } else {
      size = nameLength + overhead + (value instanceof JsonText text ? text.asText().length() : 1);
    }
    return Math.max(size, nameLength);
  }

  private void requireFits(long bytes) {
    if (bytes > MAX_BYTES) {
      throw failure(name() + " is larger than 16 MiB as " + format + "; use JSON");
    }
  }

  private RenderException failure(String reason) {
    return new RenderException("cannot write " + file + ": " + reason);
  }

  private String name() {
    return product + "/" + key;
  }

  /**
   * Appends a value and a line break. The caller has already written the indent of the first line.
   */
  private void yaml(JsonValue value, String indent, Utf8Buffer out) {
    requireFits(out.length());
    String before = "";
    String deeper = indent + "  ";
    if (value instanceof JsonObject object) {
      for (Map.Entry<String, JsonValue> member : object.written().entrySet()) {
        PlainScalars.write(member.getKey(), out.ascii(before));
        yaml(
            member.getValue(),
            deeper,
            out.ascii(isBlock(member.getValue()) ? ":\n" + deeper : ": "));
        before = indent;
      }
    } else if (value instanceof JsonArray array) {
      for (JsonValue element : array) {
        yaml(element, deeper, out.ascii(before).ascii("- "));
        before = indent;
      }
    }
    if (value instanceof JsonText text) {
      PlainScalars.write(text.asText(), out);
    } else if (!isBlock(value)) {
      out.ascii(value instanceof JsonNumber number ? yamlNumber(number) : value.compact());
    }
    if (!isBlock(value)) {
      out.ascii('\n');
    }
  }

  /**
   * Formats a number so that {@code 1e5} becomes {@code 1.0e+5}, because YAML 1.1 reads the shorter
   * forms as strings.
   */
  private static String yamlNumber(JsonNumber number) {
    return number
        .text()
        .replaceFirst("^(-?[0-9]+)(?=[eE])", "$1.0")
        .replaceFirst("([eE])(?=[0-9])", "$1+");
  }

  private static boolean isBlock(JsonValue value) {
    return (value instanceof JsonObject object && object.size() > 0)
        || (value instanceof JsonArray array && array.size() > 0);
  }

  /** Returns all scalar values by their full names. */
  private Map<String, String> flat(JsonObject content) {
    requireFits(flatSize(content, 0, 0));
    Map<String, String> values = new LinkedHashMap<>();
    flatten("", content, values);
    return values;
  }

  private void flatten(String name, JsonValue value, Map<String, String> values) {
    if (value instanceof JsonObject object) {
      for (Map.Entry<String, JsonValue> member : object.written().entrySet()) {
        String separator = name.isEmpty() ? "" : format == Format.ENV ? "_" : ".";
        flatten(name + separator + member.getKey(), member.getValue(), values);
      }
      return;
    }
    if (value instanceof JsonArray array) {
      int index = 0;
      for (JsonValue element : array) {
        flatten(name + (format == Format.ENV ? "_" + index : "[" + index + "]"), element, values);
        index++;
      }
      return;
    }
    String text = value instanceof JsonText string ? string.asText() : value.compact();
    String legal = format == Format.ENV ? variable(name) : name;
    if (values.put(legal, value.isNull() ? "" : text) != null) {
      throw failure(
          "two fields of " + name() + " map to the same name " + legal + "; rename one of them");
    }
  }

  private static String variable(String name) {
    String legal = name.replaceAll("[^A-Za-z0-9_]", "_");
    return legal.isEmpty() || Character.isDigit(legal.charAt(0)) ? "_" + legal : legal;
  }

  private void properties(Map<String, String> values, boolean isSorted, Utf8Buffer out) {
    List<String> lines = new ArrayList<>();
    long bytes = 0;
    for (Map.Entry<String, String> value : values.entrySet()) {
      String line = property(value.getKey(), value.getValue());
      bytes += line.length();
      requireFits(bytes); // An escaped character takes up to six bytes.
      lines.add(line);
    }
    if (isSorted) { // Sorts whole lines, which differs from sorting by name alone.
      Collections.sort(lines);
    }
    lines.forEach(line -> out.ascii(line).ascii('\n'));
  }

  private static String property(String name, String value) {
    Properties properties = new Properties();
    properties.setProperty(name, value);
    ByteArrayOutputStream text = new ByteArrayOutputStream();
    try {
      properties.store(text, null);
    } catch (IOException e) {
      throw new UncheckedIOException(e); // Cannot happen when writing to memory.
    }
    // The first line is a comment with the time.
    return text.toString(StandardCharsets.US_ASCII).lines().skip(1).findFirst().orElseThrow();
  }

  /**
   * Quotes a value for a {@code .env} file. Quotes are omitted where possible, because Docker
   * treats them as part of the value. Otherwise single quotes are used, or double quotes if the
   * value contains an apostrophe, because systemd does not concatenate {@code 'it'\''s'}.
   */
  private String envValue(String name, String value) {
    if (PLAIN_VALUE.matcher(value).matches()) {
      return value;
    }
    if (value.chars().anyMatch(c -> (c < ' ' && c != '\t') || c == 0x7f)) {
      throw failure(
          "the value of %s in %s contains a line break or another control character, which this format cannot represent; use .json, .yaml or .properties"
              .formatted(name, name()));
    }
    return value.contains("'")
        ? '"' + value.replaceAll("[\"\\\\$`]", "\\\\$0") + '"'
        : "'" + value + "'";
  }
}
