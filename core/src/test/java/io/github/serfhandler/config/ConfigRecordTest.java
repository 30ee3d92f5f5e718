package io.github.serfhandler.config;

import static io.github.serfhandler.config.Updates.SECURITY;
import static io.github.serfhandler.config.Updates.deletion;
import static io.github.serfhandler.config.Updates.store;
import static io.github.serfhandler.config.Updates.update;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.config.ConfigStore.Drift;
import io.github.serfhandler.config.ConfigStore.KeyState;
import io.github.serfhandler.config.UpdateResult.Result;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.testing.Damage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests the history files of keys: past versions, deletions, edited configuration files and corrupt
 * history files.
 */
class ConfigRecordTest {
  @TempDir Path folder;

  private final List<String> notices = new ArrayList<>();

  private Path file() {
    return folder.resolve("product1/security.json");
  }

  private Path own(String name) {
    return folder.resolve(".serf-handler/config/product1").resolve(name);
  }

  private Path recordFile() {
    return own("security.record");
  }

  private LocalStore listening() {
    return store(folder, notices::add);
  }

  private KeyState state() throws InterruptedException {
    return listening()
        .states("product1")
        .getOrDefault("security", new KeyState(Optional.empty(), Optional.empty()));
  }

  private List<Entry> found() throws InterruptedException {
    return listening().history(SECURITY);
  }

  private static List<Long> versions(List<Entry> found) {
    return found.stream().map(entry -> entry.version().number()).toList();
  }

  private static String mode(Path path) throws IOException {
    return PosixFilePermissions.toString(Files.getPosixFilePermissions(path));
  }

  @Test
  void recordsAreReadableOnlyByTheirOwner() throws Exception {
    store(folder).apply(update(1, "a"), "query");
    String signature = "A".repeat(SignatureFormat.LENGTH);
    store(folder).apply(update(2, "é\u2028").withSignature(signature), "from n1\n");
    String second = update(2, "é\u2028").version().sha256();
    String first = update(1, "a").version().sha256();
    assertThat(Damage.withoutChecksums(Files.readString(recordFile())))
        .isEqualTo(
            ("{'access':'"
                        + FileStore.access(file())
                        + "','format':1,'versions':[{'bytes':16,'origin':'from n1?','sha256':'"
                        + second
                        + "','signature':'"
                        + signature
                        + "','time':'2026-11-25T08:30:00Z','version':2},{'bytes':12,"
                        + "'origin':'query','sha256':'"
                        + first
                        + "','time':'2026-11-25T08:30:00Z','version':1}]}\n")
                    .replace('\'', '"')
                + "{\"user\":\"é\u2028\"}\n{\"user\":\"a\"}\n");
    assertThat(mode(recordFile())).isEqualTo("rw-------");
    assertThat(mode(file())).isEqualTo("rw-------");
    Entry newest = found().get(0);
    assertThat(newest)
        .isEqualTo(
            new Entry(
                update(2, "é\u2028").version(),
                Updates.TIME,
                "from n1?",
                Optional.of(signature),
                16));
    assertThat(listening().content(SECURITY, update(1, "a").version()))
        .isEqualTo(update(1, "a").content());
    assertThat(listening().content(SECURITY, update(1, "b").version())).isEmpty();
  }

  @Test
  void setsTheModeOfNewFilesAndKeepsThatOfOthers() throws Exception {
    LocalStore store =
        new LocalStore(
            folder, Updates.files(), Clock.systemUTC(), 1, OptionalInt.of(0640), notices::add);
    store.apply(update(1, "a"), "test");
    assertThat(mode(file())).isEqualTo("rw-r-----");
    Files.setPosixFilePermissions(file(), PosixFilePermissions.fromString("rw-r--r--"));
    store.apply(update(2, "b"), "test");
    assertThat(mode(file())).isEqualTo("rw-r--r--");
  }

