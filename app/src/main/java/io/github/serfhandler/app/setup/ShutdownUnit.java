package io.github.serfhandler.app.setup;

import java.io.IOException;
import java.nio.file.Files;

/**
 * The systemd unit with which an ephemeral node leaves its cluster at a shutdown. Stateless. In a
 * container, the entrypoint runs the same command.
 */
public final class ShutdownUnit {
  private static final String NAME = "serf-handler-leave";
  private static final String FILE = "/etc/systemd/system/" + NAME + ".service";
  private static final String TEXT =
      """
      %s
      [Unit]
      Description=Departure of an ephemeral node from its cluster
      # Units stop in reverse order, so the applications keep running until the node has left.
      After=serf.service serf-handler.service multi-user.target

      [Service]
      Type=oneshot
      RemainAfterExit=yes
      ExecStop=-serf-handler leave --at-shutdown
      TimeoutStopSec=40

      [Install]
      WantedBy=multi-user.target
      """
          .formatted(NodeFiles.MARK);

  private ShutdownUnit() {}

  /** Installs and starts the unit, or removes it if it is not wanted. */
  public static void apply(Machine machine, Transaction transaction, boolean isWanted)
      throws IOException, InterruptedException {
    if (isWanted && !machine.isContainer()) {
      transaction.write(SystemFile.of(FILE, TEXT));
      transaction.startAtOnce(NAME);
      transaction.enable(NAME);
    } else if (Files.exists(machine.path(FILE))) {
      transaction.stop(NAME);
      transaction.disable(NAME);
      transaction.delete(FILE);
    }
  }
}
