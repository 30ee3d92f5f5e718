package io.github.serfhandler.client;

/**
 * The protocol versions of a member.
 *
 * @deprecated The client does not read them; use {@code serf members -detailed}.
 */
@Deprecated(since = "0.1", forRemoval = false)
public record ProtocolVersions(
    int protocolMin,
    int protocolMax,
    int protocolCur,
    int delegateMin,
    int delegateMax,
    int delegateCur) {
  /** The versions of a member that did not report any. */
  public static final ProtocolVersions UNKNOWN = new ProtocolVersions(0, 0, 0, 0, 0, 0);
}