  /** With a different mode or owner, the application could not read the recreated file. */
  @Test
  void aFileThatReturnsHasTheModeAndOwnerAsBefore() throws Exception {
    LocalStore store = store(folder, notices::add);
    store.apply(update(1, "a"), "test");
    Files.setPosixFilePermissions(file(), PosixFilePermissions.fromString("rw-r-----"));
    if (Files.getAttribute(Path.of("/proc/self"), "unix:uid").equals(0)) {
      Files.setAttribute(file(), "unix:uid", 1234);
      Files.setAttribute(file(), "unix:gid", 4321);
    }
    String access = FileStore.access(file());
    store.apply(deletion(2), "test");
    assertThat(file()).doesNotExist();
    store.apply(update(3, "a"), "test");
    assertThat(FileStore.access(file())).isEqualTo(access).startsWith("640 ");
    store.apply(deletion(4), "test");
    store.apply(deletion(5), "test"); // There is no file to copy the mode and owner from.
    store.apply(update(6, "b"), "test");
    assertThat(FileStore.access(file())).isEqualTo(access);
    // An editor may remove the file briefly, or a user may delete it to have it rewritten.
    Files.delete(file());
    assertThat(store.state(SECURITY).drift()).isEmpty();
    assertThat(FileStore.access(file())).isEqualTo(access);

    LocalStore withMode =
        new LocalStore(
            folder, Updates.files(), Clock.systemUTC(), 1, OptionalInt.of(0600), notices::add);
    withMode.apply(deletion(7), "test");
    withMode.apply(update(8, "c"), "test");
    assertThat(FileStore.access(file())).isEqualTo(access.replace("640 ", "600 "));
  }

  /**
   * Files of the first format are world-readable, and programs that run as other users must also be
   * able to read new files.
   */
  @Test
  void givesANewFileTheModeOfMostOthers() throws Exception {
    LocalStore store = store(folder, notices::add);
    for (String key : List.of("a", "b", "c")) {
      store.apply(update("product1", key, 1, "x"), "test");
      assertThat(mode(folder.resolve("product1/" + key + ".json"))).isEqualTo("rw-------");
    }
    for (String key : List.of("a", "b")) {
      Path file = folder.resolve("product1/" + key + ".json");
      Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-r--r--"));
    }
    store.apply(update(1, "x"), "test");
    assertThat(mode(file())).isEqualTo("rw-r--r--");
    // Unpublished files and the files of other products are ignored.
    for (String name : List.of("d", "e", "f", "g", "h")) {
      Path other = Files.createFile(folder.resolve("product1/" + name + ".json"));
      Files.setPosixFilePermissions(other, PosixFilePermissions.fromString("rw-rw-r--"));
    }
    store.apply(update("product1", "i", 1, "x"), "test");
    assertThat(mode(folder.resolve("product1/i.json"))).isEqualTo("rw-r--r--");
    store.apply(update("product2", "a", 1, "x"), "test");
    assertThat(mode(folder.resolve("product2/a.json"))).isEqualTo("rw-------");
  }

  /**
   * A job that publishes the same content every night must not evict the other versions from the
   * history.
   */
  @Test
  void keepsOneVersionOfEqualContents() throws Exception {
    store(folder).apply(update(1, "a"), "test");
    assertThat(store(folder).apply(update(2, "b"), "test").result()).isEqualTo(Result.APPLIED);
    for (int version = 3; version < 20; version++) {
      UpdateResult result = store(folder).apply(update(version, "b"), "test");
      assertThat(result.result()).isEqualTo(Result.RENEWED);
    }
    assertThat(versions(found())).containsExactly(19L, 1L);
    assertThat(notices).isEmpty();
  }

  @Test
  void limitsTheNumberOfVersions() throws Exception {
    for (int version = 0; version < 15; version++) {
      store(folder).apply(update(version, "a" + version), "test");
    }
    assertThat(versions(found())).containsExactly(14L, 13L, 12L, 11L, 10L, 9L, 8L, 7L, 6L, 5L, 4L);
    store(folder, 1, notices::add).apply(update(15, "b"), "test");
    assertThat(versions(found())).containsExactly(15L, 14L);
    store(folder, 0, notices::add).apply(update(16, "c"), "test");
    assertThat(versions(found())).containsExactly(16L, 15L);
    assertThatThrownBy(() -> store(folder, 101, notices::add))
        .isInstanceOf(IllegalArgumentException.class);
    assertThat(notices).isEmpty();
  }

