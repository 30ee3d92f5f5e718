package io.github.serfhandler.render;

/**
 * Thrown when a file cannot be rendered yet because a configuration key that it depends on has not
 * arrived on this node. The key's name may also be wrong.
 */
public final class MissingInputException extends RenderException {
  public MissingInputException(String message) {
    super(message);
  }
}
