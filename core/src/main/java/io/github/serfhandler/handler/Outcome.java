package io.github.serfhandler.handler;

import java.util.Locale;

/**
 * How a call ended.
 *
 * @deprecated Use {@link HandlerCall.Outcome}.
 */
@Deprecated(since = "0.1", forRemoval = false)
public enum Outcome {
  HANDLED,
  NOT_HANDLED,
  FAILED,
  TIMED_OUT;

  /** Returns the name in lower case, with spaces instead of underscores. */
  public String words() {
    return name().toLowerCase(Locale.ROOT).replace('_', ' ');
  }
}
