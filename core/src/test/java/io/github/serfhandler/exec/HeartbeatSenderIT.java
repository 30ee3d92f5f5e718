package io.github.serfhandler.exec;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.BufferedReader;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class HeartbeatSenderIT {
  /** Prints the lines of each datagram on one line. */
  private static final String RECEIVER =
      """
      import socket, sys
      s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
      s.bind("\\0" + sys.argv[1][1:] if sys.argv[1][0] == "@" else sys.argv[1])
      print("ready")
      while True: print(*s.recv(4096).decode().splitlines(), sep="|")
      """;

  @TempDir Path folder;
  private final List<Process> receivers = new ArrayList<>();

  @AfterEach
  void stopReceivers() {
    receivers.forEach(receiver -> receiver.destroyForcibly().onExit().join());
  }

  @Test
  void oneProcessSendsAllHeartbeatsEvenIfTheSocketIsReplaced() throws Exception {
    Path socket = folder.resolve("notify");
    BufferedReader systemd = listen(socket.toString());
    ProcessHandle logger;
    try (HeartbeatSender sender = new HeartbeatSender(socket.toString(), "45000000")) {
      assertThat(sender.connectAndSend()).isEmpty();
      assertHeartbeat(systemd);
      logger = logger();
      stopReceivers();
      Files.delete(socket);
      systemd = listen(socket.toString());
      for (int i = 0; i < 100; i++) {
        assertThat(sender.trySend()).isTrue();
        assertHeartbeat(systemd);
      }
      assertThat(logger()).isEqualTo(logger);
    }
    logger.onExit().join();
  }

  @Test
  void replacesAProcessThatWasKilled() throws Exception {
    String socket = folder.resolve("notify").toString();
    BufferedReader systemd = listen(socket);
    try (HeartbeatSender sender = new HeartbeatSender(socket, "45000000")) {
      assertThat(sender.connectAndSend()).isEmpty();
      assertHeartbeat(systemd);
      ProcessHandle killed = logger();
      killed.destroyForcibly();
      killed.onExit().join();
      assertThat(sender.trySend()).isFalse();
      assertThat(sender.connectAndSend()).isEmpty();
      assertHeartbeat(systemd);
      assertThat(sender.trySend()).isTrue();
    }
  }

  @Test
  void reachesAnAbstractSocketAndReportsAMissingOne() throws Exception {
    Assumptions.assumeTrue(Files.exists(Path.of("/bin/systemd-notify")));
    try (HeartbeatSender sender = new HeartbeatSender("@" + folder, "45000000")) {
      assertThat(sender.connectAndSend()).isPresent();
      BufferedReader systemd = listen("@" + folder);
      assertThat(sender.connectAndSend()).isEmpty();
      assertHeartbeat(systemd);
    }
  }

  @Test
  void doesNotDelayARestartThatAHandlerWaitsFor() throws Exception {
    String socket = folder.resolve("notify").toString();
    BufferedReader systemd = listen(socket);
    Path systemctl = Files.copy(Path.of("/bin/sh"), folder.resolve("systemctl"));
    Process daemon =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-cp",
                System.getProperty("java.class.path"),
                RestartingDaemon.class.getName(),
                socket,
                systemctl.toString())
            .redirectErrorStream(true)
            .start();
    receivers.add(daemon);

    assertHeartbeat(systemd);
    daemon.getOutputStream().close();
    assertThat(daemon.inputReader().lines()).containsExactly("before: false", "after: true");
  }

  /** Runs in its own JVM, which has no child processes of other tests. */
  static final class RestartingDaemon {
    public static void main(String[] args) throws IOException, InterruptedException {
      try (HeartbeatSender sender = new HeartbeatSender(args[0], "45000000")) {
        sender.connectAndSend().ifPresent(System.out::println);
        int unused = System.in.read();
        System.out.println("before: " + SelfRestart.hasOnlyRestartChildren());
        Process restart = new ProcessBuilder(args[1], "-s", "restart", "serf-handler").start();
        System.out.println("after: " + SelfRestart.hasOnlyRestartChildren());
        restart.destroy();
      }
    }
  }

  private static ProcessHandle logger() {
    return ProcessHandle.current().children().filter(HeartbeatSender::owns).findAny().orElseThrow();
  }

  private static void assertHeartbeat(BufferedReader systemd) throws IOException {
    assertThat(systemd.readLine().split("\\|")).contains("WATCHDOG=1", "WATCHDOG_USEC=45000000");
  }

  private BufferedReader listen(String socket) throws IOException {
    Process receiver = new ProcessBuilder("python3", "-uc", RECEIVER, socket).start();
    receivers.add(receiver);
    BufferedReader lines = receiver.inputReader(UTF_8);
    assertThat(lines.readLine()).isEqualTo("ready");
    return lines;
  }
}
