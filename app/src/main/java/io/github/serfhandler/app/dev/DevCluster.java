package io.github.serfhandler.app.dev;

import io.github.serfhandler.app.settings.LocalPorts;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A private cluster of 1 to 9 real Serf agents on the loopback interface. Thread-safe.
 *
 * <p>It is isolated from every other Serf agent. Its RPC ports are free ports from 17373 upwards,
 * never Serf's 7373, where other programs expect this machine's Serf agent. The first Serf agent
 * gossips on {@code 127.0.0.1}, so that its services may listen there, and the others on {@code
 * 127.0.0.12} and up. They use no mDNS, and a key unique to this cluster.
 *
 * <p>Configuration files and logs are kept in a temporary directory that only this user can read.
 * {@link #close} removes it.
 */
public final class DevCluster implements AutoCloseable {
  /** The preferred RPC port of the first Serf agent. */
  public static final int FIRST_RPC_PORT = 17373;

  /** The name of the first node. */
  public static final String FIRST = "dev1";

  private static final int FIRST_GOSSIP_PORT = 17946;

  private static final int MAX_PORTS = 200;
  private static final int POLL_MILLIS = 20;

  private final Path serf;
  private final List<String> products;
  private final Map<String, String> environment;
  private final BooleanSupplier cancelled;
  private final long deadline;
  private final Path directory = createDirectory();
  private final String encryptKey;
  private final List<ChildAgent> agents = new ArrayList<>();
  private final List<Process> handlers = new ArrayList<>();
  private final Map<String, String> apis = new HashMap<>();
  private @Nullable InetSocketAddress firstGossip;
  private Closeable announcement = () -> {};

  private DevCluster(
      Path serf,
      List<String> products,
      Map<String, String> environment,
      Duration timeout,
      BooleanSupplier cancelled)
      throws IOException {
    this.serf = serf;
    this.products = products;
    this.environment = environment;
    this.cancelled = cancelled;
    this.deadline = System.nanoTime() + timeout.toNanos();
    byte[] key = new byte[16];
    new SecureRandom().nextBytes(key);
    encryptKey = Base64.getEncoder().encodeToString(key);
  }

  private static Path createDirectory() throws IOException {
    try {
      return Files.createTempDirectory(RunningClusters.PREFIX);
    } catch (IOException e) {
      throw new IOException(
          "cannot create a temporary directory: %s; in a read-only container, add: --tmpfs /tmp"
              .formatted(e.getMessage()),
          e);
    }
  }

  /**
   * Starts the Serf agents and waits until all of them are running. Connects to no other Serf
   * agent.
   *
   * @param rpcAddr the RPC address of the first Serf agent, resolved or not; by default a free port
   * @param nodes the number of Serf agents, 1 to 9
   * @param products the products of all nodes, which then have no services; none for the examples
   * @param timeout the total time allowed for starting all of them
   * @param environment the environment variables used to find programs
   * @param cancelled whether to give up
   * @throws IOException if they cannot be started; the message is one line with the remedy, and
   *     nothing is left running
   */
  public static DevCluster start(
      Optional<InetSocketAddress> rpcAddr,
      int nodes,
      List<String> products,
      Duration timeout,
      Map<String, String> environment,
      BooleanSupplier cancelled)
      throws IOException, InterruptedException {
    InetSocketAddress wanted = rpcAddr.isPresent() ? usable(rpcAddr.get()) : null;
    Path serf =
        Executables.find("serf", environment)
            .orElseThrow(() ->
                new IOException(
                    "serf is not installed; --dev needs it. Run: apt-get install serf"));
    DevCluster cluster = new DevCluster(serf, products, environment, timeout, cancelled);
    try {
      int port = FIRST_RPC_PORT;
      for (int number = 1; number <= nodes; number++) {
        port = 1 + cluster.startAgent(number, number == 1 ? wanted : null, port);
      }
      return cluster;
    } catch (IOException | InterruptedException | RuntimeException e) {
      cluster.close();
      throw e;
    }
  }

  /**
   * Starts serf-handler beside every Serf agent except the first, which this process serves itself.
   *
   * @param launcher the program, resolved against the current directory
   * @param environment the only variables that it receives
   * @param apiPort the port of the HTTP API at the address of each node; empty for no API
   * @param peerPort the peer port at the address of each node
   */
  public void startHandlers(
      String launcher,
      Map<String, String> environment,
      OptionalInt apiPort,
      int peerPort,
      String peerSecret)
      throws IOException {
    Path secretFile = Files.writeString(directory.resolve("peer.secret"), peerSecret);
    for (int number = 2; number <= agents.size(); number++) {
      ChildAgent node = agents.get(number - 1);
      List<String> command = new ArrayList<>(List.of(launcher, "agent", "--config=/dev/null"));
      command.add("--rpc-addr=" + node.address());
      command.add("--conf-dir=" + directory.resolve(node.name()));
      command.add("--peer-listen=" + ChildAgent.address(freeAddress(host(number), peerPort)));
      command.add("--peer-secret-file=" + secretFile);
      if (apiPort.isPresent()) {
        String api = ChildAgent.address(freeAddress(host(number), apiPort.getAsInt()));
        command.addAll(List.of("--api-listen=" + api, "--api-kv=on"));
        apis.put(node.name(), api);
      }
      handlers.add(ChildAgent.start(command, directory, handlerLog(node.name()), environment));
    }
  }

  /** Makes {@link RunningClusters} find this cluster, which the given shell commands select. */
  public void announce(List<String> commands) throws IOException {
    announcement = RunningClusters.announce(directory, commands);
  }

  /** Returns the Serf agents in start order. */
  public List<ChildAgent> nodes() {
    return List.copyOf(agents);
  }

  /** Returns the address of the HTTP API that {@link #startHandlers} has given to a node. */
  public Optional<String> api(ChildAgent node) {
    return Optional.ofNullable(apis.get(node.name()));
  }

  /** Returns whether the nodes announce example services. */
  public boolean hasExamples() {
    return products.isEmpty();
  }

  /** Returns the log file of a daemon that {@link #startHandlers} has started. */
  public Path handlerLog(String node) {
    return directory.resolve(node + "-handler.log");
  }

  /** Returns the temporary directory. */
  public Path directory() {
    return directory;
  }

  /** Returns the wrapper process of the first Serf agent, which exits when that agent does. */
  public Process first() {
    return agents.get(0).process();
  }

  /** Stops all Serf agents and removes their files. */
  @Override
  public void close() {
    handlers.forEach(ChildAgent::end);
    for (int i = agents.size() - 1; i >= 0; i--) {
      agents.get(i).close();
    }
    agents.clear();
    // Remove the files left by programs that exited on their own.
    try {
      announcement.close();
      try (Stream<Path> files = Files.walk(directory)) {
        files.sorted(Comparator.reverseOrder()).forEach(file -> file.toFile().delete());
      }
    } catch (IOException | UncheckedIOException e) {
      return; // The programs have already removed the files.
    }
  }

  /**
   * Starts a Serf agent at the wanted address, or else at the first free port from {@code port}
   * upwards. Returns its RPC port.
   */
  private int startAgent(int number, @Nullable InetSocketAddress wanted, int port)
      throws IOException, InterruptedException {
    InetSocketAddress rpc = wanted != null ? wanted : freeAddress(host(1), port);
    InetSocketAddress gossip = freeAddress(host(number), FIRST_GOSSIP_PORT);
    String name = "dev" + number;
    Map<String, String> tags =
        hasExamples() ? tags(number) : Map.of("products", String.join(":", products));
    String config = ChildAgent.config(name, tags, gossip, rpc, encryptKey, firstGossip);
    ChildAgent agent = ChildAgent.start(serf, name, rpc, config, directory, environment);
    agents.add(agent);
    while (!agent.isRunning()) {
      if (cancelled.getAsBoolean()) {
        throw new InterruptedException("stopped while starting the Serf agents");
      }
      boolean isLate = System.nanoTime() - deadline > 0;
      boolean ended = agent.process().waitFor(POLL_MILLIS, TimeUnit.MILLISECONDS);
      if (ended
          && !isLate
          && agent.lastLogLine().contains("already in use")
          && (wanted == null || LocalPorts.isFree(wanted))) {
        // Another program took a port after it was found to be free.
        agents.remove(agent);
        agent.close();
        return startAgent(number, wanted, port);
      }
      if (ended || isLate) {
        throw new IOException(
            "the Serf agent %s did not start: %s".formatted(name, agent.lastLogLine()));
      }
    }
    firstGossip = firstGossip == null ? gossip : firstGossip;
    return rpc.getPort();
  }

  /**
   * Returns the tags of a node with example services. The first node, whose view the files show,
   * belongs to shop and can observe the service {@code public} of blog.
   */
  static Map<String, String> tags(int number) {
    if (number == 1) {
      return Map.of("products", "shop", "svc", "shop/web:8080,blog/public:9090");
    }
    return Map.of(
        "products",
        "shop:blog",
        "svc",
        number % 2 == 0
            ? "shop/db:5432,blog/db:5433,blog/public:9090"
            : "shop/web:8080,shop/db:5432,blog/web:8081");
  }

  private static InetSocketAddress usable(InetSocketAddress address) throws IOException {
    InetSocketAddress resolved =
        new InetSocketAddress(InetAddress.getByName(address.getHostString()), address.getPort());
    if (!resolved.getAddress().isLoopbackAddress()) {
      throw new IOException(
          ChildAgent.address(resolved)
              + " is not a loopback address; --dev listens only on loopback addresses, so remove --rpc-addr");
    }
    if (!LocalPorts.isFree(resolved)) {
      throw new IOException(
          ChildAgent.address(resolved)
              + " is in use; --dev starts its own Serf agents and cannot use an existing one. Remove --rpc-addr to use a free port");
    }
    return resolved;
  }

  /** Returns the address of the node with this number. */
  private static InetAddress host(int number) throws IOException {
    return InetAddress.getByAddress(new byte[] {127, 0, 0, (byte) (number == 1 ? 1 : 10 + number)});
  }

  /** Returns the first port of 127.0.0.1 at or above this one that is free for TCP and UDP. */
  public static InetSocketAddress freeAddress(int port) throws IOException {
    return freeAddress(host(1), port);
  }

  /** Returns the first address at or above a port that is free for TCP and UDP. */
  static InetSocketAddress freeAddress(InetAddress host, int port) throws IOException {
    for (int candidate = port; candidate < port + MAX_PORTS; candidate++) {
      InetSocketAddress address = new InetSocketAddress(host, candidate);
      if (LocalPorts.isFree(address)) {
        return address;
      }
    }
    throw new IOException(
        "%s has no free port at or above %d".formatted(host.getHostAddress(), port));
  }
}
