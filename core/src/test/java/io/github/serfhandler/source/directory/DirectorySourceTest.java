package io.github.serfhandler.source.directory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.source.SourceEntry;
import io.github.serfhandler.source.SourceException;
import io.github.serfhandler.source.SourceFeed;
import io.github.serfhandler.source.SourceListing;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests {@code DirectorySource} with a manual clock. The times of listings are given in seconds.
 */
class DirectorySourceTest {
  @TempDir Path temp;

  private final Feed feed = new Feed();
  private long nanos;
  private Path root = Path.of("");
  private DirectorySource source = new DirectorySource(root);

  /** Records a listing. */
  private static final class Feed implements SourceFeed {
    /** The values accumulated over all listings, as a watcher of the source would know them. */
    final Map<String, String> known = new TreeMap<>();

    final List<String> lines = new ArrayList<>();
    final Set<String> present = new TreeSet<>();

    @Override
    public void found(List<SourceEntry> entries) {
      for (SourceEntry entry : entries) {
        String text = entry.value().orElseThrow().text();
        lines.add(entry.key().toString() + " " + entry.format() + " " + text);
        present.add(entry.key().toString());
        known.put(entry.key().toString(), text);
      }
    }

    @Override
    public void present(Key key) {
      present.add(key.toString());
    }

    @Override
    public void unusable(Key key, String reason) {
      present(key);
      lines.add("unusable " + key.toString() + " " + reason);
    }

    @Override
    public void unreadable(String product, String reason) {
      known.keySet().stream().filter(key -> key.startsWith(product + "/")).forEach(present::add);
      lines.add("unreadable " + product + " " + reason);
    }

    @Override
    public void skipped(String name, String reason) {
      lines.add("skipped " + name + " " + reason);
    }

    @Override
    public void hint(String text) {
      lines.add("hint " + text);
    }
  }

  @BeforeEach
  void createRoot() throws IOException {
    root = Files.createDirectory(temp.resolve("root"));
    source = source(100);
  }

  private DirectorySource source(int maxKeys) {
    return new DirectorySource(root, DirectorySource.SETTLE_TIME, maxKeys, () -> nanos);
  }

  /** Lists the tree at this time and returns the reported entries without unchanged keys. */
  private List<String> listAt(double seconds) throws Exception {
    nanos = (long) (seconds * 1e9);
    feed.lines.clear();
    feed.present.clear();
    SourceListing listing = source.list(feed);
    if (listing.complete()) {
      feed.known.keySet().retainAll(feed.present);
    }
    return List.copyOf(feed.lines);
  }

  private Path write(String path, String text) throws IOException {
    Path file = root.resolve(path);
    Files.createDirectories(file.getParent());
    return Files.writeString(file, text);
  }

  /** Replaces a file with a rename. */
  private void replace(String path, String text) throws IOException {
    Files.move(write(path + ".new", text), root.resolve(path), StandardCopyOption.ATOMIC_MOVE);
  }

  private static void delete(Path directory) throws IOException {
    try (Stream<Path> paths = Files.walk(directory)) {
      for (Path path : paths.sorted(Comparator.reverseOrder()).toList()) {
        Files.delete(path);
      }
    }
  }

  @Test
  @Tag("slow")
  void noticesWhatIsWrittenInPlaceAmongManyFiles() throws Exception {
    source = source(10_000);
    List<String> changed = new ArrayList<>();
    for (int i = 0; i < 2100; i++) {
      write("shop/k" + i + ".json", "{}");
    }
    int old = listAt(0).size(); // These files were written more than 2 s ago.
    assertThat(listAt(2)).hasSize(2100 - old);
    for (int i = 0; i < 2100; i += 300) {
      write("shop/k" + i + ".json", "{\"a\":1}");
    }
    // It takes 11 s to check all files, plus a quiet period of 2 s.
    for (int second = 3; second < 16; second++) {
      changed.addAll(listAt(second));
      assertThat(feed.present).hasSize(2100);
    }
    assertThat(changed).hasSize(7).allMatch(line -> line.endsWith("{\"a\":1}"));
    assertThat(listAt(16)).isEmpty();
    assertThat(source.isUnchanged()).isTrue();
    write("shop/k1500.json", "{\"a\":23}");
    int polls = 0;
    while (polls < 11 && source.isUnchanged()) {
      polls++;
    }
    assertThat(polls).isLessThan(11);
    assertThat(listAt(23)).isEmpty();
    assertThat(listAt(26)).containsExactly("shop/k1500 JSON {\"a\":23}");
    assertThat(source.isUnchanged()).isTrue();
    write("blog/db.json", "{}");
    assertThat(source.isUnchanged()).isFalse();
  }

