package io.github.serfhandler.config;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.config.ConfigStore.KeyState;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.stream.Stream;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Combinators;
import net.jqwik.api.EdgeCasesMode;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import net.jqwik.api.Tag;

/**
 * The final state does not depend on the order or repetition of updates, on restarts, or on which
 * process applies them first.
 */
class ConfigStorePropertyTest {
  @Property(tries = 20, edgeCases = EdgeCasesMode.NONE)
  @Tag("slow")
  void hasTheSameFilesAfterUpdatesInAnyOrder(
      @ForAll("updates") List<Update> updates, @ForAll Random random)
      throws IOException, InterruptedException {
    Path root = Files.createTempDirectory("config-store");
    try {
      for (Path node : List.of(root.resolve("a"), root.resolve("b"))) {
        List<String> notices = new ArrayList<>();
        // Simulates a short-lived process and the daemon, which share one directory.
        LocalStore[] stores = {store(node, notices), store(node, notices)};
        List<Update> pending = new ArrayList<>(updates);
        for (int i = random.nextInt(4); i > 0; i--) {
          pending.add(updates.get(random.nextInt(updates.size())));
        }
        Collections.shuffle(pending, random);
        while (!pending.isEmpty()) {
          int which = random.nextInt(2);
          int count = Math.min(pending.size(), random.nextInt(3));
          if (count == 1) {
            stores[which].apply(pending.remove(0), "test");
          } else if (count > 1) {
            stores[which].applyAll(pending.subList(0, count), "test");
            pending.subList(0, count).clear();
          } else if (random.nextBoolean()) {
            stores[which] = store(node, notices);
            stores[which].states("product1");
          } else {
            tamper(node, random.nextBoolean() ? "a" : "b", random);
          }
        }
        for (Update one : updates) {
          Optional<UpdateResult> unused = stores[0].restore(one.key());
          assertHolds(node, stores[1], one.key(), updates);
        }
      }
    } finally {
      delete(root);
    }
  }

  private static void assertHolds(Path node, LocalStore store, Key key, List<Update> updates)
      throws InterruptedException {
    Update newest =
        updates.stream()
            .filter(other -> other.key().equals(key))
            .max(Comparator.comparing(Update::version))
            .orElseThrow();
    Path file = node.resolve("product1").resolve(key.name() + ".json");
    if (newest.isDeletion()) {
      assertThat(file).doesNotExist();
    } else {
      assertThat(file).hasBinaryContent(newest.fileBytes());
    }
    List<Entry> found = store.history(key);
    assertThat(found.get(0).version()).isEqualTo(newest.version());
    assertThat(found)
        .extracting(Entry::version)
        .isSortedAccordingTo(Comparator.reverseOrder())
        .doesNotHaveDuplicates();
    for (Entry head : found) {
      Update one =
          updates.stream()
              .filter(each -> each.key().equals(key) && each.version().equals(head.version()))
              .findFirst()
              .orElseThrow();
      assertThat(store.content(key, head.version())).isEqualTo(one.content());
    }
    assertThat(store.states("product1"))
        .containsEntry(key.name(), new KeyState(Optional.of(found.get(0)), Optional.empty()));
  }

  /**
   * Simulates a manual change to the file of a key, provided that the key already has a history
   * file.
   */
  private static void tamper(Path node, String key, Random random) throws IOException {
    Path record = node.resolve(".serf-handler/config/product1").resolve(key + ".record");
    if (!Files.exists(record)) {
      return;
    }
    Path file = node.resolve("product1").resolve(key + ".json");
    Files.createDirectories(file.getParent());
    switch (random.nextInt(3)) {
      case 0 -> Files.deleteIfExists(file);
      case 1 -> Files.writeString(file, "hand");
      default -> Files.writeString(file, "{\"_version\":99,\"user\":\"hand\"}");
    }
  }

  private static LocalStore store(Path node, List<String> notices) {
    return Updates.store(node, notices::add);
  }

  @Provide
  Arbitrary<List<Update>> updates() {
    return Combinators.combine(
            Arbitraries.of("a", "b"),
            Arbitraries.longs().between(0, 3),
            Arbitraries.of("x", "y", "z", ""))
        .as((key, version, user) ->
            user.isEmpty()
                ? Update.ofDeletion(new Key("product1", key), version)
                : Updates.update("product1", key, version, user))
        .list()
        .ofMinSize(1)
        .ofMaxSize(8);
  }

  private static void delete(Path root) throws IOException {
    List<Path> all;
    try (Stream<Path> files = Files.walk(root)) {
      all = files.sorted(Comparator.reverseOrder()).toList();
    }
    for (Path one : all) {
      Files.delete(one);
    }
  }
}
