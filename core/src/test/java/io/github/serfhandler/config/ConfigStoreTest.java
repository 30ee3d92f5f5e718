package io.github.serfhandler.config;

import static io.github.serfhandler.config.Updates.impatient;
import static io.github.serfhandler.config.Updates.store;
import static io.github.serfhandler.config.Updates.update;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.config.UpdateResult.Result;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.discovery.Discovery;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class ConfigStoreTest {
  @TempDir Path folder;

  private Path file() {
    return folder.resolve("product1/security.json");
  }

  private void assertHolds(Update update) {
    assertThat(file()).hasBinaryContent(update.fileBytes());
  }

  private Path given(String text) throws IOException {
    Files.createDirectories(file().getParent());
    return Files.writeString(file(), text);
  }

  @Test
  void createsDirectoryAndFileForAFirstUpdate() throws InterruptedException {
    UpdateResult applied = store(folder.resolve("new")).apply(update(12, "myUser"), "test");
    assertThat(applied)
        .isEqualTo(
            new UpdateResult(Result.APPLIED, update(12, "myUser").version(), Optional.empty()));
    assertThat(folder.resolve("new/product1/security.json"))
        .hasContent("{\n    \"_version\": 12,\n    \"user\": \"myUser\"\n}\n");
  }

  @Test
  void appliesNewerAndIgnoresOlderVersions() throws Exception {
    LocalStore store = store(folder);
    assertThat(store.apply(update(2, "b"), "test").result()).isEqualTo(Result.APPLIED);
    FileTime old = FileTime.fromMillis(1_000_000);
    Files.setLastModifiedTime(file(), old);
    assertThat(store.apply(update(1, "a"), "test"))
        .isEqualTo(
            new UpdateResult(Result.OLDER_OR_EQUAL, update(2, "b").version(), Optional.empty()));
    assertThat(store.apply(update(2, "b"), "test").result()).isEqualTo(Result.OLDER_OR_EQUAL);
    assertHolds(update(2, "b"));
    assertThat(Files.getLastModifiedTime(file())).isEqualTo(old);
    assertThat(store.apply(update(3, "a"), "test").result()).isEqualTo(Result.APPLIED);
    assertHolds(update(3, "a"));
  }

  private static Update routes(long version, String... names) {
    Map<String, JsonValue> routes = new LinkedHashMap<>();
    for (String name : names) {
      routes.put(name, JsonValue.of(name.length()));
    }
    return Update.of(Updates.SECURITY, version, JsonObject.ofWritten(routes));
  }

  @Test
  void anotherOrderIsAnotherContent() throws Exception {
    LocalStore store = store(folder);
    Update first = routes(1, "/login", "/api/*", "/*");
    store.apply(first, "test");
    assertThat(file())
        .hasContent(
            "{\n    \"/login\": 6,\n    \"/api/*\": 6,\n    \"/*\": 2,\n    \"_version\": 1\n}");
    assertThat(store.apply(first.withNumber(2), "test").result()).isEqualTo(Result.RENEWED);
    Update second = routes(3, "/*", "/login", "/api/*");
    assertThat(store.apply(second, "test").result()).isEqualTo(Result.APPLIED);
    assertHolds(second);
    assertThat(store.history(Updates.SECURITY)).hasSize(2);
    Version old = store.history(Updates.SECURITY).get(1).version();
    assertThat(store.content(Updates.SECURITY, old).orElseThrow().compact())
        .isEqualTo(first.content().orElseThrow().compact());
  }

  /** Nodes that run earlier releases forward an update with its JSON fields sorted. */
  @Test
  void allNodesKeepTheSameOrderOfAVersion() throws Exception {
    List<Update> orders =
        List.of(routes(1, "a", "b", "c"), routes(1, "c", "a", "b"), routes(1, "b", "a", "c"));
    Set<String> files = new HashSet<>();
    for (int first = 0; first < 3; first++) {
      Path node = folder.resolve("node" + first);
      for (int next = 0; next < 3; next++) {
        store(node).apply(orders.get((first + next) % 3), "test");
      }
      assertThat(store(node).history(Updates.SECURITY)).hasSize(1);
      assertThat(store(node).state(Updates.SECURITY).drift()).isEmpty();
      files.add(Files.readString(node.resolve("product1/security.json")));
    }
    String sorted = new String(routes(1, "a", "b", "c").fileBytes(), StandardCharsets.UTF_8);
    assertThat(files).hasSize(1).doesNotContain(sorted);
  }

  /**
   * The signature does not cover the order of the JSON fields, so any cluster member could change
   * the order.
   */
  @Test
  void signedMembersAreSorted() throws Exception {
    Update signed = routes(1, "b", "a").withSignature("x".repeat(86));
    store(folder).apply(signed, "test");
    assertThat(file()).hasContent("{\n    \"_version\": 1,\n    \"a\": 1,\n    \"b\": 1\n}");
    store(folder).apply(routes(1, "b", "a"), "test");
    assertHolds(signed);
  }

  @Test
  void aFileThatWasReorderedByHandIsEdited() throws Exception {
    LocalStore store = store(folder);
    store.apply(routes(1, "c", "a", "b"), "test");
    Files.write(file(), routes(1, "b", "a", "c").fileBytes());
    assertThat(store.state(Updates.SECURITY).drift()).contains(ConfigStore.Drift.EDITED);
    // If an earlier release published the version, a hand-written file may have a different field
    // order.
    store.apply(routes(2, "a", "b", "c"), "test");
    Files.write(file(), routes(2, "b", "a", "c").fileBytes());
    assertThat(store.state(Updates.SECURITY).drift()).isEmpty();
  }

  @Test
  void separatesProductsAndKeys() throws InterruptedException {
    LocalStore store = store(folder);
    store.apply(update("product1", "a", 5, "1a"), "test");
    store.apply(update("product1", "A", 1, "1A"), "test");
    store.apply(update("product2", "a", 2, "2a"), "test");
    store.apply(update("Product2", "a", 1, "x"), "test");
    assertThat(folder.resolve("product1/a.json"))
        .hasBinaryContent(update("product1", "a", 5, "1a").fileBytes());
    assertThat(folder.resolve("product2/a.json"))
        .hasBinaryContent(update("product2", "a", 2, "2a").fileBytes());
  }

  @Test
  void choosesOneOfTwoContentsWithTheSameVersion() throws InterruptedException {
    boolean firstIsLarger = update(1, "x").version().isNewerThan(update(1, "y").version());
    Update larger = update(1, firstIsLarger ? "x" : "y");
    Update smaller = update(1, firstIsLarger ? "y" : "x");
    LocalStore store = store(folder);
    store.apply(smaller, "test");
    UpdateResult won = store.apply(larger, "test");
    assertThat(won.result()).isEqualTo(Result.APPLIED);
    assertThat(won.changed()).isTrue();
    assertThat(won.notice())
        .contains(
            "product1/security version 1 exists with two different contents, or its file was edited; all nodes resolve the conflict alike, and this node keeps the new one. Publish a higher version to choose the content");
    assertHolds(larger);
    UpdateResult lost = store.apply(smaller, "test");
    assertThat(lost.result()).isEqualTo(Result.OLDER_OR_EQUAL);
    assertThat(lost.changed()).isFalse();
    assertThat(lost.notice())
        .hasValueSatisfying(message -> assertThat(message).contains("stored one"));
    assertHolds(larger);
    assertThat(store.apply(larger, "test").notice()).isEmpty();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "''|not JSON: line 1, column 1:",
        "hunter2|not JSON: line 1, column 1:",
        "[]|not a JSON object",
        "{\"user\":\"hunter2\"}|_version is missing",
        "{\"_version\":-1}|_version is not a valid version: ",
        "{\"_version\":\"hunter2\"}|_version is not a valid version: ",
        "{\"_version\":9,\"_version\":9}|not JSON: line 1, column 15: ",
      })
  void treatsABrokenFileAsOldestAndReportsIt(String text, String reason) throws Exception {
    given(text);
    UpdateResult applied = store(folder).apply(update(0, "a"), "test");
    assertThat(applied.result()).isEqualTo(Result.APPLIED);
    assertThat(applied.notice())
        .hasValueSatisfying(message ->
            assertThat(message)
                .startsWith("product1/security.json was not valid configuration (" + reason)
                .endsWith(
                    "); replaced by version 0, the old file is kept as"
                        + " product1/security.json.before-serf-handler")
                .doesNotContain("\n", "hunter2"));
    assertHolds(update(0, "a"));
    assertThat(file().resolveSibling("security.json.before-serf-handler")).hasContent(text);
  }

  @Test
  void treatsAHugeFileAsBroken() throws Exception {
    given(" ".repeat(Update.MAX_FILE_BYTES) + "{");
    assertThat(store(folder).apply(update(0, "a"), "test").notice())
        .hasValueSatisfying(message -> assertThat(message).contains("it is 1048577 bytes long"));
    assertHolds(update(0, "a"));
  }

  @Test
  void usesTheVersionInAnEditedFile() throws Exception {
    given("{\"user\":\"edited\", \"_version\":\"07\"}");
    assertThat(store(folder).apply(update(6, "a"), "test").result())
        .isEqualTo(Result.OLDER_OR_EQUAL);
    assertThat(store(folder).apply(update(7, "edited"), "test").result())
        .isEqualTo(Result.OLDER_OR_EQUAL);
    assertThat(file()).hasContent("{\"user\":\"edited\", \"_version\":\"07\"}");
    assertThat(store(folder).apply(update(8, "a"), "test").result()).isEqualTo(Result.APPLIED);
    assertHolds(update(8, "a"));
  }

  @Test
  void keepsTheModeOfAFile() throws Exception {
    LocalStore store = store(folder);
    store.apply(update(1, "a"), "test");
    Files.setPosixFilePermissions(file(), PosixFilePermissions.fromString("rw-------"));
    store.apply(update(2, "a"), "test");
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file())))
        .isEqualTo("rw-------");
  }

  @Test
  void rejectsADirectoryThatIsALink() throws Exception {
    Path conf = Files.createDirectory(folder.resolve("conf"));
    Path outside = Files.createDirectory(folder.resolve("outside"));
    Files.createSymbolicLink(conf.resolve("product1"), outside);
    assertThatThrownBy(() -> store(conf).apply(update(1, "a"), "test"))
        .isInstanceOf(RejectedException.class)
        .hasMessageStartingWith("product1 ");
    assertThat(outside).isEmptyDirectory();
  }

  @Test
  void rejectsAFileThatIsALink() throws Exception {
    Path conf = Files.createDirectory(folder.resolve("conf"));
    Path outside = Files.writeString(folder.resolve("outside"), "precious");
    Path link = Files.createDirectory(conf.resolve("product1")).resolve("security.json");
    Files.createSymbolicLink(link, outside);
    assertThatThrownBy(() -> store(conf).apply(update(1, "a"), "test"))
        .isInstanceOf(RejectedException.class)
        .hasMessageStartingWith("product1/security.json ");
    Files.delete(link);
    Files.createSymbolicLink(link, folder.resolve("missing"));
    assertThatThrownBy(() -> store(conf).apply(update(1, "a"), "test"))
        .isInstanceOf(RejectedException.class);
    assertThat(outside).hasContent("precious");
    assertThat(folder.resolve("missing")).doesNotExist();
  }

  @Test
  void theConfigurationDirectoryMayBeALink() throws Exception {
    Path real = Files.createDirectory(folder.resolve("real"));
    Path conf = Files.createSymbolicLink(folder.resolve("conf"), real);
    store(conf).apply(update(1, "a"), "test");
    assertThat(real.resolve("product1/security.json")).exists();
  }

  @ParameterizedTest
  @ValueSource(strings = {"services.json", "services.yml", "fakedhosts.txt", "Services.JSON"})
  void rejectsAProductNamedLikeADiscoveryFile(String product) {
    assertThatThrownBy(() -> store(folder).apply(update(product, "k", 1, "a"), "test"))
        .isInstanceOf(RejectedException.class)
        .hasMessageContaining("the name is reserved for a file in the configuration directory");
    assertThat(folder.resolve(product)).doesNotExist();
  }

  @Test
  void rejectsADirectoryInPlaceOfTheFile() throws IOException {
    Files.createDirectories(file());
    assertThatThrownBy(() -> store(folder).apply(update(1, "a"), "test"))
        .isInstanceOf(StoreException.class)
        .hasMessageContaining("it is a directory");
  }

  @Test
  void reportsThatTheDirectoryIsNotWritable() throws IOException {
    Files.writeString(folder.resolve("product1"), "a file");
    assertThatThrownBy(() -> store(folder).apply(update(1, "a"), "test"))
        .isInstanceOf(StoreException.class)
        .hasMessageContaining("ot a directory")
        .hasMessageContaining("; move the file away");
    Path conf = Files.writeString(folder.resolve("conf"), "a file");
    assertThatThrownBy(() -> store(conf).apply(update(1, "a"), "test"))
        .isInstanceOf(StoreException.class)
        .hasMessageStartingWith("cannot lock " + conf + "/.serf-handler/config.lock: ");
    // The lock is released.
    assertThatThrownBy(() -> store(conf).apply(update(1, "a"), "test"))
        .isInstanceOf(StoreException.class);
  }

  @Test
  void doesNotFollowALinkToItsLock() throws Exception {
    Path outside = folder.resolve("outside");
    Path own = Files.createDirectories(folder.resolve("conf/.serf-handler"));
    Files.createSymbolicLink(own.resolve("config.lock"), outside);
    assertThatThrownBy(() -> store(folder.resolve("conf")).apply(update(1, "a"), "test"))
        .isInstanceOf(StoreException.class);
    assertThat(outside).doesNotExist();
  }

  @Test
  void keepsItsLockInTheStateDirectory() throws Exception {
    store(folder).apply(update(1, "a"), "test");
    Path lock = folder.resolve(Discovery.OWN_FOLDER).resolve("config.lock");
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(lock)))
        .isEqualTo("rw-------");
    try (Stream<Path> left = Files.list(file().getParent())) {
      assertThat(left).containsExactly(file());
    }
  }

  @Test
  void timesOutIfAnotherThreadHoldsTheLock() throws Exception {
    ConfigLock lock = new ConfigLock(folder, Updates.files(), ConfigLock.TIMEOUT);
    lock.acquire();
    AtomicReference<Throwable> failure = new AtomicReference<>();
    try {
      Thread other =
          new Thread(() -> {
            try {
              impatient(folder).apply(update(1, "a"), "test");
            } catch (StoreException | InterruptedException e) {
              failure.set(e);
            }
          });
      other.start();
      other.join();
    } finally {
      lock.close();
    }
    assertThat(failure.get())
        .isInstanceOf(StoreException.class)
        .hasMessageContaining(
            ": this process has held the lock for more than 20 ms; it is safe to retry");
    assertThat(file()).doesNotExist();
    assertThat(impatient(folder).apply(update(1, "a"), "test").changed()).isTrue();
  }

  @Test
  void stopsWhenInterrupted() {
    Thread.currentThread().interrupt();
    assertThatThrownBy(() -> store(folder).apply(update(1, "a"), "test"))
        .isInstanceOf(InterruptedException.class);
    assertThat(file()).doesNotExist();
  }

  @Test
  void hasTheNewestVersionAfterConcurrentUpdates() throws Exception {
    List<Future<Integer>> done = new ArrayList<>();
    ExecutorService threads = Executors.newFixedThreadPool(4);
    try {
      for (int t = 0; t < 4; t++) {
        LocalStore store = store(folder);
        List<Integer> versions = new ArrayList<>();
        for (int v = 0; v < 60; v++) {
          versions.add(v);
        }
        Collections.shuffle(versions, new Random(t));
        done.add(
            threads.submit(() -> {
              int changes = 0;
              long seen = -1;
              for (int version : versions) {
                changes += store.apply(update(version, "u" + version), "test").changed() ? 1 : 0;
                long now = stored().version().number();
                assertThat(now).isGreaterThanOrEqualTo(Math.max(seen, version));
                seen = now;
              }
              return changes;
            }));
      }
      int changes = 0;
      for (Future<Integer> one : done) {
        changes += one.get(60, TimeUnit.SECONDS);
      }
      // Each version is applied at most once, by the first thread.
      assertThat(changes).isBetween(1, 60);
    } finally {
      threads.shutdownNow();
    }
    assertHolds(update(59, "u59"));
  }

  private Update stored() throws IOException {
    return Update.ofFile(Updates.SECURITY, Files.readAllBytes(file()));
  }

  /** Without trusted keys, any cluster member can use up the highest version numbers of a key. */
  @Test
  void forgetsOnlyUnsignedVersionsThatLeaveNoRoom() throws Exception {
    LocalStore store = store(folder);
    SigningKey signer = SigningKey.parse(SigningKey.generate("admin").text());
    Update blocked = update("shop", "blocked", Version.MAX_NUMBER, "a");
    Update signed = signer.sign(update("shop", "signed", Version.MAX_NUMBER, "a"));
    Update low = update("shop", "low", Version.MAX_NUMBER / 2, "a");
    assertThat(store.applyAll(List.of(blocked, signed, low), "test")).hasSize(3);
    assertThat(store.forgetBlocked())
        .singleElement()
        .asString()
        .startsWith("removed shop/blocked.json: its version is unsigned");
    assertThat(store.newest(signed.key())).hasValue(signed.version());
    assertThat(store.newest(low.key())).hasValue(low.version());
    assertThat(store.apply(update("shop", "blocked", 1, "b"), "test").changed()).isTrue();
  }
}
