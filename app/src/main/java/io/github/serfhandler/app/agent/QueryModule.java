package io.github.serfhandler.app.agent;

import io.github.serfhandler.cluster.status.ClusterMonitor;
import io.github.serfhandler.files.managed.ManagedFiles;
import io.github.serfhandler.handler.dispatch.AgentHandlers;
import io.github.serfhandler.service.replication.RecordExchange;

/** Responds to the queries of other nodes about this node's files, services and status. */
record QueryModule(
    Context context, AgentHandlers handlers, ManagedFiles files, RecordExchange exchange)
    implements AgentModule {
  @Override
  public void register(Registry registry) {
    ClusterMonitor cluster = context.state().cluster();
    handlers.answerQueries(
        query -> {
          String reason = files.progress().reason();
          return reason.isEmpty() && query.inUse() ? cluster.reach().unreached(query) : reason;
        },
        context.state().services()::downReasons,
        asker -> {
          exchange.started(asker); // Every version sends this query when it starts.
          return cluster.answer(asker);
        },
        cluster::answerAboutOthers);
  }
}
