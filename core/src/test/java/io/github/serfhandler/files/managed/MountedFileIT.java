package io.github.serfhandler.files.managed;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.github.serfhandler.exec.Program;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.TextRenderer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests a file that is mounted into a read-only directory, as in containers. */
class MountedFileIT {
  @TempDir Path folder;

  /**
   * A test program that updates the file in its first argument once, with a reload and without a
   * check, and prints the result.
   */
  static final class Probe {
    private Probe() {}

    @SuppressWarnings("SystemOut")
    public static void main(String[] args) throws InterruptedException {
      FileSpec spec =
          TextRenderer.file(Path.of(args[0]))
              .reload(Program.of(List.of("/bin/true"), Duration.ofSeconds(20)))
              .build();
      FileStore store = new FileStore(Clock.systemUTC(), notice -> System.out.println(notice));
      ManagedFiles.Result result =
          ManagedFiles.updateOnce(
              List.of(spec), store, Path.of(args[1]), TextRenderer.snapshot("new"));
      System.out.println(result.updated() + " " + result.failures());
    }
  }

  private static String run(List<String> command) throws IOException, InterruptedException {
    Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
    try {
      process.getOutputStream().close();
      String output = new String(process.getInputStream().readAllBytes(), UTF_8);
      assertThat(process.waitFor(2, TimeUnit.MINUTES)).isTrue();
      return output.strip();
    } finally {
      process.destroyForcibly();
    }
  }

  @Test
  void isWrittenWithoutACheckAndReloaded() throws IOException, InterruptedException {
    boolean mayMount;
    try {
      mayMount = run(List.of("unshare", "-m", "true")).isEmpty();
    } catch (IOException e) {
      mayMount = false;
    }
    assumeTrue(mayMount, "may not make mount namespaces here: run as root");
    Path source = Files.writeString(folder.resolve("source"), "old");
    String script =
        """
        set -e
        cd "$0"
        mkdir etc; echo below > etc/hosts
        mount --bind etc etc; mount -o remount,bind,ro etc
        mount --bind source etc/hosts
        exec "$@"
        """;
    String output =
        run(
            List.of(
                "unshare",
                "-m",
                "--propagation",
                "private",
                "sh",
                "-c",
                script,
                folder.toString(),
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:TieredStopAtLevel=1",
                "-Xmx64m",
                "-cp",
                System.getProperty("java.class.path"),
                Probe.class.getName(),
                "etc/hosts",
                folder.resolve("conf").toString()));
    Path copy = folder.resolve("conf/.serf-handler/hosts.before-serf-handler");
    assertThat(output)
        .startsWith("etc/hosts: ")
        .endsWith(" " + copy + "\n[etc/hosts] []")
        .hasLineCount(2);
    assertThat(copy).hasContent("old");
    assertThat(source).hasContent("new");
  }
}
