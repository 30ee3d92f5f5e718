package io.github.serfhandler.client.internal;

import java.io.IOException;
import java.io.InputStream;
import java.net.Socket;
import java.net.SocketTimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * A socket input stream with one deadline for all reads, so that a Serf agent that trickles single
 * bytes also times out. Not thread-safe.
 *
 * <p>A socket read does not react to an interrupt. When a deadline is set, the wait is therefore
 * split into slices, and an interrupted thread returns within one slice.
 */
final class DeadlineInput extends InputStream {
  private static final int SLICE_MILLIS = 100;

  private final Socket socket;
  private final InputStream in;
  private @Nullable Deadline deadline;

  DeadlineInput(Socket socket) throws IOException {
    this.socket = socket;
    this.in = socket.getInputStream();
  }

  /** Sets the deadline of later reads; null for none. */
  void deadline(@Nullable Deadline deadline) {
    this.deadline = deadline;
  }

  @Override
  public int read() throws IOException {
    byte[] one = new byte[1];
    return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
  }

  /**
   * Reads bytes, throwing {@link SocketTimeoutException} after the deadline and {@link
   * InterruptedReadException} if the thread is interrupted. Data that has already arrived is still
   * returned after the deadline, in case the caller was busy.
   */
  @Override
  public int read(byte[] bytes, int offset, int length) throws IOException {
    Deadline until = deadline;
    if (until == null) {
      socket.setSoTimeout(0);
      return in.read(bytes, offset, length);
    }
    while (true) {
      if (Thread.currentThread().isInterrupted()) {
        throw new InterruptedReadException();
      }
      int left = until.remainingMillis();
      if (left == 0 && in.available() == 0) {
        throw new SocketTimeoutException("deadline passed");
      }
      socket.setSoTimeout(Math.max(1, Math.min(left, SLICE_MILLIS)));
      int read = readSlice(bytes, offset, length);
      if (read != NOTHING_YET) {
        return read;
      }
    }
  }

  /**
   * Returns whether the peer has closed the connection or sent unexpected data. Blocks for up to a
   * millisecond.
   */
  boolean ended() {
    try {
      socket.setSoTimeout(1);
      return readSlice(new byte[1], 0, 1) != NOTHING_YET;
    } catch (IOException e) {
      return true;
    }
  }

  private static final int NOTHING_YET = -2;

  private int readSlice(byte[] bytes, int offset, int length) throws IOException {
    try {
      return in.read(bytes, offset, length);
    } catch (SocketTimeoutException e) {
      return NOTHING_YET;
    }
  }

  /** The reading thread was interrupted; its flag is still set. */
  static final class InterruptedReadException extends IOException {}
}
