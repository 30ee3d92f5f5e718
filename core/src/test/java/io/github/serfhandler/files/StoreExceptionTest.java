package io.github.serfhandler.files;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.channels.ClosedByInterruptException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

class StoreExceptionTest {
  private static final Path FILE = Path.of("/conf/f");

  static Stream<Arguments> faults() {
    return Stream.of(
        Arguments.of(new ClosedByInterruptException(), "interrupted"),
        Arguments.of(
            new AccessDeniedException("/conf/x"),
            "permission denied at /conf/x; give this user write permission on /conf, or"
                + " choose another directory"),
        Arguments.of(
            new FileAlreadyExistsException("/conf"),
            "not a directory at /conf; move the file away, because a directory is needed there"),
        Arguments.of(
            new NotDirectoryException("/conf"),
            "not a directory at /conf; move the file away, because a directory is needed there"),
        Arguments.of(
            new FileSystemException("/conf/f", null, "Not a directory"),
            "Not a directory; move the file away, because a directory is needed there"),
        Arguments.of(
            new FileSystemException("/conf/f", null, "File name too long"),
            "File name too long; use a shorter path"),
        Arguments.of(
            new FileSystemException("/conf/f", null, "Read-only file system"),
            "Read-only file system; make the file system writable (for a systemd service: ReadWritePaths=), or choose another directory"),
        Arguments.of(
            new FileSystemException("/conf/f", null, "Operation not permitted"),
            "Operation not permitted; if lsattr shows the attribute i, remove it: chattr -i"),
        Arguments.of(
            new IOException("No space left on device"),
            "No space left on device; free some space there (df, df -i)"),
        Arguments.of(
            new IOException("Disk quota exceeded"),
            "Disk quota exceeded; free some space there (df, df -i)"),
        Arguments.of(new IOException("Input/output error"), "Input/output error"),
        Arguments.of(new IOException(), "input or output error"),
        Arguments.of(new FileSystemException("/conf/f"), "/conf/f"));
  }

  @ParameterizedTest
  @MethodSource("faults")
  void explainsTheProblemAndTheFix(IOException fault, String message) {
    StoreException exception = new StoreException("cannot write", FILE, fault);
    assertThat(exception).hasMessage("cannot write /conf/f: " + message).hasCause(fault);
  }

  @Test
  void suggestsSudoToAReader() {
    IOException fault = new AccessDeniedException("/conf/f");
    assertThat(StoreException.reading(FILE, fault))
        .hasMessage(
            "cannot read /conf/f: permission denied;"
                + " use sudo, or make it readable for this user");
  }
}
