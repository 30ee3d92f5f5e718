package io.github.serfhandler.app.dev;

import java.io.Closeable;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/**
 * Lets commands find the development clusters of their user. Stateless.
 *
 * <p>A cluster writes the shell commands that select it to a file in its temporary directory, and
 * locks that file. The lock ends with the process, so a file that survives a crash is ignored. The
 * directories of other users are ignored too, because the user is asked to run those commands.
 */
public final class RunningClusters {
  static final String PREFIX = "serf-handler-dev-";

  private static final String FILE = "environment";

  private RunningClusters() {}

  /** Announces a cluster until the result is closed. */
  static Closeable announce(Path directory, List<String> commands) throws IOException {
    Path file = Files.write(directory.resolve(FILE), commands);
    FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE);
    try {
      return channel.lock().channel();
    } catch (IOException e) {
      channel.close();
      throw e;
    }
  }

  /** Returns the shell commands of each cluster. The process of a cluster must not call this. */
  public static List<List<String>> find() {
    Path parent = Path.of(System.getProperty("java.io.tmpdir"));
    List<List<String>> clusters = new ArrayList<>();
    for (String name : Objects.requireNonNullElse(parent.toFile().list(), new String[0])) {
      List<String> commands = name.startsWith(PREFIX) ? read(parent, name) : List.of();
      if (!commands.isEmpty()) {
        clusters.add(commands);
      }
    }
    return clusters;
  }

  private static List<String> read(Path parent, String name) {
    try {
      Path directory = parent.resolve(name);
      Object owner = Files.getAttribute(directory, "unix:uid", LinkOption.NOFOLLOW_LINKS);
      if (!owner.equals(Files.getAttribute(Path.of("/proc/self"), "unix:uid"))) {
        return List.of();
      }
      Path file = directory.resolve(FILE);
      try (FileChannel channel = FileChannel.open(file)) {
        boolean isRunning = channel.tryLock(0, Long.MAX_VALUE, /* shared= */ true) == null;
        return isRunning ? Files.readAllLines(file) : List.of();
      }
    } catch (IOException | InvalidPathException e) {
      return List.of(); // The cluster is starting or stopping, or this is not a cluster.
    }
  }
}
