package io.github.serfhandler.source.directory;

import io.github.serfhandler.source.SourceException;
import java.nio.file.Path;

/** The root of a directory source cannot be read. */
public final class UnreadableRootException extends SourceException {
  private final String reason;

  UnreadableRootException(Path root, String reason) {
    super("the directory " + root + " cannot be read: " + reason);
    this.reason = reason;
  }

  /** Returns the reason without the name of the directory. */
  public String reason() {
    return reason;
  }
}
