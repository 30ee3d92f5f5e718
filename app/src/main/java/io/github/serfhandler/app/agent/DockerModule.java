package io.github.serfhandler.app.agent;

import io.github.serfhandler.app.agent.Lifecycle.Part;
import io.github.serfhandler.app.agent.Registry.Stage;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.docker.ContainerWatcher;
import io.github.serfhandler.service.registry.Registrar;
import io.github.serfhandler.traefik.RouteProblems;
import java.nio.file.Path;
import java.util.Optional;

/**
 * Registers containers if {@code docker.socket} is set, and otherwise removes those that are still
 * registered. It must be added after {@link ServiceModule}, which loads the registrations.
 */
record DockerModule(Context context) implements AgentModule {
  @Override
  public void register(Registry registry) {
    Registrar registrar = context.state().services().registrar();
    Optional<Path> socket = context.settings().get(SettingsTable.DOCKER_SOCKET);
    boolean isJoined = context.settings().value(SettingsTable.API_NAMES);
    if (socket.isPresent() || isJoined) {
      RouteProblems routes = new RouteProblems(isJoined);
      registry.listen(Stage.SERVICES, routes);
      registry.report("routes", context.timing().conflictGrace(), routes.problemChanges(), routes);
    }
    if (socket.isEmpty()) {
      registrar.deregisterContainers();
      return;
    }
    ContainerWatcher watcher =
        new ContainerWatcher(
            context.scheduler(),
            socket.get(),
            context.settings().value(SettingsTable.DOCKER_CONTAINER_ADDRESSES),
            registrar,
            context.stateFile("containers.json"));
    registry.lifecycle.add(Part.CONTAINERS, watcher::close);
    registry.listen(Stage.SERVICES, watcher);
    registry.report(
        "containers", context.timing().restartGrace(), watcher.problemChanges(), watcher::problems);
  }
}
