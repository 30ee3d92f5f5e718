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
 * The members that have failed as one node sees it: its answer to the Serf query {@link #QUERY}.
 * Immutable.
 *
 * @param names as many as fit an answer
 * @param more whether others had no room
 */
public record FailedMembers(List<String> names, boolean more) {
  /** The name of the query, which has no payload. Only nodes of 5235e92d send it. */
  public static final String QUERY = "members_failed";

  private static final int MAX_BYTES = 800;

  public FailedMembers {
    names = List.copyOf(names);
  }

  /** Returns those of a catalog. */
  public static FailedMembers of(Catalog catalog) {
    return of(catalog, MAX_BYTES);
  }

  /** Returns as many of a catalog as fit into so many bytes. */
  public static FailedMembers of(Catalog catalog, int maxBytes) {
    List<String> names = new ArrayList<>();
    int room = maxBytes;
    for (Node node : catalog.nodes()) {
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

  /** Returns the answer to {@link #QUERY}. */
  public byte[] payload() {
    return JsonObject.builder()
        .put("failed", JsonArray.ofTexts(names))
        .put("more", more)
        .build()
        .compact()
        .getBytes(UTF_8);
  }
}
