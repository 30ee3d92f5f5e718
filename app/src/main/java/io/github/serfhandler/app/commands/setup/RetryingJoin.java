package io.github.serfhandler.app.commands.setup;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.setup.Machine;
import io.github.serfhandler.app.setup.NodeInstaller;
import io.github.serfhandler.app.setup.PendingJoin;
import io.github.serfhandler.app.setup.Transaction;
import io.github.serfhandler.membership.JoinException;
import io.github.serfhandler.membership.JoinToken;
import io.github.serfhandler.schedule.Backoff;
import io.github.serfhandler.schedule.Poller;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;

/**
 * {@code join --retry}: makes one attempt, and stores a {@link PendingJoin} if no member is ready.
 * The unit of that join runs the same command, which then waits for as long as the token is valid.
 * Immutable.
 */
record RetryingJoin(Invocation invocation, Machine machine, JoinToken token) {
  private static final Duration FIRST_DELAY = Duration.ofSeconds(2);
  private static final Duration MAX_DELAY = Duration.ofSeconds(15);

  void run() throws IOException, InterruptedException {
    machine.requireSystemd("join --retry");
    SetupOptions options = new SetupOptions(invocation, Optional.empty());
    Optional<FailedException> failure = attempt();
    if (options.isPendingJoin()) {
      repeat(failure);
    } else if (failure.isPresent()) {
      store(failure.get(), options);
    }
  }

  /** Reads the machine again each time, because its network may not have been ready before. */
  private Optional<FailedException> attempt() throws IOException, InterruptedException {
    try {
      new TokenJoin(invocation, machine, new NodeInstaller(machine), token).run(Duration.ZERO);
      return Optional.empty();
    } catch (FailedException e) {
      return Optional.of(e);
    }
  }

  private void store(FailedException failure, SetupOptions options)
      throws IOException, InterruptedException {
    if (!isTemporary(failure)) {
      throw failure;
    }
    invocation.note("No member is ready yet: " + failure.getMessage());
    boolean hasChanges =
        Transaction.run(
            machine,
            NodeInstaller.TRANSACTION,
            options.isDryRun(),
            invocation::progress,
            transaction -> new PendingJoin(machine).store(transaction, token, options.arguments()));
    if (options.summarize(hasChanges)) {
      invocation.print(
          "This machine joins as soon as a member is ready, until the token expires at %s. To check, run: serf-handler status"
              .formatted(token.expiry()));
    }
  }

  private void repeat(Optional<FailedException> first) throws IOException, InterruptedException {
    PendingJoin pending = new PendingJoin(machine);
    Duration validity = Duration.between(Instant.now(), token.expiry());
    Poller poller = new Poller(validity, new Backoff(FIRST_DELAY, MAX_DELAY));
    for (Optional<FailedException> failure = first; failure.isPresent(); failure = attempt()) {
      String reason = String.valueOf(failure.get().getMessage());
      boolean isNew = pending.saveReason(reason);
      if (!isTemporary(failure.get()) && !poller.hasExpired()) {
        throw failure.get();
      } else if (isNew) {
        invocation.note("No member is ready yet: " + reason);
      }
      if (!poller.awaitRetry()) {
        String end =
            "the token expired at %s, so this machine has stopped trying; run serf-handler join with a new token from serf-handler invite"
                .formatted(token.expiry());
        boolean unused = pending.saveReason(end);
        throw new UsageException(end); // The unit does not restart after this exit status.
      }
    }
  }

  private static boolean isTemporary(FailedException failure) {
    return failure.getCause() instanceof JoinException cause && cause.isTemporary();
  }
}
