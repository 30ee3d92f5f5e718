package io.github.serfhandler.http;

import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import org.eclipse.jetty.io.Content;
import org.eclipse.jetty.server.Request;

/**
 * Receives the body of a request without blocking a thread. Each chunk is copied immediately,
 * because Jetty would keep an 8 KiB buffer per chunk even if a client sends single bytes. Jetty
 * runs this task whenever more data is available.
 */
final class RequestBody implements Runnable {
  private final Request request;
  private final int maxBytes;
  private final ByteArrayOutputStream bytes = new ByteArrayOutputStream(0);
  private final CompletableFuture<byte[]> received = new CompletableFuture<>();

  RequestBody(Request request, int maxBytes) {
    this.request = request;
    this.maxBytes = maxBytes;
  }

  /** Returns the maximum number of bytes that the body can occupy in memory. */
  int maxBytes() {
    long length = request.getLength(); // The length is -1 if it is unknown.
    return length < 0 || length > maxBytes ? maxBytes : (int) length;
  }

  /**
   * Starts receiving, and returns a future for the whole body. The future fails with an {@link
   * HttpException} if the body is too long.
   */
  CompletableFuture<byte[]> receive() {
    run();
    return received;
  }

  @Override
  public void run() {
    while (!received.isDone()) {
      Content.Chunk chunk = request.read();
      if (chunk == null) {
        request.demand(this);
        return;
      }
      if (Content.Chunk.isFailure(chunk)) {
        received.completeExceptionally(chunk.getFailure());
        return;
      }
      boolean isLast = chunk.isLast();
      add(chunk.getByteBuffer());
      chunk.release();
      if (isLast) {
        received.complete(bytes.toByteArray());
      }
    }
  }

  private void add(ByteBuffer part) {
    if (bytes.size() + part.remaining() > maxBytes) {
      received.completeExceptionally(
          new HttpException(
              413,
              "the body has %s bytes; the maximum is %d"
                  .formatted(
                      request.getLength() < 0 ? "too many" : request.getLength(), maxBytes)));
      return;
    }
    byte[] copy = new byte[part.remaining()];
    part.get(copy);
    bytes.writeBytes(copy);
  }
}
