package io.github.serfhandler.traefik;

import static java.util.Objects.requireNonNull;

import io.github.serfhandler.traefik.Conflict.Fault;
import io.github.serfhandler.traefik.ObjectId.Kind;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.Predicate;

/**
 * Decides which tags Traefik gets if the labels of containers conflict. Immutable once built.
 *
 * <p>Traefik merges all services of one name, and drops a router or middleware that two instances
 * define differently. Labels that were written for separate hosts, or that change in an update,
 * would therefore mix applications or take a site down. The plan gives such objects a suffix, so
 * that each container is reached according to its own labels. Where that would leave it to chance
 * which application or which authentication a request meets, it withholds the container.
 *
 * <p>For example, if an update adds a host name to the router {@code blog}, both versions of the
 * router send requests to all replicas. If it adds {@code basicauth}, only the updated replicas get
 * requests. Conflicts in which no container takes part are left to Traefik.
 */
public final class RoutePlan {
  private final Map<Variant, Definition> definitions = new HashMap<>();
  private final Map<Definition, Conflict> conflicts = new HashMap<>();
  private final List<Definition> all;

  /** Creates the plan for the variants that are in rotation. */
  public RoutePlan(Set<Variant> variants) {
    Map<String, Definition> distinct = new TreeMap<>();
    for (Variant variant : variants) {
      TraefikTags tags = new TraefikTags(variant.tags());
      Predicate<TraefikTag> isCheckPort = tag -> tag.option().equals(TraefikTag.CHECK_PORT);
      List<String> common =
          tags.texts(tag -> isCheckPort.test(tag) ? tag.key() + "=0" : tag.text());
      List<?> key = List.of(variant.service(), variant.origin(), variant.isContainer(), common);
      Definition one =
          distinct.computeIfAbsent(key.toString(), unused -> new Definition(variant, common));
      tags.options()
          .filter(isCheckPort)
          .forEach(
              tag ->
                  one.checkPorts.computeIfAbsent(tag.id(), id -> new HashSet<>()).add(tag.value()));
      definitions.put(variant, one);
    }
    all = List.copyOf(distinct.values());
    forPairs(Definition::names, (name, one, other) -> compareProtections(one, other));
    forPairs(one -> one.routes.keySet(), this::compareApplications);
    forPairs(Definition::foreignServices, this::compareUsers);
    shared(one -> List.of(one.variant.service())).forEach(this::compareOrigins);
    shared(one -> one.ids(Kind.SERVICE)).forEach(this::separateApplications);
    for (long before = -1; before != renamedCount(); ) {
      before = renamedCount(); // A new name changes the objects that refer to it.
      for (Kind kind : Kind.values()) {
        shared(one -> one.ids(kind)).forEach(this::separateVersions);
      }
    }
    checkReferences();
    for (Definition one : all) {
      boolean hasSuccessor = one.safer.stream().anyMatch(other -> !other.isWithheld);
      if (one.isWithheld && !hasSuccessor) {
        one.block();
      }
    }
    groups(
            one ->
                one.checkPorts.keySet().stream().map(id -> Map.entry(id, one.suffix(id))).toList())
        .forEach((name, group) -> compareCheckPorts(name.getKey(), group));
  }

  /** Returns whether the plan was made for exactly these variants. */
  public boolean isFor(Set<Variant> variants) {
    return definitions.keySet().equals(variants);
  }

  /** Returns whether Traefik gets other tags for a variant than the registered ones. */
  public boolean changes(Variant variant) {
    Definition definition = definitions.get(variant);
    return definition != null && definition.isChanged();
  }

  /** Returns the tags that Traefik gets for an instance of a variant. */
  public List<String> apply(Variant variant, List<String> tags, int port) {
    Definition definition = definitions.get(variant);
    return definition != null && definition.isChanged() ? definition.apply(tags, port) : tags;
  }

  /** Returns the worst conflict of a variant. */
  Optional<Conflict> conflict(Variant variant) {
    return Optional.ofNullable(conflicts.get(definitions.get(variant)));
  }

  private <K> Map<K, List<Definition>> groups(Function<Definition, Collection<K>> keys) {
    Map<K, List<Definition>> groups = new LinkedHashMap<>();
    for (Definition one : all) {
      keys.apply(one).forEach(key -> groups.computeIfAbsent(key, k -> new ArrayList<>()).add(one));
    }
    return groups;
  }

  /** Returns the keys that a container shares with another definition. */
  private <K> Map<K, List<Definition>> shared(Function<Definition, Collection<K>> keys) {
    Map<K, List<Definition>> groups = groups(keys);
    groups.values().removeIf(group -> group.size() < 2 || !hasContainer(group));
    return groups;
  }

  private static boolean hasContainer(List<Definition> group) {
    return group.stream().anyMatch(one -> one.variant.isContainer());
  }

  private interface Comparison<K> {
    void compare(K key, Definition one, Definition other);
  }

  private <K> void forPairs(Function<Definition, Collection<K>> keys, Comparison<K> comparison) {
    shared(keys)
        .forEach(
            (key, group) ->
                group.forEach(one -> group.forEach(other -> comparison.compare(key, one, other))));
  }

  private void report(Definition one, Fault fault, Object subject, Definition other) {
    Conflict known = conflicts.get(one);
    if (known == null || fault.compareTo(known.fault()) < 0) {
      conflicts.put(one, new Conflict(fault, subject.toString(), other.variant));
    }
  }

