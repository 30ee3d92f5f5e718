package io.github.serfhandler.haproxy;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.haproxy.HaproxySettings.Mode;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.util.Utf8Buffer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class GracefulOptionsTest {
  private static final String DEBIAN =
      """
      global
      \tstats timeout 30s
      defaults
      \tmode\thttp
              timeout connect 5000
              timeout client  50000
              timeout server  50000
      """;
  private static final List<String> ALL =
      List.of("timeout connect 3s", "srvtcpka", "retry-on", "pool-max-conn");

  @TempDir Path dir;

  @Test
  void addsAllOptionsToThePackagedDefaults() throws IOException {
    assertThat(after(DEBIAN)).contains(ALL).contains("disable-l7-retry unless METH_GET");
  }

  @ParameterizedTest
  @CsvSource({
    "timeout connect 5s, timeout connect 3s",
    "timeout tunnel 1h, timeout connect 3s",
    "default-server maxconn 10, timeout connect 3s",
    "srvtcpka-idle 60s, srvtcpka",
    "default-server tcp-ut 1m, srvtcpka",
    "retry-on none, retry-on",
    "http-reuse safe, pool-max-conn",
    "default-server pool-purge-delay 1s, pool-max-conn",
    "default-server ssl verify none, pool-max-conn"
  })
  void omitsOnlyWhatTheUserHasChosen(String line, String omitted) throws IOException {
    assertThat(after(DEBIAN + line))
        .doesNotContain(omitted)
        .contains(ALL.stream().filter(option -> !option.equals(omitted)).toList());
  }

  @Test
  void ignoresCommentsAndOtherSections() throws IOException {
    assertThat(
            after(
                "defaults\n retry-on 503\n"
                    + DEBIAN
                    + "# http-reuse safe\nbackend own\n timeout connect 9s"))
        .contains(ALL);
  }

  @Test
  void respectsInheritedDefaults() throws IOException {
    assertThat(after("defaults a\n timeout connect 9s\ndefaults b\ndefaults c from a\n"))
        .doesNotContain("timeout connect");
  }

  @Test
  void findsTheDefaultsThroughAShellAndADirectory() throws IOException {
    Files.writeString(dir.resolve("1.cfg"), "defaults\n retry-on none");
    Files.writeString(dir.resolve("2.cfg"), DEBIAN);
    Files.writeString(dir.resolve("3.old"), "defaults\n retry-on none");
    assertThat(render(renderer("sh", "-c", "haproxy -c -f '" + dir + "' -f {} -f later")))
        .contains(ALL);
  }

  @Test
  void liftsTheLimitOnReloadsUnlessTheUserMayHaveSetOne() throws IOException {
    assertThat(after(DEBIAN)).contains("mworker-max-reloads 2147483647");
    assertThat(after(DEBIAN + after(DEBIAN))).contains("mworker-max-reloads");
    assertThat(after("global\n\tmworker-max-reloads\t9\n" + DEBIAN)).doesNotContain("mworker");
    assertThat(render(renderer())).doesNotContain("mworker");
  }

  @Test
  void findsTheDefaultsAfterADoubleDashInAnotherDirectory() throws IOException {
    Files.writeString(dir.resolve("own.cfg"), DEBIAN);
    assertThat(render(renderer("haproxy", "-c", "-C", dir.toString(), "--", "own.cfg", "{}")))
        .contains(ALL);
  }

  @Test
  void notesUnknownDefaultsUntilTheyCanBeRead() throws IOException {
    HaproxyRenderer renderer = renderer("haproxy", "-f", dir + "/own.cfg");
    FileSpec file = FileSpec.of(dir.resolve("cfg"), renderer).build();
    ConnectionMonitor monitor = new ConnectionMonitor(Scheduler.SYSTEM, System.getLogger("test"));
    monitor.start(List.of(file));
    file.renderer().render(HaproxySnapshots.of(), new Utf8Buffer());
    assertThat(monitor.problems())
        .singleElement()
        .matches(one -> one.isNote() && one.code() == ProblemCode.CONNECTIONS_UNMANAGED);
    Files.writeString(dir.resolve("own.cfg"), DEBIAN);
    file.renderer().render(HaproxySnapshots.of(), new Utf8Buffer());
    assertThat(monitor.problems()).isEmpty();
  }

  @Test
  void findsTheDefaultsInTheHead() throws IOException {
    Path head = Files.writeString(dir.resolve("head"), "defaults\r\n timeout connect 7000\r\n");
    UserDefaults defaults = new UserDefaults(Optional.of(head), List.of());
    assertThat(new GracefulOptions(defaults.read()).connectTimeout()).hasSeconds(7);
  }

  @Test
  void overridesNothingIfTheDefaultsAreUnknown() {
    assertThat(render(renderer()))
        .isEqualTo(render(renderer("haproxy", "-f", dir + "/missing")))
        .contains("option redispatch\n")
        .doesNotContain(ALL);
  }

  @Test
  void addsNoHttpOptionsInTcpMode() {
    assertThat(new GracefulOptions(Optional.of(List.of())).lines(Mode.TCP))
        .contains("timeout connect", "srvtcpka")
        .doesNotContain("retry", "pool");
  }

  @Test
  void followsAnEditOfTheUsersFile() throws IOException {
    Path own = Files.writeString(dir.resolve("own.cfg"), DEBIAN);
    HaproxyRenderer renderer = renderer("haproxy", "-f", own.toString());
    assertThat(render(renderer)).contains("timeout connect");
    assertThat(renderer.isStale()).isFalse();
    Files.writeString(own, DEBIAN.replace("connect 5000", "connect 9s"));
    assertThat(renderer.isStale()).isTrue();
    assertThat(render(renderer)).doesNotContain("timeout connect");
  }

  private String after(String own) throws IOException {
    Path file = Files.writeString(dir.resolve("own.cfg"), own);
    return render(renderer("haproxy", "-c", "-f", file.toString(), "-f", "{}"));
  }

  private static HaproxyRenderer renderer(String... check) {
    HaproxySettings settings =
        HaproxySettings.builder().mode(Mode.HTTP).head(Path.of("/dev/null")).build();
    return new HaproxyRenderer(settings, true, List.of(check));
  }

  private static String render(HaproxyRenderer renderer) {
    Utf8Buffer out = new Utf8Buffer();
    renderer.render(HaproxySnapshots.mixed(), out);
    return new String(out.toByteArray(), UTF_8);
  }
}
