package io.github.serfhandler.template;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.PublishedConfig;
import io.github.serfhandler.config.kv.PlainPair;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonBool;
import io.github.serfhandler.json.JsonNumber;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonText;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.render.RenderException;
import io.github.serfhandler.template.Model.ModelFields;
import io.github.serfhandler.util.Utf8Buffer;
import io.pebbletemplates.pebble.attributes.AttributeResolver;
import io.pebbletemplates.pebble.attributes.ResolvedAttribute;
import io.pebbletemplates.pebble.error.AttributeNotFoundException;
import io.pebbletemplates.pebble.error.PebbleException;
import io.pebbletemplates.pebble.extension.AbstractExtension;
import io.pebbletemplates.pebble.extension.AbstractNodeVisitor;
import io.pebbletemplates.pebble.extension.Filter;
import io.pebbletemplates.pebble.extension.Function;
import io.pebbletemplates.pebble.extension.NodeVisitor;
import io.pebbletemplates.pebble.extension.NodeVisitorFactory;
import io.pebbletemplates.pebble.extension.core.JoinFilter;
import io.pebbletemplates.pebble.extension.core.RangeFunction;
import io.pebbletemplates.pebble.extension.escaper.SafeString;
import io.pebbletemplates.pebble.node.AbstractRenderableNode;
import io.pebbletemplates.pebble.node.ForNode;
import io.pebbletemplates.pebble.node.SetNode;
import io.pebbletemplates.pebble.template.EvaluationContext;
import io.pebbletemplates.pebble.template.EvaluationContextImpl;
import io.pebbletemplates.pebble.template.PebbleTemplate;
import io.pebbletemplates.pebble.template.PebbleTemplateImpl;
import io.pebbletemplates.pebble.tokenParser.TokenParser;
import java.io.Writer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The functions and filters that serf-handler adds to Pebble. Confined to one thread. */
final class Functions extends AbstractExtension {
  private static final String INPUT = "input";
  private static final Pattern WORD = Pattern.compile("[^\\s\"'\\[\\](),;=/]{3,}");

  private final PublishedConfig config;
  private final KvReader pairs;
  private final Model model;
  private final Map<String, Object> configRead = new HashMap<>();

  private final Set<String> requested = new HashSet<>();
  private final Set<String> assigned = new HashSet<>();
  private final Utf8Buffer out = new Utf8Buffer();
  private final RenderTime time;

  /** Creates the functions for one rendering. Each function checks the rendering's time limit. */
  Functions(KvReader pairs, Model model, RenderTime time) {
    this.config = pairs.config;
    this.pairs = pairs;
    this.model = model;
    this.time = time;
  }

  /** Inserts a check of the limits into each loop iteration, even if the loop body is empty. */
  @Override
  public List<NodeVisitorFactory> getNodeVisitors() {
    return List.of(template ->
        new AbstractNodeVisitor((PebbleTemplateImpl) template) {
          @Override
          public void visit(ForNode loop) {
            loop.getBody().getChildren().add(0, new LimitCheck());
            super.visit(loop);
          }

          @Override
          public void visit(SetNode set) {
            assigned.add(set.getName());
          }
        });
  }

  private final class LimitCheck extends AbstractRenderableNode {
    @Override
    public void render(PebbleTemplateImpl self, Writer out, EvaluationContextImpl context) {
      time.checkPeriodically();
      for (String name : assigned) {
        Object value = context.getVariable(name);
        requireSize(value instanceof String text ? text.length() : 0);
        requireSize(value instanceof List<?> list ? 16L * list.size() : 0);
      }
    }

    @Override
    public void accept(NodeVisitor visitor) {
      visitor.visit(this);
    }
  }

  @Override
  public List<TokenParser> getTokenParsers() {
    return List.of(new FromTag());
  }

  /**
   * Resolves map entries directly. Pebble's own resolver looks for methods first, which is slower.
   */
  @Override
  public List<AttributeResolver> getAttributeResolver() {
    return List.of((value, name, arguments, nodes, context, file, line) -> {
      time.checkPeriodically();
      Object found = value instanceof Map<?, ?> map && arguments == null ? map.get(name) : null;
      return found == null ? null : new ResolvedAttribute(found);
    });
  }

