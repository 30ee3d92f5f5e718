package io.github.serfhandler.rollout;

import io.github.serfhandler.client.Payload;
import io.github.serfhandler.cluster.Queries;
import io.github.serfhandler.cluster.QueryType;
import java.util.List;

/** The encodings of those {@link Queries} that belong to rolling updates. */
public final class RolloutQueries {
  public static final QueryType<Payload, BatchResponse> BATCH =
      QueryType.of(Queries.Config.BATCH.name(), Payload::bytes, Payload::of, BatchResponse::parse);

  public static final QueryType<RequestQuery, List<RequestReport>> REQUESTS =
      QueryType.of(
          RequestQuery.NAME, RequestQuery::payload, RequestQuery::parse, RequestReport::parse);

  public static final QueryType<TrafficQuery, TrafficReport> TRAFFIC =
      QueryType.of(
          TrafficQuery.NAME, TrafficQuery::payload, TrafficQuery::parse, TrafficReport::parse);

  private RolloutQueries() {}
}
