package io.github.serfhandler.app.training;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.app.Main;
import io.github.serfhandler.app.cli.StandardStreams;
import io.github.serfhandler.app.commands.Commands;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.membership.Keyring;
import io.github.serfhandler.problem.ProblemList;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.concurrent.locks.LockSupport;

/**
 * Runs the commands that must start quickly against a {@link CannedAgent}, so that the JVM can
 * record the classes they load in a class archive. Their input comes from {@code
 * scripts/runtime/make-archive}. Exits with status 1 if the training fails.
 */
final class TrainingRun {
  /** The everyday commands, which run against a daemon in another process. */
  private static final String[] COMMANDS = {
    "status",
    "status --json",
    "services",
    "services p/job",
    "services --json",
    "nodes",
    "checks",
    "tags list",
    "drain p/job",
    "why p/job",
    "status",
    "undrain p/job",
    "history",
    "config set p/db user=a",
    "config get p/db",
    "config list",
    "config history p/db",
    "config status",
  };

  /** Classes that a daemon loads after its self-test, which passes only with a real Serf agent. */
  private static final String[] CLASSES_AFTER_SELF_TEST = {
    "io.github.serfhandler.service.replication.RecordRequests$Pending",
    "io.github.serfhandler.service.replication.RecordResponses$IncomingRequest",
  };

  /** The longest path of a Unix socket, with a margin. */
  private static final int MAX_SOCKET_BYTES = 90;

  private static final int START_MILLIS = 120_000;
  private static final int POLL_MILLIS = 50;

  private TrainingRun() {}

  /**
   * Runs the training named by the first argument: {@code event} (includes {@code members}), {@code
   * agent} (includes {@code etcd}), {@code ports} (the daemon with the API, DNS, the peer port and
   * a service), or {@code commands}.
   */
  public static void main(String[] args)
      throws IOException, InterruptedException, ClassNotFoundException {
    String command = args[0];
    CannedAgent agent = new CannedAgent(!command.equals("event"));
    agent.start();
    String address = "127.0.0.1:" + agent.port();
    try {
      new Socket(InetAddress.getLoopbackAddress(), agent.port()).close();
    } catch (IOException e) {
      // The loopback interface may be down during an image build. Every command would then wait for
      // the Serf agent.
      Runtime.getRuntime().halt(1);
    }
    // An installed program reads a settings file at every start.
    Path settings = Path.of(System.getenv("SERF_HANDLER_CONFIG"));
    Files.writeString(settings, "# Comment.\nrpc: {addr: '" + address + "', timeout: 10s}\n");
    // Run with and without flags: a class missing from the archive costs 3 ms to open the jar.
    String rpcAddr = "--rpc-addr=" + address;
    String confDir = "--conf-dir=" + System.getenv("SERF_HANDLER_CONF_DIR");
    int status = 0;
    // The first iteration writes the files, and the second finds them unchanged.
    for (int i = 0; i < 2; i++) {
      if (command.equals("event")) {
        status |= run("members");
        status |= run(command, rpcAddr, confDir, "--products=product1");
        status |= run(command);
      } else if (command.equals("agent")) {
        status |= run("etcd", rpcAddr, confDir);
        status |= run("etcd");
      }
    }
    if (status != 0) {
      Runtime.getRuntime().halt(status);
    }
    if (!command.equals("event")) {
      // The services are fictitious, so do not connect to their ports.
      Files.writeString(settings, "uses: []\n", StandardOpenOption.APPEND);
    }
    if (command.equals("agent") || command.equals("ports")) {
      for (String name : CLASSES_AFTER_SELF_TEST) {
        Class.forName(name);
      }
    }
    if (command.equals("agent")) {
      new Thread(
              () -> {
                awaitDaemon();
                awaitDeferredWork();
                System.exit(0);
              })
          .start();
    } else if (command.equals("commands")) {
      addNodeSettings(settings, agent);
      runCommands();
    } else if (command.equals("ports")) {
      int api = freePort();
      int dns = freePort();
      String ports = "api.listen: 127.0.0.1:%d%ndns.listen: 127.0.0.1:%d%n";
      Files.writeString(settings, ports.formatted(api, dns), StandardOpenOption.APPEND);
      addNodeSettings(settings, agent);
      new CannedClient(api, dns).start();
    }
    // Cover the normal entry and exit path. This call does not return.
    Main.main(
        new String[] {
          switch (command) {
            case "event" -> command;
            case "commands" -> "members";
            default -> "agent";
          }
        });
  }