  @Override
  public Map<String, Function> getFunctions() {
    // A function hides a template's macro of the same name, so avoid common words for new ones.
    Map<String, Function> all = new HashMap<>();
    all.put("products", new LambdaFunction(given -> model.products()));
    all.put("services", new LambdaFunction(this::services, "product", "down"));
    all.put("instances", new LambdaFunction(this::instances, "product", "service", "down", "tag"));
    all.put("nodes", new LambdaFunction(given -> model.nodes()));
    all.put("node", new LambdaFunction(given -> model.node(text(given, "name")), "name"));
    all.put("tags", new LambdaFunction(given -> model.tags(text(given, "node")), "node"));
    all.put("nearest", new LambdaFunction(this::nearest, "instances"));
    all.put("config", new LambdaFunction(this::config, "product", "key"));
    all.put("keys", new LambdaFunction(given -> config.keys(text(given, "product")), "product"));
    all.put("kv_get", new LambdaFunction(this::kvGet, "name"));
    all.put("kv_list", new LambdaFunction(this::kvList, "prefix", "recurse"));
    all.put("range", new LimitedRange());
    return all;
  }

  @Override
  public Map<String, Filter> getFilters() {
    return Map.of(
        "json", new LambdaFunction(this::json),
        "shell", new LambdaFunction(this::shell),
        "merge", new Merge(),
        "join", new LimitedJoin(),
        "replace", new LambdaFunction(Functions::replace, "replace_pairs"),
        "split", new LambdaFunction(this::split, "delimiter"));
  }

  /**
   * The function {@code range} with a size limit. Pebble's version builds a list of all numbers,
   * which could exhaust the heap.
   */
  private static final class LimitedRange extends RangeFunction {
    private static final int MAX = 1_000_000;

    @Override
    public @Nullable Object execute(
        Map<String, Object> given, PebbleTemplate self, EvaluationContext context, int line) {
      if (given.get("start") instanceof Number start && given.get("end") instanceof Number end) {
        double step =
            given.get("increment") instanceof Number increment ? increment.doubleValue() : 1;
        if (Math.abs((end.doubleValue() - start.doubleValue()) / step) > MAX) {
          throw new PebbleException(
              null, "range has more than a million numbers", line, self.getName());
        }
      }
      return super.execute(given, self, context, line);
    }
  }

  /**
   * Returns a string argument. If the argument is a node or an instance, the name of the node is
   * returned.
   */
  private String text(Map<String, Object> given, String name) {
    Object value = given.get(name);
    if (value instanceof ModelFields fields && !fields.node().isEmpty()) {
      return fields.node();
    } else if (value instanceof String || value instanceof SafeString) {
      return model.original(value.toString());
    }
    throw new IllegalArgumentException(
        "the argument \"" + name + (value == null ? "\" is missing" : "\" must be a string"));
  }

  /**
   * Returns the product and a second name, given either as two arguments or as one like {@code
   * "shop/web"}.
   */
  private List<String> names(Map<String, Object> given, String second) {
    String product = text(given, "product");
    int slash = product.indexOf('/');
    return slash > 0 && !given.containsKey(second)
        ? List.of(product.substring(0, slash), product.substring(slash + 1))
        : List.of(product, text(given, second));
  }

  private Object services(Map<String, Object> given) {
    boolean withDown = Boolean.TRUE.equals(given.get("down"));
    if (!given.containsKey("product")) {
      return model.services(withDown);
    }
    String product = text(given, "product");
    requested.add(product);
    return model.services(product, withDown);
  }

  private Object instances(Map<String, Object> given) {
    List<String> names = names(given, "service");
    requested.add(String.join("/", names));
    String tag = given.containsKey("tag") ? text(given, "tag") : "";
    return model.instances(names.get(0), names.get(1), Boolean.TRUE.equals(given.get("down")), tag);
  }

  /** Returns the products and services that the template asked for. */
  Set<String> requested() {
    return requested;
  }

