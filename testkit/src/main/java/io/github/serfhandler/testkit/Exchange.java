package io.github.serfhandler.testkit;

import java.io.IOException;
import java.util.Arrays;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * One request to the fake Serf agent, with methods to respond to it. Each write is flushed
 * immediately, in the agent's {@link WireFormat}. Thread-safe, so that a test may respond from its
 * own thread.
 */
public final class Exchange {

  private static final long DRIP_NANOS = 100_000;

  private final FakeAgent agent;
  private final FakeConnection connection;
  private final Request request;

  Exchange(FakeAgent agent, FakeConnection connection, Request request) {
    this.agent = agent;
    this.connection = connection;
    this.request = request;
  }

  /** Returns the request. */
  public Request request() {
    return request;
  }

  /** Sends the default response, as if the command were not scripted. */
  public void proceed() throws IOException {
    agent.answers().answer(this);
  }

  /** Sends a header without error and without a body. */
  public void reply() throws IOException {
    raw(encode(MsgpackValues.header(request.seq(), "")));
  }

  /** Sends a header without error, and a body. Also sends one record of a stream. */
  public void reply(@Nullable Object body) throws IOException {
    raw(encode(MsgpackValues.header(request.seq(), ""), body));
  }

  /** Sends a header with an error and no body. */
  public void error(String text) throws IOException {
    raw(encode(MsgpackValues.header(request.seq(), text)));
  }

  /** Sends a header with an error, and a body, as {@code join} and the key commands do. */
  public void error(String text, @Nullable Object body) throws IOException {
    raw(encode(MsgpackValues.header(request.seq(), text), body));
  }

  /** Sends bytes unchanged. */
  public void raw(byte[] bytes) throws IOException {
    connection.write(bytes);
  }

  /** Sends bytes unchanged, each in its own packet, about 0.1 ms apart. */
  public void drip(byte[] bytes) throws IOException {
    for (byte b : bytes) {
      raw(new byte[] {b});
      LockSupport.parkNanos(DRIP_NANOS);
    }
  }

  /** Sends the first {@code keep} bytes of a response and closes the connection. */
  public void truncate(byte[] bytes, int keep) throws IOException {
    raw(Arrays.copyOf(bytes, keep));
    close();
  }

  /** Closes the connection. */
  public void close() {
    connection.close();
  }

  /** Sends nothing and reads nothing until the agent or the test closes the connection. */
  public void hang() throws InterruptedException {
    connection.awaitClosed();
  }

  /** Waits until the test releases the latch or the agent closes the connection. */
  public void await(CountDownLatch latch) throws InterruptedException {
    connection.await(latch);
  }

  /** Encodes values in the agent's format. */
  public byte[] encode(@Nullable Object... values) {
    return MsgpackValues.encodeAs(agent.format(), values);
  }

  FakeConnection connection() {
    return connection;
  }

  /** Registers this request as an open stream. */
  FakeStream stream(String type) {
    return new FakeStream(agent, connection, request.command(), type, request.seq());
  }
}
