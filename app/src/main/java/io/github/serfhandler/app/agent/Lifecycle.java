package io.github.serfhandler.app.agent;

import java.lang.System.Logger.Level;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;

/**
 * Manages the shutdown order of the components of a long-running command. Confined to one thread.
 *
 * <p>On shutdown and on reload, the components first {@link #finish} their work in progress. All
 * others keep running meanwhile, so that a slow script delays neither files nor responses. Then
 * they {@link #close}, which takes at most a few seconds each.
 */
public final class Lifecycle implements AutoCloseable {
  /**
   * The components in closing order: a producer of work closes before its consumer. They finish in
   * the opposite order, because events must be handled until the programs have exited.
   */
  public enum Part {
    /** The source of the snapshots that all other components receive. */
    DISCOVERY,
    /** Publishes the keys that API clients write. */
    API_WRITES,
    /** The configuration sources, such as etcd and directories. */
    STORES,
    /** Publishes the metadata that applications register. */
    METADATA,
    /** Adds the metadata registered on this and other nodes to the catalog. */
    REGISTERED,
    /** The event handlers, which receive configuration from events and respond to queries. */
    HANDLERS,
    /** Reports the state of the configuration in responses to status queries. */
    CLUSTER,
    /** Synchronizes configuration with other nodes. */
    CONFIG_SYNC,
    /** Applies and rolls back staged versions. */
    ROLLOUTS,
    /** The generated files, and the commands that run after a change. */
    FILES,
    /** Registers the services of containers. */
    CONTAINERS,
    /** The health checks of this node's services, and its tags. */
    CHECKS,
    /** Exchanges service records with other nodes. */
    RECORDS,
    /** The connection to the Serf agent, with the event stream. */
    AGENT,
    /** DNS and the API, which serve the last known state until this point. */
    PORTS,
    /**
     * The lock on the configuration directory. After this point, another process may write there.
     */
    DIRECTORY
  }

  /** Lets a component finish its work in progress. */
  @FunctionalInterface
  public interface Finish {
    /**
     * Stops accepting new work and returns whether the work in progress is done. It must not block,
     * and is called repeatedly until it returns true.
     *
     * @param last whether the process is exiting; otherwise the component is recreated with new
     *     settings
     */
    boolean finish(boolean last) throws InterruptedException;
  }

  private static final System.Logger LOG = System.getLogger(Lifecycle.class.getPackageName());

  private final Map<Part, Finish> finishes = new EnumMap<>(Part.class);
  private final Map<Part, List<Runnable>> ends = new EnumMap<>(Part.class);

  /**
   * Adds a component to close with this lifecycle, after earlier components of the same part. It
   * must close within a few seconds.
   */
  public void add(Part part, Runnable end) {
    ends.computeIfAbsent(part, unused -> new ArrayList<>()).add(end);
  }

  /** Adds a component whose work in progress can take a long time to finish. */
  public void add(Part part, Finish finish, Runnable end) {
    finishes.put(part, finish);
    add(part, end);
  }

  /** Returns whether all components have finished their work; see {@link Finish}. */
  public boolean finish(boolean last) throws InterruptedException {
    List<Finish> order = new ArrayList<>(finishes.values());
    Collections.reverse(order);
    for (Finish part : order) {
      if (!part.finish(last)) {
        return false;
      }
    }
    return true;
  }

  /** Closes all components in order, continuing after a failure. Idempotent. */
  @Override
  public void close() {
    for (Map.Entry<Part, List<Runnable>> part : ends.entrySet()) {
      for (Runnable end : part.getValue()) {
        try {
          end.run();
        } catch (RuntimeException e) {
          LOG.log(Level.ERROR, "internal error while stopping " + part.getKey(), e);
        }
      }
    }
    finishes.clear();
    ends.clear();
  }
}
