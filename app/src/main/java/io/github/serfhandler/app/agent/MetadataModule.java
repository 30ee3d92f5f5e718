package io.github.serfhandler.app.agent;

import io.github.serfhandler.app.agent.Lifecycle.Part;
import io.github.serfhandler.app.agent.Registry.Stage;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.Release;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.metadata.MetadataWatcher;
import io.github.serfhandler.config.metadata.PublishedMetadata;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.service.legacy.MetadataPublisher;
import io.github.serfhandler.service.legacy.MetadataPublisher.Demand;
import io.github.serfhandler.service.replication.LocalRecord;
import java.time.Duration;
import java.util.function.Consumer;

/** Publishes the metadata of registered services as configuration keys, for older nodes. */
final class MetadataModule implements AgentModule {
  private final Context context;
  private final MetadataPublisher publisher;

  MetadataModule(Context context, ConfigModule config, LocalRecord record) {
    this.context = context;
    boolean signs = signs(config);
    context.state().services().signs(signs);
    publisher =
        new MetadataPublisher(
            context.scheduler(),
            () -> demand(context.state().cluster().known()),
            context.state().budget(),
            config.replica,
            update -> signed(config, update, signs),
            config.sync.orElse(null),
            Math::random,
            System.getLogger("io.github.serfhandler.health"));
    record.addListener(publisher::show);
  }

  private static boolean signs(ConfigModule config) {
    try {
      return config
          .signed(Update.of(new Key("any", "any"), 1, JsonObject.EMPTY))
          .signature()
          .isPresent();
    } catch (RejectedException e) {
      return false;
    }
  }

  /** Signs an update, unless the record may contain metadata that any local user has registered. */
  private static Update signed(ConfigModule config, Update update, boolean signs) {
    Update result = config.signed(update);
    if (result.signature().isPresent() && !signs) {
      throw new RejectedException(
          "config.signing_key_file was unreadable at startup; reload serf-handler");
    }
    return result;
  }

  private static Demand demand(KnownNodes known) {
    if (known.hasAlive(Release.WITHOUT_RECORDS)) {
      return Demand.PUBLISH;
    } else if (!known.running(Release.WITHOUT_RECORDS).isEmpty()) {
      return Demand.KEEP;
    }
    return known.hasAlive(Release.EARLIER) || known.hasAlive(Release.UNCONFIRMED)
        ? Demand.KEEP_SHARED
        : Demand.NONE;
  }

  @Override
  public void register(Registry registry) {
    MetadataWatcher published = context.state().configuration().metadata(context.settings());
    Consumer<PublishedMetadata> listener = publisher::show;
    published.addListener(listener);
    registry.lifecycle.add(
        Part.METADATA,
        () -> {
          published.removeListener(listener);
          publisher.close();
        });
    registry.listen(Stage.METADATA, publisher);
    registry.inMemory.add(
        "metadata demand",
        Duration.ZERO,
        Input.anyOf(publisher.demandChanges(), context.state().cluster().memory().changes()),
        publisher::checkDemand);
    registry.report(
        "metadata", context.timing().retryGrace(), publisher.problemChanges(), publisher::problems);
  }
}
