package io.github.serfhandler.app.commands.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.settings.Settings;
import org.junit.jupiter.api.Test;

/** Tests messages that depend on systemd. LocalServiceCommandsTest runs the commands. */
class DrainCommandsTest {
  private final AgentClient agent = new AgentClient(Settings.defaults());

  @Test
  void doesNotWarnAboutAMissingDaemonDuringBoot() {
    assertThat(DrainCommands.withoutDaemon(agent, /* isBooting= */ true))
        .contains("the system is booting")
        .doesNotContain("warning", "systemctl");
    assertThat(DrainCommands.withoutDaemon(agent, /* isBooting= */ false))
        .startsWith("warning: serf-handler is not running")
        .contains("or is still starting");
  }
}
