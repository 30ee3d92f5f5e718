package io.github.serfhandler.config.metadata;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Fixtures;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.catalog.InstanceMetadata.Weights;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.ServiceMetadata;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class CatalogMetadataTest {
  private static final Weights TEN = new Weights(10, 2);
  private static final Member A = Fixtures.member("a", MemberStatus.ALIVE, "svc=shop/web:80");
  private static final Member B = Fixtures.member("b", MemberStatus.ALIVE, "svc=shop/web:80");

  private static InstanceMetadata registered(Weights weights, boolean warns, String... tags) {
    ServiceMetadata labels = new ServiceMetadata(List.of(tags), Map.of());
    return new InstanceMetadata(labels, new TreeMap<>(), weights, warns);
  }

  private static PublishedMetadata ofNodeA(InstanceMetadata metadata) {
    return new ShopMetadata().own("a", "web", Map.of("80", metadata)).build();
  }

  private static List<ServiceRegistration> services(Catalog catalog) {
    return catalog.view(ProductSubscription.of(List.of("shop"), List.of())).all().stream()
        .map(Instance::source)
        .toList();
  }

  /**
   * Published metadata is added to the catalog, so files, templates, DNS and the API all see it.
   */
  @Test
  void addsWhatIsPublished() {
    InstanceMetadata own = registered(Weights.NONE, false, "primary");
    Catalog catalog = Catalog.of(List.of(A, B));
    CatalogMetadata metadata = new CatalogMetadata(ofNodeA(own));

    Catalog complete = metadata.apply(catalog);

    assertThat(services(complete))
        .extracting(ServiceRegistration::metadata)
        .containsExactly(own, InstanceMetadata.NONE);
    assertThat(metadata.apply(catalog)).isSameAs(complete);
    assertThat(complete).as("a change, also for who compares catalogs").isNotEqualTo(catalog);
    metadata.use(PublishedMetadata.NONE);
    assertThat(metadata.apply(catalog)).isSameAs(catalog);
  }

  @Test
  void keepsWhatARegistrationHas() {
    InstanceMetadata known = registered(Weights.NONE, false, "known");
    Node node = Catalog.of(List.of(A)).nodes().get(0);
    Catalog catalog =
        Catalog.of(List.of(A, B))
            .with(List.of(node.with(List.of(node.services().get(0).with(known).withReason("x")))));
    ServiceRegistration first =
        services(new CatalogMetadata(ofNodeA(registered(TEN, false, "old"))).apply(catalog)).get(0);
    assertThat(first.metadata()).isEqualTo(known);
    assertThat(first.reason()).isEqualTo("x");
  }

  @Test
  void givesServicesTheirRegisteredWeights() {
    assertThat(weights(TEN, false)).containsExactly(10, 1);
    assertThat(weights(TEN, true)).containsExactly(2, 1);
    assertThat(weights(new Weights(0, 0), false)).containsExactly(0, 1);
    assertThat(weights(new Weights(65_535, 1), false)).containsExactly(256, 1);
    assertThat(weights(Weights.NONE, false)).containsExactly(100, 100);
  }

  /** Otherwise HAProxy would return 503 as soon as the last instance enters the warning state. */
  @Test
  void keepsInstancesThatWarnInRotationIfThereAreNoOthers() {
    assertThat(weights(new Weights(10, 0), true)).containsExactly(0, 1);
    assertThat(weights(new Weights(10, 0), true, A)).containsExactly(1);
    assertThat(weights(new Weights(0, 0), true, A)).containsExactly(0);
  }

  private static List<Integer> weights(Weights registered, boolean warns) {
    return weights(registered, warns, A, B);
  }

  private static List<Integer> weights(Weights registered, boolean warns, Member... members) {
    CatalogMetadata metadata = new CatalogMetadata(ofNodeA(registered(registered, warns)));
    return services(metadata.apply(Catalog.of(List.of(members)))).stream()
        .map(ServiceRegistration::weight)
        .toList();
  }

  /** DNS and the API show both weights, with the ratio that was registered. */
  @Test
  void knowsTheWeightsOfAllBesideRegisteredOnes() {
    Member seven = Fixtures.member("c", MemberStatus.ALIVE, "svc=shop/web:80", "shop.web.weight=7");
    Catalog catalog = Catalog.of(List.of(A, B, seven));
    assertThat(services(catalog))
        .extracting(ServiceRegistration::weights)
        .containsExactly(new Weights(100, 100), new Weights(100, 100), new Weights(7, 7));
    Weights large = new Weights(1000, 2);
    CatalogMetadata metadata = new CatalogMetadata(ofNodeA(registered(large, false)));
    assertThat(services(metadata.apply(catalog)))
        .extracting(ServiceRegistration::weights)
        .containsExactly(large, new Weights(1, 1), new Weights(7, 7));
  }
}
