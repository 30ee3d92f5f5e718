package io.github.serfhandler.cluster;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.config.publish.Publisher;
import io.github.serfhandler.service.tags.ServiceTags;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * Extracts the user-defined tags of a node, omitting those that serf-handler uses itself.
 * Stateless.
 */
public final class UserTags {
  /**
   * The tags that serf-handler uses. {@link #OWN_SUFFIXES} has the suffixes of the tags that
   * describe services.
   */
  private static final Set<String> OWN =
      Set.of(
          ServiceTags.SVC,
          ServiceTags.PRODUCTS,
          ServiceTags.DOWN,
          ServiceTags.STARTING,
          Node.RECORD,
          Publisher.PEER_TAG);

  private static final Set<String> OWN_SUFFIXES =
      Set.of("service_type", "service_port", "weight", "check", "addr");

  private UserTags() {}

  /** Returns the tags of a node that serf-handler does not use itself, sorted by name. */
  public static Map<String, String> of(Node node) {
    Map<String, String> found = null;
    for (Map.Entry<String, String> tag : node.tags().entrySet()) {
      int dot = tag.getKey().lastIndexOf('.');
      boolean isOwn =
          dot < 0
              ? OWN.contains(tag.getKey())
              : OWN_SUFFIXES.contains(tag.getKey().substring(dot + 1));
      if (!isOwn) {
        found = found == null ? new TreeMap<>() : found;
        found.put(tag.getKey(), tag.getValue());
      }
    }
    return found == null ? Map.of() : found;
  }
}