  @Test
  void reportsEachFileOnceItIsQuiet() throws Exception {
    write("shop/db.json", "{}");
    write("shop/web.yml", "a: 1");
    write("blog/db.yaml", "a: 2");
    assertThat(listAt(0)).isEmpty();
    assertThat(feed.present).containsExactly("blog/db", "shop/db", "shop/web");
    assertThat(listAt(2))
        .containsExactly("blog/db YAML a: 2", "shop/db JSON {}", "shop/web YAML a: 1");
    assertThat(listAt(3)).isEmpty();
    replace("shop/db.json", "{\"a\":2}");
    Files.move(root.resolve("shop/web.yml"), root.resolve("shop/web.json"));
    assertThat(listAt(4)).isEmpty();
    assertThat(listAt(6)).containsExactly("shop/db JSON {\"a\":2}", "shop/web JSON a: 1");
  }

  @Test
  void readsAChangedFileOnlyAfterTheListingThatPublishesIt() throws Exception {
    Key key = Key.parse("shop/db");
    assertThat(listAt(0)).isEmpty();
    Files.writeString(Files.createDirectory(root.resolve("shop")).resolve("db.json"), "{}");
    for (int seconds : List.of(1, 4, 5)) { // The file is unknown, settling, and then reported.
      assertThatThrownBy(() -> source.readListed(key)).hasMessageContaining("has just changed");
      assertThat(listAt(seconds)).hasSize(seconds == 4 ? 1 : 0);
    }
    assertThat(source.readListed(key)).isPresent();
  }

  @Test
  void readsAFileThatGrowsWithPausesOnceItIsComplete() throws Exception {
    Path file = write("shop/db.yml", "a: 0\n");
    listAt(0);
    for (int i = 0; i < 5; i++) {
      Files.writeString(file, "b" + i + ": 1\n", StandardOpenOption.APPEND);
      assertThat(listAt(1 + i * 1.5)).isEmpty();
    }
    assertThat(listAt(9)).singleElement().asString().contains("a: 0", "b0: 1", "b4: 1");
  }

  @Test
  void readsAFileThatKeepsChangingOnceItIsQuiet() throws Exception {
    Path log = write("shop/log.json", "{");
    listAt(0);
    for (int i = 1; i < 10; i++) {
      Files.writeString(log, " ", StandardOpenOption.APPEND);
      assertThat(listAt(i)).isEmpty();
    }
    replace("shop/log.json", "{\"i\":1}");
    listAt(11);
    assertThat(listAt(13)).containsExactly("shop/log JSON {\"i\":1}");
  }

  @Test
  void aMissingFileCountsAsDeletedAfterSeconds() throws Exception {
    for (int i = 0; i < 20; i++) {
      write("shop/k" + i + ".json", "{\"v\":1}");
    }
    listAt(0);
    listAt(2);
    // The directory is missing for a moment.
    Path away = Files.move(root.resolve("shop"), temp.resolve("away"));
    assertThat(listAt(10)).isEmpty();
    Files.move(away, root.resolve("shop"));
    assertThat(listAt(17)).isEmpty();
    assertThat(feed.present).hasSize(20);
    // Update the directory as git does: delete the old files, then write the new ones one by one.
    delete(root.resolve("shop"));
    assertThat(listAt(20)).isEmpty();
    for (int i = 0; i < 19; i++) {
      write("shop/k" + i + ".json", "{\"v\":2}");
    }
    listAt(21);
    assertThat(listAt(24)).hasSize(19).contains("shop/k18 JSON {\"v\":2}");
    assertThat(feed.known).containsKey("shop/k19");
    assertThatThrownBy(() -> source.read(new Key("shop", "k19")))
        .isInstanceOf(SourceException.class)
        .hasMessageContaining("shop/k19 in the directory " + root + " is missing");
    listAt(28);
    assertThat(feed.present).doesNotContain("shop/k19").hasSize(19);
    assertThat(source.read(new Key("shop", "k19"))).isEmpty();
  }

