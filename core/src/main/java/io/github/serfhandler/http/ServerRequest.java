package io.github.serfhandler.http;

import java.net.InetAddress;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A request to an {@link HttpServer}. Thread-safe, except for its body.
 *
 * @param path the decoded path, which begins with {@code /}
 * @param query the decoded values of each parameter, at least one each; {@code ""} for a parameter
 *     without a value
 * @param body empty if there is none; the handler may modify it
 * @param client the address of the client; the loopback address for the Unix socket
 * @param sender the identity and privileges of the client
 * @param waiting the registry in which a long-polling request waits
 * @param headers returns the value of a header by its case-insensitive name, or null
 */
@SuppressWarnings("ArrayRecordComponent") // Requests are never compared.
public record ServerRequest(
    String path,
    Map<String, List<String>> query,
    byte[] body,
    InetAddress client,
    Sender sender,
    LongPolls waiting,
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
