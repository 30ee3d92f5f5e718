package io.github.serfhandler.http;

import java.util.Set;
import java.util.TreeSet;

/** Lists the routes of an {@link HttpServer}, for tests that must cover all of them. */
public final class ServerRoutes {
  private ServerRoutes() {}

  /** Returns all routes in the form {@code PUT /v1/agent/service/register}. */
  public static Set<String> of(HttpServer server) {
    Set<String> all = new TreeSet<>();
    server.dispatcher.routes.forEach(
        (path, methods) -> methods.keySet().forEach(one -> all.add(one + " " + path)));
    return all;
  }
}
