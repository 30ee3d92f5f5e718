package io.github.serfhandler.files.managed;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.exec.Program;
import io.github.serfhandler.files.DebounceDelay;
import io.github.serfhandler.files.FileAccess;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.files.TextRenderer;
import io.github.serfhandler.files.WriteBatch;
import io.github.serfhandler.files.WriteResult;
import io.github.serfhandler.util.Content;
import io.github.serfhandler.util.Utf8Buffer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests groups of files, their specs and status, and files without commands. */
class ManagedFilesTest {
  @TempDir Path folder;
  private final FileStore store = new FileStore(Clock.systemUTC(), notice -> {});

  @Test
  void groupsFilesWithTheSameReload() {
    Program reload = TextRenderer.program("control", "reload");
    FileSpec a = TextRenderer.file(Path.of("a")).reload(reload).build();
    FileSpec alone =
        TextRenderer.file(Path.of("b")).check(TextRenderer.program("judge", "{}")).build();
    FileSpec same =
        TextRenderer.file(Path.of("d")).reload(TextRenderer.program("control", "reload")).build();
    FileSpec slower =
        TextRenderer.file(Path.of("e"))
            .reload(Program.of(List.of("control", "reload"), Duration.ofSeconds(1)))
            .build();
    FileSpec withVariable =
        TextRenderer.file(Path.of("f")).reload(reload.with(Map.of("NAME", "value"))).build();
    FileSpec other = TextRenderer.file(Path.of("g")).waits(DebounceDelay.DEFAULT).build();
    assertThat(ManagedFiles.groups(List.of(a, alone, same, slower, withVariable, other)))
        .containsExactly(
            List.of(a, same, slower), List.of(alone), List.of(withVariable), List.of(other));
  }

  @Test
  void rejectsTwoFilesWithOnePath() {
    FileSpec one = TextRenderer.file(folder.resolve("a")).waits(DebounceDelay.DEFAULT).build();
    FileSpec two = TextRenderer.file(folder.resolve("b").resolve("..").resolve("a")).build();
    assertThatThrownBy(() -> ManagedFiles.requireDistinct(List.of(one, two)))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageStartingWith("two files have the path ")
        .hasMessageEndingWith("; give one of them another path, or remove it");
  }

  /** For example, two Serf clusters on one machine share /etc/hosts. */
  @Test
  void twoProcessesKeepABlockEachInOneFile() throws IOException {
    Path hosts = Files.writeString(folder.resolve("hosts"), "127.0.0.1 localhost\n");
    List<ManagedFile> files = List.of(shared(hosts, "a"), shared(hosts, "b"));
    for (int round = 0; round < 3; round++) {
      for (int i = 0; i < 2; i++) {
        WriteResult unused =
            files
                .get(i)
                .update(TextRenderer.snapshot("10.0.0." + i), new Utf8Buffer(), store.batch());
      }
    }
    String text = Files.readString(hosts);
    assertThat(text).contains("localhost", "10.0.0.0", "10.0.0.1");
    assertThat(files).extracting(ManagedFile::block).containsExactlyInAnyOrder("", folder + "/a");
    for (int i = 0; i < 2; i++) {
      WriteResult unused =
          files
              .get(i)
              .update(TextRenderer.snapshot("10.0.0." + i), new Utf8Buffer(), store.batch());
    }
    assertThat(hosts).hasContent(text);
  }

  private ManagedFile shared(Path hosts, String confDir) {
    return new ManagedFile(
        FileSpec.of(hosts, new TextRenderer()).block().build(),
        store,
        store.originals(folder.resolve(confDir).resolve(StateFile.FOLDER))) {
      private boolean wasWritten; // The first attempt has not yet seen an edit by another process.

      @Override
      Content render(Snapshot snapshot, Utf8Buffer buffer, boolean isShared)
          throws InterruptedException {
        boolean before = wasWritten;
        wasWritten = true;
        return super.render(snapshot, buffer, before);
      }
    };
  }

  @Test
  void writesAPlainFileOnceWithItsMode() throws IOException {
    TextRenderer renderer = new TextRenderer();
    Path path = folder.resolve("a");
    ManagedFile file =
        new ManagedFile(
            FileSpec.of(path, renderer).access(FileAccess.mode(0600)).build(),
            store,
            store.originals(folder));
    Utf8Buffer buffer = new Utf8Buffer();
    WriteBatch batch = store.batch();
    assertThat(file.update(TextRenderer.snapshot("one"), buffer, batch))
        .isEqualTo(WriteResult.UPDATED);
    assertThat(file.update(TextRenderer.snapshot("one"), buffer, batch))
        .isEqualTo(WriteResult.UNCHANGED);
    assertThat(renderer.rendered).isEqualTo(1);
    assertThat((int) Files.getAttribute(path, "unix:mode") & 0777).isEqualTo(0600);
  }