  @Test
  void noMissingFileCountsAsDeletedWhileOthersVanish() throws Exception {
    for (int i = 0; i < 4; i++) {
      write("shop/k" + i + ".json", "{}");
    }
    listAt(0);
    listAt(2);
    for (int i = 0; i < 4; i++) {
      Files.delete(root.resolve("shop/k" + i + ".json"));
      listAt(10 + 7 * i);
      assertThat(feed.known).hasSize(4);
    }
    listAt(39);
    assertThat(feed.known).isEmpty();
  }

  @Test
  void aMissingRootIsAnError() throws Exception {
    Files.delete(root);
    assertThatThrownBy(() -> listAt(0))
        .isInstanceOf(SourceException.class)
        .hasMessage(
            "the directory "
                + root
                + " cannot be read: it does not exist; create it, or specify another directory");
    assertThatThrownBy(() -> source.read(new Key("shop", "db")))
        .isInstanceOf(SourceException.class);
    Files.createFile(root);
    assertThatThrownBy(() -> listAt(1))
        .isInstanceOf(SourceException.class)
        .hasMessageContaining("it is not a directory");
    assertThat(feed.lines).isEmpty();
  }

  @Test
  void followsALinkToAnotherDirectory() throws Exception {
    Files.delete(root);
    Path first = Files.createDirectories(temp.resolve("first/shop"));
    Path second = Files.createDirectories(temp.resolve("second/shop"));
    Files.writeString(first.resolve("db.json"), "{}");
    Files.writeString(second.resolve("web.json"), "{}");
    Files.createSymbolicLink(root, first.getParent());
    listAt(0);
    assertThat(listAt(2)).containsExactly("shop/db JSON {}");
    Path next = Files.createSymbolicLink(temp.resolve("next"), second.getParent());
    Files.move(next, root, StandardCopyOption.ATOMIC_MOVE);
    listAt(3);
    assertThat(listAt(5)).containsExactly("shop/web JSON {}");
    listAt(11);
    assertThat(feed.known).containsOnlyKeys("shop/web");
  }

  @Test
  void followsTheLinksOfAConfigMap() throws Exception {
    write("shop/..one/db.json", "{\"v\":1}");
    write("shop/..two/db.json", "{\"v\":2}");
    write("..one/blog/db.json", "{\"v\":1}");
    write("..two/blog/db.json", "{\"v\":2}");
    Files.createSymbolicLink(root.resolve("shop/..data"), Path.of("..one"));
    Files.createSymbolicLink(root.resolve("shop/db.json"), Path.of("..data", "db.json"));
    Files.createSymbolicLink(root.resolve("..data"), Path.of("..one"));
    Files.createSymbolicLink(root.resolve("blog"), Path.of("..data", "blog"));
    listAt(0);
    assertThat(listAt(2)).containsExactly("blog/db JSON {\"v\":1}", "shop/db JSON {\"v\":1}");
    for (Path data : List.of(root.resolve("..data"), root.resolve("shop/..data"))) {
      Path next = Files.createSymbolicLink(data.resolveSibling("..data_tmp"), Path.of("..two"));
      Files.move(next, data, StandardCopyOption.ATOMIC_MOVE);
    }
    listAt(3);
    assertThat(listAt(5)).containsExactly("blog/db JSON {\"v\":2}", "shop/db JSON {\"v\":2}");
  }

  @Test
  void doesNotFollowLinksOutOfTheTree() throws Exception {
    Path secret = Files.writeString(temp.resolve("secret.json"), "{\"secret\":1}");
    write("shop/db.json", "{}");
    Files.createSymbolicLink(root.resolve("shop/out.json"), secret);
    Files.createSymbolicLink(root.resolve("shop/gone.json"), temp.resolve("nothing"));
    Files.createSymbolicLink(root.resolve("shop/loop.json"), Path.of("loop.json"));
    Files.createSymbolicLink(root.resolve("LICENSE"), secret);
    listAt(0);
    assertThat(listAt(2))
        .hasSize(4)
        .contains("shop/db JSON {}")
        .anyMatch(
            line -> line.startsWith("unusable shop/out cannot be read: it is a symbolic link that"))
        .anyMatch(line -> line.startsWith("unusable shop/gone cannot be read: it does not exist"))
        .anyMatch(line -> line.startsWith("unusable shop/loop cannot be read: "));
    assertThatThrownBy(() -> source.read(new Key("shop", "out")))
        .isInstanceOf(SourceException.class)
        .hasMessageContaining("points outside the directory");
  }

