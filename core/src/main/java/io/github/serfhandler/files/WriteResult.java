package io.github.serfhandler.files;

/** The outcome of writing a file. */
public enum WriteResult {
  /** The content, mode or owner of the file changed. */
  UPDATED,
  /** The file was already up to date. */
  UNCHANGED,
  /** The file was obsolete and was removed or emptied. */
  REMOVED
}
