package io.github.serfhandler.docker;

import static io.github.serfhandler.docker.ContainerPort.NONE;

import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.docker.ContainerNetwork.Endpoint;
import io.github.serfhandler.docker.ServiceLabels.Label;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Problem.Severity;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.RegistrationBody;
import io.github.serfhandler.traefik.Variant;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Derives the services of a container from its labels and ports. Not modified once it is built. */
final class ContainerServices {
  /** Keeps a published range of ports from filling the node's registry. */
  static final int MAX_SERVICES = 64;

  /** Docker reports only changes of the health status, so the reports must not expire. */
  private static final String HEALTH_TTL = "8760h";

  /** The label that gives a container its default name. */
  private static final String ENABLE = "traefik.enable";

  /** The node on which the containers run. Immutable. */
  record Host(String name, InetAddress address, Set<String> products, boolean hasPeers) {
    /** Returns the beginning of the IDs of a container's services. */
    String idPrefix(String container) {
      return name + ":" + container + ":";
    }
  }

  /** A port that should be registered cannot be reached from other machines. */
  private static final class UnreachableException extends RuntimeException {
    final ContainerPort port;

    UnreachableException(ContainerPort port, String label) {
      super(label);
      this.port = port;
    }
  }

  final List<LocalService> services = new ArrayList<>();
  final List<Problem> problems = new ArrayList<>();

  private final Container container;
  private final ServiceLabels labels;
  private final ContainerNetwork network;
  private final Host host;
  private final ContainerProblems explain;
  private @Nullable TraefikPorts traefik;

