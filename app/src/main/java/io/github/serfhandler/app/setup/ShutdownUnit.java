package io.github.serfhandler.app.setup;

import java.io.IOException;

/**
 * The systemd unit that announces a shutdown. Stateless. The package installs it. Up to 0.2.0,
 * {@code join --ephemeral} wrote a unit with the same name and command, which takes precedence.
 */
public final class ShutdownUnit {
  private static final String NAME = "serf-handler-leave";
  private static final String FILE = "/etc/systemd/system/" + NAME + ".service";

  private ShutdownUnit() {}

  /** Stops the unit, and deletes it if {@code join} wrote it. */
  public static void remove(Machine machine, Transaction transaction)
      throws IOException, InterruptedException {
    if (!machine.isContainer()) {
      transaction.stop(NAME);
      transaction.disable(NAME);
    }
    if (machine.read(FILE).orElse("").startsWith(NodeFiles.MARK)) {
      transaction.delete(FILE);
    }
  }
}
