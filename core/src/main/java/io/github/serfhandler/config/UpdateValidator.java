package io.github.serfhandler.config;

import java.util.Optional;

/** Decides whether a well-formed, trusted configuration update may be stored. Thread-safe. */
public interface UpdateValidator {
  /** Accepts everything. Not a lambda: the first one in a process costs milliseconds. */
  UpdateValidator ACCEPT_ALL =
      new UpdateValidator() {
        @Override
        public Optional<String> rejection(Update update) {
          return Optional.empty();
        }
      };

  /** Returns why the update is rejected, one line without its content; empty if it is accepted. */
  Optional<String> rejection(Update update) throws InterruptedException;

  /**
   * Returns whether changes of a key should be published with a rolling update. This is advice for
   * publishers, which ask before they publish. A published version is accepted regardless, so that
   * all nodes stay consistent.
   */
  default boolean requiresRollout(Key key) {
    return requiresTurns(key); // An older validator overrides only that method.
  }

  /**
   * @deprecated Use {@link #requiresRollout}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  default boolean requiresTurns(Key key) {
    return false;
  }
}
