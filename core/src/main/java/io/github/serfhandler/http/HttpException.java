package io.github.serfhandler.http;

/** Thrown to reject a request with an HTTP status and a one-line message. */
public final class HttpException extends RuntimeException {
  private final int status;

  /**
   * Creates an exception without a stack trace.
   *
   * @param message the body of the response; explains how to fix the request
   */
  public HttpException(int status, String message) {
    super(message, null, false, false);
    this.status = status;
  }

  /** Returns the HTTP status. */
  public int status() {
    return status;
  }
}
