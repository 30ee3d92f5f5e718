package io.github.serfhandler.source.watch;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.source.DeletePolicy;
import io.github.serfhandler.source.SourceEntry;
import io.github.serfhandler.source.SourceListing;
import java.lang.System.Logger.Level;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Decides which of the keys that a source has lost are deleted on the nodes. For example, if 9 of
 * 10 keys disappear at once, the nodes keep them. Confined to the watcher's executor.
 */
record DeletionGuard(DeletePolicy policy, SourceSnapshot snapshot, SourceLog log) {
  /** Returns the deletions that follow from a complete listing with the given keys. */
  List<SourceEntry> deletions(SourceListing listing, Set<Key> present, IgnoredFiles ignored) {
    Set<Key> missing = new HashSet<>(snapshot.keys());
    missing.removeAll(present);
    if (snapshot.isDifferentStore(listing)) {
      log.log(
          Level.WARNING,
          "the source was rebuilt or replaced (revision %d after %d); versions continue above those of the nodes, and %s missing from the source will be kept"
              .formatted(listing.revision(), snapshot.revision(), keys(missing.size())));
      missing.forEach(snapshot::remove);
      snapshot.retained().forEach(snapshot::remove);
      return List.of();
    }
    if (policy == DeletePolicy.ALL) {
      missing.addAll(snapshot.retained());
    } else {
      missing.removeAll(retainLost(missing));
      missing.removeAll(retainMoved(missing, present, ignored));
    }
    return missing.stream().map(key -> SourceEntry.deleted(key, listing.revision())).toList();
  }

  /**
   * With {@link DeletePolicy#ON}, retains and returns the missing keys that were probably not
   * deleted on purpose, for example because a volume is not mounted. All missing keys are retained
   * if there are at least two and they are more than half of all keys. Otherwise, the missing keys
   * of a product are retained if it had more than two keys and more than half of them are missing.
   */
  Set<Key> retainLost(Set<Key> missing) {
    if (policy != DeletePolicy.ON || missing.size() < 2) {
      return Set.of();
    }
    int before = snapshot.size();
    boolean isMostOfAll = missing.size() * 2 > before;
    Set<Key> lost = new HashSet<>();
    for (List<Key> product :
        snapshot.keys().stream().collect(Collectors.groupingBy(Key::product)).values()) {
      List<Key> gone = product.stream().filter(missing::contains).toList();
      if (isMostOfAll || (product.size() > 2 && gone.size() * 2 > product.size())) {
        lost.addAll(gone);
      }
    }
    if (!lost.isEmpty()) {
      lost.forEach(snapshot::retain);
      log.changes.fire();
      log.log(
          Level.WARNING,
          "%d of %d keys disappeared at once; the nodes keep them. If that is intended, start once with --deletes=all, or use: serf-handler config delete"
              .formatted(lost.size(), before));
    }
    return lost;
  }

  /**
   * With {@link DeletePolicy#ON}, retains and returns the missing keys whose product has no key
   * left and whose file has moved to a location that is not read.
   */
  private Set<Key> retainMoved(Set<Key> missing, Set<Key> present, IgnoredFiles ignored) {
    if (policy != DeletePolicy.ON || missing.isEmpty()) {
      return Set.of();
    }
    Set<String> products = present.stream().map(Key::product).collect(Collectors.toSet());
    Set<Key> moved =
        missing.stream()
            .filter(key -> !products.contains(key.product()) && ignored.hasFileOf(key))
            .collect(Collectors.toSet());
    moved.forEach(snapshot::retain);
    log.changes.fire();
    return moved;
  }

  static String keys(int count) {
    return count + (count == 1 ? " key" : " keys");
  }
}
