package io.github.serfhandler.config;

import java.util.Optional;

/**
 * The result of storing a configuration update in this node's {@link LocalStore}. Immutable.
 *
 * @param result how the update compares with the stored version
 * @param stored the version that this node has now; that of the update if it failed
 * @param notice a message for the user, one line; empty if nothing is unusual
 */
public record UpdateResult(Result result, Version stored, Optional<String> notice) {
  /** How an update compares with the stored version. */
  public enum Result {
    /** The update is newer than the stored version, or is the first version. */
    APPLIED,
    /** The update is newer but has the same content. */
    RENEWED,
    /** The same or a newer version was stored already. */
    OLDER_OR_EQUAL,
    /** This node rejects the update; see {@link RejectedException}. The notice gives the reason. */
    REJECTED,
    /** The update could not be stored, and a retry is safe. The notice gives the reason. */
    FAILED
  }

  /** Returns the result of an update that failed with the given exception. */
  static UpdateResult error(Version version, RuntimeException e) {
    Result result = e instanceof RejectedException ? Result.REJECTED : Result.FAILED;
    return new UpdateResult(result, version, Optional.of(String.valueOf(e.getMessage())));
  }

  /** Returns whether the update changed this node's copy. */
  public boolean changed() {
    return result == Result.APPLIED || result == Result.RENEWED;
  }

  /** Returns whether the update could not be stored. */
  public boolean isError() {
    return result == Result.REJECTED || result == Result.FAILED;
  }
}
