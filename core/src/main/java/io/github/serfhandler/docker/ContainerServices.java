package io.github.serfhandler.docker;

import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.docker.ContainerNetwork.Endpoint;
import io.github.serfhandler.docker.ServiceLabels.Label;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.RegistrationBody;
import io.github.serfhandler.util.Addresses;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Derives the services of a container from its labels and ports. Not modified once it is built. */
final class ContainerServices {
  /** Keeps a published range of ports from filling the node's registry. */
  static final int MAX_SERVICES = 32;

  /** Docker reports only changes of the health status, so the reports must not expire. */
  private static final String HEALTH_TTL = "8760h";

  private static final ContainerPort NO_PORT = new ContainerPort(0, false);

  /** The node on which the containers run. Immutable. */
  record Host(String name, InetAddress address, Set<String> products) {
    /** Returns the beginning of the IDs of a container's services. */
    String idPrefix(String container) {
      return name + ":" + container + ":";
    }
  }

  /** A port that should be registered cannot be reached from other machines. */
  private static final class UnreachableException extends RuntimeException {
    final ContainerPort port;

    UnreachableException(ContainerPort port) {
      this.port = port;
    }
  }

  final List<LocalService> services = new ArrayList<>();
  final List<Problem> problems = new ArrayList<>();

  private final Container container;
  private final ServiceLabels labels;
  private final ContainerNetwork network;
  private final Host host;

  private ContainerServices(Container container, ContainerNetwork network, Host host) {
    this.container = container;
    this.labels = container.services();
    this.network = network;
    this.host = host;
  }

  /** Returns the services of a container. If a label is invalid, it has none. */
  static ContainerServices of(Container container, ContainerNetwork network, Host host) {
    ContainerServices result = new ContainerServices(container, network, host);
    try {
      result.addAll();
    } catch (LabelException e) {
      result.services.clear();
      result.problems.add(
          result
              .problem(ProblemCode.CONTAINER_LABEL_INVALID, "has an invalid label")
              .because(String.valueOf(e.getMessage()))
              .fix("correct the label or variable, and recreate the container"));
    }
    return result;
  }

  /** Returns the ID of the check that reflects Docker's own health status. */
  static String healthCheckId(String serviceId) {
    return "docker:" + serviceId;
  }

  private Problem problem(ProblemCode code, String text) {
    return Problem.warning(code, "the container " + container.name() + " " + text)
        .naming(container.name());
  }

  private void addAll() {
    NavigableSet<ContainerPort> ports = new TreeSet<>();
    NavigableSet<ContainerPort> unnamed = new TreeSet<>(container.exposed());
    for (int number : labels.namedPorts()) {
      List<ContainerPort> exposed = unnamed.stream().filter(one -> one.number() == number).toList();
      List<ContainerPort> reachable = exposed.stream().filter(this::isReachable).toList();
      ports.addAll(reachable.isEmpty() ? exposed : reachable);
      if (exposed.isEmpty()) {
        ports.add(new ContainerPort(number, /* isUdp= */ false));
      }
      exposed.forEach(unnamed::remove);
    }
    ports.removeIf(port -> labels.ignores(port.number()));
    unnamed.removeIf(port -> labels.ignores(port.number()));
    ContainerPort main = container.traefik().isEnabled() ? traefikPort() : null;
    if (main != null) {
      ports.add(main);
    }
    NavigableSet<ContainerPort> shared = new TreeSet<>();
    if (labels.own(0, "name").isPresent()) {
      unnamed.stream().filter(this::isReachable).forEach(shared::add);
      if (shared.isEmpty() && ports.isEmpty() && !unnamed.isEmpty()) {
        shared.add(unnamed.first()); // This reports that it is unreachable.
      } else if (container.exposed().isEmpty() && ports.isEmpty()) {
        shared.add(NO_PORT);
      }
    }
    ports.addAll(shared);
    if (ports.size() > MAX_SERVICES) {
      throw new LabelException(
          "\"SERVICE_NAME\" applies to more than %d ports; name single ports with SERVICE_<port>_NAME"
              .formatted(MAX_SERVICES));
    }
    boolean areSeveral =
        main != null || shared.stream().map(ContainerPort::number).distinct().count() > 1;
    for (ContainerPort port : ports) {
      try {
        add(
            port,
            port.equals(main),
            areSeveral && (main == null || main.number() != port.number()));
      } catch (UnreachableException e) {
        problems.add(unreachable(e.port));
      }
    }
    if (!labels.unsupportedChecks().isEmpty()) {
      problems.add(
          problem(ProblemCode.CONTAINER_LABEL_INVALID, "has a check that is ignored")
              .because(SafeText.quote(labels.unsupportedChecks().get(0)) + " is not supported")
              .fix("use Docker's HEALTHCHECK, or SERVICE_CHECK_HTTP"));
    }
  }

  /** Returns the port of the service that gets Traefik's labels; by default the lowest one. */
  private ContainerPort traefikPort() {
    List<ContainerPort> exposed =
        container.exposed().stream().filter(port -> !labels.ignores(port.number())).toList();
    return container
        .traefik()
        .port()
        .or(() -> exposed.stream().filter(this::isReachable).findFirst())
        .or(() -> exposed.stream().findFirst())
        .orElse(NO_PORT);
  }

  private boolean isReachable(ContainerPort port) {
    return network.endpoint(port, host.address()).isPresent();
  }

