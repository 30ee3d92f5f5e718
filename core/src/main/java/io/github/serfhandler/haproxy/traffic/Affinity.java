package io.github.serfhandler.haproxy.traffic;

/** What keeps each client of a service at its own instance. */
public enum Affinity {
  NONE,
  /** A hash of its address, so that the client returns after an ejection. */
  SOURCE,
  /** A cookie, which is replaced when the client moves, so that an ejection cannot be undone. */
  COOKIE
}
