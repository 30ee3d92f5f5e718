package io.github.serfhandler.testkit;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import org.jspecify.annotations.Nullable;

/** A {@code stream} or {@code monitor} that a client opened on the fake agent. Thread-safe. */
public final class FakeStream {

  private final FakeAgent agent;
  private final FakeConnection connection;
  private final String command;
  private final String type;
  private final long seq;

  FakeStream(FakeAgent agent, FakeConnection connection, String command, String type, long seq) {
    this.agent = agent;
    this.connection = connection;
    this.command = command;
    this.type = type;
    this.seq = seq;
  }

  /** Returns the command that opened the stream: {@code stream} or {@code monitor}. */
  public String command() {
    return command;
  }

  /** Returns the event filter of a {@code stream}, or the log level of a {@code monitor}. */
  public String type() {
    return type;
  }

  /** Returns the sequence number in the headers of the stream's records. */
  public long seq() {
    return seq;
  }

  /**
   * Sends a record regardless of the filter, even after the client has stopped the stream, because
   * real Serf agents still send queued records. Blocks while the client does not read.
   *
   * @throws UncheckedIOException if the client has disconnected
   */
  public void send(@Nullable Object record) {
    raw(MsgpackValues.encodeAs(agent.format(), MsgpackValues.header(seq, ""), record));
  }

  /** Sends several records in one write, so that the client receives all of them or none. */
  public void sendTogether(Object... records) {
    ByteArrayOutputStream all = new ByteArrayOutputStream();
    for (Object record : records) {
      all.writeBytes(MsgpackValues.encodeAs(agent.format(), MsgpackValues.header(seq, ""), record));
    }
    raw(all.toByteArray());
  }

  /** Sends bytes unchanged. */
  public void raw(byte[] bytes) {
    try {
      connection.write(bytes);
    } catch (IOException e) {
      throw new UncheckedIOException("the client of stream " + seq + " has disconnected", e);
    }
  }

  FakeConnection connection() {
    return connection;
  }
}
