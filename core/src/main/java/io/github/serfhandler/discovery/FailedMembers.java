package io.github.serfhandler.discovery;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.util.ArrayList;
import java.util.List;

/**
 * One node's list of failed members, which is its response to the Serf query {@link #QUERY}.
 * Immutable.
 *
 * @param names the names of as many failed members as fit into a response
 * @param more whether the list was truncated
 */
public record FailedMembers(List<String> names, boolean more) {
  /**
   * The name of the query, which has no payload. Only nodes that run the older version 5235e92d
   * send it.
   */
  public static final String QUERY = "members_failed";

  private static final int MAX_BYTES = 800;

  public FailedMembers {
    names = List.copyOf(names);
  }

  /** Returns the failed members of a catalog, truncated to the default response size. */
  public static FailedMembers of(Catalog catalog) {
    return of(catalog.nodes(), MAX_BYTES);
  }

  /** Returns as many of the failed nodes as fit into {@code maxBytes}. */
  public static FailedMembers of(List<Node> nodes, int maxBytes) {
    List<String> names = new ArrayList<>();
    int room = maxBytes;
    for (Node node : nodes) {
      if (node.status() == MemberStatus.FAILED) {
        room -= JsonValue.of(node.name()).compact().getBytes(UTF_8).length + 1;
        if (room < 0) {
          return new FailedMembers(names, true);
        }
        names.add(node.name());
      }
    }
    return new FailedMembers(names, false);
  }

  /** Encodes the response to {@link #QUERY}. */
  public byte[] payload() {
    return JsonObject.builder()
        .put("failed", JsonArray.ofTexts(names))
        .put("more", more)
        .build()
        .compact()
        .getBytes(UTF_8);
  }
}
