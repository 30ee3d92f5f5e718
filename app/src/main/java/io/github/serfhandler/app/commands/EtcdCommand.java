package io.github.serfhandler.app.commands;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.commands.config.ProductNodes;
import io.github.serfhandler.app.commands.config.StorageCheck;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.client.SerfAuthException;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfCommandException;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.client.SerfInterruptedException;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.publish.Publisher;
import io.github.serfhandler.config.publish.TooLongException;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.util.Backoff;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * {@code etcd}: publishes one etcd change. {@code etcdctl} runs this command for each change and
 * exits if it fails, so a change that can never be published is ignored with status 0. After a
 * transient error, such as a full disk, the command retries and fails only at the timeout.
 */
final class EtcdCommand implements Command.Work {
  /** How many nodes are asked for their version of a key. */
  private static final int MAX_QUERIED_NODES = 3;

  /**
   * Maximum number of version queries while no node responds. Without a response, etcd's revision
   * could be lower than the nodes' version.
   */
  private static final int MAX_QUERIES = 3;

  private final Supplier<Map<String, byte[]>> environment;
  private final Duration timeout;

  private EtcdCommand(Supplier<Map<String, byte[]>> environment, Duration timeout) {
    this.environment = environment;
    this.timeout = timeout;
  }

  /**
   * Creates the command, which retries until {@code timeout} if the Serf agent does not respond.
   */
  static Command command(Supplier<Map<String, byte[]>> environment, Duration timeout) {
    return new Command(
            "etcd",
            "publishes a single etcd change; run by etcdctl watch",
            new EtcdCommand(environment, timeout))
        .settings(
            "rpc conf_dir products watch.keys watch.values watch.deletes"
                + " config.trusted config.fleet config.signing_key_file config.event_limit"
                + " config.query_limit");
  }

  @Override
  public int run(Invocation invocation) throws InterruptedException {
    EtcdChange change = EtcdChange.of(environment.get());
    String result = "propagated";
    try {
      publishWithRetries(change, change.update(invocation.settings()), invocation);
    } catch (RejectedException e) {
      invocation.report("ignored " + SafeText.quote(change.name()) + ": " + e.reason());
      result = "ignored";
    }
    invocation.print(result);
    return ExitStatus.DONE;
  }

  private void publishWithRetries(EtcdChange change, Update update, Invocation invocation)
      throws InterruptedException {
    long deadline = System.nanoTime() + timeout.toNanos();
    String seconds = timeout.toSeconds() + " s";
    Backoff pauses = new Backoff(Duration.ofMillis(100), Duration.ofSeconds(2));
    while (true) {
      try {
        publish(change, update, invocation);
        return;
      } catch (SerfAuthException | SerfInterruptedException e) {
        throw e;
      } catch (SerfException | StoreException e) {
        if (e instanceof SerfCommandException command
            && command.reason() == SerfCommandException.Reason.TOO_LARGE) {
          throw new RejectedException(String.valueOf(e.getMessage()));
        }
        long left = deadline - System.nanoTime();
        if (left <= 0) {
          throw new FailedException(
              "cannot publish %s within %s, so the change is lost until the key changes again: %s"
                  .formatted(update, seconds, e.getMessage()),
              e);
        }
        if (pauses.isReset()) {
          invocation.warn(e.getMessage() + "; retrying for " + seconds);
        }
        TimeUnit.NANOSECONDS.sleep(Math.min(left, pauses.next().toNanos()));
      }
    }
  }

