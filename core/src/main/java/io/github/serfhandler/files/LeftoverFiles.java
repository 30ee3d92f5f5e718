package io.github.serfhandler.files;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Finds the copies of a file's content that this package leaves on disk, so that they can be
 * erased. The methods throw {@link StoreException} instead of skipping a file. Stateless.
 */
public final class LeftoverFiles {
  private LeftoverFiles() {}

  /** Returns the backups that {@link FileStore#copyBeside} has made of a file. */
  public static List<Path> backups(Path file) {
    return list(
        file.toAbsolutePath().resolveSibling(""),
        Pattern.quote(file.getFileName() + Originals.BACKUP_SUFFIX) + "(\\.\\d+)?");
  }

  /** Returns the copies that {@link DamagedFiles} has made of a state file. */
  public static List<Path> damaged(Path confDir, Path file) {
    String flat = confDir.resolve(StateFile.FOLDER).relativize(file).toString().replace('/', '+');
    return list(damagedFolder(confDir), Pattern.quote(flat) + "\\.\\p{XDigit}{8}");
  }

  /** Returns the directory of {@link DamagedFiles}. */
  public static Path damagedFolder(Path confDir) {
    return confDir.resolve(StateFile.FOLDER).resolve(DamagedFiles.FOLDER);
  }

  /** Removes the temporary files in a directory that were last written before a time. */
  public static void removeTemporary(Path directory, Instant before, WriteBatch batch) {
    for (Path temp : list(directory, Pattern.quote(TempFiles.PREFIX) + ".*")) {
      try {
        if (TempFiles.isTemporary(temp)
            && Files.getLastModifiedTime(temp, LinkOption.NOFOLLOW_LINKS)
                .toInstant()
                .isBefore(before)) {
          if (Files.isDirectory(temp, LinkOption.NOFOLLOW_LINKS)) {
            PrivateDirectory.remove(SafePath.ofEntry(temp).file());
            batch.unsynced.add(directory);
          } else {
            boolean unused = batch.remove(temp);
          }
        }
      } catch (NoSuchFileException e) {
        // The file was renamed to its target, or another process removed it.
      } catch (IOException e) {
        throw new StoreException("cannot remove", temp, e);
      }
    }
  }

  private static List<Path> list(Path directory, String regex) {
    Pattern names = Pattern.compile(regex);
    // Appending "." prevents blocking if the directory was replaced with a pipe.
    try (Stream<Path> files = Files.list(directory.resolve("."))) {
      return files
          .map(file -> String.valueOf(file.getFileName()))
          .filter(names.asMatchPredicate())
          .map(directory::resolve)
          .toList();
    } catch (NoSuchFileException | NotDirectoryException e) {
      return List.of();
    } catch (IOException | UncheckedIOException e) {
      throw StoreException.listing(
          directory, e instanceof IOException cause ? cause : new IOException(e));
    }
  }
}
