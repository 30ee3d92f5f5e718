package io.github.serfhandler.render;

/**
 * Thrown when a file cannot be rendered. The message is one line with the location and the remedy.
 */
public class RenderException extends RuntimeException {
  public RenderException(String message) {
    super(message);
  }

  public RenderException(String message, Throwable cause) {
    super(message, cause);
  }
}
