package io.github.serfhandler.app.agent;

/**
 * One subsystem of an {@link Agent}, for one version of the settings. Confined to the main thread.
 *
 * <p>The constructor receives all dependencies. It opens at most one resource, as its last action,
 * so that {@link #register} can add that resource to the lifecycle before anything else can fail.
 */
interface AgentModule {
  /** Contributes the module's lifecycle, listeners, problems, metrics and status files. */
  void register(Registry registry);
}