  /** Withholds all routers, because a less protected one may match the same requests. */
  private void withhold(Definition one, Fault fault, Object subject, Definition other) {
    one.isWithheld = true;
    if (fault == Fault.UNPROTECTED) {
      one.safer.add(other);
    }
    report(one, fault, subject, other);
  }

  /** Compares the versions of each router, which an update may also have renamed. */
  private void compareProtections(Definition one, Definition other) {
    for (Router mine : one.routers.values()) {
      for (Router theirs : other.routers.values()) {
        if (mine.protections().equals(theirs.protections()) || !mine.mayOverlap(theirs)) {
          continue;
        }
        boolean isRenamed =
            !mine.isRedirect()
                && !other.tags.defines(mine.id())
                && !one.tags.defines(theirs.id())
                && mine.path().equals(theirs.path());
        if (isRenamed || mine.id().equals(theirs.id())) {
          theirs.protections().stream()
              .filter(protection -> !mine.protections().contains(protection))
              .forEach(
                  protection ->
                      withhold(one, Fault.UNPROTECTED, mine.id() + " lacks " + protection, other));
        }
      }
    }
  }

  private void compareApplications(String route, Definition one, Definition other) {
    Router mine = requireNonNull(one.routes.get(route));
    Router theirs = requireNonNull(other.routes.get(route));
    boolean isOneService = mine.service().equals(theirs.service());
    boolean isOneRouter = mine.id().equals(theirs.id());
    boolean areRivals =
        one.variant.hasOtherImage(other.variant)
            ? !(isOneService
                && isOneRouter
                && mine.routes().equals(theirs.routes())
                && !mine.hosts().isEmpty())
            : isOneRouter && !isOneService && !isOneName(one, other);
    if (mine.hasDefaultRule() && one.variant.hasOtherOrigin(other.variant)) {
      withhold(one, Fault.AMBIGUOUS, "the default rule of " + mine.id(), other);
    } else if (areRivals && mine.servesSameSite(theirs) && !one.isAuxiliary(mine)) {
      withhold(one, Fault.AMBIGUOUS, mine.id(), other);
    } else if (!isOneService || !mine.servesSameSite(theirs)) {
      report(one, isOneName(one, other) ? Fault.DIFFERENT : Fault.SAME_RULE, mine.id(), other);
    } else if (one.variant.hasOtherImage(other.variant)) {
      report(one, Fault.MIXED, mine.service(), other);
    }
  }

  /** Withholds different sites of one project name, which each mean their own project's service. */
  private void compareUsers(ObjectId service, Definition one, Definition other) {
    if (isOneName(one, other) && !one.isReplicaOf(other, service)) {
      withhold(one, Fault.SHARED, service, other);
    }
  }

  private static boolean isOneName(Definition one, Definition other) {
    return one.variant.service().equals(other.variant.service());
  }

  /** Reports applications that DNS and all other consumers of the catalog would mix. */
  private void compareOrigins(String service, List<Definition> group) {
    for (Definition one : group) {
      group.stream()
          .filter(one::isUnrelatedTo)
          .findFirst()
          .ifPresent(other -> report(one, Fault.MIXED, service, other));
    }
  }

  private void separateApplications(ObjectId id, List<Definition> group) {
    for (Definition one : group) {
      if (group.stream()
          .anyMatch(other -> !one.isReplicaOf(other, id) || one.admitsOthersThan(other))) {
        rename(id, group);
        return;
      }
    }
  }

  private void separateVersions(ObjectId id, List<Definition> group) {
    if (group.stream().map(one -> one.content(id)).distinct().count() > 1) {
      rename(id, group);
      Definition first = group.get(0);
      // Other applications may use a middleware. One version keeps the name if any will do.
      if (id.kind() == Kind.MIDDLEWARE
          && group.stream().allMatch(one -> isOneName(one, first) && one.isHarmless(id))) {
        first.renamed.remove(id);
      }
    }
  }

  private void rename(ObjectId id, List<Definition> group) {
    for (int i = 0; i < group.size(); i++) {
      Definition one = group.get(i);
      one.renamed.add(id);
      for (int step : List.of(1, group.size() - 1)) { // The group is sorted by service.
        Definition other = group.get((i + step) % group.size());
        report(one, isOneName(one, other) ? Fault.DIFFERENT : Fault.RENAMED, id, other);
      }
    }
  }

  private long renamedCount() {
    return all.stream().mapToLong(one -> one.renamed.size()).sum();
  }

  private void checkReferences() {
    Map<ObjectId, List<Definition>> owners = groups(one -> one.ids(Kind.MIDDLEWARE));
    owners.putAll(groups(one -> one.ids(Kind.SERVICE)));
    for (Definition one : all) {
      for (ObjectId id : one.tags.options().flatMap(tag -> tag.references().stream()).toList()) {
        List<Definition> group = owners.getOrDefault(id, List.of());
        if (one.tags.defines(id) || id.name().contains("@")) {
          continue;
        }
        if (group.isEmpty()) {
          report(one, Fault.UNDEFINED, id, one);
        } else if (group.stream().allMatch(owner -> owner.renamed.contains(id))) {
          withhold(one, Fault.UNRESOLVED, id, group.get(0));
        }
      }
    }
  }

  private void compareCheckPorts(ObjectId id, List<Definition> group) {
    Set<String> ports = new HashSet<>();
    group.forEach(one -> ports.addAll(one.checkPorts.getOrDefault(id, Set.of())));
    if (ports.size() > 1 && hasContainer(group)) {
      for (Definition one : group) {
        one.unchecked.add(id);
        report(one, Fault.UNCHECKED, id + "." + TraefikTag.CHECK_PORT, one);
      }
    }
  }
}
