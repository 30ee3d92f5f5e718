package io.github.serfhandler.app.etcd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.config.RejectedException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LastChangeTest {
  @TempDir Path temp;

  @Test
  void readsTheLastChangeOfAnEarlierRelease() throws IOException {
    Path file = Files.writeString(temp.resolve("db"), "7@1 13\n");
    List<IOException> errors = new ArrayList<>();
    try (LastChange last = new LastChange(file, errors::add)) {
      assertThatThrownBy(() -> last.requireNotSuperseded("7@1", 12))
          .isInstanceOf(RejectedException.class);
      last.requireNotSuperseded("7@1", 13);
      last.requireNotSuperseded("7@2", 12); // etcd may have been rebuilt.
      assertThat(last.offset()).isZero();
    }
    assertThat(errors).isEmpty();
  }
}
