package io.github.serfhandler.cluster.rollout;

import io.github.serfhandler.config.ConfigStore;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateResult;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.files.FileStore;
import java.nio.file.Path;
import java.time.Clock;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * A real store that reads each published version only once, which nearly halves the time of a
 * simulation. No other process may change its files. Not thread-safe.
 */
final class CachingStore extends ConfigStore {
  private final Map<Key, Optional<Version>> published = new HashMap<>();

  CachingStore(Path folder, Clock clock) {
    super(folder, new FileStore(clock, notice -> {}), clock, DEFAULT_HISTORY, notice -> {});
  }

  @Override
  public Optional<Version> newest(Key key) throws InterruptedException {
    Optional<Version> version = published.get(key);
    if (version == null) {
      version = super.newest(key);
      published.put(key, version);
    }
    return version;
  }

  @Override
  public List<UpdateResult> applyAll(List<Update> updates, String origin)
      throws InterruptedException {
    List<UpdateResult> results = super.applyAll(updates, origin);
    published.clear();
    return results;
  }
}
