package io.github.serfhandler.app.commands.setup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.haproxy.Bind;
import java.net.InetAddress;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class HaproxyBindsTest {
  private static final ProductSubscription SHOP =
      ProductSubscription.of(List.of("shop"), List.of("blog"));

  @ParameterizedTest
  @ValueSource(strings = {"web", "web=80", "web=*:0", "web=*:65536", "web=host:80", "w'b=*:80"})
  void rejectsInvalidSyntax(String text) {
    assertThatThrownBy(() -> HaproxyBinds.requireSyntax(List.of(text)))
        .isInstanceOf(UsageException.class);
  }

  @Test
  void addsTheOnlyProductAndIgnoresOrderAndRepetition() {
    assertThat(resolve("web=*:80", "blog/public=*:81", "shop/web=*:80"))
        .hasToString("[blog/public=*:81, shop/web=*:80]");
  }

  @Test
  void needsAProductIfTheNodeHasSeveral() {
    ProductSubscription two = ProductSubscription.of(List.of("shop", "blog"), List.of());
    assertThatThrownBy(() -> HaproxyBinds.resolve(List.of("web=*:80"), two, Catalog.EMPTY))
        .hasMessageEndingWith("(it has: blog, shop); write PRODUCT/web=*:80");
  }

  @Test
  void pointsToInitIfTheNodeHasNoProduct() {
    assertThatThrownBy(() ->
            HaproxyBinds.resolve(List.of("web=*:80"), ProductSubscription.NONE, Catalog.EMPTY))
        .hasMessageContaining("init or join");
  }

  @Test
  void rejectsAServiceThatTheNodeDoesNotSee() {
    assertThatThrownBy(() -> resolve("blog/web=*:80"))
        .hasMessageContaining("does not subscribe to the product blog");
  }

  @Test
  void rejectsOverlappingBinds() {
    assertThatThrownBy(() -> resolve("web=*:80", "api=10.0.0.1:80"))
        .hasMessageContaining("overlap");
  }

  @Test
  void warnsOfAServiceWithoutInstances() {
    Map<String, String> tags = Map.of("svc", "shop/web:8080");
    Catalog catalog =
        Catalog.of(
            List.of(
                new Member("a", InetAddress.getLoopbackAddress(), 1, tags, MemberStatus.ALIVE)));
    Snapshot snapshot = new Snapshot("a", catalog, catalog.view(SHOP), Map.of());
    assertThat(HaproxyBinds.warnings(resolve("web=*:80", "wbe=*:81"), snapshot))
        .containsExactly(
            "shop/wbe has no instance yet, so its requests fail until a node declares the service; did you mean web?");
  }

  private static List<Bind> resolve(String... texts) {
    return HaproxyBinds.resolve(List.of(texts), SHOP, Catalog.EMPTY);
  }

  @Test
  void choosesTheOnlyProductThatHasTheService() {
    Map<String, String> tags = Map.of("svc", "shop/web:80,crm/web:80");
    Member member = new Member("a", InetAddress.getLoopbackAddress(), 1, tags, MemberStatus.ALIVE);
    ProductSubscription two = ProductSubscription.of(List.of("shop", "blog"), List.of());
    assertThat(HaproxyBinds.resolve(List.of("web=*:80"), two, Catalog.of(List.of(member))))
        .hasToString("[shop/web=*:80]");
  }
}
