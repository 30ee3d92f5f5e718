package io.github.serfhandler.network.api;

import io.github.serfhandler.catalog.ServiceMetadata;
import io.github.serfhandler.network.api.Datacenter.ServiceEntry;
import io.github.serfhandler.traefik.RoutePlan;
import io.github.serfhandler.traefik.Variant;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Applies a {@link RoutePlan} to the services of a datacenter. It reuses the work for services that
 * have not changed, so that a failover costs little. Confined to the thread that builds catalogs.
 */
final class RoutedServices {
  private RoutePlan plan = new RoutePlan(Set.of());

  /** The variants of each service. An unchanged service keeps its list of entries. */
  private IdentityHashMap<List<ServiceEntry>, Set<Variant>> variants = new IdentityHashMap<>();

  /** The entries that the plan has changed. */
  private final IdentityHashMap<List<ServiceEntry>, List<ServiceEntry>> changed =
      new IdentityHashMap<>();

  /** Replaces the entries whose tags conflict. */
  void apply(Map<String, List<ServiceEntry>> services) {
    IdentityHashMap<List<ServiceEntry>, Set<Variant>> next = new IdentityHashMap<>();
    Set<Variant> all = new HashSet<>();
    for (List<ServiceEntry> entries : services.values()) {
      Set<Variant> own = variants.computeIfAbsent(entries, RoutedServices::variantsOf);
      next.put(entries, own);
      all.addAll(own);
    }
    variants = next;
    if (!plan.isFor(all)) {
      plan = new RoutePlan(all);
      changed.clear();
    }
    changed.keySet().removeIf(entries -> !next.containsKey(entries));
    services.replaceAll((name, entries) -> {
      if (next.getOrDefault(entries, Set.of()).stream().noneMatch(plan::changes)) {
        return entries;
      }
      return changed.computeIfAbsent(entries, list -> list.stream().map(this::routed).toList());
    });
  }

  private static Set<Variant> variantsOf(List<ServiceEntry> entries) {
    return entries.stream()
        .filter(entry -> entry.passing() && Variant.isEnabled(entry.metadata().labels().tags()))
        .map(RoutedServices::variantOf)
        .collect(Collectors.toSet());
  }

  private static Variant variantOf(ServiceEntry entry) {
    String id = entry.registered() == null ? "" : entry.id();
    return Variant.of(entry.service(), id, entry.metadata().labels());
  }

  private ServiceEntry routed(ServiceEntry entry) {
    ServiceMetadata labels = entry.metadata().labels();
    List<String> tags = plan.apply(variantOf(entry), labels.tags(), entry.instance().port());
    return entry.with(entry.metadata().with(new ServiceMetadata(tags, labels.meta())));
  }
}
