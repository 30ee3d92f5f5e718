package io.github.serfhandler.traefik;

import io.github.serfhandler.traefik.ObjectId.Kind;
import io.github.serfhandler.traefik.Rule.Region;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * The requests that one of Traefik's routers accepts, and how it protects them. Immutable.
 *
 * @param routes a hash of each alternative of the rule, with the options that decide where it
 *     applies
 * @param namesHosts whether the rule matches only host names that it lists
 * @param regions contain all requests that the rule matches
 * @param entryPoints empty if the router uses all
 * @param protections the types of the middlewares that may deny access, the names of those that are
 *     defined elsewhere, and the TLS options, which may demand a client certificate
 * @param isRedirect whether the router redirects to HTTPS or uses one of Traefik's own services
 */
record Router(
    ObjectId id,
    ObjectId service,
    boolean hasDefaultRule,
    Set<Long> routes,
    boolean namesHosts,
    Set<Region> regions,
    long priority,
    List<String> entryPoints,
    Set<String> protections,
    boolean isRedirect) {
  private static final Pattern TYPE = Pattern.compile("(?s)^((?:plugin\\.)?[^.]*).*");

  /** The types of middleware that do not decide who gets access. */
  private static final Pattern HARMLESS =
      Pattern.compile(
          "addprefix|buffering|circuitbreaker|compress|contenttype|errors|grpcweb|headers"
              + "|inflight(req|conn)|ratelimit|redirect(regex|scheme)|retry|(replacepath|stripprefix)(regex)?");

  /** Describes a router. Traefik derives its default rule from {@code name}. */
  static Router of(TraefikTags tags, ObjectId id, ObjectId service, String name) {
    Optional<String> rule = tags.option(id, "rule").map(TraefikTag::value);
    boolean isHttp = id.protocol().equals("http");
    Rule parsed =
        RuleParser.parse(rule.orElse(isHttp ? "Host(`" + TraefikTags.normalize(name) + "`)" : ""));
    List<String> entryPoints =
        tags.option(id, "entrypoints").map(TraefikTag::names).orElse(List.of());
    String priority = tags.option(id, "priority").map(TraefikTag::value).orElse("");
    boolean hasTls = tags.hasTls(id);
    long scope =
        Conjunction.of(id.protocol() + new TreeSet<>(entryPoints) + priority + hasTls)
            .fingerprint();
    Set<String> types = middlewareTypes(tags, id);
    boolean isRedirect =
        types.equals(Set.of("redirectscheme")) || service.name().endsWith("@internal");
    types.removeIf(Router::isHarmless);
    tags.option(id, "tls.options").ifPresent(tag -> types.add("tls.options=" + tag.value()));
    return new Router(
        id,
        service,
        isHttp && rule.isEmpty(),
        parsed.alternatives().stream()
            .map(terms -> scope + terms.fingerprint())
            .collect(Collectors.toSet()),
        parsed.namesHosts(),
        parsed.regions(),
        priority.matches("-?[1-9]\\d{0,17}") ? Long.parseLong(priority) : rule.orElse("").length(),
        entryPoints,
        types.isEmpty() ? Set.of() : types,
        isRedirect && !hasTls);
  }

  /** Returns the types of an object's middlewares, or the names of those defined elsewhere. */
  static Set<String> middlewareTypes(TraefikTags tags, ObjectId object) {
    Set<String> types = new TreeSet<>();
    Set<ObjectId> seen = new HashSet<>();
    Deque<ObjectId> pending = new ArrayDeque<>(List.of(object));
    while (!pending.isEmpty()) {
      ObjectId id = pending.remove();
      if (id.kind() == Kind.MIDDLEWARE && !tags.defines(id)) {
        types.add("the middleware " + id.name());
      }
      for (TraefikTag tag : tags.options(id)) {
        tag.references().stream().filter(seen::add).forEach(pending::add);
        if (id.kind() == Kind.MIDDLEWARE && !tag.option().startsWith("chain.")) {
          types.add(TYPE.matcher(tag.option()).replaceFirst("$1"));
        }
      }
    }
    return types;
  }

  static boolean isHarmless(String middlewareType) {
    return HARMLESS.matcher(middlewareType).matches();
  }

  /**
   * Returns a copy with only the fields that decide which requests the router protects, and how.
   */
  Router withoutTarget() {
    return new Router(
        id,
        id,
        /* hasDefaultRule= */ false,
        Set.of(),
        namesHosts,
        regions,
        0,
        entryPoints,
        protections,
        isRedirect);
  }

  /** Returns whether the rules are equal, or one only adds alternatives to the other. */
  boolean servesSameSite(Router other) {
    return routes.size() >= other.routes.size()
        ? routes.containsAll(other.routes)
        : other.routes.containsAll(routes);
  }

  /** Returns whether this router may take requests from another, because of its higher priority. */
  boolean overrides(Router other) {
    return priority > other.priority && mayOverlap(other, /* needsSamePath= */ false);
  }

  /**
   * Returns false only if no request can match both routers, if so required in regions with the
   * same path.
   */
  boolean mayOverlap(Router other, boolean needsSamePath) {
    if (!entryPoints.isEmpty()
        && !other.entryPoints.isEmpty()
        && Collections.disjoint(entryPoints, other.entryPoints)) {
      return false;
    }
    for (Region mine : regions) {
      for (Region theirs : other.regions) {
        if (mine.mayOverlap(theirs)
            && (!needsSamePath || mine.pathPrefix().equals(theirs.pathPrefix()))) {
          return true;
        }
      }
    }
    return false;
  }
}
