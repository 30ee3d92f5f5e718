package io.github.serfhandler.http;

/**
 * The identity and privileges of the client that sends a request. Immutable.
 *
 * @param trusted whether the client may do everything: it has sent the API token, or connects over
 *     the Unix socket as root or as the user of this process, who could read the token anyway
 * @param allowed whether the client may change this node: it is trusted, or connects over the Unix
 *     socket as a user who needs no token for that
 * @param user the user name, or the UID of a user without a name; empty if unknown, as over TCP
 * @param byToken whether the client is trusted only because it has sent the token
 */
public record Sender(boolean trusted, boolean allowed, String user, boolean byToken) {
  /** An unidentified client without a token. */
  public static final Sender UNKNOWN = new Sender(false, false, "");

  /** Creates a sender that has not sent the token. */
  public Sender(boolean trusted, boolean allowed, String user) {
    this(trusted, allowed, user, /* byToken= */ false);
  }

  /** Returns a copy with the privileges that the token grants. */
  Sender withToken() {
    return new Sender(true, true, user, /* byToken= */ true);
  }

  /**
   * Rejects the request unless the client is trusted. Used for requests that also change other
   * nodes.
   */
  public void requireToken() {
    if (!trusted) {
      throw new HttpException(
          403,
          "this request changes other nodes, so it requires the API token; set "
              + "api.token_file, and send the token in the header X-Consul-Token");
    }
  }
}
