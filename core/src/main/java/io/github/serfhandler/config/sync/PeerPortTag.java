package io.github.serfhandler.config.sync;

import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.client.TagChange;
import io.github.serfhandler.schedule.Tracked;
import io.github.serfhandler.schedule.WorkerThread;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.function.BooleanSupplier;

/**
 * Maintains this node's {@link PeerFetcher#TAG} tag, which tells other nodes where to fetch.
 * Confined to one thread, except for {@link #problem}.
 *
 * <p>The tag is set whenever it is missing: at startup, and after a restart or reload of the Serf
 * agent. It stays at shutdown, so that a restart changes no tag. If another process on this node
 * serves its own peer port, the tag is left unchanged, and this process's digests omit the node
 * name, so that no node pulls from the wrong process.
 */
public final class PeerPortTag {
  private static final Duration RETRY = Duration.ofSeconds(10);

  private final SerfClient client;
  private final BooleanSupplier isSetWithServices;
  private final Logger log;
  private long nextTry;
  private boolean isOwn;
  private boolean hasWaited;
  private boolean hasCheckedAddress;
  private boolean isShown;
  final Tracked<String> problem = new Tracked<>("");

  PeerPortTag(SerfClient client, BooleanSupplier isSetWithServices, long now, Logger log) {
    this.client = client;
    this.isSetWithServices = isSetWithServices;
    this.nextTry = now;
    this.log = log;
  }

  /** Returns whether the tag names the port of this process. */
  boolean isOwn() {
    return isOwn;
  }

  /** Returns why others cannot fetch from this node; empty if they can. */
  String problem() {
    return problem.get();
  }

  /** Returns the nanoseconds until {@link #announce} must be repeated for an unchanged member. */
  long remaining(long now) {
    return isShown ? WorkerThread.NEVER : nextTry - now;
  }

  /**
   * Sets the tag if Serf does not show it on this node, unless it arrives with the services' tags.
   */
  void announce(InetSocketAddress port, Member self, long now) {
    String tag = self.tag(PeerFetcher.TAG);
    String value = Integer.toString(port.getPort());
    InetAddress address = self.addr();
    InetAddress listening = port.getAddress();
    if (!hasCheckedAddress
        && address != null
        && !listening.isAnyLocalAddress()
        && !listening.equals(address)) {
      report(
          "other nodes cannot reach the peer port: it listens on %1$s, but Serf advertises this node at %2$s; set peer.listen to %2$s or 0.0.0.0"
              .formatted(listening.getHostAddress(), address.getHostAddress()));
    }
    hasCheckedAddress = true;
    isShown = tag.equals(value);
    if (isShown) {
      hasWaited = false;
      isOwn = true;
      problem.set("");
      return;
    }
    if (now - nextTry < 0) {
      return;
    }
    nextTry = now + RETRY.toNanos();
    if (tag.isEmpty() && !hasWaited && isSetWithServices.getAsBoolean()) {
      hasWaited = true;
      return;
    }
    InetSocketAddress other = PeerFetcher.address(self);
    isOwn = false;
    // Compare the ports, because a tag in the legacy format may also refer to this port.
    if (other != null && other.getPort() != port.getPort() && acceptsConnections(other)) {
      report(
          "another serf-handler process on this node serves the peer port %s, so other nodes cannot fetch from this process. Set peer.listen for only one process; serf-handler agent can also watch a configuration source"
              .formatted(tag));
      return;
    }

    try {
      client.setTags(TagChange.none().set(PeerFetcher.TAG, value));
      isOwn = true;
    } catch (SerfException e) {
      report("cannot change the tag " + PeerFetcher.TAG + " of this node: " + e.getMessage());
    }
  }

  /** Returns whether a process serves the port in the tag of the local member. Takes up to 1 s. */
  public static boolean isServed(Member self) {
    InetSocketAddress port = PeerFetcher.address(self);
    return port != null && acceptsConnections(port);
  }

  private static boolean acceptsConnections(InetSocketAddress port) {
    try (Socket socket = new Socket()) {
      socket.connect(port, 1000);
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  private void report(String found) {
    log.log(found.equals(problem.get()) ? Level.DEBUG : Level.WARNING, found);
    problem.set(found);
  }
}
