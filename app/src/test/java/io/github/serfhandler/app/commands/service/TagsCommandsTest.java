package io.github.serfhandler.app.commands.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.service.tags.ServiceTags;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TagsCommandsTest {
  @ParameterizedTest
  @CsvSource(
      delimiter = ' ',
      value = {
        "shop/wbe:8080 shop/web:8080",
        "shop/web:8081 shop/web:8080",
        "shop/wbe shop/web",
      })
  void suggestsASimilarService(String typed, String meant) {
    ServiceTags tags = new ServiceTags(Map.of("svc", "crm/api:81,shop/web:8080"));
    assertThatThrownBy(() -> TagsCommands.remove(tags, typed))
        .isInstanceOf(FailedException.class)
        .hasMessage(
            "cannot remove \"%s\": this node has no such service; did you mean %s?"
                .formatted(typed, meant));
  }

  @Test
  void doesNotRemoveServicesDefinedByAnotherTag() {
    ServiceTags tags =
        new ServiceTags(
            Map.of(
                "products",
                "shop",
                "shop.service_type",
                "mysql",
                "shop.mysql.service_port",
                "3306",
                "svc",
                "shop/web:80"));
    assertThatThrownBy(() -> TagsCommands.remove(tags, "shop/mysql"))
        .isInstanceOf(FailedException.class)
        .hasMessageContaining("by the tag shop.mysql.service_port");
  }

  @ParameterizedTest
  @CsvSource({
    "a/web:1, web, a/web",
    "a/web:1, db:2, a/db:2",
    "a/web:1, 8080, 8080",
    "a/web:1, b/db:2, b/db:2",
    "'a/web,b/web', web, web"
  })
  void addsAnUnambiguousProduct(String svc, String typed, String meant) {
    ServiceTags tags = new ServiceTags(Map.of("products", "a", "svc", svc));
    assertThat(TagsCommands.withProduct(tags.node(), typed)).isEqualTo(meant);
  }
}
