package io.github.serfhandler.app.commands;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.doctor.PortOwner;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import java.net.InetSocketAddress;
import java.util.OptionalInt;

/** {@code ui}: prints the address of the dashboard. */
final class DashboardCommand {
  private DashboardCommand() {}

  static Command command() {
    return new Command("ui", "prints the address of the dashboard", DashboardCommand::run)
        .settings("api.listen api.cert_file conf_dir");
  }

  private static int run(Invocation invocation) {
    if (invocation.settings().get(SettingsTable.API_LISTEN).isEmpty()) {
      throw new FailedException(
          "the dashboard is part of the HTTP API, which is disabled; set api.listen: 127.0.0.1:8500 in the settings of serf-handler agent, and restart it");
    }
    Settings settings = invocation.settings();
    OptionalInt stranger =
        PortOwner.foreignUser(settings.value(SettingsTable.API_LISTEN), settings.confDir());
    if (stranger.isPresent()) {
      throw new FailedException(
          "a process of user %d, not serf-handler, is listening at %s; do not enter the token there; see: serf-handler doctor"
              .formatted(stranger.getAsInt(), settings.text(SettingsTable.API_LISTEN)));
    }
    invocation.print(url(settings));
    return ExitStatus.DONE;
  }

  /** Returns the address of the dashboard for a browser on this machine; the API must be on. */
  static String url(Settings settings) {
    InetSocketAddress listen = settings.value(SettingsTable.API_LISTEN);
    String address = settings.text(SettingsTable.API_LISTEN);
    if (listen.getHostString().equals("0.0.0.0") || listen.getHostString().equals("::")) {
      address = "localhost:" + listen.getPort();
    }
    boolean isSecure = settings.get(SettingsTable.API_CERT_FILE).isPresent();
    return (isSecure ? "https://" : "http://") + address + "/ui/";
  }
}
