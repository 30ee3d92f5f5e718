package io.github.serfhandler.app.commands.setup;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;

/** {@code haproxy setup}: configures HAProxy on this machine as a load balancer. */
public final class HaproxySetupCommand {
  private HaproxySetupCommand() {}

  public static Command command() {
    return new Command(
        "haproxy setup",
        "configures HAProxy to balance requests over the instances of services",
        invocation -> ExitStatus.FAILED);
  }
}