  private ContainerServices(Container container, ContainerNetwork network, Host host) {
    this.container = container;
    this.labels = container.services();
    this.network = network;
    this.host = host;
    this.explain = new ContainerProblems(container, network, host.address());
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
              .explain
              .label("has an invalid label")
              .because(String.valueOf(e.getMessage()))
              .fix("correct the label or variable, and recreate the container"));
    }
    return result;
  }

  /** Returns the ID of the check that reflects Docker's own health status. */
  static String healthCheckId(String serviceId) {
    return "docker:" + serviceId;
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
    TraefikPorts routed =
        container.traefik().isEnabled()
            ? new TraefikPorts(
                container,
                port -> names(port).get(0).value().replaceFirst(".*/", ""),
                this::isReachable)
            : null;
    traefik = routed;
    NavigableSet<ContainerPort> shared = new TreeSet<>();
    if (labels.own(0, "name").isPresent()) {
      unnamed.stream().filter(this::isReachable).forEach(shared::add);
      boolean hasNone = routed == null && ports.isEmpty();
      if (hasNone && shared.isEmpty() && !unnamed.isEmpty()) {
        shared.add(unnamed.first()); // This reports that it is unreachable.
      } else if (hasNone && container.exposed().isEmpty()) {
        shared.add(NONE);
      }
    }
    ports.addAll(shared);
    Set<ContainerPort> named = Set.copyOf(ports);
    if (routed != null) {
      ports.addAll(routed.ports());
      ports.removeAll(
          routed.unreachable.keySet().stream().filter(port -> !port.equals(NONE)).toList());
      routed.unreachable.forEach((port, label) ->
          problems.add(
              explain.unreachable(
                  routed.isRequired(port) || named.contains(port)
                      ? Severity.WARNING
                      : Severity.NOTE,
                  port,
                  label.isEmpty()
                      ? "Traefik uses the lowest port unless the label loadbalancer.server.port names another"
                      : label,
                  routed.mayOnlyRedirect(port))));
    }
    if (ports.stream().mapToInt(port -> names(port).size()).sum() > MAX_SERVICES) {
      throw new LabelException(
          "\"SERVICE_NAME\" results in more than %d services; use fewer names, or name single ports with SERVICE_<port>_NAME"
              .formatted(MAX_SERVICES));
    }
    boolean areSeveral = shared.stream().map(ContainerPort::number).distinct().count() > 1;
    for (ContainerPort port : ports) {
      boolean isMain =
          routed == null
              ? !areSeveral
              : port.equals(NONE)
                  ? ports.size() == 1 && routed.unreachable.isEmpty()
                  : port.number() == routed.main.number();
      String suffix =
          port.equals(NONE)
              ? "-routes"
              : labels.own(port.number(), "name").isEmpty() ? "-" + port.number() : "";
      try {
        // An HTTP check for the whole container does not suit the port of, say, its TCP router.
        ServiceLabels options =
            isMain || named.contains(port) ? labels : labels.only(port.number());
        for (int index = 0; index < names(port).size(); index++) {
          add(port, index, isMain ? "" : suffix, options);
        }
      } catch (UnreachableException e) {
        problems.add(
            explain.unreachable(
                Severity.WARNING,
                e.port,
                String.valueOf(e.getMessage()),
                /* mayOnlyRedirect= */ false));
      }
    }
    Set<Integer> numbers = ports.stream().map(ContainerPort::number).collect(Collectors.toSet());
    problems.addAll(explain.ineffectiveLabels(routed, numbers));
    if (network.routable() != null && services.stream().anyMatch(one -> one.port() > 0)) {
      explain.uncertainNetwork().ifPresent(problems::add);
      explain.blockedNetwork().filter(unused -> host.hasPeers()).ifPresent(problems::add);
    }
  }

  private boolean isReachable(ContainerPort port) {
    return network.endpoint(port, host.address()).isPresent();
  }

  private Endpoint endpoint(ContainerPort port) {
    return port.equals(NONE)
        ? new Endpoint(Objects.requireNonNullElse(network.routable(), host.address()), 0)
        : network
            .endpoint(port, host.address())
            .orElseThrow(() -> new UnreachableException(port, ""));
  }

  /** Returns the names of a port, of which there is at least one. */
  private List<Label> names(ContainerPort port) {
    Label label =
        labels
            .own(port.number(), "name")
            .or(() -> labels.own(0, "name"))
            .orElse(new Label(ENABLE, container.defaultName(), /* isVariable= */ false));
    return Stream.of(label.value().split("\\s*,\\s*", -1))
        .distinct()
        .map(name -> new Label(label.name(), name, label.isVariable()))
        .toList();
  }

  /**
   * Adds one service of a port.
   *
   * @param index the position among the port's names; only the first gets Traefik's tags
   * @param options the labels that give the service its tags, metadata and check
   */
  private void add(ContainerPort port, int index, String suffix, ServiceLabels options) {
    Endpoint endpoint = endpoint(port);
    Label name = names(port).get(index);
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
    String id =
        host.idPrefix(container.name())
            + port.number()
            + (port.isUdp() ? ":udp" : "")
            + (index == 0 ? "" : "-" + (index + 1));
    List<String> tags =
        tags(port, options, endpoint).stream()
            .filter(tag -> index == 0 || !tag.startsWith("traefik."))
            .toList();
    JsonObject body =
        JsonObject.builder()
            .put("ID", id)
            .put("Name", service + suffix)
            .put("Port", endpoint.port())
            .put("Tags", JsonArray.ofTexts(tags))
            .put("Meta", withOrigin(options.metadata(port.number()), name))
            .put("Checks", JsonArray.of(checks(id, port, options, endpoint)))
            .build();
    @Nullable InetAddress address =
        endpoint.address().equals(host.address()) ? null : endpoint.address();
    try {
      services.add(new RegistrationBody(body).service(product, address));
    } catch (IllegalArgumentException e) {
      throw new LabelException(String.valueOf(e.getMessage()));
    }
    if (index == 0) {
      addNotes(port, name, service + suffix, !suffix.isEmpty());
    }
  }

  private void addNotes(ContainerPort port, Label name, String service, boolean hasSuffix) {
    if (traefik == null && port.equals(NONE)) {
      problems.add(
          explain
              .of(Severity.NOTE, ProblemCode.CONTAINER_UNREACHABLE, "is registered without a port")
              .fix(
                  "if it accepts connections, publish its port, or name it in a label like SERVICE_80_NAME"));
    } else if (traefik != null
        && traefik.usesDefaultRule(port)
        && (name.isVariable() || hasSuffix)) {
      problems.add(
          explain
              .of(Severity.NOTE, ProblemCode.CONTAINER_LABEL_INVALID, "has a router without a rule")
              .because(
                  "Traefik's default rule gets the name %s, where its Docker provider has %s"
                      .formatted(SafeText.quote(service), container.defaultName()))
              .fix("add the label traefik.http.routers.NAME.rule"));
    }
  }

  /** Adds what other nodes need in order to notice that two applications share a name by chance. */
  private JsonObject withOrigin(JsonObject metadata, Label name) {
    if (container.image().isEmpty() || !(name.isVariable() || name.name().equals(ENABLE))) {
      return metadata;
    }
    String origin = container.image() + " " + container.composeService();
    return metadata.with(Variant.ORIGIN, JsonValue.of(origin.strip()));
  }

  private List<String> tags(ContainerPort port, ServiceLabels options, Endpoint endpoint) {
    Set<String> tags = new LinkedHashSet<>(options.tags(port.number()));
    if (port.isUdp()) {
      tags.add("udp");
    }
    if (traefik != null && traefik.ports().contains(port)) {
      tags.addAll(traefik.labels(port));
    }
    return TraefikLabels.translate(
        List.copyOf(tags), port, (other, label) -> publishedAt(other, label, endpoint));
  }

  /** Returns the published port of a port that Traefik will use at the address of a service. */
  private int publishedAt(ContainerPort port, String label, Endpoint service) {
    return network
        .endpoint(port, host.address())
        .filter(endpoint -> endpoint.address().equals(service.address()))
        .orElseThrow(() -> new UnreachableException(port, label))
        .port();
  }

  private List<JsonValue> checks(
      String id, ContainerPort port, ServiceLabels options, Endpoint endpoint) {
    List<JsonValue> checks = new ArrayList<>();
    if (endpoint.port() > 0 && !port.isUdp()) {
      options
          .check(port.number(), endpoint, /* hasDefault= */ network.isCheckable())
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
