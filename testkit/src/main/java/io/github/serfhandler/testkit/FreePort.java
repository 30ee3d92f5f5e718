package io.github.serfhandler.testkit;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.ArrayList;
import java.util.List;

/**
 * Finds free ports for programs that cannot choose one themselves. Thread-safe.
 *
 * <p>The ports are outside the kernel's ephemeral range, so that no outgoing connection takes a
 * port before the program binds it. No other process gets the same port from this class, because
 * the next higher port is held as a lock until this process ends.
 */
public final class FreePort {
  private static final int FIRST = 20_000;

  /** The number of port pairs. Each pair is a port and its lock port. */
  private static final int PAIRS = 5_000;

  @GuardedBy("FreePort.class")
  private static final List<ServerSocket> LOCKS = new ArrayList<>();

  @GuardedBy("FreePort.class")
  private static long next = ProcessHandle.current().pid();

  private FreePort() {}

  /**
   * Returns a port that is free on all addresses and was not returned before.
   *
   * @throws IllegalStateException if no port is free
   */
  public static synchronized int find() {
    IOException last = new IOException("no port was tried");
    for (int i = 0; i < PAIRS; i++) {
      int port = FIRST + 2 * (int) (next++ % PAIRS);
      try {
        LOCKS.add(new ServerSocket(port + 1, 1, InetAddress.getLoopbackAddress()));
        new ServerSocket(port).close();
        return port;
      } catch (IOException e) {
        last = e;
      }
    }
    throw new IllegalStateException("no port is free", last);
  }
}
