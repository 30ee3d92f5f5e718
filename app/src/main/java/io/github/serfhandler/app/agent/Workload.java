package io.github.serfhandler.app.agent;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Timing;
import io.github.serfhandler.app.doctor.MissingPrograms;
import io.github.serfhandler.app.handlers.ConfigSources;
import io.github.serfhandler.app.handlers.HandlerSources;
import io.github.serfhandler.app.handlers.Handlers;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.FileSetting;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsException;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.settings.validation.SettingsReview;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.config.sync.PeerSecret;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.handler.ConfigHandler;
import io.github.serfhandler.handler.HandlerProvider;
import io.github.serfhandler.handler.SerfHandlerProxy;
import io.github.serfhandler.render.RenderException;
import io.github.serfhandler.source.ConfigSource;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;

/**
 * What the {@link Daemon} runs with one version of the settings. Immutable.
 *
 * @param files the files that it keeps current
 * @param proxy the handlers; empty if the daemon receives no events, queries or configuration
 * @param sources the configuration sources that it watches, by a short name
 */
public record Workload(
    Mode mode,
    List<FileSpec> files,
    Optional<SerfHandlerProxy> proxy,
    Map<String, ConfigSource> sources) {
  /** The command, which selects the {@link Modules}. Only {@code agent} represents the node. */
  public enum Mode {
    AGENT,
    RENDER,
    WATCH
  }

  /** Returns the workload of {@code agent}, which also runs the handlers of these providers. */
  public static Workload agent(Settings settings, List<HandlerProvider> providers, Timing timing) {
    System.Logger log = Context.log(Handlers.class);
    Optional<SerfHandlerProxy> proxy =
        settings.value(SettingsTable.EVENTS)
            ? Optional.of(Handlers.load(settings, providers, /* isDaemon= */ true, log::log))
            : Optional.empty();
    return new Workload(
        Mode.AGENT, FileSetting.specs(settings), proxy, ConfigSources.of(settings, timing));
  }

  /** Returns the workload of {@code render}. */
  public static Workload render(Settings settings) {
    return new Workload(Mode.RENDER, FileSetting.specs(settings), Optional.empty(), Map.of());
  }

  /** Returns the workload of {@code watch} for one source. */
  public static Workload watch(String name, ConfigSource source) {
    SerfHandlerProxy proxy = new SerfHandlerProxy();
    proxy.register(SerfHandlerProxy.DEFAULT, new ConfigHandler());
    return new Workload(Mode.WATCH, List.of(), Optional.of(proxy), Map.of(name, source));
  }

  /**
   * Creates the work like {@link #prepared}, and also rejects settings that would leave a part of
   * the daemon unable to run.
   */
  public static Workload checked(Function<Settings, Workload> planner, Settings settings) {
    Workload work = prepared(planner, settings);
    try {
      if (work.mode() == Mode.AGENT) {
        work.files().forEach(file -> file.renderer().prepare());
        SettingsReview.of(settings, work.files()).requireNoFailures();
        List<String> errors = HandlerSources.review(settings).errors();
        if (!errors.isEmpty()) {
          throw new SettingsException(errors);
        }
      }
      return work;
    } catch (RuntimeException e) {
      work.close();
      throw asSettingsProblem(e);
    }
  }

  /**
   * Creates the work for the settings. For {@code agent}, a missing or invalid template or schema
   * is not an error: its application may not be installed yet, and discovery must continue.
   */
  static Workload prepared(Function<Settings, Workload> planner, Settings settings) {
    Workload work = planner.apply(settings);
    try {
      SettingsReview.requireNoFileLoss(
          settings,
          work.files(),
          settings.get(SettingsTable.WATCH_DIR).filter(path -> work.sources().containsKey("dir")));
      if (work.mode() != Mode.AGENT) {
        work.files().forEach(file -> file.renderer().prepare());
      }
      if (work.proxy().isPresent()) {
        Optional<InetSocketAddress> unusedPort = Factories.peerListen(settings);
        Optional<PeerSecret> unused = Factories.peerSecret(settings);
      }
      if (!work.sources().isEmpty()) {
        Setting<Boolean> needed =
            work.proxy().isEmpty() ? SettingsTable.EVENTS : SettingsTable.CONFIG_SYNC;
        if (!settings.value(needed)) {
          throw new FailedException(
              "a configuration source is set, but %s is off (%s); turn it on"
                  .formatted(needed, settings.origin(needed)));
        }
        Optional<SigningKey> unused = Factories.signingKey(settings);
      }
      return work;
    } catch (RuntimeException e) {
      work.close();
      throw asSettingsProblem(e);
    }
  }

  private static RuntimeException asSettingsProblem(RuntimeException e) {
    return e instanceof RenderException
        ? new SettingsException(String.valueOf(e.getMessage()), e)
        : e;
  }

  /** Returns the warnings about the settings that are logged at each start and reload. */
  List<String> warnings(Settings settings) {
    List<String> found = new ArrayList<>(MissingPrograms.of(settings, System.getenv()));
    if (mode == Mode.AGENT) {
      SettingsReview review = SettingsReview.of(settings, files);
      found.addAll(review.failures());
      found.addAll(review.warnings());
    }
    return found;
  }

  /** Closes the sources of a workload that has not started. */
  public void close() {
    sources.values().forEach(ConfigSource::close);
  }
}
