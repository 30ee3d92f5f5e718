package io.github.serfhandler.app.agent;

import io.github.serfhandler.cluster.Queries;
import io.github.serfhandler.cluster.status.ClusterMonitor;
import io.github.serfhandler.files.managed.ManagedFiles;
import io.github.serfhandler.handler.dispatch.AgentHandlers;
import io.github.serfhandler.handler.dispatch.NodeQueries;
import io.github.serfhandler.service.replication.RecordExchange;

/** Responds to the queries of other nodes about this node's files, services and status. */
record QueryModule(
    Context context, AgentHandlers handlers, ManagedFiles files, RecordExchange exchange)
    implements AgentModule {
  @Override
  public void register(Registry registry) {
    ClusterMonitor cluster = context.state().cluster();
    handlers.answerDrainQueries(
        query -> {
          String reason = files.progress().reason();
          return reason.isEmpty() && query.inUse() ? cluster.reach().unreached(query) : reason;
        });
    NodeQueries queries = handlers.queries();
    queries.register(Queries.DOWN_REASONS, none -> context.state().services().downReasons());
    queries.register(
        Queries.STATUS,
        asker -> {
          exchange.started(asker); // Every version sends this query when it starts.
          return cluster.answer(asker);
        });
    queries.register(Queries.DEPENDENCIES, cluster.reach()::answer);
    queries.register(Queries.REACHABILITY, cluster.reach()::answer);
    queries.register(Queries.HANDLER_NODES, none -> cluster.handlerNodes());
  }
}
