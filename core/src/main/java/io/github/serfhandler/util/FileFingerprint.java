package io.github.serfhandler.util;

import io.github.serfhandler.schedule.DiskAccess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileTime;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;

/**
 * The attributes of a file or directory that change when it is modified or replaced. Immutable.
 *
 * @param inode identifies the file in its file system
 * @param size in bytes; -1 for a missing file
 * @param timeNanos the modification or status change time, in nanoseconds since 1970
 */
public record FileFingerprint(long inode, long size, long timeNanos) {
  /** The fingerprint of a file that does not exist or cannot be accessed. */
  public static final FileFingerprint MISSING = new FileFingerprint(0, -1, Long.MIN_VALUE);

  /**
   * Upper bound for the granularity of file timestamps, which advance in steps of several
   * milliseconds.
   */
  private static final long TIME_STEP_MILLIS = 100;

  /** Reads the fingerprint of a file, with its modification time. */
  @SuppressWarnings("try") // The body does not reference the access.
  public static FileFingerprint of(Path file, LinkOption... options) {
    try (DiskAccess access = DiskAccess.begin(file)) {
      BasicFileAttributes found = Files.readAttributes(file, BasicFileAttributes.class, options);
      return new FileFingerprint(
          Objects.hashCode(found.fileKey()),
          found.size(),
          found.lastModifiedTime().to(TimeUnit.NANOSECONDS));
    } catch (IOException e) {
      return MISSING;
    }
  }

  /**
   * Reads the fingerprint of a file, with its status change time (ctime). That time also reveals
   * writes that restore the old modification time, as archivers do. However, it changes with the
   * name, mode or owner as well.
   */
  @SuppressWarnings("try") // The body does not reference the access.
  public static FileFingerprint withStatusTime(Path file, LinkOption... options) {
    try (DiskAccess access = DiskAccess.begin(file)) {
      Map<String, Object> found = Files.readAttributes(file, "unix:ino,size,ctime", options);
      return new FileFingerprint(
          ((Number) Objects.requireNonNull(found.get("ino"))).longValue(),
          ((Number) Objects.requireNonNull(found.get("size"))).longValue(),
          ((FileTime) Objects.requireNonNull(found.get("ctime"))).to(TimeUnit.NANOSECONDS));
    } catch (IOException e) {
      return MISSING;
    }
  }

  /**
   * Implemented explicitly, because bootstrapping the first generated record method would add 40 ms
   * to the startup of {@code members}.
   */
  @Override
  public boolean equals(Object other) {
    return other instanceof FileFingerprint that
        && inode == that.inode
        && size == that.size
        && timeNanos == that.timeNanos;
  }

  @Override
  public int hashCode() {
    return Long.hashCode(inode ^ size ^ timeNanos);
  }

  /** Returns whether the file exists. */
  public boolean exists() {
    return size >= 0;
  }

  /**
   * Returns whether any later change is certain to give a different fingerprint. A file that has
   * just changed can change again with the same timestamp.
   *
   * @param nowMillis the time before the fingerprint was read, in milliseconds since 1970
   */
  public boolean isSettled(long nowMillis) {
    return !exists() || timeNanos / 1_000_000 < nowMillis - TIME_STEP_MILLIS;
  }
}
