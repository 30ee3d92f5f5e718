package io.github.serfhandler.files.managed;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.exec.Program;
import io.github.serfhandler.files.FileAccess;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.files.WriteResult;
import io.github.serfhandler.util.Sha256;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.HexFormat;
import java.util.List;

/**
 * Empty marker files that tell the next process about a pending reload, one for each replaced file
 * of a group. Confined to the group's thread, except for {@link #exist}.
 */
final class ReloadMarkers {
  private static final String PREFIX = "reload-files-";
  private static final int LEGACY_HASH_BYTES = 8;

  private final FileGroup.Context context;
  private final List<Path> markers;
  private volatile boolean exist;

  /** Looks for markers that an earlier process left behind. */
  ReloadMarkers(List<FileSpec> specs, FileGroup.Context context) {
    this.context = context;
    this.markers = specs.stream().map(this::marker).toList();
    for (FileSpec spec : specs) {
      spec.reload().ifPresent(reload -> migrateLegacyMarker(reload, marker(spec)));
    }
    this.exist = markers.stream().anyMatch(file -> Files.exists(file, LinkOption.NOFOLLOW_LINKS));
  }

  /**
   * Returns the path of a file's marker. The name depends neither on the command nor on the group's
   * other files, because the user may change those.
   */
  private Path marker(FileSpec spec) {
    int hash = spec.path().toAbsolutePath().normalize().toString().hashCode();
    return context.ownFolder().resolve(PREFIX + Integer.toHexString(hash));
  }

  /**
   * Renames a marker in the legacy format of commit 67d2ff01, which had one marker per command,
   * named after a hash of its arguments.
   */
  private void migrateLegacyMarker(Program reload, Path marker) {
    byte[] arguments = (String.join("\0", reload.argv()) + "\0").getBytes(UTF_8);
    String hash = HexFormat.of().formatHex(Sha256.of(arguments), 0, LEGACY_HASH_BYTES);
    try {
      Files.move(marker.resolveSibling(PREFIX + hash), marker, StandardCopyOption.REPLACE_EXISTING);
    } catch (IOException e) {
      // There is no legacy marker.
    }
  }

  /**
   * Creates the marker of a file. No fsync is needed, because after a machine crash the program
   * reads the file anyway.
   */
  void add(FileSpec spec) {
    exist = true;
    try {
      WriteResult unused =
          context.store().writeUnsynced(marker(spec), new byte[0], FileAccess.AS_IT_IS);
    } catch (StoreException e) {
      warn("cannot record that a reload is pending; a crash would lose it: " + e.getMessage());
    }
  }

  /** Removes all markers. */
  void clear() {
    if (!exist) {
      return;
    }
    exist = false;
    for (Path marker : markers) {
      try {
        boolean unused = Files.deleteIfExists(marker);
      } catch (IOException e) {
        warn("cannot remove " + marker + ", so every start triggers a reload: " + e);
      }
    }
  }

  /** Returns whether the next process must reload if this one exits. Thread-safe. */
  boolean exist() {
    return exist;
  }

  private void warn(String text) {
    context.log().accept(Level.WARNING, text);
  }
}
