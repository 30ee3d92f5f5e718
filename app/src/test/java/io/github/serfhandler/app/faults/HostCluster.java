package io.github.serfhandler.app.faults;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.github.serfhandler.app.Programs;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The {@link Host}s of a test, with their network and their disks. A harness builds the machines,
 * writes their settings, and starts their programs; {@link #close} removes everything. Thread-safe,
 * except for {@link #addSpare}.
 *
 * <pre>{@code
 * try (HostCluster machines = HostCluster.builder(temp, programs).build("lb1", "web1")) {
 *   machines.hosts().forEach(host -> host.write("serf-handler.yml", host.here(SETTINGS)));
 *   machines.startSerf();
 *   machines.startDaemons();
 * }
 * }</pre>
 */
final class HostCluster implements AutoCloseable {
  private static final String KEYRING = "[\"c29hay10ZXN0LWtleS0xNg==\"]";
  private static final Path FLAGS_SCRIPT =
      Path.of("../scripts/runtime/archive.sh").toAbsolutePath();

  private final Builder options;
  private final HostNetwork network;
  private final int members;

  /** The members and then the spare machines, in the order of their addresses. */
  private final List<Host> machines = new ArrayList<>();

  private final Map<Host, StallableDisk> disks = new HashMap<>();

  /** Returns a builder for machines that each get a folder in {@code temp}. */
  static Builder builder(Path temp, Programs programs) {
    return new Builder(temp, programs);
  }

  /**
   * The options of a cluster. By default, the machines share one network, do not encrypt, and run
   * the jar in {@code target}. Confined to the test's thread.
   */
  static final class Builder {
    private final Path temp;
    private final Programs programs;
    private Path jar = Path.of("target", "serf-handler.jar").toAbsolutePath();
    private boolean hasZones;
    private Duration roundTrip = Duration.ZERO;
    private boolean hasDisks;
    private boolean hasLauncherFlags;

    private Builder(Path temp, Programs programs) {
      this.temp = temp;
      this.programs = programs;
    }

    /** Runs the daemons from another jar. */
    @CanIgnoreReturnValue
    Builder jar(Path jar) {
      this.jar = jar;
      return this;
    }

    /**
     * Creates the zones {@code east} and {@code west}, with a slow link between them. The name of
     * each machine must consist of its zone and a number.
     */
    @CanIgnoreReturnValue
    Builder twoZones(Duration roundTrip) {
      this.hasZones = true;
      this.roundTrip = roundTrip;
      return this;
    }

    /**
     * Gives each machine a {@link StallableDisk}, and encrypts gossip with the key in {@code
     * FOLDER/disk/keyring.json}.
     */
    @CanIgnoreReturnValue
    Builder disksWithKeyring() {
      hasDisks = true;
      return this;
    }

    /** Runs the daemons with the launcher's JVM flags, on which their memory usage depends. */
    @CanIgnoreReturnValue
    Builder launcherFlags() {
      hasLauncherFlags = true;
      return this;
    }

    /** Creates machines on which nothing runs yet, with addresses from 10.99.0.1 upwards. */
    HostCluster build(String... names) {
      HostCluster cluster = new HostCluster(this, names.length);
      try {
        if (hasZones) {
          cluster.dropBetweenZones("");
          cluster.network.linkWithDelay("east", "west", roundTrip, cluster.dropped());
        }
        List.of(names).forEach(cluster::add);
        return cluster;
      } catch (RuntimeException | AssertionError e) {
        cluster.close();
        throw e;
      }
    }
  }

  private HostCluster(Builder options, int members) {
    this.options = options;
    this.members = members;
    this.network = options.hasZones ? new HostNetwork("east", "west") : new HostNetwork("lan");
  }

  private void add(String name) {
    Path folder;
    try {
      folder = Files.createDirectory(options.temp.resolve(name));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    String bridge = options.hasZones ? name.replaceFirst("\\d+$", "") : "lan";
    Namespaces enclosure = network.add(bridge);
    String address = "10.99.0." + (machines.size() + 1);
    String[] flags = options.hasLauncherFlags ? readLauncherFlags(enclosure) : new String[0];
    Host host = new Host(name, address, enclosure, options.programs, folder, options.jar, flags);
    machines.add(host);
    if (options.hasZones) {
      host.addTag("zone", bridge);
    }
    if (options.hasDisks) {
      disks.put(host, new StallableDisk(host));
      String ignored =
          host.run(host.here("umask 077; echo \"$1\" >FOLDER/disk/keyring.json"), KEYRING);
      host.configureSerf(name, host.here("\"keyring_file\": \"FOLDER/disk/keyring.json\","));
    }
  }

  private static String[] readLauncherFlags(Namespaces machine) {
    return machine
        .run(". \"$1\"; resident_flags; echo $jvm_flags", FLAGS_SCRIPT.toString())
        .strip()
        .split(" ", -1);
  }

  /** Adds a machine to the network that is not one of the {@link #hosts}. */
  Host addSpare(String name) {
    add(name);
    return machines.get(machines.size() - 1);
  }

  /** Returns the machines in the order in which the builder received their names. */
  List<Host> hosts() {
    return List.copyOf(machines.subList(0, members));
  }

  Host host(String name) {
    return machines.stream().filter(host -> host.name().equals(name)).findFirst().orElseThrow();
  }

  StallableDisk disk(Host host) {
    return disks.get(host);
  }

  /** Starts all Serf agents, without waiting for them. */
  void startSerf() {
    hosts().forEach(host -> host.serf().start());
  }

  /** Waits until all Serf agents see each other. */
  void awaitAllAlive() {
    hosts().forEach(host -> host.awaitMembers("alive", members));
  }

  /** Waits until all Serf agents see each other, and then starts serf-handler on each machine. */
  void startDaemons() {
    awaitAllAlive();
    hosts().forEach(host -> host.agent().start());
  }

  /** Disconnects a machine from the network, so that connection attempts get no response. */
  void unplug(Host host) {
    network.unplug(cable(host));
  }

  void plug(Host host) {
    network.plug(cable(host));
  }

  private String cable(Host host) {
    return "to" + (machines.indexOf(host) + 1);
  }

  /** Selects the packets to drop between the zones: {@code all}, a port, or none if empty. */
  void dropBetweenZones(String packets) {
    try {
      Path ignored = Files.writeString(dropped(), packets);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private Path dropped() {
    return options.temp.resolve("dropped");
  }

  /** Returns the last lines of the logs of serf-handler and Serf, for failure messages. */
  String logs() {
    StringBuilder logs = new StringBuilder();
    for (Host host : machines) {
      logs.append(tail(host.name(), host.agent().log()));
      logs.append(tail("Serf on " + host.name(), host.serf().log()));
    }
    return logs.toString();
  }

  /** Returns the last lines of a log under a heading. */
  static String tail(String heading, String log) {
    List<String> lines = log.lines().toList();
    List<String> last = lines.subList(Math.max(0, lines.size() - 60), lines.size());
    return "\n-- " + heading + ":\n" + String.join("\n", last);
  }

  /** Thaws the disks, kills all programs, and removes the network. */
  @Override
  public void close() {
    disks.values().forEach(StallableDisk::close);
    machines.forEach(Host::powerOff);
    network.close();
  }
}
