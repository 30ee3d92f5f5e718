package io.github.serfhandler.config;

import static io.github.serfhandler.config.Updates.update;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.config.ConfigStore.Drift;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.files.StoreException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests how the store handles configuration that other releases of serf-handler have written. */
class OtherVersionsTest {
  private static final Key KEY = new Key("shop", "db");

  /**
   * A history file as commit 67d2ff01 writes it, with a signed version 2 and an unsigned version 1.
   */
  private static final String RECORD =
      """
      {"format":1,"versions":[{"bytes":12,"origin":"event, signed by ops","sha256":"%s",\
      "signature":"tF2q-5auXwkm5dDQpqrk_0l1FDsuzS_iqpsNofhEoQ3v_ouv1RqMgd8Gfl_kIGUJSxNAqaL4sTKNJySLBVF0BQ",\
      "time":"2026-11-25T08:30:00Z","version":2},{"bytes":12,"origin":"query","sha256":"%s",\
      "time":"2026-11-25T08:29:00Z","version":1}]}
      {"user":"b"}
      {"user":"a"}
      """
          .formatted(version(2, "b").version().sha256(), version(1, "a").version().sha256());

  /** A history file with a signed deletion at version 2. */
  private static final String DELETED =
      """
      {"format":1,"versions":[{"bytes":0,"deleted":true,"origin":"event, signed by ops",\
      "signature":"-yR9QVflw1tJ5_Cdw9nfeepio90A4njyoORjNaPSQCnccKNhLxTW2uXQ2-DQkq2WbMF4UdfnfiD-LvEhtyvoCQ",\
      "time":"2026-11-25T08:30:00Z","version":2}]}

      """;

  @TempDir private Path folder;
  private final List<String> notices = new ArrayList<>();
  private Path record = Path.of("");
  private Path broken = Path.of("");
  private Path file = Path.of("");

  private static Update version(long number, String user) {
    return update("shop", "db", number, user);
  }

  @BeforeEach
  void setUp() throws IOException {
    record = folder.resolve(".serf-handler/config/shop/db.record");
    broken = folder.resolve(".serf-handler/config/shop/db.record.broken");
    file = KEY.file(folder);
    Files.createDirectories(record.getParent());
    Files.createDirectories(file.getParent());
  }

  private LocalStore store() {
    return Updates.store(folder, notices::add);
  }

  private static List<Long> numbers(LocalStore store) throws InterruptedException {
    return store.history(KEY).stream().map(entry -> entry.version().number()).toList();
  }

  @Test
  void readsRecordsThatAreSignedInTheFirstFormat() throws Exception {
    Files.writeString(record, RECORD);
    Files.write(file, version(2, "b").fileBytes());
    assertThat(store().states("shop").get("db").drift()).isEmpty();
    assertThat(numbers(store())).containsExactly(2L, 1L);
    store().apply(version(3, "c"), "test");
    assertThat(numbers(store())).containsExactly(3L, 2L, 1L);
    assertThat(store().history(KEY).get(1).signature().orElseThrow()).startsWith("tF2q");
    assertThat(notices).isEmpty();
  }

  @Test
  void restoresHistoryFilesThatAnotherVersionCouldNotRead() throws Exception {
    Files.writeString(broken, RECORD);
    Files.write(file, version(2, "b").fileBytes());
    Files.writeString(broken.resolveSibling("gone.record.broken"), DELETED);
    LocalStore store = store();
    assertThat(store.states("shop")).containsOnlyKeys("db", "gone");
    assertThat(numbers(store)).containsExactly(2L, 1L);
    assertThat(store.newest(new Key("shop", "gone"))).contains(Version.ofDeletion(2));
    assertThat(record).hasContent(RECORD);
    assertThat(broken).doesNotExist();
    assertThat(notices)
        .containsExactly(
            "restored the history files that another version of serf-handler had renamed to *.broken");
  }

  @Test
  void restoresAHistoryFileWhenTheHistoryIsRead() throws Exception {
    Files.writeString(broken, RECORD);
    Files.write(file, version(2, "b").fileBytes());
    assertThat(numbers(store())).containsExactly(2L, 1L);
  }

