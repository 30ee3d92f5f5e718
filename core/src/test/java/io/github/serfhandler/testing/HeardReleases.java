package io.github.serfhandler.testing;

import io.github.serfhandler.service.replication.RecordExchange;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Remembers what a record exchange has learned about the releases of other nodes. */
public final class HeardReleases implements RecordExchange.Releases {
  /** Whether the last message of each node had the current format. */
  public final Map<String, Boolean> isCurrent = new ConcurrentHashMap<>();

  private final Set<String> withoutRecords = ConcurrentHashMap.newKeySet();

  /** Returns a set to which a test may add. */
  @Override
  public Set<String> withoutRecords() {
    return withoutRecords;
  }

  @Override
  public void heard(String node, boolean hasCurrentFormat) {
    isCurrent.put(node, hasCurrentFormat);
    withoutRecords.remove(node);
  }
}
