package io.github.serfhandler.app.control;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.config.publish.LocalPublisher;
import io.github.serfhandler.http.HttpException;
import io.github.serfhandler.http.HttpServer;
import io.github.serfhandler.http.RequestHandler;
import io.github.serfhandler.http.ServerResponse;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.service.definition.RegistrationBody;
import io.github.serfhandler.service.registry.DrainRequest;
import io.github.serfhandler.service.registry.LocalServices;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The routes through which the daemon serves local commands on {@code api.socket}. Stateless.
 *
 * <p>Only root and the service's user are served, since they can read and change the files anyway.
 * After any status other than 200, a command falls back to the files, as it does with an older
 * daemon. These routes are therefore not a stable interface; to change one, give it a new path.
 */
public final class CommandRoutes {
  /** The route that returns the current content of a status file. */
  public static final String STATUS = "/command/status";

  /** The JSON field that names the subject of a request. */
  public static final String NAME = "name";

  /** The route that executes a {@link DrainRequest}. */
  public static final String DRAIN = "/command/drain";

  /**
   * The route that sets the {@code Status} of the TTL check {@code CheckID}, and suspends its TTL.
   */
  static final String SUSPEND_TTL = "/command/suspend-ttl";

  /** The route that tells whether the node has caught up with the product {@link #NAME}. */
  static final String CATCH_UP = "/command/catch-up";

  /** Shorter than the timeout of a command's request. */
  private static final long CATCH_UP_SECONDS = 4;

  /** The JSON field of every request that names the command's configuration directory. */
  public static final String CONF_DIR = "confDir";

  /**
   * The JSON field with the command's deadline, in milliseconds since the epoch. A daemon that was
   * suspended in the meantime must not drain a service that a later command has undrained.
   */
  public static final String UNTIL = "until";

  private CommandRoutes() {}

  /**
   * Adds the routes to a server that has a Unix socket.
   *
   * @param statuses returns the content of a status file by name; empty if there is none
   */
  public static void add(
      HttpServer server,
      LocalServices services,
      UnaryOperator<String> statuses,
      Supplier<@Nullable LocalPublisher> publisher) {
    server.route(
        "PUT",
        STATUS,
        answer(
            services,
            json ->
                CompletableFuture.completedFuture(statuses.apply(json.required(NAME).asText()))));
    server.route("PUT", DRAIN, answer(services, json -> drain(json, services)));
    server.route("PUT", SUSPEND_TTL, answer(services, json -> suspendTtl(json, services)));
    server.route("PUT", CATCH_UP, answer(services, json -> catchUp(json, publisher.get())));
  }

  private static CompletableFuture<String> catchUp(
      JsonValue json, @Nullable LocalPublisher publisher) {
    return publisher == null
        ? CompletableFuture.completedFuture("")
        : publisher
            .caughtUp(json.required(NAME).asText()::equals)
            .completeOnTimeout(false, CATCH_UP_SECONDS, TimeUnit.SECONDS)
            .thenApply(String::valueOf);
  }

  private static CompletableFuture<String> suspendTtl(JsonValue json, LocalServices services) {
    RegistrationBody check = new RegistrationBody(json.asObject());
    boolean isKnown = services.registrar().suspendTtl(check.text("CheckID"), check.status());
    return CompletableFuture.completedFuture(isKnown ? "{}" : "");
  }

  private static CompletableFuture<String> drain(JsonValue json, LocalServices services) {
    long deadline = json.required(UNTIL).asLong();
    return services
        .drainer()
        .apply(DrainRequest.of(json), () -> System.currentTimeMillis() <= deadline)
        .thenApply(outcome -> outcome.map(one -> one.json().compact()).orElse(""));
  }

  /**
   * Wraps a function in a request handler. The function returns the response body, or an empty
   * string if it cannot respond at present.
   */
  private static RequestHandler answer(
      LocalServices services, Function<JsonValue, CompletableFuture<String>> work) {
    return request -> {
      if (!request.sender().trusted() || request.sender().byToken()) {
        throw new HttpException(
            403, "only root and the daemon's user may use this route, through api.socket");
      }
      try {
        JsonValue json = JsonValue.parse(request.body());
        Path confDir = Path.of(json.required(CONF_DIR).asText());
        CompletableFuture<String> answer =
            services.isCurrentFor(confDir)
                ? work.apply(json)
                : CompletableFuture.completedFuture("");
        return answer.handle(CommandRoutes::response);
      } catch (IllegalArgumentException | JsonException | IOException e) {
        throw new HttpException(400, String.valueOf(e.getMessage()));
      }
    };
  }

  private static ServerResponse response(@Nullable String answer, @Nullable Throwable error) {
    if (error != null && error.getCause() instanceof IllegalArgumentException invalid) {
      throw new HttpException(400, String.valueOf(invalid.getMessage()));
    } else if (answer == null) {
      throw error instanceof CompletionException wrapped ? wrapped : new CompletionException(error);
    } else if (answer.isEmpty()) {
      throw new HttpException(
          409, "the daemon is not ready, the request has expired, or it is for another directory");
    }
    return ServerResponse.of("application/json", answer.getBytes(UTF_8));
  }
}
