package io.github.serfhandler.files;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.util.FileFingerprint;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests staged files, which are checked before they replace the target file, and their modes. */
class StagedFileTest {
  @TempDir Path folder;

  private final List<String> notices = new ArrayList<>();
  private final FileStore store = new FileStore(Clock.systemUTC(), notices::add);

  private static ByteBuffer bytes(String text) {
    return ByteBuffer.wrap(text.getBytes(UTF_8));
  }

  private static StagedFile.Options checked(FileAccess access) {
    return new StagedFile.Options(access, false, /* checked= */ true, false);
  }

  private static void commit(StagedFile candidate) {
    FileFingerprint unused = candidate.commit(Optional.empty(), new HashSet<>());
  }

  private static int modeOf(Path file) throws IOException {
    return (int) Files.getAttribute(file, "unix:mode") & 07777;
  }

  private StagedFile stage(Path file, String text, FileAccess access) {
    return store.stage(file, bytes(text), checked(access)).orElseThrow();
  }

  private List<String> names() throws IOException {
    try (Stream<Path> files = Files.list(folder)) {
      return files.map(file -> file.getFileName().toString()).sorted().toList();
    }
  }

  @Test
  void isStagedUnderANameWithTheSameExtension() throws IOException {
    Path file = Files.writeString(folder.resolve("haproxy.cfg"), "old");
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-r-----"));
    try (StagedFile candidate = stage(file, "new", FileAccess.AS_IT_IS)) {
      assertThat(candidate.path()).hasContent("new").hasParent(folder);
      assertThat(candidate.path().toString()).endsWith(".cfg");
      assertThat(modeOf(candidate.path())).isEqualTo(0640);
      assertThat(file).hasContent("old");
      commit(candidate);
    }
    assertThat(file).hasContent("new");
    assertThat(names()).containsExactly("haproxy.cfg");
  }

  @Test
  void isDeletedIfItIsNotUsed() throws IOException {
    Path file = Files.writeString(folder.resolve("f.cfg"), "old");
    stage(file, "new", FileAccess.AS_IT_IS).close();
    assertThat(file).hasContent("old");
    assertThat(names()).containsExactly("f.cfg");
  }

  @Test
  void stagesNothingIfTheFileIsUpToDate() throws IOException {
    Path file = Files.writeString(folder.resolve("f"), "same");
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
    assertThat(store.stage(file, bytes("same"), checked(FileAccess.AS_IT_IS))).isEmpty();
    assertThat(store.stage(file, bytes("same"), checked(FileAccess.mode(0600)))).isEmpty();
    try (StagedFile candidate = stage(file, "same", FileAccess.mode(0644))) {
      commit(candidate);
    }
    assertThat(modeOf(file)).isEqualTo(0644);
  }

  @Test
  void createsANewFileWithItsModeWhateverTheUmask() throws IOException {
    for (int mode : new int[] {0600, 0666, 0440, 02755}) {
      Path file = folder.resolve("f" + mode);
      try (StagedFile candidate = stage(file, "new", FileAccess.mode(mode))) {
        assertThat(modeOf(candidate.path())).isEqualTo(mode);
        commit(candidate);
      }
      assertThat(modeOf(file)).isEqualTo(mode);
      Path written = folder.resolve("w" + mode);
      store.write(written, bytes("new"), FileAccess.mode(mode));
      assertThat(modeOf(written)).isEqualTo(mode);
    }
  }

  @Test
  void neverHasMorePermissionsThanItsMode() throws IOException {
    Path file = Files.writeString(folder.resolve("f"), "open to all");
    Files.setAttribute(file, "unix:mode", 0644);
    try (StagedFile candidate = stage(file, "secret", FileAccess.mode(0600))) {
      assertThat(modeOf(candidate.path())).isEqualTo(0600);
    }
  }

  @Test
  void setsTheModeOfAFileWithTheSameContent() throws IOException {
    Path file = Files.writeString(folder.resolve("f"), "same");
    assertThat(store.write(file, bytes("same"), FileAccess.mode(0604)))
        .isEqualTo(WriteResult.UPDATED);
    assertThat(modeOf(file)).isEqualTo(0604);
    assertThat(store.write(file, bytes("same"), FileAccess.mode(0604)))
        .isEqualTo(WriteResult.UNCHANGED);
  }

  @Test
  void followsALinkAndKeepsIt() throws IOException {
    Files.createDirectory(folder.resolve("d"));
    Path data = Files.writeString(folder.resolve("d").resolve("data"), "old");
    Path link = Files.createSymbolicLink(folder.resolve("f.conf"), Path.of("d", "data"));
    try (StagedFile candidate = stage(link, "new", FileAccess.mode(0600))) {
      assertThat(candidate.path()).hasParent(data.getParent());
      assertThat(candidate.path().toString()).endsWith(".conf");
      commit(candidate);
    }
    assertThat(link).isSymbolicLink();
    assertThat(data).hasContent("new");
    assertThat(modeOf(data)).isEqualTo(0600);
  }

  @Test
  void rejectsUnknownUsersAndGroups() {
    Path file = folder.resolve("f");
    FileAccess user =
        new FileAccess(OptionalInt.empty(), Optional.of("no-such-user"), Optional.empty());
    assertThatThrownBy(() -> store.write(file, bytes("x"), user))
        .isInstanceOf(StoreException.class)
        .hasMessage(
            "cannot write "
                + file
                + ": there is no user no-such-user on this machine; specify an existing name or"
                + " numeric ID, or remove the setting");
    FileAccess group =
        new FileAccess(OptionalInt.empty(), Optional.empty(), Optional.of("no-such-group"));
    assertThatThrownBy(() -> store.stage(file, bytes("x"), checked(group)))
        .isInstanceOf(StoreException.class)
        .hasMessageContaining("there is no group no-such-group on this machine");
    assertThat(file).doesNotExist();
  }

  @Test
  void hasASimpleNameInAPrivateDirectory() throws IOException {
    for (String name : List.of("f", "f.", "f.odd ending", "f." + "x".repeat(17), "ends.in-dash")) {
      try (StagedFile candidate = stage(folder.resolve(name), "x", FileAccess.AS_IT_IS)) {
        assertThat(candidate.path().toString()).endsWith(".tmp");
      }
    }
    assertThat(names()).isEmpty();
  }

  @Test
  void isDeletedAfterItsWriterCrashed() throws IOException {
    Path left = stage(folder.resolve("f.cfg"), "left", FileAccess.AS_IT_IS).path();
    Instant now = Instant.now();
    Files.setLastModifiedTime(left, FileTime.from(now.minus(TempFiles.STALE).minusSeconds(1)));
    Path young = stage(folder.resolve("f.cfg"), "young", FileAccess.AS_IT_IS).path();
    new FileStore(Clock.fixed(now, ZoneOffset.UTC), notices::add)
        .write(folder.resolve("g"), bytes("x"));
    assertThat(left).doesNotExist();
    assertThat(young).exists();
    assertThat(TempFiles.STALE).isGreaterThan(Duration.ofMinutes(10));
  }
}
