package io.github.serfhandler.app.setup;

import io.github.serfhandler.app.settings.Origin;
import io.github.serfhandler.app.setup.SystemFile.Access;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.membership.JoinHost;
import io.github.serfhandler.membership.SigningPolicy;
import io.github.serfhandler.util.Addresses;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The files that {@code init} and {@code join} write, and {@code leave} deletes. Stateless. */
public final class NodeFiles {
  public static final String SERF_UNIT = "serf";
  public static final String DAEMON_UNIT = "serf-handler";

  public static final String SETUP = "/etc/serf-handler/" + NodeSetup.FILE;
  public static final String KEYRING = "/etc/serf-handler/keyring.json";
  public static final String SETTINGS = "/etc/serf-handler/serf-handler.yml";

  public static final int SERF_PORT = 7946;

  static final int PEER_PORT = JoinHost.DEFAULT_PORT;
  public static final String CONF_DIR = "/var/lib/serf-handler";
  static final String RPC_KEY = "/etc/serf-handler/rpc.key";
  static final String DROP_IN = SETTINGS + ".d/cluster.yml";
  static final String DOCKER_DROP_IN = SETTINGS + ".d/cluster-docker.yml";
  static final String DOCKER_UNIT_DROP_IN =
      "/etc/systemd/system/serf-handler.service.d/cluster-docker.conf";
  static final String SERF_DIRECTORY = "/etc/serf";
  static final String SERF_CONFIG = SERF_DIRECTORY + "/serf-handler.json";
  public static final String SERF_UNIT_FILE = "/etc/systemd/system/serf.service";

  /** The first line of the files that can have comments. The package's postrm looks for it too. */
  static final String MARK = "# Written by serf-handler init or join, which overwrite any changes.";

  /**
   * The files that {@code leave} deletes, in an order that keeps the settings valid. The keyring is
   * last, because the machine counts as a member while it exists.
   */
  public static final List<String> DELETED_ON_LEAVE =
      List.of(
          DOCKER_DROP_IN,
          DOCKER_UNIT_DROP_IN,
          DROP_IN,
          SERF_UNIT_FILE,
          SERF_CONFIG,
          RPC_KEY,
          KEYRING);

  private static final Pattern SERF_START =
      Pattern.compile("(?m)^ExecStart=\"(.+)\" agent -config-dir=" + SERF_DIRECTORY + "/$");

  private NodeFiles() {}

  static SystemFile setup(NodeSetup setup) {
    return SystemFile.of(SETUP, setup.json());
  }

  /** Returns the keyring. Serf keeps the file's owner and permissions when it rewrites it. */
  static SystemFile keyring(String json) {
    return new SystemFile(KEYRING, json, Access.SERVICE);
  }

  static SystemFile rpcKey(String key) {
    return new SystemFile(RPC_KEY, key + "\n", Access.SERVICE);
  }

  static SystemFile serfConfig(NodeSetup setup, String rpcKey) {
    JsonObject.Builder json = JsonObject.builder();
    if (!setup.name().isEmpty()) {
      json.put("node_name", setup.name());
    }
    json.put("bind", bind(setup.advertise()));
    JsonObject.Builder tags =
        JsonObject.builder().put("products", String.join(":", setup.products()));
    if (!setup.zone().isEmpty()) {
      tags.put("zone", setup.zone());
    }
    if (!setup.role().isEmpty()) {
      tags.put("role", setup.role());
    }
    if (setup.isEphemeral()) {
      tags.put(Node.EPHEMERAL_TAG, "true");
    }
    json.put("keyring_file", KEYRING)
        .put("rpc_auth", rpcKey)
        // A restart of Serf must not take the node's instances out of rotation.
        .put("skip_leave_on_interrupt", true)
        .put("tags", tags.build());
    return serfConfig(json.build());
  }

  static SystemFile serfConfig(JsonObject json) {
    return new SystemFile(SERF_CONFIG, json.indented() + "\n", Access.ROOT);
  }

