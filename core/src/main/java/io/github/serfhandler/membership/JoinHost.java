package io.github.serfhandler.membership;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.util.Addresses;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A DNS name in a {@link JoinToken}, or a seed of {@code join --seed}. It points to members or to a
 * TCP load balancer in front of their peer ports. Immutable.
 */
public record JoinHost(String name, int port) {
  /** The peer port that {@code init} and {@code join} set up. */
  public static final int DEFAULT_PORT = 7947;

  /** Longer than the 5 s after which the C library tries its second name server. */
  private static final Duration TIMEOUT = Duration.ofSeconds(8);

  private static final Pattern TEXT =
      Pattern.compile("(?=[^:]{1,253}(?::|$))((?:\\w[\\w-]{0,62}(?:\\.|(?=:|$)))+)(?::(\\d+))?");

  /**
   * Parses {@code NAME[:PORT]}.
   *
   * @throws IllegalArgumentException if the text is invalid
   */
  public static JoinHost parse(String text) {
    Matcher parts = TEXT.matcher(text);
    if (!parts.matches() || (parts.group(2) != null && Addresses.port(parts.group(2)) == 0)) {
      throw new IllegalArgumentException(
          "%s is not a DNS name with an optional port; use, for example, serf.example.com:7947"
              .formatted(SafeText.quote(text)));
    }
    return new JoinHost(
        parts.group(1), parts.group(2) == null ? DEFAULT_PORT : Addresses.port(parts.group(2)));
  }

  /**
   * Parses a seed, which may also be an IPv6 address. Earlier releases reject these in a token.
   *
   * @throws IllegalArgumentException if the text is invalid
   */
  public static JoinHost parseSeed(String text) {
    InetSocketAddress withPort = text.startsWith("[") ? Addresses.parseWithPort(text) : null;
    if (withPort != null && withPort.getPort() != 0) {
      return new JoinHost("[" + Addresses.text(withPort.getAddress()) + "]", withPort.getPort());
    }
    InetAddress address = Addresses.parse(text.replaceFirst("^\\[(.*)]$", "$1"));
    return address instanceof Inet6Address
        ? new JoinHost("[" + Addresses.text(address) + "]", DEFAULT_PORT)
        : parse(text);
  }

  /** Starts a lookup, whose result is empty if it fails or times out. */
  public CompletableFuture<List<InetAddress>> resolve() {
    return CompletableFuture.supplyAsync(
            () -> {
              try {
                return List.of(InetAddress.getAllByName(name));
              } catch (UnknownHostException e) {
                return List.<InetAddress>of();
              }
            },
            // A lookup that hangs must not delay the others.
            lookup -> new Thread(lookup).start())
        .completeOnTimeout(List.of(), TIMEOUT.toSeconds(), TimeUnit.SECONDS);
  }

  /** Returns the text that {@link #parseSeed} reads. */
  @Override
  public String toString() {
    return port == DEFAULT_PORT ? name : name + ":" + port;
  }
}
