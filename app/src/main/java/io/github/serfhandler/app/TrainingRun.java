package io.github.serfhandler.app;

import io.github.serfhandler.app.cli.StandardStreams;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.membership.Keyring;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;

/**
 * Runs the commands that must start quickly against a {@link CannedAgent}, so that the JVM can
 * record the classes they load in a class archive. Their input comes from {@code
 * scripts/make-archive}. Exits with status 1 if a command fails.
 */
final class TrainingRun {
  /** Number of member list reads after which the daemon has written its files and polled again. */
  private static final int MEMBER_READS = 8;

  private TrainingRun() {}

  /**
   * Runs the training named by the first argument: {@code event} (includes {@code members}), {@code
   * agent} (includes {@code etcd}), or {@code ports} (the daemon with the API, DNS, the peer port
   * and a service).
   */
  public static void main(String[] args) throws IOException {
    String command = args[0];
    CannedAgent agent = new CannedAgent();
    agent.start();
    String address = agent.address();
    int port = Integer.parseInt(address.substring(address.indexOf(':') + 1));
    try {
      new Socket(InetAddress.getLoopbackAddress(), port).close();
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
    if (command.equals("agent")) {
      agent.exitAfter(MEMBER_READS);
    } else if (command.equals("ports")) {
      int api = freePort();
      int dns = freePort();
      String ports = "api.listen: 127.0.0.1:%d%ndns.listen: 127.0.0.1:%d%n";
      Files.writeString(settings, ports.formatted(api, dns), StandardOpenOption.APPEND);
      addNodeSettings(settings);
      new CannedClient(api, dns).start();
    }
    // Cover the normal entry and exit path. This call does not return.
    Main.main(new String[] {command.equals("event") ? command : "agent"});
  }

  /**
   * Adds what a node has that was set up with {@code init}: a keyring, the peer port and a service.
   */
  private static void addNodeSettings(Path settings) throws IOException {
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
    return SerfHandlerProgram.cli(List.of(), StandardStreams.err()).run(args);
  }
}
