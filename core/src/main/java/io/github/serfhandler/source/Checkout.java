package io.github.serfhandler.source;

/**
 * The state of the git checkout that contains a watched directory. Immutable.
 *
 * @param commit the short hash of the commit whose files were reported; empty if it is unknown
 * @param branch the branch; empty if none is checked out
 * @param fetched when {@code git fetch} last succeeded, in milliseconds since 1970; 0 if unknown
 * @param problem why the files may be out of date, in one line; empty if they are current
 * @param remedy what to do about the problem, beginning with a verb
 */
public record Checkout(String commit, String branch, long fetched, String problem, String remedy) {
  /** Returns a copy with another commit. */
  public Checkout withCommit(String other) {
    return new Checkout(other, branch, fetched, problem, remedy);
  }

  /**
   * Returns a description such as {@code commit 1a2b3c4 of main}, or an empty string if the commit
   * is unknown.
   */
  @Override
  public String toString() {
    return commit.isEmpty() ? "" : "commit " + commit + (branch.isEmpty() ? "" : " of " + branch);
  }
}
