package io.github.serfhandler.testkit;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.io.IOException;
import java.io.OutputStream;
import java.net.Socket;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.msgpack.core.MessagePack;
import org.msgpack.core.MessagePackException;
import org.msgpack.core.MessageUnpacker;

/**
 * One client connection of the fake Serf agent. A dedicated thread reads requests and responds to
 * them. Writing and closing are thread-safe.
 */
final class FakeConnection implements AutoCloseable {

  private static final long POLL_MILLIS = 5;

  private final FakeAgent agent;
  private final int number;
  private final Socket socket;
  private final CountDownLatch closed = new CountDownLatch(1);
  private final Set<Long> pendingQueries = ConcurrentHashMap.newKeySet();
  private final Object writing = new Object();

  @GuardedBy("writing")
  private final OutputStream out;

  private boolean greeted;
  private boolean authenticated;

  FakeConnection(FakeAgent agent, int number, Socket socket) throws IOException {
    this.agent = agent;
    this.number = number;
    this.socket = socket;
    socket.setTcpNoDelay(true);
    this.out = socket.getOutputStream();
  }

  void start() {
    Thread thread = new Thread(this::run, "fake-agent-client-" + number);
    thread.setDaemon(true);
    thread.start();
  }

  void write(byte[] bytes) throws IOException {
    synchronized (writing) {
      out.write(bytes);
      out.flush();
    }
  }

  /** Runs an action and then writes the bytes, with no other write in between. */
  void writeAfter(Runnable first, byte[] bytes) throws IOException {
    synchronized (writing) {
      first.run();
      write(bytes);
    }
  }

  boolean isClosed() {
    return closed.getCount() == 0;
  }

  void awaitClosed() throws InterruptedException {
    closed.await();
  }

  void await(CountDownLatch latch) throws InterruptedException {
    while (!isClosed() && !latch.await(POLL_MILLIS, TimeUnit.MILLISECONDS)) {
      // Wait until the latch is released or the connection is closed.
    }
  }

  /** Allows one {@code respond} with this ID, because its query was sent. */
  void expectResponse(long queryId) {
    pendingQueries.add(queryId);
  }

  boolean takeResponse(long queryId) {
    return pendingQueries.remove(queryId);
  }

  /** Marks the handshake as done. */
  void greet() {
    greeted = true;
  }

  boolean isGreeted() {
    return greeted;
  }

  void authenticate() {
    authenticated = true;
  }

  /** Closes the connection with a TCP reset. */
  void reset() {
    try {
      socket.setSoLinger(true, 0);
    } catch (IOException e) {
      throw new IllegalStateException("resetting a socket of the fake agent", e);
    }
    close();
  }

  @Override
  public void close() {
    closed.countDown();
    try {
      socket.close();
    } catch (IOException e) {
      throw new IllegalStateException("closing a socket of the fake agent", e);
    }
  }

  private void run() {
    try (MessageUnpacker in = MessagePack.newDefaultUnpacker(socket.getInputStream())) {
      serve(in);
    } catch (IOException | MessagePackException e) {
      agent.note("connection " + number + " ended: " + e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      agent.forget(this);
      close();
    }
  }

  private void serve(MessageUnpacker in) throws IOException, InterruptedException {
    String command = "";
    long seq = 0;
    while (in.hasNext()) {
      Map<?, ?> header = map(MsgpackValues.read(in));
      // ipc.go declares the header outside of its loop, so a missing field keeps its previous
      // value. That is why an unread body gets the same error again.
      command = header.get("Command") instanceof String s ? s : command;
      seq = header.get("Seq") instanceof Long n ? n : seq;
      if (!answer(in, command, seq)) {
        return;
      }
    }
  }

  /** Handles one request. Returns false if the connection must be closed. */
  private boolean answer(MessageUnpacker in, String command, long seq)
      throws IOException, InterruptedException {
    if (!greeted && !command.equals("handshake")) {
      reject(command, seq, "Handshake required");
      return false;
    }
    if (agent.needsAuth()
        && !authenticated
        && !command.equals("auth")
        && !command.equals("handshake")) {
      reject(command, seq, "Authentication required");
      return true;
    }
    Map<String, @Nullable Object> body = Map.of();
    RequestShape shape = RequestShape.of(command).orElse(null);
    if (shape != null) {
      body = map(MsgpackValues.read(in));
      if (!shape.fits(body)) {
        agent.note("connection " + number + " sent " + command + " with a wrong body: " + body);
        return false;
      }
    }
    Exchange exchange = new Exchange(agent, this, new Request(number, command, seq, body));
    agent.record(exchange.request());
    agent.answers().answerScripted(exchange);
    return !isClosed();
  }

  private void reject(String command, long seq, String error) throws IOException {
    Exchange exchange = new Exchange(agent, this, new Request(number, command, seq, Map.of()));
    agent.record(exchange.request());
    exchange.error(error);
  }

  @SuppressWarnings("unchecked") // MsgpackValues creates maps with String keys only.
  private static Map<String, @Nullable Object> map(@Nullable Object value) throws IOException {
    if (value instanceof Map<?, ?> map) {
      return (Map<String, @Nullable Object>) map;
    }
    throw new IOException("expected a map, got " + value);
  }
}
