package io.github.serfhandler.config;

import io.github.serfhandler.files.managed.Progress;
import java.time.Duration;
import java.util.List;

/** Effects whose progress costs about as much for many keys as for one. Thread-safe. */
public interface BulkEffects extends Replica.Effects {
  /** Returns the worst progress of the last changes of some keys. */
  Progress progress(List<Key> keys);

  /** Returns that progress for any effects. */
  static Progress progress(Replica.Effects effects, List<Key> keys) throws InterruptedException {
    if (effects instanceof BulkEffects bulk) {
      return bulk.progress(keys);
    }
    for (Key key : keys) {
      String reason = effects.await(key, Duration.ZERO);
      if (!reason.isEmpty()) {
        return effects.isStuck(key) ? Progress.failed(reason) : Progress.inProgress(reason);
      }
    }
    return Progress.DONE;
  }
}
