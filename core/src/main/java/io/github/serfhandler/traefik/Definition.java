package io.github.serfhandler.traefik;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.traefik.ObjectId.Kind;
import io.github.serfhandler.util.Sha256;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * The routers, services and middlewares of a {@link Variant}, with the changes that a {@link
 * RoutePlan} makes to them. Not modified once the plan is built.
 */
final class Definition {
  final Variant variant;
  final Origin origin;
  final TraefikTags tags;
  final Map<ObjectId, Router> routers = new LinkedHashMap<>();

  /** The routers that send requests to the instance itself, by route. */
  final Map<Long, Router> routes = new LinkedHashMap<>();

  final boolean hasHttpRoute;

  /** The objects that get a name of their own. */
  final Set<ObjectId> renamed = new HashSet<>();

  /** The ports of Traefik's health check in all replicas, by service. */
  final Map<ObjectId, Set<String>> checkPorts = new HashMap<>();

  /** The services whose health check is omitted. */
  final Set<ObjectId> unchecked = new HashSet<>();

  /** Whether no request may reach the instances. Their middlewares stay. */
  boolean isWithheld;

  private boolean isBlocked;

  private final TraefikTags written;
  private final String suffix;
  private final Set<ObjectId> servicesWithHosts = new HashSet<>();
  private final Map<ObjectId, List<Router>> writtenRouters = new HashMap<>();

  /** Creates the definition from the tags that all replicas of a variant have in common. */
  Definition(Variant variant, List<String> common) {
    this.variant = variant;
    origin = Origin.of(variant.origin());
    written = new TraefikTags(common);
    tags = variant.tags().isEmpty() ? written : written.withDefaults(variant.service(), any -> 0);
    for (ObjectId id : tags.ids(Kind.ROUTER)) {
      tags.serviceOf(id)
          .ifPresent(service -> routers.put(id, Router.of(tags, id, service, variant.service())));
    }
    routers.values().stream()
        .filter(router -> !router.isRedirect() && tags.defines(router.service()))
        .forEach(router -> router.routes().forEach(route -> routes.put(route, router)));
    hasHttpRoute =
        routes.values().stream().anyMatch(router -> router.id().protocol().equals("http"));
    for (Router router : routers.values()) {
      if (router.namesHosts()) {
        servicesWithHosts.add(router.service());
      }
      if (written.defines(router.id())) {
        writtenRouters.computeIfAbsent(router.service(), id -> new ArrayList<>()).add(router);
      }
    }
    for (List<Router> users : writtenRouters.values()) {
      if (!users.stream().allMatch(this::isAuxiliary)) {
        users.removeIf(this::isAuxiliary);
      }
    }
    String identity = origin.image() + new TreeSet<>(tags.texts(TraefikTag::text));
    suffix = "-" + HexFormat.of().formatHex(Sha256.of(identity.getBytes(UTF_8)), 0, 6);
  }

  /** Returns the objects of a kind that Traefik gets. */
  List<ObjectId> ids(Kind kind) {
    return tags.ids(kind).stream()
        .filter(id -> isKept(id) && !id.name().startsWith(TraefikTags.PLACEHOLDER))
        .toList();
  }

  private boolean isKept(ObjectId id) {
    return !isWithheld || id.kind() == Kind.MIDDLEWARE || (isBlocked && routers.containsKey(id));
  }

  /** Makes the routers respond with an error, so that no other router gets their requests. */
  void block() {
    isBlocked = true;
    renamed.addAll(routers.keySet());
  }

  /** Returns the names of which another version of the application keeps at least one. */
  List<Object> names() {
    List<Object> names = new ArrayList<>(List.of(variant.service()));
    names.addAll(ids(Kind.ROUTER));
    names.addAll(ids(Kind.SERVICE));
    return names;
  }

  String suffix(ObjectId id) {
    return renamed.contains(id) ? suffix : "";
  }

  /** Returns the services of other instances that the routers use. */
  List<ObjectId> foreignServices() {
    return routers.values().stream()
        .map(Router::service)
        .filter(id -> !tags.defines(id) && !id.name().contains("@"))
        .distinct()
        .toList();
  }

  /** Returns the options of an object that Traefik requires to be equal in all instances. */
  Set<String> content(ObjectId id) {
    return tags.options(id).stream()
        .filter(tag -> !tag.option().startsWith("loadbalancer.server."))
        .map(tag ->
            tag.key().split("\\.", 5)[4].toLowerCase(Locale.ROOT) + "=" + tag.value(this::suffix))
        .collect(Collectors.toSet());
  }

  /** Returns whether there is evidence that an instance of the same service is no replica. */
  boolean isUnrelatedTo(Definition other) {
    boolean hasOtherRules = origin.isKnown() && hasHttpRoute && other.hasHttpRoute;
    return origin.hasOtherImage(other.origin)
        || ((hasOtherRules || origin.differsFrom(other.origin))
            && Collections.disjoint(routes.keySet(), other.routes.keySet()));
  }

  /** Returns whether there is evidence that both mean the same application by a service. */
  boolean isReplicaOf(Definition other, ObjectId service) {
    List<Router> mine = writtenRouters(service);
    List<Router> theirs = other.writtenRouters(service);
    boolean isStranger = origin.hasOtherImageOrProject(other.origin);
    if (mine.isEmpty() || theirs.isEmpty()) {
      boolean isDeliberate = written.defines(service) && other.written.defines(service);
      return (isDeliberate || mine.size() == theirs.size()) && !isStranger;
    }
    for (Router one : mine) {
      for (Router router : theirs) {
        if ((!isStranger || router.id().equals(one.id())) && one.servesSameSite(router)) {
          return true;
        }
      }
    }
    return false;
  }

  /** Returns what {@link #isReplicaOf} examines, apart from the image and the project. */
  List<?> useOf(ObjectId service) {
    return List.of(
        origin.isKnown(),
        written.defines(service),
        writtenRouters(service).stream().map(one -> List.of(one.id(), one.routes())).toList());
  }

  /** Returns the routers in the labels that use a service; auxiliary ones only if none is left. */
  private List<Router> writtenRouters(ObjectId service) {
    return writtenRouters.getOrDefault(service, List.of());
  }

  /** Returns whether unrelated applications may have such a router too, as for /.well-known. */
  boolean isAuxiliary(Router router) {
    return router.isRedirect()
        || (!router.namesHosts() && servicesWithHosts.contains(router.service()));
  }

  /** Returns whether a middleware cannot deny access. */
  boolean isHarmless(ObjectId middleware) {
    return Router.middlewareTypes(tags, middleware).stream().allMatch(Router::isHarmless);
  }

  boolean isChanged() {
    return isWithheld || !renamed.isEmpty() || !unchecked.isEmpty();
  }

  /** Applies the changes to the tags of an instance with this port. */
  List<String> apply(List<String> own, int port) {
    TraefikTags all = new TraefikTags(own).withDefaults(variant.service(), any -> port);
    List<String> kept = new ArrayList<>(all.select(this::isKept));
    for (TraefikTag tag : all.options().toList()) {
      boolean isLink = isBlocked && tag.id().kind() == Kind.ROUTER && !tag.references().isEmpty();
      boolean isCheck =
          unchecked.contains(tag.id()) && tag.option().startsWith("loadbalancer.healthcheck.");
      if (isLink || isCheck) {
        kept.remove(tag.text()); // A router without a link uses the only service, a placeholder.
      }
    }
    return new TraefikTags(kept).texts(tag -> tag.renamed(this::suffix));
  }
}
