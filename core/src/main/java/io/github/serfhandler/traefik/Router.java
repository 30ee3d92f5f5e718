package io.github.serfhandler.traefik;

import io.github.serfhandler.traefik.ObjectId.Kind;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Collections;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * The requests that one of Traefik's routers accepts, and how it protects them. Immutable.
 *
 * @param routes the alternatives of the rule, each with the options that decide where it applies
 * @param hosts the host names in the rule; empty if it may match any
 * @param path the beginning of all paths that the rule matches; may be empty
 * @param entryPoints empty if the router uses all
 * @param protections the types of the middlewares that may deny access, the names of those that are
 *     defined elsewhere, and the TLS options, which may demand a client certificate
 * @param isRedirect whether the router redirects to HTTPS or uses one of Traefik's own services
 */
record Router(
    ObjectId id,
    ObjectId service,
    boolean hasDefaultRule,
    Set<String> routes,
    Set<String> hosts,
    String path,
    long priority,
    List<String> entryPoints,
    Set<String> protections,
    boolean isRedirect) {
  private static final Pattern HOST = Pattern.compile("\\(*host(?:sni)?\\(`([^`*]+)`\\).*");
  private static final Pattern PATH =
      Pattern.compile("[^|!]*path(?:prefix)?\\(`([^`{]+)`\\)[^|!]*");
  private static final Pattern TYPE = Pattern.compile("(?s)^((?:plugin\\.)?[^.]*).*");
  private static final Pattern BLANK = Pattern.compile("\\s");
  private static final Pattern OR = Pattern.compile("\\|\\|");

  /** The types of middleware that do not decide who gets access. */
  private static final Pattern HARMLESS =
      Pattern.compile(
          "addprefix|buffering|circuitbreaker|compress|contenttype|errors|grpcweb|headers"
              + "|inflight(req|conn)|ratelimit|redirect(regex|scheme)|retry|(replacepath|stripprefix)(regex)?");

  /** Describes a router. Traefik derives its default rule from {@code name}. */
  static Router of(TraefikTags tags, ObjectId id, ObjectId service, String name) {
    Optional<String> rule = tags.option(id, "rule").map(TraefikTag::value);
    boolean isHttp = id.protocol().equals("http");
    String text = rule.orElse(isHttp ? "Host(`" + name + "`)" : "").toLowerCase(Locale.ROOT);
    List<String> entryPoints =
        tags.option(id, "entrypoints").map(TraefikTag::names).orElse(List.of());
    String priority = tags.option(id, "priority").map(TraefikTag::value).orElse("");
    boolean hasTls = tags.options(id).stream().anyMatch(tag -> tag.option().startsWith("tls"));
    String scope = id.protocol() + new TreeSet<>(entryPoints) + priority + hasTls;
    text = BLANK.matcher(text).replaceAll("").replace('"', '`');
    List<String> alternatives = OR.splitAsStream(text).toList();
    List<Matcher> hosts = alternatives.stream().map(HOST::matcher).toList();
    // With &&, an alternative may be only a part of a condition.
    List<String> routes = text.contains("&&") ? List.of(text) : alternatives;
    Set<String> types = middlewareTypes(tags, id);
    boolean isRedirect =
        types.equals(Set.of("redirectscheme")) || service.name().endsWith("@internal");
    types.removeIf(Router::isHarmless);
    tags.option(id, "tls.options").ifPresent(tag -> types.add("tls.options=" + tag.value()));
    Matcher path = PATH.matcher(text);
    return new Router(
        id,
        service,
        isHttp && rule.isEmpty(),
        routes.stream().map(route -> scope + route).collect(Collectors.toSet()),
        hosts.stream().allMatch(Matcher::matches)
            ? hosts.stream().map(host -> host.group(1)).collect(Collectors.toSet())
            : Set.of(),
        path.matches() ? path.group(1) : "",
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
        hosts,
        path,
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

  /** Returns false only if no request can match both routers. */
  boolean mayOverlap(Router other) {
    return mayOverlap(hosts, other.hosts)
        && mayOverlap(entryPoints, other.entryPoints)
        && (path.startsWith(other.path) || other.path.startsWith(path));
  }

  private static boolean mayOverlap(Collection<String> one, Collection<String> other) {
    return one.isEmpty() || other.isEmpty() || !Collections.disjoint(one, other);
  }
}
