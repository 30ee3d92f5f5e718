package io.github.serfhandler.app.setup;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.membership.JoinHost;
import io.github.serfhandler.membership.SigningPolicy;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The choices with which {@code init} or {@code join} set up this machine. They are saved beside
 * the keyring, and are the defaults when the command runs again. Immutable.
 *
 * @param clusterId the number that identifies the cluster
 * @param isFounder whether {@code init} created the cluster here; this gives no special role
 * @param advertise the address for cluster traffic
 * @param name the node name; empty for the host name
 * @param zone the value of the Serf tag {@code zone}; empty for none
 * @param role the value of the Serf tag {@code role}; empty for none
 * @param isEphemeral whether the machine is replaced instead of repaired
 * @param signing the signatures that configuration needs; empty if only the settings decide
 * @param hosts the DNS names of the join token, through which the node finds its cluster again
 * @param seeds the addresses and DNS names at which the node always looks for other members
 */
public record NodeSetup(
    long clusterId,
    boolean isFounder,
    AddressChoice advertise,
    String name,
    List<String> products,
    String zone,
    String role,
    boolean isEphemeral,
    Optional<SigningPolicy> signing,
    List<JoinHost> hosts,
    List<JoinHost> seeds) {
  /** The name of the file. */
  public static final String FILE = "cluster.json";

  private static final int MAX_ROLES_LENGTH = 128;

  /**
   * Returns the tag for roles that are separated by commas or colons.
   *
   * @throws IllegalArgumentException if a role is not a valid name, or the tag is too long
   */
  public static String roleTag(String roles) {
    List<String> names = NameRules.parts(roles);
    names.forEach(name -> NameRules.requireLegal("role", name));
    if (roles.length() > MAX_ROLES_LENGTH) {
      throw new IllegalArgumentException(
          "the roles are longer than %d characters in total".formatted(MAX_ROLES_LENGTH));
    }
    return String.join(":", names);
  }

  /** Reads the file; empty if it does not exist. */
  public static Optional<NodeSetup> read(Path file) throws IOException {
    if (Files.notExists(file)) {
      return Optional.empty();
    }
    try {
      JsonValue json = JsonValue.parse(Files.readAllBytes(file));
      return Optional.of(
          new NodeSetup(
              HexFormat.fromHexDigitsToLong(json.required("cluster_id").asText()),
              json.required("founder").asBoolean(),
              AddressChoice.parse(json),
              json.required("name").asText(),
              NameRules.parts(json.required("products").asText()),
              Json.text(json, "zone"),
              Json.text(json, "role"),
              Json.isTrue(json, "ephemeral"),
              json.member("trusted")
                  .map(keys -> SigningPolicy.parse(keys.asText(), json.required("fleet").asText())),
              Json.toList(Json.array(json, "hosts"), host -> JoinHost.parse(host.asText())),
              Json.toList(Json.array(json, "seeds"), seed -> JoinHost.parseSeed(seed.asText()))));
    } catch (JsonException | IllegalArgumentException e) {
      throw new FailedException(
          "%s is damaged: %s; delete it, and run serf-handler join with a new token"
              .formatted(file, e.getMessage()),
          e);
    }
  }

  NodeSetup with(AddressChoice choice) {
    return new NodeSetup(
        clusterId,
        isFounder,
        choice,
        name,
        products,
        zone,
        role,
        isEphemeral,
        signing,
        hosts,
        seeds);
  }

  /** Describes a setting that overrides the signing policy in the drop-in; empty if none does. */
  public Optional<String> signingConflict(Settings settings) {
    if (signing.isEmpty()) {
      return Optional.empty();
    }
    boolean hasSameKeys =
        Set.copyOf(settings.value(SettingsTable.CONFIG_TRUSTED))
            .equals(Set.copyOf(signing.get().keys()));
    boolean hasSameName =
        settings.text(SettingsTable.CONFIG_FLEET).equals(signing.get().clusterName());
    return Stream.<Setting<?>>of(SettingsTable.CONFIG_TRUSTED, SettingsTable.CONFIG_FLEET)
        .filter(one -> !(one.equals(SettingsTable.CONFIG_TRUSTED) ? hasSameKeys : hasSameName))
        .filter(one -> !settings.isDefault(one))
        .filter(one -> !NodeFiles.isDropIn(settings.origin(one)))
        .findFirst()
        .map(one ->
            "%s: %s conflicts with the cluster's signing keys %s and its name %s; remove the setting, and change the keys only with --trust"
                .formatted(
                    settings.origin(one), one, signing.get().keys(), signing.get().clusterName()));
  }

  String json() {
    JsonObject.Builder json =
        JsonObject.builder()
            .put("cluster_id", HexFormat.of().toHexDigits(clusterId))
            .put("founder", isFounder)
            .put("name", name)
            .put("products", String.join(":", products));
    advertise.writeTo(json);
    if (!zone.isEmpty()) {
      json.put("zone", zone);
    }
    if (!role.isEmpty()) {
      json.put("role", role);
    }
    if (isEphemeral) {
      json.put("ephemeral", true);
    }
    signing.ifPresent(one -> json.put("trusted", one.keysText()).put("fleet", one.clusterName()));
    if (!hosts.isEmpty()) {
      json.put("hosts", JsonArray.ofTexts(hosts.stream().map(JoinHost::toString).toList()));
    }
    if (!seeds.isEmpty()) {
      json.put("seeds", JsonArray.ofTexts(seeds.stream().map(JoinHost::toString).toList()));
    }
    return json.build().indented() + "\n";
  }
}
