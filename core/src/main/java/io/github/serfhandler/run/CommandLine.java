package io.github.serfhandler.run;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.exec.ProgramRunner;
import io.github.serfhandler.exec.ScriptFile;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * A program with its arguments, and how it gets these and its variables unchanged. Immutable.
 *
 * <p>Java converts both by the locale, and cron, systemd and containers often have none: then each
 * {@code ü} of a password would become {@code ?}. In that case they go as octal escapes to a shell,
 * which restores the bytes and replaces itself by the program.
 */
public final class CommandLine {
  /** Of {@code NAME=VALUE}: MAX_ARG_STRLEN of Linux, without the 0 at the end. */
  private static final int MAX_VARIABLE_BYTES = 128 * 1024 - 1;

  /** What Linux allows with the usual stack of 8 MiB. */
  private static final int MAX_ALL_BYTES = 2 * 1024 * 1024;

  /** The launcher keeps the variables under this prefix that it hides from its own Java. */
  private static final String KEPT = "_SERF_HANDLER_KEPT_";

  private static final String RESTORE = "%1$s=$(printf %%b. \"$%1$s\"); %1$s=${%1$s%%.}; ";

  private static final boolean IS_UTF8 =
      Charset.defaultCharset().equals(UTF_8)
          && "UTF-8".equals(System.getProperty("sun.jnu.encoding"));

  private final List<String> argv;

  /**
   * Creates it.
   *
   * @param argv the last arguments of this process
   * @throws StartException if there is no such program, or it is not executable
   */
  public CommandLine(List<String> argv) {
    this.argv = List.copyOf(argv);
    String name = argv.get(0);
    if (!isAscii(name)) {
      return; // Java may not find the file; the start shows it.
    }
    String path = System.getenv().getOrDefault("PATH", "/bin:/usr/bin");
    List<Path> files =
        (name.contains("/")
                ? Stream.of(Path.of(name))
                : Stream.of(path.split(":", -1))
                    .filter(CommandLine::isAscii)
                    .map(folder -> Path.of(folder, name)))
            .filter(
                file ->
                    !name.isEmpty()
                        && !Files.notExists(file)
                        && (name.contains("/") || Files.isRegularFile(file)))
            .toList();
    if (files.isEmpty() && (name.contains("/") || isAscii(path))) {
      String where = name.contains("/") ? "there is no such file" : "it is not in the PATH " + path;
      throw new StartException(
          name,
          where
              + (name.contains(" ")
                  ? "; write each argument by itself, or use sh -c"
                  : "; install it, or give its whole path"),
          true);
    }
    for (Path file : files) {
      if (Files.isRegularFile(file) && Files.isExecutable(file)) {
        ScriptFile.problem(file, path)
            .ifPresent(
                problem -> {
                  throw new StartException(name, "it " + problem, false);
                });
        return;
      }
    }
    if (!files.isEmpty()) {
      throw new StartException(
          name,
          "this user may not execute " + files.get(0) + "; see its mode, and that it is a file",
          false);
    }
  }

  /**
   * Returns a builder for the program with the streams and the environment of this process, and
   * these variables over it.
   *
   * @throws StartException if Linux would not take the variables
   */
  ProcessBuilder builder(Map<String, String> variables) {
    ProcessBuilder builder = new ProcessBuilder(argv).inheritIO();
    Map<String, String> environment = builder.environment();
    ProgramRunner.removeSecrets(environment);
    for (String name : List.copyOf(environment.keySet())) {
      if (name.startsWith(KEPT)) {
        environment.put(name.substring(KEPT.length()), environment.remove(name));
      }
    }
    StringBuilder script = new StringBuilder();
    variables.forEach(
        (name, value) -> {
          boolean isEscaped = !IS_UTF8 && !isAscii(value);
          script.append(isEscaped ? RESTORE.formatted(name) : "");
          environment.put(name, checked(name, value, isEscaped));
        });
    long size = 0;
    for (Map.Entry<String, String> one : environment.entrySet()) {
      size += one.getKey().length() + one.getValue().getBytes(UTF_8).length + 2 + Long.BYTES;
    }
    if (size > MAX_ALL_BYTES) {
      throw failure(
          "its environment would have %d bytes, and Linux allows %d (2 MiB); let it read long values from the file of the key"
              .formatted(size, MAX_ALL_BYTES));
    }
    if (script.isEmpty()
        && argv.stream().allMatch(word -> IS_UTF8 ? word.indexOf('\ufffd') < 0 : isAscii(word))) {
      return builder;
    }
    script.append(
        "for _word do shift; "
            + RESTORE.formatted("_word")
            + "set -- \"$@\" \"$_word\"; done; exec \"$@\"");
    List<String> command =
        new ArrayList<>(List.of("/bin/sh", "-c", script.toString(), "serf-handler"));
    typed().forEach(word -> command.add(escaped(word)));
    return builder.command(command);
  }

  private String checked(String name, String value, boolean isEscaped) {
    if (value.indexOf('\0') >= 0) {
      throw failure(
          "the value of %s has a NUL, which no variable can have; remove it".formatted(name));
    }
    String text = isEscaped ? escaped(value.getBytes(UTF_8)) : value;
    int bytes = name.length() + 1 + text.getBytes(UTF_8).length;
    if (bytes > MAX_VARIABLE_BYTES) {
      throw failure(
          "the variable %s would have %d bytes, and Linux allows %d (128 KiB); let it read this value from the file of the key%s"
              .formatted(
                  SafeText.shorten(name, 64),
                  bytes,
                  MAX_VARIABLE_BYTES,
                  isEscaped ? ", or set LC_ALL=C.UTF-8" : ""));
    }
    return text;
  }

  /** Returns the bytes of the arguments, which Java may not have understood. */
  private List<byte[]> typed() {
    try {
      List<String> all =
          List.of(Files.readString(Path.of("/proc/self/cmdline"), ISO_8859_1).split("\0", -1));
      int first = all.size() - 1 - argv.size();
      if (first > 0 && all.get(first - 1).equals("--")) {
        return all.subList(first, all.size() - 1).stream()
            .map(word -> word.getBytes(ISO_8859_1))
            .toList();
      }
    } catch (IOException e) {
      // Without /proc, there is only what Java has made of them.
    }
    return argv.stream().map(word -> word.getBytes(UTF_8)).toList();
  }

  private static String escaped(byte[] bytes) {
    StringBuilder text = new StringBuilder();
    for (byte one : bytes) {
      text.append(
          one < 0
              ? "\\0" + Integer.toOctalString(one & 0xff)
              : one == '\\' ? "\\\\" : String.valueOf((char) one));
    }
    return text.toString();
  }

  private static boolean isAscii(String text) {
    return text.chars().allMatch(c -> c < 0x80);
  }

  StartException failure(String reason) {
    return new StartException(toString(), reason, false);
  }

  /** Returns only the program: its arguments may be secret. */
  @Override
  public String toString() {
    return argv.get(0);
  }
}
