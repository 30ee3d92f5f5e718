package io.github.serfhandler.haproxy;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.ServiceMetadata;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.render.RetainedSections;
import io.github.serfhandler.render.ServiceName;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.Sha256;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.ToIntFunction;
import java.util.regex.Pattern;

/**
 * The desired state of the HAProxy backend for one service. Immutable.
 *
 * @param path the path for HTTP health checks; empty for TCP connection checks. A path is used only
 *     if more than half of the checked servers request it, so that a single node cannot take the
 *     others out of rotation
 * @param checked whether spare servers have a health check
 * @param servers the servers, one per address and port
 */
record Backend(ServiceName service, Optional<String> path, boolean checked, List<Server> servers) {
  /**
   * The HAProxy environment variable whose {@code setenv} line precedes the backends in a generated
   * file.
   */
  static final String VARIABLE = "SERF_HANDLER_SHAPE";

  private static final int MAX_NODE = 100;

  private static final Predicate<String> H2C =
      Pattern.compile(
              "(?i)traefik\\.http\\.services\\.[^.]+\\.loadbalancer\\.server\\.scheme= *h2c *")
          .asMatchPredicate();

  /** Returns the backend's name in HAProxy's configuration. */
  String name() {
    return service.joined();
  }

  /**
   * A service instance and the name of its server in the configuration file. Immutable.
   *
   * @param weight the server's weight; 0 if the instance is down or ejected
   * @param down whether the instance is out of rotation; it keeps its server, which receives no
   *     connections
   */
  record Server(Instance instance, String name, int weight, boolean checked, boolean down) {
    /** Returns the address and port in the format of {@link RunningServer#endpoint}. */
    String endpoint() {
      return Addresses.text(instance.addr()) + ' ' + instance.port();
    }

    ServiceMetadata labels() {
      return instance.source().metadata().labels();
    }

    /** Returns whether this is an instance of an active/standby service that is in rotation. */
    boolean isActive() {
      return !down && ServiceMetadata.isActiveStandby(labels().meta());
    }
  }

  /** Returns whether more than half of the servers have a tag with Traefik's scheme {@code h2c}. */
  static boolean isH2c(List<Server> servers) {
    long votes = servers.stream().filter(one -> one.labels().tags().stream().anyMatch(H2C)).count();
    return 2 * votes > servers.size();
  }

  /** Returns a copy in which the servers of the given instances have the weight 0. */
  Backend withoutWeight(Set<Instance> ejected) {
    return ejected.isEmpty()
        ? this
        : withWeights(one -> ejected.contains(one.instance) ? 0 : one.weight);
  }

  Backend withWeights(ToIntFunction<Server> weights) {
    List<Server> changed = new ArrayList<>(servers);
    changed.replaceAll(
        one -> new Server(one.instance, one.name, weights.applyAsInt(one), one.checked, one.down));
    return new Backend(service, path, checked, List.copyOf(changed));
  }

  /** Returns a reader for the service sections of a generated file. */
  static RetainedSections written(Path file) {
    return new RetainedSections(file, "\n    setenv " + VARIABLE, List.of("backend", "listen"));
  }

  /**
   * Returns the backends for the next version of the file, sorted by name.
   *
   * @param kept adds the services that keep their backends although they have no instances
   */
  static List<Backend> all(
      HaproxySettings settings,
      Snapshot snapshot,
      Consumer<SortedMap<ServiceName, List<Instance>>> kept) {
    SortedMap<ServiceName, List<Instance>> services =
        ServiceName.instances(snapshot.view().withDown());
    Set<ServiceName> declared = settings.declared();
    services.keySet().removeIf(name -> !settings.has(name) && !declared.contains(name));
    declared.forEach(name -> services.putIfAbsent(name, List.of()));
    kept.accept(services);
    List<Backend> backends = new ArrayList<>();
    services.forEach((name, instances) -> backends.add(of(name, instances, snapshot)));
    return backends;
  }

  static Backend of(ServiceName service, List<Instance> instances, Snapshot snapshot) {
    Set<InetSocketAddress> inService = new HashSet<>();
    boolean anyDown = !snapshot.view().down(service.product(), service.service()).isEmpty();
    if (anyDown) {
      for (Instance one : snapshot.view().instances(service.product(), service.service())) {
        inService.add(new InetSocketAddress(one.addr(), one.port()));
      }
    }
    List<Server> servers = new ArrayList<>(instances.size());
    Set<InetSocketAddress> endpoints = new HashSet<>();
    Set<String> names = new HashSet<>();
    List<String> checks = new ArrayList<>(instances.size());
    for (Instance instance : instances) {
      // An endpoint listed under two names would receive twice its share of traffic.
      InetSocketAddress endpoint = new InetSocketAddress(instance.addr(), instance.port());
      if (!endpoints.add(endpoint)) {
        continue;
      }
      ServiceRegistration registration = instance.source();
      boolean checked = !registration.check().equals(ServiceRegistration.CHECK_OFF);
      if (checked) {
        checks.add(registration.check());
      }
      String name = serverName(instance);
      if (!names.add(name)) { // A node may have several addresses with one port.
        name += "-" + Addresses.text(instance.addr()).replace(':', '_');
      }
      boolean down = anyDown && !inService.contains(endpoint);
      servers.add(new Server(instance, name, down ? 0 : registration.weight(), checked, down));
    }
    return new Backend(
        service, path(checks), instances.isEmpty() || !checks.isEmpty(), List.copyOf(servers));
  }

  /**
   * Returns the server name {@code NODE:PORT}. HAProxy allows only {@code A-Z a-z 0-9 . : _ -}
   * ({@code invalid_char()} in its tools.c). If the node name has other characters or is too long,
   * it is sanitized and truncated, and a hash is appended.
   */
  static String serverName(Instance instance) {
    String node = instance.node();
    boolean legal = node.length() <= MAX_NODE;
    for (int i = 0; i < node.length() && legal; i++) {
      char c = node.charAt(i);
      legal = c < 0x80 && (Character.isLetterOrDigit(c) || c == '.' || c == '_' || c == '-');
    }
    if (!legal) {
      node = node.replaceAll("[^A-Za-z0-9._-]", "_");
      node = node.substring(0, Math.min(MAX_NODE, node.length())) + "::" + hash(instance.node());
    }
    return node + ":" + instance.port();
  }

  /** Returns a hash of the text as 32 hexadecimal digits. */
  static String hash(String text) {
    return HexFormat.of().formatHex(Sha256.of(text.getBytes(StandardCharsets.UTF_8)), 0, 16);
  }

  private static Optional<String> path(List<String> checks) {
    Map<String, Integer> votes = new HashMap<>();
    for (String check : checks) {
      if (2 * votes.merge(check, 1, Integer::sum) > checks.size()) {
        return check.startsWith("/") ? Optional.of(check) : Optional.empty();
      }
    }
    return Optional.empty();
  }
}