  private Object nearest(Map<String, Object> given) {
    List<ModelFields> all = new ArrayList<>();
    ((Iterable<?>) given.getOrDefault("instances", List.of()))
        .forEach(one -> all.add((ModelFields) one));
    all.sort(
        Comparator.comparingDouble(one ->
            Objects.requireNonNullElse(model.distance(one.node()), Double.POSITIVE_INFINITY)));
    return all;
  }

  private Object config(Map<String, Object> given) {
    List<String> names = names(given, "key");
    String name = String.join("/", names);
    return configRead.computeIfAbsent(
        name,
        unread ->
            plain(config.read(names.get(0), names.get(1)).orElseThrow(() -> missingConfig(name))));
  }

  /** Omits the stored keys of pairs, which are hashes, and their names, which are private. */
  private NoSuchElementException missingConfig(String name) {
    List<String> known = new ArrayList<>(config.names());
    boolean hasPairs = known.removeIf(key -> PlainPair.isKey(Key.parse(key)));
    String hint = hasPairs ? " (read KV keys with kv_get)" : "";
    String others =
        known.isEmpty() ? "or any other configuration" : "only: " + String.join(", ", known);
    return new NoSuchElementException("configuration \"%s\"%s, %s".formatted(name, hint, others));
  }

  private Object kvGet(Map<String, Object> given) {
    String name = text(given, "name").replaceFirst("^/", "");
    return configRead.computeIfAbsent(
        "KV key \"" + name + "\"",
        label -> pairs.get(name).orElseThrow(() -> new NoSuchElementException(label)));
  }

  private Object kvList(Map<String, Object> given) {
    String prefix = text(given, "prefix").replaceFirst("^/", "");
    boolean recurse = Boolean.TRUE.equals(given.get("recurse"));
    return configRead.computeIfAbsent(recurse + " " + prefix, any -> pairs.list(prefix, recurse));
  }

  /**
   * Masks the words of an error message that come from published configuration rather than from the
   * template. Configuration may be secret, and Pebble and Java quote the values that they cannot
   * process.
   */
  String withoutValues(String error, CharSequence template) {
    String values = configRead.values().toString().toLowerCase(Locale.ROOT);
    String known = template.toString();
    return WORD.matcher(error)
        .replaceAll(word ->
            values.contains(word.group().toLowerCase(Locale.ROOT)) && !known.contains(word.group())
                ? "***"
                : Matcher.quoteReplacement(word.group()));
  }

  /**
   * Thrown for a missing configuration key. Its superclass lets Pebble's {@code default} and {@code
   * is defined} handle it.
   */
  static final class MissingConfigException extends AttributeNotFoundException {
    MissingConfigException(String what, int line, String file) {
      super(null, "this node has no " + what, what, line, file);
    }
  }

  /**
   * Converts a JSON value for use in templates: to a map, list, string, number, boolean or null.
   */
  private static @Nullable Object plain(JsonValue json) {
    if (json instanceof JsonObject object) {
      Map<String, @Nullable Object> map = new LinkedHashMap<>();
      object.written().forEach((name, value) -> map.put(name, plain(value)));
      return map;
    } else if (json instanceof JsonArray array) {
      List<@Nullable Object> list = new ArrayList<>(array.size());
      array.forEach(element -> list.add(plain(element)));
      return list;
    } else if (json instanceof JsonNumber number) {
      if (!number.isInteger() && Math.abs((long) number.asBigDecimal().scale()) > 10_000) {
        return number.text(); // Pebble would print all digits of 1e999999999.
      }
      return number.isInteger() && number.text().length() < 19
          ? (Object) number.asLong()
          : number.asBigDecimal();
    } else if (json instanceof JsonBool bool) {
      return bool.asBoolean();
    }
    return json instanceof JsonText text ? text.asText() : null;
  }

  /**
   * Splits at a literal delimiter. Pebble's own filter uses a regular expression, which hostile
   * input could make very slow.
   */
  private Object split(Map<String, Object> given) {
    String input = (String) Objects.requireNonNull(given.get(INPUT));
    return List.of(input.split(Pattern.quote(text(given, "delimiter")), -1));
  }

