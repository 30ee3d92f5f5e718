package io.github.serfhandler.app.text;

import com.github.difflib.DiffUtils;
import com.github.difflib.UnifiedDiffUtils;
import com.github.difflib.algorithm.Change;
import com.github.difflib.algorithm.DiffAlgorithmListener;
import com.github.difflib.patch.DeltaType;
import com.github.difflib.patch.Patch;
import java.util.List;

/** Computes the unified diff of two texts, and encapsulates the diff library. Stateless. */
public final class LineDiff {
  private static final int CONTEXT = 3;

  /**
   * Limit for the search for a minimal diff, whose time is quadratic in the number of changed
   * lines.
   */
  private static final int MAX_CHANGED_LINES = 3000;

  private static final String RED = "\u001b[31m";
  private static final String GREEN = "\u001b[32m";
  private static final String CYAN = "\u001b[36m";
  private static final String PLAIN = "\u001b[0m";

  private LineDiff() {}

  /**
   * Returns the lines of the diff; none for equal texts. If thousands of lines differ, the diff
   * replaces the whole text.
   */
  public static List<String> of(
      String oldName, List<String> old, String newName, List<String> next) {
    return UnifiedDiffUtils.generateUnifiedDiff(oldName, newName, old, patch(old, next), CONTEXT);
  }

  private static Patch<String> patch(List<String> old, List<String> next) {
    try {
      return DiffUtils.diff(old, next, new SearchLimit());
    } catch (TooDifferentException e) {
      Change all = new Change(DeltaType.CHANGE, 0, old.size(), 0, next.size());
      return Patch.generate(old, next, List.of(all));
    }
  }

  private static final class TooDifferentException extends RuntimeException {}

  private static final class SearchLimit implements DiffAlgorithmListener {
    @Override
    public void diffStart() {}

    @Override
    public void diffStep(int changedLines, int max) {
      if (changedLines > MAX_CHANGED_LINES) {
        throw new TooDifferentException();
      }
    }

    @Override
    public void diffEnd() {}
  }

  /** Colours the lines of a diff as git does. */
  public static List<String> coloured(List<String> diff) {
    return diff.stream().map(LineDiff::coloured).toList();
  }

  private static String coloured(String line) {
    if (line.startsWith("---") || line.startsWith("+++") || line.isEmpty()) {
      return line;
    }
    return switch (line.charAt(0)) {
      case '-' -> RED + line + PLAIN;
      case '+' -> GREEN + line + PLAIN;
      case '@' -> CYAN + line + PLAIN;
      default -> line;
    };
  }
}
