package io.github.serfhandler.app.agent;

import java.lang.System.Logger.Level;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;

/**
 * The parts of a resident command, and the order in which they end. Confined to one thread.
 *
 * <p>At a stop, and when the settings are read again, the parts first {@link #finish} their work.
 * All others go on meanwhile, so that a slow script delays neither files nor answers. Then they
 * {@link #close}, which is bounded by seconds each.
 */
public final class Lifecycle implements AutoCloseable {
  /**
   * The parts in the order in which they close: who gives work to another part closes before it.
   * They finish in the opposite order, because events are handled until the programs have ended.
   */
  public enum Part {
    /** Publishes the keys that API clients write. */
    API_WRITES,
    /** Bring changes of etcd and directories to the configuration. */
    STORES,
    /** Publishes what applications register. */
    METADATA,
    /** Brings what applications register, here and on other nodes, to the catalog. */
    REGISTERED,
    /** Bring configuration that came by events, and answer queries. */
    HANDLERS,
    /** Exchanges configuration with other nodes. */
    CONFIG_SYNC,
    /** Tries versions that are not published yet, and gives them back. */
    ROLLOUTS,
    /** Files, and the commands that follow a change. */
    FILES,
    /** Checks of this node's services, and its tags. */
    CHECKS,
    /** Tells other nodes of these services, and keeps their records. */
    RECORDS,
    /** The connection to the Serf agent, with the event stream. */
    AGENT,
    /** DNS and API. Until here they answer from the last files. */
    PORTS,
    /** The lock of the configuration directory: from here on another process may write there. */
    DIRECTORY
  }

  /** Finishes a part. */
  @FunctionalInterface
  public interface Finish {
    /**
     * Begins no new work, and returns whether the old one is done. Does not wait, and is called
     * until then.
     *
     * @param last whether the process ends; otherwise the same part follows with new settings
     */
    boolean finish(boolean last) throws InterruptedException;
  }

  /** Ends a part; has no checked exceptions. */
  @FunctionalInterface
  public interface End {
    /** Ends it within seconds. */
    void close();
  }

  private static final System.Logger LOG = System.getLogger(Lifecycle.class.getPackageName());

  private final Map<Part, Finish> finishes = new EnumMap<>(Part.class);
  private final Map<Part, End> ends = new EnumMap<>(Part.class);

  /** Creates one without parts. */
  public Lifecycle() {}

  /** Adds a part that is closed with this. */
  public void add(Part part, End end) {
    ends.put(part, end);
  }

  /** Adds a part whose work can take long. */
  public void add(Part part, Finish finish, End end) {
    finishes.put(part, finish);
    ends.put(part, end);
  }

  /** Returns whether all parts have finished their work; see {@link Finish}. */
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

  /** Closes all parts in their order, also after one that fails; idempotent. */
  @Override
  public void close() {
    for (Map.Entry<Part, End> part : ends.entrySet()) {
      try {
        part.getValue().close();
      } catch (RuntimeException e) {
        LOG.log(Level.ERROR, "internal error at the end of " + part.getKey(), e);
      }
    }
    finishes.clear();
    ends.clear();
  }
}
