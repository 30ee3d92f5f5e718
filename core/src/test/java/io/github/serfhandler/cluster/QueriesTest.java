package io.github.serfhandler.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.rollout.RolloutQueries;
import io.github.serfhandler.service.DrainAckQuery;
import java.util.List;
import org.junit.jupiter.api.Test;

class QueriesTest {
  @Test
  void reservesTheReleasedQueriesOfTheDaemon() {
    assertThat(
            List.of(
                "node_status",
                "services_down",
                "members_failed",
                "node_handlers",
                "service_use",
                "service_uses",
                "service_reach",
                "service_requests",
                "service_traffic"))
        .allMatch(Queries::isReserved);
  }

  @Test
  void leavesConfigurationQueriesAndThoseOfUsersToHandlers() {
    assertThat(
            List.of(
                Queries.Config.STATUS.name(),
                Queries.Config.PREVIEW.name(),
                RolloutQueries.BATCH.name(),
                "load"))
        .noneMatch(Queries::isReserved);
  }

  @Test
  void decodesTheRequestThatItEncodes() {
    DrainAckQuery query = new DrainAckQuery("web1", List.of("shop/web:80"), /* inUse= */ true);
    QueryRequest request = Queries.DRAIN_ACK.request(query).build();

    assertThat(request.name()).isEqualTo("service_use");
    assertThat(Queries.DRAIN_ACK.requestDecoder().apply(request.payload().bytes()))
        .isEqualTo(query);
  }

  @Test
  void ignoresTheResponsesOfOtherPrograms() {
    for (QueryType<?, ?> type :
        List.of(
            Queries.STATUS,
            Queries.HANDLER_NODES,
            Queries.REACHABILITY,
            RolloutQueries.REQUESTS,
            Queries.Config.STATUS,
            Queries.Config.PREVIEW,
            RolloutQueries.BATCH)) {
      assertThat(type.response("web1", Payload.ofText("hello"))).as(type.name()).isEmpty();
    }
  }
}
