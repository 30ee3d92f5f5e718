package io.github.serfhandler.app.etcd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.app.upgrade.FrozenRelease;
import io.github.serfhandler.config.RejectedException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Reads the file in which a release recorded that it published etcd's revision 2 as version 902.
 */
class FrozenLastChangeTest {
  @ParameterizedTest
  @EnumSource(from = "NINTH")
  void readsTheWatcherTheIndexAndTheOffset(FrozenRelease release, @TempDir Path temp)
      throws IOException {
    Path file = Files.copy(release.messages("etcd/last-change"), temp.resolve("db"));
    String watcher = Files.readString(file).split(" ", 2)[0];

    try (LastChange last =
        new LastChange(
            file,
            e -> {
              throw new UncheckedIOException(e);
            })) {
      assertThat(last.offset()).isEqualTo(900);
      last.requireNotSuperseded(watcher, 2);
      assertThatThrownBy(() -> last.requireNotSuperseded(watcher, 1))
          .isInstanceOf(RejectedException.class);
    }
  }
}
