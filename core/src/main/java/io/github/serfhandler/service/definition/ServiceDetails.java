package io.github.serfhandler.service.definition;

import io.github.serfhandler.catalog.InstanceMetadata.TaggedAddress;
import io.github.serfhandler.catalog.InstanceMetadata.Weights;
import io.github.serfhandler.json.JsonObject;
import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * What clients of Consul register about a service beyond its place, tags and checks. Immutable.
 *
 * @param address its address as it was sent, which may be a host name; empty for the node's
 * @param taggedAddresses other places where it can be reached, by the name of a network
 * @param weights {@link Weights#NONE} if none were sent
 * @param unused members of the registration that change nothing, for clients that compare them
 * @param name its name as it was sent, if that is no legal one; otherwise empty
 * @param isUnresolved whether {@code address} is a host name that has never had an address. Until
 *     it has, other nodes do not see the service
 */
public record ServiceDetails(
    String address,
    SortedMap<String, TaggedAddress> taggedAddresses,
    Weights weights,
    JsonObject unused,
    String name,
    boolean isUnresolved) {
  /** Nothing of all this. */
  public static final ServiceDetails NONE =
      new ServiceDetails("", Collections.emptySortedMap(), Weights.NONE, JsonObject.EMPTY);

  public ServiceDetails {
    taggedAddresses = Collections.unmodifiableSortedMap(new TreeMap<>(taggedAddresses));
  }

  /** Creates those of a service with a legal name and a known address. */
  public ServiceDetails(
      String address,
      SortedMap<String, TaggedAddress> taggedAddresses,
      Weights weights,
      JsonObject unused) {
    this(address, taggedAddresses, weights, unused, "", /* isUnresolved= */ false);
  }

  ServiceDetails withUnresolved(boolean hasNoAddress) {
    return new ServiceDetails(address, taggedAddresses, weights, unused, name, hasNoAddress);
  }

  /** Returns the same with other tagged addresses. */
  ServiceDetails with(SortedMap<String, TaggedAddress> addresses) {
    return new ServiceDetails(address, addresses, weights, unused, name, isUnresolved);
  }
}
