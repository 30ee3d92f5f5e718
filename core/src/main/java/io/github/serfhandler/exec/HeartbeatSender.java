package io.github.serfhandler.exec;

import java.io.File;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Sends heartbeats to systemd's watchdog. Each one also reports that the daemon is ready, so a lost
 * one cannot leave the unit starting. One thread sends, and any thread may close.
 *
 * <p>Java 17 cannot send to a Unix datagram socket, so a long-running {@code logger} of util-linux
 * sends one datagram for each line that this class writes to it. Its syslog tag holds the
 * assignments on lines of their own, and systemd ignores the lines around them. {@code logger}
 * exits when this process does, because its input closes.
 *
 * <p>If {@code logger} is missing or cannot reach the socket, for example an abstract one, {@code
 * systemd-notify} sends the heartbeat instead. That costs a process each time. Before systemd 246,
 * it can also exit before systemd has looked up its unit, which loses the heartbeat.
 */
public final class HeartbeatSender implements AutoCloseable {
  private static final String HEARTBEAT = "WATCHDOG=1";
  private static final String READY = "READY=1";
  private static final String TAG_START = "--tag=\n" + HEARTBEAT + "\n";
  private static final Duration NOTIFY_TIMEOUT = Duration.ofSeconds(15);

  /** The time in which a new {@code logger} usually exits if it cannot connect. */
  private static final long CONNECT_MILLIS = 200;

  private final String socket;
  private final String timeout;

  private volatile @Nullable Process logger;
  private volatile boolean isClosed;

  /**
   * Creates a sender that has started no process yet.
   *
   * @param socket the value of {@code NOTIFY_SOCKET}
   * @param micros the watchdog timeout, which each heartbeat sets
   */
  public HeartbeatSender(String socket, String micros) {
    this.socket = socket;
    this.timeout = "WATCHDOG_USEC=" + micros;
  }

  /** Sends a heartbeat without blocking; returns false if {@link #connectAndSend} is needed. */
  public boolean trySend() {
    Process running = logger;
    if (running == null || !running.isAlive()) {
      return false;
    }
    try {
      running.getOutputStream().write(new byte[] {'1', '\n'});
      running.getOutputStream().flush();
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  /** Starts a process that sends a heartbeat, and returns the reason if that fails. */
  public Optional<String> connectAndSend() throws InterruptedException {
    // On a busy machine, logger may fail later than this method waits. Trust only the first one.
    boolean isFirst = logger == null;
    if (startLogger() && isFirst) {
      return Optional.empty();
    }
    Program notify =
        new Program(
            List.of("systemd-notify", timeout, HEARTBEAT, READY),
            NOTIFY_TIMEOUT,
            Map.of("NOTIFY_SOCKET", socket),
            Optional.of(Path.of("/")));
    ProgramResult result = new ProgramRunner().run(notify, ProgramRunner.NO_INPUT);
    return result.succeeded() || trySend() ? Optional.empty() : Optional.of(result.reason(notify));
  }

  private boolean startLogger() throws InterruptedException {
    if (!socket.startsWith("/")) {
      return false;
    }
    String tag = TAG_START + timeout + "\n" + READY + "\nX_SENDER=serf-handler";
    ProcessBuilder builder =
        new ProcessBuilder("logger", "--udp", "--socket=" + socket, "--socket-errors=on", tag)
            .directory(new File("/"))
            .redirectOutput(Redirect.DISCARD)
            .redirectError(Redirect.DISCARD);
    builder.environment().clear();
    try {
      Process started = builder.start();
      logger = started;
      if (isClosed) {
        started.destroy();
      }
      return trySend() && !started.waitFor(CONNECT_MILLIS, TimeUnit.MILLISECONDS);
    } catch (IOException e) {
      return false;
    }
  }

  /** Returns whether a process is the {@code logger} of a sender. */
  static boolean owns(ProcessHandle process) {
    return process.info().commandLine().orElse("").contains(TAG_START);
  }

  @Override
  public void close() {
    isClosed = true;
    Optional.ofNullable(logger).ifPresent(Process::destroy);
  }
}
