package io.github.serfhandler.service.definition;

/**
 * Who has put something on this node, or wants to change it: a service, a check, a report or a
 * drain. Immutable.
 *
 * <p>Whatever changes the services asks one question, {@link #mayChange}. It also decides what
 * counts for whom: a failed check of the node, a drain, or a second instance at the same place take
 * nothing out of use that their owner may not change.
 *
 * @param isTrusted whether it may change everything: root, the user of this process, who sends the
 *     token of the API, and who is in {@code api.allow}
 * @param user who asks over the Unix socket; empty over TCP, where nobody knows whose application
 *     it is
 */
public record Owner(boolean isTrusted, String user) {
  /** Who sends the token; nobody knows whose application that is either. */
  public static final Owner TRUSTED = new Owner(true, "");

  /** Any local user. */
  public static final Owner ANYBODY = new Owner(false, "");

  /** The settings, and commands that an operator runs; no user has this name. */
  public static final Owner OPERATOR = new Owner(true, "*");

  /** Returns whether this one may change what the other one has made. */
  public boolean mayChange(Owner other) {
    return isTrusted || other.equals(ANYBODY) || (!user.isEmpty() && other.user.equals(user));
  }

  /** Returns the text for a file. */
  public String text() {
    return (isTrusted ? "+" : "") + user;
  }

  /** Reads what {@link #text} returned. */
  public static Owner parse(String text) {
    boolean isTrusted = text.startsWith("+");
    return new Owner(isTrusted, isTrusted ? text.substring(1) : text);
  }
}
