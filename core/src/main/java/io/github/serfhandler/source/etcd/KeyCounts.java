package io.github.serfhandler.source.etcd;

import io.github.serfhandler.source.KeyLayout;
import java.util.List;

/**
 * The number of keys that the etcd user may read, counted at one revision. Immutable.
 *
 * @param cluster the ID of the etcd cluster
 * @param revision the revision of etcd
 * @param parts the ranges that the user may read; usually one full range for each pattern
 */
record KeyCounts(String cluster, long revision, List<Part> parts) {
  /**
   * A range and the number of its keys. Immutable.
   *
   * @param layout the pattern of its keys
   */
  record Part(KeyLayout layout, KeyRange range, long count) {}

  KeyCounts {
    parts = List.copyOf(parts);
  }

  List<KeyRange> ranges() {
    return parts.stream().map(Part::range).toList();
  }
}
