package io.github.serfhandler.app.settings;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.GuardSettings;
import io.github.serfhandler.catalog.Reachability;
import io.github.serfhandler.catalog.ZonePreference;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.config.ClusterIdentity;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.Replica;
import io.github.serfhandler.config.Trust;
import io.github.serfhandler.config.UpdateValidator;
import io.github.serfhandler.config.metadata.CatalogMetadata;
import io.github.serfhandler.config.metadata.MetadataWatcher;
import io.github.serfhandler.config.metadata.PublishedMetadata;
import io.github.serfhandler.config.publish.Publisher;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.config.sync.PeerSecret;
import io.github.serfhandler.config.validation.ChangeCommands;
import io.github.serfhandler.config.validation.Rule;
import io.github.serfhandler.config.validation.Rules;
import io.github.serfhandler.discovery.AddressCheck;
import io.github.serfhandler.discovery.Discovery;
import io.github.serfhandler.discovery.NodeDistances;
import io.github.serfhandler.discovery.ProductSelection;
import io.github.serfhandler.discovery.ReachabilityFile;
import io.github.serfhandler.discovery.ReassignedAddresses;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.http.TlsFiles;
import io.github.serfhandler.membership.KeyringFile;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.replication.NodeRecords;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.AccessDeniedException;
import java.nio.file.AccessMode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;

/** Creates the Serf client, replica, keys and other components from the settings. Stateless. */
public final class Factories {
  private static final Duration MAX_CONNECT_TIMEOUT = Duration.ofSeconds(3);

  private static final int MAX_KEY_BYTES = 4096;

  private Factories() {}

  /** Returns the address, key and timeouts for connecting to the Serf agent. */
  public static SerfClientOptions options(Settings settings) {
    Duration timeout = settings.value(SettingsTable.RPC_TIMEOUT);
    Optional<Secret> key = settings.get(SettingsTable.RPC_AUTH);
    SerfClientOptions.Builder options = SerfClientOptions.builder();
    settings.get(SettingsTable.RPC_AGENT_UID).ifPresent(options::agentUid);
    return options
        .address(settings.value(SettingsTable.RPC_ADDR))
        .authKey(key.isPresent() ? key.get().reveal() : "")
        .connectTimeout(timeout.compareTo(MAX_CONNECT_TIMEOUT) < 0 ? timeout : MAX_CONNECT_TIMEOUT)
        .commandTimeout(timeout)
        .build();
  }

  /** Creates a client for the Serf agent. It connects on its first command. */
  public static SerfClient client(Settings settings) {
    return SerfClient.open(options(settings));
  }

  /** Returns whether the RPC key is only in a file that this user has no permission to read. */
  public static boolean isRpcKeyDenied(Settings settings) {
    Optional<Path> file = settings.get(SettingsTable.RPC_AUTH_FILE);
    if (file.isEmpty() || !settings.isDefault(SettingsTable.RPC_AUTH)) {
      return false;
    }
    try {
      file.get().getFileSystem().provider().checkAccess(file.get(), AccessMode.READ);
      return false;
    } catch (IOException e) {
      return e instanceof AccessDeniedException;
    }
  }

  /** Creates a file store that passes its notices to {@code notices}. */
  public static FileStore store(Consumer<String> notices) {
    return new FileStore(Clock.systemUTC(), notices);
  }

  /** Returns the trust policy, which decides whose updates are accepted. */
  public static Trust trust(Settings settings) {
    return Trust.of(settings.value(SettingsTable.CONFIG_TRUSTED));
  }

  /** Returns the cluster identity that signed updates must be addressed to. */
  public static ClusterIdentity cluster(Settings settings) {
    return settings
        .get(SettingsTable.CONFIG_FLEET)
        .map(ClusterIdentity::of)
        .orElseGet(() -> ClusterIdentity.remembered(settings.confDir(), store(notice -> {})));
  }

  /** Creates this node's replica of the configuration, without listeners. */
  public static LocalReplica replica(Settings settings, LocalStore store) {
    boolean hasRules =
        !settings.value(SettingsTable.CONFIG_RULES).isEmpty()
            || settings.value(SettingsTable.CONFIG_ROLLING);
    LocalReplica replica =
        new LocalReplica(
            store,
            Trust.of(settings.value(SettingsTable.CONFIG_TRUSTED), cluster(settings)),
            hasRules ? rules(settings) : UpdateValidator.ACCEPT_ALL);
    settings.value(SettingsTable.CONFIG_KEEP).forEach(replica::keep);
    return replica;
  }

