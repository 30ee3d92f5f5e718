package io.github.serfhandler.template;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Listing;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceMetadata;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.SharedInstance;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.Verdict;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.util.Addresses;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.util.AbstractMap;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalDouble;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The data model that a template sees for a cluster snapshot. Confined to one thread.
 *
 * <p>Node names and tags come from the network. {@link #safe} replaces characters that could inject
 * a line into a file, and {@link #original} recovers the unmodified text for filters that quote it.
 */
final class Model {
  private static final List<String> SERVICE_FIELDS = List.of("product", "name", "instances");

  /** The fields that loops and {@code json} list. Adding one would change existing files. */
  private static final List<String> INSTANCE_FIELDS =
      List.of(
          "node",
          "addr",
          "port",
          "hostport",
          "weight",
          "check",
          "tags",
          "labels",
          "meta",
          "distance",
          "held",
          "down",
          "warning");

  private static final List<String> NODE_FIELDS =
      List.of("name", "addr", "status", "roles", "products", "tags", "distance");

  private final Snapshot snapshot;
  private final IdentityHashMap<String, String> originals = new IdentityHashMap<>();
  private final Map<String, Map<String, String>> tags = new HashMap<>();

  /** Null until a template asks for instances that are out of rotation. */
  private @Nullable View withDown;

  Model(Snapshot snapshot) {
    this.snapshot = snapshot;
  }

  /**
   * Sanitizes text from a cluster member by replacing each control character, line break and
   * invisible character with {@code _}.
   */
  String safe(String text) {
    String safe = SafeText.replace(text, '_');
    if (!safe.equals(text)) {
      // The map uses identity, because another member may have exactly the sanitized name.
      originals.put(safe, text);
    }
    return safe;
  }

  /**
   * Returns the unsanitized form of a result of {@link #safe}. Other strings are returned
   * unchanged.
   */
  String original(String text) {
    return originals.getOrDefault(text, text);
  }

  List<String> products() {
    return List.copyOf(snapshot.view().products().keySet());
  }

  List<String> services(String product, boolean withDown) {
    return List.copyOf((withDown ? withDown() : snapshot.view()).services(product).keySet());
  }

  List<ModelFields> services(boolean withDown) {
    List<ModelFields> all = new ArrayList<>();
    for (String product : (withDown ? withDown() : snapshot.view()).products().keySet()) {
      for (String service : services(product, withDown)) {
        List<ModelFields> instances = instances(product, service, false, "");
        Map<String, Object> fields =
            Map.of("product", product, "name", service, "instances", instances);
        all.add(new ModelFields("", product + "/" + service, SERVICE_FIELDS, fields::get));
      }
    }
    return all;
  }

  /**
   * Returns the instances of a service.
   *
   * @param withDown whether to include instances that are out of rotation
   * @param tag the service tag that the instances must have; empty for all instances
   */
  List<ModelFields> instances(String product, String service, boolean withDown, String tag) {
    List<ModelFields> all = new ArrayList<>();
    View view = withDown ? withDown() : snapshot.view();
    for (Instance instance : view.instances(product, service)) {
      ServiceRegistration registration = instance.source();
      if (!tag.isEmpty() && !hasTag(SharedInstance.tags(registration), tag)) {
        continue;
      }
      ServiceMetadata labels = registration.metadata().labels();
      String addr = Addresses.text(instance.addr());
      String host = instance.addr() instanceof Inet4Address ? addr : "[" + addr + "]";
      String text = instance.port() == 0 ? addr : host + ":" + instance.port();
      all.add(
          new ModelFields(
              instance.node(),
              text,
              INSTANCE_FIELDS,
              field ->
                  switch (field) {
                    case "node" -> safe(instance.node());
                    case "addr" -> addr;
                    case "port" -> instance.port() == 0 ? null : instance.port();
                    case "hostport" -> text;
                    case "weight" -> registration.weight();
                    case "check" -> safe(registration.check());
                    case "tags" -> tags(instance.node());
                    case "labels" -> labels.tags().stream().map(this::safe).toList();
                    case "meta" -> safe(labels.meta());
                    case "distance" -> distance(instance.node());
                    case "held" -> snapshot.verdict(instance).status() == Verdict.Status.HELD;
                    case "down" ->
                        registration.down() || !snapshot.verdict(instance).isInRotation();
                    case "warning" -> registration.metadata().isWarning();
                    case "id" -> safe(id(instance, tag));
                    default -> null;
                  }));
    }
    return all;
  }

  private static boolean hasTag(List<String> tags, String tag) {
    return tags.stream().anyMatch(tag::equalsIgnoreCase);
  }

  /** Returns the ID as in the HTTP API. Of several, it prefers one in rotation with the tag. */
  private String id(Instance instance, String tag) {
    ServiceRegistration source = instance.source();
    InetAddress node = snapshot.node(instance.node()).map(Node::addr).orElse(null);
    return source.metadata().listing().entries().stream()
        .min(
            Comparator.comparing((Listing.Entry one) -> SharedInstance.isExcluded(source, one))
                .thenComparing(one -> !hasTag(one.labels().tags(), tag)))
        .map(Listing.Entry::id)
        .orElse(
            SharedInstance.generatedId(
                instance.node(), node, source.service(), instance.port(), instance.addr()));
  }

  private View withDown() {
    if (withDown == null) {
      withDown = snapshot.view().withDown();
    }
    return withDown;
  }

  List<ModelFields> nodes() {
    return snapshot.nodes().stream().map(this::fields).toList();
  }

  /** Returns the node of that name; null if there is none. */
  @Nullable ModelFields node(String name) {
    return snapshot.node(name).map(this::fields).orElse(null);
  }

  private ModelFields fields(Node node) {
    String name = safe(node.name());
    return new ModelFields(
        node.name(),
        name,
        NODE_FIELDS,
        field ->
            switch (field) {
              case "name" -> name;
              case "addr" -> node.addr() == null ? null : Addresses.text(node.addr());
              case "status" -> node.status().word();
              case "roles" -> node.roles().stream().map(this::safe).toList();
              case "products" -> node.products().stream().map(this::safe).toList();
              case "tags" -> tags(node.name());
              case "distance" -> distance(node.name());
              default -> null;
            });
  }

  /** Returns the tags of a node in the order of their names; empty if the node is unknown. */
  Map<String, String> tags(String node) {
    return tags.computeIfAbsent(
        node, name -> safe(new TreeMap<>(snapshot.node(name).map(Node::tags).orElse(Map.of()))));
  }

  private Map<String, String> safe(SortedMap<String, String> texts) {
    Map<String, String> safe = new LinkedHashMap<>();
    texts.forEach((name, value) -> safe.put(safe(name), safe(value)));
    return Collections.unmodifiableMap(safe);
  }

  /** Returns the round-trip time to a node in milliseconds; null if it is unknown. */
  @Nullable Double distance(String node) {
    OptionalDouble distance = snapshot.distance(node);
    if (node.equals(snapshot.self())) {
      return 0.0;
    }
    return distance.isPresent() ? (Double) distance.getAsDouble() : null;
  }

  /**
   * A node, service or instance as a map of fields, with the text that a template prints for it.
   * Fields are computed lazily, because there may be ten thousand instances.
   */
  static final class ModelFields extends AbstractMap<String, @Nullable Object> {
    private final String node;
    private final String text;
    private final List<String> names;
    private final Function<String, @Nullable Object> values;

    ModelFields(
        String node, String text, List<String> names, Function<String, @Nullable Object> values) {
      this.node = node;
      this.text = text;
      this.names = names;
      this.values = values;
    }

    @Override
    public @Nullable Object get(@Nullable Object name) {
      return name instanceof String field ? values.apply(field) : null;
    }

    @Override
    public Set<Map.Entry<String, @Nullable Object>> entrySet() {
      Map<String, @Nullable Object> all = new LinkedHashMap<>();
      names.forEach(name -> all.put(name, values.apply(name)));
      return all.entrySet();
    }

    /** Returns the unsanitized name of the node; empty for a service. */
    String node() {
      return node;
    }

    @Override
    public String toString() {
      return text;
    }
  }
}
