package io.github.serfhandler.source.directory;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class GitCheckoutTest {
  @ParameterizedTest
  @CsvSource(
      quoteCharacter = '"',
      value = {
        "serf-handler, 998, 0, \"sudo -u serf-handler \"",
        "serf-handler, 998, 998, \"sudo -u serf-handler \"",
        "ann, 1000, 0, \"sudo -u ann \"",
        "ann, 1000, 1000, \"\"",
        "root, 0, 0, \"\"",
        "root, 0, 998, \"sudo -u root \"",
        "1234, 1234, 0, \"sudo -u '#1234' \""
      })
  void letsTheOwnerRunGit(String name, int owner, int self, String before) {
    assertThat(GitCheckout.sudoPrefix(name, owner, self)).isEqualTo(before);
  }

  @Test
  void namesTheCommandForAFetchThatFails(@TempDir Path top) throws Exception {
    Path git = Files.createDirectory(top.resolve(".git"));
    Files.writeString(git.resolve("HEAD"), "ref: refs/heads/main\n");
    Files.createFile(git.resolve("FETCH_HEAD"));
    assertThat(new GitCheckout(top).inspect().shown().remedy())
        .startsWith("run: ")
        .endsWith("git -C " + top.toRealPath() + " fetch");
  }
}
