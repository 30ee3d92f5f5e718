package io.github.serfhandler.service.definition;

/**
 * The identity that created a service, check, status report or drain on this node, or that requests
 * a change to one. Immutable.
 *
 * <p>Every change to the services is authorized by {@link #mayChange}. That method also limits the
 * effect of a failed node check, a drain, or a second instance at the same endpoint: they take only
 * those services out of rotation that their owner may change.
 *
 * @param isTrusted whether this identity may change everything, which is true for root, the user of
 *     this process, holders of the API token and users in {@code api.allow}
 * @param user the client's user on the Unix socket; empty over TCP, where the user is unknown
 */
public record Owner(boolean isTrusted, String user) {
  /** A client that sends the API token and whose user is unknown. */
  public static final Owner TRUSTED = new Owner(true, "");

  /** An anonymous local user. */
  public static final Owner ANYBODY = new Owner(false, "");

  /** The owner of the settings and of operators' commands. No real user has this name. */
  public static final Owner OPERATOR = new Owner(true, "*");

  /** The owner of the services of containers. Whoever can start one has the power of root. */
  public static final Owner DOCKER = new Owner(true, "*docker");

  /** Returns whether this owner may change something that the other owner created. */
  public boolean mayChange(Owner other) {
    return isTrusted || other.equals(ANYBODY) || (!user.isEmpty() && other.user.equals(user));
  }

  /** Returns the form in which the owner is stored in files. */
  public String text() {
    return (isTrusted ? "+" : "") + user;
  }

  /** Parses the result of {@link #text}. */
  public static Owner parse(String text) {
    boolean isTrusted = text.startsWith("+");
    return new Owner(isTrusted, isTrusted ? text.substring(1) : text);
  }
}
