package io.github.serfhandler.render;

import static io.github.serfhandler.catalog.Fixtures.member;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.exec.Program;
import io.github.serfhandler.exec.ProgramResult;
import io.github.serfhandler.exec.ProgramRunner;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Checks the rendered file with a real nginx, wrapped in the configuration that the check command
 * uses.
 */
@Timeout(value = 120, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class RenderedByNginxIT {
  @TempDir Path folder;

  private ProgramResult check(Path file, String text) throws Exception {
    Files.createDirectories(file.getParent());
    Files.writeString(file, text);
    Path frame = folder.resolve("frame.conf");
    Files.writeString(frame, NginxRenderer.checkFrame(file));
    return new ProgramRunner()
        .run(
            Program.of(
                List.of("nginx", "-t", "-e", "stderr", "-c", frame.toString()),
                Duration.ofSeconds(60)),
            ProgramRunner.NO_INPUT);
  }

  private void assertAccepted(Snapshot snapshot) throws Exception {
    ProgramResult result =
        check(
            folder.resolve("nginx_upstreams.conf"),
            HostileSnapshots.text(new NginxRenderer(), snapshot));
    assertThat(result.succeeded()).as("%s", result).isTrue();
  }

  @Test
  void acceptsAnEmptyCluster() throws Exception {
    Snapshot nothing = HostileSnapshots.snapshot(List.of());
    assertAccepted(nothing);
    NginxRenderer renderer = new NginxRenderer().with(Set.of(new ServiceName("shop", "Gone")));
    Path file = folder.resolve("gone.conf");
    assertThat(check(file, HostileSnapshots.text(renderer, nothing)).succeeded()).isTrue();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"", "least_conn", "random two least_conn", "hash $remote_addr consistent"})
  void acceptsAllOptions(String method) throws Exception {
    List<Member> members = new ArrayList<>();
    for (int i = 1; i <= 200; i++) {
      members.add(member("a" + i, "2001:db8::" + i, MemberStatus.ALIVE, "svc=shop/web:8080"));
    }
    members.add(member("b", MemberStatus.ALIVE, "svc=shop/off:1", "shop.off.weight=0"));
    Renderer renderer = new NginxRenderer().with(new NginxRenderer.Options(method, 16, true));
    String text = HostileSnapshots.text(renderer, HostileSnapshots.snapshot(members));
    ProgramResult result = check(folder.resolve("up.conf"), text);
    assertThat(result.succeeded()).as("%s", result).isTrue();
    assertThat(String.join("\n", result.output())).doesNotContain("warn");
  }

  @Test
  void acceptsHostileNodes() throws Exception {
    assertAccepted(HostileSnapshots.ofTexts());
  }

  @Test
  void acceptsServersThatAreAllDown() throws Exception {
    assertAccepted(
        HostileSnapshots.snapshot(
            List.of(
                member("a", MemberStatus.ALIVE, "svc=p/web:1,p/web:2", "p.web.weight=0"),
                member("b", "::1", MemberStatus.ALIVE, "svc=p/web:1", "p.web.weight=0"))));
  }

  @Test
  void acceptsLongNamesAndNamesThatDifferOnlyInCase() throws Exception {
    String name = "9" + "_".repeat(61) + "x";
    List<String> entries =
        new ArrayList<>(List.of("p/web:1", "p/WEB:2", "P/web:5", "1.0/0:3", "p/p:65535"));
    entries.add(name + "/" + name + ":4");
    assertAccepted(
        HostileSnapshots.snapshot(
            List.of(member("a", MemberStatus.ALIVE, "svc=" + String.join(",", entries)))));
  }

  @ParameterizedTest
  @ValueSource(strings = {"plain", "a b", "a;b", "a{b}", "a'b", "a$b", "a#b", "é", "-a", "{}x"})
  void rejectsABadFileWithAnyPath(String name) throws Exception {
    Path file = folder.resolve(name).resolve("up.conf");
    ProgramResult result = check(file, "upstream a { broken; }\n");
    assertThat(result.status()).isEqualTo(1);
    assertThat(String.join("\n", result.output())).contains("unknown directive \"broken\"");
    assertThat(check(file, "upstream a { server [::1]:1; }\n").succeeded()).isTrue();
  }
}
