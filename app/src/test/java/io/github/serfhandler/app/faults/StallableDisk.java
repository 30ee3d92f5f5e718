package io.github.serfhandler.app.faults;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.Waiting;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;

/**
 * An ext4 file system on a loop device, which a machine has mounted at {@code FOLDER/disk}.
 * Thread-safe.
 *
 * <p>A process that waits for a frozen file system cannot be killed. Therefore only a separate
 * process freezes it, which reads its commands from a pipe. When the JVM ends, even by SIGKILL, the
 * kernel closes the pipe, and that process thaws the file system. It also does so when it receives
 * a termination signal, and after 20 minutes without a command.
 */
final class StallableDisk implements AutoCloseable {
  private static final String MOUNT =
      """
      mkdir "$1"
      truncate -s 64M "$1.img"
      mkfs.ext4 -q -m 0 -b 4096 -E lazy_itable_init=0 "$1.img"
      mount -o loop "$1.img" "$1"
      """;

  private static final String FREEZER =
      """
      import fcntl, os, select, signal, sys
      FIFREEZE, FITHAW = 0xC0045877, 0xC0045878
      os.setsid()  # A signal to the process group of the test must not kill this process.
      for number in signal.SIGTERM, signal.SIGINT, signal.SIGHUP:
          signal.signal(number, lambda *_: sys.exit(1))
      assert os.path.ismount(sys.argv[1]), "not a mount point"
      disk = os.open(sys.argv[1], os.O_RDONLY)
      def thaw():
          try:
              fcntl.ioctl(disk, FITHAW, 0)
          except OSError:
              pass  # It is not frozen.
      try:
          mode = b"resume"
          while mode:
              os.write(1, mode + b"\\n")
              for _ in range(400):
                  if select.select([0], [], [], 3)[0]:
                      break
                  if mode == b"slow":
                      thaw()
                      fcntl.ioctl(disk, FIFREEZE, 0)
              else:
                  thaw()
              mode = os.read(0, 100).strip()
              thaw()
              if mode in (b"stall", b"slow"):
                  fcntl.ioctl(disk, FIFREEZE, 0)
      finally:
          thaw()
      """;

  private final Process freezer;

  /** Creates and mounts the file system, or skips the test if that is not possible here. */
  StallableDisk(Host host) {
    String folder = host.here("FOLDER/disk");
    Namespaces machine =
        host.enclosure()
            .where(
                MOUNT,
                "may not mount a loop device here: needs root, /dev/loop-control and e2fsprogs",
                folder);
    try {
      freezer =
          new ProcessBuilder(machine.inside(List.of("python3", "-c", FREEZER, folder)))
              .redirectErrorStream(true)
              .start();
      assertThat(freezer.inputReader(UTF_8).readLine()).isEqualTo("resume");
    } catch (IOException e) {
      throw new UncheckedIOException("cannot start the process that freezes " + folder, e);
    }
  }

  /** Blocks every write until {@link #resume} is called. */
  void stall() {
    send("stall");
  }

  /** Delays every write by up to 3 s until {@link #resume} is called. */
  void slowDown() {
    send("slow");
  }

  /** Ends the fault, if there is one. */
  void resume() {
    send("resume");
  }

  private synchronized void send(String mode) {
    try {
      freezer.getOutputStream().write((mode + "\n").getBytes(UTF_8));
      freezer.getOutputStream().flush();
      assertThat(freezer.inputReader(UTF_8).readLine()).isEqualTo(mode);
    } catch (IOException e) {
      throw new UncheckedIOException("cannot " + mode + " the disk", e);
    }
  }

  /** Thaws the file system. Call it before killing the programs that use the disk. */
  @Override
  public synchronized void close() {
    try {
      freezer.getOutputStream().close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    Waiting.until("the thaw", () -> assertThat(freezer.isAlive()).isFalse());
  }
}
