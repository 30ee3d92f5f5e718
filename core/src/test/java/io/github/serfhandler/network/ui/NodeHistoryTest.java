package io.github.serfhandler.network.ui;

import static io.github.serfhandler.catalog.Fixtures.member;
import static io.github.serfhandler.client.MemberStatus.ALIVE;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.json.JsonValue;
import java.util.ArrayList;
import java.util.List;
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
    "svc=shop/web:80, svc=shop/web:80 down=shop/web, web1: shop/web:80 went down",
    "svc=shop/web:80 down=shop/web, svc=shop/web:80, web1: shop/web:80 came back",
    "products=shop, products=shop:search, web1 joined the product search",
    "products=shop:search, products=shop, web1 left the product search",
    "release=41, release=42, web1 changed release from 41 to 42",
    "a=1, a=1 role=db, web1 got the tag role=db",
    "a=1 role=db, a=1, web1 lost the tag role=db",
    "a=1 b=1 c=1, a=2 b=2 c=2, 'web1 changed the tags a, b, c'",
    "a=1 svc=shop/web:80, a=2 svc=shop/db:1, 'web1 changed a from 1 to 2, web1 removed shop/web:80,"
        + " web1 added shop/db:1'",
  })
  void describesChangesInPlainLanguage(String before, String now, String text) {
    show(before);
    show(now);
    List<String> texts = new ArrayList<>();
    for (JsonValue change : timeline.json()) {
      texts.add(change.required("text").asText());
    }
    assertThat(String.join(", ", texts)).isEqualTo(text);
  }
}
