package io.github.serfhandler.traefik;

import io.github.serfhandler.traefik.ObjectId.Kind;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.ToIntFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The tags of one instance, grouped into Traefik's routers, services and middlewares. Immutable.
 */
public final class TraefikTags {
  /** The tag by which Traefik selects the instances. */
  public static final String ENABLE = "traefik.enable=true";

  /** The beginning of the names of the services that {@link #select} adds. */
  static final String PLACEHOLDER = "serf-handler-unused-";

  private static final List<String> PROTOCOLS = List.of("http", "tcp", "udp");

  private final Map<ObjectId, List<TraefikTag>> objects = new LinkedHashMap<>();
  private final List<String> others = new ArrayList<>();

  public TraefikTags(List<String> tags) {
    tags.forEach(this::add);
  }

  private void add(String text) {
    TraefikTag.parse(text)
        .ifPresentOrElse(
            tag -> objects.computeIfAbsent(tag.id(), id -> new ArrayList<>()).add(tag),
            () -> others.add(text));
  }

  public List<ObjectId> ids(Kind kind) {
    return PROTOCOLS.stream().flatMap(protocol -> ids(protocol, kind).stream()).toList();
  }

  private List<ObjectId> ids(String protocol, Kind kind) {
    return objects.keySet().stream()
        .filter(id -> id.kind() == kind && id.protocol().equals(protocol))
        .toList();
  }

  public boolean defines(ObjectId id) {
    return objects.containsKey(id);
  }

  /** Returns the tags of all objects. */
  public Stream<TraefikTag> options() {
    return objects.values().stream().flatMap(List::stream);
  }

  List<TraefikTag> options(ObjectId id) {
    return objects.getOrDefault(id, List.of());
  }

  /** Returns an option of an object, unless it is missing or empty. */
  public Optional<TraefikTag> option(ObjectId id, String option) {
    return options(id).stream()
        .filter(tag -> tag.option().equals(option) && !tag.value().isEmpty())
        .findFirst();
  }

  /** Returns the service that a router names. */
  public Optional<ObjectId> serviceOf(ObjectId router) {
    return option(router, "service").flatMap(tag -> tag.references().stream().findFirst());
  }

  /** How many of a router's requests its middlewares redirect. */
  public enum Redirection {
    NONE,
    /** The router has a middleware that is defined elsewhere, and may be a redirection. */
    UNKNOWN,
    /** The router redirects some requests, and possibly all. */
    SOME,
    /** The router has no TLS, and redirects to another scheme. */
    ALL
  }

  /** Returns the least redirection among the routers of a service; NONE if it has other users. */
  public Redirection redirectionOf(ObjectId service) {
    return options()
        .filter(tag -> tag.references().contains(service))
        .map(tag -> tag.id().kind() == Kind.ROUTER ? redirection(tag.id()) : Redirection.NONE)
        .min(Comparator.naturalOrder())
        .orElse(Redirection.NONE);
  }

  private Redirection redirection(ObjectId router) {
    Set<String> types = Router.middlewareTypes(this, router);
    if (types.contains("redirectscheme") && !hasTls(router)) {
      return Redirection.ALL;
    } else if (types.contains("redirectscheme") || types.contains("redirectregex")) {
      return Redirection.SOME;
    }
    return options(router).stream()
            .flatMap(tag -> tag.references().stream())
            .allMatch(this::defines)
        ? Redirection.NONE
        : Redirection.UNKNOWN;
  }

  boolean hasTls(ObjectId router) {
    return options(router).stream().anyMatch(tag -> tag.option().startsWith("tls"));
  }

  /** Returns the HTTP routers that take requests away from any of these, with their services. */
  public Map<ObjectId, ObjectId> overriding(Predicate<ObjectId> isOwn) {
    List<Router> routers =
        ids("http", Kind.ROUTER).stream()
            .flatMap(id -> serviceOf(id).map(service -> Router.of(this, id, service, "")).stream())
            .filter(router -> !router.hasDefaultRule())
            .toList();
    List<Router> own =
        routers.stream().filter(router -> isOwn.test(router.id()) && !router.isRedirect()).toList();
    return routers.stream()
        .filter(router -> defines(router.service()) && own.stream().anyMatch(router::overrides))
        .collect(Collectors.toMap(Router::id, Router::service));
  }

