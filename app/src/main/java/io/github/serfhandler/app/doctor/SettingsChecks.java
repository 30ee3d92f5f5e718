package io.github.serfhandler.app.doctor;

import io.github.serfhandler.app.diagnostics.DaemonlessNode;
import io.github.serfhandler.app.handlers.HandlerSources;
import io.github.serfhandler.app.settings.FilePermissions;
import io.github.serfhandler.app.settings.FileSetting;
import io.github.serfhandler.app.settings.LocalPorts;
import io.github.serfhandler.app.settings.Origin;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.settings.legacy.FormerNames;
import io.github.serfhandler.app.settings.legacy.FormerNames.FormerName;
import io.github.serfhandler.app.settings.validation.SettingsReview;
import io.github.serfhandler.app.settings.validation.UnknownVariables;
import io.github.serfhandler.app.setup.NodeAddress;
import io.github.serfhandler.config.PublicKey;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFileAttributes;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;

/** Shows the settings with their origin, and finds risks in them. Stateless. */
final class SettingsChecks {
  private static final Pattern SECRET_FILE =
      Pattern.compile(".*(auth|secret|token|key|password)_file");

  private SettingsChecks() {}

  static void run(Settings settings, Map<String, String> environment, Findings found) {
    // Other users cannot read the keys of init or join, but the service can.
    String remedy =
        FilePermissions.isRoot() || !NodeAddress.isManaged(settings)
            ? "serf-handler does not start until this is corrected"
            : "change nothing before you have run: sudo serf-handler doctor";
    settings.problems().forEach(problem -> found.fail("settings", problem, remedy));
    boolean isDefault = true;
    for (Setting<?> setting : SettingsTable.ALL) {
      Origin origin = settings.origin(setting);
      if (origin.source() != Origin.Source.DEFAULT) {
        // Some lists print one entry per line.
        String value = settings.text(setting).replace("\n", ", ");
        found.ok("settings", setting.key() + " = " + value + " (" + origin + ")");
        isDefault = false;
      }
    }
    found.ok("settings", isDefault ? "all at their defaults" : "all others at their defaults");
    formerNames(settings, environment, found);
    for (String unknown : UnknownVariables.all(environment)) {
      found.warn("settings", unknown, "unset it if it was meant for serf-handler");
    }
    secrets(settings, found);
    publishing(settings, found);
    openRpc(settings, found);
    openApi(settings, found);
    SettingsReview review = SettingsReview.of(settings, FileSetting.specs(settings));
    review.faults().forEach(fault -> found.fail("settings", fault, ""));
    review.failures().forEach(failure -> found.fail("settings", failure, ""));
    review.warnings().forEach(warning -> found.warn("settings", warning, ""));
    HandlerSources.Review handlers = HandlerSources.review(settings);
    handlers.errors().forEach(error -> found.fail("handlers", error, "correct it, and reload"));
    handlers.warnings().forEach(warning -> found.warn("handlers", warning, ""));
  }

  private static void formerNames(
      Settings settings, Map<String, String> environment, Findings found) {
    Set<String> used = new HashSet<>();
    for (FormerName former : settings.formerNames()) {
      used.add(former.name());
      found.ok("settings", "a deprecated name is used: " + former);
    }
    for (FormerName former : FormerNames.all()) {
      if (!used.contains(former.name()) && !environment.getOrDefault(former.name(), "").isEmpty()) {
        found.ok("settings", "a deprecated name is overridden: " + former);
      }
    }
  }

  /** Finds secrets that others can read, and a settings file that others can change. */
  private static void secrets(Settings settings, Findings found) {
    Path confDir = settings.confDir();
    if (settings.get(SettingsTable.RPC_AUTH).isPresent()
        && settings
            .origin(SettingsTable.RPC_AUTH)
            .location()
            .equals(SettingsTable.RPC_AUTH.flag())) {
      found.warn(
          "rpc key",
          "the key is on the command line, where every user of this machine can read it",
          "put the key in a file and use --rpc-auth-file");
    }
    Set<String> secretFiles = new HashSet<>();
    for (Setting<?> setting : SettingsTable.ALL) {
      if (SECRET_FILE.matcher(setting.key()).matches() && settings.get(setting).isPresent()) {
        secretFiles.add(settings.origin(setting).location());
        Path file = Path.of(settings.text(setting));
        if (FilePermissions.isReadableByOthers(file)) {
          found.warn(
              "secrets", file + " is readable by other users", restrictRemedy(file, confDir));
        }
      }
    }
    Set<String> writers = new HashSet<>();
    for (Path file : settings.files()) {
      // A writable directory is reported once, not for each file in it.
      FilePermissions.otherWriter(file)
          .filter(writers::add)
          .ifPresent(writer -> otherWriter(file, writer, confDir, found));
      inlineSecrets(settings, file, secretFiles, found);
    }
  }