  @Test
  void limitsOldVersionsToOneMebibyte() throws Exception {
    for (int version = 0; version < 5; version++) {
      store(folder).apply(update(version, version + "x".repeat(400_000)), "test");
    }
    assertThat(versions(found())).containsExactly(4L, 3L, 2L);
    store(folder).apply(update(5, "x".repeat(1_048_000)), "test");
    store(folder).apply(update(6, "y".repeat(1_048_000)), "test");
    assertThat(versions(found())).containsExactly(6L, 5L);
    store(folder).apply(update(7, "a"), "test");
    assertThat(versions(found())).containsExactly(7L, 6L);
    assertThat(state().drift()).isEmpty();
    assertThat(notices).isEmpty();
  }

  @Test
  void deletesTheFileAndRecordsTheDeletion() throws Exception {
    store(folder).apply(update(2, "a"), "test");
    UpdateResult deleted = store(folder).apply(deletion(3), "test");
    assertThat(deleted)
        .isEqualTo(new UpdateResult(Result.APPLIED, Version.ofDeletion(3), Optional.empty()));
    assertThat(file()).doesNotExist();
    assertThat(store(folder).apply(update(2, "b"), "test").result())
        .isEqualTo(Result.OLDER_OR_EQUAL);
    assertThat(store(folder).apply(deletion(3), "test").result()).isEqualTo(Result.OLDER_OR_EQUAL);
    assertThat(file()).doesNotExist();
    assertThat(versions(found())).containsExactly(3L, 2L);
    assertThat(state()).isEqualTo(new KeyState(Optional.of(found().get(0)), Optional.empty()));
    UpdateResult won = store(folder).apply(update(3, "c"), "test");
    assertThat(won.result()).isEqualTo(Result.APPLIED);
    assertThat(won.notice().orElseThrow())
        .startsWith("product1/security version 3 exists both as a value and as a deletion, or");
    assertThat(file()).hasBinaryContent(update(3, "c").fileBytes());
    assertThat(store(folder).apply(deletion(3), "test").result()).isEqualTo(Result.OLDER_OR_EQUAL);
  }

  @Test
  void recordsTheDeletionOfAnUnknownKey() throws Exception {
    assertThat(store(folder).apply(deletion(3), "test").result()).isEqualTo(Result.APPLIED);
    assertThat(store(folder).apply(update(2, "a"), "test").changed()).isFalse();
    assertThat(file().getParent()).doesNotExist();
    assertThat(store(folder).products()).containsExactly("product1");
    assertThat(store(folder).apply(update(4, "a"), "test").changed()).isTrue();
    assertThat(file()).exists();
  }

  @Test
  void doesNotChangeAnEditedFile() throws Exception {
    store(folder).apply(update(1, "a"), "test");
    store(folder).apply(update(2, "b"), "test");
    for (String edit : List.of("{\"_version\":9,\"user\":\"hand\"}", "hand")) {
      Files.writeString(file(), edit);
      Drift expected = edit.equals("hand") ? Drift.BROKEN : Drift.EDITED;
      assertThat(state().drift()).contains(expected);
      store(folder).states("product1");
      assertThat(store(folder).apply(update(2, "b"), "test").result())
          .isEqualTo(Result.OLDER_OR_EQUAL);
      assertThat(store(folder).apply(update(1, "b"), "test").result())
          .isEqualTo(Result.OLDER_OR_EQUAL);
      assertThat(file()).hasContent(edit);
    }
    Files.writeString(file(), "{\"_version\":2,\"user\":\"b\"}");
    assertThat(state().drift()).isEmpty();
    Files.delete(file());
    Files.createDirectory(file());
    assertThat(state().drift()).contains(Drift.BROKEN);
    assertThat(notices).isEmpty();
  }

