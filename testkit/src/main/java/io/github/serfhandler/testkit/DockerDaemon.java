package io.github.serfhandler.testkit;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;

/**
 * A real Docker daemon in private mount, process and network namespaces, with one image that is
 * made from BusyBox. Confined to one thread, except that any thread may run the client.
 *
 * <p>The daemon keeps its data in memory, and changes neither the machine's network nor its
 * firewall. The first process of the namespaces reads from a pipe that this JVM holds open, so the
 * daemon, its containers and their cgroups disappear even if the JVM is killed.
 */
public final class DockerDaemon implements AutoCloseable {
  /**
   * The image. Its default command is {@code serve 80}: {@code serve PORT...} responds to HTTP
   * requests with the variable {@code ANSWER}, until it gets SIGTERM.
   */
  public static final String IMAGE = "busybox:test";

  private static final String MAKE_IMAGE =
      """
      mkdir "$1"; cd "$1"; mkdir bin www
      cp "$(command -v busybox)" bin/
      for name in $(busybox --list); do [ -e "bin/$name" ] || ln -s busybox "bin/$name"; done
      for library in $(ldd bin/busybox 2>/dev/null | grep -o '/[^ ]*'); do cp --parents "$library" .; done
      cat >bin/serve <<'END'
      #!/bin/sh
      trap 'exit 0' TERM
      echo "$ANSWER" >/www/index.html
      for port; do httpd -f -p "$port" -h /www & done
      wait
      END
      chmod 755 bin/serve
      tar -cf "$1.tar" .
      rm -r "$1"
      """;

  /** Runs the namespaces, and then removes the cgroup {@code $1}. */
  private static final String SUPERVISOR =
      """
      trap : HUP INT TERM
      unshare --mount --propagation=private --pid --fork --kill-child --mount-proc /bin/sh -ec "$2"
      for cgroup in /sys/fs/cgroup/"$1" /sys/fs/cgroup/*/"$1"; do
        [ ! -d "$cgroup" ] || find "$cgroup" -depth -type d -delete
      done
      """;

  /** The first process of the namespaces. Its {@code wait} also reaps orphans. */
  private static final String INIT =
      """
      for folder in /run /etc/docker /opt; do
        [ ! -d $folder ] || mount -t tmpfs tmpfs $folder
      done
      ip link set lo up
      exec 3<&0
      cat <&3 &
      echo ready
      wait $!
      """;

  private static final String PREREQUISITES =
      """
      for program in dockerd docker busybox iptables ip; do
        command -v $program >/dev/null || { echo "$program is not installed"; exit; }
      done
      if [ "$(id -u)" != 0 ] || ! unshare --mount --net --pid --fork --mount-proc true 2>/dev/null; then
        echo 'this user may not create namespaces; run as root'
      elif [ ! -w /sys/fs/cgroup/cgroup.procs ] && [ ! -w /sys/fs/cgroup/devices/cgroup.procs ]; then
        echo '/sys/fs/cgroup is missing or read-only'
      elif ! unshare --net iptables -t nat -A POSTROUTING -j MASQUERADE 2>/dev/null; then
        echo 'the kernel does not support NAT with iptables'
      fi
      """;

  private final Path folder;
  private final String cgroup = "serf-handler-test-" + UUID.randomUUID();
  private final Process supervisor;
  private final ProcessHandle init;
  private @Nullable Process daemon;

  private DockerDaemon(Path folder, String... network) throws IOException {
    this.folder = folder.toAbsolutePath();
    supervisor =
        new ProcessBuilder(
                concat(List.of(network), "/bin/sh", "-c", SUPERVISOR, "sh", cgroup, INIT))
            .redirectError(ProcessBuilder.Redirect.appendTo(logFile().toFile()))
            .start();
    if (!"ready".equals(supervisor.inputReader(StandardCharsets.UTF_8).readLine())) {
      throw new IOException("cannot create the namespaces of the Docker daemon: " + log());
    }
    init = supervisor.children().flatMap(ProcessHandle::children).findFirst().orElseThrow();
  }

  /** Returns the reason why no daemon can start on this machine, if there is one. */
  public static Optional<String> obstacle() {
    return Optional.of(ShortCommand.run(List.of("/bin/sh", "-c", PREREQUISITES)).strip())
        .filter(reason -> !reason.isEmpty())
        .map(reason -> "no Docker daemon can start here: " + reason);
  }

