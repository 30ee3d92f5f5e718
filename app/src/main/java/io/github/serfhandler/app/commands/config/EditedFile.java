package io.github.serfhandler.app.commands.config;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.StandardStreams;
import io.github.serfhandler.app.cli.StopSignal;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.exec.CallerEnvironment;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * A temporary file that the user changes in an editor. Not thread-safe.
 *
 * <p>The file has its own directory, readable only by this user, because editors create copies
 * beside it. Both are removed on close and on a signal, unless {@link #keep} was called. They are
 * also kept if a signal arrives after the user has made changes.
 */
final class EditedFile implements AutoCloseable {
  private static final List<String> EDITORS = List.of("editor", "nano", "vim", "vi");

  private final Invocation invocation;
  private final Path folder;
  private final Path file;
  private final Thread hook = new Thread(this::stopped, "edited-file");
  private byte[] shown = new byte[0];
  private boolean isKept;

  /** Creates the temporary directory for a file with this name. */
  EditedFile(String name, Invocation invocation) throws IOException {
    this.invocation = invocation;
    this.folder = Files.createTempDirectory("serf-handler-edit-");
    this.file = folder.resolve(name);
    Runtime.getRuntime().addShutdownHook(hook);
  }

  /** Returns the editor command. Fails if there is no editor or no terminal for it. */
  static String editor(Map<String, String> environment) {
    for (String variable : List.of("VISUAL", "EDITOR")) {
      String command = environment.getOrDefault(variable, "");
      if (!command.isBlank()) {
        return command;
      }
    }
    if (!StandardStreams.inIsTerminal()) {
      throw new FailedException(
          "cannot start an editor without a terminal; use ssh -t or serf-handler config set, or set EDITOR to a program that needs no terminal");
    }
    for (String name : EDITORS) {
      for (String directory : environment.getOrDefault("PATH", "/usr/bin:/bin").split(":", -1)) {
        if (directory.startsWith("/") && Files.isExecutable(Path.of(directory, name))) {
          return name;
        }
      }
    }
    throw new FailedException("no editor was found; install one (apt install nano), or set EDITOR");
  }

  /** Opens a text in the editor and returns the saved content. */
  byte[] edit(String editor, byte[] text) throws IOException, InterruptedException {
    Files.write(file, text);
    shown = text.clone();
    invocation.out().flush();
    invocation.err().flush();
    Runnable restoreInterrupt = StopSignal.ignoreInterrupt();
    int status;
    try {
      // Run it through the shell, as git and crontab do, so that EDITOR can include options.
      ProcessBuilder shell =
          new ProcessBuilder("/bin/sh", "-c", editor + " \"$@\"", editor, file.toString());
      CallerEnvironment.restoreExceptLocale(shell.environment());
      status = shell.inheritIO().start().waitFor();
    } finally {
      restoreInterrupt.run();
    }
    if (status != 0) {
      throw new FailedException(
          "nothing was published: the editor %s exited with status %d%s"
              .formatted(
                  SafeText.quote(editor),
                  status,
                  status == 127 ? "; set EDITOR to an installed editor" : ""));
    }
    return read();
  }

  private byte[] read() throws IOException {
    try (InputStream in = Files.newInputStream(file)) {
      return in.readNBytes(Update.MAX_FILE_BYTES + 1);
    } catch (NoSuchFileException e) {
      return new byte[0];
    }
  }

  Path path() {
    return file;
  }

  /** Returns whether the file differs from the text last opened in the editor. */
  boolean isChanged() {
    try {
      return !Arrays.equals(shown, read());
    } catch (IOException e) {
      return false;
    }
  }

  /** Prevents the removal of the file and returns its path. */
  Path keep() {
    isKept = true;
    return file;
  }

  private void stopped() {
    // An editor that is still open, or was killed with its terminal, leaves its own file in the
    // directory.
    try (Stream<Path> files = Files.list(folder)) {
      if (isChanged() || files.count() > 1) {
        invocation.report("your changes are saved in " + keep());
      }
    } catch (IOException e) {
      return; // The directory has already been removed.
    }
    remove();
  }

  private void remove() {
    if (isKept) {
      return;
    }
    try (Stream<Path> files = Files.walk(folder)) {
      for (Path path : files.sorted(Comparator.reverseOrder()).toList()) {
        Files.deleteIfExists(path);
      }
    } catch (IOException e) {
      invocation.warn("cannot remove " + folder + ": " + FailedException.describe(e));
    }
  }

  @Override
  public void close() {
    try {
      boolean unused = Runtime.getRuntime().removeShutdownHook(hook);
    } catch (IllegalStateException e) {
      return; // The shutdown hook is already running.
    }
    remove();
  }
}
