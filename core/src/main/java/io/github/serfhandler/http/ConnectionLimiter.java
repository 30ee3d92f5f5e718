package io.github.serfhandler.http;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.nio.channels.SelectableChannel;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.eclipse.jetty.io.AbstractEndPoint;
import org.eclipse.jetty.io.EndPoint;
import org.eclipse.jetty.io.SelectorManager;
import org.eclipse.jetty.server.ServerConnector;

/**
 * Limits the total number of connections, and the number of those with no request being handled,
 * which are idle, sending a request or reading slowly. At the limit, a new client waits until such
 * a connection has made no progress for a second, and that connection is closed. The threshold
 * shrinks while no connection qualifies, and grows back only while no client is waiting; otherwise
 * a client would wait a full second for each client queued before it. Slow clients therefore cannot
 * lock out others. Thread-safe.
 */
final class ConnectionLimiter implements SelectorManager.AcceptListener {
  private static final long MAX_IDLE_THRESHOLD_MILLIS = 1000;
  private static final long STEP_MILLIS = 50;

  /**
   * At most one in this many connections may be idle. The rest are for requests that are being
   * handled or are long-polling.
   */
  private static final int IDLE_DIVISOR = 4;

  private static final int MIN_IDLE = 100;

  private final int maxConnections;
  private final List<ServerConnector> connectors = new CopyOnWriteArrayList<>();

  /** Connections whose request is being handled. */
  final Set<EndPoint> active = ConcurrentHashMap.newKeySet();

  @GuardedBy("this")
  private final Set<Object> open = new HashSet<>();

  /** The time without progress after which a connection is closed, in milliseconds. */
  @GuardedBy("this")
  private long idleThreshold = MAX_IDLE_THRESHOLD_MILLIS;

  @GuardedBy("this")
  private long lastAccepted = System.nanoTime();

  private final CompletableFuture<Boolean> emptied = new CompletableFuture<>();

  @GuardedBy("this")
  private boolean isFinishing;

  ConnectionLimiter(int maxConnections) {
    this.maxConnections = maxConnections;
  }

  /** Applies the limits to a connector, together with those that were added before. */
  void add(ServerConnector connector) {
    connectors.add(connector);
    connector.addBean(this);
  }

  void remove(ServerConnector connector) {
    connectors.remove(connector);
  }

  /** Runs on the only thread that accepts connections. */
  @Override
  public synchronized void onAccepting(SelectableChannel channel) {
    long quiet = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - lastAccepted);
    idleThreshold = Math.min(MAX_IDLE_THRESHOLD_MILLIS, idleThreshold + quiet / 5);
    try {
      while (isFull() && !closeIdle()) {
        wait(STEP_MILLIS);
        idleThreshold = Math.max(0, idleThreshold - STEP_MILLIS / 5);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // The server is stopping.
    }
    open.add(channel);
    lastAccepted = System.nanoTime();
  }

  @GuardedBy("this")
  private boolean isFull() {
    int maxIdle = Math.max(MIN_IDLE, maxConnections / IDLE_DIVISOR);
    return open.size() >= maxConnections || open.size() - active.size() >= maxIdle;
  }

  /**
   * Closes the connection that has been idle longest, if it has been idle for at least {@link
   * #idleThreshold}.
   */
  @GuardedBy("this")
  private boolean closeIdle() {
    AbstractEndPoint idle = null;
    long longest = idleThreshold;
    List<EndPoint> all = new ArrayList<>();
    connectors.forEach(connector -> all.addAll(connector.getConnectedEndPoints()));
    for (EndPoint one : all) {
      long idleFor = ((AbstractEndPoint) one).getIdleFor();
      if (idleFor >= longest && one.isOpen() && !active.contains(one)) {
        idle = (AbstractEndPoint) one;
        longest = idleFor;
      }
    }
    if (idle == null) {
      return false;
    }
    idle.close();
    return open.remove(idle.getTransport());
  }

  /** Returns the connections that wait for another request after their last one. */
  Stream<EndPoint> keptAlive() {
    return connectors.stream()
        .flatMap(connector -> connector.getConnectedEndPoints().stream())
        .filter(one -> !active.contains(one) && one.getConnection().getMessagesIn() != 0);
  }

  /** Completes when no connection is open. Call it once no more are accepted. */
  synchronized CompletableFuture<Boolean> whenEmpty() {
    isFinishing = true;
    return open.isEmpty() ? CompletableFuture.completedFuture(true) : emptied;
  }

  @Override
  public void onAcceptFailed(SelectableChannel channel, Throwable reason) {
    onClosed(channel);
  }

  @Override
  public void onClosed(SelectableChannel channel) {
    boolean isFinished;
    synchronized (this) {
      open.remove(channel);
      notifyAll();
      isFinished = isFinishing && open.isEmpty();
    }
    if (isFinished) {
      emptied.complete(true);
    }
  }
}