  /** Starts a daemon in the network namespace of a process, which must not be that of this JVM. */
  public static DockerDaemon inNetworkOf(long pid, Path folder, String... options) {
    if (network(pid).equals(network(ProcessHandle.current().pid()))) {
      throw new IllegalArgumentException("process " + pid + " has no private network namespace");
    }
    return create(folder, options, "nsenter", "--target=" + pid, "--net");
  }

  private static Path network(long pid) {
    try {
      return Files.readSymbolicLink(Path.of("/proc/" + pid + "/ns/net"));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static DockerDaemon create(Path folder, String[] options, String... network) {
    DockerDaemon docker;
    try {
      docker = new DockerDaemon(folder, network);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    try {
      docker.start(options);
      String image = docker.folder.resolve("image").toString();
      ShortCommand.run(List.of("/bin/sh", "-ec", MAKE_IMAGE, "sh", image));
      docker.run("import", "--change=CMD [\"serve\", \"80\"]", image + ".tar", IMAGE);
      return docker;
    } catch (RuntimeException e) {
      docker.close();
      throw e;
    }
  }

  /** Starts the daemon after {@link #stop}, and waits until it serves its API. */
  public void start(String... options) {
    List<String> command =
        concat(
            List.of("nsenter", "--target=" + init.pid(), "--mount", "--net", "--pid", "--"),
            "dockerd",
            "--host=unix://" + socket(),
            "--data-root=/run/docker-data",
            "--cgroup-parent=/" + cgroup);
    int begin = log().length();
    Process started;
    try {
      started =
          new ProcessBuilder(concat(command, options))
              .redirectErrorStream(true)
              .redirectOutput(ProcessBuilder.Redirect.appendTo(logFile().toFile()))
              .start();
    } catch (IOException e) {
      throw new UncheckedIOException("cannot start " + command, e);
    }
    daemon = started;
    Awaitility.await("the start of dockerd")
        .atMost(ChildLog.TIMEOUT)
        .pollInterval(ChildLog.POLL)
        .until(() -> !started.isAlive() || log().indexOf("API listen on", begin) >= 0);
    if (!started.isAlive()) {
      throw new IllegalStateException("dockerd has exited: " + log().substring(begin));
    }
  }

  /**
   * Stops the daemon with SIGTERM. It stops its containers, unless it has {@code --live-restore}.
   */
  public void stop() {
    if (daemon != null) {
      daemon.children().forEach(ProcessHandle::destroy);
      awaitEnd(daemon);
      daemon = null;
    }
  }

  /** Returns the socket of the Engine API. */
  public Path socket() {
    return folder.resolve("docker.sock");
  }

  /** Runs {@code docker ARGS}, which must succeed, and returns its output. */
  public String run(String... args) {
    // The user's variables and configuration could select another daemon, or add a proxy.
    List<String> client =
        List.of(
            "env",
            "-i",
            "PATH=" + System.getenv("PATH"),
            "docker",
            "--config=" + folder.resolve("docker-client"),
            "--host=unix://" + socket());
    return ShortCommand.run(concat(client, args)).strip();
  }

  /** Returns the main process of a running container, for a crash that bypasses the daemon. */
  public ProcessHandle process(String container) {
    // NSpid lists a process's IDs from the outermost namespace to that of the container.
    String ids = "NSpid:.*\t" + run("inspect", "--format={{.State.Pid}}", container) + "\t1";
    return init.descendants()
        .filter(process -> status(process).anyMatch(line -> line.matches(ids)))
        .findFirst()
        .orElseThrow(() -> new IllegalStateException(container + " has no process"));
  }

  private static Stream<String> status(ProcessHandle process) {
    try {
      return Files.readAllLines(Path.of("/proc/" + process.pid() + "/status")).stream();
    } catch (IOException e) {
      return Stream.empty(); // The process has ended.
    }
  }

  /** Returns the daemon's output since its first start. */
  public String log() {
    try {
      return new String(Files.readAllBytes(logFile()), StandardCharsets.UTF_8);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private Path logFile() {
    return folder.resolve("dockerd.log");
  }

  /** Kills the daemon and all containers, and removes their data and cgroups. */
  @Override
  public void close() {
    try {
      supervisor.getOutputStream().close();
    } catch (IOException e) {
      throw new UncheckedIOException("cannot end the namespaces of the Docker daemon", e);
    }
    awaitEnd(supervisor);
  }

  private static void awaitEnd(Process process) {
    process.onExit().orTimeout(ChildLog.TIMEOUT.toSeconds(), TimeUnit.SECONDS).join();
  }

  private static List<String> concat(List<String> first, String... rest) {
    List<String> all = new ArrayList<>(first);
    all.addAll(List.of(rest));
    return all;
  }
}