  @Test
  void restoresAHistoryFileBeforeAnUpdate() throws Exception {
    Files.writeString(broken, DELETED);
    assertThat(store().apply(version(1, "a"), "test").changed()).isFalse();
    assertThat(store().apply(version(3, "c"), "test").changed()).isTrue();
    assertThat(numbers(store())).containsExactly(3L, 2L);
  }

  @Test
  void keepsARecordAsideIfTheKeyHasChangedSince() throws Exception {
    // Three cases: the key's file was removed, the file has a newer version, or the key was
    // published again.
    Files.writeString(broken, RECORD);
    assertThat(store().states("shop")).isEmpty();
    assertThat(file).doesNotExist();
    Files.write(file, version(3, "c").fileBytes());
    assertThat(store().state(KEY).drift()).contains(Drift.UNMANAGED);
    Files.writeString(broken, DELETED);
    assertThat(store().state(KEY).drift()).contains(Drift.UNMANAGED);
    Files.delete(broken);
    store().apply(version(4, "d"), "test");
    Files.writeString(broken, RECORD.replace("\"version\":2", "\"version\":9"));
    assertThat(numbers(store())).containsExactly(4L, 3L);
    assertThat(broken).exists();
    assertThat(notices).isEmpty();
  }

  @Test
  void keepsADamagedRecordAside() throws Exception {
    Files.write(file, version(2, "b").fileBytes());
    for (String damaged : List.of("", "{}", RECORD.replace("\"a\"", "\"x\""), RECORD + "x")) {
      Files.writeString(broken, damaged);
      assertThat(store().state(KEY).drift()).contains(Drift.UNMANAGED);
      assertThat(broken).hasContent(damaged);
    }
  }

  @Test
  void leavesConfigurationOfANewerVersionAlone() throws Exception {
    String newer = "{\"format\":3,\"anything\":[]}\n";
    byte[] published = version(7, "x").fileBytes();
    for (String key : List.of("db", "limits")) {
      Files.writeString(record.resolveSibling(key + ".record"), newer);
      Files.write(file.resolveSibling(key + ".json"), published);
    }
    LocalStore store = store();
    assertThat(store.states("shop").values())
        .hasSize(2)
        .allSatisfy(state -> assertThat(state.drift()).contains(Drift.UNREADABLE));
    assertThatThrownBy(() -> store.apply(version(8, "y"), "test"))
        .isInstanceOf(StoreException.class)
        .hasMessageContaining(
            "written by a newer version of serf-handler (format 3); upgrade serf-handler");
    assertThatThrownBy(() -> store.history(KEY)).isInstanceOf(StoreException.class);
    assertThat(record).hasContent(newer);
    assertThat(file).hasContent(new String(published, UTF_8));
    assertThat(notices)
        .singleElement()
        .asString()
        .contains("is left unchanged; upgrade serf-handler");
  }

  /** A signature in the first format could come from another cluster that trusts the same key. */
  @Test
  void keepsLegacySignaturesButAcceptsNoNewOnesOnceTheClusterHasAName() throws Exception {
    SigningKey.Pair pair = SigningKey.generate("ops");
    SigningKey first = SigningKey.parse(pair.text()).withoutCluster();
    List<PublicKey> keys = List.of(pair.publicKey());
    LocalReplica unnamed =
        replica(Trust.of(keys, ClusterIdentity.remembered(folder, Updates.files())));
    assertThat(unnamed.apply(first.sign(version(4, "a")), "event").changed()).isTrue();

    LocalReplica named = replica(Trust.of(keys, ClusterIdentity.of("production")));
    assertThat(store().states("shop").get("db").drift()).isEmpty();
    assertThat(named.newest(KEY).orElseThrow().signature()).isPresent();
    for (Update replayed : List.of(version(5, "staging"), update("shop", "new", 1, "staging"))) {
      assertThatThrownBy(() -> named.apply(first.sign(replayed), "event"))
          .isInstanceOf(RejectedException.class)
          .hasMessageContaining("signed without a cluster name");
    }
    assertThat(store().products()).containsExactly("shop");
    assertThat(store().states("shop")).containsOnlyKeys("db");
    // The key is not reported as accepted, so that a source that this node watches publishes it
    // again.
    assertThat(named.isAccepted(KEY)).isFalse();
    assertThat(unnamed.isAccepted(KEY)).isTrue();
  }

  private LocalReplica replica(Trust trust) {
    return new LocalReplica(store(), trust, UpdateValidator.ACCEPT_ALL);
  }
}
