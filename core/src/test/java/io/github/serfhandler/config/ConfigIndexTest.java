package io.github.serfhandler.config;

import static io.github.serfhandler.config.Updates.deletion;
import static io.github.serfhandler.config.Updates.store;
import static io.github.serfhandler.config.Updates.update;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.config.ConfigIndex.Change;
import io.github.serfhandler.config.ConfigIndex.Refreshed;
import io.github.serfhandler.config.ConfigStore.KeyState;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.schedule.Reactions;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.SortedSet;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ConfigIndexTest {
  private static final List<String> PRODUCTS = List.of("product1", "product2");

  @TempDir Path folder;

  private Path file() {
    return folder.resolve("product1/security.json");
  }

  private static String text(Refreshed refreshed) {
    StringBuilder out = new StringBuilder();
    for (Change change : refreshed.changes()) {
      out.append(change.key());
      out.append(' ').append(change.before().map(ConfigIndexTest::text).orElse("-"));
      out.append(" -> ").append(change.now().map(ConfigIndexTest::text).orElse("-")).append('\n');
    }
    for (String problem : refreshed.problems()) {
      out.append(problem).append('\n');
    }
    return out.toString().strip();
  }

  private static String text(KeyState state) {
    String drift = state.drift().map(word -> " " + word).orElse("");
    return state.version().map(Version::toString).orElse("unmanaged") + drift;
  }

  /**
   * With a clock in the future every file is old; with one in the past each file may change
   * unnoticed.
   */
  @ParameterizedTest
  @ValueSource(longs = {1, -1})
  void reportsChangesSinceThePreviousRefresh(long days) throws Exception {
    LocalStore store = store(folder);
    ConfigIndex index =
        new ConfigIndex(store.facade(), Clock.offset(Clock.systemUTC(), Duration.ofDays(days)));
    assertThat(text(index.refresh(PRODUCTS))).isEmpty();
    String signature = "A".repeat(SignatureFormat.LENGTH);
    store.apply(update(1, "a").withSignature(signature), "test");
    store.apply(update("product2", "k", 3, "x"), "test");
    store.apply(update("product3", "k", 3, "x"), "test");
    assertThat(text(index.refresh(PRODUCTS)))
        .isEqualTo("product1/security - -> version 1\nproduct2/k - -> version 3");
    assertThat(index.keys("product1").get("security"))
        .isEqualTo(
            new KeyState(
                Optional.of(
                    new Entry(
                        update(1, "a").version(),
                        Updates.TIME,
                        "test",
                        Optional.of(signature),
                        12)),
                Optional.empty()));
    assertThat(index.keys("product3")).isEmpty();
    assertThat(text(index.refresh(PRODUCTS))).isEmpty();

    Files.writeString(file(), "hand");
    Files.writeString(folder.resolve("product2/u.json"), "{\"_version\":1}");
    assertThat(text(index.refresh(PRODUCTS)))
        .isEqualTo(
            "product1/security version 1 -> version 1 BROKEN\nproduct2/u - -> unmanaged"
                + " UNMANAGED");
    Files.delete(folder.resolve("product2/u.json"));
    store.apply(update(2, "b"), "test");
    assertThat(index.refresh(new Key("product1", "security")))
        .hasValueSatisfying(
            change -> assertThat(text(change.now().orElseThrow())).isEqualTo("version 2"));
    assertThat(index.refresh(new Key("product1", "other"))).isEmpty();
    assertThat(text(index.refresh(PRODUCTS))).isEqualTo("product2/u unmanaged UNMANAGED -> -");
    store.apply(deletion(3), "test");
    assertThat(text(index.refresh(PRODUCTS)))
        .isEqualTo("product1/security version 2 -> version 3 (deleted)");
    assertThat(text(index.refresh(List.of("product1")))).isEqualTo("product2/k version 3 -> -");
    assertThat(text(index.refresh(List.of("product1")))).isEmpty();
  }

  @Test
  @Tag("slow")
  void noticesWhatIsEditedInPlaceAmongManyFiles() throws Exception {
    LocalStore store = store(folder);
    store.apply(update(1, "a"), "test");
    for (int i = 0; i < 2100; i++) {
      Files.writeString(folder.resolve("product1/" + i + ".json"), "{}");
    }
    Clock later = Clock.offset(Clock.systemUTC(), Duration.ofDays(1));
    ConfigIndex index = new ConfigIndex(store.facade(), later);
    assertThat(index.refresh(PRODUCTS).changes()).hasSize(2101);
    Files.writeString(file(), "hand");
    // Each refresh scans half of the keys.
    assertThat(text(index.refresh(PRODUCTS)) + text(index.refresh(PRODUCTS)))
        .isEqualTo("product1/security version 1 -> version 1 BROKEN");
  }

  @Test
  void rewritesMissingFiles() throws Exception {
    LocalStore store = store(folder, notice -> assertThat(notice).contains("was missing"));
    ConfigIndex index = new ConfigIndex(store.facade(), Clock.systemUTC());
    store.apply(update(1, "a"), "test");
    index.refresh(PRODUCTS);
    Files.delete(file());
    assertThat(text(index.refresh(PRODUCTS))).isEmpty();
    assertThat(file()).hasBinaryContent(update(1, "a").fileBytes());
  }

  /**
   * Anti-entropy and the API share an index in this way: one of them reads the files, and both
   * receive every change once.
   */
  @Test
  void notifiesAllComponentsThatShareItOfEachChange() throws Exception {
    LocalStore store = store(folder);
    store.apply(update("product1", "early", 1, "x"), "test");
    ConfigIndex reader = new ConfigIndex(store.facade(), Clock.systemUTC());
    ConfigIndex follower = reader.share();
    AtomicInteger signals = new AtomicInteger();
    follower.follow(signals::incrementAndGet);
    assertThat(text(reader.refresh(PRODUCTS))).isEqualTo("product1/early - -> version 1");
    assertThat(text(follower.refresh(List.of("product1"))))
        .isEqualTo("product1/early - -> version 1");
    store.apply(update("product1", "late", 1, "x"), "test");
    store.apply(update("product2", "other", 1, "x"), "test");

    assertThat(reader.refresh(new Key("product1", "late"))).isPresent();
    assertThat(signals).hasPositiveValue();
    assertThat(text(reader.refresh(PRODUCTS))).isEqualTo("product2/other - -> version 1");
    assertThat(text(follower.refresh(List.of("product1"))))
        .isEqualTo("product1/late - -> version 1");
    assertThat(text(follower.refresh(List.of("product2"))))
        .isEqualTo(
            "product1/early version 1 -> -\nproduct1/late version 1 -> -\n"
                + "product2/other - -> version 1");
    reader.close();
    store.apply(update("product2", "last", 1, "x"), "test");
    ConfigIndex later = follower.share();
    assertThat(later.refresh(PRODUCTS).changes()).hasSize(4);
    assertThat(text(follower.refresh(List.of("product2"))))
        .isEqualTo("product2/last - -> version 1");
    follower.close();
  }

  /**
   * Another user of the index has seen both the edit and its reversal, and the edit may have had
   * effects.
   */
  @Test
  void reportsAnEditThatWasUndoneBeforeAComponentSawIt() throws Exception {
    LocalStore store = store(folder);
    store.apply(update(1, "a"), "test");
    ConfigIndex reader = new ConfigIndex(store.facade(), Clock.systemUTC());
    ConfigIndex other = reader.share();
    assertThat(reader.refresh(PRODUCTS).changes()).hasSize(1);
    assertThat(other.refresh(PRODUCTS).changes()).hasSize(1);
    byte[] published = Files.readAllBytes(file());
    Files.writeString(file(), "{}");
    assertThat(text(reader.refresh(PRODUCTS)))
        .isEqualTo("product1/security version 1 -> version 1 BROKEN");
    Files.write(file(), published);
    assertThat(text(reader.refresh(PRODUCTS)))
        .isEqualTo("product1/security version 1 BROKEN -> version 1");
    Refreshed seen = other.refresh(PRODUCTS);
    assertThat(seen.changes()).isEmpty();
    assertThat(seen.rewritten()).containsExactly(update(1, "a").key());
    assertThat(other.refresh(PRODUCTS).rewritten()).isEmpty();
  }

  /** Such an update restores the old version first, which must not cause a reload of its own. */
  @Test
  void reportsOneChangeWhenAnUpdateReplacesAnEditedFile() throws Exception {
    store(folder).apply(update(1, "a"), "test");
    Files.writeString(file(), "hand");
    ConfigIndex index = new ConfigIndex(store(folder).facade(), Clock.systemUTC());
    index.refresh(PRODUCTS);
    FutureTask<Refreshed> refresh = new FutureTask<>(() -> index.refresh(PRODUCTS));
    Thread reader = new Thread(refresh);
    ConfigFiles files =
        new ConfigFiles(folder, new FileStore(Updates.CLOCK, notice -> {}), OptionalInt.empty()) {
          @Override
          void writeRecord(Key key, KeyHistoryFile record) {
            reader.start();
            await()
                .until(() -> refresh.isDone() || reader.getState() == Thread.State.TIMED_WAITING);
            super.writeRecord(key, record);
          }
        };
    new LocalStore(files, ConfigLock.TIMEOUT, KeyLimit.MAX, Updates.CLOCK, 1, notice -> {})
        .apply(update(2, "b"), "test");
    assertThat(text(refresh.get())).isEqualTo("product1/security version 1 BROKEN -> version 2");
  }

  @Test
  void continuesWithOtherProductsIfOneFails() throws Exception {
    ConfigIndex index = new ConfigIndex(store(folder).facade(), Clock.systemUTC());
    Path outside = Files.createDirectory(folder.resolve("outside"));
    Files.createSymbolicLink(folder.resolve("product1"), outside);
    store(folder).apply(update("product2", "k", 1, "x"), "test");
    assertThat(text(index.refresh(PRODUCTS)))
        .isEqualTo(
            "product2/k - -> version 1\nproduct1: product1 is a symbolic link, which is not allowed in the configuration directory; replace it with its target");
    assertThat(index.refresh(new Key("product2", "k")).flatMap(Change::now))
        .isEqualTo(Optional.empty());
  }

  /** Earlier releases kept more keys with the same amount of memory. */
  @Test
  void opensMoreKeysThanItHasMemoryForAndSaysSo() throws Exception {
    for (int i = 0; i < 6; i++) {
      store(folder).apply(update("product" + i % 2, "key" + i, 1, "a"), "test");
    }
    List<String> notices = new ArrayList<>();
    LocalStore few =
        new LocalStore(
            Updates.configFiles(folder), ConfigLock.TIMEOUT, 5, Updates.CLOCK, 1, notices::add);
    ConfigIndex index = new ConfigIndex(few.facade(), Clock.systemUTC());
    assertThat(index.refresh(List.of("product0", "product1")).changes()).hasSize(6);
    assertThat(notices).singleElement().asString().startsWith("this node stores 6 keys and will");
    assertThat(few.apply(update("product0", "key0", 2, "b"), "test").changed()).isTrue();
  }

  @Test
  void findsWritesOfOtherProcessesAndEditsByTheirEvents() throws Exception {
    try (ConfigIndex index = new ConfigIndex(store(folder).facade(), Clock.systemUTC())) {
      index.follow(() -> {});
      index.refresh(PRODUCTS);
      for (int number = 1; number <= 2; number++) {
        store(folder).apply(update(number, "a"), "test");
        awaitChange(index, "-> version " + number);
      }
      Files.writeString(file(), "hand");
      awaitChange(index, "BROKEN");
    }
  }

  private static void awaitChange(ConfigIndex index, String end) {
    await()
        .atMost(Reactions.COMPARISON.dividedBy(2))
        .until(() -> text(index.refresh(PRODUCTS)).endsWith(end));
  }

  @Test
  @Tag("slow")
  void examinesOnlyTheWrittenKeyOfALargeProduct() throws Exception {
    store(folder).apply(update(1, "a"), "test");
    for (int i = 0; i < 2100; i++) {
      Files.writeString(folder.resolve("product1/" + i + ".json"), "{}");
    }
    AtomicInteger listings = new AtomicInteger();
    ConfigFiles files =
        new ConfigFiles(folder, new FileStore(Updates.CLOCK, notice -> {}), OptionalInt.empty()) {
          @Override
          SortedSet<String> names(String product) {
            listings.addAndGet(product.equals("product1") ? 1 : 0);
            return super.names(product);
          }
        };
    LocalStore store =
        new LocalStore(files, ConfigLock.TIMEOUT, 5000, Updates.CLOCK, 1, notice -> {});
    try (ConfigIndex index = new ConfigIndex(store.facade(), Clock.systemUTC())) {
      index.follow(() -> {});
      index.refresh(PRODUCTS);
      store(folder).apply(update(2, "b"), "test");
      awaitChange(index, "-> version 2");
      listings.set(0);

      store(folder).apply(update(3, "c"), "test");
      awaitChange(index, "-> version 3");
      store(folder).apply(update(4, "d"), "test");
      index.invalidate();
      assertThat(text(index.refresh(PRODUCTS))).endsWith("-> version 4");
      assertThat(listings).hasValue(0);
    }
  }
}
