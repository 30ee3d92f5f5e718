package io.github.serfhandler.network.api;

import io.github.serfhandler.network.api.Datacenter.ServiceEntry;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The instances of a datacenter, compared without their health. Immutable.
 *
 * <p>As in Consul, the index of {@code /v1/catalog/services} rises whenever these change, even if
 * the response stays the same. Spring Cloud Consul watches nothing else.
 */
record InstanceList(Datacenter datacenter) {
  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof InstanceList that
        && datacenter.services().keySet().equals(that.datacenter.services().keySet())
        && datacenter.services().entrySet().stream()
            .allMatch(one ->
                areSame(
                    one.getValue(),
                    that.datacenter.services().getOrDefault(one.getKey(), List.of())));
  }

  @Override
  public int hashCode() {
    return datacenter.services().keySet().hashCode();
  }

  private static boolean areSame(List<ServiceEntry> some, List<ServiceEntry> others) {
    // The first comparison is fast, because unchanged entries are the same objects.
    return some.equals(others) || identities(some).equals(identities(others));
  }

  private static List<List<Object>> identities(List<ServiceEntry> entries) {
    return entries.stream()
        .map(one ->
            List.<Object>of(
                one.node().name(),
                one.service(),
                one.id(),
                one.instance().addr(),
                one.instance().port(),
                one.metadata().labels()))
        .toList();
  }
}
