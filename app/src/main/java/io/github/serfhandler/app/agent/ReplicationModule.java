package io.github.serfhandler.app.agent;

import io.github.serfhandler.app.agent.Lifecycle.Part;
import io.github.serfhandler.app.agent.Registry.Stage;
import io.github.serfhandler.handler.dispatch.AgentConnection;
import io.github.serfhandler.handler.dispatch.EventRelay;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.service.replication.DirectMessages;
import io.github.serfhandler.service.replication.MissingRecords.Cause;
import io.github.serfhandler.service.replication.RecordExchange;
import java.util.List;

/** Exchanges service records with the other nodes by direct messages, without Serf's tags. */
final class ReplicationModule implements AgentModule {
  final RecordExchange exchange;
  private final Context context;
  private final DirectMessages messages;

  ReplicationModule(Context context) {
    this.context = context;
    messages = new DirectMessages(context.client(), context.state().serfKey(), Daemon.LOG);
    exchange = new RecordExchange(messages, context.records(), context.store(), context.confDir());
  }

  @Override
  public void register(Registry registry) {
    AgentConnection connection = context.connection();
    messages.onChange(exchange::wake);
    context.state().services().attach(exchange);
    registry.lifecycle.add(
        Part.RECORDS,
        () -> {
          connection.onDirectMessage(() -> {}, payload -> {});
          exchange.close();
          context.state().services().detach();
          messages.close();
        });
    connection.onDirectMessage(
        messages::connected,
        payload -> {
          if (messages.received(payload)) {
            exchange.received(payload);
          }
        });
    EventRelay relay = new EventRelay(messages);
    registry.listen(Stage.REPLICATION, exchange, relay);
    registry.userEvents.add(relay::received);
    registry.report(context.timing().retryGrace(), this::messageProblems);
    registry.report(context.timing().retryGrace(), exchange::transportProblems);
  }

  private List<Problem> messageProblems() {
    List<Problem> found = messages.problems();
    return found.isEmpty() || !exchange.isNeeded() ? List.of() : found;
  }

  Cause causeOfMissingRecords() {
    return messages.isAvailable() && !messages.isBlockedByScript()
        ? Cause.NO_RESPONSE
        : Cause.LOCAL_AGENT;
  }
}
