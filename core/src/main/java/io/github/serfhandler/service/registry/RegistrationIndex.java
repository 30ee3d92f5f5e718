package io.github.serfhandler.service.registry;

import io.github.serfhandler.service.check.CheckSpec;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * This node's registrations, with the lookups and totals that a request needs, so that a request
 * does not visit all of them. Lists are copies in the order of registration, in which a replacement
 * with the same ID keeps its position. Not thread-safe.
 */
final class RegistrationIndex {
  private final Map<String, Registration> byId = new LinkedHashMap<>();
  private final Map<String, Long> positions = new HashMap<>();
  private long nextPosition;

  private final Groups byEndpoint = new Groups(one -> ofService(one, one.endpoint()));
  private final Groups byName = new Groups(one -> ofService(one, one.name()));
  private final Groups nodes = new Groups(one -> one.isNode ? List.of("") : List.of());
  private final Groups byCheck =
      new Groups(one -> one.service.checks().stream().map(CheckSpec::id).distinct().toList());
  private final Groups byTrustedProduct =
      new Groups(one ->
          one.isWithoutToken() || one.isContainer() || one.service.product().isEmpty()
              ? List.of()
              : ofService(one, one.service.product()));
  private final List<Groups> indexes =
      List.of(byEndpoint, byName, nodes, byCheck, byTrustedProduct);

  /** The totals are null until they are needed, because they serialize every registration. */
  private @Nullable Long length;

  private @Nullable Long recordBytes;

  /** Registrations grouped by keys. */
  private final class Groups {
    private final Function<Registration, List<String>> keys;
    private final Map<String, List<Registration>> groups = new HashMap<>();

    Groups(Function<Registration, List<String>> keys) {
      this.keys = keys;
    }

    List<Registration> get(String key) {
      return List.copyOf(groups.getOrDefault(key, List.of()));
    }

    void add(Registration one) {
      for (String key : keys.apply(one)) {
        List<Registration> group = groups.computeIfAbsent(key, unused -> new ArrayList<>(1));
        int missing = Collections.binarySearch(group, one, order());
        group.add(-missing - 1, one);
      }
    }

    void remove(Registration one) {
      for (String key : keys.apply(one)) {
        List<Registration> group = groups.get(key);
        if (group != null && group.remove(one) && group.isEmpty()) {
          groups.remove(key);
        }
      }
    }
  }

  private static List<String> ofService(Registration one, String key) {
    return one.isNode ? List.of() : List.of(key);
  }

  /** Returns the order of registration. */
  Comparator<Registration> order() {
    return Comparator.comparingLong(one -> positions.getOrDefault(one.id(), Long.MAX_VALUE));
  }

  @Nullable Registration find(String id) {
    return byId.get(id);
  }

  /** Returns all registrations, including the pseudo-services for node checks. */
  List<Registration> all() {
    return List.copyOf(byId.values());
  }

  List<Registration> services() {
    return byId.values().stream().filter(one -> !one.isNode).toList();
  }

  /** Returns the number of {@link #services}. */
  int size() {
    return byId.size() - nodes().size();
  }

  List<Registration> nodes() {
    return nodes.get("");
  }

  /** Returns the services with an endpoint, including those whose host name is unresolved. */
  List<Registration> at(String endpoint) {
    return byEndpoint.get(endpoint);
  }

  /** Returns the services with a {@link Registration#name}. */
  List<Registration> named(String name) {
    return byName.get(name);
  }

  List<Registration> withCheck(String checkId) {
    return byCheck.get(checkId);
  }

  /** Returns the products that services of trusted owners name explicitly. */
  Set<String> trustedProducts() {
    return Set.copyOf(byTrustedProduct.groups.keySet());
  }

  /** Returns the total length of the saved registrations, in characters. */
  long length() {
    long known = length == null ? length(all()) : length;
    length = known;
    return known;
  }

  /** Returns the length of some registrations in the file, in characters. */
  static long length(List<Registration> some) {
    return some.stream()
        .filter(one -> !one.service.configured())
        .mapToLong(one -> one.text().length())
        .sum();
  }

  /** Returns the {@link RecordUsage#bytes} of all registrations. */
  long recordBytes() {
    long known = recordBytes == null ? RecordUsage.of(all(), List.of()).bytes() : recordBytes;
    recordBytes = known;
    return known;
  }

  /** Returns the usage of the services at one endpoint, which does not depend on other services. */
  RecordUsage usageAt(String endpoint, List<Registration> added) {
    List<Registration> group = new ArrayList<>(nodes());
    group.addAll(at(endpoint));
    group.addAll(added);
    return RecordUsage.of(group, List.of());
  }

  /** Adds a registration, or replaces the one with the same ID. */
  void put(Registration one) {
    Registration old = byId.put(one.id(), one);
    if (old == null) {
      positions.put(one.id(), nextPosition++);
    } else {
      update(old, /* isAdded= */ false);
    }
    update(one, /* isAdded= */ true);
  }

  @Nullable Registration remove(String id) {
    Registration old = byId.remove(id);
    if (old != null) {
      update(old, /* isAdded= */ false);
      positions.remove(id);
    }
    return old;
  }

  /** Replaces each registration. The function may also change the endpoint of its argument. */
  void replaceAll(UnaryOperator<Registration> change) {
    byId.replaceAll((id, one) -> change.apply(one));
    length = null;
    recordBytes = null;
    for (Groups index : indexes) {
      index.groups.clear();
      byId.values().forEach(index::add);
    }
  }

  private void update(Registration one, boolean isAdded) {
    // Node checks are repeated for each service, so they change the usage of every endpoint.
    Long bytes = one.isNode ? null : recordBytes;
    long before = bytes == null ? 0 : usageAt(one.endpoint(), List.of()).bytes();
    for (Groups index : indexes) {
      if (isAdded) {
        index.add(one);
      } else {
        index.remove(one);
      }
    }
    recordBytes =
        bytes == null ? null : (Long) (bytes - before + usageAt(one.endpoint(), List.of()).bytes());
    if (length != null) {
      length += (isAdded ? 1 : -1) * length(List.of(one));
    }
  }
}
