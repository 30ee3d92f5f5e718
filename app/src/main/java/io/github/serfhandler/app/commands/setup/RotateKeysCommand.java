package io.github.serfhandler.app.commands.setup;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.ProgressThrottle;
import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.membership.LockoutCheck;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.cluster.ProgressWait;
import io.github.serfhandler.cluster.SerfReader;
import io.github.serfhandler.membership.KeyRotation;
import io.github.serfhandler.membership.KeyringState;
import java.nio.file.Path;
import java.util.Optional;

/** {@code rotate-keys}: replaces the gossip key and all that is derived from it. Stateless. */
public final class RotateKeysCommand {
  private RotateKeysCommand() {}

  public static Command command() {
    return new Command(
            "rotate-keys",
            "replaces the cluster's keys on all nodes, and invalidates all tokens",
            RotateKeysCommand::run)
        .settings("rpc conf_dir keyring_file");
  }

  private static int run(Invocation invocation) throws InterruptedException {
    // Without a keyring file, Serf would return to the old key at its next start.
    Path keyring = InviteCommand.keyringFile(invocation.settings(), "rotate the keys");
    try (SerfClient client = Factories.client(invocation.settings())) {
      InviteCommand.requireNoClone(invocation.settings(), client);
      ProgressWait wait = ProgressThrottle.start(invocation, Optional.empty());
      LockoutCheck check =
          new LockoutCheck(
              wait.reader(SerfReader.of(client)),
              () -> new AgentClient(invocation.settings()).knownNodes(),
              invocation::warn);
      new KeyRotation(
              client,
              (stage, fingerprint) -> {
                // Flushes the local keyring even if this node's daemon is not running.
                KeyringState unused = KeyringState.read(keyring, fingerprint);
                check.verify(stage, fingerprint);
              },
              invocation.timing().keyOverlap(),
              wait,
              invocation::progress)
          .run();
    } catch (KeyRotation.IncompleteException e) {
      throw new FailedException(String.valueOf(e.getMessage()), e);
    }
    invocation.print("The keys have been rotated. All earlier join tokens are invalid.");
    return ExitStatus.DONE;
  }
}