  private Endpoint endpoint(ContainerPort port) {
    return network.endpoint(port, host.address()).orElseThrow(() -> new UnreachableException(port));
  }

  private Problem unreachable(ContainerPort port) {
    Problem problem =
        problem(ProblemCode.CONTAINER_UNREACHABLE, "cannot be reached from other machines");
    String bound =
        network.bindings(port).stream()
            .map(one -> Addresses.text(one.address()))
            .collect(Collectors.joining(" and "));
    if (port.equals(NO_PORT)) {
      return problem
          .because("it has no port")
          .fix("publish its port, and name it in Traefik's label loadbalancer.server.port");
    }
    for (ContainerPort other : network.published().keySet()) {
      boolean isMistaken =
          other.isUdp() == port.isUdp()
              && network.bindings(other).stream().anyMatch(one -> one.port() == port.number());
      if (bound.isEmpty() && isMistaken) {
        return problem
            .because("a label names the port %s, which is the port on the host".formatted(port))
            .fix("name the port inside the container instead: " + other.number());
      }
    }
    return bound.isEmpty()
        ? problem
            .because("its port " + port + " is not published")
            .fix(
                "recreate it with -p %s (in Compose: ports: [\"%s\"]), or with SERVICE_IGNORE=true"
                    .formatted(port, port))
        : problem
            .because("its port %s is published only at %s".formatted(port, bound))
            .fix("publish the port at all addresses, or at " + Addresses.text(host.address()));
  }

  /**
   * Adds the service of one port.
   *
   * @param hasSuffix whether the port is appended to a name that applies to all ports
   */
  private void add(ContainerPort port, boolean isForTraefik, boolean hasSuffix) {
    boolean hasPort = !port.equals(NO_PORT);
    if (!hasPort && isForTraefik) {
      throw new UnreachableException(port);
    }
    Endpoint endpoint = hasPort ? endpoint(port) : new Endpoint(host.address(), 0);
    Optional<Label> own = hasPort ? labels.own(port.number(), "name") : Optional.empty();
    Label name =
        own.or(() -> labels.own(0, "name"))
            .orElse(new Label("traefik.enable", container.defaultName()));
    int slash = name.value().indexOf('/');
    String product = slash < 0 ? "" : name.value().substring(0, slash);
    String service = name.value().substring(slash + 1);
    if (service.isBlank() || service.contains("/") || (slash >= 0 && !NameRules.isLegal(product))) {
      throw name.invalid("must be SERVICE or PRODUCT/SERVICE, not " + SafeText.quote(name.value()));
    } else if (slash >= 0 && !host.products().contains(product)) {
      throw name.invalid(
          "names the product "
              + product
              + ", which is not among the products of this node; add it to them, or omit it");
    }
    String id = host.idPrefix(container.name()) + port.number() + (port.isUdp() ? ":udp" : "");
    JsonObject body =
        JsonObject.builder()
            .put("ID", id)
            .put("Name", service + (hasSuffix && own.isEmpty() ? "-" + port.number() : ""))
            .put("Port", endpoint.port())
            .put("Tags", JsonArray.ofTexts(tags(port, isForTraefik, endpoint)))
            .put("Meta", labels.metadata(port.number()))
            .put("Checks", JsonArray.of(checks(id, port, endpoint)))
            .build();
    @Nullable InetAddress address =
        endpoint.address().equals(host.address()) ? null : endpoint.address();
    try {
      services.add(new RegistrationBody(body).service(product, address));
    } catch (IllegalArgumentException e) {
      throw new LabelException(String.valueOf(e.getMessage()));
    }
    if (!hasPort) {
      problems.add(
          Problem.of(
                  Problem.Severity.NOTE,
                  ProblemCode.CONTAINER_UNREACHABLE,
                  "the container " + container.name() + " is registered without a port")
              .naming(container.name())
              .fix("if it accepts connections, publish its port, or set SERVICE_<port>_NAME"));
    }
  }

  private List<String> tags(ContainerPort port, boolean isForTraefik, Endpoint endpoint) {
    Set<String> tags = new LinkedHashSet<>(labels.tags(port.number()));
    if (port.isUdp()) {
      tags.add("udp");
    }
    if (isForTraefik) {
      tags.addAll(container.traefik().tags());
    }
    return TraefikLabels.translate(List.copyOf(tags), port, other -> publishedAt(other, endpoint));
  }

  /** Returns the published port of a port that Traefik will use at the address of a service. */
  private int publishedAt(ContainerPort port, Endpoint service) {
    Endpoint endpoint = endpoint(port);
    if (!endpoint.address().equals(service.address())) {
      throw new UnreachableException(port);
    }
    return endpoint.port();
  }

  private List<JsonValue> checks(String id, ContainerPort port, Endpoint endpoint) {
    List<JsonValue> checks = new ArrayList<>();
    if (endpoint.port() > 0 && !port.isUdp()) {
      // A host cannot connect to its own macvlan and ipvlan containers by default.
      labels
          .check(port.number(), endpoint, /* hasDefault= */ network.routable() == null)
          .ifPresent(check -> checks.add(check.with("CheckID", JsonValue.of("service:" + id))));
    }
    if (!container.health().isEmpty()) {
      checks.add(
          JsonObject.builder()
              .put("CheckID", healthCheckId(id))
              .put("Name", "Docker's health check")
              .put("TTL", HEALTH_TTL)
              .build());
    }
    return checks;
  }
}