  private static void publish(EtcdChange change, Update update, Invocation invocation)
      throws InterruptedException {
    try (SerfClient client = Factories.client(invocation.settings())) {
      ProductNodes cluster = new ProductNodes(client, invocation);
      ProductNodes.Answers answers =
          ask(update.key(), cluster).knowing(Optional.of(update.version()));
      Optional<Version> newest =
          answers.newest(update.key(), Factories.trust(invocation.settings()));
      LastChange locked = change.isV3() ? null : remember(update, invocation);
      Update numbered;
      Publisher.Message message;
      try {
        numbered = withAcceptableVersion(update, newest);
        message = send(sign(numbered, answers, cluster, invocation.settings()), cluster);
      } finally {
        if (locked != null) {
          locked.close();
        }
      }
      StorageCheck storage =
          new StorageCheck(invocation, cluster, update.key(), answers, /* knowsVersion= */ true);
      try {
        if (message.way() == Publisher.Transport.ANNOUNCED || storage.confirm(numbered)) {
          storage.warnIfOnlyEphemeral(numbered);
        }
      } catch (FailedException e) {
        // An exit status of 1 would stop etcdctl, and with it the changes of all other products.
        throw new RejectedException(String.valueOf(e.getMessage()));
      }
      if (!numbered.version().equals(update.version())) {
        invocation.report(
            "%s was published as %s, because the nodes had a newer version; was etcd rebuilt?"
                .formatted(update, numbered.version()));
      }
    }
  }

  /**
   * Records the change in the {@link LastChange} file. Returns null, after a warning, if the file
   * cannot be used.
   */
  private static @Nullable LastChange remember(Update update, Invocation invocation)
      throws InterruptedException {
    Path confDir = invocation.settings().value(SettingsTable.CONF_DIR);
    try {
      return LastChange.remember(confDir, update, LastChange.etcdctl());
    } catch (IOException e) {
      invocation.warn(
          "cannot record this change, so an older one may replace it: %s; give this user write permission for %s, or use another --conf-dir"
              .formatted(FailedException.describe(e), confDir));
      return null;
    }
  }

  /** Signs an update. Fails if the settings would make the nodes reject every change. */
  private static Update sign(
      Update update, ProductNodes.Answers answers, ProductNodes cluster, Settings settings) {
    try {
      Update signed = cluster.sign(update, answers);
      // If the cluster has no identity, sign without one; otherwise each run would generate a
      // different identity.
      return Factories.signingKey(settings)
          .filter(key -> cluster.identity(answers).isEmpty())
          .map(key -> key.withoutCluster().sign(update))
          .orElse(signed);
    } catch (RejectedException e) {
      throw new FailedException("cannot publish " + update + ": " + e.reason(), e);
    }
  }

  /** Sends an update; throws a {@link RejectedException} if that can never succeed. */
  private static Publisher.Message send(Update update, ProductNodes cluster)
      throws InterruptedException {
    try {
      return cluster.send(update);
    } catch (TooLongException | FailedException e) {
      throw new RejectedException(String.valueOf(e.getMessage()));
    }
  }

  /** Asks some nodes of the product for their version of a key. */
  private static ProductNodes.Answers ask(Key key, ProductNodes cluster) {
    List<String> nodes = new ArrayList<>(cluster.of(key.product()));
    ProductNodes.Answers answers;
    int queries = 0;
    do {
      Collections.shuffle(nodes);
      if (queries == 0) {
        // This node confirms fastest, and a permanent node shows that a lasting copy exists.
        nodes.sort(
            Comparator.comparing((String node) -> !node.equals(cluster.self()))
                .thenComparing(cluster::isEphemeral));
      }
      answers =
          cluster.ask(
              key, nodes.subList(0, Math.min(MAX_QUERIED_NODES, nodes.size())), Duration.ZERO);
      queries++;
    } while (answers.statuses().isEmpty() && queries < MAX_QUERIES);
    return cluster.withUntagged(key, answers);
  }

  /**
   * Returns the update with a version that the nodes accept: its own, or a higher one if the nodes
   * are ahead of etcd.
   */
  private static Update withAcceptableVersion(Update update, Optional<Version> newest) {
    Version own = update.version();
    if (newest.isEmpty() || newest.get().number() < own.number() || newest.get().equals(own)) {
      return update;
    }
    boolean isSame =
        newest.get().deleted() == own.deleted() && newest.get().sha256().equals(own.sha256());
    if (isSame) {
      throw new RejectedException("the nodes have " + newest.get() + " already");
    }
    // Use the sum, so that the next change gets a higher version even if the nodes have not
    // received this one yet.
    return update.withNumber(newest.get().number() + Math.max(1, own.number()));
  }
}
