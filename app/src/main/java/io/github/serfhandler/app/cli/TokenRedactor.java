package io.github.serfhandler.app.cli;

import io.github.serfhandler.membership.JoinToken;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;

/**
 * Keeps join tokens out of error messages, which end up in logs and bug reports. Immutable.
 *
 * <p>The shell splits a token that was pasted with spaces. So the words that follow the start of a
 * token, up to the next option, are secret too.
 */
final class TokenRedactor {
  private static final String MASK = "[token]";

  private final List<String> args;

  TokenRedactor(String... args) {
    this.args = List.of(args);
  }

  /** Returns whether an argument contains the start of a token, or may be a later part of one. */
  boolean isSecret(String argument) {
    return argument.contains(JoinToken.PREFIX) || parts().contains(argument);
  }

  /** Returns a message without the parts of tokens, which it may quote in truncated form. */
  String redact(String message) {
    String text = message.replaceAll(Pattern.quote(JoinToken.PREFIX) + "[\\w-]+", MASK);
    for (String part : parts()) {
      // A short or lower-case part may also be a word of the message.
      text =
          part.matches(".{0,3}|[a-z-]+")
              ? text.replace(part + '"', MASK + '"')
              : text.replaceAll(Pattern.quote(part.substring(0, 4)) + "[\\w-]*", MASK);
    }
    return text;
  }

  private List<String> parts() {
    List<String> parts = new ArrayList<>();
    boolean isInToken = false;
    for (String word : String.join(" ", args).split("[\\s\\h]+", -1)) {
      if (word.contains(JoinToken.PREFIX)) {
        isInToken = true;
      } else if (word.matches("--?[a-z][a-z-]{2,}(=.*)?")) {
        isInToken = false;
      } else if (isInToken && !word.isEmpty()) {
        parts.add(word);
      }
    }
    return parts;
  }
}
