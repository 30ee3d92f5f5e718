package io.github.serfhandler.app.commands;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.files.managed.FilePreview;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RenderCommandTest {
  private static List<String> diff(boolean exists, String before, String after) {
    return RenderCommand.diff(
        new FilePreview(
            Path.of("f"),
            exists,
            before.getBytes(ISO_8859_1),
            after.getBytes(ISO_8859_1),
            false,
            Optional.empty()));
  }

  @Test
  void listsUpdatedFilesOnlyOnATerminal(@TempDir Path directory) throws IOException {
    Path written = Files.writeString(directory.resolve("haproxy.cfg"), "");
    Path removed = directory.resolve("db.env");
    List<Path> updated = List.of(written, removed);
    assertThat(RenderCommand.terminalNotes(/* isTerminal= */ true, updated))
        .containsExactly("wrote " + written, "removed " + removed);
    assertThat(RenderCommand.terminalNotes(/* isTerminal= */ false, updated)).isEmpty();
  }

  @Test
  void showsNothingForEqualFiles() {
    assertThat(diff(true, "a\nb", "a\nb")).isEmpty();
  }

  @Test
  void showsFilesWithOnlyANewModeOrOwner() {
    byte[] same = {'a', '\n'};
    assertThat(
            RenderCommand.diff(
                new FilePreview(Path.of("f"), true, same, same, true, Optional.empty())))
        .containsExactly("f would get different permissions or a different owner");
    Optional<String> obsolete = Optional.of("shop/db was deleted");
    assertThat(RenderCommand.diff(new FilePreview(Path.of("f"), true, same, same, false, obsolete)))
        .containsExactly("f would be removed: shop/db was deleted");
  }

  @Test
  void showsAMissingNewlineAtTheEnd() {
    assertThat(diff(true, "a\n", "a"))
        .containsExactly(
            "--- f", "+++ f", "@@ -1,1 +1,2 @@", " a", "+\\ No newline at end of file");
  }

  @Test
  void showsChangedLineEnds() {
    assertThat(diff(true, "a\r\n", "a\n")).contains("-a\\r", "+a");
  }

  @Test
  void reportsDifferencesThatCannotBeShown() {
    assertThat(diff(false, "", "")).containsExactly("f would be created as an empty file");
    assertThat(diff(true, "\u00ff\n", "\u00fe\n"))
        .containsExactly("f differs, but the difference cannot be shown as text");
  }
}
