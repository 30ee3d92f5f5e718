package io.github.serfhandler.util.http;

import java.net.InetAddress;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A request to an {@link HttpServer}. Thread-safe, except its body.
 *
 * @param path decoded, begins with {@code /}
 * @param query the decoded values of each parameter, at least one each; {@code ""} for none
 * @param body empty if there is none; the handler may change it
 * @param client the address of the client; the loopback address for the Unix socket
 * @param sender who sends it
 * @param waiting where it takes a place if it waits for a change
 * @param headers returns the value of a header, or null; the case of the name does not matter
 */
@SuppressWarnings("ArrayRecordComponent") // Requests are never compared.
public record ServerRequest(
    String path,
    Map<String, List<String>> query,
    byte[] body,
    InetAddress client,
    Sender sender,
    WaitingRequests waiting,
    Function<String, @Nullable String> headers) {

  /** Returns the first value of a parameter of the query. */
  public Optional<String> parameter(String name) {
    List<String> values = query.get(name);
    return values == null ? Optional.empty() : Optional.of(values.get(0));
  }

  /** Returns a header. */
  public Optional<String> header(String name) {
    return Optional.ofNullable(headers.apply(name));
  }
}
