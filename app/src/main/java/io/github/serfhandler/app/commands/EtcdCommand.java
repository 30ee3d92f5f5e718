package io.github.serfhandler.app.commands;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.etcd.EtcdChange;
import io.github.serfhandler.app.etcd.EtcdPublication;
import io.github.serfhandler.app.etcd.EtcdWatcher;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.client.SerfAuthException;
import io.github.serfhandler.client.SerfCommandException;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.client.SerfInterruptedException;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.schedule.Backoff;
import io.github.serfhandler.schedule.Poller;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.function.Supplier;

/**
 * {@code etcd}: publishes one etcd change. {@code etcdctl} runs this command for each change and
 * exits if it fails, so a change that can never be published is ignored with status 0. After a
 * transient error, such as a full disk, the command retries and fails only at the timeout.
 */
record EtcdCommand(
    Supplier<Map<String, byte[]>> environment, Supplier<EtcdWatcher> watchers, Duration timeout)
    implements Command.Work {

  /**
   * Creates the command, which retries until {@code timeout} if the Serf agent does not respond.
   */
  static Command command(
      Supplier<Map<String, byte[]>> environment, Supplier<EtcdWatcher> watchers, Duration timeout) {
    return new Command(
            "etcd",
            "publishes a single etcd change; run by etcdctl watch",
            new EtcdCommand(environment, watchers, timeout))
        .settings(
            "rpc conf_dir products watch.keys watch.values watch.deletes"
                + " config.trusted config.fleet config.signing_key_file config.event_limit"
                + " config.query_limit");
  }

  @Override
  public int run(Invocation invocation) throws IOException, InterruptedException {
    EtcdChange change = EtcdChange.of(environment.get());
    String result = "propagated";
    try {
      publishWithRetries(change.update(invocation.settings()), invocation);
    } catch (RejectedException e) {
      invocation.report("ignored " + SafeText.quote(change.name()) + ": " + e.reason());
      result = "ignored";
    }
    invocation.print(result);
    return ExitStatus.DONE;
  }

  private void publishWithRetries(Update update, Invocation invocation)
      throws IOException, InterruptedException {
    EtcdWatcher watcher = watchers.get();
    String seconds = timeout.toSeconds() + " s";
    Backoff pauses = new Backoff(Duration.ofMillis(100), Duration.ofSeconds(2));
    Poller poller = new Poller(timeout, pauses);
    while (true) {
      try {
        EtcdPublication.publish(update, watcher, invocation);
        return;
      } catch (SerfAuthException | SerfInterruptedException e) {
        throw e;
      } catch (SerfException | StoreException e) {
        if (e instanceof SerfCommandException command
            && command.reason() == SerfCommandException.Reason.TOO_LARGE) {
          throw new RejectedException(String.valueOf(e.getMessage()));
        }
        if (pauses.isReset() && !poller.hasExpired()) {
          invocation.warn(e.getMessage() + "; retrying for " + seconds);
        }
        if (!poller.awaitRetry()) {
          throw new FailedException(
              "cannot publish %s within %s, so the change is lost until the key changes again: %s"
                  .formatted(update, seconds, e.getMessage()),
              e);
        }
      }
    }
  }
}
