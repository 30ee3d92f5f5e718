package io.github.serfhandler.catalog;

import java.net.InetAddress;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Determines, for the HTTP API and DNS, which service IDs are in rotation when several IDs share
 * one instance, and the ID of an instance that has none. Stateless.
 */
public final class SharedInstance {
  private SharedInstance() {}

  /**
   * Returns whether an ID is out of rotation even if its instance is in rotation. An instance that
   * is down can only be in rotation because its service fails open. Its node then gives it the tags
   * of the IDs that failed last, and only these IDs are in rotation.
   */
  public static boolean isExcluded(ServiceRegistration instance, Listing.Entry entry) {
    if (instance.metadata().listing().entries().size() < 2) {
      return false;
    }
    return instance.down()
        ? !instance.metadata().labels().tags().containsAll(entry.labels().tags())
        : entry.checks().stream().anyMatch(Listing.Check::isCritical);
  }

  /**
   * Generates the ID of an instance that was not registered with one.
   *
   * @param nodeAddr the address of the instance's node
   * @param addr the instance's own address
   */
  public static String generatedId(
      String node,
      @Nullable InetAddress nodeAddr,
      String service,
      int port,
      @Nullable InetAddress addr) {
    String id = node + ":" + service + ":" + port;
    return addr == null || addr.equals(nodeAddr) ? id : id + ":" + addr.getHostAddress();
  }

  /** Returns the tags of all IDs that are in rotation while the instance is. */
  public static List<String> tags(ServiceRegistration instance) {
    List<Listing.Entry> entries = instance.metadata().listing().entries();
    if (entries.size() < 2 || entries.stream().allMatch(entry -> entry.labels().isEmpty())) {
      return instance.metadata().labels().tags();
    }
    return entries.stream()
        .filter(entry -> !isExcluded(instance, entry))
        .flatMap(entry -> entry.labels().tags().stream())
        .distinct()
        .toList();
  }
}
