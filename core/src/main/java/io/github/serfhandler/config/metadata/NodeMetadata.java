package io.github.serfhandler.config.metadata;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonText;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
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
 * The metadata of a service's instances on one node, where it differs from what all instances have
 * in common ({@link SharedMetadata}). Immutable.
 *
 * <p>It is published as a configuration key of the product. Only the node itself writes this key,
 * so that nodes never overwrite each other's tags:
 *
 * <pre>{@code
 * service.node.9f86d081884c7d65
 * {"node": "db1", "service": "db", "instances": {"5432": {"tags": ["primary"]}}}
 * }</pre>
 *
 * @param node the name of the node
 * @param service the name of the service
 * @param instances the metadata by {@link #instanceId}
 */
public record NodeMetadata(
    String node, String service, SortedMap<String, InstanceMetadata> instances) {
  private static final String KEY_PREFIX = SharedMetadata.KEY_PREFIX + "node.";
  private static final int HASH_DIGITS = 16;

  /** Maximum number of instances, equal to the maximum number of services on a node. */
  private static final int MAX_INSTANCES = 256;

  /** Maximum total length of the metadata of all instances, since other nodes keep it in memory. */
  private static final int MAX_CHARACTERS = 128 * 1024;

  public NodeMetadata {
    instances = Collections.unmodifiableSortedMap(new TreeMap<>(instances));
  }

  /**
   * Returns the identifier of an instance on its node: its port, or {@code ADDRESS:PORT} as in the
   * {@code svc} tag.
   */
  public static String instanceId(@Nullable InetAddress addr, int port) {
    if (addr == null) {
      return Integer.toString(port);
    }
    String text = Addresses.text(addr);
    return (text.indexOf(':') < 0 ? text : "[" + text + "]") + ":" + port;
  }

  /**
   * Returns the key for a service on a node. It is hashed, so that it is short for names of any
   * length.
   */
  public static Key key(String product, String node, String service) {
    byte[] hash = Sha256.of((node + "\n" + service).getBytes(UTF_8));
    return new Key(product, KEY_PREFIX + HexFormat.of().formatHex(hash, 0, HASH_DIGITS / 2));
  }

  /**
   * Returns whether a key name denotes node metadata. Such keys are not user configuration, so
   * operations on all keys skip them.
   */
  public static boolean isKey(String name) {
    return name.length() == KEY_PREFIX.length() + HASH_DIGITS && name.startsWith(KEY_PREFIX);
  }

  /** Returns whether the metadata exceeds the limits, so that other nodes would ignore it. */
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

  /** Returns the JSON form that {@link #of} reads. */
  public JsonObject content() {
    return JsonObject.builder()
        .put("node", node)
        .put("service", service)
        .put("instances", Json.toObject(instances, InstanceMetadata::content))
        .build();
  }

  /**
   * Parses the content of a key. Any member can publish it, so it is only accepted if the key
   * matches the node and service in the content.
   */
  public static Optional<NodeMetadata> of(Key key, JsonObject content) {
    if (!(content.member("node").orElse(null) instanceof JsonText node)
        || !(content.member("service").orElse(null) instanceof JsonText service)
        || !(content.member("instances").orElse(null) instanceof JsonObject byId)
        || !NameRules.isLegal(service.asText())
        || byId.size() > MAX_INSTANCES
        || !key(key.product(), node.asText(), service.asText()).equals(key)) {
      return Optional.empty();
    }
    SortedMap<String, InstanceMetadata> instances = new TreeMap<>();
    for (Map.Entry<String, JsonValue> entry : byId.members().entrySet()) {
      if (entry.getValue() instanceof JsonObject instance) {
        instances.put(entry.getKey(), InstanceMetadata.of(instance));
      }
    }
    NodeMetadata found = new NodeMetadata(node.asText(), service.asText(), instances);
    return found.isTooLong() ? Optional.empty() : Optional.of(found);
  }
}