  /** Returns all tags, with those of objects in the given form. */
  List<String> texts(Function<TraefikTag, String> form) {
    return Stream.concat(others.stream(), options().map(form)).toList();
  }

  /**
   * Returns a copy that states what Traefik would assume: a default service and router, each
   * router's service if there is only one, and each service's port.
   *
   * @param name the name of the instance's service in the catalog
   * @param port returns the default port of a protocol
   */
  public TraefikTags withDefaults(String name, ToIntFunction<String> port) {
    String normal = normalize(name);
    TraefikTags all = new TraefikTags(List.of());
    all.others.addAll(others);
    objects.forEach((id, options) -> all.objects.put(id, new ArrayList<>(options)));
    for (String protocol : protocols()) {
      String portOption = "." + TraefikTag.SERVER_PORT + "=" + port.applyAsInt(protocol);
      String prefix = "traefik." + protocol;
      if (ids(protocol, Kind.SERVICE).isEmpty()) {
        all.add(prefix + ".services." + normal + portOption);
      }
      List<ObjectId> services = all.ids(protocol, Kind.SERVICE);
      services.stream()
          .filter(service -> all.option(service, TraefikTag.SERVER_PORT).isEmpty())
          .forEach(service -> all.add(prefix + ".services." + all.name(service) + portOption));
      if (services.size() == 1) {
        String link = ".service=" + all.name(services.get(0));
        List<ObjectId> routers = ids(protocol, Kind.ROUTER);
        routers.stream()
            .filter(router -> serviceOf(router).isEmpty())
            .forEach(router -> all.add(prefix + ".routers." + name(router) + link));
        if (routers.isEmpty() && protocol.equals("http")) {
          all.add(prefix + ".routers." + normal + link);
        }
      }
    }
    return all;
  }

  /** Returns the name of a service as Traefik uses it for its defaults. */
  static String normalize(String name) {
    return name.replaceAll("[^\\p{L}\\p{N}]+", " ").strip().replace(' ', '-');
  }

  private String name(ObjectId id) {
    return options(id).get(0).name();
  }

  /** Returns the protocols for which Traefik expects a service. */
  private List<String> protocols() {
    List<String> used =
        objects.keySet().stream()
            .filter(id -> id.kind() != Kind.MIDDLEWARE || id.protocol().equals("http"))
            .map(ObjectId::protocol)
            .distinct()
            .toList();
    return used.isEmpty() ? List.of("http") : used;
  }

  /**
   * Returns the tags of some objects, and those that belong to no object. Placeholder services keep
   * Traefik from adding a default service, or a default router that would expose the port without
   * any middleware. Traefik adds that router unless an instance has a router or two services.
   */
  public List<String> select(Predicate<ObjectId> isKept) {
    TraefikTags kept = new TraefikTags(others);
    for (TraefikTag tag : options().filter(one -> isKept.test(one.id())).toList()) {
      if (tag.option().equals("service")
          && tag.references().stream().anyMatch(id -> defines(id) && !isKept.test(id))) {
        kept.add(tag.key() + "=" + PLACEHOLDER + 1); // The router responds with an error.
        kept.add(placeholder(tag.id().protocol(), 1));
      } else {
        kept.add(tag.text());
      }
    }
    for (String protocol : kept.protocols()) {
      int needed = protocol.equals("http") && kept.ids(protocol, Kind.ROUTER).isEmpty() ? 2 : 1;
      for (int i = 1; kept.ids(protocol, Kind.SERVICE).size() < needed; i++) {
        kept.add(placeholder(protocol, i));
      }
    }
    return kept.texts(TraefikTag::text);
  }

  private static String placeholder(String protocol, int number) {
    return new ObjectId(protocol, Kind.SERVICE, PLACEHOLDER + number)
        + "."
        + TraefikTag.SERVER_PORT
        + "=0";
  }

  /** Returns whether {@link #select} has added a tag. */
  public static boolean isPlaceholder(String tag) {
    return tag.contains(".services." + PLACEHOLDER)
        && tag.substring(tag.indexOf('=') + 1).equals("0");
  }
}
