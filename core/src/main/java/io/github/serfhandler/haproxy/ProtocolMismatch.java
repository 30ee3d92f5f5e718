package io.github.serfhandler.haproxy;

import io.github.serfhandler.files.LiveUpdate.LiveUpdateException;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.render.ServiceName;
import java.time.Duration;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Recognises a gRPC server that HAProxy addresses with HTTP/1. Such a server responds with a
 * SETTINGS frame (RFC 9113, 3.4), which HAProxy captures as the backend's last invalid response.
 * Thread-safe, but only one thread may call {@link #observe}.
 */
final class ProtocolMismatch {
  private static final Pattern CAPTURE =
      Pattern.compile("(?s)(event #\\d+).*\n +00000 +\\\\x00\\\\x00.{1,4}\\\\x04(?:\\\\x00){5}");

  /** How long the problem lasts after such a response. */
  private static final long LASTING_NANOS = Duration.ofMinutes(1).toNanos();

  private long errors;
  private String event = "";
  private volatile @Nullable Long seenAt;

  /** Reads the captured response if the backend has had further errors. */
  void observe(ServerStatistics backend, RuntimeSocket socket, long now)
      throws LiveUpdateException, InterruptedException {
    long before = errors;
    errors = backend.count(ServerStatistics.Counter.RESPONSE_ERRORS);
    if (backend.isHttp() && errors > before) {
      Matcher capture =
          CAPTURE.matcher(socket.send("show errors " + backend.backendId() + " response"));
      if (capture.find() && !capture.group(1).equals(event)) {
        event = capture.group(1);
        seenAt = now;
      }
    }
  }

  Optional<Problem> problem(ServiceName service, long now) {
    Long time = seenAt;
    if (time == null || now - time > LASTING_NANOS) {
      return Optional.empty();
    }
    return Optional.of(
        Problem.critical(
                ProblemCode.PROTOCOL_MISMATCH, service + " needs protocol: grpc in HAProxy")
            .because("HAProxy sends HTTP/1 requests, but the server speaks only HTTP/2")
            .fix(
                "repeat haproxy setup with --protocol %s=grpc, or set protocol: grpc for it in files.render"
                    .formatted(service))
            .naming(service.toString()));
  }
}
