package io.github.serfhandler.render;

/**
 * Thrown when a file cannot be rendered. The message is one line with the location and the remedy.
 */
public class RenderException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  public RenderException(String message) {
    super(message);
  }

  public RenderException(String message, Throwable cause) {
    super(message, cause);
  }
}
