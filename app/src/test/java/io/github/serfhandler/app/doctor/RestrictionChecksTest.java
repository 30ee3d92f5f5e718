package io.github.serfhandler.app.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.app.setup.Machine;
import io.github.serfhandler.app.setup.RedHatPrograms;
import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RestrictionChecksTest {
  private static final String HAPROXY =
      """
      files.render:
        - format: haproxy
          path: /etc/haproxy/services.cfg
          bind: ['shop/web=*:80', 'shop/db=*:5432', 'shop/own=127.0.0.1:8001']
      """;

  @TempDir Path root;
  private final RedHatPrograms programs = new RedHatPrograms();
  private final Findings found = new Findings();
  private Optional<AgentChecks.Report> agent = Optional.empty();
  private boolean isRoot = true;

  @Test
  void namesTheBooleanThatHaproxyNeeds() throws IOException {
    programs.selinux = "Enforcing";
    assertThat(check("{}")).isEmpty();
    assertThat(check(HAPROXY))
        .containsExactly("WARN selinux run: setsebool -P haproxy_connect_any 1");
  }

  @Test
  void acceptsSelinuxThatBlocksNothing() throws IOException {
    programs.selinux = "Permissive";
    assertThat(check(HAPROXY)).isEmpty();
    programs.selinux = "Enforcing";
    programs.connectAny = "on";
    assertThat(check(HAPROXY)).isEmpty();
  }

  @Test
  void namesOnlyTheClosedPortsThatOtherMachinesNeed() throws IOException {
    programs.firewalld = "active";
    programs.ports.add("7946/tcp");
    agent = Optional.of(agentAt("192.0.2.1", 7946));
    String ports = "--add-port=7946/udp --add-port=5432/tcp";
    assertThat(check(HAPROXY))
        .containsExactly(
            "WARN firewalld run: firewall-cmd %1$s && firewall-cmd --permanent %1$s"
                .formatted(ports));
  }

  @Test
  void acceptsPortsThatAreOpenOrThatMembersHaveReached() throws IOException {
    programs.firewalld = "active";
    programs.ports.add("5432/tcp");
    agent = Optional.of(agentAt("192.0.2.1", 7946));
    found.ok(InboundPortCheck.SUBJECT, "web2 can reach this machine");
    assertThat(check(HAPROXY)).singleElement().asString().startsWith("OK ports");
  }

  @Test
  void saysThatOnlyRootCanQueryFirewalld() throws IOException {
    programs.firewalld = "active";
    isRoot = false;
    assertThat(check(HAPROXY)).singleElement().asString().startsWith("SKIP firewalld");
  }

  private static AgentChecks.Report agentAt(String addr, int port) {
    try (FakeAgent fake = FakeAgent.start();
        SerfClient client =
            SerfClient.open(SerfClientOptions.builder().address(fake.address()).build())) {
      fake.members(FakeMember.named("lb1").withAddr(addr).withPort(port));
      AgentStats stats = new AgentStats(Map.of("agent", Map.of("name", "lb1")));
      return new AgentChecks.Report(stats, client.members());
    }
  }

  private List<String> check(String yaml) throws IOException {
    Files.createDirectories(root.resolve("run/systemd/system"));
    Path file = Files.writeString(root.resolve("settings.yml"), yaml);
    Settings settings = SettingsLoader.load(Map.of(), Map.of("--config", file.toString()));
    RestrictionChecks.run(new Machine(root, isRoot, programs), settings, agent, found);
    return found.list().stream()
        .map(one -> one.result() + " " + one.subject() + " " + one.remedy())
        .toList();
  }
}
