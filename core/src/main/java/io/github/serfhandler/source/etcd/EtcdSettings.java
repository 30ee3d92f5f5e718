package io.github.serfhandler.source.etcd;

import io.github.serfhandler.source.KeyLayout;
import io.github.serfhandler.source.ValueFormat;
import java.net.URI;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * How to connect to etcd, and which keys to publish. Immutable.
 *
 * @param endpoints the servers, {@code http} or {@code https}; at least one
 * @param layouts the key patterns; at least one. If two patterns yield the same product and key,
 *     the first takes precedence
 * @param format how to parse the values
 * @param user empty if etcd has no authentication
 * @param tls the files for {@code https}
 */
public record EtcdSettings(
    List<URI> endpoints,
    List<KeyLayout> layouts,
    ValueFormat format,
    Optional<User> user,
    Tls tls) {
  public EtcdSettings {
    endpoints = List.copyOf(endpoints);
    layouts = List.copyOf(layouts);
  }

  /**
   * The credentials of an etcd user. The string form omits the password.
   *
   * @param password supplies the current password; called at each login
   */
  public record User(String name, Supplier<String> password) {
    @Override
    public String toString() {
      return name;
    }
  }

  /**
   * PEM files. Immutable.
   *
   * @param ca trusted CA certificates; empty for those that Java trusts
   * @param certificate the client certificate, if etcd requires one
   * @param key its private key
   */
  public record Tls(Optional<Path> ca, Optional<Path> certificate, Optional<Path> key) {
    /** The default: no client certificate, and the CAs that Java trusts. */
    public static final Tls DEFAULT = new Tls(Optional.empty(), Optional.empty(), Optional.empty());

    Stream<Path> paths() {
      return Stream.of(ca, certificate, key).flatMap(Optional::stream);
    }
  }
}
