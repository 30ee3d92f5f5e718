package io.github.serfhandler.app.setup;

/**
 * A file that a setup command writes, owned by root. Immutable.
 *
 * @param path the absolute path on the {@link Machine}
 */
public record SystemFile(String path, String content, Access access) {
  /** The user and group of the service serf-handler. */
  public static final String SERVICE_USER = "serf-handler";

  /** Who may read a file. Only the content of a public file is ever printed. */
  public enum Access {
    PUBLIC("rw-r--r--"),
    /** Root and the group {@value SystemFile#SERVICE_USER}. */
    SERVICE("rw-r-----"),
    ROOT("rw-------");

    final String mode;

    Access(String mode) {
      this.mode = mode;
    }
  }

  /** Creates a file that every user may read. */
  public static SystemFile of(String path, String content) {
    return new SystemFile(path, content, Access.PUBLIC);
  }

  /** Returns only the path, because the content may be a secret. */
  @Override
  public String toString() {
    return path;
  }
}
