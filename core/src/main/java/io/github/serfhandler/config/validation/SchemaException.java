package io.github.serfhandler.config.validation;

import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * A file is not a usable JSON Schema. The message names the file, the problem and how to fix it, in
 * one line.
 */
public final class SchemaException extends RuntimeException {
  SchemaException(Path file, String problem, @Nullable Throwable cause) {
    super("schema " + file + ": " + problem, cause);
  }

  /** Creates an exception with the message of an earlier one, which becomes its cause. */
  SchemaException(SchemaException earlier) {
    super(earlier.getMessage(), earlier);
  }
}