  /**
   * Creates the replica for a process forked by the Serf agent, in which all reactions to a change
   * complete before the process exits.
   *
   * @param files updates the generated files after a change, before the rules' commands run
   * @param runsCommands whether to run the rules' commands
   */
  public static LocalReplica forkedReplica(
      Settings settings, LocalStore store, Replica.Listener files, boolean runsCommands) {
    LocalReplica replica = replica(settings, store);
    replica.addListener(files);
    if (runsCommands && !settings.value(SettingsTable.CONFIG_RULES).isEmpty()) {
      replica.addListener(
          ChangeCommands.runOnce(
              settings.value(SettingsTable.CONFIG_RULES),
              settings.confDir(),
              System.getLogger("io.github.serfhandler.rule")));
    }
    return replica;
  }

  /** Returns the rules that configuration must satisfy before it is stored. */
  public static Rules rules(Settings settings) {
    List<Rule> rules = new ArrayList<>(settings.value(SettingsTable.CONFIG_RULES));
    if (settings.value(SettingsTable.CONFIG_ROLLING)) {
      rules.add(Rule.ofRolling()); // This rule goes last, because the others are exceptions to it.
    }
    return new Rules(rules, settings.stateDir(), System.getLogger("io.github.serfhandler.rule"));
  }

  /**
   * Loads the signing key, bound to the cluster identity that this node knows, or else to a new
   * one; empty if no key is configured.
   *
   * @throws SettingsException if the key file cannot be used
   */
  public static Optional<SigningKey> signingKey(Settings settings) {
    Optional<Path> file = settings.get(SettingsTable.SIGNING_KEY_FILE);
    if (file.isEmpty()) {
      return Optional.empty();
    }
    String origin = settings.origin(SettingsTable.SIGNING_KEY_FILE) + ": ";
    try {
      String text = SmallFile.read(file.get(), MAX_KEY_BYTES);
      origin += SafeText.escape(file.get().toString()) + ": ";
      SigningKey key = SigningKey.parse(text);
      return Optional.of(cluster(settings).known().map(key::forCluster).orElse(key));
    } catch (IllegalArgumentException e) {
      throw new SettingsException(origin + e.getMessage(), e);
    }
  }

  /**
   * Returns the key with which this node signs the updates that it publishes automatically. If the
   * node does not know its cluster identity, signatures have none, as in the legacy format, because
   * each node would otherwise generate a different one.
   */
  public static Optional<SigningKey> ownSigningKey(Settings settings) {
    return signingKey(settings)
        .map(key -> cluster(settings).known().isPresent() ? key : key.withoutCluster());
  }

  /**
   * Returns the secrets of the peer port: those that are configured, or else those derived from
   * {@code keyring_file}; empty if neither is set.
   *
   * @throws SettingsException if they are invalid
   */
  public static Optional<PeerSecret> peerSecret(Settings settings) {
    try {
      return settings
          .get(SettingsTable.PEER_SECRET)
          .map(Secret::reveal)
          .map(PeerSecret::of)
          .or(() -> keyringFile(settings).map(Factories::derivedSecret));
    } catch (IllegalArgumentException e) {
      String origin = settings.origin(SettingsTable.PEER_SECRET) + ": ";
      throw new SettingsException(origin + e.getMessage(), e);
    }
  }

  private static PeerSecret derivedSecret(KeyringFile keyring) {
    return PeerSecret.changing(() -> keyring.current().peerSecrets());
  }

  /**
   * Opens the keyring of the Serf agent; empty if {@code keyring_file} is not set.
   *
   * @throws SettingsException if the file is unreadable or invalid
   */
  public static Optional<KeyringFile> keyringFile(Settings settings) {
    Optional<Path> path = settings.get(SettingsTable.KEYRING_FILE);
    try {
      return path.isEmpty() ? Optional.empty() : Optional.of(KeyringFile.open(path.get()));
    } catch (IOException e) {
      throw new SettingsException(
          "%s: keyring_file: cannot read %s; restore it with a new token from another node: serf-handler join TOKEN"
              .formatted(settings.origin(SettingsTable.KEYRING_FILE), e.getMessage()),
          e);
    }
  }

  /**
   * Returns the resolved listen address of the peer port; empty if it is disabled.
   *
   * @throws SettingsException if its host is unknown
   */
  public static Optional<InetSocketAddress> peerListen(Settings settings) {
    Optional<InetSocketAddress> listen =
        settings.get(SettingsTable.PEER_LISTEN).map(LocalPorts::resolve);
    if (listen.isPresent() && listen.get().isUnresolved()) {
      throw new SettingsException(
          List.of(
              "%s: peer.listen: unknown host %s; use an address of this machine"
                  .formatted(
                      settings.origin(SettingsTable.PEER_LISTEN),
                      SafeText.escape(listen.get().getHostString()))));
    }
    return listen;
  }