  @Test
  void savesAnEditedFileBeforeANewerVersionReplacesIt() throws Exception {
    store(folder).apply(update(1, "a"), "test");
    Files.writeString(file(), "{\"_version\":9,\"user\":\"hand\"}");
    UpdateResult applied = store(folder).apply(update(2, "b"), "test");
    assertThat(applied.notice())
        .contains(
            "product1/security.json was edited; replaced by version 2, the old file is kept as"
                + " .serf-handler/config/product1/security.edited");
    assertThat(own("security.edited")).hasContent("{\"_version\":9,\"user\":\"hand\"}");
    assertThat(mode(own("security.edited"))).isEqualTo("rw-------");
    assertThat(file()).hasBinaryContent(update(2, "b").fileBytes());

    Files.writeString(file(), "y".repeat(Update.MAX_FILE_BYTES + 1));
    UpdateResult removed = store(folder).apply(deletion(3), "test");
    assertThat(removed.notice())
        .contains(
            "product1/security.json was not valid configuration (it is 1048577 bytes long); removed by version 3 (deleted), the old file is kept as .serf-handler/config/product1/security.edited");
    assertThat(file()).doesNotExist();
    assertThat(own("security.edited")).hasSize(Update.MAX_FILE_BYTES);
  }

  @Test
  void restoresAFileOnRequest() throws Exception {
    assertThat(store(folder).restore(SECURITY)).isEmpty();
    store(folder).apply(update(1, "a"), "test");
    assertThat(store(folder).restore(SECURITY).orElseThrow().changed()).isFalse();
    Files.writeString(file(), "hand");
    UpdateResult restored = store(folder).restore(SECURITY).orElseThrow();
    assertThat(restored.result()).isEqualTo(Result.APPLIED);
    assertThat(restored.stored()).isEqualTo(update(1, "a").version());
    assertThat(restored.notice().orElseThrow())
        .startsWith("product1/security.json ")
        .contains("line 1, column 1", "version 1")
        .endsWith(" .serf-handler/config/product1/security.edited");
    assertThat(file()).hasBinaryContent(update(1, "a").fileBytes());
    assertThat(own("security.edited")).hasContent("hand");
    Files.writeString(file(), "{\"_version\":1,\"user\":\"a\"}");
    assertThat(store(folder).restore(SECURITY).orElseThrow().notice()).isEmpty();
    assertThat(file()).hasBinaryContent(update(1, "a").fileBytes());
    store(folder).apply(deletion(2), "test");
    Files.writeString(file(), "{}");
    assertThat(store(folder).restore(SECURITY).orElseThrow().changed()).isTrue();
    assertThat(file()).doesNotExist();
  }

  @Test
  void rewritesMissingOrOlderFiles() throws Exception {
    store(folder).apply(update(1, "a"), "test");
    store(folder).apply(update(2, "b"), "test");
    Files.delete(file());
    assertThat(state().drift()).isEmpty();
    assertThat(notices)
        .containsExactly(
            "product1/security.json was missing, probably after a crash; rewritten as version 2 according to its history file");
    assertThat(file()).hasBinaryContent(update(2, "b").fileBytes());
    notices.clear();
    Files.write(file(), update(1, "a").fileBytes());
    listening().apply(update(1, "z"), "test");
    assertThat(notices)
        .containsExactly(
            "product1/security.json had not yet been updated to version 2, probably after a crash; rewritten as version 2 according to its history file");
    assertThat(file()).hasBinaryContent(update(2, "b").fileBytes());
    store(folder).apply(deletion(3), "test");
    Files.write(file(), update(2, "b").fileBytes());
    listening().states("product1");
    assertThat(file()).doesNotExist();
    assertThat(notices)
        .hasSize(2)
        .last()
        .asString()
        .contains("; removed according to its history file");
  }

  @Test
  void acceptsAFileWithoutARecordUntilTheNextUpdate() throws Exception {
    Files.createDirectories(file().getParent());
    Files.writeString(file(), "{\"_version\": \"7\", \"user\": \"a\"}");
    assertThat(state()).isEqualTo(new KeyState(Optional.empty(), Optional.of(Drift.UNMANAGED)));
    assertThat(store(folder).apply(update(6, "b"), "test").stored())
        .isEqualTo(update(7, "a").version());
    assertThat(store(folder).apply(deletion(7), "test").result()).isEqualTo(Result.OLDER_OR_EQUAL);
    assertThat(recordFile()).doesNotExist();
    assertThat(store(folder).apply(update(7, "a"), "test").result())
        .isEqualTo(Result.OLDER_OR_EQUAL);
    assertThat(state()).isEqualTo(new KeyState(Optional.of(found().get(0)), Optional.empty()));
    assertThat(file()).hasContent("{\"_version\": \"7\", \"user\": \"a\"}");
    store(folder).apply(update(8, "b"), "test");
    assertThat(versions(found())).containsExactly(8L, 7L);
    assertThat(own("security.edited")).doesNotExist();
  }

