package io.github.serfhandler.network.ui;

import static io.github.serfhandler.catalog.Fixtures.member;
import static io.github.serfhandler.client.MemberStatus.ALIVE;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.service.DownReasons;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class NodeHistoryTest {
  private final Timeline timeline = new Timeline();
  private final NodeHistory history = new NodeHistory(timeline);

  private void show(String tags) {
    Catalog catalog = Catalog.of(List.of(member("web1", ALIVE, tags.split(" "))));
    assertThat(history.update(catalog, false, 0)).hasSize(1);
  }

  @ParameterizedTest
  @CsvSource({
    "svc=shop/web:80 config_peer=1, svc=shop/web:80 config_peer=2, ''",
    "svc=shop/web:80, 'svc=shop/web:80,shop/db:1', web1 added shop/db:1",
    "'svc=shop/web:80,shop/db:1', svc=shop/web:80, web1 removed shop/db:1",
    "svc=shop/web:80, svc=shop/web:81, 'web1 removed shop/web:80, web1 added shop/web:81'",
    "svc=shop/web:80, svc=shop/web:80 down=shop/web, web1: shop/web:80 is no longer healthy",
    "svc=shop/web:80 down=shop/web, svc=shop/web:80, web1: shop/web:80 is healthy again",
    "products=shop, products=shop:search, web1 joined the product search",
    "products=shop:search, products=shop, web1 left the product search",
    "release=41, release=42, web1 changed release from 41 to 42",
    "a=1, a=1 role=db, web1 added the tag role=db",
    "a=1 role=db, a=1, web1 removed the tag role=db",
    "a=1 b=1 c=1, a=2 b=2 c=2, 'web1 changed the tags a, b, c'",
    "a=1 svc=shop/web:80, a=2 svc=shop/db:1, 'web1 changed a from 1 to 2, web1 removed shop/web:80,"
        + " web1 added shop/db:1'",
  })
  void describesChangesInPlainLanguage(String before, String now, String text) {
    show(before);
    show(now);
    assertThat(changes()).isEqualTo(text);
  }

  @ParameterizedTest
  @CsvSource({
    "DRAINED, was drained",
    "SET_BY_HAND, was drained",
    "CHECK_FAILED, is no longer healthy"
  })
  void rewordsAChangeWhenItsReasonArrives(Reason.Code code, String text) {
    show("svc=shop/web:80");
    show("svc=shop/web:80 down=shop/web");
    history.explain(DownReasons.NONE, 0);
    show("svc=shop/web:80 down=shop/web a=1");
    DownReasons reasons = new DownReasons(Map.of("web1", Map.of("shop/web:80", Reason.of(code))));
    history.explain(reasons, 1);
    history.explain(reasons, 2);
    assertThat(changes()).isEqualTo("web1 added the tag a=1, web1: shop/web:80 " + text);
  }

  private String changes() {
    List<String> texts = new ArrayList<>();
    for (JsonValue change : timeline.json()) {
      texts.add(change.required("text").asText());
    }
    return String.join(", ", texts);
  }
}
