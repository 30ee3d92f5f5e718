package io.github.serfhandler.app;

import io.github.serfhandler.app.cli.StandardStreams;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;

/**
 * Runs the commands that must start fast beside a {@link CannedAgent}, so that the JVM can record
 * the classes that they load. Their input comes from {@code scripts/make-archive}. Ends with status
 * 1 if a command fails.
 */
final class TrainingRun {
  /** By then the agent has written its files, and has looked again. */
  private static final int MEMBER_READS = 8;

  private TrainingRun() {}

  /**
   * Runs {@code event}, with {@code members}; {@code agent}, with {@code etcd}; or for {@code
   * ports} an agent with API and DNS.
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
      // Where an image is made, this interface may be down. Each command would wait for the agent.
      Runtime.getRuntime().halt(1);
    }
    // An installed program reads a settings file at every start.
    Path settings = Path.of(System.getenv("SERF_HANDLER_CONFIG"));
    Files.writeString(settings, "# Comment.\nrpc: {addr: '" + address + "', timeout: 10s}\n");
    // With flags and without: a class that is not in the archive costs 3 ms, to open the jar.
    String rpcAddr = "--rpc-addr=" + address;
    String confDir = "--conf-dir=" + System.getenv("SERF_HANDLER_CONF_DIR");
    int status = 0;
    for (int i = 0; i < 2; i++) { // There is something to write, then there is not.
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
      // The services are made up: no connections to their ports.
      Files.writeString(settings, "uses: []\n", StandardOpenOption.APPEND);
    }
    if (command.equals("agent")) {
      agent.exitAfter(MEMBER_READS);
    } else if (command.equals("ports")) {
      int api = freePort();
      int dns = freePort();
      String ports = "api.listen: 127.0.0.1:%d%ndns.listen: 127.0.0.1:%d%n";
      Files.writeString(settings, ports.formatted(api, dns), StandardOpenOption.APPEND);
      new CannedClient(api, dns).start();
    }
    // As every start begins and ends; it does not return.
    Main.main(new String[] {command.equals("event") ? command : "agent"});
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
