package io.github.serfhandler.files;

import java.io.IOException;
import java.time.Clock;

/** A store whose directories cannot be synced while {@link #error} is set. Thread-safe. */
public final class FailingDirectories {
  public volatile String error = "";
  public final FileStore store =
      new FileStore(
          Clock.systemUTC(),
          notice -> {},
          directory -> {
            if (!error.isEmpty()) {
              throw new IOException(error);
            }
          });
}
