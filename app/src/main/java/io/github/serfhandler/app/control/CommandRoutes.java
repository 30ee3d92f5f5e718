package io.github.serfhandler.app.control;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.service.registry.DrainRequest;
import io.github.serfhandler.service.registry.LocalServices;
import io.github.serfhandler.util.http.HttpException;
import io.github.serfhandler.util.http.HttpServer;
import io.github.serfhandler.util.http.RequestHandler;
import io.github.serfhandler.util.http.ServerResponse;
import java.io.IOException;
import java.nio.file.Path;
import java.util.function.Function;
import java.util.function.UnaryOperator;

/**
 * What {@code agent} answers the commands of its machine at {@code api.socket}. Stateless.
 *
 * <p>Only root and the user of the service get an answer, who may read and change the files anyway.
 * After any other status than 200, a command uses the files, as it does with an earlier version. So
 * these routes are no promised interface; to change one, give it another path.
 */
public final class CommandRoutes {
  /** Returns what a status file should have now. */
  public static final String STATUS = "/command/status";

  /** The member of that request with the name of the file. */
  public static final String NAME = "name";

  /** Carries out a {@link DrainRequest}. */
  public static final String DRAIN = "/command/drain";

  /** The member of each request with the directory that the command means. */
  public static final String CONF_DIR = "confDir";

  /**
   * The member with the time at which the command gives up, in milliseconds since 1970. An agent
   * that was stopped meanwhile must not drain what a later command has brought back.
   */
  public static final String UNTIL = "until";

  private CommandRoutes() {}

  /**
   * Adds the routes to a server that has a socket.
   *
   * @param statuses returns the text of a status file by its name; empty if it has none
   */
  public static void add(
      HttpServer server, LocalServices services, UnaryOperator<String> statuses) {
    server.route(
        "PUT", STATUS, answer(services, json -> statuses.apply(json.required(NAME).asText())));
    server.route("PUT", DRAIN, answer(services, json -> drain(json, services)));
  }

  private static String drain(JsonValue json, LocalServices services) {
    synchronized (services) { // The wait for it counts, too.
      boolean isLate = System.currentTimeMillis() > json.required(UNTIL).asLong();
      return isLate ? "" : services.drainer().apply(DrainRequest.of(json)).json().compact();
    }
  }

  /** Returns a route whose work returns its answer; an empty one if it has none now. */
  private static RequestHandler answer(LocalServices services, Function<JsonValue, String> work) {
    return request -> {
      if (!request.sender().trusted() || request.sender().byToken()) {
        throw new HttpException(403, "this is for root and the user of the service at api.socket");
      }
      try {
        JsonValue json = JsonValue.parse(request.body());
        Path confDir = Path.of(json.required(CONF_DIR).asText());
        String answer = services.isCurrentFor(confDir) ? work.apply(json) : "";
        if (answer.isEmpty()) {
          throw new HttpException(409, "too early, too late, or for another directory");
        }
        return ServerResponse.of("application/json", answer.getBytes(UTF_8)).now();
      } catch (IllegalArgumentException | JsonException | IOException e) {
        throw new HttpException(400, String.valueOf(e.getMessage()));
      }
    };
  }
}
