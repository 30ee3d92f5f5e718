package io.github.serfhandler.app.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.junit.jupiter.api.Test;

/**
 * Tests how a command detects its systemd unit. {@code scripts/checks/check-units} runs the
 * commands in a real unit.
 */
class UnitCommandTest {
  @Test
  void knowsTheCommandsBesideAnApplication() {
    Map<String, String> start = Map.of("INVOCATION_ID", "1", "MAINPID", "2");
    Map<String, String> stop = Map.of("INVOCATION_ID", "1", "SERVICE_RESULT", "success");
    assertThat(start).matches(UnitCommand::isInUnit);
    assertThat(stop).matches(UnitCommand::isInUnit);
    // The environment of a shell in a desktop session, or of a deployment that runs as its own
    // service.
    assertThat(UnitCommand.isInUnit(Map.of("INVOCATION_ID", "1"))).isFalse();
    assertThat(UnitCommand.isInUnit(Map.of())).isFalse();
  }

  @Test
  void knowsWhetherTheApplicationHasEnded() throws Exception {
    Process application = new ProcessBuilder("cat").start();
    Map<String, String> unit = Map.of("INVOCATION_ID", "1", "MAINPID", "" + application.pid());
    assertThat(UnitCommand.hasEnded(unit)).isFalse();
    application.getOutputStream().close();
    assertThat(application.waitFor()).isZero();
    assertThat(UnitCommand.hasEnded(unit)).isTrue();
    assertThat(UnitCommand.hasEnded(Map.of("MAINPID", "" + application.pid()))).isFalse();
  }
}
