package io.github.serfhandler.source.watch;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.source.DeletePolicy;
import io.github.serfhandler.source.SourceException;
import io.github.serfhandler.source.directory.ManualDirectorySource;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Checks that a watched directory that yields no keys for a detectable reason is reported, and that
 * no key is lost.
 */
class DirectoryWithoutKeysTest {
  @TempDir Path temp;

  private WatchingNode node;
  private long nanos;

  private void watch(String directory) throws IOException {
    node =
        new WatchingNode(
            Files.createDirectories(temp.resolve("conf")),
            ManualDirectorySource.of(path(directory), () -> nanos),
            DeletePolicy.ON);
  }

  @AfterEach
  void close() {
    node.close();
  }

  private Path path(String relative) {
    return temp.resolve("repo").resolve(relative);
  }

  private void write(String relative, String text) throws IOException {
    Files.createDirectories(path(relative).getParent());
    Files.writeString(path(relative), text);
  }

  /** Lists repeatedly until files are considered stable or deleted, and returns the problems. */
  private String settle() throws InterruptedException {
    for (int i = 0; i < 3; i++) {
      nanos += TimeUnit.SECONDS.toNanos(10);
      try {
        node.list();
      } catch (SourceException e) {
        node.follower.failed(e);
      }
    }
    return node.follower.problems().toString();
  }

  private boolean isDeleted() throws InterruptedException {
    return node.replica.store().newest(new Key("shop", "db")).orElseThrow().deleted();
  }

  @ParameterizedTest
  @CsvSource({"'', shop", "config, config/shop", "config, config", "sub/config, sub"})
  void reportsASubmoduleThatIsNotCheckedOut(String root, String submodule) throws Exception {
    Path file = path(root).resolve("shop/db.json");
    write(".gitmodules", "[submodule \"x\"]\r\n\tpath = " + submodule + "\r\n\turl = ../x\r\n");
    write(file.toString(), "{}");
    watch(root);
    assertThat(settle()).isEqualTo("[]");

    for (Path gone = file; !gone.equals(path(submodule)); gone = gone.getParent()) {
      Files.delete(gone);
    }
    assertThat(settle()).contains("submodule that is not checked out", "submodule update --init");
    assertThat(isDeleted()).isFalse();

    write(file.toString(), "{}");
    assertThat(settle()).isEqualTo("[]");
  }

  @Test
  void deletesTheLastKeyOfASubmoduleThatIsCheckedOut() throws Exception {
    write(".gitmodules", "[submodule \"shop\"]\n\tpath = shop\n");
    write("shop/.git", "gitdir: ../.git/modules/shop\n");
    write("shop/db.json", "{}");
    watch("");
    assertThat(settle()).isEqualTo("[]");
    Files.delete(path("shop/db.json"));
    assertThat(settle()).doesNotContain("submodule");
    assertThat(isDeleted()).isTrue();
  }

  @ParameterizedTest
  @CsvSource({
    "HEAD objects/info/packs refs/heads/main, bare git repository",
    ".git/HEAD .git/packed-refs, no branch is checked out",
    "prod/shop/db.json, prod/shop/db.json: nested too deeply",
    "shop/eu/db.yml, shop/eu/db.yml: nested too deeply",
    "db.json, db.json: files must be named",
    "shop/app.env, shop/app.env: only .json",
    "shop/db.yml.j2, shop/db.yml.j2: only .json",
    "shop/.db.json, shop/.db.json: hidden",
    "my+shop/db.json, my+shop/db.json: "
  })
  void explainsWhyThereIsNoKey(String files, String reason) throws Exception {
    for (String file : files.split(" ", -1)) {
      write(file, "{}");
    }
    watch("");
    assertThat(settle()).contains(reason);
  }

  @ParameterizedTest
  @ValueSource(strings = {"prod/shop/db.json", "shop/eu/db.json", "db.json", "shop/db.json.gpg"})
  void keepsAKeyWhoseFileIsNoLongerRead(String moved) throws Exception {
    write("shop/db.json", "{}");
    write("blog/db.json", "{}");
    watch("");
    assertThat(settle()).isEqualTo("[]");
    Files.delete(path("shop/db.json"));
    write(moved, "{}");
    assertThat(settle()).contains("the nodes keep shop/db", moved);
    assertThat(isDeleted()).isFalse();
  }

  @ParameterizedTest
  @ValueSource(strings = {"shop/db.json.disabled", "shop/db.env", "shop/old/other.json"})
  void deletesAKeyBesideOtherIgnoredFiles(String other) throws Exception {
    write("shop/db.json", "{}");
    write(other, "{}");
    watch("");
    assertThat(settle()).isEqualTo("[]");
    Files.delete(path("shop/db.json"));
    assertThat(settle()).contains(other);
    assertThat(isDeleted()).isTrue();
  }

  @ParameterizedTest
  @ValueSource(strings = {"shop/db.json", "shop/db.yml"})
  void keepsAKeyWhoseFileIsALfsPointerOrADanglingLink(String file) throws Exception {
    write(file, "{}");
    watch("");
    assertThat(settle()).isEqualTo("[]");
    write(file, "version https://git-lfs.github.com/spec/v1\noid sha256:4d7a\nsize 12\n");
    assertThat(settle()).contains("git lfs pull");
    Files.delete(path(file));
    Files.createSymbolicLink(path(file), path("missing"));
    assertThat(settle()).contains("shop/db: cannot be read");
    assertThat(isDeleted()).isFalse();
  }

  @Test
  void notesOnlyTheDirectoriesOfKnownProducts() throws Exception {
    write("blog/db.json", "{}");
    write("shop/eu/db.json", "{}");
    write("mail/db.json", "");
    write("node_modules/library/package.json", "{}");
    watch("");
    assertThat(settle()).isEqualTo("[]");
    assertThat(node.follower.ignoredFiles(Set.of("blog", "shop", "mail")))
        .allMatch(Problem::isNote)
        .allMatch(one -> one.code() == ProblemCode.SOURCE_FILES_IGNORED)
        .extracting(Problem::about)
        .containsExactlyInAnyOrder("shop", "mail");
  }
}
