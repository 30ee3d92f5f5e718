package io.github.serfhandler.util.http;

/** Rejects a request with a status and a line of text. */
public final class HttpException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  private final int status;

  /**
   * Creates one.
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
