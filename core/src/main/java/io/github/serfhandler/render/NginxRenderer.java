package io.github.serfhandler.render;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.util.Utf8Buffer;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.regex.Pattern;

/**
 * Renders {@code nginx_upstreams.conf}, which has an {@code upstream} for each service and is meant
 * for nginx's {@code http} block. Upstreams are named by {@link ServiceName#caseless}, because
 * nginx ignores case. An instance is marked {@code down} if it is out of rotation or has weight 0,
 * which nginx rejects. Confined to one thread.
 *
 * <p>An upstream is kept after its last instance has left, with a placeholder server that is down,
 * because nginx rejects a {@code proxy_pass} to a missing upstream. Deleting the file removes such
 * upstreams.
 */
public final class NginxRenderer implements Renderer {
  /** Characters that {@code include} treats as a glob pattern or that end its argument. */
  private static final Pattern ILLEGAL = Pattern.compile("[\\p{Cntrl}\"\\\\*?\\[]");

  /**
   * The size of an upstream's shared memory zone without servers, in KiB; nginx 1.31 needs less
   * than 33.
   */
  private static final int ZONE_KIB = 64;

  /** The additional zone size per server, in KiB; nginx 1.31 needs less than one. */
  private static final int SERVER_KIB = 2;

  /**
   * The load-balancing options of each upstream. Immutable.
   *
   * @param method the load-balancing directive, for example {@code least_conn}; empty for round
   *     robin
   * @param keepalive how many idle connections each worker process keeps open; 0 for nginx's
   *     default
   * @param zone whether the worker processes share the servers' state in a memory zone
   */
  public record Options(String method, int keepalive, boolean zone) {
    /** The defaults of nginx. */
    public static final Options DEFAULT = new Options("", 0, false);
  }

  private final Scope scope;
  private final Options options;
  private final Set<ServiceName> declared;
  private final Optional<RetainedSections> written;

  /** Renders all products that the node sees. */
  public NginxRenderer() {
    this(Scope.ALL, Options.DEFAULT, Set.of(), Optional.empty());
  }

  /** Renders one product into {@code nginx_upstreams_PRODUCT.conf}. */
  public NginxRenderer(String product) {
    this(new Scope(product), Options.DEFAULT, Set.of(), Optional.empty());
  }

  private NginxRenderer(
      Scope scope, Options options, Set<ServiceName> declared, Optional<RetainedSections> written) {
    this.scope = scope;
    this.options = options;
    this.declared = declared;
    this.written = written;
  }

  /**
   * Returns a copy in which the given services have an upstream even before their first instance
   * exists.
   */
  public NginxRenderer with(Set<ServiceName> services) {
    return new NginxRenderer(scope, options, Set.copyOf(services), written);
  }

  /** Returns a copy with different load-balancing options. */
  public NginxRenderer with(Options other) {
    return new NginxRenderer(scope, other, declared, written);
  }

  @Override
  public Renderer at(Path path) {
    RetainedSections before = new RetainedSections(path, HEADER, List.of("upstream"));
    return new NginxRenderer(scope, options, declared, Optional.of(before));
  }

  /**
   * Returns a complete configuration that includes the file, for {@code nginx -t -c}. The check
   * needs no root and touches no files of a running nginx.
   *
   * @throws IllegalArgumentException if nginx cannot include a file with this path
   */
  public static String checkFrame(Path file) {
    if (ILLEGAL.matcher(file.toString()).find()) {
      throw new IllegalArgumentException(
          "nginx cannot include "
              + SafeText.quote(file.toString())
              + "; choose a path without control characters and \" \\ * ? [");
    }
    return "error_log stderr;\npid /dev/null;\nevents { }\nhttp { include \"" + file + "\"; }\n";
  }

  @Override
  public boolean isMarked() {
    return true;
  }

  /**
   * Returns whether the settings name the service. If they name no services, every service that the
   * file may contain counts as used.
   */
  @Override
  public boolean uses(ServiceName service) {
    return declared.isEmpty() ? scope.has(service.product()) : declared.contains(service);
  }

  @Override
  public String balancer() {
    return "nginx";
  }

  @Override
  public String fileName() {
    return scope.fileName("nginx_upstreams", ".conf");
  }

  @Override
  public void restore(String memory) {
    written.ifPresent(before -> before.restore(memory));
  }

  @Override
  public String memory() {
    return written.map(RetainedSections::memory).orElse("");
  }

  @Override
  public List<String> warnings(Snapshot snapshot) {
    return written.map(RetainedSections::warnings).orElse(List.of());
  }

  @Override
  public void render(Snapshot snapshot, Utf8Buffer out) {
    SortedMap<ServiceName, List<Instance>> services =
        ServiceName.instances(snapshot.view().withDown());
    services.keySet().removeIf(name -> !scope.has(name.product()));
    declared.forEach(name -> services.putIfAbsent(name, List.of()));
    written.ifPresent(before -> before.addTo(services, name -> scope.has(name.product())));
    out.ascii(HEADER);
    services.forEach((name, instances) -> {
      out.ascii("upstream ").ascii(name.caseless()).ascii(" {\n");
      if (options.zone()) {
        int size = ZONE_KIB + SERVER_KIB * instances.size();
        out.ascii("    zone ").ascii(name.caseless()).ascii(" ").number(size).ascii("k;\n");
      }
      if (!options.method().isEmpty()) {
        out.ascii("    ").ascii(options.method()).ascii(";\n");
      }
      if (instances.isEmpty()) {
        out.ascii("    server 127.0.0.1:1 down;\n");
      }
      Set<Instance> down = new HashSet<>(snapshot.view().down(name.product(), name.service()));
      for (Instance instance : instances) {
        int weight = down.contains(instance) ? 0 : instance.source().weight();
        out.ascii("    server ").endpoint(instance.addr(), instance.port());
        if (weight == 0) {
          out.ascii(" down;\n");
        } else {
          out.ascii(" weight=").number(weight).ascii(";\n");
        }
      }
      // nginx requires keepalive to come after the load-balancing method.
      if (options.keepalive() > 0) {
        out.ascii("    keepalive ").number(options.keepalive()).ascii(";\n");
      }
      out.ascii("}\n");
    });
  }
}
