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
 * The tags that a node should have. Computed from its present tags, its services and the drained
 * ones alone, so earlier plans and restarts do not matter. Immutable.
 *
 * <p>A service enters the tag {@code svc} after its first result and stays while it is registered;
 * while it is out of use it is also in {@link ServiceTags#DOWN down}. Entries of others stay as
 * they are, except that a service that works is not {@link ServiceTags#DOWN down}. If all instances
 * are down, nodes use them nevertheless, but not those that have never worked or that {@link
 * io.github.serfhandler.service.registry.FailOpenPolicy} excludes. Until such a service is in
 * rotation, it is also in {@link ServiceTags#STARTING}, if there is space.
 *
 * <p>The plan fits into Serf's 512 bytes if the present tags do. Where space is short, it is given
 * in this order: to say that an announced service is down; to services that are announced already;
 * to new ones. For one that works, services whose checks fail give way, and for one of the settings
 * or of who has the token also what any local user has registered. Example: an application that
 * crashes and returns at another port each time never runs out of space.
 *
 * @param own the entries that belong to serf-handler then
 * @param missing the services that cannot be announced, or their states
 * @param problem why, and how to fix it; otherwise empty
 */
public record TagPlan(ServiceTags tags, ManagedTags own, Set<String> missing, String problem) {
  private static final int MAX_LISTED = 2;

  /** What is known about a service. */
  public enum State {
    /** Not checked yet, so that it is not announced either. */
    PENDING,
    WORKS,
    /** Out of use, and it will come back. */
    OUT,
    /** Out of use because of its checks: one that works may take its space. */
    FAILED;

    public boolean isDown() {
      return this == OUT || this == FAILED;
    }
  }

  /**
   * A service with its state. Immutable.
   *
   * @param service with its product, unless the node has none
   * @param isTrusted whether nobody without a token has registered it
   */
  public record Candidate(LocalService service, State state, boolean isTrusted) {
    boolean isOut() {
      return state.isDown();
    }

    /** Returns whether this one leaves the tags if the other one has no space there. */
    private boolean givesWayTo(Candidate other) {
      return other.state == State.WORKS
          && (state == State.FAILED || (state == State.WORKS && !isTrusted && other.isTrusted));
    }
  }

  /**
   * Makes the plan.
   *
   * @param own the entries of the present tags that serf-handler has added
   * @param drained entries of services that are out of service too, also of those that others
   *     announce; {@link LocalServices#ALL} for all
   * @param hasRecord whether other nodes see all services in the record of this one, whatever has
   *     space in the tags
   * @param isNewList whether a product that only a removed service had may leave the tags. It stays
   *     otherwise, unless space is needed: an application that restarts finds its configuration
   * @param spare the bytes that new services leave to other tags
   */
  public static TagPlan of(
      ServiceTags found,
      ManagedTags own,
      List<Candidate> services,
      Set<String> drained,
      boolean hasRecord,
      boolean isNewList,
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
            one.isOut(),
            (first, second) -> service.port() == 0 ? first && second : first || second);
      }
    }
    Set<String> starting = starting(present, own, wanted);
    TagPlan plan = fit(present, own, wanted, drained, limit);
    List<String> left = new ArrayList<>();
    List<Candidate> leaving = new ArrayList<>(); // What leaves only if that makes a place.
    for (Candidate one : plan.inOrderOfLeaving(services)) {
      if (own.services().contains(one.service().toString()) && plan.isNeededBy(one, services)) {
        leaving.add(one);
        Map<String, Boolean> others = new LinkedHashMap<>(wanted);
        leaving.forEach(each -> others.remove(each.service().toString()));
        TagPlan next = fit(present, own, others, drained, limit);
        if (next.missingWorking(services) < plan.missingWorking(services)) {
          plan = next;
          wanted = others;
          leaving.stream()
              .filter(each -> each.state() == State.WORKS)
              .forEach(each -> left.add(each.service().toString()));
          leaving.clear();
        }
      }
    }
    if (isNewList || !plan.missing.isEmpty()) {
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

  /** Returns the same with another value of the tag with the hash of the node's record. */
  public TagPlan withRecord(String hash) {
    return new TagPlan(tags.with(Node.RECORD, hash), own, missing, problem);
  }

  /**
   * Returns the services that may leave, if some are missing: those that fail, first other
   * instances of a missing one, then those that work, the newest first.
   */
  private List<Candidate> inOrderOfLeaving(List<Candidate> services) {
    if (missing.isEmpty()) {
      return List.of();
    }
    Set<String> names = missing.stream().map(ServiceTags::withoutPort).collect(Collectors.toSet());
    List<Candidate> leaving = new ArrayList<>(services);
    Collections.reverse(leaving);
    leaving.sort(
        Comparator.comparing(
            one ->
                one.state() != State.FAILED
                    ? 2
                    : names.contains(ServiceTags.withoutPort(one.service().toString())) ? 0 : 1));
    return leaving;
  }

  /** Returns how many services that work have no space. */
  private long missingWorking(List<Candidate> services) {
    return services.stream()
        .filter(one -> one.state() == State.WORKS && missing.contains(one.service().toString()))
        .count();
  }

  /** Returns whether a service is missing for which this one leaves. */
  private boolean isNeededBy(Candidate one, List<Candidate> services) {
    return !missing.contains(one.service().toString())
        && services.stream()
            .anyMatch(
                other -> one.givesWayTo(other) && missing.contains(other.service().toString()));
  }

  /** Returns the services that are out of use and have not been in use since they were added. */
  private static Set<String> starting(
      ServiceTags present, ManagedTags own, Map<String, Boolean> wanted) {
    Set<String> known = new HashSet<>(own.services());
    present.node().services().forEach(service -> known.addAll(ManagedTags.entries(service)));
    known.removeAll(own.starting());
    Set<String> starting = new TreeSet<>();
    wanted.forEach(
        (entry, isOut) -> {
          if (isOut && !known.contains(entry)) {
            starting.add(entry);
          }
        });
    return starting;
  }

  /**
   * Returns the tags for services that are all announced if there is space.
   *
   * @param wanted whether each service is down, by its entry in the tag {@code svc}
   * @param limit the size up to which new ones are added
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
    Set<String> out = outOfService(tags, wanted, drained);
    tags =
        tags.removeIf(ServiceTags.DOWN, entry -> isOver(entry, own, present, wanted.keySet(), out));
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
      // Reading the tags for each of many services that have no space would take long.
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
            && outOfService(next, wanted, drained).contains(service.toString())) {
          next = next.append(ServiceTags.DOWN, ",", service.toString());
        }
      }
      if (Node.encodedSize(next.all()) <= (known.contains(entry) ? Node.MAX_TAG_BYTES : limit)) {
        tags = next;
      } else {
        // If there is no space to say that it is down, nobody may see it either.
        tags =
            tags.removeIf(
                ServiceTags.SVC, one -> one.equals(entry) && own.services().contains(one));
        tooLong = next;
        missing.add(entry);
      }
    }
    // That a new one that fails has no space is no problem.
    List<String> told =
        missing.stream()
            .filter(entry -> known.contains(entry) || !wanted.getOrDefault(entry, true))
            .toList();
    String problem = told.isEmpty() ? "" : problem(told, tooLong);
    return new TagPlan(tags, own.after(present, tags), missing, problem);
  }

  /** Returns the entries of the node's services that are out of service. */
  private static Set<String> outOfService(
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
   * Returns whether an entry of {@link ServiceTags#DOWN down} must be removed. That of another
   * owner must if all its services are known to work: its owner may be a serf-handler whose files
   * were lost.
   */
  private static boolean isOver(
      String entry, ManagedTags own, ServiceTags tags, Collection<String> wanted, Set<String> out) {
    if (own.down().contains(entry)) {
      return !out.contains(entry);
    }
    List<ServiceRegistration> services = tags.services(entry);
    return !services.isEmpty()
        && services.stream()
            .allMatch(
                service ->
                    !out.contains(service.toString())
                        && ManagedTags.entries(service).stream().anyMatch(wanted::contains));
  }

  private static String problem(List<String> missing, ServiceTags tags) {
    List<Map.Entry<String, String>> largest = new ArrayList<>(tags.all().entrySet());
    largest.sort(Comparator.comparingInt(tag -> -Node.encodedSize(Map.ofEntries(tag))));
    List<String> sizes = new ArrayList<>();
    for (Map.Entry<String, String> tag : largest) {
      // Without the two bytes that each map has.
      sizes.add(SafeText.escape(tag.getKey()) + " " + (Node.encodedSize(Map.ofEntries(tag)) - 2));
    }
    return "cannot announce %s: the tags of this node would take %d bytes, and Serf allows %d (%s); %s"
        .formatted(
            Names.of(missing, ", ", MAX_LISTED),
            Node.encodedSize(tags.all()),
            Node.MAX_TAG_BYTES,
            String.join(", ", sizes),
            tags.spaceRemedy());
  }
}
