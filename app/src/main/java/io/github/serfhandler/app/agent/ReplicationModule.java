package io.github.serfhandler.app.agent;

import io.github.serfhandler.app.agent.Lifecycle.Part;
import io.github.serfhandler.app.agent.Registry.Stage;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.cluster.Release;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.gossip.PeerMessages;
import io.github.serfhandler.handler.dispatch.AgentConnection;
import io.github.serfhandler.handler.dispatch.EventRelay;
import io.github.serfhandler.membership.KeyringFile;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.service.registry.LocalServices;
import io.github.serfhandler.service.replication.DirectMessages;
import io.github.serfhandler.service.replication.MissingRecords.Cause;
import io.github.serfhandler.service.replication.RecordExchange;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;

/** Exchanges service records with the other nodes by direct messages, without Serf's tags. */
final class ReplicationModule implements AgentModule, SnapshotListener {
  final RecordExchange exchange;
  final PeerMessages peers;
  private final Context context;
  private final DirectMessages messages;

  ReplicationModule(Context context) {
    this.context = context;
    DaemonState state = context.state();
    Optional<KeyringFile> file = Factories.keyringFile(context.settings());
    Supplier<List<byte[]>> keyring =
        () -> file.map(one -> one.current().decoded()).orElse(List.of());
    messages =
        new DirectMessages(
            context.scheduler(),
            context.client(),
            state.serfKey(),
            keyring,
            state.budget(),
            Daemon.LOG);
    exchange =
        new RecordExchange(
            context.scheduler(),
            messages,
            state.cluster(),
            context.records(),
            context.store(),
            context.confDir());
    peers =
        new PeerMessages(
            context.scheduler(),
            messages::send,
            node -> state.cluster().known().mayBeCurrent(node));
  }

  @Override
  public void register(Registry registry) {
    AgentConnection connection = context.connection();
    messages.onChange(exchange::wake);
    LocalServices services = context.state().services();
    services.attach(
        new LocalServices.Records(exchange.local(), context.records(), this::hasLegacyNodes));
    services.checkRequests().attach(peers);
    registry.lifecycle.add(
        Part.RECORDS,
        () -> {
          connection.onDirectMessage(() -> {}, payload -> {});
          exchange.close();
          services.attach(null);
          services.checkRequests().attach(PeerMessages.none());
          messages.close();
        });
    connection.onDirectMessage(
        messages::connected,
        payload -> {
          if (messages.received(payload) && !peers.received(payload)) {
            exchange.received(payload);
          }
        });
    EventRelay relay = new EventRelay(context.scheduler(), messages);
    registry.listen(Stage.REPLICATION, exchange, relay, this);
    registry.userEvents.add(relay::received);
    registry.report(
        "direct messages",
        context.timing().retryGrace(),
        messages.problemChanges(),
        this::messageProblems);
    registry.report(
        "record transport",
        context.timing().retryGrace(),
        exchange.transportChanges(),
        exchange::transportProblems);
  }

  @Override
  public void read(Snapshot snapshot) {
    peers.update(snapshot);
  }

  private boolean hasLegacyNodes() {
    // The first condition keeps other changes of the known nodes from causing a snapshot.
    return !context.state().cluster().withoutRecords().isEmpty()
        && context.state().cluster().known().hasAlive(Release.WITHOUT_RECORDS);
  }

  private List<Problem> messageProblems() {
    List<Problem> found = messages.problems();
    if (!found.isEmpty()) {
      Reactions.pollIn(Registry.SPACING); // The records may become necessary.
    }
    return found.isEmpty() || !exchange.isNeeded() ? List.of() : found;
  }

  Cause causeOfMissingRecords() {
    return messages.isAvailable() && !messages.isBlockedByScript()
        ? Cause.NO_RESPONSE
        : Cause.LOCAL_AGENT;
  }
}
