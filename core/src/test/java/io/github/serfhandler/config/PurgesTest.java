package io.github.serfhandler.config;

import static io.github.serfhandler.config.Updates.SECURITY;
import static io.github.serfhandler.config.Updates.deletion;
import static io.github.serfhandler.config.Updates.update;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.config.metadata.NodeMetadata;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.config.validation.KeyPattern;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.OptionalInt;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Searches a node's whole directory for values that must be gone, and for those that must stay. */
class PurgesTest {
  private static final String SECRET = "hunter2hunter2";
  private static final Update MARKER = new PurgeMarker(SECURITY, 5).asUpdate(5);
  private static final String OWN = ".serf-handler/config/product1/";
  private static final String FILE = "product1/security.json";

  @TempDir Path conf;

  private static final class Crash extends Error {
    private static final long serialVersionUID = 1;
  }

  private LocalReplica start(int history) {
    return start(history, Integer.MAX_VALUE);
  }

  /** Starts a process that crashes after a number of steps. */
  private LocalReplica start(int history, int steps) {
    ConfigFiles files =
        new ConfigFiles(conf, Updates.files(), OptionalInt.empty()) {
          private int left = steps;

          private void step() {
            if (left-- == 0) {
              throw new Crash();
            }
          }

          @Override
          void writeRecord(Key key, KeyHistoryFile record) {
            super.writeRecord(key, record);
            step();
          }

          @Override
          void writeFile(Key key, byte[] bytes, String access) {
            super.writeFile(key, bytes, access);
            step();
          }

          @Override
          void remove(Path copy) {
            super.remove(copy);
            step();
          }
        };
    return replica(
        new LocalStore(files, ConfigLock.TIMEOUT, 1000, Updates.CLOCK, history, notice -> {}));
  }

  private static LocalReplica replica(LocalStore store) {
    return new LocalReplica(store, Trust.EVERYONE, UpdateValidator.ACCEPT_ALL);
  }

  private static void apply(LocalReplica node, Update... updates) throws InterruptedException {
    for (Update update : updates) {
      var unused = node.facade().applyAll(List.of(update), "test");
    }
  }

  private static String purge(LocalReplica node, Update marker, boolean isSubscribed)
      throws InterruptedException {
    return node.purges().apply(marker, "test", isSubscribed, Duration.ZERO);
  }

  private static void stage(LocalReplica node, Update update) throws InterruptedException {
    node.facade().stage(update, new StagedVersion(update.version(), 1, "a", "a"));
  }

  private void write(String name, String text) throws IOException {
    Files.setLastModifiedTime(
        Files.writeString(conf.resolve(name), text), FileTime.from(Instant.now().minusSeconds(60)));
  }

  private List<Path> grep(String text) throws IOException {
    List<Path> found = new ArrayList<>();
    try (Stream<Path> files = Files.walk(conf)) {
      for (Path file : files.filter(Files::isRegularFile).toList()) {
        if (Files.readString(file).contains(text)) {
          found.add(file);
        }
      }
    }
    return found;
  }

  static IntStream seeds() {
    return IntStream.range(0, Integer.getInteger("seeds", 100));
  }

  private void scatter(SplittableRandom random) throws Exception {
    LocalReplica node = start(10);
    apply(
        node,
        update("product1", "security.record", 1, "neighbour"),
        update("product1", "security.record", 2, "b"));
    if (random.nextBoolean()) {
      write(FILE, SECRET);
    }
    apply(node, update(1, SECRET), update(1, SECRET + " in conflict"));
    if (random.nextBoolean()) {
      write(FILE, "{\"_version\": 99, \"user\": \"" + SECRET + "\"}");
    }
    apply(node, update(2, SECRET + 2));
    if (random.nextBoolean()) {
      node.store().offer(update(3, SECRET));
      JsonObject set =
          JsonObject.builder().put("security", update(3, SECRET).content().orElseThrow()).build();
      node.store().offer(Update.of(new Key("product1", ConfigStore.CHANGE_SET), 3, set));
      stage(node, update(3, SECRET));
      if (random.nextBoolean()) {
        node.facade().giveBack(SECURITY, "");
      }
    }
    for (String name :
        List.of(
            FILE,
            OWN + "security.record",
            OWN + "security.turn",
            OWN + "security.offer",
            OWN + ".serf-handler-1.tmp",
            "product1/.serf-handler-1.tmp",
            ".serf-handler/.serf-handler-new-1.json")) {
      if (random.nextInt(4) == 0) {
        write(name, SECRET);
      }
    }
  }

  @ParameterizedTest
  @MethodSource("seeds")
  @ValueSource(ints = 370) // A rolled-back key whose history file and value file are both damaged.
  @Tag("slow")
  void erasesAllCopiesInAnyOrderAndAfterAnyCrash(int seed) throws Exception {
    SplittableRandom random = new SplittableRandom(seed);
    scatter(random);
    Update marker = MARKER.withNumber(random.nextInt(5, 20));
    List<Update> updates =
        new ArrayList<>(List.of(deletion(5), update(4, SECRET), update(6, "later")));
    updates.removeIf(any -> random.nextBoolean());
    updates.add(marker);
    Collections.shuffle(updates, new Random(random.nextLong()));
    boolean isOlderRelease = random.nextInt(4) == 0;
    for (Update update : updates) {
      try {
        if (isOlderRelease) {
          var unused = start(10).store().applyAll(List.of(update), "test");
        } else {
          apply(start(10, update.equals(marker) ? random.nextInt(10) : -1), update);
        }
      } catch (Crash e) {
        start(10).purges().sweep(/* trims= */ true);
      }
    }
    if (isOlderRelease) {
      start(10).purges().sweep(/* trims= */ true);
    }

    assertThat(grep(SECRET)).isEmpty();
    assertThat(grep("neighbour")).hasSize(1);
    assertThat(grep("later")).hasSize(updates.contains(update(6, "later")) ? 2 : 0);
    assertThat(start(10).store().state(SECURITY).drift()).isEmpty();
  }

