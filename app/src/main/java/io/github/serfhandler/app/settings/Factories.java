package io.github.serfhandler.app.settings;

import io.github.serfhandler.catalog.GuardSettings;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.config.ConfigStore;
import io.github.serfhandler.config.FleetIdentity;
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
import io.github.serfhandler.discovery.Discovery;
import io.github.serfhandler.discovery.ProductSelection;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.service.replication.NodeRecords;
import io.github.serfhandler.util.http.TlsFiles;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import javax.net.ssl.SSLContext;

/** Stateless: makes the parts that commands are put together from, out of the settings. */
public final class Factories {
  private static final Duration CONNECT_LIMIT = Duration.ofSeconds(3);

  private static final int MAX_KEY_BYTES = 4096;

  private Factories() {}

  /** Where the agent is, and how long to wait for it. */
  public static SerfClientOptions options(Settings settings) {
    Duration timeout = settings.value(SettingsTable.RPC_TIMEOUT);
    Optional<Secret> key = settings.get(SettingsTable.RPC_AUTH);
    SerfClientOptions.Builder options = SerfClientOptions.builder();
    settings.get(SettingsTable.RPC_AGENT_UID).ifPresent(options::agentUid);
    return options
        .address(settings.value(SettingsTable.RPC_ADDR))
        .authKey(key.isPresent() ? key.get().reveal() : "")
        .connectTimeout(timeout.compareTo(CONNECT_LIMIT) < 0 ? timeout : CONNECT_LIMIT)
        .commandTimeout(timeout)
        .build();
  }

  /** A client of the agent, which connects at its first command. */
  public static SerfClient client(Settings settings) {
    return SerfClient.open(options(settings));
  }

  /** A store whose notices go to {@code notices}. */
  public static FileStore store(Consumer<String> notices) {
    return new FileStore(Clock.systemUTC(), notices);
  }

  /** Whose updates are taken. */
  public static Trust trust(Settings settings) {
    return Trust.of(settings.value(SettingsTable.CONFIG_TRUSTED));
  }

  /** The fleet that signed updates are for. */
  public static FleetIdentity fleet(Settings settings) {
    return settings
        .get(SettingsTable.CONFIG_FLEET)
        .map(FleetIdentity::of)
        .orElseGet(
            () ->
                FleetIdentity.remembered(
                    settings.value(SettingsTable.CONF_DIR), store(notice -> {})));
  }

  /** This node's copy of the configuration, which nobody watches yet. */
  public static Replica replica(Settings settings, ConfigStore store) {
    boolean hasRules =
        !settings.value(SettingsTable.CONFIG_RULES).isEmpty()
            || settings.value(SettingsTable.CONFIG_ROLLING);
    return new Replica(
        store,
        Trust.of(settings.value(SettingsTable.CONFIG_TRUSTED), fleet(settings)),
        hasRules ? rules(settings) : UpdateValidator.ACCEPT_ALL);
  }

  /**
   * The copy in a process that Serf forked: what reacts to a change is done before it ends.
   *
   * @param files updates the files that show a change, before the commands of rules run
   * @param runsCommands whether the commands of rules run
   */
  public static Replica forkedReplica(
      Settings settings, ConfigStore store, Replica.Listener files, boolean runsCommands) {
    Replica replica = replica(settings, store);
    replica.addListener(files);
    if (runsCommands && !settings.value(SettingsTable.CONFIG_RULES).isEmpty()) {
      replica.addListener(
          ChangeCommands.runOnce(
              settings.value(SettingsTable.CONFIG_RULES),
              settings.value(SettingsTable.CONF_DIR),
              System.getLogger("io.github.serfhandler.rule")));
    }
    return replica;
  }

  /** What is demanded of configuration before it is stored. */
  public static Rules rules(Settings settings) {
    List<Rule> rules = new ArrayList<>(settings.value(SettingsTable.CONFIG_RULES));
    if (settings.value(SettingsTable.CONFIG_ROLLING)) {
      rules.add(Rule.ofRolling()); // The last one, as the others are exceptions from it.
    }
    return new Rules(
        rules,
        settings.value(SettingsTable.CONF_DIR).resolve(Discovery.OWN_FOLDER),
        System.getLogger("io.github.serfhandler.rule"));
  }

