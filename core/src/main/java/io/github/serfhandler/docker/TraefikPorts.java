package io.github.serfhandler.docker;

import static io.github.serfhandler.docker.ContainerPort.NONE;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.traefik.ObjectId;
import io.github.serfhandler.traefik.ObjectId.Kind;
import io.github.serfhandler.traefik.TraefikTag;
import io.github.serfhandler.traefik.TraefikTags;
import io.github.serfhandler.traefik.TraefikTags.Redirection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.ToIntFunction;
import java.util.stream.Collectors;

/**
 * Divides Traefik's labels among the ports of a container, so that each router depends only on its
 * own port. Not modified once it is built.
 *
 * <p>A port gets its services, their routers, and the middlewares. {@link ContainerPort#NONE} gets
 * what must work without any port: a router for {@code api@internal}, for example, or a middleware
 * for other containers. The service of such a container is often a dummy, which the Docker provider
 * requires, so its port need not be reachable unless a label refers to the service. A router that
 * only redirects never uses its service, so it needs no port either.
 */
final class TraefikPorts {
  /** The port whose service has no suffix in its name. */
  final ContainerPort main;

  /** The ports that should be reachable and are not, each with the label that needs it. */
  final Map<ContainerPort, String> unreachable = new TreeMap<>();

  private final List<String> labels;
  private final TraefikTags written;
  private final TraefikTags tags;
  private final Map<ObjectId, ContainerPort> homes = new HashMap<>();
  private final Set<ContainerPort> ports = new TreeSet<>();
  private final Set<ContainerPort> required = new HashSet<>();
  private final Set<ContainerPort> redirecting = new HashSet<>();
  private final boolean usesDockersName;

  /**
   * Divides the labels.
   *
   * @param names returns the name of a port's service
   */
  TraefikPorts(
      Container container,
      Function<ContainerPort, String> names,
      Predicate<ContainerPort> isReachable) {
    labels = container.traefik().tags();
    written = new TraefikTags(labels);
    written.options().forEach(TraefikPorts::validate);
    Set<ObjectId> used = new HashSet<>();
    written.options().forEach(tag -> used.addAll(tag.references()));
    ToIntFunction<String> lowest = protocol -> lowestPort(container, protocol.equals("udp"));
    TraefikTags asInDocker = written.withDefaults(container.defaultName(), lowest);
    List<ObjectId> services = asInDocker.ids(Kind.SERVICE);
    main = services.isEmpty() ? NONE : portOf(asInDocker, services.get(0));
    usesDockersName = services.stream().anyMatch(id -> used.contains(id) && !written.defines(id));
    tags = usesDockersName ? asInDocker : written.withDefaults(names.apply(main), lowest);

    written.ids(Kind.ROUTER).forEach(router -> tags.serviceOf(router).ifPresent(used::add));
    boolean servesOthers =
        !used.containsAll(tags.ids(Kind.MIDDLEWARE))
            || tags.ids(Kind.ROUTER).stream()
                .flatMap(router -> tags.serviceOf(router).stream())
                .anyMatch(service -> !tags.defines(service));
    Set<ObjectId> optional = new HashSet<>(); // Their routers stay if the port is unreachable.
    for (ObjectId service : tags.ids(Kind.SERVICE)) {
      ContainerPort port = portOf(tags, service);
      Redirection redirection = tags.redirectionOf(service);
      boolean isDummy = redirection == Redirection.ALL || (servesOthers && !used.contains(service));
      boolean isReal = !isDummy || container.exposed().contains(port);
      if (!port.equals(NONE) && isReachable.test(port)) {
        homes.put(service, isReal ? port : NONE);
      } else if (!isDummy
          || (isReal && (redirection == Redirection.ALL || written.ids(Kind.ROUTER).isEmpty()))) {
        unreachable.put(
            port, written.option(service, TraefikTag.SERVER_PORT).map(TraefikTag::key).orElse(""));
      }
      if (!isDummy) {
        required.add(port);
      }
      if (redirection != Redirection.NONE) {
        redirecting.add(port);
      }
      if (redirection == Redirection.ALL
          || (redirection == Redirection.SOME && !container.exposed().contains(port))) {
        optional.add(service);
      }
    }
    for (ObjectId router : tags.ids(Kind.ROUTER)) {
      tags.serviceOf(router)
          .filter(id -> homes.containsKey(id) || optional.contains(id) || !tags.defines(id))
          .map(service -> homes.getOrDefault(service, NONE))
          .ifPresent(port -> homes.put(router, port));
    }
    ports.addAll(homes.values());
    if (servesOthers || (ports.isEmpty() && !tags.ids(Kind.MIDDLEWARE).isEmpty())) {
      ports.add(NONE);
    }
  }

