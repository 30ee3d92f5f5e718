package io.github.serfhandler.app.settings.validation;

import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;

/**
 * Finds settings of {@code agent} that have no effect because another setting is missing.
 * Stateless.
 */
public final class UnusedSettings {
  /**
   * A group of settings that require at least one of {@code others}.
   *
   * @param without describes what is missing if none of those is set
   */
  private record Need(List<Setting<?>> settings, List<Setting<?>> others, String without) {}

  /**
   * The dependencies between settings. Switches that are off are not included, because the user may
   * turn them on again. Nor is {@code peer.secret}, which nodes that only fetch need too.
   */
  private static final List<Need> NEEDS =
      List.of(
          new Need(
              List.of(SettingsTable.PREFER_ZONE_MINIMUM),
              List.of(SettingsTable.PREFER_ZONE),
              "no service prefers a zone"),
          new Need(
              List.of(SettingsTable.DOCKER_CONTAINER_ADDRESSES),
              List.of(SettingsTable.DOCKER_SOCKET),
              "containers are not discovered"),
          new Need(
              List.of(SettingsTable.WATCH_VERIFY),
              List.of(SettingsTable.WATCH_ROLLING),
              "watch.rolling is not set"),
          new Need(
              List.of(SettingsTable.WATCH_DELETES, SettingsTable.WATCH_ROLLING),
              List.of(
                  SettingsTable.ETCD_ENDPOINTS, SettingsTable.WATCH_DIR, SettingsTable.WATCH_STORE),
              "no configuration source is set"),
          new Need(
              List.of(SettingsTable.WATCH_KEYS, SettingsTable.WATCH_VALUES),
              List.of(SettingsTable.ETCD_ENDPOINTS, SettingsTable.WATCH_STORE),
              "neither etcd nor a custom source is set"),
          new Need(
              List.of(SettingsTable.WATCH_OPTIONS),
              List.of(SettingsTable.WATCH_STORE),
              "no custom source is set"),
          new Need(
              List.of(
                  SettingsTable.ETCD_USER,
                  SettingsTable.ETCD_CA_FILE,
                  SettingsTable.ETCD_CERT_FILE),
              List.of(SettingsTable.ETCD_ENDPOINTS),
              "etcd is not set as a source"),
          new Need(
              List.of(SettingsTable.CONFIG_FLEET),
              List.of(
                  SettingsTable.CONFIG_TRUSTED,
                  SettingsTable.SIGNING_KEY_FILE,
                  SettingsTable.API_LISTEN,
                  SettingsTable.API_SOCKET),
              "neither signing nor the dashboard is enabled"),
          new Need(
              List.of(
                  SettingsTable.API_TOKEN,
                  SettingsTable.API_CERT_FILE,
                  SettingsTable.API_NAMES,
                  SettingsTable.API_KV),
              List.of(SettingsTable.API_LISTEN, SettingsTable.API_SOCKET),
              "the HTTP API is disabled"),
          new Need(
              List.of(SettingsTable.API_CLIENT_NETWORKS),
              List.of(SettingsTable.API_LISTEN),
              "the HTTP API has no TCP port"),
          new Need(
              List.of(
                  SettingsTable.DNS_DOMAIN,
                  SettingsTable.DNS_TTL,
                  SettingsTable.DNS_NODE_TTL,
                  SettingsTable.DNS_A_RECORD_LIMIT),
              List.of(SettingsTable.DNS_LISTEN, SettingsTable.DNS_BRIDGE),
              "the DNS server is disabled"));

  private UnusedSettings() {}

  /** Returns one line for each group of settings without effect. */
  public static List<String> of(Settings settings) {
    List<String> found = new ArrayList<>();
    for (Need need : NEEDS) {
      List<Setting<?>> unused =
          need.settings.stream().filter(setting -> !settings.isDefault(setting)).toList();
      if (!unused.isEmpty()
          && need.others.stream().allMatch(other -> settings.text(other).matches("-?"))) {
        found.add(
            "%s: %s: has no effect, because %s; set %s, or remove it"
                .formatted(
                    settings.origin(unused.get(0)),
                    unused.stream().map(Setting::key).collect(Collectors.joining(", ")),
                    need.without,
                    need.others.stream()
                        .map(Setting::key)
                        .collect(Collectors.joining(", "))
                        .replaceFirst(", ([^,]*)$", " or $1")));
      }
    }
    return found;
  }
}
