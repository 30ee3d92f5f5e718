package io.github.serfhandler.files;

import java.io.IOException;
import java.nio.channels.ClosedByInterruptException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.util.Locale;
import java.util.stream.Stream;

/**
 * A file could not be read or written. Unless the message says otherwise, the file is unchanged. A
 * retry is always safe. The message is one line: operation, path, reason, and how to fix it.
 */
public final class StoreException extends RuntimeException {
  static final String CANNOT_WRITE = "cannot write";

  /**
   * Creates an exception that explains an I/O error.
   *
   * @param path the path as the caller gave it
   */
  public StoreException(String operation, Path path, IOException cause) {
    this(operation, /* isRead= */ false, path, cause);
  }

  private StoreException(String operation, boolean isRead, Path path, IOException cause) {
    super(operation + " " + path + ": " + explain(isRead, path, cause), cause);
  }

  /** Explains why a file cannot be read. */
  public static StoreException reading(Path file, IOException cause) {
    return new StoreException("cannot read", /* isRead= */ true, file, cause);
  }

  /** Explains why a directory cannot be listed. */
  public static StoreException listing(Path directory, IOException cause) {
    return new StoreException("cannot read the directory", /* isRead= */ true, directory, cause);
  }

  private static String explain(boolean isRead, Path path, IOException e) {
    String file = e instanceof FileSystemException at && at.getFile() != null ? at.getFile() : "";
    if (e instanceof ClosedByInterruptException) {
      return "interrupted";
    } else if (e instanceof AccessDeniedException) {
      return "permission denied"
          + (file.isEmpty() || file.equals(path.toString()) ? "" : " at " + file)
          + (isRead
              ? "; use sudo, or make it readable for this user"
              : "; give this user write permission on "
                  + path.toAbsolutePath().getParent()
                  + ", or choose another directory");
    } else if (e instanceof FileAlreadyExistsException || e instanceof NotDirectoryException) {
      return "not a directory at " + file + remedy("not a directory");
    }
    String reason = e instanceof FileSystemException known ? known.getReason() : e.getMessage();
    if (reason == null || reason.isEmpty()) {
      reason = file.isEmpty() ? "input or output error" : file;
    }
    return reason + remedy(reason.toLowerCase(Locale.ROOT));
  }

  private static String remedy(String reason) {
    if (reason.startsWith("not a directory")) {
      return "; move the file away, because a directory is needed there";
    } else if (reason.contains("name too long")) {
      return "; use a shorter path";
    } else if (reason.contains("read-only")) {
      return "; make the file system writable (for a systemd service: ReadWritePaths=), or choose another directory";
    } else if (reason.endsWith("not permitted")) {
      return "; if lsattr shows the attribute i, remove it: chattr -i";
    } else if (reason.contains("no space") || reason.contains("quota")) {
      return "; free some space there (df, df -i)";
    }
    return "";
  }

  /** Returns whether an error is EIO, ENOSPC or EROFS, of which Java provides only the text. */
  static boolean isDiskFault(IOException e) {
    String reason = String.valueOf(e.getMessage()).toLowerCase(Locale.ROOT);
    return Stream.of("input/output", "i/o error", "no space", "read-only")
        .anyMatch(reason::contains);
  }

  /** Returns whether the cause is a denied permission. */
  public boolean isDenied() {
    return getCause() instanceof AccessDeniedException;
  }
}
