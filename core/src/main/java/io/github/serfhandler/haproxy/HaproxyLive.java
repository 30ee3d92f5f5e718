package io.github.serfhandler.haproxy;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.files.LiveUpdate;
import io.github.serfhandler.output.Live;
import java.nio.file.Path;

/**
 * Updates a running HAProxy.
 *
 * @deprecated Use {@link HaproxyUpdater}.
 */
@Deprecated(since = "0.1", forRemoval = false)
public final class HaproxyLive implements Live {
  private final LiveUpdate updater;

  /** Creates an updater for the runtime socket in the given settings. */
  public HaproxyLive(HaproxySettings settings) {
    updater = new HaproxyUpdater(settings);
  }

  @Override
  public LiveUpdate at(Path file) {
    return updater.at(file);
  }

  @Override
  public Result update(Snapshot snapshot) throws LiveUpdateException, InterruptedException {
    return updater.update(snapshot);
  }
}
