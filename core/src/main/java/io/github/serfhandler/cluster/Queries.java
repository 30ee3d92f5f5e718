package io.github.serfhandler.cluster;

import io.github.serfhandler.client.Payload;
import io.github.serfhandler.cluster.reachability.ConsumerReports;
import io.github.serfhandler.cluster.reachability.DependencyQuery;
import io.github.serfhandler.cluster.reachability.ReachabilityQuery;
import io.github.serfhandler.cluster.reachability.ReachabilityQuery.UnconfirmedTarget;
import io.github.serfhandler.cluster.status.NodeStatus;
import io.github.serfhandler.cluster.status.SuspectQuery;
import io.github.serfhandler.config.ConfigStatus;
import io.github.serfhandler.config.Preview;
import io.github.serfhandler.config.publish.ConfigEvent;
import io.github.serfhandler.discovery.FailedMembers;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.service.DownReasons;
import io.github.serfhandler.service.DrainAckQuery;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Declares the queries between nodes. To add a query, declare it here with {@code reserve} and
 * register its responder in {@code QueryModule}. Names and encodings never change, because released
 * versions use them. Each responder keeps its response within Serf's size limit, which needs a row
 * in {@code QuerySizeTest}.
 */
public final class Queries {
  private static final Set<String> RESERVED = new HashSet<>();

  public static final QueryType<String, NodeStatus> STATUS =
      reserve(QueryType.ofText(NodeStatus.QUERY, NodeStatus::parse));
  public static final QueryType<String, Map<String, Reason>> DOWN_REASONS =
      reserve(QueryType.ofText(DownReasons.QUERY, DownReasons::parse));
  public static final QueryType<String, Payload> FAILED_MEMBERS =
      reserve(QueryType.ofText(FailedMembers.QUERY, Payload::of));
  public static final QueryType<String, List<String>> HANDLER_NODES =
      reserve(QueryType.ofText(SerfOnlyNodes.QUERY, SerfOnlyNodes::parse));
  public static final QueryType<DrainAckQuery, Payload> DRAIN_ACK =
      reserve(
          QueryType.of(
              DrainAckQuery.NAME, DrainAckQuery::payload, DrainAckQuery::parse, Payload::of));
  public static final QueryType<DependencyQuery, ConsumerReports> DEPENDENCIES =
      reserve(
          new QueryType<>(
              ConsumerReports.QUERY,
              DependencyQuery::payload,
              DependencyQuery::parse,
              ConsumerReports::decode));
  public static final QueryType<ReachabilityQuery, List<UnconfirmedTarget>> REACHABILITY =
      reserve(
          QueryType.of(
              ReachabilityQuery.NAME,
              ReachabilityQuery::payload,
              ReachabilityQuery::parse,
              ReachabilityQuery::doubts));

  // RolloutQueries has the encodings of these two queries, and of Config.BATCH.
  public static final QueryType<Payload, Payload> REQUESTS =
      reserve(QueryType.raw("service_requests"));
  public static final QueryType<Payload, Payload> TRAFFIC =
      reserve(QueryType.raw("service_traffic"));
  public static final QueryType<SuspectQuery, NodeStatus> SUSPECT =
      reserve(
          QueryType.of(
              SuspectQuery.NAME, SuspectQuery::payload, SuspectQuery::parse, NodeStatus::parse));

  /** The queries that {@code ConfigHandler} serves from its queue. They are loaded separately. */
  public static final class Config {
    public static final QueryType<String, ConfigStatus> STATUS =
        QueryType.ofText(ConfigEvent.STATUS.wireName(), ConfigStatus::parse);
    public static final QueryType<Payload, Preview> PREVIEW =
        QueryType.of(ConfigEvent.PREVIEW.wireName(), Payload::bytes, Payload::of, Preview::parse);
    public static final QueryType<Payload, Payload> BATCH =
        QueryType.raw(ConfigEvent.BATCH.wireName());

    private Config() {}
  }

  private Queries() {}

  /** Returns whether the daemon itself responds to a query, so that no handler receives it. */
  public static boolean isReserved(String name) {
    return RESERVED.contains(name);
  }

  private static <Q, R> QueryType<Q, R> reserve(QueryType<Q, R> type) {
    RESERVED.add(type.name());
    return type;
  }
}