  private static void runCommands() throws IOException, InterruptedException {
    // The classes of a daemon in this process would enlarge the archive and slow down each command.
    Process daemon =
        new ProcessBuilder(
                System.getProperty("java.home") + "/bin/java",
                "-XX:TieredStopAtLevel=1",
                "-XX:+UseSerialGC",
                "-XX:-UsePerfData",
                "-Xmx256m",
                System.getProperty("training.daemon.archive", "-Xshare:auto"),
                "-cp",
                System.getProperty("java.class.path"),
                ChildDaemon.class.getName())
            .redirectOutput(Redirect.INHERIT)
            .redirectError(Redirect.INHERIT)
            .start();
    try {
      awaitDaemon();
      for (String line : COMMANDS) {
        // A command that reports a problem of this machine has loaded its classes too.
        int unused = run(line.split(" ", -1));
      }
    } finally {
      daemon.destroyForcibly().waitFor();
    }
  }

  /** A daemon that exits when its input closes, so that it cannot outlive the training. */
  static final class ChildDaemon {
    private ChildDaemon() {}

    public static void main(String[] args) throws IOException {
      new Thread(() -> Main.main(new String[] {"agent"})).start();
      int unused = System.in.read();
      Runtime.getRuntime().halt(0);
    }
  }

  /** Waits until the daemon has written its first files, or ends this process. */
  static void awaitDaemon() {
    Path conf = Path.of(System.getenv("SERF_HANDLER_CONF_DIR"));
    Path problems = conf.resolve(StateFile.FOLDER).resolve(ProblemList.STATUS_FILE);
    for (int waited = 0;
        !Files.exists(conf.resolve("services.json")) || !Files.exists(problems);
        waited += POLL_MILLIS) {
      if (waited > START_MILLIS) {
        Runtime.getRuntime().halt(1);
      }
      pause(POLL_MILLIS);
    }
  }

  /** Leaves the daemon time for the work that follows a start, such as its first digests. */
  static void awaitDeferredWork() {
    pause(1500);
  }

  static void pause(int millis) {
    LockSupport.parkNanos(millis * 1_000_000L);
  }

  /**
   * Adds what a node has that was set up with {@code init}: a keyring, the peer port, the API
   * socket and a service.
   */
  private static void addNodeSettings(Path settings, CannedAgent agent) throws IOException {
    agent.encrypt();
    String socket = JsonValue.of(settings.resolveSibling("api.sock").toString()).compact();
    if (socket.getBytes(UTF_8).length <= MAX_SOCKET_BYTES) {
      Files.writeString(settings, "api.socket: " + socket + "\n", StandardOpenOption.APPEND);
    }
    Path keyring = Files.createTempFile(settings.toAbsolutePath().getParent(), "keyring", ".json");
    Files.writeString(keyring, Keyring.generate().json());
    String node =
        "keyring_file: %s%npeer.listen: 127.0.0.1:%d%nservices: [{name: p/job, tags: [a], meta: {b: c}}]%n";
    Files.writeString(
        settings,
        node.formatted(JsonValue.of(keyring.toString()).compact(), freePort()),
        StandardOpenOption.APPEND);
  }

  private static int freePort() throws IOException {
    try (ServerSocket free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      return free.getLocalPort();
    }
  }

  private static int run(String... args) {
    return Commands.cli(List.of(), StandardStreams.err()).run(args);
  }
}
