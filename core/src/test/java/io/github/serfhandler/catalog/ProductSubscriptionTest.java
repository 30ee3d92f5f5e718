package io.github.serfhandler.catalog;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import org.junit.jupiter.api.Test;

class ProductSubscriptionTest {
  @Test
  void includesSubscribedServicesAndPublicObservedOnes() {
    ProductSubscription subscription = ProductSubscription.of(List.of("b", "a"), List.of("c", "b"));
    assertThat(subscription.products()).containsExactly("b", "a");
    assertThat(subscription.observed()).containsExactly("c");
    assertThat(subscription.sees("b", "web")).isTrue();
    assertThat(subscription.sees("c", "web")).isFalse();
    assertThat(subscription.sees("c", "public")).isTrue();
    assertThat(subscription.sees("d", "public")).isFalse();
    assertThat(subscription.sees("c")).isTrue();
    assertThat(subscription.sees("d")).isFalse();
    assertThat(ProductSubscription.NONE.sees("a")).isFalse();
  }

  /** Otherwise the API would not notice a new default product. */
  @Test
  void differsWithAnotherOrderOfTheProducts() {
    assertThat(ProductSubscription.of(List.of("b", "a"), List.of()))
        .isEqualTo(ProductSubscription.of(List.of("b", "a"), List.of()))
        .isNotEqualTo(ProductSubscription.of(List.of("a", "b"), List.of()));
  }

  @Test
  void rejectsInvalidNames() {
    assertThatThrownBy(() -> ProductSubscription.of(List.of("a/b"), List.of()))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageStartingWith("product \"a/b\": not a valid name");
    assertThatThrownBy(() -> ProductSubscription.of(List.of(), List.of("")))
        .isInstanceOf(IllegalArgumentException.class);
  }
}