  /**
   * Quotes a value as one shell word. NUL characters are replaced, because a shell word cannot
   * contain them.
   */
  private Object shell(Map<String, Object> given) {
    Object input = given.get(INPUT);
    if (input == null
        || input instanceof Iterable
        || (input instanceof Map && !(input instanceof ModelFields))) {
      throw new IllegalArgumentException("the filter shell takes a string or a number");
    }
    String text = model.original(input.toString());
    return "'" + text.replace("'", "'\\''").replace('\0', '\ufffd') + "'";
  }

  private static final class LimitedJoin extends JoinFilter {
    @Override
    public @Nullable Object apply(
        Object in, Map<String, Object> given, PebbleTemplate self, EvaluationContext at, int line) {
      if (in instanceof Collection<?> list && given.get("separator") instanceof String separator) {
        requireSize((list.size() - 1L) * separator.length());
      }
      return super.apply(in, given, self, at, line);
    }
  }

  /** Pebble's filter {@code replace} with a size limit. */
  private static @Nullable Object replace(Map<String, Object> given) {
    String text = String.valueOf(given.get(INPUT));
    for (var pair : ((Map<?, ?>) Objects.requireNonNull(given.get("replace_pairs"))).entrySet()) {
      String from = pair.getKey().toString();
      String to = pair.getValue().toString();
      long matches = text.replace(from, from + " ").length() - (long) text.length();
      requireSize(text.length() + matches * (to.length() - from.length()));
      text = text.replace(from, to);
    }
    return given.get(INPUT) == null ? null : text;
  }

  private static void requireSize(long characters) {
    if (characters > ParsedTemplate.MAX_CHARS) {
      throw new RenderException("a computed string or list exceeds 16 MiB; use smaller values");
    }
  }

  private Object json(Map<String, Object> given) {
    out.clear();
    json(given.get(INPUT));
    return StandardCharsets.UTF_8.decode(out.bytes()).toString();
  }

  private void json(@Nullable Object value) {
    requireSize(out.length());
    String before = "";
    if (value instanceof Map<?, ?> map) {
      out.ascii('{');
      for (Map.Entry<?, ?> entry : map.entrySet()) {
        out.ascii(before).quoted(model.original(String.valueOf(entry.getKey()))).ascii(':');
        json(entry.getValue());
        before = ",";
      }
      out.ascii('}');
    } else if (value instanceof Iterable<?> list) {
      out.ascii('[');
      for (Object element : list) {
        out.ascii(before);
        json(element);
        before = ",";
      }
      out.ascii(']');
    } else if (value == null || value instanceof Boolean || value instanceof Number) {
      out.ascii(String.valueOf(value));
    } else {
      out.quoted(model.original(value.toString()));
    }
  }

  /**
   * Adapts a lambda as a Pebble function or filter. A filter receives its input as one of the
   * arguments.
   */
  private final class LambdaFunction implements Function, Filter {
    private final java.util.function.Function<Map<String, Object>, @Nullable Object> body;
    private final List<String> parameters;

    LambdaFunction(
        java.util.function.Function<Map<String, Object>, @Nullable Object> body,
        String... parameters) {
      this.body = body;
      this.parameters = List.of(parameters);
    }

    @Override
    public List<String> getArgumentNames() {
      return parameters;
    }

    /** Adds file and line to an error. */
    @Override
    public @Nullable Object execute(
        Map<String, Object> given, PebbleTemplate self, EvaluationContext context, int line) {
      time.check();
      try {
        return body.apply(given);
      } catch (NoSuchElementException e) {
        throw new MissingConfigException(String.valueOf(e.getMessage()), line, self.getName());
      } catch (IllegalArgumentException | ClassCastException | NullPointerException e) {
        throw new PebbleException(e, String.valueOf(e.getMessage()), line, self.getName());
      }
    }

    @Override
    public @Nullable Object apply(
        @Nullable Object input,
        Map<String, Object> given,
        PebbleTemplate self,
        EvaluationContext context,
        int line) {
      given.put(INPUT, input); // The map is created for each call, so it can be modified.
      return execute(given, self, context, line);
    }
  }
}
