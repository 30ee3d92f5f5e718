package io.github.serfhandler.membership;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Problem.Severity;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.FileEvents;
import java.io.FileInputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The keyring file of the local Serf agent, which rewrites it whenever its keys change.
 * Thread-safe.
 *
 * <p>Serf neither replaces the file atomically nor flushes it to disk. This class therefore keeps
 * the last valid content, and flushes the file when Serf has written it.
 */
public final class KeyringFile {
  private static final int MAX_BYTES = 64 * 1024;
  private static final long MAX_STEP_MILLIS = 60_000;

  private final Path path;

  @GuardedBy("this")
  private Keyring keyring;

  /** The content that was last parsed successfully. */
  @GuardedBy("this")
  private byte @Nullable [] parsed;

  /** The modification time of the file when it was last flushed or opened. */
  @GuardedBy("this")
  private long flushed;

  private volatile String error = "";

  private KeyringFile(Path path, Keyring keyring) {
    this.path = path;
    this.keyring = keyring;
    this.flushed = path.toFile().lastModified();
  }

  /**
   * Reads a keyring file for the first time.
   *
   * @throws IOException if it is unreadable or invalid; the message contains its path
   */
  public static KeyringFile open(Path path) throws IOException {
    try (FileInputStream in = new FileInputStream(path.toFile())) {
      return new KeyringFile(path, parse(in.readNBytes(MAX_BYTES), path));
    }
  }

  private static Keyring parse(byte[] bytes, Path path) throws IOException {
    try {
      return Keyring.parse(new String(bytes, UTF_8));
    } catch (IllegalArgumentException e) {
      throw new IOException(path + ": " + e.getMessage(), e);
    }
  }

  /**
   * Reads the file again, and returns its keys or else the last valid ones. The file becomes an
   * input of the current task; see {@link FileEvents}.
   */
  public Keyring current() {
    FileEvents.track(path);
    return read();
  }

  private synchronized Keyring read() {
    try (FileInputStream in = new FileInputStream(path.toFile())) {
      byte[] bytes = in.readNBytes(MAX_BYTES);
      Keyring read = Arrays.equals(bytes, parsed) ? keyring : parse(bytes, path);
      parsed = bytes;
      long modified = path.toFile().lastModified();
      if (!read.equals(keyring) || modified != flushed) {
        flushed = modified;
        keyring = read;
        in.getFD().sync();
      }
      error = "";
    } catch (IOException e) {
      error = String.valueOf(e.getMessage());
    }
    return keyring;
  }

  /** Returns a problem if the file cannot be read. */
  public List<Problem> readProblems() {
    Keyring unused = current();
    String reason = error;
    return reason.isEmpty()
        ? List.of()
        : List.of(
            Problem.critical(ProblemCode.KEYRING_UNREADABLE, "cannot read the gossip keyring")
                .because(reason + "; the Serf agent may be unable to restart")
                .fix("restore it by running serf-handler join with a new token from another node"));
  }

  /** Returns a note during a rotation, and a warning once it has made no progress for a minute. */
  public List<Problem> rotationProblems() {
    if (!current().isRotating()) {
      return List.of();
    }
    long age = System.currentTimeMillis() - path.toFile().lastModified();
    Severity severity = Math.abs(age) > MAX_STEP_MILLIS ? Severity.WARNING : Severity.NOTE;
    return List.of(
        Problem.of(severity, ProblemCode.KEY_ROTATION_INCOMPLETE, "a key rotation is incomplete")
            .because("the old gossip key is still valid, and no machine can join")
            .fix("unless it is still in progress, run it again: serf-handler rotate-keys"));
  }
}
