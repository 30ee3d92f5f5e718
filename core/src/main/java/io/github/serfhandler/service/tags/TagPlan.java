package io.github.serfhandler.service.tags;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.registry.DrainedServices;
import io.github.serfhandler.service.registry.LocalServices;
import io.github.serfhandler.util.Names;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * The Serf tags that a node should have. A plan is computed only from the current tags, the
 * services and the drains, so earlier plans and restarts do not affect it. Immutable.
 *
 * <p>A service enters the tag {@code svc} after its first check result and stays there while it is
 * registered. While it is out of rotation, it is also in {@link ServiceTags#DOWN down}. Entries
 * added by others are left unchanged, except that a healthy service is removed from {@link
 * ServiceTags#DOWN down}. If all instances of a service are down, consumers fail open, but not to
 * instances that have never been healthy or that {@link
 * io.github.serfhandler.service.registry.FailOpenPolicy} excludes. Until such an instance is in
 * rotation, it is also in {@link ServiceTags#STARTING}, if there is space.
 *
 * <p>The plan fits into Serf's 512 bytes if the current tags do. Scarce space is allocated in this
 * order: marking announced services as down, services that are already announced, new services. A
 * healthy service evicts services whose checks fail. If it comes from the settings or from a token
 * holder, it also evicts services registered by unprivileged users. For example, an application
 * that keeps crashing and restarting on a new port never runs out of space.
 *
 * @param own the entries that serf-handler manages once the plan is applied
 * @param missing the services that cannot be announced, or whose state cannot be
 * @param problem why services are missing, and how to fix it; otherwise empty
 */
public record TagPlan(ServiceTags tags, ManagedTags own, Set<String> missing, String problem) {
  private static final int MAX_LISTED = 2;

  /** The state to announce for a service. */
  public enum State {
    /** The service has no check result yet and is therefore not announced. */
    PENDING,
    HEALTHY,
    /** Out of rotation, but expected to return. */
    OUT,
    /** Out of rotation because its checks fail. A healthy service may evict it from the tags. */
    FAILED;

    public boolean isDown() {
      return this == OUT || this == FAILED;
    }
  }

  /**
   * A service to be announced, with its state. Immutable.
   *
   * @param service the service with its product, unless the node has none
   * @param isTrusted whether the service comes from the settings or a trusted client
   */
  public record Candidate(LocalService service, State state, boolean isTrusted) {
    /** Returns whether this service is evicted from the tags if the other one does not fit. */
    private boolean isEvictedBy(Candidate other) {
      return other.state == State.HEALTHY
          && (state == State.FAILED || (state == State.HEALTHY && !isTrusted && other.isTrusted));
    }
  }

  /**
   * Computes a plan.
   *
   * @param own the entries of the current tags that serf-handler has added
   * @param drained entries of additional services to mark as down, including services announced by
   *     others; {@link LocalServices#ALL} for all
   * @param hasRecord whether other nodes see all services in this node's service record, regardless
   *     of what fits into the tags
   * @param dropsUnusedProducts whether a product used only by a removed service may be dropped from
   *     the tags. Otherwise it stays unless the space is needed, so that a restarting application
   *     still finds its configuration
   * @param spare the bytes that new services must leave free for other tags
   */
  public static TagPlan of(
      ServiceTags found,
      ManagedTags own,
      List<Candidate> services,
      Set<String> drained,
      boolean hasRecord,
      boolean dropsUnusedProducts,
      int spare) {
    int limit = Node.MAX_TAG_BYTES - spare;
    ServiceTags present = found.with(ServiceTags.STARTING, "");
    Map<String, Boolean> wanted = new LinkedHashMap<>();
    Set<String> used = new HashSet<>();
    String withoutProduct = "";
    for (Candidate one : services) {
      LocalService service = one.service();
      used.add(service.product());
      if (service.product().isEmpty()) {
        withoutProduct =
            "cannot announce %s: this node has no product; set the tag products of its Serf agent, or write PRODUCT/%s"
                .formatted(service, service.name());
      } else if (one.state() != State.PENDING) {
        // Several workers without a port can have the same name.
        wanted.merge(
            service.toString(),
            one.state().isDown(),
            (first, second) -> service.port() == 0 ? first && second : first || second);
      }
    }
    Set<String> starting = starting(present, own, wanted);
    TagPlan plan = fit(present, own, wanted, drained, limit);
    List<String> left = new ArrayList<>();
    // Candidates that are evicted only if that frees enough space.
    List<Candidate> leaving = new ArrayList<>();
    for (Candidate one : plan.evictionOrder(services)) {
      if (own.services().contains(one.service().toString()) && plan.isNeededBy(one, services)) {
        leaving.add(one);
        Map<String, Boolean> others = new LinkedHashMap<>(wanted);
        leaving.forEach(each -> others.remove(each.service().toString()));
        TagPlan next = fit(present, own, others, drained, limit);
        if (next.countMissingHealthy(services) < plan.countMissingHealthy(services)) {
          plan = next;
          wanted = others;
          leaving.stream()
              .filter(each -> each.state() == State.HEALTHY)
              .forEach(each -> left.add(each.service().toString()));
          leaving.clear();
        }
      }
    }
    if (dropsUnusedProducts || !plan.missing.isEmpty()) {
      plan.tags.node().services().forEach(service -> used.add(service.product()));
      ServiceTags smaller = plan.own.withoutUnusedProducts(plan.tags, used);
      if (!smaller.equals(plan.tags)) {
        plan = fit(smaller, plan.own, wanted, drained, limit);
      }
    }
    starting.retainAll(plan.own.services());
    ServiceTags marked = plan.tags.with(ServiceTags.STARTING, String.join(",", starting));
    String problem = plan.problem.isEmpty() || hasRecord ? withoutProduct : plan.problem;
    if (!left.isEmpty() && !hasRecord) {
      left.addAll(plan.missing);
      problem = problem(left, plan.tags.add(left.get(0)));
    }
    return new TagPlan(
        Node.encodedSize(marked.all()) <= limit ? marked : plan.tags,
        plan.own.withStarting(starting),
        hasRecord ? Set.of() : left.isEmpty() ? plan.missing : new LinkedHashSet<>(left),
        problem);
  }

  /** Returns a copy with another service record hash in the tags. */
  public TagPlan withRecord(String hash) {
    return new TagPlan(tags.with(Node.RECORD, hash), own, missing, problem);
  }

  /**
   * Returns the eviction candidates if any service is missing. Failed instances of a missing
   * service come first, then other failed services, then the rest; within each group, the newest
   * comes first.
   */
  private List<Candidate> evictionOrder(List<Candidate> services) {
    if (missing.isEmpty()) {
      return List.of();
    }
    Set<String> names = missing.stream().map(ServiceTags::withoutPort).collect(Collectors.toSet());
    List<Candidate> leaving = new ArrayList<>(services);
    Collections.reverse(leaving);
    leaving.sort(
        Comparator.comparingInt(one ->
            one.state() != State.FAILED
                ? 2
                : names.contains(ServiceTags.withoutPort(one.service().toString())) ? 0 : 1));
    return leaving;
  }

  /** Returns the number of healthy services that do not fit. */
  private long countMissingHealthy(List<Candidate> services) {
    return services.stream()
        .filter(one -> one.state() == State.HEALTHY && missing.contains(one.service().toString()))
        .count();
  }

  /** Returns whether a missing service is entitled to evict this candidate. */
  private boolean isNeededBy(Candidate one, List<Candidate> services) {
    return !missing.contains(one.service().toString())
        && services.stream()
            .anyMatch(
                other -> one.isEvictedBy(other) && missing.contains(other.service().toString()));
  }

  /**
   * Returns the services that are out of rotation and have not been in rotation since they were
   * added.
   */
  private static Set<String> starting(
      ServiceTags present, ManagedTags own, Map<String, Boolean> wanted) {
    Set<String> known = new HashSet<>(own.services());
    present.node().services().forEach(service -> known.addAll(ManagedTags.entries(service)));
    known.removeAll(own.starting());
    Set<String> starting = new TreeSet<>();
    wanted.forEach((entry, isOut) -> {
      if (isOut && !known.contains(entry)) {
        starting.add(entry);
      }
    });
    return starting;
  }

  /**
   * Returns a plan that announces as many of the services as fit.
   *
   * @param wanted whether each service is down, by its entry in the tag {@code svc}
   * @param limit the tag size up to which new services are added
   */
  private static TagPlan fit(
      ServiceTags found,
      ManagedTags own,
      Map<String, Boolean> wanted,
      Set<String> drained,
      int limit) {
    ServiceTags present = own.restoreProducts(found);
    ServiceTags tags =
        present.removeIf(
            ServiceTags.SVC, entry -> own.services().contains(entry) && !wanted.containsKey(entry));
    Set<String> out = outOfRotation(tags, wanted, drained);
    tags =
        tags.removeIf(
            ServiceTags.DOWN, entry -> isStaleDownEntry(entry, own, present, wanted.keySet(), out));
    Set<String> entries = new LinkedHashSet<>(out);
    wanted.keySet().stream()
        .filter(entry -> !wanted.getOrDefault(entry, true))
        .forEach(entries::add);
    entries.addAll(wanted.keySet());
    Set<String> missing = new LinkedHashSet<>();
    ServiceTags tooLong = tags;
    Set<String> known = new HashSet<>();
    tags.node().services().forEach(service -> known.addAll(ManagedTags.entries(service)));
    for (String entry : entries) {
      // Skip early, because parsing the tags for each of many services that do not fit would be
      // slow.
      if (!missing.isEmpty()
          && !known.contains(entry)
          && Node.encodedSize(tags.all()) + entry.length() >= limit) {
        missing.add(entry);
        continue;
      }
      ServiceTags next = wanted.containsKey(entry) ? tags.add(entry) : tags;
      for (ServiceRegistration service : next.node().services()) {
        if (!service.down()
            && ManagedTags.entries(service).contains(entry)
            && outOfRotation(next, wanted, drained).contains(service.toString())) {
          next = next.append(ServiceTags.DOWN, ",", service.toString());
        }
      }
      if (Node.encodedSize(next.all()) <= (known.contains(entry) ? Node.MAX_TAG_BYTES : limit)) {
        tags = next;
      } else {
        // If there is no space to mark the service as down, it must not be announced at all.
        tags =
            tags.removeIf(
                ServiceTags.SVC, one -> one.equals(entry) && own.services().contains(one));
        tooLong = next;
        missing.add(entry);
      }
    }
    // A new, failing service that does not fit is not reported as a problem.
    List<String> reported =
        missing.stream()
            .filter(entry -> known.contains(entry) || !wanted.getOrDefault(entry, true))
            .toList();
    String problem = reported.isEmpty() ? "" : problem(reported, tooLong);
    return new TagPlan(tags, own.after(present, tags), missing, problem);
  }

  /** Returns the entries of the node's services that are out of service. */
  private static Set<String> outOfRotation(
      ServiceTags tags, Map<String, Boolean> wanted, Set<String> drained) {
    Node node = tags.node();
    Set<String> out = new LinkedHashSet<>();
    for (ServiceRegistration service : node.services()) {
      if (DrainedServices.isAmong(drained, service, node.products())
          || ManagedTags.entries(service).stream()
              .anyMatch(entry -> wanted.getOrDefault(entry, false))) {
        out.add(service.toString());
      }
    }
    return out;
  }

  /**
   * Returns whether an entry of {@link ServiceTags#DOWN down} must be removed. An entry added by
   * someone else is removed if all its services are known to be healthy, because it may come from a
   * serf-handler whose state files were lost.
   */
  private static boolean isStaleDownEntry(
      String entry, ManagedTags own, ServiceTags tags, Collection<String> wanted, Set<String> out) {
    // A service takes its entry along, even if a stalled disk has not recorded who added that.
    if (own.down().contains(entry) || (own.services().contains(entry) && !wanted.contains(entry))) {
      return !out.contains(entry);
    }
    List<ServiceRegistration> services = tags.services(entry);
    return !services.isEmpty()
        && services.stream()
            .allMatch(service ->
                !out.contains(service.toString())
                    && ManagedTags.entries(service).stream().anyMatch(wanted::contains));
  }

  private static String problem(List<String> missing, ServiceTags tags) {
    List<Map.Entry<String, String>> largest = new ArrayList<>(tags.all().entrySet());
    largest.sort(Comparator.comparingInt(tag -> -Node.encodedSize(Map.ofEntries(tag))));
    List<String> sizes = new ArrayList<>();
    for (Map.Entry<String, String> tag : largest) {
      // Subtract the two bytes of overhead that every map has.
      sizes.add(SafeText.escape(tag.getKey()) + " " + (Node.encodedSize(Map.ofEntries(tag)) - 2));
    }
    return "cannot announce %s: the tags of this node would need %d bytes, but Serf allows %d (%s); %s"
        .formatted(
            Names.of(missing, ", ", MAX_LISTED),
            Node.encodedSize(tags.all()),
            Node.MAX_TAG_BYTES,
            String.join(", ", sizes),
            tags.spaceRemedy());
  }
}
