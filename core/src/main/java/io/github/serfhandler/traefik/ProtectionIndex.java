package io.github.serfhandler.traefik;

import io.github.serfhandler.traefik.Rule.Region;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.IdentityHashMap;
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

  /** The protected routers by reversed host name, and then by path. */
  private final NavigableMap<String, NavigableMap<String, List<Router>>> byHost = new TreeMap<>();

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
      for (Region region : router.regions()) {
        byHost
            .computeIfAbsent(reversedHost(region), key -> new TreeMap<>())
            .computeIfAbsent(region.pathPrefix(), key -> new ArrayList<>())
            .add(router);
      }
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
    boolean isRenamed = !mine.id().equals(theirs.id());
    return !(isRenamed && mine.isRedirect())
        && !mine.protections().containsAll(theirs.protections())
        && mine.mayOverlap(theirs, /* needsSamePath= */ isRenamed);
  }

  /** Returns whether two routers have one name, or an update may have renamed the router. */
  private static boolean areVersions(Definition one, Router mine, Definition other, Router theirs) {
    return mine.id().equals(theirs.id())
        || (!other.tags.defines(mine.id()) && !one.tags.defines(theirs.id()));
  }

  private List<Router> saferThan(Router mine) {
    // The indexed routers are distinct, and their hash codes would cover all of their regions.
    Set<Router> candidates = Collections.newSetFromMap(new IdentityHashMap<>());
    for (Region region : mine.regions()) {
      for (NavigableMap<String, List<Router>> paths : related(byHost, reversedHost(region))) {
        related(paths, region.pathPrefix()).forEach(candidates::addAll);
      }
    }
    return candidates.stream().filter(theirs -> isSafer(theirs, mine)).toList();
  }

  private static String reversedHost(Region region) {
    return new StringBuilder(region.hostSuffix()).reverse().toString();
  }

  /** Returns the values whose key starts with a text, or is a prefix of it. */
  private static <V> List<V> related(NavigableMap<String, V> map, String text) {
    List<V> found = new ArrayList<>();
    for (Map.Entry<String, V> longer : map.tailMap(text).entrySet()) {
      if (!longer.getKey().startsWith(text)) {
        break;
      }
      found.add(longer.getValue());
    }
    Map.Entry<String, V> lower = map.lowerEntry(text);
    while (lower != null) {
      String key = lower.getKey();
      int common = Arrays.mismatch(key.toCharArray(), text.toCharArray());
      if (common == key.length()) {
        found.add(lower.getValue());
        lower = map.lowerEntry(key);
      } else {
        lower = map.floorEntry(text.substring(0, common));
      }
    }
    return found;
  }
}
