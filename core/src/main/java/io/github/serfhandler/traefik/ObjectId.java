package io.github.serfhandler.traefik;

import java.util.Locale;

/**
 * Identifies one of Traefik's routers, services or middlewares. Immutable.
 *
 * @param protocol {@code http}, {@code tcp} or {@code udp}
 * @param name in lower case; ends in {@code @PROVIDER} if another provider defines the object
 */
public record ObjectId(String protocol, Kind kind, String name) {
  /** The kinds of object. */
  public enum Kind {
    ROUTER,
    SERVICE,
    MIDDLEWARE
  }

  /** Returns the beginning of the object's labels, such as {@code traefik.http.routers.blog}. */
  @Override
  public String toString() {
    return "traefik." + protocol + "." + kind.name().toLowerCase(Locale.ROOT) + "s." + name;
  }
}
