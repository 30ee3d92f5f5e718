package io.github.serfhandler.app.agent;

import io.github.serfhandler.app.agent.Lifecycle.Part;
import io.github.serfhandler.app.agent.Readiness.Step;
import io.github.serfhandler.app.agent.Registry.Stage;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Origin;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsException;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.settings.validation.UnusableKeys;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.PublicKey;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.config.sync.ConfigSync;
import io.github.serfhandler.config.sync.PeerException;
import io.github.serfhandler.config.sync.SyncSettings;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.gossip.PeerMessages;
import io.github.serfhandler.handler.ConfigHandler;
import io.github.serfhandler.handler.SerfHandlerProxy;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.service.registry.LocalServices;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Keeps this node's replica of the configuration, and synchronizes it with the other nodes. */
final class ConfigModule implements AgentModule {
  final LocalReplica replica;

  /** Empty if {@code config.sync} is off, or if no handler receives configuration. */
  final Optional<ConfigSync> sync;

  private final Context context;
  private final Settings settings;
  private @Nullable CompletableFuture<Boolean> catchUp;

  /** Opens the peer port, and throws a {@link PeerException} if that fails. */
  ConfigModule(Context context, SerfHandlerProxy proxy, PeerMessages peers)
      throws InterruptedException {
    this.context = context;
    settings = context.settings();
    replica = Factories.replica(settings, context.state().configuration().store(settings));
    if (!settings.value(SettingsTable.CONFIG_TRUSTED).isEmpty()) {
      try {
        replica.store().forgetBlocked().forEach(Context::warn);
      } catch (RejectedException | StoreException e) {
        Context.warn(
            "cannot check for keys that are blocked by an unsigned version: " + e.getMessage());
      }
    }
    boolean isSynchronized =
        settings.value(SettingsTable.CONFIG_SYNC) && receivesConfiguration(proxy, Context::warn);
    sync = isSynchronized ? Optional.of(openSync(peers)) : Optional.empty();
    if (sync.isPresent() && Factories.peerSecret(settings).isPresent()) {
      sync.get().serveSignatures(ownPublicKey());
    }
  }

  /** Returns the trusted key with which this daemon signs, if any. */
  private Optional<PublicKey> ownPublicKey() {
    try {
      return Factories.signingKey(settings).flatMap(key -> key.publicKeyIn(replica.trust()));
    } catch (SettingsException | StoreException e) {
      return Optional.empty(); // The key may be meant only for users who publish.
    }
  }

  private ConfigSync openSync(PeerMessages peers) {
    return new ConfigSync(
        context.scheduler(),
        new SyncSettings(
            settings.value(SettingsTable.CONFIG_SYNC_MAX),
            Factories.limits(settings),
            Factories.peerSecret(settings),
            leavesPeerPortToAgent() ? Optional.empty() : Factories.peerListen(settings)),
        context.state().peerPort(),
        replica,
        context.state().configuration().index(settings),
        context.client(),
        context.state().budget(),
        peers,
        () -> !context.state().services().isIdle(),
        () -> !context.state().cluster().known().nodes().isEmpty(),
        context.store(),
        context.confDir(),
        System.getLogger("io.github.serfhandler.sync"));
  }

  /**
   * Returns whether this is {@code watch} with the settings of a node whose daemon has the port.
   */
  private boolean leavesPeerPortToAgent() {
    return context.workload().mode() == Workload.Mode.WATCH
        && settings.get(SettingsTable.KEYRING_FILE).isPresent()
        && settings.origin(SettingsTable.PEER_LISTEN).source() == Origin.Source.FILE;
  }

  @Override
  public void register(Registry registry) {
    List<Problem> invalidKeys = UnusableKeys.tolerate(settings, context.store(), Context::warn);
    registry.report("unusable keys", Duration.ZERO, Input.NONE, () -> invalidKeys);
    sync.ifPresent(running -> {
      LocalServices services = context.state().services();
      services.setOtherTags(running.tags());
      registry.lifecycle.add(Part.CONFIG_SYNC, () -> services.setOtherTags(Map.of()));
      registry.lifecycle.add(Part.CONFIG_SYNC, running::close);
      registry.listen(Stage.CONFIG_SYNC, running);
      registry.report(
          "configuration",
          context.timing().retryGrace(),
          running.problemChanges(),
          running::problems);
      registry.metrics.add(running::collect);
      registry.readiness.await(Step.CLUSTER, () -> hasCaughtUp(running));
    });
  }

  private boolean hasCaughtUp(ConfigSync running) {
    catchUp = catchUp == null ? running.caughtUp(product -> true) : catchUp;
    return catchUp.isDone();
  }

  /**
   * Returns whether a handler passes configuration messages to this node's replica. Without such a
   * handler, this node would send digests but ignore those of other nodes.
   */
  static boolean receivesConfiguration(SerfHandlerProxy proxy, Consumer<String> warnings) {
    if (proxy.handlers().stream().anyMatch(handler -> handler instanceof ConfigHandler)) {
      return true;
    }
    warnings.accept(
        "this node does not synchronise its configuration, because no handler processes the messages: register a ConfigHandler for the role default in addition to your own handlers, or set config.sync to off");
    return false;
  }

  /**
   * Signs an update that this node publishes, on its own behalf or for an API client, if it has a
   * signing key.
   */
  Update signed(Update update) {
    try {
      Optional<SigningKey> key = Factories.ownSigningKey(settings);
      if (key.isEmpty() && Factories.trust(settings).requiresSignature()) {
        throw new RejectedException(
            "config.trusted requires a signature; set config.signing_key_file on this node, or publish the key from another node");
      }
      return key.isPresent() ? key.get().sign(update) : update;
    } catch (SettingsException e) {
      throw new RejectedException(String.valueOf(e.getMessage()));
    }
  }
}
