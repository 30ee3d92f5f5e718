package io.github.serfhandler.config.sync;

import io.github.serfhandler.exec.SocketStore;
import io.github.serfhandler.http.HttpServer;
import java.io.IOException;
import java.lang.System.Logger;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The listener of a {@link PeerServer}. It stays open while a reload replaces that server, and
 * requests wait meanwhile. The {@link SocketStore} keeps it open during a restart. Confined to the
 * thread that starts, reloads and stops the daemon.
 */
public final class PeerPort {
  private final SocketStore sockets;

  private @Nullable HttpServer http;
  private boolean isUsed;
  private CompletableFuture<@Nullable Void> resumption = CompletableFuture.completedFuture(null);

  public PeerPort(SocketStore sockets) {
    this.sockets = sockets;
  }

  /** Returns a listening server without routes, which the caller must {@link #release}. */
  HttpServer open(HttpServer.Options options, Logger log) throws IOException {
    HttpServer server = http == null ? new HttpServer(options, log) : http;
    http = server;
    server.use(sockets);
    server.holdRequests(resumption);
    server.listen(Objects.requireNonNull(options.address()), Optional.empty());
    isUsed = true;
    return server;
  }

  /** Closes the port, unless it is suspended. */
  void release() {
    isUsed = false;
    if (http != null && resumption.isDone()) {
      http.close();
      http = null;
    } else if (http != null) {
      http.holdRequests(resumption);
      http.clearRoutes();
    }
  }

  /** Keeps the port open without a server, and lets requests wait until {@link #resume}. */
  public void suspend() {
    resumption = resumption.isDone() ? new CompletableFuture<>() : resumption;
  }

  /** Serves the waiting requests, or closes the port if no new server uses it. */
  public void resume() {
    resumption.complete(null);
    if (!isUsed) {
      release();
    }
  }
}
