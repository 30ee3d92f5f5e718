package io.github.serfhandler.http;

import java.nio.ByteBuffer;
import org.eclipse.jetty.server.Response;
import org.eclipse.jetty.util.Callback;
import org.eclipse.jetty.util.IteratingCallback;

/**
 * Sends the body of a response in chunks. Java copies the data of each write into off-heap memory,
 * which would otherwise take megabytes for each client.
 */
final class ResponseBody extends IteratingCallback {
  private static final int PART_BYTES = 128 * 1024;

  private final Response response;
  private final byte[] body;
  private final Callback callback;
  private int sent;
  private boolean isLast;

  ResponseBody(Response response, byte[] body, Callback callback) {
    this.response = response;
    this.body = body;
    this.callback = callback;
  }

  @Override
  protected Action process() {
    if (isLast) {
      return Action.SUCCEEDED;
    }
    int length = Math.min(PART_BYTES, body.length - sent);
    ByteBuffer part = ByteBuffer.wrap(body, sent, length).slice();
    sent += length;
    isLast = sent == body.length;
    response.write(isLast, part, this);
    return Action.SCHEDULED;
  }

  @Override
  protected void onCompleteSuccess() {
    callback.succeeded();
  }

  @Override
  protected void onCompleteFailure(Throwable cause) {
    callback.failed(cause);
  }
}