  /**
   * The key that signs what is published, for the fleet that this node knows, or else a new one;
   * empty where nothing is signed.
   *
   * @throws SettingsException where its file cannot be used
   */
  public static Optional<SigningKey> signingKey(Settings settings) {
    Optional<Path> file = settings.get(SettingsTable.SIGNING_KEY_FILE);
    if (file.isEmpty()) {
      return Optional.empty();
    }
    String place = settings.origin(SettingsTable.SIGNING_KEY_FILE) + ": ";
    try {
      String text = SmallFile.read(file.get(), MAX_KEY_BYTES);
      place += SafeText.escape(file.get().toString()) + ": ";
      SigningKey key = SigningKey.parse(text);
      return Optional.of(fleet(settings).known().map(key::forFleet).orElse(key));
    } catch (IllegalArgumentException e) {
      throw new SettingsException(place + e.getMessage(), e);
    }
  }

  /**
   * The key with which this node signs what it publishes by itself. Where it does not know its
   * fleet, it names none, as in the first format: several nodes would each make up another one.
   */
  public static Optional<SigningKey> ownSigningKey(Settings settings) {
    return signingKey(settings)
        .map(key -> fleet(settings).known().isPresent() ? key : key.withoutFleet());
  }

  /**
   * The secrets of the peer port; empty if there are none.
   *
   * @throws SettingsException if they cannot be used
   */
  public static Optional<PeerSecret> peerSecret(Settings settings) {
    try {
      return settings.get(SettingsTable.PEER_SECRET).map(Secret::reveal).map(PeerSecret::of);
    } catch (IllegalArgumentException e) {
      String place = settings.origin(SettingsTable.PEER_SECRET) + ": ";
      throw new SettingsException(place + e.getMessage(), e);
    }
  }

  /**
   * Where the peer port is opened; empty if it is off.
   *
   * @throws SettingsException if its host is unknown
   */
  public static Optional<InetSocketAddress> peerListen(Settings settings) {
    Optional<InetSocketAddress> listen =
        settings
            .get(SettingsTable.PEER_LISTEN)
            .map(address -> new InetSocketAddress(address.getHostString(), address.getPort()));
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

  /** Returns the certificate of the API with its key, if the settings have one. */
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

  /** The lengths of messages that the Serf agents accept. */
  public static Publisher.Limits limits(Settings settings) {
    return new Publisher.Limits(
        settings.value(SettingsTable.EVENT_LIMIT), settings.value(SettingsTable.QUERY_LIMIT));
  }

  /** What the agent of this node knows of the services of others, for a command. */
  public static NodeRecords records(Settings settings) {
    return NodeRecords.read(store(notice -> {}), settings.value(SettingsTable.CONF_DIR));
  }

  /** Discovery into the configuration directory, some files only. */
  public static Discovery discovery(
      Settings settings,
      List<FileSpec> files,
      FileStore store,
      ConfigStore configuration,
      Consumer<String> warnings) {
    return discovery(
        settings, files, store, warnings, records(settings), metadata(configuration, warnings));
  }

  /** Discovery with the services of these records, and these tags, metadata and weights. */
  public static Discovery discovery(
      Settings settings,
      List<FileSpec> files,
      FileStore store,
      Consumer<String> warnings,
      NodeRecords records,
      CatalogMetadata metadata) {
    Discovery discovery =
        new Discovery(
            settings.value(SettingsTable.CONF_DIR),
            products(settings),
            files,
            new GuardSettings(
                settings.value(SettingsTable.GUARD),
                settings.value(SettingsTable.GUARD_WINDOW),
                settings.value(SettingsTable.GUARD_FRACTION),
                settings.value(SettingsTable.GUARD_MINIMUM),
                settings.value(SettingsTable.GUARD_HOLD)),
            store,
            Clock.systemUTC(),
            System::nanoTime,
            warnings);
    discovery.complete(members -> metadata.apply(records.apply(members)), metadata::apply);
    return discovery;
  }

  /** What applications have registered, as the configuration directory has it now. */
  public static CatalogMetadata metadata(ConfigStore store, Consumer<String> warnings) {
    try {
      return new CatalogMetadata(MetadataWatcher.read(store));
    } catch (StoreException e) {
      warnings.accept("cannot read the tags of services: " + e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    return new CatalogMetadata(PublishedMetadata.NONE);
  }

  /** The products that the settings select. */
  public static ProductSelection products(Settings settings) {
    return new ProductSelection(
        settings.get(SettingsTable.PRODUCTS), settings.value(SettingsTable.OBSERVE));
  }
}