  /** For example, a user adds a password to a template whose output file is world-readable. */
  @Test
  void hidesAFileFromOtherUsersWhenItShowsItsFirstSecret() throws IOException {
    TextRenderer renderer = new TextRenderer();
    Path path = folder.resolve("a");
    FileGroupFixture fixture = new FileGroupFixture(folder, FileSpec.of(path, renderer).build());
    fixture.offer("one");
    Files.setPosixFilePermissions(path, PosixFilePermissions.fromString("rw-r--r--"));
    fixture.offer("two");
    assertThat(mode(path)).isEqualTo("rw-r--r--");
    renderer.secret = true;
    fixture.offer("three");
    assertThat(mode(path)).isEqualTo("rw-r-----");
    assertThat(fixture.log.lines(System.Logger.Level.WARNING))
        .singleElement()
        .asString()
        .startsWith("WARNING " + path + " now contains published configuration");
    Files.setPosixFilePermissions(path, PosixFilePermissions.fromString("rw-r--r--"));
    fixture.offer("four");
    assertThat(mode(path)).as("somebody wants it so").isEqualTo("rw-r--r--");
  }

  @Test
  void warnsOfNoModeWhenItCreatesAFileWithSecrets() throws IOException {
    TextRenderer renderer = new TextRenderer();
    renderer.secret = true;
    Path path = folder.resolve("a");
    FileGroupFixture fixture = new FileGroupFixture(folder, FileSpec.of(path, renderer).build());
    fixture.offer("one");
    assertThat(mode(path)).isEqualTo("rw-------");
    assertThat(fixture.log.visibleLines()).containsExactly("INFO updated a");
  }

  private static String mode(Path file) throws IOException {
    return PosixFilePermissions.toString(Files.getPosixFilePermissions(file));
  }

  @Test
  void rendersAFileAgainIfItsRendererIsStale() {
    TextRenderer renderer = new TextRenderer();
    FileGroupFixture fixture =
        new FileGroupFixture(
            folder,
            FileSpec.of(folder.resolve("a"), renderer).waits(DebounceDelay.DEFAULT).build());
    fixture.offer("one");
    fixture.offer("one");
    assertThat(renderer.rendered).isEqualTo(1);
    renderer.stale = true;
    fixture.offer("one");
    fixture.pass(DebounceDelay.DEFAULT.min());
    fixture.offer("one");
    assertThat(renderer.rendered).isEqualTo(2);
  }

  @Test
  void writesTheStateOfTheFiles() {
    FileGroupFixture fixture =
        new FileGroupFixture(folder, TextRenderer.file(folder.resolve("a \"quoted\"")).build());
    fixture.offer("one");
    assertThat(GroupStatus.json(List.of(fixture.group.status())).build().indented())
        .contains(
            "a \\\"quoted\\\"\"",
            "\"state\": \"current\"",
            "\"reloadPending\": false",
            "\"reloadOwed\": false")
        .contains("\"updates\": 1");
  }

  @Test
  void removesTheStatusOfRemovedFiles(@TempDir Path folder) throws IOException {
    Path status = Files.createDirectory(folder.resolve(".serf-handler")).resolve("files.json");
    Files.writeString(status, "old");
    FileStore store = new FileStore(Clock.systemUTC(), notice -> {});
    System.Logger log = System.getLogger("test");
    FilesWithoutRules.start(List.of(), store, folder, log).close();
    assertThat(status).doesNotExist();
  }

  /** A container sees only the inode that was mounted into it. */
  @Test
  void setsTheModeOfAFileThatIsWrittenInPlace() throws IOException {
    Path path = Files.writeString(folder.resolve("mounted"), "old");
    Files.setPosixFilePermissions(path, PosixFilePermissions.fromString("rw-r--r--"));
    Object inode = Files.getAttribute(path, "unix:ino");
    FileAccess access = new FileAccess(OptionalInt.of(0640), Optional.empty(), Optional.empty());
    FileSpec spec = FileSpec.of(path, new TextRenderer()).inPlace().access(access).build();
    ManagedFile file = new ManagedFile(spec, store, store.originals(folder.resolve("own")));
    assertThat(file.update(TextRenderer.snapshot("10.0.0.1"), new Utf8Buffer(), store.batch()))
        .isEqualTo(WriteResult.UPDATED);
    assertThat(Files.getAttribute(path, "unix:ino")).isEqualTo(inode);
    assertThat(Files.getPosixFilePermissions(path))
        .isEqualTo(PosixFilePermissions.fromString("rw-r-----"));
  }
}
