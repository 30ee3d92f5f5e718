package io.github.serfhandler.app.settings;

import java.nio.file.Path;

/** A string that must not be printed; {@link #toString} hides it. Immutable. */
public final class Secret {
  private static final int MAX_BYTES = 4096;

  private final String text;

  public Secret(String text) {
    this.text = text;
  }

  public String reveal() {
    return text;
  }

  @Override
  public String toString() {
    return "(hidden)";
  }

  /**
   * Reads a secret from a file, removing trailing line breaks.
   *
   * @param type validates the secret
   * @throws IllegalArgumentException if the file has no valid secret; the message gives the file
   *     and the remedy
   */
  static Secret read(Path path, ValueType<Secret> type) {
    String text = SmallFile.read(path, MAX_BYTES);
    while (text.endsWith("\n") || text.endsWith("\r")) {
      text = text.substring(0, text.length() - 1);
    }
    if (text.isEmpty()) {
      throw new IllegalArgumentException(path + " is empty; write the secret to it");
    }
    return type.parse(text);
  }

  /** The settings type of a secret. An empty string means that there is no secret. */
  static final class Type extends ValueType<Secret> {
    private final int minLength;
    private final int maxLines;

    /** Creates a type whose value may contain up to {@code maxLines} secrets, one per line. */
    Type(int minLength, int maxLines) {
      super("KEY");
      this.minLength = minLength;
      this.maxLines = maxLines;
    }

    @Override
    public Secret parse(String text) {
      if (!text.isEmpty() && text.length() < minLength) {
        throw new IllegalArgumentException(
            "the value is shorter than %d characters; use a long random secret"
                .formatted(minLength));
      }
      if (text.indexOf('\n') >= 0 && text.lines().count() > maxLines) {
        throw new IllegalArgumentException(
            "the value has too many lines, the maximum is " + maxLines + "; is it the right file?");
      }
      return new Secret(text);
    }
  }
}
