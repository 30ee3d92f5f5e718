package io.github.serfhandler.problem.legacy;

import java.util.Optional;

/**
 * The prefixes of plain-text responses to Serf queries. They are a <b>frozen wire format</b>:
 * released versions decide by them, so they must never change; see {@code compat/messages}.
 */
public enum ResponseToken {
  /** The request was rejected or has failed. */
  ERROR("error: "),
  /** The node must finish something before it can respond. Test this before {@link #ERROR}. */
  BUSY("error: busy"),
  /** The node has stored an update but has not completed its effects. */
  PENDING("ok\npending: "),
  /** The reason in a key's status, if waiting longer for its effects is pointless. */
  FAILED("failed: "),
  /** The node has not applied a drain or its end yet. */
  NOT_YET("not yet: ");

  /** The complete response of a node that has nothing left to apply. */
  public static final String OK = "ok";

  /** The complete response of a node that keeps other content with the same version number. */
  public static final String CONFLICT = "ok\nanother content of this version is kept";

  private final String prefix;

  ResponseToken(String prefix) {
    this.prefix = prefix;
  }

  /** Returns the response with this token and a reason. */
  public String write(String reason) {
    return prefix + (this == BUSY && !reason.isEmpty() ? ": " : "") + reason;
  }

  /** Returns the reason in a response, or empty if the response does not have this token. */
  public Optional<String> read(String response) {
    int start = prefix.length() + (this == BUSY && response.startsWith(prefix + ": ") ? 2 : 0);
    return response.startsWith(prefix) ? Optional.of(response.substring(start)) : Optional.empty();
  }
}
