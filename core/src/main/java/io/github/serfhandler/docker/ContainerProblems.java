package io.github.serfhandler.docker;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.docker.ContainerNetwork.Attachment;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Problem.Severity;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.Names;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Explains what is wrong with the labels and ports of a container. Immutable.
 *
 * @param node the address of this node
 */
record ContainerProblems(Container container, ContainerNetwork network, InetAddress node) {
  Problem of(Severity severity, ProblemCode code, String text) {
    return Problem.of(severity, code, "the container " + container.name() + " " + text)
        .naming(container.name());
  }

  Problem label(String text) {
    return of(Severity.WARNING, ProblemCode.CONTAINER_LABEL_INVALID, text);
  }

  /** Returns the problems of the labels that have no effect, or cannot work across hosts. */
  List<Problem> ineffectiveLabels(@Nullable TraefikPorts traefik, Set<Integer> registeredPorts) {
    List<Problem> found = new ArrayList<>();
    container
        .services()
        .checkOfOtherPort(registeredPorts)
        .map(key ->
            label("has a check that is ignored")
                .because(quote(key) + " names a port that is not registered as a service")
                .fix("to check a port other than the service's, use Docker's HEALTHCHECK"))
        .ifPresent(found::add);
    container.services().unsupportedChecks().stream()
        .findFirst()
        .map(key ->
            label("has a check that is ignored")
                .because(SafeText.quote(key) + " is not supported")
                .fix("use Docker's HEALTHCHECK, or SERVICE_CHECK_HTTP"))
        .ifPresent(found::add);
    container
        .traefik()
        .unusedLabel()
        .map(key ->
            label("is not exposed to Traefik")
                .because("it has the label " + quote(key) + ", but not traefik.enable=true")
                .fix("add traefik.enable=true, or traefik.enable=false to ignore the labels"))
        .ifPresent(found::add);
    if (traefik != null) {
      container.traefik().localHosts().forEach((key, host) -> found.add(localHost(key, host)));
      traefik.unlinkedRouters().stream()
          .findFirst()
          .map(router ->
              label("has a router without a service")
                  .because("it defines several services")
                  .fix("name one in the label " + quote(router + ".service")))
          .ifPresent(found::add);
    }
    return found;
  }

  /** Explains why clients may need the container's address in another network. */
  Optional<Problem> uncertainNetwork() {
    List<String> names = network.preferred().stream().map(Attachment::name).toList();
    List<String> labelled = container.labelledNetworks();
    if (labelled.isEmpty() ? names.size() == 1 : labelled.contains(names.get(0))) {
      return Optional.empty();
    }
    return Optional.of(
        of(
                names.size() == 1 ? Severity.NOTE : Severity.WARNING,
                ProblemCode.CONTAINER_LABEL_INVALID,
                "is registered on the network " + quote(names.get(0)) + ", which may be wrong")
            .because(
                labelled.isEmpty()
                    ? "its networks " + Names.of(names) + " are equally suitable"
                    : "it has no usable address on the network " + quote(labelled.get(0)))
            .fix("name the network that clients can reach in the label traefik.docker.network"));
  }

  /** Explains that Docker blocks direct routing. It is a note, because all clients may be local. */
  Optional<Problem> blockedNetwork() {
    Attachment used = network.preferred().get(0);
    boolean isBlocked =
        used.gatewayMode().equals("nat")
            || (used.gatewayMode().equals("routed") && network.requested().isEmpty());
    if (!isBlocked || !used.isBridge() || used.isInternal()) {
      return Optional.empty();
    }
    String summary = "other machines cannot reach unpublished ports on the network " + used.name();
    String publishing = used.gatewayMode().equals("routed") ? " with -p 0.0.0.0::PORT" : "";
    return Optional.of(
        Problem.of(Severity.NOTE, ProblemCode.CONTAINER_UNREACHABLE, summary)
            .because("Docker 28 and later block direct routing to unpublished ports")
            .fix(
                "if clients run there, publish the ports%s, or use a network that is created with -o %s=nat-unprotected"
                    .formatted(publishing, DockerEngine.gatewayOption(used.address()))));
  }

  private Problem localHost(String key, String host) {
    boolean isLoopback = host.equals("localhost") || !Character.isLetter(host.charAt(0));
    String fault =
        isLoopback
            ? "works only if Traefik runs on this machine"
            : "Traefik cannot resolve outside Docker's network";
    return of(
            isLoopback ? Severity.NOTE : Severity.WARNING,
            ProblemCode.CONTAINER_LABEL_INVALID,
            "has a middleware that does not work across hosts")
        .because("%s names the host %s, which %s".formatted(quote(key), host, fault))
        .fix("publish that server at a fixed port, and use its IP address or its full DNS name");
  }

  private static String quote(String key) {
    return SafeText.quote(key, 200);
  }

  /**
   * Explains why other machines cannot reach a port.
   *
   * @param use says which label needs the port; may be empty
   * @param mayOnlyRedirect whether the port's routers might not need it
   */
  Problem unreachable(Severity severity, ContainerPort port, String use, boolean mayOnlyRedirect) {
    Problem problem =
        of(severity, ProblemCode.CONTAINER_UNREACHABLE, "cannot be reached from other machines");
    String note = use.isEmpty() ? "" : " (" + SafeText.escape(use) + ")";
    String advice =
        (container.traefik().isEnabled()
                ? "; a published port bypasses Traefik's authentication, so keep it on a private network"
                : "")
            + (mayOnlyRedirect
                ? "; a router that only redirects needs no port if its service is noop@internal"
                : "");
    String bound =
        network.bindings(port).stream()
            .map(one -> Addresses.text(one.address()))
            .collect(Collectors.joining(" and "));
    if (port.equals(ContainerPort.NONE)) {
      return problem
          .because("it has no port")
          .fix(
              "publish its port, and name it in Traefik's label loadbalancer.server.port" + advice);
    } else if (!bound.isEmpty()) {
      return problem
          .because("its port %s is published only at %s%s".formatted(port, bound, note))
          .fix("publish the port at all addresses, or at " + Addresses.text(node) + advice);
    }
    for (ContainerPort other : network.published().keySet()) {
      if (other.isUdp() == port.isUdp()
          && !container.exposed().contains(port)
          && network.bindings(other).stream().anyMatch(one -> one.port() == port.number())) {
        return problem
            .because(
                "a label names the port %s, which is the port on the host%s".formatted(port, note))
            .fix("name the port inside the container instead: " + other.number());
      }
    }
    return problem
        .because("its port " + port + " is not published" + note)
        .fix(
            (severity == Severity.NOTE
                    ? "publish the port if it serves requests; the middlewares work without it"
                    : howToPublish(port))
                + advice);
  }

  private String howToPublish(ContainerPort port) {
    if (!network.owner().equals(container.name())) {
      return "publish the port on the container %s, whose network it shares"
          .formatted(network.owner());
    } else if (network.mode().equals("none")
        || network.requested().contains(port + (port.isUdp() ? "" : "/tcp"))) {
      return "connect it to a network that is not internal; Docker publishes no ports without one; with the gateway mode routed, use -p 0.0.0.0::PORT, and set docker.container_addresses: on";
    }
    String direct =
        network.published().isEmpty()
            ? "; if all clients can reach its own address, set docker.container_addresses: on"
            : "";
    return "recreate it with -p %s (in Compose: ports: [\"%s\"]), or with SERVICE_IGNORE=true%s"
        .formatted(port, port, direct);
  }
}
