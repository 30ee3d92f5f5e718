package io.github.serfhandler.service.definition;

import io.github.serfhandler.catalog.InstanceMetadata.TaggedAddress;
import io.github.serfhandler.catalog.InstanceMetadata.Weights;
import io.github.serfhandler.json.JsonObject;
import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The fields of a Consul service registration other than endpoint, tags and checks. Immutable.
 *
 * @param address the address as registered, which may be a host name; empty for the node's address
 * @param taggedAddresses additional endpoints of the service, by network name
 * @param weights {@link Weights#NONE} if none were registered
 * @param unused JSON fields of the registration that have no effect, kept for clients that compare
 *     them
 * @param name the name as registered if that is not a legal name; otherwise empty
 * @param isUnresolved whether {@code address} is a host name that has never been resolved. Until it
 *     is, the service is invisible to other nodes
 */
public record ServiceDetails(
    String address,
    SortedMap<String, TaggedAddress> taggedAddresses,
    Weights weights,
    JsonObject unused,
    String name,
    boolean isUnresolved) {
  /** The defaults, with no field set. */
  public static final ServiceDetails NONE =
      new ServiceDetails(
          "",
          Collections.emptySortedMap(),
          Weights.NONE,
          JsonObject.EMPTY,
          "",
          /* isUnresolved= */ false);

  public ServiceDetails {
    taggedAddresses = Collections.unmodifiableSortedMap(new TreeMap<>(taggedAddresses));
  }

  ServiceDetails withUnresolved(boolean hasNoAddress) {
    return new ServiceDetails(address, taggedAddresses, weights, unused, name, hasNoAddress);
  }

  /** Returns a copy with other tagged addresses. */
  ServiceDetails with(SortedMap<String, TaggedAddress> addresses) {
    return new ServiceDetails(address, addresses, weights, unused, name, isUnresolved);
  }
}
