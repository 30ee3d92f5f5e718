package io.github.serfhandler.handler;

import io.github.serfhandler.catalog.NameRules;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * A registry of handlers by role. A node runs the handlers for the roles in its tag {@code role},
 * in the order of the tag, and then those for {@link #DEFAULT}. Not thread-safe while handlers are
 * being registered; thread-safe afterwards.
 */
public final class SerfHandlerProxy {
  /** The role whose handlers run on every node, after all others. */
  public static final String DEFAULT = "default";

  private final Map<String, Set<Handler>> byRole = new TreeMap<>();
  private final Set<Handler> all = new LinkedHashSet<>();
  private final Map<Handler, Handler> callbacks = new HashMap<>();

  /**
   * Adds a handler for a role or for a comma-separated list of roles. The handlers of a role run in
   * the order of their registration. If the handler overrides {@link ConfigHandler#configChanged},
   * it is followed by a handler named {@code NAME.configChanged}, which calls that method.
   *
   * @throws IllegalArgumentException if the role is empty or contains {@code :}
   */
  public SerfHandlerProxy register(String role, Handler handler) {
    List<String> roles = NameRules.parts(role);
    if (roles.isEmpty() || role.indexOf(':') >= 0) {
      throw new IllegalArgumentException("the role '" + role + "' is empty or contains a colon");
    }
    for (String each : roles) {
      Set<Handler> handlers = byRole.getOrDefault(each, new LinkedHashSet<>());
      handlers.add(handler);
      byRole.put(each, handlers);
    }
    if (all.add(handler) && handler instanceof ConfigHandler config) {
      int twins = 0;
      for (Handler other : callbacks.keySet()) {
        twins += other.name().equals(handler.name()) ? 1 : 0;
      }
      Handler created = config.callbacks(twins == 0 ? "" : " #" + (twins + 1));
      if (created != null) {
        callbacks.put(handler, created);
      }
    }
    Handler caller = callbacks.get(handler);
    return caller == null ? this : register(role, caller);
  }

  /** Returns the handlers of a node with these roles, each once. */
  public List<Handler> handlersFor(List<String> roles) {
    Set<Handler> handlers = new LinkedHashSet<>();
    for (String role : roles) {
      if (!role.equals(DEFAULT)) {
        handlers.addAll(byRole.getOrDefault(role, Set.of()));
      }
    }
    handlers.addAll(byRole.getOrDefault(DEFAULT, Set.of()));
    return List.copyOf(handlers);
  }

  /** Returns all handlers, each once, in the order of their registration. */
  public List<Handler> handlers() {
    return List.copyOf(all);
  }

  /** Returns the roles with a handler, sorted by name. */
  public Set<String> roles() {
    return Collections.unmodifiableSet(byRole.keySet());
  }
}
