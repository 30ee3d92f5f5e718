package io.github.serfhandler.app.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.files.FileAccess;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.render.EnvRenderer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SettingsCheckTest {
  @TempDir Path folder;

  private List<String> warnings(Path followed) throws IOException {
    Path file = Files.writeString(folder.resolve("conf.yml"), "watch.dir: " + followed);
    return SettingsCheck.unusableDirectory(
            SettingsLoader.load(Map.of(), Map.of("--config", file.toString())))
        .stream()
        .map(line -> line.replace(file + ":1: watch.dir: " + followed, ""))
        .toList();
  }

  @Test
  void warnsOfADirectoryThatCannotBeWatched() throws IOException {
    Path store = folder.resolve("config");
    assertThat(warnings(store))
        .containsExactly(" does not exist; create or mount it, or specify another directory");
    Path product = Files.createDirectories(store.resolve("shop"));
    assertThat(warnings(product)).as("empty").isEmpty();
    Files.createDirectory(store.resolve(".git"));
    Path file = Files.writeString(product.resolve("db.yml"), "a: 1");
    assertThat(warnings(store)).isEmpty();
    assertThat(warnings(file))
        .containsExactly(" is a file; specify a directory with one subdirectory per product");
    Files.createDirectory(product.resolve("..data"));
    assertThat(warnings(product))
        .containsExactly(
            " contains files but no product subdirectories; if it is a product's directory, specify "
                + store);
    Files.createDirectory(product.resolve("web"));
    assertThat(warnings(product)).isEmpty();
  }

  @Test
  void warnsOfAnOwnerThatIsMissingHere() {
    FileSpec.Builder file = FileSpec.of(folder.resolve("db.env"), new EnvRenderer());
    assertThat(SettingsCheck.missingOwners(List.of(file.build()))).isEmpty();
    file.access(new FileAccess(OptionalInt.empty(), Optional.of("root"), Optional.of("no-app")));
    assertThat(SettingsCheck.missingOwners(List.of(file.build())))
        .singleElement()
        .asString()
        .startsWith(
            "cannot write "
                + folder.resolve("db.env")
                + ": there is no group no-app on this machine");
  }
}
