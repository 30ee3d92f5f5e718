package io.github.serfhandler.app.cli;

import java.io.IOException;
import java.nio.file.FileSystemException;
import java.util.Locale;

/** A command failed. The message is one line with the reason and how to fix it. */
public class FailedException extends RuntimeException {
  public FailedException(String message) {
    super(message);
  }

  public FailedException(String message, Throwable cause) {
    super(message, cause);
  }

  /** Describes an error in one line; Java's own message for a file is often only its path. */
  public static String describe(Throwable e) {
    String name = e.getClass().getSimpleName();
    String message = e.getMessage();
    if (e instanceof FileSystemException file) {
      // Without a reason, use the class name: AccessDeniedException becomes "access denied".
      String words = name.replace("Exception", "").replaceAll("(?<=[a-z])(?=[A-Z])", " ");
      String reason = file.getReason();
      return file.getFile() + ": " + (reason == null ? words.toLowerCase(Locale.ROOT) : reason);
    }
    if (message == null || message.isBlank()) {
      return name;
    }
    return e instanceof IOException ? message : name + ": " + message;
  }
}
