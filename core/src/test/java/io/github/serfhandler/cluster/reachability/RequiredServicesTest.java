package io.github.serfhandler.cluster.reachability;

import static io.github.serfhandler.catalog.Fixtures.member;
import static io.github.serfhandler.client.MemberStatus.ALIVE;
import static io.github.serfhandler.client.MemberStatus.FAILED;
import static io.github.serfhandler.client.MemberStatus.LEFT;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.cluster.ObservedTask;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Problem.Severity;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.render.ServiceName;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class RequiredServicesTest {
  private final RequiredServices required =
      new RequiredServices(List.of(new ServiceName("shop", "web"), new ServiceName("shop", "web")));

  private final ObservedTask<List<Problem>> shown =
      new ObservedTask<>(required.problemChanges(), required::problems);
  private String subscribed = "shop";

  /** Returns the problems of lb1 while the only other member has this status and these tags. */
  private List<Problem> problems(MemberStatus status, String... tags) {
    Catalog catalog = Catalog.of(List.of(member("web1", "10.0.0.2", status, tags)));
    ProductSubscription subscription = ProductSubscription.of(List.of(subscribed), List.of());
    Snapshot snapshot =
        new Snapshot("lb1", catalog, catalog.view(subscription), Map.of(), Map.of(), subscription);
    required.read(snapshot);
    return shown.get();
  }

  @Test
  void reportsAServiceWhileItHasNoInstance() {
    assertThat(problems(ALIVE, "svc=shop/web:80")).isEmpty();
    assertThat(problems(ALIVE, "svc=shop/db:5432"))
        .singleElement()
        .returns(ProblemCode.REQUIRED_SERVICE_MISSING, Problem::code)
        .returns(Severity.CRITICAL, Problem::severity)
        .returns("shop/web", Problem::about);
    assertThat(problems(ALIVE, "svc=shop/web:81")).isEmpty();
  }

  @Test
  void reportsAServiceWhoseLastNodeHasLeft() {
    assertThat(problems(LEFT, "svc=shop/web:80")).hasSize(1);
  }

  @Test
  void leavesUnhealthyInstancesAndFailedNodesToTheClusterProblems() {
    assertThat(problems(ALIVE, "svc=shop/web:80", "down=shop/web:80")).isEmpty();
    assertThat(problems(FAILED, "svc=shop/web:80")).isEmpty();
  }

  @Test
  void suggestsASimilarName() {
    assertThat(problems(ALIVE, "svc=shop/webb:80")).singleElement().asString().contains("webb");
  }

  @Test
  void namesAMissingSubscription() {
    subscribed = "blog";
    assertThat(problems(ALIVE, "svc=shop/web:80"))
        .singleElement()
        .asString()
        .contains("does not subscribe to the product shop");
  }
}
