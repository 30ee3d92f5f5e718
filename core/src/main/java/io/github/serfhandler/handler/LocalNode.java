package io.github.serfhandler.handler;

import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.config.ConfigStore;
import io.github.serfhandler.config.Replica;
import io.github.serfhandler.config.Trust;
import io.github.serfhandler.config.UpdateValidator;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.files.FileStore;
import java.nio.file.Path;
import java.time.Clock;
import java.util.List;
import java.util.function.Consumer;

/**
 * The local node as handlers see it. Thread-safe. The {@code agent} command, the {@code event}
 * command and tests each have their own implementation.
 */
public interface LocalNode {
  /** Returns the node's current name, roles and tags. */
  Self self();

  /**
   * Returns all members of the cluster, in no particular order.
   *
   * @throws io.github.serfhandler.client.SerfException if the Serf agent does not respond
   */
  List<Member> members();

  /**
   * Updates the discovery files. Under {@code agent} they are written before a member event is
   * delivered, so this method only returns the result of the last pass.
   *
   * @throws io.github.serfhandler.client.SerfException if the Serf agent does not respond
   */
  PassResult refreshFiles();

  /** Returns the configuration directory. */
  Path confDir();

  /** Returns the products whose services and configuration this node receives. */
  ProductSubscription subscription();

  /**
   * Returns this node's replica of the configuration. The default replica uses the files in {@link
   * #confDir} and accepts every update.
   */
  default Replica replica() {
    Consumer<String> warnings = text -> log(System.Logger.Level.WARNING, text);
    Clock clock = Clock.systemUTC();
    FileStore files = new FileStore(clock, warnings);
    ConfigStore store =
        new ConfigStore(confDir(), files, clock, ConfigStore.DEFAULT_HISTORY, warnings);
    return new Replica(store, Trust.EVERYONE, UpdateValidator.ACCEPT_ALL);
  }

  /** Returns whether this process ends after one event, as that of {@code event} does. */
  default boolean isOneShot() {
    return false;
  }

  /** Writes a line to the log of serf-handler. */
  void log(System.Logger.Level level, String text);
}