  @Test
  void aProductThatCannotBeReadConcernsNoOther() throws Exception {
    write("blog/a.json", "{}");
    write("mail/a.json", "{}");
    write("shop/a.json", "{}");
    write("shop/b.json", "{}");
    listAt(0);
    listAt(2);
    Path mail = Files.move(root.resolve("mail"), temp.resolve("mail"));
    Path link = Files.createSymbolicLink(root.resolve("mail"), mail);
    Files.createSymbolicLink(root.resolve("loop"), Path.of("loop"));
    Files.createSymbolicLink(root.resolve("lost+found"), mail);
    Files.delete(root.resolve("shop/b.json"));
    write("blog/a.json", "{\"n\":2}");
    listAt(3);
    assertThat(listAt(12))
        .hasSize(3)
        .contains("blog/a JSON {\"n\":2}")
        .anyMatch(line -> line.startsWith("unreadable loop cannot be read: "))
        .anyMatch(
            line -> line.startsWith("unreadable mail cannot be read: it is a symbolic link that"));
    assertThat(feed.known).containsOnlyKeys("blog/a", "mail/a", "shop/a");
    assertThatThrownBy(() -> source.read(new Key("mail", "a")))
        .isInstanceOf(SourceException.class)
        .hasMessageContaining("points outside the directory");

    Files.delete(link);
    Files.move(mail, root.resolve("mail"));
    listAt(13);
    assertThat(listAt(22)).allMatch(line -> line.startsWith("unreadable loop "));
    assertThat(feed.known).containsOnlyKeys("blog/a", "mail/a", "shop/a");
  }

  @Test
  void detectsAFileRewrittenWithTheSameLengthAndTime() throws Exception {
    Path file = write("shop/db.json", "{\"a\":1}");
    FileTime time = Files.getLastModifiedTime(file);
    listAt(0);
    listAt(2);
    // Rewrite the file in place, as "cp -a" and "rsync --inplace --times" do.
    Files.setLastModifiedTime(write("shop/db.json", "{\"a\":3}"), time);
    listAt(3);
    assertThat(listAt(5)).containsExactly("shop/db JSON {\"a\":3}");
  }

  @Test
  void ignoresOtherFiles() throws Exception {
    for (String path :
        List.of(
            "README.md",
            "shop/README.md",
            ".git/config.json",
            ".hidden.json",
            "shop/.hidden.json",
            "shop/.db.json.swp",
            "shop/db.json~",
            "shop/#db.json#",
            "shop/db.json.bak",
            "shop/db",
            "shop/deeper/db.json",
            "no product/notes.txt")) {
      write(path, "secret");
    }
    assertThat(listAt(0)).isEmpty();
    assertThat(feed.present).isEmpty();
  }

  @Test
  void readsUpperCaseEndings() throws Exception {
    write("shop/db.JSON", "{}");
    write("shop/limits.YML", "a: 1");
    listAt(0);
    assertThat(listAt(2)).containsExactly("shop/db JSON {}", "shop/limits YAML a: 1");
    assertThat(source.read(new Key("shop", "limits"))).isPresent();
    write("shop/limits.yml", "a: 1");
    listAt(3);
    assertThat(listAt(5)).singleElement().asString().contains("has several files");
  }

  @Test
  void namesConfigurationOfOtherFormats() throws Exception {
    write("shop/web.properties", "a=1");
    write("shop/README.md", "a");
    assertThat(listAt(0))
        .singleElement()
        .asString()
        .startsWith("hint not read: shop/web.properties;");
  }

  @Test
  void namesConfigurationInDeeperFolders() throws Exception {
    write("shop/db.json", "{}");
    write("shop/eu/db.json", "{}");
    write("shop/logs/today.log", "");
    write("node_modules/library/package.json", "{}");
    assertThat(listAt(0))
        .contains(
            "hint not read: shop/eu/db.json; files must be named PRODUCT/KEY.json, "
                + "with no further subdirectory")
        .noneMatch(line -> line.contains("node_modules"));
  }

