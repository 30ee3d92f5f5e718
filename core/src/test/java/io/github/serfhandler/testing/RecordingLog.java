package io.github.serfhandler.testing;

import io.github.serfhandler.schedule.Locks;
import java.text.MessageFormat;
import java.util.List;
import java.util.ResourceBundle;
import java.util.concurrent.CopyOnWriteArrayList;
import org.jspecify.annotations.Nullable;

/** Records log lines as {@code LEVEL text}. Thread-safe. */
public final class RecordingLog implements System.Logger {
  private final List<String> lines = new CopyOnWriteArrayList<>();

  /** Records a line verbatim, for classes that report without a logger. */
  public void add(String line) {
    lines.add(line);
  }

  /** Returns all lines of all levels. The list grows with the log. */
  public List<String> lines() {
    return lines;
  }

  /** Returns the lines of a level. */
  public List<String> lines(Level level) {
    return lines.stream().filter(line -> line.startsWith(level + " ")).toList();
  }

  /** Returns the lines that users see, without debug lines. */
  public List<String> visibleLines() {
    return lines.stream()
        .filter(line -> !line.startsWith("DEBUG ") && !line.startsWith("TRACE "))
        .toList();
  }

  /** Returns the recorded lines without debug lines, and clears the log. */
  public List<String> take() {
    List<String> newLines = visibleLines();
    lines.clear();
    return newLines;
  }

  @Override
  public String getName() {
    return "test";
  }

  @Override
  public boolean isLoggable(Level level) {
    return true;
  }

  @Override
  public void log(
      Level level,
      @Nullable ResourceBundle bundle,
      @Nullable String text,
      @Nullable Throwable thrown) {
    Locks.checkNoneHeld("log");
    lines.add(level + " " + text + (thrown == null ? "" : " " + thrown));
  }

  @Override
  public void log(
      Level level,
      @Nullable ResourceBundle bundle,
      @Nullable String format,
      @Nullable Object @Nullable ... values) {
    // As in other loggers, a text without arguments is not a format: braces and quotes are kept.
    Locks.checkNoneHeld("log");
    boolean plain = values == null || values.length == 0;
    lines.add(
        level + " " + (plain ? format : MessageFormat.format(String.valueOf(format), values)));
  }
}
