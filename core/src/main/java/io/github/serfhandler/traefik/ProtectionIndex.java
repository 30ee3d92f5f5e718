package io.github.serfhandler.traefik;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/**
 * Finds the definitions that protect the same requests better than a given one. Confined to the
 * thread that builds a {@link RoutePlan}.
 *
 * <p>Many applications may use the same router names, as copies of one Compose file do. The index
 * holds their protected routers by host and path, so that a router is compared only with those that
 * may match the same requests.
 */
final class ProtectionIndex {
  private final List<Definition> definitions;

  /** The positions of the definitions that have each protected router, in ascending order. */
  private final Map<Router, List<Integer>> owners = new HashMap<>();

  private final Paths all = new Paths();
  private final Paths forAnyHost = new Paths();
  private final Map<String, Paths> byHost = new HashMap<>();
  private final Map<Router, List<Router>> saferRouters = new HashMap<>();

  ProtectionIndex(List<Definition> definitions) {
    this.definitions = definitions;
    for (int i = 0; i < definitions.size(); i++) {
      for (Router router : definitions.get(i).routers.values()) {
        if (!router.protections().isEmpty()) {
          owners.computeIfAbsent(router.withoutTarget(), key -> new ArrayList<>()).add(i);
        }
      }
    }
    for (Router router : owners.keySet()) {
      all.add(router);
      if (router.hosts().isEmpty()) {
        forAnyHost.add(router);
      }
      router.hosts().forEach(host -> byHost.computeIfAbsent(host, key -> new Paths()).add(router));
    }
  }

  /** Returns the first definition that has a protection which this one lacks. */
  Optional<Definition> firstSaferThan(Definition one) {
    int first = definitions.size();
    for (Router mine : one.routers.values()) {
      for (Router theirs : saferRouters.computeIfAbsent(mine.withoutTarget(), this::saferThan)) {
        if (!mine.id().equals(theirs.id()) && one.tags.defines(theirs.id())) {
          continue;
        }
        for (int position : owners.getOrDefault(theirs, List.of())) {
          if (position >= first) {
            break;
          }
          if (areVersions(one, mine, definitions.get(position), theirs)) {
            first = position;
          }
        }
      }
    }
    return first < definitions.size() ? Optional.of(definitions.get(first)) : Optional.empty();
  }

  /** Describes the first protection that a definition lacks; empty if the other is not safer. */
  static Optional<String> lack(Definition one, Definition other) {
    for (Router mine : one.routers.values()) {
      for (Router theirs : other.routers.values()) {
        if (isSafer(theirs, mine) && areVersions(one, mine, other, theirs)) {
          return theirs.protections().stream()
              .filter(protection -> !mine.protections().contains(protection))
              .findFirst()
              .map(protection -> mine.id() + " lacks " + protection);
        }
      }
    }
    return Optional.empty();
  }

  private static boolean isSafer(Router theirs, Router mine) {
    return (mine.id().equals(theirs.id())
            || (!mine.isRedirect() && mine.path().equals(theirs.path())))
        && !mine.protections().containsAll(theirs.protections())
        && mine.mayOverlap(theirs);
  }

  /** Returns whether two routers have one name, or an update may have renamed the router. */
  private static boolean areVersions(Definition one, Router mine, Definition other, Router theirs) {
    return mine.id().equals(theirs.id())
        || (!other.tags.defines(mine.id()) && !one.tags.defines(theirs.id()));
  }

  private List<Router> saferThan(Router mine) {
    Set<Router> candidates = new HashSet<>();
    (mine.hosts().isEmpty() ? all : forAnyHost).collect(mine.path(), candidates);
    for (String host : mine.hosts()) {
      Paths paths = byHost.get(host);
      if (paths != null) {
        paths.collect(mine.path(), candidates);
      }
    }
    return candidates.stream().filter(theirs -> isSafer(theirs, mine)).toList();
  }

  /** Routers by path. */
  private static final class Paths {
    private final NavigableMap<String, List<Router>> routers = new TreeMap<>();

    void add(Router router) {
      routers.computeIfAbsent(router.path(), key -> new ArrayList<>()).add(router);
    }

    /** Collects the routers whose path starts with this path, or is a prefix of it. */
    void collect(String path, Collection<Router> found) {
      for (Map.Entry<String, List<Router>> longer : routers.tailMap(path).entrySet()) {
        if (!longer.getKey().startsWith(path)) {
          break;
        }
        found.addAll(longer.getValue());
      }
      Map.Entry<String, List<Router>> lower = routers.lowerEntry(path);
      while (lower != null) {
        String key = lower.getKey();
        int common = Arrays.mismatch(key.toCharArray(), path.toCharArray());
        if (common == key.length()) {
          found.addAll(lower.getValue());
          lower = routers.lowerEntry(key);
        } else {
          lower = routers.floorEntry(path.substring(0, common));
        }
      }
    }
  }
}
