package io.github.serfhandler.app.handlers;

import io.github.serfhandler.app.settings.SettingsException;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.handler.HandlerProvider;
import io.github.serfhandler.handler.Messages;
import io.github.serfhandler.source.ConfigSourceProvider;
import java.io.File;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.net.URL;
import java.net.URLClassLoader;
import java.net.URLConnection;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.ServiceConfigurationError;
import java.util.ServiceLoader;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.function.BiConsumer;
import java.util.zip.ZipFile;

/** Loads providers from the jars of {@code handlers.jars} with {@link ServiceLoader}. Stateless. */
final class HandlerJars {
  private static final String SERVICES = "META-INF/services/";

  private HandlerJars() {}

  /** A provider, with a description of its class and jar for messages. Immutable. */
  record Loaded<T>(T provider, String name) {}

  /**
   * Returns the providers of one kind, in the order of the jars and of their service files.
   *
   * @param paths jars, and directories whose jars are all loaded in name order
   * @param isDaemon whether the process is long-running, so that the jars may be overwritten while
   *     in use
   * @throws SettingsException if a jar or a provider cannot be used
   */
  static <T> List<Loaded<T>> providers(
      Class<T> kind,
      List<Path> paths,
      boolean isDaemon,
      BiConsumer<System.Logger.Level, String> log) {
    Set<File> jars = new LinkedHashSet<>();
    for (Path path : paths) {
      File[] files = path.toFile().listFiles((folder, name) -> name.endsWith(".jar"));
      if (files == null) {
        files = new File[] {path.toFile()};
      }
      if (files.length == 0 && !HandlerSources.files(path).isEmpty()) {
        log.accept(
            System.Logger.Level.WARNING,
            path + " (in handlers.jars) has only source files; name it in handlers.dir instead");
      }
      Arrays.sort(files);
      jars.addAll(Arrays.asList(files));
    }
    // Java caches opened jars by URL; after a reload, resources would come from the old jar.
    URLConnection.setDefaultUseCaches("jar", false);
    // Never closed: handlers load classes until the process ends.
    URL[] urls = jars.stream().map(HandlerJars::url).toArray(URL[]::new);
    ClassLoader parent = HandlerJars.class.getClassLoader();
    URLClassLoader loader =
        kind == ConfigSourceProvider.class
            ? new LegacySourceLoader(urls, parent)
            : new JarClasses(urls, parent, isDaemon);
    if (!jars.isEmpty()
        && loader.findResource(SERVICES + HandlerProvider.class.getName()) == null
        && loader.findResource(SERVICES + ConfigSourceProvider.class.getName()) == null) {
      log.accept(
          System.Logger.Level.WARNING,
          "no JAR in handlers.jars declares a provider, so the setting has no effect; list the provider class in "
              + (SERVICES + kind.getName()));
    }
    List<Loaded<T>> loaded = new ArrayList<>();
    Iterator<ServiceLoader.Provider<T>> found =
        ServiceLoader.load(kind, loader).stream().iterator();
    while (call(kind, "a provider of " + paths, "load", found::hasNext)) {
      ServiceLoader.Provider<T> provider = found.next();
      String jar = provider.type().getProtectionDomain().getCodeSource().getLocation().getPath();
      String name = "the provider " + provider.type().getName() + " of " + jar;
      loaded.add(new Loaded<>(call(provider.type(), name, "load", provider::get), name));
    }
    return loaded;
  }

  private static URL url(File jar) {
    try {
      if (Files.isRegularFile(jar.toPath())) {
        // Validate the jar here, because the class loader silently ignores an invalid one.
        new ZipFile(jar).close();
        return jar.toURI().toURL();
      }
    } catch (IOException e) {
      throw new SettingsException(
          jar + " (in handlers.jars) cannot be read as a JAR (" + e.getMessage() + "); rebuild it",
          e);
    }
    throw new SettingsException(
        List.of(jar + " (in handlers.jars) does not exist; correct the setting"));
  }

  /**
   * Runs code from a user's jar and converts its failures to settings errors.
   *
   * @param type the class whose code runs
   * @param who the jar or provider, for the message
   * @param what the action, for the message, such as {@code register}
   * @throws SettingsException if the code fails; the message is one line
   */
  static <R> R call(Class<?> type, String who, String what, Callable<R> code) {
    Thread thread = Thread.currentThread();
    ClassLoader before = thread.getContextClassLoader();
    // Libraries in a user's jar load their classes through the context class loader.
    thread.setContextClassLoader(type.getClassLoader());
    try {
      return code.call();
    } catch (SettingsException e) {
      throw e;
    } catch (UnsupportedClassVersionError e) {
      throw new SettingsException(
          "%s was built for a newer Java version; build it with --release %d, or run serf-handler on that Java (SERF_HANDLER_JAVA_HOME)"
              .formatted(who, Runtime.version().feature()),
          e);
    } catch (Exception | Error e) {
      Throwable cause = e;
      while (cause.getCause() != null
          && (cause instanceof ServiceConfigurationError
              || cause instanceof InvocationTargetException
              || cause instanceof ExceptionInInitializerError)) {
        cause = cause.getCause(); // Unwrap the exception that the user's code threw.
      }
      String remedy =
          cause instanceof NoClassDefFoundError
              ? "; add the libraries that it needs to handlers.jars"
              : "; fix it";
      throw new SettingsException(
          who + " failed to " + what + ": " + SafeText.escape(Messages.of(cause)) + remedy, cause);
    } finally {
      thread.setContextClassLoader(before);
    }
  }
}
