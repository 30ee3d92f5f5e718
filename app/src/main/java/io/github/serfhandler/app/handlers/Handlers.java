package io.github.serfhandler.app.handlers;

import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsException;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.handler.ConfigHandler;
import io.github.serfhandler.handler.ConsumerHandler;
import io.github.serfhandler.handler.HandlerProvider;
import io.github.serfhandler.handler.ScriptHandler;
import io.github.serfhandler.handler.ScriptSpec;
import io.github.serfhandler.handler.SerfHandlerProxy;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.regex.Pattern;

/** Registers the handlers of this process. Stateless. */
public final class Handlers {
  private static final Pattern EVENT_COMMAND = Pattern.compile("serf-handler\\S*\\s+event\\b");

  private Handlers() {}

  /**
   * Returns a warning if events are handled twice, by the daemon and by an {@code event} process
   * that the Serf agent starts; otherwise empty.
   */
  public static Optional<String> duplicateHandlingWarning(Settings settings, AgentStats agent) {
    // Do not quote the handler's command line, which may contain a key.
    return settings.value(SettingsTable.EVENTS)
            && agent.section("event_handlers").values().stream()
                .anyMatch(script -> EVENT_COMMAND.matcher(script).find())
        ? Optional.of(
            "the Serf agent also starts serf-handler for each event, so events are handled twice and queries may be answered late: remove \"serf-handler event\" from its event_handlers and restart Serf, or set events: off in the settings")
        : Optional.empty();
  }

  /**
   * Registers all handlers in this order: those of {@code providers}, those of the jars, the
   * built-in ones unless the role {@code default} already has a handler, and the scripts.
   *
   * @param providers the providers built into the program
   * @param isDaemon whether the process keeps running after the first event
   * @throws SettingsException if a jar or a provider cannot be used
   */
  public static SerfHandlerProxy load(
      Settings settings,
      List<HandlerProvider> providers,
      boolean isDaemon,
      BiConsumer<System.Logger.Level, String> log) {
    SerfHandlerProxy proxy = new SerfHandlerProxy();
    for (HandlerProvider provider : providers) {
      register(proxy, provider, "the handlers of " + provider.getClass().getName(), log);
    }
    List<Path> jars = settings.value(SettingsTable.HANDLERS_JARS);
    if (!jars.isEmpty()) { // Without jars, avoid loading the classes that support them.
      for (HandlerJars.Loaded<HandlerProvider> loaded :
          HandlerJars.providers(HandlerProvider.class, jars, isDaemon, log)) {
        // ServiceLoader also finds the providers of the program itself.
        if (providers.stream().noneMatch(own -> own.getClass() == loaded.provider().getClass())) {
          register(proxy, loaded.provider(), loaded.name(), log);
        }
      }
    }
    if (!proxy.roles().contains(SerfHandlerProxy.DEFAULT)) {
      proxy.register(SerfHandlerProxy.DEFAULT, new ConsumerHandler());
      proxy.register(SerfHandlerProxy.DEFAULT, new ConfigHandler());
    }
    // Register scripts last, so that one for the default role adds to the built-in handlers instead
    // of replacing them.
    for (ScriptSpec script : settings.value(SettingsTable.HANDLERS_SCRIPTS)) {
      proxy.register(script.role(), new ScriptHandler(script));
    }
    return proxy;
  }

  private static void register(
      SerfHandlerProxy proxy,
      HandlerProvider provider,
      String name,
      BiConsumer<System.Logger.Level, String> log) {
    int before = proxy.handlers().size();
    int after =
        HandlerJars.call(
            provider.getClass(),
            name,
            "register",
            () -> {
              provider.register(proxy);
              return proxy.handlers().size();
            });
    if (after == before) {
      log.accept(
          System.Logger.Level.WARNING,
          name + " registered no handler; call proxy.register in its register method");
    } else {
      log.accept(System.Logger.Level.DEBUG, name + " registered " + (after - before));
    }
  }
}
