package io.github.serfhandler.render;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.util.Utf8Buffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Renders {@code services.env}, which has variables for a shell, systemd's {@code EnvironmentFile=}
 * and Docker's {@code --env-file}. Each service has {@code SVC_PRODUCT__SERVICE} with all
 * instances, {@code …__ADDR} and {@code …__PORT} for the first instance, and {@code …__COUNT}. The
 * prefix prevents a service from setting variables such as {@code LD_PRELOAD}. Immutable.
 *
 * <p>Two services can map to the same variables, for example {@code shop/WEB} and {@code shop/web}.
 * A service whose names consist only of lower-case letters and digits, separated by single hyphens,
 * always keeps its variables. Other colliding services are omitted, with a comment in the file.
 */
public final class EnvRenderer implements Renderer {
  private static final List<String> SUFFIXES = List.of("", "__ADDR", "__PORT", "__COUNT");
  private static final String PLAIN = "[a-z0-9]+(?:-[a-z0-9]+)*";
  private static final Pattern PLAIN_SERVICE = Pattern.compile(PLAIN + "/" + PLAIN);

  private final Scope scope;

  /** Renders all products that the node sees. */
  public EnvRenderer() {
    this.scope = Scope.ALL;
  }

  /** Renders one product into {@code services_PRODUCT.env}. */
  public EnvRenderer(String product) {
    this.scope = new Scope(product);
  }

  @Override
  public boolean isMarked() {
    return true;
  }

  @Override
  public String fileName() {
    return scope.fileName("services", ".env");
  }

  @Override
  public void render(Snapshot snapshot, Utf8Buffer out) {
    write(snapshot, out, new ArrayList<>());
  }

  @Override
  public List<String> warnings(Snapshot snapshot) {
    List<String> warnings = new ArrayList<>();
    write(snapshot, new Utf8Buffer(), warnings);
    return warnings;
  }

  private void write(Snapshot snapshot, Utf8Buffer out, List<String> warnings) {
    List<Scope.Service> services = scope.services(snapshot.view());
    Map<String, List<String>> users = new HashMap<>();
    // Plain names never collide, so most files can skip the collision table.
    if (!services.stream().allMatch(service -> isPlain(service.path()))) {
      for (Scope.Service service : services) {
        String variable = variable(service.path());
        for (String suffix : SUFFIXES) {
          users
              .computeIfAbsent(variable + suffix, unused -> new ArrayList<>(1))
              .add(service.path());
        }
      }
    }
    out.ascii(HEADER);
    for (Scope.Service service : services) {
      String other = users.isEmpty() ? null : conflict(service.path(), users);
      if (other == null) {
        variables(variable(service.path()), service.instances(), out);
      } else {
        String warning =
            service.path() + " is left out: a variable of " + other + " has the same name";
        warnings.add(warning);
        out.ascii("# ").ascii(warning).ascii('\n');
      }
    }
  }

  /**
   * Returns the service whose variables collide with those of the given service; null if the given
   * service keeps its variables.
   */
  private static @Nullable String conflict(String service, Map<String, List<String>> users) {
    String conflict = null;
    for (String suffix : isPlain(service) ? List.<String>of() : SUFFIXES) {
      for (String other : users.getOrDefault(variable(service) + suffix, List.of())) {
        if (!other.equals(service) && (conflict == null || isPlain(other))) {
          conflict = other;
        }
      }
    }
    return conflict;
  }

  private static void variables(String variable, List<Instance> instances, Utf8Buffer out) {
    out.ascii(variable);
    char before = '=';
    for (Instance instance : instances) {
      out.ascii(before).endpoint(instance.addr(), instance.port());
      before = ',';
    }
    Instance first = Instance.withLoad(instances).get(0);
    out.ascii('\n').ascii(variable).ascii("__ADDR=").address(first.addr());
    if (first.port() > 0) {
      out.ascii('\n').ascii(variable).ascii("__PORT=").number(first.port());
    }
    out.ascii('\n').ascii(variable).ascii("__COUNT=").number(instances.size()).ascii('\n');
  }

  private static boolean isPlain(String service) {
    return PLAIN_SERVICE.matcher(service).matches();
  }

  private static String variable(String service) {
    return "SVC_"
        + service.toUpperCase(Locale.ROOT).replace("/", "__").replace('.', '_').replace('-', '_');
  }
}
