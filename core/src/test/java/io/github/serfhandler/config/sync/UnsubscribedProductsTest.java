package io.github.serfhandler.config.sync;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Fixtures;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.testing.RecordingLog;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class UnsubscribedProductsTest {
  private static final long MINUTE = UnsubscribedProducts.REMOVAL_DELAY.toNanos();
  private static final Set<String> BOTH = Set.of("shop", "bank");
  private static final Set<String> BANK = Set.of("bank");

  @TempDir Path conf;

  private final RecordingLog log = new RecordingLog();
  private final FileStore files = new FileStore(Clock.systemUTC(), notice -> {});
  private LocalStore store;
  private UnsubscribedProducts left;
  private MemberStatus other = MemberStatus.ALIVE;

  @BeforeEach
  void subscribe() throws Exception {
    store = new LocalStore(conf, files, Clock.systemUTC(), 10, notice -> {});
    for (String product : BOTH) {
      store.apply(Update.of(new Key(product, "db"), 1, JsonObject.EMPTY), "test");
      store.apply(Update.of(new Key(product, "edited"), 1, JsonObject.EMPTY), "test");
    }
    Files.writeString(conf.resolve("shop/edited.json"), "{\"_version\": 1, \"by\": \"hand\"}");
    Files.writeString(conf.resolve("shop/mine.json"), "{}");
    left = new UnsubscribedProducts(store, files, conf, log);
    check(BOTH, BOTH, 0);
  }

  private void check(Set<String> subscribed, Set<String> used, long time) throws Exception {
    check(ProductSubscription.of(subscribed, Set.of()), used, time);
  }

  /**
   * Runs one check. The node's own tag has no effect, because the settings may list other products.
   */
  private void check(ProductSubscription subscription, Set<String> used, long time)
      throws Exception {
    Catalog catalog =
        Catalog.of(
            List.of(
                Fixtures.member("self", MemberStatus.ALIVE, "products=shop:bank"),
                Fixtures.member("other", other, "products=shop:bank")));
    left.check(
        new Snapshot("self", catalog, View.EMPTY, Map.of(), Map.of(), subscription), used, time);
  }

  @Test
  void removesTheFilesOneMinuteAfterTheNodeLeftAProduct() throws Exception {
    check(BANK, BANK, 1);
    check(BANK, BANK, MINUTE);
    assertThat(conf.resolve("shop/db.json")).exists();
    check(BANK, BANK, MINUTE + 1);
    assertThat(conf.resolve("shop/db.json")).doesNotExist();
    assertThat(store.history(new Key("shop", "db"))).isEmpty();
    assertThat(conf.resolve("shop/edited.json")).exists();
    assertThat(conf.resolve("shop/mine.json")).exists();
    assertThat(conf.resolve("bank/db.json")).exists();
    assertThat(log.lines()).hasSize(2).anyMatch(line -> line.contains("removed shop/db.json"));
  }

  /** All nodes can leave a product at once, for example because of a wrong tag. */
  @Test
  void keepsTheLastCopyUntilAnotherNodeHadTimeToGetIt() throws Exception {
    other = MemberStatus.FAILED;
    check(BANK, BANK, 1);
    check(BANK, BANK, 9 * MINUTE);
    other = MemberStatus.ALIVE;
    check(BANK, BANK, 10 * MINUTE);
    assertThat(conf.resolve("shop/db.json")).exists();
    check(BANK, BANK, 11 * MINUTE);
    assertThat(conf.resolve("shop/db.json")).doesNotExist();
  }

  @Test
  void keepsTheFilesWhileTheAgentIsDownOrTheTagIsMissing() throws Exception {
    check(BANK, BANK, 1);
    left.restartDelay();
    check(BANK, BANK, MINUTE + 1);
    check(Set.of(), Set.of(), MINUTE + 2);
    check(BANK, BANK, 2 * MINUTE + 1);
    check(BOTH, BOTH, 2 * MINUTE + 2);
    check(BANK, BANK, 3 * MINUTE + 1);
    check(BANK, BOTH, 5 * MINUTE); // Another part of this process keeps the product.
    assertThat(conf.resolve("shop/db.json")).exists();
  }

  @Test
  void remembersSubscriptionsAcrossARestart() throws Exception {
    left = new UnsubscribedProducts(store, files, conf, log);
    check(BANK, BANK, 0);
    check(BANK, BANK, MINUTE);
    assertThat(conf.resolve("shop/db.json")).doesNotExist();
  }

  /**
   * A node that belongs to all products sees a product disappear when the last node of that product
   * goes down.
   */
  @Test
  void keepsTheFilesOfANodeThatBelongsToAllProducts() throws Exception {
    ProductSubscription all = new ProductSubscription(new TreeSet<>(BANK), new TreeSet<>(), true);
    check(all, BANK, 1);
    check(all, BANK, 2 * MINUTE);
    assertThat(conf.resolve("shop/db.json")).exists();
    check(BANK, BANK, 2 * MINUTE + 1);
    check(BANK, BANK, 3 * MINUTE + 1);
    assertThat(conf.resolve("shop/db.json")).as("after a change of the settings").doesNotExist();
  }

  /** Another process may maintain that product in the same directory. */
  @Test
  void keepsAProductThatTheNodeNeverHad() throws Exception {
    store.apply(Update.of(new Key("other", "db"), 1, JsonObject.EMPTY), "test");
    check(BOTH, BOTH, 1);
    check(BOTH, BOTH, 2 * MINUTE);
    assertThat(conf.resolve("other/db.json")).exists();
  }
}
