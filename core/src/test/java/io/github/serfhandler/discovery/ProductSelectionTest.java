package io.github.serfhandler.discovery;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Fixtures;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ProductSelectionTest {

  /**
   * In the table, product names are separated by colons, and the first one is the default product.
   */
  @ParameterizedTest
  @CsvSource(
      textBlock =
          """
          # settings, own tag, other node, last,       shown,           open,  remembered
          ,           shop:hr,  crm,        ,           shop:hr,         false, shop:hr
          ,           hr:shop,  crm,        shop:hr,    hr:shop,         false, hr:shop
          ,           hr,       crm,        shop:hr,    hr,              false, hr
          ,           '',       crm,        shop:hr,    shop:hr,         true,  shop:hr
          ,           s$op:hr,  crm,        shop:hr,    shop:hr,         true,  shop:hr
          ,           '',       crm,        ,           '',              true,  ''
          ,           *,        crm:auth,   ,           auth:crm,        true,  auth:crm
          ,           *,        crm:auth,   crm,        crm:auth,        true,  crm:auth
          ,           *,        crm:auth,   shop:crm,   crm:auth,        true,  shop:crm:auth
          ,           *,        ,           shop:crm,   shop:crm,        true,  shop:crm
          shop:crm,   crm,      hr,         ,           crm:shop,        false, ''
          shop:crm,   '',       hr,         hr:crm,     shop:crm,        false, hr:crm
          *:hr,       '',       auth:hr,    ,           hr:auth,         true,  hr:auth
          *:hr,       '',       auth:hr,    auth:hr,    hr:auth,         true,  hr:auth
          *:hr,       '',       ,           auth:hr,    auth:hr,         true,  auth:hr
          """)
  void showsTheSelectedProductsWithTheDefaultOneFirst(
      String settings,
      String ownTag,
      String other,
      String last,
      String shown,
      boolean open,
      String remembered) {
    List<Member> members = new ArrayList<>();
    members.add(Fixtures.member("self", MemberStatus.ALIVE, "products=" + ownTag));
    if (other != null) {
      members.add(Fixtures.member("other", MemberStatus.ALIVE, "products=" + other));
    }
    Catalog catalog = Catalog.of(members);
    ProductSelection selection =
        new ProductSelection(Optional.ofNullable(settings).map(NameRules::parts), List.of());
    List<String> before = last == null ? List.of() : NameRules.parts(last);
    ProductSubscription subscription =
        selection.subscription(catalog, catalog.node("self").orElseThrow(), Set.of(), before);
    assertThat(String.join(":", subscription.products())).isEqualTo(shown);
    assertThat(subscription.open()).isEqualTo(open);
    assertThat(String.join(":", selection.productsToSave(catalog, "self", subscription, before)))
        .isEqualTo(remembered);
  }
}
