package io.github.serfhandler.files.managed;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.exec.Program;
import io.github.serfhandler.files.TextRenderer;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests two processes that write the same file. */
class WriteConflictTest {
  @TempDir Path folder;

  private FileGroupFixture agent(String name) {
    Program reload = TextRenderer.program("reload");
    return new FileGroupFixture(
        folder.resolve(name), TextRenderer.file(folder.resolve("a.cfg")).reload(reload).build());
  }

  /**
   * Makes both daemons check the file every 3 s for the given time, and returns the number of
   * reloads.
   */
  private static int reloads(
      FileGroupFixture one, String first, FileGroupFixture other, String second, Duration time) {
    int before = one.ran.size() + other.ran.size();
    for (int i = 0; i < time.toSeconds() / 3; i++) {
      one.offer(first);
      one.pass(Duration.ofSeconds(3));
      other.offer(second);
      other.pass(Duration.ofSeconds(3));
    }
    return one.ran.size() + other.ran.size() - before;
  }

  @Test
  @Tag("slow")
  void twoAgentsReloadLessAndLess() {
    FileGroupFixture one = agent("one");
    FileGroupFixture other = agent("other");
    assertThat(reloads(one, "1", other, "2", Duration.ofHours(1))).isLessThan(30);
    assertThat(reloads(one, "1", other, "2", Duration.ofHours(10))).isLessThan(50);
    for (FileGroupFixture agent : List.of(one, other)) {
      assertThat(agent.log.lines(Level.WARNING))
          .singleElement()
          .asString()
          .contains(folder + "/a.cfg was changed 3 times by another program")
          .contains("This process (" + ProcessHandle.current().pid() + ")")
          .contains("make sure that only one program writes the file");
    }
  }

  @Test
  void aChangeOfTheClusterDoesNotWait() {
    FileGroupFixture one = agent("one");
    FileGroupFixture other = agent("other");
    int unused = reloads(one, "1", other, "2", Duration.ofHours(1));
    one.offer("new");
    one.pass(Duration.ofSeconds(10));
    assertThat(folder.resolve("a.cfg")).hasContent("new");
  }

  /** For example, two clusters share /etc/hosts. */
  @Test
  @Tag("slow")
  void twoAgentsWithBlocksInOneFileDoNotDisturbEachOther() {
    List<FileGroupFixture> agents =
        Stream.of("east", "west")
            .map(name ->
                new FileGroupFixture(
                    folder.resolve(name),
                    TextRenderer.file(folder.resolve("hosts")).block(name).build()))
            .toList();
    for (int i = 0; i < 9; i++) {
      for (FileGroupFixture agent : agents) {
        agent.offer("change " + i);
        assertThat(folder.resolve("hosts")).content().contains("change " + i);
        agent.pass(Duration.ofSeconds(1));
      }
    }
    assertThat(agents).allSatisfy(one -> assertThat(one.log.lines(Level.WARNING)).isEmpty());
  }

  @Test
  void twoAgentsWithTheSameContentDoNotDisturbEachOther() {
    FileGroupFixture one = agent("one");
    FileGroupFixture other = agent("other");
    assertThat(reloads(one, "same", other, "same", Duration.ofHours(1))).isEqualTo(1);
    assertThat(one.log.lines(Level.WARNING)).isEmpty();
  }

  /**
   * For example, a configuration management tool rewrites all files of the machine every half hour.
   */
  @Test
  void aRareEditIsReplacedAtOnce() throws IOException {
    FileGroupFixture one = agent("one");
    one.offer("ours");
    for (int i = 1; i <= 5; i++) {
      Files.writeString(folder.resolve("a.cfg"), "theirs" + i);
      one.offer("ours");
      assertThat(folder.resolve("a.cfg")).hasContent("ours");
      assertThat(one.log.lines(Level.WARNING)).hasSize(i < 3 ? 0 : 1);
      one.pass(Duration.ofMinutes(30));
    }
  }
}
