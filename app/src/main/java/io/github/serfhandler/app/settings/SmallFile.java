package io.github.serfhandler.app.settings;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.util.TextDecoder;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;

/** Reads small text files, with error messages for users. Stateless. */
public final class SmallFile {
  private SmallFile() {}

  /**
   * Returns the text of a file or pipe, without a byte order mark.
   *
   * @throws IllegalArgumentException if it cannot be read, is too long, or is not UTF-8; the
   *     message is one line with the file and the remedy
   */
  public static String read(Path path, int maxBytes) {
    byte[] bytes;
    try (InputStream in = Files.newInputStream(path)) {
      bytes = in.readNBytes(maxBytes + 1);
    } catch (NoSuchFileException e) {
      throw new UnusableException(path, "", "no such file; check the path");
    } catch (AccessDeniedException e) {
      throw new UnusableException(
          path, "", "permission denied; use sudo, or make it readable by this user");
    } catch (IOException e) {
      throw new UnusableException(
          path,
          "",
          Files.isDirectory(path)
              ? "is a directory; specify a file"
              : "cannot be read: " + SafeText.escape(String.valueOf(e.getMessage())));
    }
    if (bytes.length > maxBytes) {
      throw new UnusableException(
          path, "", "is longer than " + maxBytes + " bytes; is it the right file?");
    }
    try {
      return TextDecoder.decode(bytes);
    } catch (TextDecoder.EncodingException e) {
      throw new UnusableException(path, ":" + e.line(), "is " + e.reason());
    }
  }

  /** The file cannot be used; {@link #reason} says why, without naming the file. */
  static final class UnusableException extends IllegalArgumentException {
    final String reason;

    private UnusableException(Path path, String line, String reason) {
      super(SafeText.escape(path.toString()) + line + ": " + reason);
      this.reason = reason;
    }
  }
}
