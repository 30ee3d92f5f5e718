package io.github.serfhandler.app.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.setup.IncludedSerfs;
import io.github.serfhandler.app.setup.Machine;
import io.github.serfhandler.app.setup.NodeFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SerfVersionCheckTest {
  @TempDir Path root;
  private String started = "/usr/bin/serf";

  @BeforeEach
  void setUpANodeWithAnotherSerf() throws IOException {
    Files.createDirectories(root.resolve("etc/systemd/system"));
    Files.copy(
        Path.of("../compat/setup/sixth/init" + NodeFiles.SERF_UNIT_FILE),
        machine().path(NodeFiles.SERF_UNIT_FILE));
    Files.writeString(Files.createDirectories(root.resolve("proc/42")).resolve("exe"), "other");
  }

  @Test
  void warnsUntilTheAgentRunsTheIncludedProgram() throws IOException {
    Machine machine = IncludedSerfs.addTo(machine());
    assertThat(check(machine))
        .isEqualTo("WARN the Serf agent moves to the included Serf 0.11.0 at its next restart");
    Files.writeString(root.resolve("proc/42/exe"), IncludedSerfs.CONTENT);
    assertThat(check(machine)).isEqualTo("OK the Serf agent runs the included Serf 0.11.0");
  }

  @Test
  void acceptsTheProgramOfADropIn() throws IOException {
    started = "/opt/serf";
    assertThat(check(IncludedSerfs.addTo(machine()))).startsWith("SKIP not checked; init or");
  }

  @Test
  void acceptsAnAgentThatInitDidNotSetUp() throws IOException {
    Files.delete(machine().path(NodeFiles.SERF_UNIT_FILE));
    assertThat(check(IncludedSerfs.addTo(machine()))).startsWith("SKIP not checked; init or");
  }

  @Test
  void saysWhyItCannotCompare() throws IOException {
    assertThat(check(machine())).startsWith("SKIP not checked").contains("does not include Serf");
    Files.delete(root.resolve("proc/42/exe"));
    assertThat(check(IncludedSerfs.addTo(machine()))).startsWith("SKIP not checked; it needs root");
  }

  private Machine machine() {
    return new Machine(root, /* isRoot= */ true, Machine.local().programs());
  }

  private String check(Machine machine) {
    Findings found = new Findings();
    SerfVersionCheck.run(
        machine,
        argv ->
            argv.contains("version")
                ? List.of("0.11.0", "Agent Protocol: 5")
                : List.of("MainPID=42", "ExecStart={ path=" + started + " ; argv[]=serf }"),
        found);
    assertThat(found.list()).hasSize(1);
    return found.list().get(0).result().name() + " " + found.list().get(0).finding();
  }
}
