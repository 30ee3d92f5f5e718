package io.github.serfhandler.files;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Clock;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.stream.Stream;
import org.assertj.core.api.InstanceOfAssertFactories;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests owners and permissions, as root and as another user. */
class FileStoreUserIT {
  private static final int OTHER = 54_321;

  @TempDir Path folder;

  @BeforeEach
  void needsRoot() throws IOException {
    assumeTrue(
        Files.getAttribute(folder, "unix:uid").equals(0), "cannot give files away: run as root");
  }

  private List<String> writingAsOther(Path file) throws IOException {
    return asOther("write", file.toString(), "x", "2");
  }

  private List<String> asOther(String... args) throws IOException {
    List<String> all =
        new ArrayList<>(
            List.of("setpriv", "--reuid=" + OTHER, "--regid=" + OTHER, "--clear-groups"));
    all.addAll(StoreProbe.commandFrom(folder.resolve("classes"), args));
    return all;
  }

  private Path directory(String name, String mode) throws IOException {
    // The folder itself is private to root; another user only needs to pass through it.
    Files.setPosixFilePermissions(folder, PosixFilePermissions.fromString("rwx--x--x"));
    Path directory = Files.createDirectory(folder.resolve(name));
    Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString(mode));
    return directory;
  }

  @Test
  void keepsOwnerGroupAndModeOfAnotherUsersFile() throws IOException {
    Path file = Files.writeString(folder.resolve("f"), "old");
    Files.setAttribute(file, "unix:uid", OTHER);
    Files.setAttribute(file, "unix:gid", OTHER + 1);
    Files.setAttribute(file, "unix:mode", 06640);
    List<String> notices = new ArrayList<>();
    new FileStore(Clock.systemUTC(), notices::add).write(file, new byte[] {'x'});
    assertThat(file).hasContent("x");
    assertThat(Files.readAttributes(file, "unix:uid,gid")).containsEntry("uid", OTHER);
    assertThat(Files.getAttribute(file, "unix:gid")).isEqualTo(OTHER + 1);
    assertThat((int) Files.getAttribute(file, "unix:mode") & 07777).isEqualTo(06640);
    assertThat(notices).isEmpty();
  }

  @Test
  void reportsThatItCannotKeepTheOwner() throws IOException, InterruptedException {
    Path file = directory("open", "rwxrwxrwx").resolve("f");
    Files.writeString(file, "old");
    Files.setAttribute(file, "unix:mode", 06664);
    String output = StoreProbe.run(writingAsOther(file));
    assertThat(output)
        .isEqualTo(
            "notice: "
                + file
                + ": owner 0 and group 0 cannot be preserved, because this user lacks "
                + "the permission\nUPDATED\n");
    assertThat(file).hasContent("xx");
    assertThat(Files.getAttribute(file, "unix:uid")).isEqualTo(OTHER);
    // The new owner does not get the permissions of the old one.
    assertThat((int) Files.getAttribute(file, "unix:mode") & 07777).isEqualTo(0664);
  }

  @Test
  void writesToADirectoryThatItCannotList() throws IOException, InterruptedException {
    Path directory = directory("drop", "rwx-wx-wx");
    Path file = directory.resolve("f");
    String output = StoreProbe.run(writingAsOther(file));
    assertThat(output.lines())
        .hasSize(2)
        .first(InstanceOfAssertFactories.STRING)
        .startsWith("notice: " + directory + ": cannot be searched for stale temporary files: ");
    assertThat(output).endsWith("\nUPDATED\n");
    assertThat(file).hasContent("xx");
  }

  @Test
  void rejectsADirectoryThatIsNotWritable() throws IOException, InterruptedException {
    Path directory = directory("closed", "rwxr-xr-x");
    Path file = Files.writeString(directory.resolve("f"), "old");
    String output = StoreProbe.run(writingAsOther(file));
    assertThat(output)
        .startsWith("refused: cannot write " + file + ": permission denied at ")
        .contains(" " + directory + ",")
        .hasLineCount(1);
    assertThat(file).hasContent("old");
    assertThat(directory).isDirectoryNotContaining("glob:**.tmp");
  }

  @Test
  void overwritesAFileInADirectoryThatIsNotWritable() throws IOException, InterruptedException {
    Path file = Files.writeString(directory("closed", "rwxr-xr-x").resolve("f"), "old");
    Files.setAttribute(file, "unix:uid", OTHER);
    Object inode = Files.getAttribute(file, "unix:ino");
    assertThat(StoreProbe.run(writingAsOther(file))).endsWith("UPDATED\n");
    assertThat(file).hasContent("xx");
    assertThat(Files.getAttribute(file, "unix:ino")).isEqualTo(inode);
  }

  private Path homeOfOther() throws IOException {
    Path home = Files.createDirectory(folder.resolve("home"));
    Files.setAttribute(home, "unix:uid", OTHER);
    return home;
  }

  @Test
  void doesNotFollowLinksOfAnotherUser() throws IOException {
    Path victim = Files.writeString(folder.resolve("f"), "secret");
    Path home = homeOfOther();
    Path file = Files.createSymbolicLink(home.resolve("file"), victim);
    Path state = Files.createSymbolicLink(home.resolve("state"), folder);
    Files.setAttribute(file, "unix:uid", OTHER, LinkOption.NOFOLLOW_LINKS);
    Files.setAttribute(state, "unix:uid", OTHER, LinkOption.NOFOLLOW_LINKS);
    FileStore store = new FileStore(Clock.systemUTC(), notice -> {});
    for (Path path : List.of(file, state.resolve("f"), state.resolve("new/f"))) {
      assertThatThrownBy(() -> store.write(path, new byte[] {'x'}))
          .isInstanceOf(StoreException.class)
          .hasMessageContaining("symbolic link");
      assertThatThrownBy(() -> store.read(path, 10)).isInstanceOf(StoreException.class);
    }
    Path inState = state.resolve("f");
    assertThatThrownBy(() -> store.readStart(inState, 10)).isInstanceOf(StoreException.class);
    assertThatThrownBy(() -> store.batch().remove(inState)).isInstanceOf(StoreException.class);
    assertThatThrownBy(
            () -> Directories.open(inState, "rw-------", Set.of(StandardOpenOption.WRITE)))
        .isInstanceOf(IOException.class);
    assertThatThrownBy(() -> Directories.real(state)).isInstanceOf(IOException.class);
    assertThat(victim).hasContent("secret");
    assertThat(folder).isDirectoryNotContaining("glob:**/new");
  }

  @Test
  void ignoresAJournalThatAnotherUserCanWrite() throws IOException {
    Path file = Files.writeString(folder.resolve("hosts"), "old");
    FileStore store = new FileStore(Clock.systemUTC(), notice -> {});
    OverwriteJournal journal = store.originals(homeOfOther().resolve("own")).journal(file);
    journal.begin(ByteBuffer.wrap("new text".getBytes(StandardCharsets.UTF_8)));
    Files.writeString(file, "new");
    journal.repair();
    assertThat(file).hasContent("new");
  }

  @Test
  void doesNotChangeAFileHardLinkedByAnotherUser() throws IOException {
    Path victim = Files.writeString(folder.resolve("f"), "x");
    Path home = homeOfOther();
    Path file = Files.createLink(home.resolve("file"), victim);
    FileStore store = new FileStore(Clock.systemUTC(), notice -> {});
    FileAccess access =
        new FileAccess(
            OptionalInt.of(0666), Optional.of(Integer.toString(OTHER)), Optional.empty());
    store.write(file, ByteBuffer.wrap(new byte[] {'x'}), access);
    assertThat(Files.getAttribute(file, "unix:uid")).isEqualTo(OTHER);
    assertThat(Files.getAttribute(victim, "unix:uid")).isEqualTo(0);
    Files.delete(file);
    Files.createLink(file, victim);
    try (StagedFile candidate =
        store
            .stage(
                file,
                ByteBuffer.wrap(new byte[] {'y'}),
                new StagedFile.Options(FileAccess.AS_IT_IS, false, false, /* inPlace= */ true))
            .orElseThrow()) {
      assertThatThrownBy(() -> candidate.commit(Optional.empty(), new HashSet<>()))
          .isInstanceOf(StoreException.class)
          .hasMessageContaining("hard link");
    }
    assertThat(victim).hasContent("x");
  }

  @Test
  void detectsADirectoryThatIsReplacedMeanwhile() throws IOException {
    Path home = homeOfOther();
    Path real = Files.createDirectory(home.resolve("d"));
    Files.delete(real);
    // The directory was replaced after the path had been resolved.
    Files.createSymbolicLink(real, folder);
    assertThatThrownBy(() -> PrivateDirectory.in(new SafePath(real, true)).close())
        .isInstanceOf(IOException.class)
        .hasMessageContaining("another user replaced");
    assertThat(folder).isDirectoryNotContaining("glob:**/.serf-handler-*");
  }

  /**
   * Otherwise the service would keep the mode that an administrator's umask gave to the files that
   * root created.
   */
  @Test
  void filesOfRootAreAsOpenAsTheDirectoryOfAnotherUser() throws IOException {
    Path home = Files.createDirectory(folder.resolve("home"));
    Files.setAttribute(home, "unix:uid", OTHER);
    Files.setPosixFilePermissions(home, PosixFilePermissions.fromString("rwxrwx---"));
    FileStore store = new FileStore(Clock.systemUTC(), notice -> {});
    store.write(home.resolve("a/f"), new byte[] {'x'});
    store.write(home.resolve("b"), ByteBuffer.wrap(new byte[] {'x'}), FileAccess.mode(0600));
    assertThat(mode(home.resolve("a"))).isEqualTo("rwxrwx---");
    assertThat(mode(home.resolve("a/f"))).isEqualTo("rw-rw----");
    assertThat(mode(home.resolve("b"))).isEqualTo("rw-------");
  }

  private static String mode(Path file) throws IOException {
    return PosixFilePermissions.toString(Files.getPosixFilePermissions(file));
  }

  @Test
  void filesOfRootBelongToTheOwnerOfTheDirectory() throws IOException {
    Path home = Files.createDirectory(folder.resolve("home"));
    Files.setAttribute(home, "unix:uid", OTHER);
    Files.setAttribute(home, "unix:gid", OTHER + 1);
    List<String> notices = new ArrayList<>();
    FileStore store = new FileStore(Clock.systemUTC(), notices::add);
    Path file = home.resolve("a/b/f");
    store.write(file, new byte[] {'x'});
    store.batch().writePrivate(home.resolve("secret"), ByteBuffer.wrap(new byte[] {'x'}));
    Directories.open(home.resolve("c/lock"), "rw-------", Set.of(StandardOpenOption.WRITE)).close();
    FileAccess access = new FileAccess(OptionalInt.empty(), Optional.of("root"), Optional.empty());
    store.write(home.resolve("ours"), ByteBuffer.wrap(new byte[] {'x'}), access);
    try (Stream<Path> all = Files.walk(home)) {
      assertThat(all)
          .extracting(path -> home.relativize(path) + " " + Files.getAttribute(path, "unix:uid"))
          .containsExactlyInAnyOrder(
              " " + OTHER,
              "a " + OTHER,
              "a/b " + OTHER,
              "a/b/f " + OTHER,
              "secret " + OTHER,
              "c " + OTHER,
              "c/lock " + OTHER,
              "ours 0");
    }
    assertThat(Files.getAttribute(file, "unix:gid")).isEqualTo(OTHER + 1);
    assertThat(Files.getPosixFilePermissions(home.resolve("secret")))
        .isEqualTo(PosixFilePermissions.fromString("rw-------"));
    assertThat(notices).isEmpty();
  }

  @Test
  void deletesThePrivateDirectoryOfACrashedRootProcess() throws IOException {
    Path home = Files.createDirectory(folder.resolve("home"));
    Files.setAttribute(home, "unix:uid", OTHER);
    PrivateDirectory crashed = PrivateDirectory.in(new SafePath(home, true));
    Path unused = Files.createFile(crashed.newName());
    List<String> notices = new ArrayList<>();
    new FileStore(Clock.offset(Clock.systemUTC(), TempFiles.STALE.multipliedBy(2)), notices::add)
        .write(home.resolve("f"), new byte[] {'x'});
    assertThat(home).isDirectoryContaining("glob:**/f");
    try (Stream<Path> all = Files.list(home)) {
      assertThat(all).hasSize(1);
    }
    assertThat(notices).isEmpty();
  }

  @Test
  void setsTheOwnerByNameOrNumber() throws IOException {
    Path file = folder.resolve("f");
    FileStore store = new FileStore(Clock.systemUTC(), notice -> {});
    FileAccess number =
        new FileAccess(
            OptionalInt.of(06640),
            Optional.of(Integer.toString(OTHER)),
            Optional.of(Integer.toString(OTHER + 1)));
    store.write(file, ByteBuffer.wrap(new byte[] {'x'}), number);
    assertThat(Files.readAttributes(file, "unix:uid,gid"))
        .containsEntry("uid", OTHER)
        .containsEntry("gid", OTHER + 1);
    assertThat((int) Files.getAttribute(file, "unix:mode") & 07777).isEqualTo(06640);
    FileAccess name = new FileAccess(OptionalInt.empty(), Optional.of("root"), Optional.of("root"));
    assertThat(store.write(file, ByteBuffer.wrap(new byte[] {'x'}), name))
        .isEqualTo(WriteResult.UPDATED);
    assertThat(store.write(file, ByteBuffer.wrap(new byte[] {'x'}), name))
        .isEqualTo(WriteResult.UNCHANGED);
    assertThat(Files.readAttributes(file, "unix:uid,gid"))
        .containsEntry("uid", 0)
        .containsEntry("gid", 0);
    assertThat((int) Files.getAttribute(file, "unix:mode") & 07777).isEqualTo(06640);
  }

  @Test
  void reportsThatItMayNotChangeTheOwner() throws IOException, InterruptedException {
    Path directory = directory("open", "rwxrwxrwx");
    Path file = directory.resolve("f");
    assertThat(StoreProbe.run(asOther("own", file.toString(), "root", "root")))
        .isEqualTo(
            "refused: cannot write "
                + file
                + ": its mode, owner or group cannot be set: Operation not permitted; run as "
                + "root, or remove the settings owner and group\n");
    assertThat(directory).isEmptyDirectory();
  }
}
