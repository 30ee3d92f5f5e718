package io.github.serfhandler.render;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Maintains a block of rendered lines in a file that serf-handler does not own, such as {@code
 * /etc/hosts}. The block lies between the marker lines {@code # BEGIN serf-handler} and {@code #
 * END serf-handler}, each followed by the block's name if it has one. All bytes outside the block
 * are preserved, whatever their encoding. Stateless.
 */
public final class ManagedBlock {
  private static final String NOTE =
      "# written by serf-handler; changes between these two lines are lost\n";

  private ManagedBlock() {}

  /**
   * Returns the file's content with the block between its markers, or appended if the file has no
   * markers.
   *
   * @param existing the file's current content; empty for a missing file
   * @param block the lines of the block, none of which may be a marker
   * @param name the name of the block; may be empty
   * @throws RenderException if the markers in the file are malformed; the message is one line and
   *     does not name the file
   */
  public static byte[] merge(byte[] existing, ByteBuffer block, String name) {
    // Latin-1 has a character for each byte.
    String text = new String(existing, ISO_8859_1);
    String begin = ("# BEGIN serf-handler " + name).strip();
    String end = ("# END serf-handler " + name).strip();
    int[] beginLine = findLine(text, begin);
    int[] endLine = findLine(text, end);
    if (beginLine.length == 0 && endLine.length == 0) {
      String appended = withLineEnd(text) + begin + "\n" + end + "\n";
      return merge(appended.getBytes(ISO_8859_1), block, name);
    }
    if (beginLine.length != 2 || endLine.length != 2 || beginLine[1] > endLine[0]) {
      throw new RenderException(
          "a marker of the block is missing, duplicated or misplaced; leave one line \"%s\" and one \"%s\" after it, or delete all of them"
              .formatted(begin, end));
    }
    return (text.substring(0, beginLine[1])
            + NOTE
            + withLineEnd(ISO_8859_1.decode(block.duplicate()).toString())
            + text.substring(endLine[0]))
        .getBytes(ISO_8859_1);
  }

  /** Returns whether a file has a block with this name. */
  public static boolean isIn(byte[] existing, String name) {
    return findLine(new String(existing, ISO_8859_1), "# BEGIN serf-handler " + name).length > 0;
  }

  /**
   * Returns whether the unnamed block appears to belong to another process: it is not empty and
   * shares no line with {@code lines}, which rules out a simple edit.
   */
  public static boolean belongsToAnotherProcess(byte[] existing, ByteBuffer lines) {
    String text = new String(existing, ISO_8859_1);
    int[] begin = findLine(text, "# BEGIN serf-handler");
    int[] end = findLine(text, "# END serf-handler");
    if (begin.length != 2 || end.length != 2 || begin[1] > end[0]) {
      return false;
    }
    Set<String> found = lines(text.substring(begin[1], end[0]));
    return !found.isEmpty()
        && Collections.disjoint(found, lines(ISO_8859_1.decode(lines.duplicate()).toString()));
  }

  private static Set<String> lines(String text) {
    return text.lines().filter(line -> !line.startsWith("#")).collect(Collectors.toSet());
  }

  /**
   * Returns, for each occurrence of a line, its start offset and that of the following line. A
   * trailing CR, which an editor may have added, is allowed.
   */
  private static int[] findLine(String text, String line) {
    IntStream.Builder found = IntStream.builder();
    for (int at = text.indexOf(line); at >= 0; at = text.indexOf(line, at + 1)) {
      int end = at + line.length();
      end += text.startsWith("\r", end) ? 1 : 0;
      if ((at == 0 || text.charAt(at - 1) == '\n')
          && (end == text.length() || text.charAt(end) == '\n')) {
        found.add(at).add(Math.min(end + 1, text.length()));
      }
    }
    return found.build().toArray();
  }

  private static String withLineEnd(String text) {
    return text.isEmpty() || text.endsWith("\n") ? text : text + "\n";
  }
}