  @Test
  void reportsInvalidNames() throws Exception {
    List<String> names =
        List.of(
            "lost.json",
            "my shop/db.json",
            "shop/a b.yml",
            "shop/d..b.json",
            "shop/-x.json",
            "shop/new\nline.json",
            "shop/" + "a".repeat(64) + ".json");
    for (String path : names) {
      write(path, "secret");
    }
    assertThat(listAt(0)).hasSize(names.size()).noneMatch(line -> line.contains("secret"));
    for (String name : names) {
      assertThat(feed.lines).anyMatch(line -> line.startsWith("skipped " + name + " "));
    }
  }

  @Test
  void passesOverWhatOtherProgramsLeave() throws Exception {
    write("shop/db.json", "{}");
    for (String name :
        List.of(
            ".db.json.swp",
            ".#db.json",
            "#db.json#",
            "db.json~",
            "db.json.orig",
            "db.json.rej",
            "db.json.bak",
            "._db.json",
            ".DS_Store",
            "Thumbs.db",
            ".gitkeep",
            "4913",
            "README.md",
            "README")) {
      write("shop/" + name, "x");
      write(name, "x");
      write("lost+found/" + name, "x");
    }
    write("..2026_12_24/db.json", "{}");
    Files.createSymbolicLink(root.resolve("..data"), Path.of("..2026_12_24"));
    assertThat(listAt(0)).isEmpty();
    assertThat(listAt(2)).containsExactly("shop/db JSON {}");
  }

  @Test
  void rejectsAKeyWithTwoFilesUntilOneIsRemoved() throws Exception {
    Path json = write("shop/db.json", "{}");
    write("shop/db.yml", "a: 1");
    listAt(0);
    String problem = "has several files with different extensions; keep only one";
    assertThat(listAt(2)).containsExactly("unusable shop/db " + problem);
    assertThatThrownBy(() -> source.read(new Key("shop", "db")))
        .isInstanceOf(SourceException.class)
        .hasMessage("shop/db in the directory " + root + " " + problem);
    Files.delete(json);
    listAt(3);
    assertThat(listAt(5)).containsExactly("shop/db YAML a: 1");
  }

  @Test
  void doesNotOpenSpecialOrTooLongFiles() throws Exception {
    write("shop/db.json", "x".repeat(Update.MAX_FILE_BYTES + 1));
    write("shop/web.json", "x".repeat(Update.MAX_FILE_BYTES));
    Files.createDirectory(root.resolve("shop/folder.json"));
    String pipe = root.resolve("shop/pipe.json").toString();
    assertThat(new ProcessBuilder("mkfifo", pipe).start().waitFor()).isZero();
    listAt(0);
    assertThat(listAt(2))
        .hasSize(4)
        .contains(
            "unusable shop/db " + Update.tooLong(Update.MAX_FILE_BYTES + 1),
            "unusable shop/folder is not a regular file; replace it with one, or remove it",
            "unusable shop/pipe is not a regular file; replace it with one, or remove it")
        .anyMatch(line -> line.startsWith("shop/web JSON xxx"));
    assertThatThrownBy(() -> source.read(new Key("shop", "pipe")))
        .isInstanceOf(SourceException.class);
    String product = root.resolve("crm").toString();
    assertThat(new ProcessBuilder("mkfifo", product).start().waitFor()).isZero();
    assertThatThrownBy(() -> source.read(new Key("crm", "db")))
        .isInstanceOf(SourceException.class)
        .hasMessageContaining("it is not a directory");
  }

  @Test
  @Tag("slow")
  void filesThatAreNoConfigurationNeverCount() throws Exception {
    source = source(3);
    for (int i = 0; i < 1500; i++) {
      write("pictures/" + i + ".png", "");
      write("shop/." + i + ".json", "");
      write("node_modules/package" + i + "/package.json", "{}");
      write(".git/" + i + ".json", "{}");
      write(i + ".txt", "");
    }
    write("shop/db.json", "{}");
    listAt(0);
    assertThat(listAt(2)).containsExactly("shop/db JSON {}");
    // Add files to directories whose listings are cached.
    write("shop/web.json", "{\"n\":1}");
    write("pictures/sizes.json", "{}");
    listAt(3);
    assertThat(listAt(5)).containsExactly("pictures/sizes JSON {}", "shop/web JSON {\"n\":1}");
    write("shop/web.json", "{\"n\":2}");
    Files.delete(root.resolve("pictures/sizes.json"));
    write("blog/db.json", "{}");
    listAt(6);
    assertThat(listAt(15)).containsExactly("blog/db JSON {}", "shop/web JSON {\"n\":2}");
    assertThat(feed.known).containsOnlyKeys("blog/db", "shop/db", "shop/web");
  }

