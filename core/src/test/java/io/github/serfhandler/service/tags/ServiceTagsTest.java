package io.github.serfhandler.service.tags;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class ServiceTagsTest {
  private static final ServiceTags LONG_FORM =
      new ServiceTags(
          Map.of(
              "products", "shop", "shop.service_type", "mysql", "shop.mysql.service_port", "3306"));

  @Test
  void addsTheServiceAndItsProductToANewNode() {
    assertThat(new ServiceTags(Map.of("role", "web")).add("shop/web:8080").all())
        .isEqualTo(Map.of("role", "web", "products", "shop", "svc", "shop/web:8080"));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = ' ',
      value = {
        "shop/web:80 shop/api:81 shop/web:80,shop/api:81",
        "shop/web:80 shop/web:81 shop/web:80,shop/web:81",
        "shop/web:80 shop/web:80 shop/web:80",
        "shop/web:80 shop/worker shop/web:80,shop/worker",
        "shop/web:80 shop/db:10.9.0.1:5432 shop/web:80,shop/db:10.9.0.1:5432",
        "shop/web:80 shop/db:[2001:DB8::1]:5432 shop/web:80,shop/db:[2001:db8::1]:5432",
        "shop/web:80 shop/web:080 shop/web:80",
        "shop/web:80 shop/api:81/tcp shop/web:80,shop/api:81",
        "broken,,shop/web:80 shop/api:81 broken,,shop/web:80,shop/api:81"
      })
  void keepsExistingServices(String before, String added, String after) {
    assertThat(services(before).add(added)).isEqualTo(services(after));
  }

  @Test
  void readsServicesInTheLongForm() {
    assertThat(LONG_FORM.add("shop/mysql:3306")).isEqualTo(LONG_FORM);
    assertThat(LONG_FORM.add("crm/api:81").all())
        .containsEntry("products", "shop:crm")
        .containsEntry("svc", "crm/api:81");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "web",
        "web:80",
        "shop/web:",
        "shop/web:x",
        "shop/web:65536",
        "../web:80",
        "shop/web:80/http",
        "shop/web:80;"
      })
  void rejectsInvalidServices(String entry) {
    assertThatThrownBy(() -> services("shop/web:80").add(entry))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageStartingWith("\"" + entry + "\": ")
        .hasMessageEndingWith("; use a value such as shop/web:8080");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = ' ',
      value = {
        "shop/web:80,shop/api:81 shop/web:80 shop/api:81",
        "shop/web:80,shop/api:81,shop/web:90 shop/web shop/api:81",
        "shop/web:80,shop/web:90 shop/web:90 shop/web:80",
        "shop/web:080,shop/webs:80 shop/web:80 shop/webs:80",
        "shop/web:80,shop/web:x shop/web:x shop/web:80",
        "shop/db:[2001:db8::1]:5432,shop/web:80 shop/db shop/web:80"
      })
  void removesOneEntryOrAllPorts(String before, String removed, String after) {
    assertThat(services(before).remove(removed)).isEqualTo(services(after + ","));
  }

  @Test
  void saysThatTheLastServiceHasEndedAndKeepsTheProduct() {
    ServiceTags tags = services("shop/web:80").remove("shop/web");
    assertThat(tags).isEqualTo(services(","));
    assertThat(tags.node().problems()).isEmpty();
    assertThat(tags.add("shop/api:81")).isEqualTo(services("shop/api:81"));
  }

  @Test
  void keepsWhatOtherTagsDescribe() {
    ServiceTags tags = LONG_FORM.add("shop/web:80").remove("shop/mysql");
    assertThat(tags.services("shop/mysql")).hasSize(1);
    assertThat(services("shop/web:80").remove("shop/api")).isEqualTo(services("shop/web:80"));
  }

  private static ServiceTags services(String svc) {
    return new ServiceTags(Map.of("products", "shop:crm", "svc", svc));
  }
}
