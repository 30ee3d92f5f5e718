package io.github.serfhandler.service.check;

import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;

/**
 * The table of the ways in which a check finds out whether its service works.
 *
 * <p>A new kind that asks a server is one {@link Probe} and one line here. Its name is then a key
 * in the settings ({@code tcp}), a member of registrations ({@code TCP}) and a key in Consul's
 * definition files.
 */
public enum CheckKind {
  HTTP("URL", HttpCheck::of),
  TCP("HOST:PORT", TcpCheck::of),
  UDP("HOST:PORT", UdpCheck::of),
  GRPC("HOST:PORT[/SERVICE]", GrpcCheck::of),
  /** Runs a program: see {@link ProgramCheck}. */
  RUN,
  /** Waits for reports of the service itself. */
  TTL,
  /** Follows the checks of another service of this node. */
  ALIAS;

  /** The kinds that ask a server; their target is one text. */
  public static final List<CheckKind> PROBING =
      Arrays.stream(values()).filter(kind -> kind.probes != null).toList();

  private final String form;

  @SuppressWarnings("ImmutableEnumChecker") // A static method.
  private final @Nullable BiFunction<String, CheckOptions, Probe> probes;

  CheckKind() {
    this("", null);
  }

  CheckKind(String form, @Nullable BiFunction<String, CheckOptions, Probe> probes) {
    this.form = form;
    this.probes = probes;
  }

  /** Returns its name in the settings and in the answers of the HTTP API. */
  public String type() {
    return name().toLowerCase(Locale.ROOT);
  }

  /** Returns how people write the target of one that asks a server, as {@code HOST:PORT}. */
  public String form() {
    return form;
  }

  /**
   * Returns what a check asks its server; null if it asks none.
   *
   * @throws IllegalArgumentException if the target is invalid
   */
  @Nullable Probe probe(List<String> target, CheckOptions options) {
    return probes == null ? null : probes.apply(target.get(0), options);
  }
}
