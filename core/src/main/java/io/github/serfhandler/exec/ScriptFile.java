package io.github.serfhandler.exec;

import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Diagnoses why an existing script does not start. For example, the operating system reports "not
 * found" when the interpreter in the {@code #!} line is missing. Stateless.
 */
public final class ScriptFile {
  private static final int MAX_LINE = 256;
  private static final String BYTE_ORDER_MARK = "\u00ef\u00bb\u00bf";

  private static final Pattern FIRST_WORD =
      Pattern.compile("\\s*([\\w./+:-]+)(?=\\s|;|$).*", Pattern.DOTALL);

  private ScriptFile() {}

  /**
   * Returns the first word of a shell command if it is a plain name or path; otherwise an empty
   * string.
   */
  public static String firstWord(String shellText) {
    Matcher word = FIRST_WORD.matcher(shellText);
    return word.matches() ? word.group(1) : "";
  }

  /**
   * Diagnoses why a program's executable, or the first command of its shell script, cannot be
   * started.
   */
  static Optional<String> problem(Program program) {
    List<String> argv = program.argv();
    String name = Program.isShell(argv) ? firstWord(argv.get(2)) : argv.get(0);
    return name.indexOf('/') < 0
        ? Optional.empty()
        : problem(
                program.directory().orElse(Path.of("")).resolve(name),
                System.getenv().getOrDefault("PATH", ""))
            .map(problem -> name + " " + problem);
  }

  /**
   * Returns what is wrong with the first line of a script, with a remedy; empty if the file is not
   * a script or nothing is wrong.
   *
   * @param path the search path for programs, in the format of the variable PATH
   */
  public static Optional<String> problem(Path file, String path) {
    String start;
    if (!Files.isRegularFile(file)) {
      return Optional.empty();
    }
    try (InputStream in = Files.newInputStream(file)) {
      start = new String(in.readNBytes(MAX_LINE), StandardCharsets.ISO_8859_1);
    } catch (IOException e) {
      return Optional.empty(); // An unreadable file is reported elsewhere.
    }
    if (start.startsWith(BYTE_ORDER_MARK + "#!")) {
      return Optional.of("begins with a byte order mark, which hides its #!; save it without one");
    }
    if (start.startsWith("\u00ff\u00fe") || start.startsWith("\u00fe\u00ff")) {
      return Optional.of("is UTF-16, as Windows PowerShell writes it; save it as UTF-8");
    }
    int end = start.indexOf('\n');
    if (!start.startsWith("#!") || end < 0) {
      return Optional.empty();
    }
    if (start.charAt(end - 1) == '\r') {
      return Optional.of(
          "has Windows line endings (CRLF); convert them: sed -i 's/\\r$//' " + file.getFileName());
    }
    String[] words = start.substring(2, end).strip().split("\\s+", 3);
    if (!words[0].isEmpty() && Files.notExists(Path.of(words[0]))) {
      return Optional.of(missing(words[0]));
    }
    boolean isFromPath = words[0].endsWith("/env") && words.length > 1;
    return isFromPath
            && words[1].matches("[\\w.+-]*[\\w.+]")
            && words[1].charAt(0) != '-'
            && !isIn(path, words[1])
        ? Optional.of(missing(words[1]))
        : Optional.empty();
  }

  private static String missing(String program) {
    return "needs " + program + ", which is not installed; install it, or change the #! line";
  }

  private static boolean isIn(String path, String program) {
    for (String folder : path.split(File.pathSeparator, -1)) {
      if (Files.exists(Path.of(folder, program))) {
        return true;
      }
    }
    return false;
  }
}