  /** Returns the address and port at which Serf listens. */
  public static String bind(AddressChoice choice) {
    return Addresses.text(new InetSocketAddress(choice.address().ip(), SERF_PORT));
  }

  /** Returns a unit that overrides that of a Serf package, so that the binary alone is enough. */
  static SystemFile serfUnit(Path program) {
    return upgradedSerfUnit(
        """
        %s
        [Unit]
        Description=Serf agent for serf-handler
        After=network.target
        StartLimitIntervalSec=0

        [Service]
        ExecStart="%s" agent -config-dir=%s/
        KillSignal=SIGINT
        # Serf exits if its interface has no address yet.
        Restart=always
        RestartSec=2

        [Install]
        WantedBy=multi-user.target
        """
            .formatted(MARK, program, SERF_DIRECTORY));
  }

  /** Returns the program in a unit of {@link #serfUnit}; empty if the user wrote the command. */
  public static Optional<String> serfProgram(String unit) {
    Matcher start = SERF_START.matcher(unit);
    return unit.startsWith(MARK) && start.find() ? Optional.of(start.group(1)) : Optional.empty();
  }

  /** Returns the unit with another program, unless the user wrote its command. */
  static String withSerfProgram(String unit, Path program) {
    return serfProgram(unit)
        .map(old -> unit.replace("ExecStart=\"" + old + '"', "ExecStart=\"" + program + '"'))
        .orElse(unit);
  }

  /** Adds the lines that the unit of an earlier release lacks, and keeps all others. */
  static SystemFile upgradedSerfUnit(String unit) {
    String added = "";
    boolean hasOwnPriority =
        (unit.contains("\nNice=") && !unit.contains("\nNice=-10\n"))
            || unit.contains("\nCPUShares=");
    if (!unit.contains("\nCPUWeight=") && !hasOwnPriority) {
      added +=
          "# Nice= has no effect between units that the kernel schedules as groups.\nCPUWeight=1000\n";
    }
    if (!unit.contains("\nNice=")) {
      added +=
          "# Other nodes declare this one failed if a busy CPU delays Serf's responses.\nNice=-10\n";
    }
    if (!unit.contains("prepare-serf")) {
      added +=
          "# Chooses the address. If this fails, Serf tries its last one.\nExecStartPre=-serf-handler prepare-serf\n";
    }
    return SystemFile.of(SERF_UNIT_FILE, unit.replace("[Service]\n", "[Service]\n" + added));
  }

  static SystemFile dockerDropIn(DockerSocket socket) {
    return SystemFile.of(
        DOCKER_DROP_IN,
        "%s\ndocker.socket: '%s'\n".formatted(MARK, socket.path().replace("'", "''")));
  }

  /** Returns the unit's drop-in. The service does not start if the group has been deleted. */
  static SystemFile dockerUnitDropIn(DockerSocket socket) {
    return SystemFile.of(
        DOCKER_UNIT_DROP_IN,
        """
        %s
        # The group of the Docker socket. Access to this socket is equivalent to root access.
        [Service]
        SupplementaryGroups=%d
        """
            .formatted(MARK, socket.groupId()));
  }

  /** Returns whether a value comes from the drop-in that {@code init} and {@code join} write. */
  public static boolean isDropIn(Origin origin) {
    return origin.location().contains(DROP_IN + ":");
  }

  static SystemFile dropIn(NodeSetup setup) {
    return SystemFile.of(
        DROP_IN,
        """
        %s
        # Settings in %s take precedence.
        conf_dir: %s
        api.socket: /run/serf-handler/api.sock
        rpc.auth_file: %s
        keyring_file: %s
        peer.listen: 0.0.0.0:%d
        """
                .formatted(MARK, SETTINGS, CONF_DIR, RPC_KEY, KEYRING, PEER_PORT)
            + setup.signing().map(NodeFiles::settings).orElse(""));
  }

  private static String settings(SigningPolicy policy) {
    return "config.trusted: ['%s']\nconfig.fleet: '%s'\n"
        .formatted(policy.keysText().replace(",", "', '"), policy.clusterName().replace("'", "''"));
  }
}
