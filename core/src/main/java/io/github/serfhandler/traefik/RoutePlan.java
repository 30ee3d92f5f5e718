package io.github.serfhandler.traefik;

import static java.util.Objects.requireNonNull;
import static java.util.stream.Collectors.counting;
import static java.util.stream.Collectors.groupingBy;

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
import java.util.stream.Stream;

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
 *
 * <p>Thousands of containers may share a name, so the plan does not compare all pairs of them. It
 * looks up protections in a {@link ProtectionIndex}, and makes the other comparisons only with the
 * {@linkplain #representatives representatives} of a group.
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
          .forEach(tag ->
              one.checkPorts.computeIfAbsent(tag.id(), id -> new HashSet<>()).add(tag.value()));
      definitions.put(variant, one);
    }
    all = List.copyOf(distinct.values());
    List<List<Definition>> namesakes =
        shared(Definition::names).values().stream().distinct().toList();
    namesakes.forEach(this::compareProtections);
    compareRoutes();
    shared(Definition::foreignServices).forEach(this::compareUsers);
    shared(one -> List.of(one.variant.service())).forEach(this::compareOrigins);
    shared(one -> one.ids(Kind.SERVICE)).forEach(this::separateApplications);
    for (long before = -1; before != renamedCount(); ) {
      before = renamedCount(); // A new name changes the objects that refer to it.
      for (Kind kind : Kind.values()) {
        shared(one -> one.ids(kind)).forEach(this::separateVersions);
      }
    }
    checkReferences();
    Set<Definition> superseded = new HashSet<>();
    namesakes.forEach(group -> superseded.addAll(superseded(group)));
    all.stream()
        .filter(one -> one.isWithheld && !superseded.contains(one))
        .forEach(Definition::block);
    groups(
            all,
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

  private static <K> Map<K, List<Definition>> groups(
      List<Definition> definitions, Function<Definition, Collection<K>> keys) {
    Map<K, List<Definition>> groups = new LinkedHashMap<>();
    for (Definition one : definitions) {
      keys.apply(one).forEach(key -> groups.computeIfAbsent(key, k -> new ArrayList<>()).add(one));
    }
    return groups;
  }

  /** Returns the keys that a container shares with another definition. */
  private <K> Map<K, List<Definition>> shared(Function<Definition, Collection<K>> keys) {
    Map<K, List<Definition>> groups = groups(all, keys);
    groups.values().removeIf(group -> group.size() < 2 || !hasContainer(group));
    return groups;
  }

  private static boolean hasContainer(List<Definition> group) {
    return group.stream().anyMatch(one -> one.variant.isContainer());
  }

  /**
   * Returns the definitions that suffice to find everyone's first and worst conflict in a group, in
   * the order of the group. Of those with equal traits, these are the first one, and for each
   * distinction the first one that differs from it.
   *
   * @param traits returns everything that the comparison examines, apart from the distinctions
   * @param distinctions return values that make a conflict worse, never better, if they differ
   */
  private static List<Definition> representatives(
      List<Definition> group,
      Function<Definition, List<?>> traits,
      List<Function<Definition, ?>> distinctions) {
    Set<Definition> chosen = new HashSet<>();
    for (List<Definition> alike : group.stream().collect(groupingBy(traits)).values()) {
      Definition first = alike.get(0);
      chosen.add(first);
      for (Function<Definition, ?> value : distinctions) {
        alike.stream()
            .filter(one -> !value.apply(one).equals(value.apply(first)))
            .findFirst()
            .ifPresent(chosen::add);
      }
    }
    return group.stream().filter(chosen::contains).toList();
  }

  /** Returns the representatives for {@link Definition#isReplicaOf}. */
  private static List<Definition> representativeUsers(ObjectId service, List<Definition> group) {
    return representatives(
        group,
        one -> one.useOf(service),
        List.of(one -> List.of(one.origin.image(), one.origin.project())));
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
    report(one, fault, subject, other);
  }

  /** Compares the versions of each router, which an update may also have renamed. */
  private void compareProtections(List<Definition> group) {
    ProtectionIndex index = new ProtectionIndex(group);
    for (Definition one : group) {
      Definition other = one.isWithheld ? null : index.firstSaferThan(one).orElse(null);
      if (other != null) {
        withhold(one, Fault.UNPROTECTED, ProtectionIndex.lack(one, other).orElseThrow(), other);
      }
    }
  }

  /** Returns the withheld definitions whose requests go to a better protected version. */
  private static List<Definition> superseded(List<Definition> group) {
    List<Definition> withheld = group.stream().filter(one -> one.isWithheld).toList();
    if (withheld.isEmpty()) {
      return withheld;
    }
    ProtectionIndex served =
        new ProtectionIndex(group.stream().filter(one -> !one.isWithheld).toList());
    return withheld.stream().filter(one -> served.firstSaferThan(one).isPresent()).toList();
  }

  /** Compares each group of routers once, although they may share hundreds of routes. */
  private void compareRoutes() {
    Set<List<?>> compared = new HashSet<>();
    shared(one -> one.routes.keySet())
        .forEach((route, group) -> {
          List<ObjectId> routers =
              group.stream().map(one -> requireNonNull(one.routes.get(route)).id()).toList();
          if (compared.add(List.of(group, routers))) {
            compareApplications(route, group);
          }
        });
  }

  private void compareApplications(long route, List<Definition> group) {
    Function<Definition, Router> routerOf = one -> requireNonNull(one.routes.get(route));
    // Names that only one definition uses differ from all others, so they count as one trait.
    Map<ObjectId, Long> uses =
        group.stream()
            .map(routerOf)
            .flatMap(router -> Stream.of(router.id(), router.service()))
            .collect(groupingBy(id -> id, counting()));
    Predicate<ObjectId> isShared = id -> uses.getOrDefault(id, 0L) > 1;
    List<Definition> others =
        representatives(
            group,
            one -> {
              Router router = routerOf.apply(one);
              return List.of(
                  Optional.of(router.id()).filter(isShared),
                  Optional.of(router.service()).filter(isShared),
                  router.routes(),
                  one.origin.isKnown(),
                  one.origin.image());
            },
            List.of(one -> one, one -> one.origin, one -> one.variant.service()));
    List<Router> theirs = others.stream().map(routerOf).toList();
    for (Definition one : group) {
      Router mine = routerOf.apply(one);
      for (int i = 0; i < others.size() && !one.isWithheld; i++) {
        compareApplications(one, mine, others.get(i), theirs.get(i));
      }
    }
  }

  private void compareApplications(Definition one, Router mine, Definition other, Router theirs) {
    boolean isOneService = mine.service().equals(theirs.service());
    boolean isOneRouter = mine.id().equals(theirs.id());
    boolean areRivals =
        one.origin.hasOtherImage(other.origin)
            ? !(isOneService
                && isOneRouter
                && mine.routes().equals(theirs.routes())
                && mine.namesHosts())
            : isOneRouter && !isOneService && !isOneName(one, other);
    if (mine.hasDefaultRule() && one.origin.differsFrom(other.origin)) {
      withhold(one, Fault.AMBIGUOUS, "the default rule of " + mine.id(), other);
    } else if (areRivals && mine.servesSameSite(theirs) && !one.isAuxiliary(mine)) {
      withhold(one, Fault.AMBIGUOUS, mine.id(), other);
    } else if (!isOneService || !mine.servesSameSite(theirs)) {
      report(one, isOneName(one, other) ? Fault.DIFFERENT : Fault.SAME_RULE, mine.id(), other);
    } else if (one.origin.hasOtherImage(other.origin)) {
      report(one, Fault.MIXED, mine.service(), other);
    }
  }

  /** Withholds different sites of one project name, which each mean their own project's service. */
  private void compareUsers(ObjectId service, List<Definition> group) {
    for (List<Definition> users : groups(group, one -> List.of(one.variant.service())).values()) {
      List<Definition> others = representativeUsers(service, users);
      for (Definition one : users) {
        others.stream()
            .filter(other -> !one.isReplicaOf(other, service))
            .findFirst()
            .ifPresent(other -> withhold(one, Fault.SHARED, service, other));
      }
    }
  }

  private static boolean isOneName(Definition one, Definition other) {
    return one.variant.service().equals(other.variant.service());
  }

  /** Reports applications that DNS and all other consumers of the catalog would mix. */
  private void compareOrigins(String service, List<Definition> group) {
    Set<Long> common = new HashSet<>(group.get(0).routes.keySet());
    group.forEach(one -> common.retainAll(one.routes.keySet()));
    List<Definition> others =
        representatives(
            group,
            one ->
                List.of(
                    common.isEmpty() ? one.routes.keySet() : common,
                    one.hasHttpRoute,
                    one.origin.isKnown(),
                    one.origin.image()),
            List.of(one -> one.origin));
    for (Definition one : group) {
      if (one.origin.isKnown()) {
        others.stream()
            .filter(one::isUnrelatedTo)
            .findFirst()
            .ifPresent(other -> report(one, Fault.MIXED, service, other));
      }
    }
  }

  private void separateApplications(ObjectId id, List<Definition> group) {
    List<Definition> others = representativeUsers(id, group);
    if (group.stream()
            .anyMatch(one -> !others.stream().allMatch(other -> one.isReplicaOf(other, id)))
        || admitsDifferentClients(group)) {
      rename(id, group);
    }
  }

  /** Returns whether versions of a middleware admit different clients, as with two passwords. */
  private static boolean admitsDifferentClients(List<Definition> group) {
    return groups(group, one -> one.tags.ids(Kind.MIDDLEWARE)).entrySet().stream()
        .anyMatch(owners ->
            hasVersions(owners.getKey(), owners.getValue())
                && !owners.getValue().stream().allMatch(one -> one.isHarmless(owners.getKey())));
  }

  private static boolean hasVersions(ObjectId id, List<Definition> group) {
    Set<String> first = group.get(0).content(id);
    return group.stream().skip(1).anyMatch(one -> !one.content(id).equals(first));
  }

  private void separateVersions(ObjectId id, List<Definition> group) {
    if (hasVersions(id, group)) {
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
    Map<ObjectId, List<Definition>> owners = groups(all, one -> one.ids(Kind.MIDDLEWARE));
    owners.putAll(groups(all, one -> one.ids(Kind.SERVICE)));
    Set<ObjectId> kept = new HashSet<>();
    owners.forEach((id, group) -> {
      if (!group.stream().allMatch(owner -> owner.renamed.contains(id))) {
        kept.add(id);
      }
    });
    for (Definition one : all) {
      for (ObjectId id : one.tags.options().flatMap(tag -> tag.references().stream()).toList()) {
        List<Definition> group = owners.getOrDefault(id, List.of());
        if (one.tags.defines(id) || id.name().contains("@")) {
          continue;
        }
        if (group.isEmpty()) {
          report(one, Fault.UNDEFINED, id, one);
        } else if (!kept.contains(id)) {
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