  /** Loads the API's certificate and key, if they are configured. */
  public static Optional<SSLContext> apiCertificate(Settings settings) throws IOException {
    Optional<Path> path = settings.get(SettingsTable.API_CERT_FILE);
    if (path.isEmpty()) {
      return Optional.empty();
    }
    try {
      return Optional.of(
          TlsFiles.forServer(path.get(), settings.value(SettingsTable.API_KEY_FILE)));
    } catch (IOException e) {
      throw new IOException("check api.cert_file and api.key_file: " + e.getMessage(), e);
    }
  }

  /** Returns the message size limits of the Serf agents. */
  public static Publisher.Limits limits(Settings settings) {
    return new Publisher.Limits(
        settings.value(SettingsTable.EVENT_LIMIT), settings.value(SettingsTable.QUERY_LIMIT));
  }

  /**
   * Reads the other nodes' service records that the local daemon has saved, for use by a command.
   */
  public static NodeRecords records(Settings settings) {
    return NodeRecords.read(
        store(notice -> {}), settings.confDir(), settings.value(SettingsTable.EVENTS));
  }

  /** Returns the catalog of some members, with the services in their saved records. */
  public static Catalog catalog(Settings settings, List<Member> members) {
    return records(settings).apply(Catalog.of(members));
  }

  /**
   * Creates a discovery that writes the given files, using the saved service records and metadata.
   */
  public static Discovery discovery(
      Settings settings,
      List<FileSpec> files,
      FileStore store,
      LocalStore configuration,
      @Nullable NodeDistances distances,
      Consumer<String> warnings) {
    NodeRecords records = records(settings);
    CatalogMetadata metadata = metadata(configuration, warnings);
    Reachability reachability = reachability(settings);
    ZonePreference zones = zones(settings);
    Discovery.Sources sources =
        new Discovery.Sources(
            members -> metadata.apply(records.apply(members)),
            metadata::apply,
            null,
            distances,
            (guarded, losses, isMassLoss) -> guarded.select(reachability, zones));
    AddressCheck addresses = new ReassignedAddresses(store, settings.confDir());
    return discovery(Scheduler.SYSTEM, settings, files, store, sources.with(addresses), warnings);
  }

  /** Creates a discovery that writes the given files. */
  public static Discovery discovery(
      Scheduler scheduler,
      Settings settings,
      List<FileSpec> files,
      FileStore store,
      Discovery.Sources sources,
      Consumer<String> warnings) {
    return new Discovery(
        settings.confDir(),
        products(settings),
        files,
        new GuardSettings(
            settings.value(SettingsTable.GUARD),
            settings.value(SettingsTable.GUARD_WINDOW),
            settings.value(SettingsTable.GUARD_FRACTION),
            settings.value(SettingsTable.GUARD_MINIMUM),
            settings.value(SettingsTable.GUARD_HOLD)),
        settings.value(SettingsTable.FAIL_OPEN) ? sources : sources.withoutFailOpen(),
        store,
        scheduler.clock(),
        scheduler::nanoTime,
        warnings);
  }

  /** Reads the metadata that applications have registered from the configuration directory. */
  public static CatalogMetadata metadata(LocalStore store, Consumer<String> warnings) {
    try {
      return new CatalogMetadata(MetadataWatcher.read(store));
    } catch (StoreException e) {
      warnings.accept("cannot read the tags of services: " + e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    return new CatalogMetadata(PublishedMetadata.NONE);
  }

  /** Reads the results of the daemon's connections during a mass loss. */
  public static Reachability reachability(Settings settings) {
    // The file is rare, and its reader's System.getLogger opens every jar, which slows down event.
    if (!Files.exists(settings.stateDir().resolve("reachability.json"))) {
      return Reachability.NONE;
    }
    return new ReachabilityFile(store(notice -> {}), settings.confDir(), Clock.systemUTC()).read();
  }

  /** Returns the services for which this node prefers its own zone. */
  public static ZonePreference zones(Settings settings) {
    return new ZonePreference(
        Set.copyOf(settings.get(SettingsTable.PREFER_ZONE).orElse(List.of())),
        settings.value(SettingsTable.PREFER_ZONE_MINIMUM));
  }

  /** Returns the product selection of the settings. */
  public static ProductSelection products(Settings settings) {
    return new ProductSelection(
        settings.get(SettingsTable.PRODUCTS), settings.value(SettingsTable.OBSERVE));
  }
}
