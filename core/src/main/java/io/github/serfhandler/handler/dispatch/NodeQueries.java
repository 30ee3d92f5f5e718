package io.github.serfhandler.handler.dispatch;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.client.EventStream;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.client.SerfEvent;
import io.github.serfhandler.cluster.SerfOnlyNodes;
import io.github.serfhandler.cluster.reachability.ConsumerReports;
import io.github.serfhandler.cluster.reachability.ReachabilityQuery;
import io.github.serfhandler.cluster.status.NodeStatus;
import io.github.serfhandler.discovery.FailedMembers;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.handler.Messages;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.service.DownReasons;
import io.github.serfhandler.service.DrainAckQuery;
import io.github.serfhandler.service.replication.DirectMessages;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The queries that the nodes of serf-handler send each other. No handler receives them.
 * Thread-safe.
 *
 * <ul>
 *   <li>{@link DrainAckQuery}: does this node still use a service?
 *   <li>{@link NodeStatus}: how is this node?
 *   <li>{@link ConsumerReports}, {@link ReachabilityQuery}: does this node reach the services that
 *       it uses?
 *   <li>{@link SerfOnlyNodes}: on which other nodes does serf-handler run?
 *   <li>{@link DownReasons}: why are services of this node down?
 *   <li>{@link FailedMembers}: which members has this node lost?
 *   <li>{@link EventStream#END_QUERY} and {@link DirectMessages}: need no answer
 * </ul>
 */
final class NodeQueries {
  private static final int MAX_ANSWER = 300;
  private static final byte[] NO_ANSWER = {};

  private static final Set<String> NAMES =
      Set.of(
          DrainAckQuery.NAME,
          NodeStatus.QUERY,
          ConsumerReports.QUERY,
          ReachabilityQuery.NAME,
          SerfOnlyNodes.QUERY,
          DownReasons.QUERY,
          FailedMembers.QUERY,
          EventStream.END_QUERY,
          DirectMessages.NAME);

  /** For a node for which another process answers. */
  static final NodeQueries SILENT =
      new NodeQueries(null, () -> NO_ANSWER, asker -> NO_ANSWER, query -> NO_ANSWER);

  private final @Nullable BiFunction<PassResult, DrainAckQuery, String> pending;
  private final Supplier<byte[]> downReasons;
  private final Function<String, byte[]> status;
  private final Function<QueryEvent, byte[]> others;

  /**
   * See {@link AgentHandlers#answerQueries}.
   *
   * @param pending returns why a file or program may be older than a pass; null for no answer
   */
  NodeQueries(
      @Nullable BiFunction<PassResult, DrainAckQuery, String> pending,
      Supplier<byte[]> downReasons,
      Function<String, byte[]> status,
      Function<QueryEvent, byte[]> others) {
    this.pending = pending;
    this.downReasons = downReasons;
    this.status = status;
    this.others = others;
  }

  /** Returns whether an event is one of these queries. */
  static boolean contains(SerfEvent event) {
    return event instanceof QueryEvent query && NAMES.contains(query.name());
  }

  /** Returns the answer to one of these queries after a pass of discovery; empty for none. */
  byte[] answer(QueryEvent query, PassResult pass, Logger log) {
    try {
      return switch (query.name()) {
        case DrainAckQuery.NAME -> use(DrainAckQuery.parse(query.payload().bytes()), pass);
        case NodeStatus.QUERY -> status.apply(query.payload().text());
        case ConsumerReports.QUERY, ReachabilityQuery.NAME, SerfOnlyNodes.QUERY ->
            others.apply(query);
        case DownReasons.QUERY -> downReasons.get();
        case FailedMembers.QUERY -> FailedMembers.of(pass.snapshot().catalog()).payload();
        default -> NO_ANSWER;
      };
    } catch (JsonException e) {
      log.log(Level.DEBUG, "ignoring an invalid " + Messages.of(query) + ": " + e.getMessage());
      return NO_ANSWER;
    }
  }

  private byte[] use(DrainAckQuery use, PassResult pass) {
    BiFunction<PassResult, DrainAckQuery, String> files = pending;
    if (files == null) {
      return NO_ANSWER;
    }
    String answer = use.answer(pass.snapshot(), () -> files.apply(pass, use));
    return SafeText.shorten(answer, MAX_ANSWER).getBytes(UTF_8);
  }
}
