package io.github.serfhandler.files;

/** Whether writing a file changed it, left it unchanged or removed it. */
public enum WriteResult {
  /** The content, mode or owner of the file changed. */
  UPDATED,
  /** The file was already up to date. */
  UNCHANGED,
  /** The file was obsolete and was removed or emptied. */
  REMOVED
}
