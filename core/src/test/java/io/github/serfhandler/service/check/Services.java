package io.github.serfhandler.service.check;

import io.github.serfhandler.service.definition.LocalService;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/** Creates services and checks for tests. */
public final class Services {
  private Services() {}

  /** Returns a service {@code shop/web} as if it had been registered through the API. */
  public static LocalService web(int port, CheckSpec... checks) {
    return service("web-" + port, "shop", port, false, checks);
  }

  public static LocalService service(
      String id, String product, int port, boolean configured, CheckSpec... checks) {
    return new LocalService(
        id, product, "web", port, null, List.of(), Map.of(), List.of(checks), configured);
  }

  /** Returns a check with an interval of one second and a timeout of two seconds. */
  public static CheckSpec check(String id, CheckKind kind, String... target) {
    return check(id, kind, Duration.ofSeconds(1), Duration.ZERO, target);
  }

  public static CheckSpec ttl(String id, Duration interval, Duration deregisterAfter) {
    return check(id, CheckKind.TTL, interval, deregisterAfter);
  }

  private static CheckSpec check(
      String id, CheckKind kind, Duration interval, Duration deregisterAfter, String... target) {
    return new CheckSpec(
        id,
        "check " + id,
        kind,
        List.of(target),
        interval,
        Duration.ofSeconds(2),
        CheckSpec.DEFAULT_RISE,
        CheckSpec.DEFAULT_FALL,
        deregisterAfter,
        HealthStatus.PENDING,
        CheckOptions.NONE);
  }
}
