package io.github.serfhandler.app.upgrade;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.LiveFiles;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import io.github.serfhandler.testkit.Installed;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Renders {@code release.env} from the keys of a release, with a release script as its check
 * command. Operators copy the scripts, so the release's copy must work with today's program, and
 * today's script must work with the release's keys and downloads.
 */
@Tag("slow")
@ParameterizedClass
@EnumSource(value = FrozenRelease.class, from = "NINTH")
class FrozenReleaseScriptsTest {
  private static final Path CURRENT = Path.of("..", "examples", "release").toAbsolutePath();

  private final Path frozen;
  @TempDir Path temp;

  FrozenReleaseScriptsTest(FrozenRelease release) {
    frozen = release.setup("release");
  }

  @ParameterizedTest
  @ValueSource(strings = {"jar", "archive", "image"})
  void theReleasedScriptWorksWithTheCurrentProgram(String key) throws IOException {
    deploy(frozen, key, frozen.resolve("downloads"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"jar", "archive", "image"})
  void theCurrentScriptAcceptsTheReleasedKey(String key) throws IOException {
    deploy(CURRENT, key, frozen.resolve("downloads"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"jar", "archive"})
  void theCurrentScriptFindsTheReleasedDownload(String key) throws IOException {
    Path before = frozen.resolve("opt").resolve(key);
    for (Path file : files(before)) {
      if (!file.endsWith("release.env")) {
        Path copy = temp.resolve("opt").resolve(file);
        Files.createDirectories(requireNonNull(copy.getParent()));
        Files.copy(before.resolve(file), copy);
      }
    }

    deploy(CURRENT, key, temp.resolve("no-downloads"));
  }

  /** Renders the file, and compares its directory with the one that the release left. */
  private void deploy(Path scripts, String key, Path downloads) throws IOException {
    Installed.assume("curl");
    boolean isImage = key.equals("image");
    Path docker = Files.createDirectories(temp.resolve("bin")).resolve("docker");
    Files.writeString(docker, "#!/bin/sh\n[ \"$1\" = pull ] && echo \"$2\" >\"$0.pulled\"\n");
    Files.setPosixFilePermissions(docker, PosixFilePermissions.fromString("rwx------"));
    Files.copy(
        frozen.resolve("keys/" + key + ".json"),
        Files.createDirectories(temp.resolve("conf/shop")).resolve("release.json"));
    Path directory = Files.createDirectories(temp.resolve("opt"));

    try (FakeAgent serf = FakeAgent.start()) {
      serf.members(FakeMember.named("web1").withTag("products", "shop"));
      Path settings =
          Files.writeString(
              temp.resolve("settings.yml"),
              """
              conf_dir: %1$s/conf
              rpc.addr: %2$s:%3$d
              files.render:
                - config: shop/release
                  path: %1$s/opt/release.env
                  check: [env, LOGS_TO_JOURNAL=1, "PATH=%1$s/bin:/usr/bin:/bin", "%4$s", "%5$s", "{}"]
              """
                  .formatted(
                      temp,
                      serf.address().getHostString(),
                      serf.address().getPort(),
                      scripts.resolve(isImage ? "fetch-image" : "fetch-release"),
                      isImage ? "registry.example.com" : downloads.toUri()));
      Run.of("members", "--config=" + settings).assertDone();
    }

    Path expected = frozen.resolve("opt").resolve(key);
    assertThat(files(directory)).containsExactlyInAnyOrderElementsOf(files(expected));
    for (Path file : files(expected)) {
      assertThat(directory.resolve(file)).hasSameBinaryContentAs(expected.resolve(file));
    }
    if (isImage) {
      assertThat(temp.resolve("bin/docker.pulled")).hasContent("registry.example.com/web:1.0");
    }
  }

  private static List<Path> files(Path directory) {
    return LiveFiles.below(directory, name -> true).stream().map(directory::relativize).toList();
  }
}