  @Test
  void keepsLaterVersionsAndTheirCopies() throws Exception {
    LocalReplica node = start(10);
    apply(node, update(6, "sixth"));
    write(FILE, "{\"_version\": 6, \"user\": \"by hand\"}");
    apply(node, update(7, "seventh"));
    stage(node, update(8, "eighth"));
    node.store().offer(update(9, "ninth"));
    assertThat(purge(node, MARKER.withNumber(50), true)).isEmpty();
    for (String text : List.of("sixth", "by hand", "seventh", "eighth", "ninth")) {
      assertThat(grep(text)).as(text).isNotEmpty();
    }
    write(FILE, "a broken edit");
    apply(node, update(10, "tenth"));
    assertThat(purge(node, MARKER, true)).isEmpty();
    assertThat(grep("a broken edit")).hasSize(1);
  }

  @Test
  void doesNotConfirmWhileAValueWinsAgainstTheDeletion() throws Exception {
    LocalReplica node = start(10);
    apply(node, update(5, SECRET), deletion(5));
    assertThat(purge(node, MARKER, true)).contains("version 5");
    apply(node, update(6, "later"));
    assertThat(grep(SECRET)).isEmpty();
  }

  @Test
  void neitherStagesNorOffersAPurgedVersion() throws Exception {
    LocalReplica node = start(10);
    apply(node, MARKER);
    assertThatThrownBy(() -> stage(node, update(3, SECRET))).isInstanceOf(RejectedException.class);
    assertThatThrownBy(() -> node.store().offer(update(3, SECRET)))
        .isInstanceOf(RejectedException.class);
  }

  @Test
  void needsASignatureOfItsOwn() throws Exception {
    SigningKey.Pair pair = SigningKey.generate("ops");
    SigningKey key = SigningKey.parse(pair.text());
    LocalReplica node =
        new LocalReplica(
            Updates.store(conf), Trust.of(List.of(pair.publicKey())), UpdateValidator.ACCEPT_ALL);
    apply(node, key.sign(update(1, SECRET)), key.sign(deletion(5)));
    write(OWN + "security.edited", SECRET);
    for (boolean isSubscribed : List.of(true, false)) {
      for (Update forged :
          List.of(MARKER, MARKER.withSignature(key.sign(deletion(5)).signature()))) {
        assertThatThrownBy(() -> purge(node, forged, isSubscribed))
            .isInstanceOf(RejectedException.class);
      }
      node.purges().sweep(/* trims= */ true);
      assertThat(grep(SECRET)).hasSize(isSubscribed ? 2 : 1);
      var unused = node.store().forget("product1");
    }
    assertThat(purge(node, key.sign(MARKER), false)).isEmpty();
    assertThat(grep(SECRET)).isEmpty();
    assertThat(node.store().products()).isEmpty();
  }

  @Test
  void worksAtTheKeyLimitAndSurvivesArchiving() throws Exception {
    LocalReplica node =
        replica(
            new LocalStore(
                Updates.configFiles(conf), ConfigLock.TIMEOUT, 1, Updates.CLOCK, 10, notice -> {}));
    apply(node, update(1, SECRET), MARKER, deletion(5));
    assertThat(grep(SECRET)).isEmpty();
    node.store().archive("product1", node.store().names("product1"));
    assertThat(node.newest(MARKER.key())).contains(MARKER);
  }

  @Test
  void isNeitherMetadataNorSubjectToRules() {
    assertThat(NodeMetadata.isKey(MARKER.key().name())).isTrue();
    assertThat(NodeMetadata.of(MARKER.key(), MARKER.content().orElseThrow())).isEmpty();
    assertThat(KeyPattern.parse("*/service.*").matches(MARKER.key())).isFalse();
  }

  @Test
  void reportsAFailureUntilARetrySucceeds() throws Exception {
    LocalReplica node = start(10);
    apply(node, update(1, SECRET), deletion(5));
    Path obstacle = Files.createDirectories(conf.resolve(OWN + "security.edited/obstacle"));
    assertThatThrownBy(() -> purge(node, MARKER, true)).isInstanceOf(StoreException.class);
    node.purges().retry();
    assertThat(node.purges().problems())
        .extracting(Problem::code)
        .containsExactly(ProblemCode.VALUES_NOT_ERASED);
    Files.delete(obstacle);
    node.purges().retry();
    assertThat(node.purges().problems()).isEmpty();
  }

  @Test
  void appliesOnlyALoweredHistoryToStoredVersions() throws Exception {
    apply(start(10), update(1, SECRET), update(2, SECRET + 2), deletion(3));
    for (int history : List.of(10, 2, 1, 0)) {
      start(history).purges().sweep(/* trims= */ true);
      assertThat(start(10).store().history(SECURITY)).hasSize(Math.min(3, history + 1));
    }
    assertThat(grep(SECRET)).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2, 3})
  void recoversAndRollsBackWithoutAHistory(int steps) throws Exception {
    apply(start(0), update(1, SECRET));
    try {
      apply(start(0, steps), update(2, "published"));
    } catch (Crash e) {
      start(0).purges().sweep(/* trims= */ true);
    }
    assertThat(grep(SECRET)).isEmpty();
    stage(start(0), update(3, "staged"));
    start(0).purges().sweep(/* trims= */ true);
    assertThat(conf.resolve(FILE)).content().contains("staged");
    start(0).facade().giveBack(SECURITY, "");
    assertThat(conf.resolve(FILE)).content().contains("published");
  }
}
