package io.github.serfhandler.util.http;

/**
 * Who sends a request. Immutable.
 *
 * @param trusted whether it may do everything: it has sent the token of the API, or comes over the
 *     Unix socket from root or from the user of this process, who could read the token anyway
 * @param allowed whether it may change this node as with the token: it is trusted, or comes over
 *     the Unix socket from a user who needs no token for that
 * @param user the name of the user, or the number of one without a name; empty if that is not
 *     known, as over TCP
 * @param byToken whether it is trusted only because it has sent the token
 */
public record Sender(boolean trusted, boolean allowed, String user, boolean byToken) {
  /** Somebody without a token. */
  public static final Sender UNKNOWN = new Sender(false, false, "");

  /** Creates one that has sent no token. */
  public Sender(boolean trusted, boolean allowed, String user) {
    this(trusted, allowed, user, /* byToken= */ false);
  }

  /** Returns the same one, who has sent the token. */
  Sender withToken() {
    return new Sender(true, true, user, /* byToken= */ true);
  }

  /** Requires the token for a request that changes other nodes, too. */
  public void requireToken() {
    if (!trusted) {
      throw new HttpException(
          403,
          "this changes other nodes, so it needs the token of the API; set api.token_file, and send"
              + " the token in the header X-Consul-Token");
    }
  }
}
