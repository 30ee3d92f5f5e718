package io.github.serfhandler.app.agent;

import io.github.serfhandler.app.doctor.KeyStorage;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.cluster.Queries;
import io.github.serfhandler.cluster.ReleaseProbe;
import io.github.serfhandler.cluster.status.ClusterMonitor;
import io.github.serfhandler.files.managed.ManagedFiles;
import io.github.serfhandler.handler.dispatch.AgentHandlers;
import io.github.serfhandler.handler.dispatch.NodeQueries;
import io.github.serfhandler.membership.MembershipReport;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.rollout.RolloutQueries;
import io.github.serfhandler.rollout.TrafficResponder;

/** Responds to the queries of other nodes about this node's files, services and status. */
record QueryModule(Context context, AgentHandlers handlers, ManagedFiles files)
    implements AgentModule {
  @Override
  public void register(Registry registry) {
    ClusterMonitor cluster = context.state().cluster();
    handlers.answerDrainQueries(
        query -> {
          Reason reason = files.progress().cause();
          return reason.isEmpty() && query.inUse() ? cluster.reach().unreached(query) : reason;
        },
        context.state().connections()::remaining);
    TrafficResponder requests = context.state().traffic();
    NodeQueries queries = handlers.queries();
    queries.register(Queries.DOWN_REASONS, none -> context.state().services().downReasons());
    queries.register(Queries.STATUS, cluster::answer);
    queries.intercept(
        Queries.STATUS,
        MembershipReport::isRequest,
        request ->
            MembershipReport.respond(
                request,
                cluster.known(),
                key -> KeyStorage.inspect(context.settings(), cluster.known().self(), key)));
    queries.intercept(
        Queries.DRAIN_ACK,
        ReleaseProbe::isProbe,
        probe -> {
          cluster.heard(probe.node(), /* isCurrent= */ true);
          return Payload.ofText(ReleaseProbe.RESPONSE).bytes();
        });
    queries.register(Queries.DEPENDENCIES, cluster.reach()::answer);
    queries.register(
        Queries.REACHABILITY,
        query -> requests.markObserver(cluster.reach().answer(query), query.seconds().keySet()));
    queries.register(RolloutQueries.TRAFFIC, requests::report);
    queries.register(RolloutQueries.REQUESTS, requests::answer);
    queries.register(Queries.HANDLER_NODES, none -> cluster.handlerNodes());
  }
}
