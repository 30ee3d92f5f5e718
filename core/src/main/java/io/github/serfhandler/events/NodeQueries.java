package io.github.serfhandler.events;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.client.EventStream;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.client.SerfEvent;
import io.github.serfhandler.discovery.FailedMembers;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.fleet.FleetUses;
import io.github.serfhandler.fleet.NodeStatus;
import io.github.serfhandler.fleet.ReachQuery;
import io.github.serfhandler.fleet.SerfOnlyNodes;
import io.github.serfhandler.handler.Messages;
import io.github.serfhandler.health.DownReasons;
import io.github.serfhandler.health.UseQuery;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.record.DirectMessages;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.Optional;
import java.util.Set;

/**
 * The queries that the nodes of serf-handler send each other. No handler receives them. Stateless.
 *
 * <ul>
 *   <li>{@link UseQuery}: does this node still use a service?
 *   <li>{@link NodeStatus}: how is this node?
 *   <li>{@link FleetUses}, {@link ReachQuery}: does this node reach the services that it uses?
 *   <li>{@link SerfOnlyNodes}: on which other nodes does serf-handler run?
 *   <li>{@link DownReasons}: why are services of this node down?
 *   <li>{@link FailedMembers}: which members has this node lost?
 *   <li>{@link EventStream#END_QUERY} and {@link DirectMessages}: need no answer
 * </ul>
 */
public final class NodeQueries {
  private static final int MAX_ANSWER = 300;

  private static final Set<String> NAMES =
      Set.of(
          UseQuery.NAME,
          NodeStatus.QUERY,
          FleetUses.QUERY,
          ReachQuery.NAME,
          SerfOnlyNodes.QUERY,
          DownReasons.QUERY,
          FailedMembers.QUERY,
          EventStream.END_QUERY,
          DirectMessages.NAME);

  private NodeQueries() {}

  /** What a node knows. */
  public interface Knowledge {
    /** Returns the members. */
    Catalog catalog();

    /** Returns the last update of the files; empty if another process answers for this node. */
    Optional<PassResult> files();

    /** Returns why a file or program may be older than {@link #files}; empty if none is. */
    String pending(PassResult files, UseQuery query);

    /** Returns the answer to {@link DownReasons#QUERY}; empty for none. */
    byte[] downReasons();

    /** Returns the answer to {@link NodeStatus#QUERY} of a node; empty for none. */
    byte[] status(String asker);

    /** Returns the answer to a query about what this node sees of others; empty for none. */
    byte[] others(QueryEvent query);
  }

  /** Returns whether an event is one of these queries. */
  public static boolean contains(SerfEvent event) {
    return event instanceof QueryEvent query && NAMES.contains(query.name());
  }

  /** Returns the answer to one of these queries; empty for none. */
  public static byte[] answer(QueryEvent query, Knowledge node, Logger log) {
    try {
      return switch (query.name()) {
        case UseQuery.NAME -> use(UseQuery.parse(query.payload().bytes()), node);
        case NodeStatus.QUERY -> node.status(query.payload().text());
        case FleetUses.QUERY, ReachQuery.NAME, SerfOnlyNodes.QUERY -> node.others(query);
        case DownReasons.QUERY -> node.downReasons();
        case FailedMembers.QUERY -> FailedMembers.of(node.catalog()).payload();
        default -> new byte[0];
      };
    } catch (JsonException e) {
      log.log(Level.DEBUG, "ignoring an invalid " + Messages.of(query) + ": " + e.getMessage());
      return new byte[0];
    }
  }

  private static byte[] use(UseQuery use, Knowledge node) {
    return node.files()
        .map(files -> use.answer(files.snapshot(), () -> node.pending(files, use)))
        .map(answer -> SafeText.shorten(answer, MAX_ANSWER).getBytes(UTF_8))
        .orElse(new byte[0]);
  }
}
