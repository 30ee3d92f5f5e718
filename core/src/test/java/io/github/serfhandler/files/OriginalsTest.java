package io.github.serfhandler.files;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.render.Renderer;
import io.github.serfhandler.util.FileFingerprint;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Clock;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class OriginalsTest {
  @TempDir Path folder;

  private final List<String> notices = new ArrayList<>();

  /** Replaces a file as a new process would. */
  private void replace(Path file, String text) {
    FileStore store = new FileStore(Clock.systemUTC(), notices::add);
    store.originals(folder.resolve("own")).keep(file, true);
    store.write(file, text.getBytes(UTF_8));
  }

  private Path copy(String name) {
    return folder.resolve(name + Originals.BACKUP_SUFFIX);
  }

  @Test
  void savesTheOriginalFileOnce() throws IOException {
    Path file = Files.writeString(folder.resolve("a.cfg"), "theirs");
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-r-----"));
    replace(file, "ours");
    replace(file, "ours, too");
    assertThat(copy("a.cfg")).hasContent("theirs");
    assertThat(Files.getPosixFilePermissions(copy("a.cfg")))
        .isEqualTo(PosixFilePermissions.fromString("rw-r-----"));
    assertThat(folder.resolve("a.cfg" + Originals.BACKUP_SUFFIX + ".2")).doesNotExist();
    assertThat(notices)
        .containsExactly(
            file + ": was not written by serf-handler; the old file is kept as " + copy("a.cfg"));
  }

  @Test
  void doesNotSaveItsOwnOrEmptyFiles() throws IOException {
    replace(folder.resolve("new"), "ours");
    replace(folder.resolve("new"), "ours, too");
    replace(Files.writeString(folder.resolve("empty"), ""), "ours");
    assertThat(copy("new")).doesNotExist();
    assertThat(copy("empty")).doesNotExist();
    assertThat(notices).isEmpty();
  }

  @Test
  void remembersItsFilesWhenSomebodyRemovesTheList() throws IOException {
    Path own = Files.createDirectory(folder.resolve("own"));
    Originals running = new FileStore(Clock.systemUTC(), notices::add).originals(own);
    for (String name : List.of("a", "b")) {
      running.keep(folder.resolve(name), true);
      Files.writeString(folder.resolve(name), "ours");
    }
    Files.delete(own.resolve(Originals.LIST));
    running.keep(folder.resolve("a"), true);
    replace(folder.resolve("a"), "ours, too");
    replace(folder.resolve("b"), "ours, too");
    assertThat(copy("a")).doesNotExist();
    assertThat(copy("b")).doesNotExist();
    assertThat(notices).isEmpty();
  }

  @Test
  void neverReplacesAnEarlierCopy() throws IOException {
    Files.writeString(copy("a"), "of last year");
    replace(Files.writeString(folder.resolve("a"), "theirs"), "ours");
    assertThat(copy("a")).hasContent("of last year");
    assertThat(folder.resolve("a" + Originals.BACKUP_SUFFIX + ".2")).hasContent("theirs");
  }

  /** Another user could put a link to a secret in place of the file. */
  @Test
  void keepsACopyFromASharedDirectoryPrivate() throws IOException {
    Path shared = Files.createDirectory(folder.resolve("shared"));
    Files.setPosixFilePermissions(shared, PosixFilePermissions.fromString("rwxrwxrwx"));
    Path file = Files.writeString(shared.resolve("a"), "theirs");
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-r--r--"));
    for (Path beside : List.of(file, folder.resolve("a"))) {
      Path copy = Originals.copy(file, beside, /* link= */ false);
      assertThat(copy).hasContent("theirs").hasParent(beside.getParent());
      assertThat(Files.getPosixFilePermissions(copy))
          .isEqualTo(PosixFilePermissions.fromString("rw-------"));
    }
    assertThat(Originals.copy(file, file, /* link= */ false))
        .hasFileName("a.before-serf-handler.2");
    assertThat(shared).isDirectoryNotContaining("glob:**.tmp");
  }

  @Test
  void undoesAnOverwriteThatWasInterrupted() throws IOException {
    Path file = Files.writeString(folder.resolve("hosts"), "old\n");
    FileStore store = new FileStore(Clock.systemUTC(), notices::add);
    OverwriteJournal journal = store.originals(folder.resolve("own")).journal(file);
    ByteBuffer fresh = ByteBuffer.wrap("new, longer\n".getBytes(UTF_8));
    for (String crashed : List.of("old\n longer\n", "old\n lon", "new\n longer\n", "old\n\0\0")) {
      Files.writeString(file, "old\n");
      journal.begin(fresh);
      Files.writeString(file, crashed);
      journal.repair();
      assertThat(file).hasContent("old\n");
    }
    journal.begin(fresh);
    Files.writeString(file, "edited by hand\n");
    journal.repair();
    Files.writeString(file, "new, longer\n");
    journal.repair(); // The journal is empty.
    assertThat(file).hasContent("new, longer\n");
    try (StagedFile candidate =
        store
            .stage(
                file,
                ByteBuffer.wrap(new byte[] {'x'}),
                new StagedFile.Options(FileAccess.AS_IT_IS, false, false, /* inPlace= */ true))
            .orElseThrow()) {
      Object inode = Files.getAttribute(file, "unix:ino");
      FileFingerprint unused = candidate.commit(Optional.of(journal), new HashSet<>());
      assertThat(Files.getAttribute(file, "unix:ino")).isEqualTo(inode);
    }
    assertThat(file).hasContent("x");
    assertThat(folder.resolve("own")).isEmptyDirectory();
  }

  @Test
  void keepsTheFileIfItCannotBeCopied() throws IOException {
    Path file = Files.writeString(folder.resolve("n".repeat(250)), "theirs");
    assertThatThrownBy(() -> replace(file, "ours"))
        .isInstanceOf(StoreException.class)
        .hasMessageStartingWith("cannot keep a copy of " + file + ": ")
        .hasMessageContaining("name too long");
    assertThat(file).hasContent("theirs");
  }

  @Test
  void doesNotWarnAboutAFileThatAnotherCommandGenerated() throws IOException {
    replace(Files.writeString(folder.resolve("a"), Renderer.HEADER + "global"), "ours");
    replace(
        Files.writeString(folder.resolve("b"), "# Written by serf-handler, which replaces it"),
        "ours");
    assertThat(notices).isEmpty();
    assertThat(copy("a")).exists();
  }
}
