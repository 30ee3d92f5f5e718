package io.github.serfhandler.config.metadata;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.catalog.ServiceMetadata;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonText;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.Sha256;
import java.net.InetAddress;
import java.util.Collections;
import java.util.HexFormat;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The metadata of the instances of a service on one node, as far as they differ from what all have
 * in common ({@link SharedMetadata}). Immutable.
 *
 * <p>It is published as configuration of the product. Only its node writes this key, so that nodes
 * never replace each other's tags:
 *
 * <pre>{@code
 * service.node.9f86d081884c7d65
 * {"node": "db1", "service": "db", "instances": {"5432": {"tags": ["primary"]}}}
 * }</pre>
 *
 * @param node the name of the node
 * @param service the name of the service
 * @param instances the metadata by {@link #place}
 */
public record NodeMetadata(
    String node, String service, SortedMap<String, InstanceMetadata> instances) {
  private static final String KEY_PREFIX = SharedMetadata.KEY_PREFIX + "node.";
  private static final int HASH_DIGITS = 16;

  /** As many as a node can have services. */
  private static final int MAX_INSTANCES = 256;

  /** Maximum length of all instances together, as other nodes keep it in memory. */
  private static final int MAX_CHARACTERS = 16 * ServiceMetadata.MAX_CHARACTERS;

  public NodeMetadata {
    instances = Collections.unmodifiableSortedMap(new TreeMap<>(instances));
  }

  /** Returns the place of an instance on its node: its port, or ADDRESS:PORT as in the tag svc. */
  public static String place(@Nullable InetAddress addr, int port) {
    if (addr == null) {
      return Integer.toString(port);
    }
    String text = Addresses.text(addr);
    return (text.indexOf(':') < 0 ? text : "[" + text + "]") + ":" + port;
  }

  /** Returns the key of a service on a node: short, whatever their names are. */
  public static Key key(String product, String node, String service) {
    byte[] hash = Sha256.of((node + "\n" + service).getBytes(UTF_8));
    return new Key(product, KEY_PREFIX + HexFormat.of().formatHex(hash, 0, HASH_DIGITS / 2));
  }

  /**
   * Returns whether the name of a key is that of such metadata. They are no configuration that
   * users have published: what is done for all keys leaves them out.
   */
  public static boolean isKey(String name) {
    return name.length() == KEY_PREFIX.length() + HASH_DIGITS && name.startsWith(KEY_PREFIX);
  }

  /** Returns whether it has more characters than other nodes read. */
  public boolean isTooLong() {
    int characters = 0;
    for (InstanceMetadata instance : instances.values()) {
      characters += instance.labels().characters();
      if (instance.labels().isTooLong()) {
        return true;
      }
    }
    return characters > MAX_CHARACTERS || instances.size() > MAX_INSTANCES;
  }

  /** Returns the content that {@link #of} reads. */
  public JsonObject content() {
    JsonObject.Builder places = JsonObject.builder();
    instances.forEach((place, instance) -> places.put(place, instance.content()));
    return JsonObject.builder()
        .put("node", node)
        .put("service", service)
        .put("instances", places.build())
        .build();
  }

  /**
   * Reads the content of a key. Any member can publish it, so it counts only if the key is that of
   * its node and service.
   */
  public static Optional<NodeMetadata> of(Key key, JsonObject content) {
    if (!(content.member("node").orElse(null) instanceof JsonText node)
        || !(content.member("service").orElse(null) instanceof JsonText service)
        || !(content.member("instances").orElse(null) instanceof JsonObject places)
        || !NameRules.isLegal(service.asText())
        || places.size() > MAX_INSTANCES
        || !key(key.product(), node.asText(), service.asText()).equals(key)) {
      return Optional.empty();
    }
    SortedMap<String, InstanceMetadata> instances = new TreeMap<>();
    for (Map.Entry<String, JsonValue> entry : places.members().entrySet()) {
      if (entry.getValue() instanceof JsonObject instance) {
        instances.put(entry.getKey(), InstanceMetadata.of(instance));
      }
    }
    NodeMetadata found = new NodeMetadata(node.asText(), service.asText(), instances);
    return found.isTooLong() ? Optional.empty() : Optional.of(found);
  }
}
