package io.github.serfhandler.app.handlers;

import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsException;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.handler.ConfigHandler;
import io.github.serfhandler.handler.ConsumerHandler;
import io.github.serfhandler.handler.Handler;
import io.github.serfhandler.handler.HandlerException;
import io.github.serfhandler.handler.HandlerProvider;
import io.github.serfhandler.handler.ScriptHandler;
import io.github.serfhandler.handler.ScriptSpec;
import io.github.serfhandler.handler.SerfHandlerProxy;
import java.lang.reflect.Constructor;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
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
   * Registers all handlers in this order: those of {@code providers}, those of the jars, those of
   * the source files, the built-in ones, and the scripts. A jar's handler for the role {@code
   * default} replaces both built-in handlers; a source file replaces only the one that it extends.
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
    boolean needsBuiltIns = !proxy.roles().contains(SerfHandlerProxy.DEFAULT);
    if (settings.get(SettingsTable.HANDLERS_DIR).isPresent()) {
      registerSources(proxy, settings, isDaemon, log);
    }
    if (needsBuiltIns && !hasDefault(proxy, ConsumerHandler.class)) {
      proxy.register(SerfHandlerProxy.DEFAULT, new ConsumerHandler());
    }
    if (needsBuiltIns && !hasDefault(proxy, ConfigHandler.class)) {
      proxy.register(SerfHandlerProxy.DEFAULT, new ConfigHandler());
    }
    // Register scripts last, so that one for the default role adds to the built-in handlers instead
    // of replacing them.
    for (ScriptSpec script : settings.value(SettingsTable.HANDLERS_SCRIPTS)) {
      proxy.register(script.role(), new ScriptHandler(script));
    }
    return proxy;
  }

  private static boolean hasDefault(SerfHandlerProxy proxy, Class<? extends Handler> kind) {
    boolean isFound = false;
    for (Handler handler : proxy.handlersFor(List.of())) {
      isFound |= kind.isInstance(handler);
    }
    return isFound;
  }

  private static void registerSources(
      SerfHandlerProxy proxy,
      Settings settings,
      boolean isDaemon,
      BiConsumer<System.Logger.Level, String> log) {
    Compilation compiled = HandlerSources.load(settings);
    for (String error : compiled.errors) {
      log.accept(System.Logger.Level.ERROR, error + "; keeping the previous handlers");
    }
    for (String warning : compiled.warnings) {
      log.accept(System.Logger.Level.WARNING, warning);
    }
    if (isDaemon && compiled.errors.isEmpty()) {
      log.accept(System.Logger.Level.INFO, "loaded from handlers.dir: " + compiled.roles.keySet());
    }
    ClassLoader loader = compiled.loader();
    for (Map.Entry<String, String> role : compiled.roles.entrySet()) {
      String name = "the class " + role.getKey() + " in handlers.dir";
      Class<?> type =
          HandlerJars.call(Handlers.class, name, "load", () -> loader.loadClass(role.getKey()));
      Object created = HandlerJars.call(type, name, "start", () -> create(type));
      HandlerProvider provider =
          role.getValue().isEmpty()
              ? (HandlerProvider) created
              : all -> all.register(role.getValue(), (Handler) created);
      register(proxy, provider, name, log);
    }
  }

  private static Object create(Class<?> type) throws ReflectiveOperationException {
    for (Constructor<?> constructor : type.getDeclaredConstructors()) {
      if (constructor.getParameterCount() == 0) {
        constructor.setAccessible(true);
        return constructor.newInstance();
      }
    }
    throw new HandlerException("it has no constructor without arguments");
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
