package io.github.serfhandler.app.handlers;

import io.github.serfhandler.app.cli.Timing;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsException;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.source.ConfigSource;
import io.github.serfhandler.source.ConfigSourceProvider;
import io.github.serfhandler.source.KeyLayout;
import io.github.serfhandler.source.directory.DirectorySource;
import io.github.serfhandler.source.etcd.EtcdSettings;
import io.github.serfhandler.source.etcd.EtcdSource;
import java.net.URI;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Creates the configuration sources that the cluster syncs from, without connecting to them.
 * Stateless.
 */
public final class ConfigSources {
  private static final List<String> DEFAULT_ENDPOINTS = List.of("http://127.0.0.1:2379");

  private ConfigSources() {}

  /** Returns the configured sources, by short name. */
  public static Map<String, ConfigSource> of(Settings settings, Timing timing) {
    Map<String, ConfigSource> stores = new LinkedHashMap<>();
    if (settings.get(SettingsTable.ETCD_ENDPOINTS).isPresent()) {
      stores.put("etcd", etcd(settings));
    }
    settings
        .get(SettingsTable.WATCH_DIR)
        .ifPresent(root -> stores.put("dir", new DirectorySource(root, timing.fileSettleTime())));
    settings
        .get(SettingsTable.WATCH_STORE)
        .ifPresent(name -> stores.put("store", custom(settings, name)));
    return stores;
  }

  /** Returns the configured etcd source; the default endpoint is on this machine. */
  public static ConfigSource etcd(Settings settings) {
    Optional<Path> caFile = settings.get(SettingsTable.ETCD_CA_FILE);
    Optional<Path> certFile = settings.get(SettingsTable.ETCD_CERT_FILE);
    // As with etcdctl, an endpoint without a scheme uses TLS if certificate files are configured.
    String scheme = caFile.isPresent() || certFile.isPresent() ? "https://" : "http://";
    List<URI> endpoints =
        settings.get(SettingsTable.ETCD_ENDPOINTS).orElse(DEFAULT_ENDPOINTS).stream()
            .map(text -> URI.create(text.contains("://") ? text : scheme + text))
            .toList();
    Optional<EtcdSettings.User> user =
        settings
            .get(SettingsTable.ETCD_USER)
            .filter(name -> settings.get(SettingsTable.ETCD_PASSWORD).isPresent())
            .map(
                name -> new EtcdSettings.User(name, () -> settings.currentEtcdPassword().reveal()));
    return new EtcdSource(
        new EtcdSettings(
            endpoints,
            settings.value(SettingsTable.WATCH_KEYS),
            settings.value(SettingsTable.WATCH_VALUES),
            user,
            new EtcdSettings.Tls(caFile, certFile, settings.get(SettingsTable.ETCD_KEY_FILE))));
  }

  /**
   * Opens a custom source from the user's jars with the options of {@code watch.options}.
   *
   * @param name the name that its provider returns
   * @throws SettingsException if no jar provides it or it cannot be opened
   */
  public static ConfigSource custom(Settings settings, String name) {
    System.Logger log = System.getLogger(ConfigSource.class.getPackageName());
    Map<String, HandlerJars.Loaded<ConfigSourceProvider>> stores = new TreeMap<>();
    for (HandlerJars.Loaded<ConfigSourceProvider> loaded :
        HandlerJars.providers(
            ConfigSourceProvider.class,
            settings.value(SettingsTable.HANDLERS_JARS),
            /* isDaemon= */ true,
            log::log)) {
      stores.put(
          HandlerJars.call(
              loaded.provider().getClass(),
              loaded.name(),
              "return its name",
              () -> String.valueOf(loaded.provider().name())),
          loaded);
    }
    HandlerJars.Loaded<ConfigSourceProvider> store = stores.get(name);
    if (store == null) {
      throw new SettingsException(
          List.of(
              "no JAR in handlers.jars provides the configuration source %s; %s"
                  .formatted(
                      SafeText.quote(name),
                      stores.isEmpty()
                          ? "add the JAR that contains its provider (--handlers)"
                          : "available sources: "
                              + SafeText.escape(String.join(", ", stores.keySet())))));
    }
    List<KeyLayout> layouts = settings.value(SettingsTable.WATCH_KEYS);
    if (layouts.size() > 1) {
      throw new SettingsException(
          List.of(
              settings.origin(SettingsTable.WATCH_KEYS)
                  + ": watch.keys: only etcd supports several patterns; use a single pattern for a custom source"));
    }
    Map<String, String> options = new HashMap<>();
    for (String entry : settings.value(SettingsTable.WATCH_OPTIONS)) {
      String[] parts = entry.split("=", 2);
      options.put(parts[0].strip(), parts[1].strip());
    }
    return HandlerJars.call(
        store.provider().getClass(),
        store.name(),
        "open",
        () -> {
          try {
            return Objects.requireNonNull(
                store
                    .provider()
                    .open(
                        Map.copyOf(options),
                        settings.value(SettingsTable.WATCH_VALUES),
                        layouts.get(0)),
                "the provider returned null; return a ConfigSource");
          } catch (IllegalArgumentException e) {
            // By the provider's contract, this message is meant for the user, who can correct the
            // options.
            throw new SettingsException(
                SafeText.escape(
                    "cannot open the configuration source " + name + ": " + e.getMessage()),
                e);
          }
        });
  }
}