  /** Returns the port that the Docker provider chooses, whether or not it is published. */
  private static int lowestPort(Container container, boolean isUdp) {
    return container.exposed().stream()
        .filter(port -> port.isUdp() == isUdp && !container.services().ignores(port.number()))
        .mapToInt(ContainerPort::number)
        .min()
        .orElse(0);
  }

  private static void validate(TraefikTag tag) {
    if (tag.option().equals(TraefikTag.SERVER_PORT)) {
      TraefikLabels.portOf(tag.text());
    } else if (tag.id().kind() == Kind.SERVICE
        && !tag.option().matches("loadbalancer.*|middlewares")) {
      throw new LabelException(
          SafeText.quote(tag.key(), 200)
              + " is not possible in a label; use Traefik's file provider");
    }
  }

  private static ContainerPort portOf(TraefikTags tags, ObjectId service) {
    return tags.option(service, TraefikTag.SERVER_PORT)
        .filter(tag -> !tag.value().equals("0"))
        .map(tag -> TraefikLabels.portOf(tag.text()))
        .orElse(NONE);
  }

  Set<ContainerPort> ports() {
    return ports;
  }

  /** Returns whether the port is certainly not that of a dummy service. */
  boolean isRequired(ContainerPort port) {
    return required.contains(port);
  }

  /** Returns whether the routers of a port might do nothing but redirect. */
  boolean mayOnlyRedirect(ContainerPort port) {
    return redirecting.contains(port);
  }

  /** Returns the routers that Traefik drops, because they could mean any of several services. */
  List<ObjectId> unlinkedRouters() {
    return tags.ids(Kind.ROUTER).stream().filter(id -> tags.serviceOf(id).isEmpty()).toList();
  }

  /** Returns whether a port has a router whose rule Traefik derives from the service's name. */
  boolean usesDefaultRule(ContainerPort port) {
    return tags.ids(Kind.ROUTER).stream()
        .filter(id -> id.protocol().equals("http") && port.equals(homes.get(id)))
        .anyMatch(id -> tags.option(id, "rule").isEmpty());
  }

  /** Returns the labels of one of the {@link #ports}, with the container's own port numbers. */
  List<String> labels(ContainerPort port) {
    Set<String> protocols =
        homes.keySet().stream()
            .filter(id -> port.equals(homes.get(id)))
            .map(ObjectId::protocol)
            .collect(Collectors.toSet());
    Predicate<ObjectId> belongs =
        id ->
            id.kind() == Kind.MIDDLEWARE
                ? port.equals(NONE) || protocols.contains(id.protocol())
                : port.equals(homes.get(id));
    boolean isUndivided =
        !port.equals(NONE) && tags.options().map(TraefikTag::id).allMatch(belongs);
    // Without the router for /admin, for example, its requests would reach the port for / instead.
    Map<ObjectId, ObjectId> overriding = tags.overriding(belongs);
    Predicate<ObjectId> overrides =
        id -> overriding.containsKey(id) || (overriding.containsValue(id) && homes.containsKey(id));
    return isUndivided && !usesDockersName ? labels : tags.select(belongs.or(overrides));
  }
}
