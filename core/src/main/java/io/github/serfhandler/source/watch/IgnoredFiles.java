package io.github.serfhandler.source.watch;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.source.SourceFeed;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The files of one listing that look like configuration but yield no key; see {@link
 * SourceFeed#ignored}. Filled by one thread, and immutable after the listing.
 */
final class IgnoredFiles {
  private static final int MAX_REASONS = 3;

  /** Matches the file name of a key, including its template and encrypted forms. */
  private static final Pattern KEY_FILE =
      Pattern.compile("(?i)(.+)\\.(?:json|ya?ml)(?:\\.(?:j2|c?tmpl|tpl|erb|gpg|age|enc))?");

  /** The files by path. */
  private final SortedMap<String, LeftOut> files = new TreeMap<>();

  void add(String path, String reason) {
    if (files.size() < SourceLog.MAX_SUBJECTS) {
      files.put(path, new LeftOut(path, reason, /* isProblem= */ false));
    }
  }

  /**
   * Returns whether a key seems to have moved, as {@code shop/db} to {@code prod/shop/db.json} or
   * {@code shop/db.json.gpg}.
   */
  boolean hasFileOf(Key key) {
    for (String path : files.keySet()) {
      List<String> names = List.of(path.split("/", -1));
      Matcher file = KEY_FILE.matcher(names.get(names.size() - 1));
      if (file.matches()
          && file.group(1).equals(key.name())
          && (names.size() == 1 || names.contains(key.product()))) {
        return true;
      }
    }
    return false;
  }

  /** Returns the first paths with their reasons; empty if there are none. */
  String describe() {
    return LeftOut.describe(files.values(), MAX_REASONS);
  }

  /**
   * Returns a note for each of the given products whose directory contains ignored files. Other
   * directories are not reported, because they may belong to other programs.
   */
  List<Problem> problems(String source, Set<String> products) {
    List<Problem> found = new ArrayList<>(0);
    for (String product : products) {
      // The character 0 follows the slash, so this range has all paths below the directory.
      String reason =
          LeftOut.describe(files.subMap(product + "/", product + "0").values(), MAX_REASONS);
      if (!reason.isEmpty()) {
        String text = source + " has files of " + product + " that are not published as keys";
        found.add(
            Problem.note(ProblemCode.SOURCE_FILES_IGNORED, text).because(reason).naming(product));
      }
    }
    return found;
  }
}
