package io.github.serfhandler.catalog;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.client.MemberStatus;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.zip.CRC32;

/**
 * Staggers a command that all nodes run after the same change, so that the instances of an
 * application do not all restart at once.
 *
 * <p>With {@code spread: 2m}, four nodes start 0, 30, 60 and 90 s after the change. Each node
 * computes its slot independently from the member names. The names are ordered by checksum, because
 * natural order would give the nodes of one service consecutive slots.
 */
public final class TimeSlot {
  private TimeSlot() {}

  /**
   * Returns how long the local node waits before it runs the command.
   *
   * @param spread the period over which the start times of all nodes are spread
   * @param products the products whose nodes take part; empty for the local node's products
   */
  public static Duration of(Duration spread, Snapshot snapshot, Set<String> products) {
    if (spread.isZero()) {
      return Duration.ZERO;
    }
    String self = snapshot.self();
    Set<String> parts = products.isEmpty() ? snapshot.subscription().products() : products;
    List<String> names = new ArrayList<>();
    for (Node node : snapshot.catalog().nodes()) {
      boolean takesPart = node.products().stream().anyMatch(parts::contains);
      if (node.name().equals(self) || (takesPart && node.status() == MemberStatus.ALIVE)) {
        names.add(node.name());
      }
    }
    names.sort(Comparator.comparingLong(TimeSlot::checksum).thenComparing(name -> name));
    int slot = Math.max(0, names.indexOf(self));
    return spread.multipliedBy(slot).dividedBy(Math.max(1, names.size()));
  }

  private static long checksum(String name) {
    CRC32 crc = new CRC32();
    crc.update(name.getBytes(UTF_8));
    return crc.getValue();
  }
}
