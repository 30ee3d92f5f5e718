package io.github.serfhandler.service.check;

import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;

/**
 * The supported types of health check.
 *
 * <p>To add a network check, write a {@link Probe} and add a constant here. The constant's name
 * then becomes a key in the settings ({@code tcp}), a JSON field in registrations ({@code TCP}) and
 * a key in Consul's definition files.
 */
public enum CheckKind {
  HTTP("URL", HttpCheck::of),
  TCP("HOST:PORT", (target, options) -> new TcpCheck(HostPort.parse(target))),
  UDP("HOST:PORT", (target, options) -> new UdpCheck(HostPort.parse(target))),
  GRPC("HOST:PORT[/SERVICE]", GrpcCheck::of),
  /** Runs a program: see {@link ProgramCheck}. */
  RUN,
  /** Expects periodic status reports from the service itself. */
  TTL,
  /** Mirrors the checks of another service on this node. */
  ALIAS,
  /**
   * Always fails. It stands for a check that Consul accepts from an application, but that cannot
   * run here. Its target is the reason.
   */
  UNUSABLE;

  /** The kinds that probe a server over the network. Their target is a single string. */
  public static final List<CheckKind> PROBING =
      Arrays.stream(values()).filter(kind -> kind.probes != null).toList();

  private final String form;

  @SuppressWarnings("ImmutableEnumChecker") // Always a stateless function.
  private final @Nullable BiFunction<String, CheckOptions, Probe> probes;

  CheckKind() {
    this("", null);
  }

  CheckKind(String form, @Nullable BiFunction<String, CheckOptions, Probe> probes) {
    this.form = form;
    this.probes = probes;
  }

  /** Returns the name of this kind in the settings and in HTTP API responses. */
  public String type() {
    return name().toLowerCase(Locale.ROOT);
  }

  /** Returns the target syntax of a network check, such as {@code HOST:PORT}. */
  public String form() {
    return form;
  }

  /**
   * Creates the probe for a target, or returns null if this kind is not a network check.
   *
   * @throws IllegalArgumentException if the target is invalid
   */
  @Nullable Probe probe(List<String> target, CheckOptions options) {
    return probes == null ? null : probes.apply(target.get(0), options);
  }
}
