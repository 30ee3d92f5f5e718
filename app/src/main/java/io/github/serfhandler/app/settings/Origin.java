package io.github.serfhandler.app.settings;

/**
 * Where the value of a setting came from. Immutable.
 *
 * @param source the kind of origin
 * @param location the origin as shown in messages: {@code default}, {@code conf.yml:7}, {@code
 *     SERF_RPC_ADDR}, {@code --rpc-addr}
 */
public record Origin(Source source, String location) {
  /** The kinds of origin, in increasing order of precedence. */
  public enum Source {
    DEFAULT,
    FILE,
    ENVIRONMENT,
    FLAG
  }

  static final Origin DEFAULT = new Origin(Source.DEFAULT, "default");

  @Override
  public String toString() {
    return location;
  }
}
