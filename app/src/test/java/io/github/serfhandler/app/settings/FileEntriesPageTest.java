package io.github.serfhandler.app.settings;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

/** Checks that the pages about files for other programs are complete. */
class FileEntriesPageTest {
  @Test
  void describesEachPropertyOfAnEntry() throws IOException {
    String page =
        Files.readString(Path.of("../docs/reference/files.md"))
            + Files.readString(Path.of("../docs/reference/haproxy.md"));
    for (Fields.Field<?> field : FilesType.FileFields.ALL) {
      assertThat(page).contains("`" + field.name() + "`");
    }
    for (FileSetting.Format format : FileSetting.Format.values()) {
      assertThat(page).contains("`" + format.word() + "`");
    }
  }
}
