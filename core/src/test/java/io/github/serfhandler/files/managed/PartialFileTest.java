package io.github.serfhandler.files.managed;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.files.DebounceDelay;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.TextRenderer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests files with a managed block, and files that are only a part of a configuration. */
class PartialFileTest {
  @TempDir Path folder;
  private Path path;

  @BeforeEach
  void name() {
    path = folder.resolve("a.cfg");
  }

  @Test
  void checksTheFileInAFrame() throws IOException {
    Path up = folder.resolve("up.conf");
    FileSpec spec =
        TextRenderer.file(up)
            .check(TextRenderer.program("nginx", "-t", "-c", "{}"))
            .checkFrame(part -> "include " + part + ";")
            .build();
    FileGroupFixture fixture = new FileGroupFixture(folder, spec);
    fixture.offer("0");
    assertThat(fixture.ran())
        .hasSize(1)
        .first()
        .asString()
        .matches("check include " + folder + "/\\.serf-handler-new-[0-9a-f]+\\.conf;");
    assertThat(up).hasContent("0");
    assertThat(folder.resolve(".serf-handler"))
        .isDirectoryNotContaining(file -> !file.endsWith("written"));
  }

  @Test
  void keepsEditsOutsideOfTheBlock() throws IOException {
    Files.writeString(path, "theirs");
    FileSpec spec =
        TextRenderer.file(path)
            .block()
            .check(TextRenderer.program("judge", "{}"))
            .waits(DebounceDelay.NONE)
            .build();
    FileGroupFixture fixture = new FileGroupFixture(folder, spec);
    fixture.outcome =
        what -> {
          try {
            Files.writeString(path, "edited");
          } catch (IOException e) {
            throw new IllegalStateException(e);
          }
          return FileGroupFixture.exited(0);
        };
    fixture.offer("ours");
    assertThat(path).hasContent("edited");
    assertThat(fixture.group.status().files().get(0).reason())
        .endsWith("another program has just changed it");
    fixture.outcome = what -> FileGroupFixture.exited(0);
    fixture.pass(Duration.ofSeconds(1));
    assertThat(path).content().startsWith("edited\n# BEGIN serf-handler\n").contains("\nours\n");
  }

  @Test
  void doesNotChangeAFileThatIsTooLongForABlock() throws IOException {
    Files.write(path, new byte[ManagedFile.MAX_BYTES_AROUND_BLOCK + 1]);
    FileGroupFixture fixture =
        new FileGroupFixture(
            folder, TextRenderer.file(path).block().waits(DebounceDelay.DEFAULT).build());
    fixture.offer("ours");
    assertThat(fixture.group.status().files().get(0).state()).isEqualTo(GroupStatus.State.FAILED);
    assertThat(path).hasSize(ManagedFile.MAX_BYTES_AROUND_BLOCK + 1);
  }
}
