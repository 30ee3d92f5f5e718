package io.github.serfhandler.app.commands;

import io.github.serfhandler.app.agent.Daemon;
import io.github.serfhandler.app.agent.Workload;
import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.handlers.ConfigSources;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.settings.ValueTypes;
import io.github.serfhandler.app.settings.validation.SettingsReview;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.source.ConfigSource;
import io.github.serfhandler.source.directory.DirectorySource;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.BiFunction;

/**
 * The commands that publish the changes of a configuration source: etcd, a directory or a custom
 * source.
 */
final class WatchCommands {
  private WatchCommands() {}

  private static Command command(
      String name,
      String summary,
      BiFunction<Settings, Invocation, ConfigSource> opener,
      String own) {
    return new Command(name, summary, invocation -> run(invocation, name, opener))
        .settings(
            "rpc "
                + own
                + " conf_dir config.sync_max config.history config.mode config.trusted"
                + " config.fleet config.signing_key_file config.event_limit config.query_limit"
                + " peer");
  }

  static Command etcd() {
    return command(
        "watch etcd",
        "watches etcd and publishes changed keys",
        (settings, invocation) -> ConfigSources.etcd(settings),
        "etcd.endpoints watch.keys watch.values etcd.user etcd.password"
            + " etcd.password_file etcd.ca_file etcd.cert_file etcd.key_file watch.deletes watch.rolling");
  }

  static Command directory() {
    return command(
            "watch dir",
            "watches a directory and publishes changed files",
            WatchCommands::directory,
            "watch.deletes watch.rolling")
        .arguments("DIR");
  }

  private static ConfigSource directory(Settings settings, Invocation invocation) {
    Path root = ValueTypes.path("DIR").parse(invocation.arguments().get(0));
    SettingsReview.requireNoFileLoss(settings, List.of(), Optional.of(root));
    return new DirectorySource(root, invocation.timing().fileSettleTime());
  }

  static Command store() {
    return command(
            "watch store",
            "watches a custom source and publishes changed keys",
            (settings, invocation) -> ConfigSources.custom(settings, invocation.arguments().get(0)),
            "handlers.jars watch.options watch.keys watch.values watch.deletes watch.rolling")
        .arguments("NAME");
  }

  private static int run(
      Invocation invocation, String name, BiFunction<Settings, Invocation, ConfigSource> opener)
      throws IOException, InterruptedException {
    String agent = invocation.settings().text(SettingsTable.RPC_ADDR);
    String shortName = name.substring(name.indexOf(' ') + 1);
    return Daemon.run(
        invocation,
        settings -> Workload.watch(shortName, opener.apply(settings, invocation)),
        work -> {
          String store = SafeText.escape(work.sources().values().iterator().next().name());
          return "Syncing the cluster of the Serf agent at %s from %s\nStop with ctrl-c.\n"
              .formatted(agent, store);
        });
  }
}
