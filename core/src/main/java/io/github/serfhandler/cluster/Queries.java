package io.github.serfhandler.cluster;

import io.github.serfhandler.client.Payload;
import io.github.serfhandler.cluster.reachability.ConsumerReports;
import io.github.serfhandler.cluster.reachability.DependencyQuery;
import io.github.serfhandler.cluster.reachability.ReachabilityQuery;
import io.github.serfhandler.cluster.rollout.BatchQuery;
import io.github.serfhandler.cluster.rollout.BatchResponse;
import io.github.serfhandler.cluster.status.NodeStatus;
import io.github.serfhandler.config.ConfigStatus;
import io.github.serfhandler.config.Preview;
import io.github.serfhandler.config.publish.ConfigEvent;
import io.github.serfhandler.discovery.FailedMembers;
import io.github.serfhandler.service.DownReasons;
import io.github.serfhandler.service.DrainAckQuery;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Function;

/**
 * Declares the queries between nodes. To add a query, declare it here with {@code reserve} and
 * register its responder in {@code AgentHandlers.answerQueries}. Names and encodings never change,
 * because released versions use them. Each responder keeps its response within Serf's size limit.
 */
public final class Queries {
  private static final Set<String> RESERVED = new HashSet<>();

  public static final QueryType<String, NodeStatus> STATUS =
      reserve(NodeStatus.QUERY, NodeStatus::parse);
  public static final QueryType<String, Payload> DOWN_REASONS =
      reserve(DownReasons.QUERY, Payload::of);
  public static final QueryType<String, Payload> FAILED_MEMBERS =
      reserve(FailedMembers.QUERY, Payload::of);
  public static final QueryType<String, List<String>> HANDLER_NODES =
      reserve(SerfOnlyNodes.QUERY, SerfOnlyNodes::parse);
  public static final QueryType<DrainAckQuery, Payload> DRAIN_ACK =
      reserve(DrainAckQuery.NAME, DrainAckQuery::payload, DrainAckQuery::parse, Payload::of);
  public static final QueryType<DependencyQuery, Payload> DEPENDENCIES =
      reserve(ConsumerReports.QUERY, DependencyQuery::payload, DependencyQuery::parse, Payload::of);
  public static final QueryType<ReachabilityQuery, List<ReachabilityQuery.UnconfirmedTarget>>
      REACHABILITY =
          reserve(
              ReachabilityQuery.NAME,
              ReachabilityQuery::payload,
              ReachabilityQuery::parse,
              ReachabilityQuery::doubts);

  /** The queries that {@code ConfigHandler} serves from its queue. They are loaded separately. */
  public static final class Config {
    public static final QueryType<String, ConfigStatus> STATUS =
        QueryType.ofText(ConfigEvent.STATUS.wireName(), ConfigStatus::parse);
    public static final QueryType<Payload, Preview> PREVIEW =
        new QueryType<>(
            ConfigEvent.PREVIEW.wireName(), Payload::bytes, Payload::of, Preview::parse);
    public static final QueryType<Payload, BatchResponse> BATCH =
        new QueryType<>(BatchQuery.NAME, Payload::bytes, Payload::of, BatchResponse::parse);

    private Config() {}
  }

  private Queries() {}

  /** Returns whether the daemon itself responds to a query, so that no handler receives it. */
  public static boolean isReserved(String name) {
    return RESERVED.contains(name);
  }

  private static <R> QueryType<String, R> reserve(String name, Function<byte[], R> response) {
    RESERVED.add(name);
    return QueryType.ofText(name, response);
  }

  private static <Q, R> QueryType<Q, R> reserve(
      String name,
      Function<Q, byte[]> encoder,
      Function<byte[], Q> decoder,
      Function<byte[], R> response) {
    RESERVED.add(name);
    return new QueryType<>(name, encoder, decoder, response);
  }
}