  @Test
  void aProductWithTooManyFilesConcernsNoOther() throws Exception {
    source = source(6);
    for (int i = 0; i < 4; i++) {
      write("fixtures/k" + i + ".json", "{}");
    }
    write("blog/db.json", "{}");
    listAt(0);
    listAt(2);
    assertThat(feed.known).hasSize(5);
    // Above the maximum, new files of the largest product are held back, and all other files are
    // still synced.
    write("fixtures/a.json", "{}");
    write("fixtures/k1.json", "{\"n\":2}");
    write("shop/db.json", "{}");
    listAt(3);
    assertThat(listAt(12))
        .containsExactly(
            "unreadable fixtures has 5 files, and all products together exceed the "
                + "maximum of 6; its new files are not published yet; move files that are not "
                + "configuration to another directory",
            "fixtures/k1 JSON {\"n\":2}",
            "shop/db JSON {}");
    Files.delete(root.resolve("fixtures/k0.json"));
    listAt(13);
    listAt(22);
    assertThat(feed.known).hasSize(6).containsKey("fixtures/a").doesNotContainKey("fixtures/k0");

    for (int i = 10; i < 30; i++) {
      write("fixtures/k" + i + ".json", "{}");
    }
    Files.delete(root.resolve("shop/db.json"));
    write("blog/db.json", "{\"n\":3}");
    listAt(23);
    assertThat(listAt(32))
        .containsExactly(
            "unreadable fixtures has more than 12 files; move files that are not "
                + "configuration to another directory",
            "blog/db JSON {\"n\":3}");
    assertThat(feed.known).hasSize(5).doesNotContainKey("shop/db");
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2})
  void reportsTheFinalStateAfterAnyChanges(long seed) throws Exception {
    Random random = new Random(seed);
    double time = 0;
    for (int i = 0; i < 300; i++) {
      String product = "p" + random.nextInt(3);
      String path = product + "/k" + random.nextInt(6) + ".json";
      switch (random.nextInt(8)) {
        case 0, 1, 2 -> write(path, "{\"n\":" + i + "}");
        case 3, 4 -> replace(path, "{\"n\":" + i + "}");
        case 5, 6 -> Files.deleteIfExists(root.resolve(path));
        default -> {
          if (Files.exists(root.resolve(product))) {
            Files.move(root.resolve(product), temp.resolve("away" + i));
          }
        }
      }
      time += random.nextDouble(4);
      listAt(time);
    }
    listAt(time + 1);
    listAt(time + 10);
    assertThat(feed.known).isEqualTo(files());
  }

  /** Returns the values by key. */
  private Map<String, String> files() throws IOException {
    Map<String, String> there = new TreeMap<>();
    try (Stream<Path> files = Files.walk(root)) {
      for (Path file : files.filter(Files::isRegularFile).toList()) {
        String name = root.relativize(file).toString();
        if (name.endsWith(".json")) {
          there.put(name.substring(0, name.length() - 5), Files.readString(file));
        }
      }
    }
    return there;
  }

  @Test
  void readsTheCurrentContent() throws Exception {
    assertThatThrownBy(() -> source.read(new Key("shop", "db")))
        .isInstanceOf(SourceException.class);
    listAt(0);
    nanos = (long) 10e9;
    assertThat(source.read(new Key("shop", "db"))).isEmpty();
    write("shop/db.yml", "a: 1");
    SourceEntry entry = source.read(new Key("shop", "db")).orElseThrow();
    assertThat(entry.value().orElseThrow().text()).isEqualTo("a: 1");
    assertThat(entry.revision()).isZero();
  }

  @Test
  void hasTheAbsolutePathAsItsName() {
    Path here = Path.of("").toAbsolutePath();
    DirectorySource relative = new DirectorySource(Path.of("a", "..", "conf"));
    assertThat(relative.name()).isEqualTo("directory " + here.resolve("conf"));
    assertThat(relative.identity()).isEqualTo(relative.name());
  }
}