  @Test
  void keepsTheVersionOfAFileWithoutARecordAsHistory() throws Exception {
    Files.createDirectories(file().getParent());
    Files.writeString(file(), "{\"_version\": 7, \"user\": \"a\"}");
    store(folder).apply(update(8, "b"), "test");
    assertThat(versions(found())).containsExactly(8L, 7L);
    assertThat(found().get(1).origin()).isEqualTo("the file");
    assertThat(listening().content(SECURITY, update(7, "a").version()))
        .isEqualTo(update(7, "a").content());
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "\n",
        "hunter2",
        "{}\n",
        "{\"format\":0,\"versions\":[]}\n",
        "{\"format\":1,\"versions\":[]}\n",
        "{\"format\":1,\"versions\":[{\"version\":-1,\"deleted\":true,\"bytes\":0}]}\n\n",
        "{\"format\":1,\"versions\":[{\"version\":1,\"deleted\":true,\"bytes\":0}]}\n",
        "{\"format\":1,\"versions\":[{\"version\":1,\"deleted\":true,\"bytes\":9}]}\n123456789\n",
        "{\"format\":1,\"versions\":[{\"version\":1,\"deleted\":true,\"bytes\":0},"
            + "{\"version\":2,\"deleted\":true,\"bytes\":0}]}\n\n\n",
      })
  void setsABrokenRecordAside(String text) throws Exception {
    store(folder).apply(update(3, "a"), "test");
    Files.writeString(recordFile(), text);
    assertThat(state()).isEqualTo(new KeyState(Optional.empty(), Optional.of(Drift.UNMANAGED)));
    assertThat(notices)
        .singleElement()
        .asString()
        .startsWith(".serf-handler/config/product1/security.record is corrupt (")
        .endsWith(
            "); renamed it to .serf-handler/config/product1/security.record.broken, and"
                + " using product1/security.json as it is")
        .doesNotContain("hunter2", "\n");
    assertThat(recordFile()).doesNotExist();
    assertThat(own("security.record.broken")).hasContent(text);
    Files.writeString(recordFile(), text);
    assertThat(listening().apply(update(2, "a"), "test").result()).isEqualTo(Result.OLDER_OR_EQUAL);
    assertThat(listening().apply(update(4, "b"), "test").result()).isEqualTo(Result.APPLIED);
    assertThat(versions(found())).containsExactly(4L, 3L);
  }

  @Test
  void setsAsideARecordWithAnotherContent() throws Exception {
    store(folder).apply(update(3, "a"), "test");
    Files.writeString(recordFile(), Files.readString(recordFile()).replace("\"a\"", "\"b\""));
    assertThat(listening().content(SECURITY, update(3, "a").version())).isEmpty();
    assertThat(notices)
        .singleElement()
        .asString()
        .contains("SHA-256 of a stored value does not match");
    assertThat(listening().history(SECURITY)).isEmpty();
  }

  @Test
  void ignoresARecordThatIsNotARegularFile() throws Exception {
    store(folder).apply(update(3, "a"), "test");
    Path outside = Files.writeString(folder.resolve("outside"), "precious");
    Files.delete(recordFile());
    Files.createSymbolicLink(recordFile(), outside);
    assertThat(state().drift()).contains(Drift.UNMANAGED);
    assertThat(notices).singleElement().asString().contains("it is not a regular file");
    Files.delete(own("security.record.broken"));
    Process mkfifo = new ProcessBuilder("mkfifo", recordFile().toString()).start();
    assertThat(mkfifo.waitFor()).isZero();
    assertThat(listening().apply(update(4, "a"), "test").changed()).isTrue();
    assertThat(outside).hasContent("precious");
  }

  @Test
  void rejectsSymbolicLinksAmongTheRecords() throws Exception {
    Path outside = Files.createDirectory(folder.resolve("outside"));
    Path config = folder.resolve(".serf-handler/config");
    Path product = Files.createDirectories(config.resolve("product1"));
    Files.createSymbolicLink(own("security.edited"), outside.resolve("x"));
    assertThatThrownBy(() -> store(folder).apply(update(1, "a"), "test"))
        .isInstanceOf(RejectedException.class)
        .hasMessageStartingWith(".serf-handler/config/product1/security.edited ");
    Files.delete(own("security.edited"));
    Files.delete(product);
    Files.createSymbolicLink(product, outside);
    for (int i = 0; i < 2; i++) {
      assertThatThrownBy(() -> store(folder).apply(update(1, "a"), "test"))
          .isInstanceOf(RejectedException.class)
          .hasMessageContaining("is a symbolic link");
      assertThatThrownBy(() -> store(folder).states("product1"))
          .isInstanceOf(RejectedException.class);
      Files.delete(i == 0 ? product : config);
      if (i == 0) {
        Files.delete(config);
      }
      Files.createSymbolicLink(config, outside);
    }
    assertThat(outside).isEmptyDirectory();
    assertThat(file()).doesNotExist();
  }

  @Test
  void rejectsAKeyOverTheLimit() throws Exception {
    LocalStore small = store(Updates.configFiles(folder), Duration.ofSeconds(5), 2);
    small.apply(update("product1", "a", 1, "x"), "test");
    small.apply(update("product2", "b", 1, "x"), "test");
    assertThatThrownBy(() -> small.apply(update("product1", "c", 1, "x"), "test"))
        .isInstanceOf(RejectedException.class)
        .hasMessageStartingWith(
            "cannot store product1/c: this node has reached its limit of 2 keys");
    assertThat(small.apply(update("product1", "a", 2, "x"), "test").changed()).isTrue();
    assertThat(folder.resolve("product1/c.json")).doesNotExist();
  }

  @Test
  void appliesManyUpdatesAtOnce() throws Exception {
    Files.createDirectories(folder.resolve("product1/dir.json"));
    Files.writeString(folder.resolve("product3"), "a file");
    List<Update> updates =
        List.of(
            update(1, "a"),
            update("services.json", "k", 1, "a"),
            update(3, "c"),
            update("product1", "dir", 1, "a"),
            update("product3", "k", 1, "a"),
            update(2, "b"),
            deletion(4),
            update("product2", "other", 1, "a"));
    List<UpdateResult> applied = store(folder).applyAll(updates, "test");
    assertThat(applied)
        .extracting(UpdateResult::result)
        .containsExactly(
            Result.APPLIED,
            Result.REJECTED,
            Result.APPLIED,
            Result.FAILED,
            Result.FAILED,
            Result.OLDER_OR_EQUAL,
            Result.APPLIED,
            Result.APPLIED);
    assertThat(applied.get(3).notice().orElseThrow()).contains("it is a directory");
    assertThat(file()).doesNotExist();
    assertThat(versions(found())).containsExactly(4L, 3L, 1L);
    assertThat(folder.resolve("product2/other.json")).exists();
    assertThat(store(folder).products()).containsExactly("product1", "product2");
    assertThat(store(folder).states("product1").keySet()).containsExactly("dir", "security");
  }

  @Test
  @Tag("slow")
  void readsALongHeadAndKeepsNoOtherFiles() throws Exception {
    String origin = "\u2028".repeat(200);
    for (int version = 0; version < 120; version++) {
      LocalStore store = store(folder, ConfigStore.MAX_HISTORY, notices::add);
      store.apply(
          update(version, "a" + version).withSignature("A".repeat(SignatureFormat.LENGTH)), origin);
    }
    assertThat(found()).hasSize(101);
    assertThat(found().get(0).origin()).hasSize(KeyHistoryFile.MAX_ORIGIN);
    try (Stream<Path> left = Files.list(recordFile().getParent())) {
      assertThat(left).containsExactly(recordFile());
    }
    JsonObject content = listening().content(SECURITY, update(19, "a19").version()).orElseThrow();
    assertThat(content.required("user")).isEqualTo(JsonValue.of("a19"));
  }

  @Test
  void aDamagedFileIsIntactOrReported() throws Exception {
    listening().apply(update(1, "a"), "event");
    listening().apply(update(2, "b"), "event");
    Damage.assertIntactOrReported(
        folder,
        "config/product1/security.record",
        () ->
            List.of(
                state(),
                listening().content(SECURITY, update(1, "a").version()),
                listening().content(SECURITY, update(2, "b").version())));
  }
}
