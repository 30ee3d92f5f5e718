package io.github.serfhandler.app.control;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.client.SerfConnectionException;
import io.github.serfhandler.cluster.SerfReader;
import io.github.serfhandler.http.BlockingHttpClient;
import io.github.serfhandler.http.BlockingHttpClient.StatusException;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.schedule.Poller;
import java.io.IOException;
import java.net.ConnectException;
import java.net.SocketTimeoutException;
import java.net.UnixDomainSocketAddress;
import java.nio.file.AccessDeniedException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiPredicate;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Reads the state of the cluster through the daemon's {@link RelayRoutes}, for a user who cannot
 * read the RPC key. Immutable. While the user's quota is exhausted, a request is repeated for up to
 * {@code rpc.timeout}. If the daemon does not relay it, it fails with a {@link RelayException}.
 */
public final class RelayClient implements SerfReader {
  private static final int MAX_BYTES = 64 * 1024 * 1024;
  private static final Duration RETRY_DELAY = Duration.ofMillis(250);

  /** Added to {@code rpc.timeout}, so that the daemon can report a Serf agent that hangs. */
  private static final Duration MARGIN = Duration.ofSeconds(2);

  /** Covers a query and its repetition, each of which lasts 40 s with Serf's wan profile. */
  private static final Duration QUERY_TIME = Duration.ofSeconds(90);

  private final Settings settings;

  RelayClient(Settings settings) {
    this.settings = settings;
  }

  /** Returns a reader that uses the daemon if this user cannot read the key, or else Serf's RPC. */
  public static SerfReader reader(Settings settings) {
    return Factories.isRpcKeyDenied(settings)
        ? new RelayClient(settings)
        : SerfReader.of(Factories.client(settings));
  }

  @Override
  public String agentName() {
    return send(RelayRoutes.NAME, JsonObject.EMPTY, Duration.ZERO, JsonValue::asText);
  }

  @Override
  public List<Member> members() {
    return send(RelayRoutes.MEMBERS, JsonObject.EMPTY, Duration.ZERO, RelayMessages::readMembers);
  }

  @Override
  public Map<String, Payload> query(QueryRequest request, BiPredicate<String, Payload> filter) {
    JsonObject json = JsonObject.EMPTY.with(RelayMessages.QUERY, RelayMessages.writeQuery(request));
    Duration time = request.timeout().isZero() ? QUERY_TIME : request.timeout();
    Map<String, Payload> responses =
        send(RelayRoutes.QUERY, json, time, RelayMessages::readResponses);
    responses.entrySet().removeIf(one -> !filter.test(one.getKey(), one.getValue()));
    return responses;
  }

  private <T> T send(String path, JsonObject json, Duration time, Function<JsonValue, T> parser) {
    Path socket =
        settings
            .get(SettingsTable.API_SOCKET)
            .orElseThrow(() -> refused("api.socket is not set", null));
    String agent = RelayMessages.address(settings.value(SettingsTable.RPC_ADDR));
    byte[] body = json.with(RelayMessages.AGENT, JsonValue.of(agent)).compact().getBytes(UTF_8);
    String daemon = "the daemon at " + socket;
    try {
      JsonValue response = JsonValue.parse(exchange(socket, path, body, time));
      Optional<JsonValue> error = response.member(RelayMessages.ERROR);
      if (error.isPresent()) {
        throw new SerfConnectionException(error.get().asText(), /* retrySafe= */ true, null);
      }
      return parser.apply(response.required(RelayMessages.RESULT));
    } catch (StatusException e) {
      throw switch (e.status()) {
        case 403 -> refused(daemon + " serves only the users in api.allow", e);
        case 404 -> refused(daemon + " is an older release", e);
        case 409 -> refused(daemon + " does not use the Serf agent at " + agent, e);
        case 429 -> unavailable(daemon + " has too many requests", e);
        case 0, 503 -> unavailable(daemon + " is stopping", e);
        default -> refused(daemon + " rejects the request with status " + e.status(), e);
      };
    } catch (NoSuchFileException | ConnectException e) {
      throw new RelayException(
          "%s is not running; start it, or run the command with sudo, because this user cannot read the RPC key in %s"
              .formatted(daemon, settings.text(SettingsTable.RPC_AUTH_FILE)),
          /* isTemporary= */ true,
          e);
    } catch (AccessDeniedException e) {
      throw refused("cannot access " + e.getFile(), e);
    } catch (SocketTimeoutException e) {
      throw unavailable(daemon + " does not respond", e);
    } catch (IOException | JsonException | IllegalArgumentException e) {
      throw unavailable("the request to " + daemon + " failed: " + e.getMessage(), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw refused("the request to " + daemon + " was interrupted", e);
    }
  }

  private byte[] exchange(Path socket, String path, byte[] body, Duration time)
      throws IOException, InterruptedException {
    Duration timeout = settings.value(SettingsTable.RPC_TIMEOUT);
    BlockingHttpClient http = new BlockingHttpClient(MAX_BYTES, timeout.plus(MARGIN).plus(time));
    Poller poller = new Poller(timeout, RETRY_DELAY);
    while (true) {
      if (!new AgentClient(settings).isOwnedByDaemon(socket)) {
        throw refused(socket + " belongs to neither root nor the daemon's user", null);
      }
      try {
        return http.send(UnixDomainSocketAddress.of(socket), "localhost", "PUT", path, body);
      } catch (StatusException e) {
        if (e.status() != 429 || !poller.awaitRetry()) {
          throw e;
        }
      }
    }
  }

  private RelayException refused(String reason, @Nullable Throwable cause) {
    return new RelayException(message(reason), /* isTemporary= */ false, cause);
  }

  private RelayException unavailable(String reason, Throwable cause) {
    return new RelayException(message(reason), /* isTemporary= */ true, cause);
  }

  private String message(String reason) {
    return "this user cannot read the RPC key in %s, and %s; run the command with sudo"
        .formatted(settings.text(SettingsTable.RPC_AUTH_FILE), reason);
  }

  @Override
  public void close() {}
}
