package io.github.serfhandler.app.upgrade;

import java.nio.file.Path;
import java.util.Locale;

/** The releases whose files are in {@code compat/}, oldest first. Immutable. */
public enum FrozenRelease {
  FIRST,
  SECOND,
  THIRD,
  FOURTH,
  FIFTH,
  SIXTH,
  SEVENTH,
  EIGHTH,
  NINTH;

  private static final Path COMPAT = Path.of("..", "compat").toAbsolutePath().normalize();

  static FrozenRelease latest() {
    return values()[values().length - 1];
  }

  /** Returns the archive that {@code compat/make-data} wrote. */
  Path data() {
    return COMPAT.resolve("data").resolve(this + ".tar.gz");
  }

  /** Returns a file that {@code compat/make-messages} wrote. */
  public Path messages(String file) {
    return COMPAT.resolve("messages").resolve(toString()).resolve(file);
  }

  /** Returns a file that {@code compat/make-setup} wrote. */
  public Path setup(String file) {
    return COMPAT.resolve("setup").resolve(toString()).resolve(file);
  }

  /** Returns the name of the release in {@code compat/}. */
  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT);
  }
}
