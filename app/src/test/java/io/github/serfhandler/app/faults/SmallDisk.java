package io.github.serfhandler.app.faults;

import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;

import io.github.serfhandler.app.LiveFiles;
import io.github.serfhandler.app.system.ConfDir;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * A small file system in memory for programs in separate namespaces. Confined to the test's thread.
 */
final class SmallDisk implements AutoCloseable {
  private final Namespaces enclosure;
  private final Path folder;
  private final List<InputStream> openFiles = new ArrayList<>();

  /** Creates a folder and mounts a file system of this size in KiB on it. */
  SmallDisk(Path folder, int kib) {
    this.folder = folder;
    try {
      Path made = Files.createDirectories(folder);
      this.enclosure =
          Namespaces.ofMounts()
              .where(
                  "mount -t tmpfs -o \"size=$1k\" none \"$2\"",
                  "may not mount here",
                  "" + kib,
                  made.toString());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  Namespaces enclosure() {
    return enclosure;
  }

  /** Returns a directory on this disk, as seen by the programs. */
  Path inside(String name) {
    return folder.resolve(name);
  }

  /** Returns a configuration directory on this disk, as seen by the test. */
  ConfDir conf(String name) {
    return new ConfDir(enclosure.seen(folder.resolve(name)));
  }

  private Path ballast() {
    return enclosure.seen(folder.resolve("ballast"));
  }

  /**
   * Uses all remaining space until {@link #free} is called. All files are held open, because a
   * program that is just replacing one would otherwise release its blocks and could keep writing.
   */
  void fill() {
    growBallast();
    for (Path file : LiveFiles.below(enclosure.seen(folder), name -> true)) {
      try {
        openFiles.add(Files.newInputStream(file));
      } catch (NoSuchFileException e) {
        // The ballast takes over its blocks below.
      } catch (IOException e) {
        throw new UncheckedIOException("cannot open " + file, e);
      }
    }
    growBallast();
  }

  private void growBallast() {
    byte[] block = new byte[4096];
    try (OutputStream out = Files.newOutputStream(ballast(), CREATE, APPEND)) {
      while (true) {
        out.write(block);
      }
    } catch (IOException e) {
      if (!String.valueOf(e.getMessage()).contains("No space left")) {
        throw new UncheckedIOException("cannot fill the disk", e);
      }
    }
  }

  /** Frees the space. */
  void free() {
    closeFiles();
    try {
      Files.delete(ballast());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Returns the current temporary files. */
  List<Path> temporaries() {
    return LiveFiles.below(enclosure.seen(folder), name -> name.contains(".tmp"));
  }

  @Override
  public void close() {
    closeFiles();
    enclosure.close();
  }

  private void closeFiles() {
    try {
      for (InputStream file : openFiles) {
        file.close();
      }
      openFiles.clear();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
