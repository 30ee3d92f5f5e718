package io.github.serfhandler.app.cli;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/** Tells users who type a command of Serf or Consul what does that job here. Stateless. */
final class OtherCommands {
  private static final String RPC_KEY = "/etc/serf-handler/rpc.key";

  private OtherCommands() {}

  /** Returns the advice for a command, after a semicolon; empty if there is none. */
  static Optional<String> advice(String command) {
    String advice =
        switch (command) {
          case "query" -> "to send a query, run: " + serf() + " query NAME [PAYLOAD]";
          case "event" -> "to send an event, run: " + serf() + " event NAME [PAYLOAD]";
          case "kv" -> "to read or change keys, run: serf-handler config list, get or set";
          case "catalog" -> "to list the catalog, run: serf-handler services or serf-handler nodes";
          case "reload" -> "to reload the settings, run: systemctl reload serf-handler";
          case "validate" -> "to validate the settings, run: serf-handler agent --check";
          case "config del", "config rm" -> "to delete a key, run: serf-handler config delete";
          default -> null;
        };
    return Optional.ofNullable(advice).map(text -> "; " + text);
  }

  private static String serf() {
    return Files.exists(Path.of(RPC_KEY))
        ? "SERF_RPC_AUTH=$(sudo cat " + RPC_KEY + ") serf"
        : "serf";
  }
}
