package io.github.serfhandler.app.text;

import java.util.regex.Pattern;

/** Quotes words for the shell commands shown in messages. Stateless. */
public final class ShellWord {
  private static final Pattern PLAIN = Pattern.compile("[A-Za-z0-9_./:@%+=,-]+");

  private ShellWord() {}

  /** Returns a text as a single shell word, in single quotes if necessary. */
  public static String of(String text) {
    return PLAIN.matcher(text).matches() ? text : "'" + text.replace("'", "'\\''") + "'";
  }
}