  private static void otherWriter(Path config, String writer, Path confDir, Findings found) {
    found.fail(
        "settings",
        writer + ", and thereby run programs as serf-handler's user",
        serviceGroup(config, confDir)
            .filter(group -> !Files.isDirectory(config))
            .map(group -> "run: chown root:%s %s; chmod g=r,o-w %2$s".formatted(group, config))
            .orElse("run: chmod go-w " + config + "; chown root " + config));
  }

  private static void inlineSecrets(
      Settings settings, Path config, Set<String> secretFiles, Findings found) {
    for (Setting<?> secret : SettingsTable.ALL) {
      String origin = settings.origin(secret).location();
      if (settings.text(secret).equals("(hidden)")
          && origin.startsWith(config + ":")
          && !secretFiles.contains(origin)
          && FilePermissions.isReadableByOthers(config)) {
        found.warn(
            "secrets",
            config + " contains " + secret.key() + " and is readable by other users",
            restrictRemedy(config, settings.confDir()));
      }
    }
  }

  /** Returns the command that makes a file readable only by root and the service's user. */
  private static String restrictRemedy(Path file, Path confDir) {
    return serviceGroup(file, confDir)
        .map(group -> "run: chgrp %s %s; chmod 640 %2$s".formatted(group, file))
        .orElse("run: chmod 600 " + file);
  }

  /**
   * Returns the group through which the service can read a file; empty if the service's user is
   * root or owns the file. The service's user is taken to be the owner of the configuration
   * directory.
   */
  private static Optional<String> serviceGroup(Path file, Path confDir) {
    try {
      PosixFileAttributes service = Files.readAttributes(confDir, PosixFileAttributes.class);
      // Root may be about to become the owner of the file.
      boolean isOwner = !FilePermissions.isRoot() && service.owner().equals(Files.getOwner(file));
      return isOwner || service.owner().getName().equals("root")
          ? Optional.empty()
          : Optional.of(service.group().getName());
    } catch (IOException e) {
      return Optional.empty(); // The directory does not exist yet.
    }
  }

  private static void publishing(Settings settings, Findings found) {
    List<PublicKey> trusted = settings.get(SettingsTable.CONFIG_TRUSTED).orElse(List.of());
    if (trusted.isEmpty()) {
      found.ok(
          "publishing",
          "unrestricted, so any member of the cluster can publish configuration to all nodes; to require signed updates, use the option --trust of init or join, or set config.trusted");
      return;
    }
    found.ok(
        "publishing",
        "only holders of these keys may publish: "
            + String.join(", ", trusted.stream().map(PublicKey::name).toList()));
    if (settings.get(SettingsTable.CONFIG_FLEET).isEmpty()) {
      found.warn(
          "publishing",
          "config.fleet is not set: a new node accepts the first signed update that it receives, even one for another cluster that uses the same key",
          "set config.fleet to the same cluster name on all nodes and publishing machines, then publish each value again");
    }
  }

  /** Reports what any local user can do through the API if it requires no token. */
  private static void openApi(Settings settings, Findings found) {
    if (settings.get(SettingsTable.API_LISTEN).isEmpty()
        || (settings.get(SettingsTable.API_TOKEN).isPresent()
            && !settings.value(SettingsTable.API_LOCAL_WITHOUT_TOKEN))
        || DaemonlessNode.isRecognised(settings)) {
      return;
    }
    String readable =
        settings.value(SettingsTable.API_KV) ? "read the configuration of these products, " : "";
    String finding =
        "the API requires no token: every local user can read the services, register instances of this node in its products, %sand drain instances registered through the API"
            .formatted(readable);
    // init and join always create an RPC key, so only one set by hand shows distrust of local
    // users.
    boolean wantsSecrets =
        (settings.get(SettingsTable.RPC_AUTH).isPresent()
                && settings.get(SettingsTable.KEYRING_FILE).isEmpty())
            || settings.get(SettingsTable.SIGNING_KEY_FILE).isPresent()
            || !settings.value(SettingsTable.CONFIG_TRUSTED).isEmpty();
    if (wantsSecrets) {
      found.warn(
          "api token",
          finding + "; a signing key does not protect these registrations",
          settings.get(SettingsTable.API_TOKEN).isPresent()
              ? "to restrict access, set api.local_without_token: off"
              : "to restrict access, write a token to a file and set api.token_file");
    } else {
      found.ok("api token", finding);
    }
  }

  private static void openRpc(Settings settings, Findings found) {
    // The Serf agent check reports an unknown host.
    InetSocketAddress rpc = LocalPorts.resolve(settings.value(SettingsTable.RPC_ADDR));
    if (!rpc.isUnresolved() && !rpc.getAddress().isLoopbackAddress()) {
      found.warn(
          "rpc address",
          settings.text(SettingsTable.RPC_ADDR)
              + " is not on the loopback interface; RPC is not encrypted"
              + (settings.get(SettingsTable.RPC_AUTH).isEmpty() ? " and requires no key" : ""),
          "bind the Serf agent's RPC to 127.0.0.1, or restrict access with a firewall and an RPC key");
    }
  }
}
