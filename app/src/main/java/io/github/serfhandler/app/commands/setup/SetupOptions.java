package io.github.serfhandler.app.commands.setup;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.settings.ValueTypes;
import io.github.serfhandler.app.setup.AddressChoice;
import io.github.serfhandler.app.setup.DockerSocket;
import io.github.serfhandler.app.setup.Machine;
import io.github.serfhandler.app.setup.NetworkInterfaces;
import io.github.serfhandler.app.setup.NodeAddress;
import io.github.serfhandler.app.setup.NodeFiles;
import io.github.serfhandler.app.setup.NodeInstaller;
import io.github.serfhandler.app.setup.NodeSetup;
import io.github.serfhandler.app.setup.PendingJoin;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.PublicKey;
import io.github.serfhandler.membership.JoinHost;
import io.github.serfhandler.membership.SigningPolicy;
import io.github.serfhandler.util.Names;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;

/**
 * The options that {@code init} and {@code join} share. Immutable. An option that is not given
 * keeps the value of the earlier run.
 *
 * @param earlier the choices with which this machine is already a member
 */
record SetupOptions(Invocation invocation, Optional<NodeSetup> earlier) {
  static final Setting<List<String>> PRODUCT =
      Setting.option(
          "--product",
          ValueTypes.texts("NAME", ":,"),
          null,
          "product (namespace) that this node belongs to; may be repeated");

  static final Setting<String> ADVERTISE =
      Setting.option(
          "--advertise",
          ValueTypes.text("ADDRESS"),
          null,
          "IP address or network interface for cluster traffic");

  static final Setting<String> NAME =
      Setting.option("--name", ValueTypes.text("NAME"), null, "node name (default: the host name)");

  static final Setting<String> ZONE =
      Setting.option(
          "--zone",
          ValueTypes.freeText("NAME"),
          null,
          "zone of this node, such as its site; an empty value removes it");

  static final Setting<List<String>> ROLE =
      Setting.option(
          "--role",
          ValueTypes.texts("NAME", ":,"),
          null,
          "role for handlers; may be repeated; an empty value removes all");
  static final Setting<Boolean> EPHEMERAL =
      Setting.ofSwitch("--ephemeral", "for a machine that is replaced instead of repaired");

  static final Setting<Boolean> NO_EPHEMERAL =
      Setting.ofSwitch("--no-ephemeral", "make an ephemeral node permanent");

  static final Setting<List<String>> TRUST =
      Setting.option(
          "--trust",
          ValueTypes.texts("KEY", ","),
          null,
          "accept only configuration signed with this key; may be repeated");

  static final Setting<Boolean> DOCKER =
      Setting.ofSwitch("--docker", "discover containers; gives the service root-equivalent access");

  static final Setting<List<String>> SEED =
      Setting.option(
          "--seed",
          ValueTypes.texts("HOST[:PORT]", ","),
          null,
          "address or DNS name of other machines; may be repeated");

  static final Setting<Path> TOKEN_FILE =
      Setting.option("--token-file", ValueTypes.path("FILE"), null, "file containing the token");

  static final Setting<Boolean> DRY_RUN =
      Setting.ofSwitch("--dry-run", "show the changes without making them");

  /** The options of {@code join} that apply only to the setup of a machine. */
  static final List<Setting<?>> ALL =
      List.of(
          SEED,
          PRODUCT,
          ADVERTISE,
          NAME,
          ZONE,
          ROLE,
          EPHEMERAL,
          NO_EPHEMERAL,
          TRUST,
          DOCKER,
          DRY_RUN);

  /** Half of the 512 bytes that Serf allows for all tags of a node. */
  private static final int MAX_PRODUCTS_LENGTH = 256;

  /** Returns the products; empty if none are given and none were chosen earlier. */
  Optional<List<String>> products() {
    Optional<List<String>> given = invocation.given(PRODUCT).filter(names -> !names.isEmpty());
    for (String name : given.orElse(List.of())) {
      String unused =
          UsageException.parse("--product: ", () -> NameRules.requireLegal("product", name));
    }
    if (given.isPresent() && String.join(":", given.get()).length() > MAX_PRODUCTS_LENGTH) {
      throw new UsageException(
          "--product: the names are longer than %d characters in total; use fewer or shorter names"
              .formatted(MAX_PRODUCTS_LENGTH));
    }
    return given.or(() -> earlier.map(NodeSetup::products));
  }

  List<String> requiredProducts() {
    return products()
        .orElseThrow(() ->
            new UsageException(
                "--product is missing; a product is a namespace for services, for example: --product shop"));
  }

  /** Returns the node name; an empty string for the host name. */
  String name() {
    Optional<String> given = invocation.given(NAME);
    if (given.isPresent() && !given.get().matches("\\p{Alnum}[\\w.-]{0,127}")) {
      throw new UsageException(
          "--name: %s is not a valid node name; use up to 128 letters, digits, dots, hyphens and underscores"
              .formatted(SafeText.quote(given.get())));
    }
    return given.or(() -> earlier.map(NodeSetup::name)).orElse("");
  }

  /** Returns the zone; an empty string for none. */
  String zone() {
    Optional<String> given = invocation.given(ZONE);
    if (given.isPresent() && !given.get().isEmpty() && !NameRules.isLegal(given.get())) {
      throw new UsageException(
          "--zone: %s is %s".formatted(SafeText.quote(given.get()), NameRules.RULE));
    }
    return given.or(() -> earlier.map(NodeSetup::zone)).orElse("");
  }

  /** Returns the value of the tag {@code role}; an empty string for none. */
  String role() {
    return invocation
        .given(ROLE)
        .map(roles -> String.join(",", roles))
        .map(given -> UsageException.parse("--role: ", () -> NodeSetup.roleTag(given)))
        .or(() -> earlier.map(NodeSetup::role))
        .orElse("");
  }

  List<JoinHost> seeds() {
    return invocation
        .given(SEED)
        .map(all ->
            UsageException.parse("--seed: ", () -> all.stream().map(JoinHost::parseSeed).toList()))
        .orElse(earlier.map(NodeSetup::seeds).orElse(List.of()));
  }

  /** Returns the given options as arguments for another run of the command. */
  List<String> arguments() {
    List<String> words = new ArrayList<>();
    for (Setting<?> option : ALL) {
      Object value = invocation.given(option).orElse(null);
      if (value instanceof List<?> items) {
        items.forEach(item -> words.add(option.flag() + "=" + item.toString().strip()));
      } else if (value instanceof String text) {
        words.add(option.flag() + "=" + text);
      } else if (Boolean.TRUE.equals(value)) {
        words.add(option.flag());
      }
    }
    return words;
  }

  /** Returns whether this process is the unit of a {@link PendingJoin}. */
  boolean isPendingJoin() {
    return invocation.given(TOKEN_FILE).equals(Optional.of(Path.of(PendingJoin.TOKEN)));
  }

  boolean isEphemeral() {
    if (invocation.value(EPHEMERAL) && invocation.value(NO_EPHEMERAL)) {
      throw new UsageException("give either --ephemeral or --no-ephemeral, not both");
    }
    return invocation.value(EPHEMERAL)
        || (!invocation.value(NO_EPHEMERAL) && earlier.filter(NodeSetup::isEphemeral).isPresent());
  }

  /**
   * Returns the signing policy. Only {@code --trust} changes the keys of a member, because a
   * provisioning tool may repeat a token that is older than they are. A cluster name stays, because
   * existing signatures contain it.
   *
   * @param offered the policy in the token
   */
  Optional<SigningPolicy> signing(
      long clusterId, Optional<SigningPolicy> offered, Settings settings) {
    // After a wrong secret, the machine has the name of a cluster that does not exist.
    boolean isSameCluster = earlier.filter(one -> one.clusterId() != clusterId).isEmpty();
    Optional<SigningPolicy> kept =
        currentSigning(settings)
            .filter(any -> isSameCluster)
            .or(() -> offered.map(this::withoutUnusableKeys));
    boolean isNameKept =
        isSameCluster || !NodeFiles.isDropIn(settings.origin(SettingsTable.CONFIG_FLEET));
    String clusterName =
        kept.map(SigningPolicy::clusterName)
            .or(() -> settings.get(SettingsTable.CONFIG_FLEET).filter(any -> isNameKept))
            .orElse(HexFormat.of().toHexDigits(clusterId));
    Optional<SigningPolicy> policy =
        invocation.given(TRUST).map(keys -> parseTrust(keys, clusterName)).or(() -> kept);
    if (offered.isPresent() && !offered.equals(policy)) {
      invocation.warn(
          "the token's signing keys %s or its cluster name %s differ from this node's, which take precedence; to change the keys, run: serf-handler join --trust KEY"
              .formatted(offered.get().keys(), offered.get().clusterName()));
    }
    return policy;
  }

  /** Returns the policy of a member, which the drop-in still has if the saved choices are lost. */
  private Optional<SigningPolicy> currentSigning(Settings settings) {
    List<PublicKey> keys = settings.value(SettingsTable.CONFIG_TRUSTED);
    boolean isInDropIn =
        !keys.isEmpty() && NodeFiles.isDropIn(settings.origin(SettingsTable.CONFIG_TRUSTED));
    return earlier
        .flatMap(NodeSetup::signing)
        .or(() ->
            settings
                .get(SettingsTable.CONFIG_FLEET)
                .filter(any -> isInDropIn)
                .map(name -> new SigningPolicy(keys, name)));
  }

  private static SigningPolicy parseTrust(List<String> keys, String clusterName) {
    if (keys.size() > SigningPolicy.MAX_KEYS) {
      throw new UsageException("--trust: give at most %d keys".formatted(SigningPolicy.MAX_KEYS));
    }
    SigningPolicy policy;
    try {
      policy = SigningPolicy.parse(String.join(",", keys), clusterName);
    } catch (IllegalArgumentException e) {
      // The value is not quoted, because it may be the private key.
      throw new UsageException(
          "--trust: the value is not a public key; give the line NAME:KEY that serf-handler config keygen printed, not the private key or its file");
    }
    for (PublicKey key : policy.keys()) {
      if (!key.isUsable()) {
        throw new UsageException("--trust: " + key.unusableMessage());
      }
    }
    return policy;
  }

  /** Filters the keys of a token. A stored token must keep working if it also has a usable key. */
  private SigningPolicy withoutUnusableKeys(SigningPolicy offered) {
    List<PublicKey> usable = offered.keys().stream().filter(PublicKey::isUsable).toList();
    for (PublicKey key : offered.keys()) {
      if (!usable.contains(key)) {
        String message = "in the token, " + key.unusableMessage() + ", and pass it to --trust";
        if (usable.isEmpty() && invocation.given(TRUST).isEmpty()) {
          throw new UsageException(message);
        }
        invocation.warn(message);
      }
    }
    return usable.isEmpty() ? offered : new SigningPolicy(usable, offered.clusterName());
  }

  /** Returns the choices for a machine that has no token. */
  NodeSetup setup(NodeInstaller node, long clusterId, AddressChoice advertise) throws IOException {
    Optional<NodeSetup> same = earlier.filter(one -> one.clusterId() == clusterId);
    return new NodeSetup(
        clusterId,
        same.filter(NodeSetup::isFounder).isPresent(),
        advertise,
        node.nameToSave(name()),
        requiredProducts(),
        zone(),
        role(),
        isEphemeral(),
        signing(clusterId, Optional.empty(), node.settings()),
        same.map(NodeSetup::hosts).orElse(List.of()),
        seeds());
  }

  /** Returns the choices for the summary, such as {@code shop (zone fra) (ephemeral)}. */
  static String describe(NodeSetup setup) {
    return String.join(", ", setup.products())
        + (setup.zone().isEmpty() ? "" : " (zone " + setup.zone() + ")")
        + (setup.role().isEmpty() ? "" : " (role " + setup.role() + ")")
        + (setup.isEphemeral() ? " (ephemeral)" : "");
  }

  /** Returns the address; empty if none is given and the earlier choice no longer has one. */
  Optional<AddressChoice> advertise(NetworkInterfaces interfaces, Settings settings) {
    Optional<AddressChoice> kept =
        earlier.flatMap(setup -> NodeAddress.resolve(setup.advertise(), interfaces, settings));
    return invocation
        .given(ADVERTISE)
        .map(given ->
            kept.filter(one -> one.address().device().equals(given))
                .map(one -> new AddressChoice(given, /* isAutomatic= */ false, one.last()))
                .orElseGet(() -> AddressChoice.named(given, interfaces)))
        .or(() -> kept);
  }

  /** Returns the address of a member, which moves to another network only on request. */
  AddressChoice memberAddress(NetworkInterfaces interfaces, Settings settings) {
    return advertise(interfaces, settings)
        .orElseThrow(() ->
            new FailedException(
                "%s; it has %s; choose one with --advertise"
                    .formatted(earlier.orElseThrow().advertise().missing(), interfaces)));
  }

  /**
   * Refuses a machine that belongs to another cluster, or stores its configuration. A machine that
   * is still waiting may have had a wrong secret, which this run corrects.
   *
   * @param credential "token" or "secret"
   */
  void requireNoOtherCluster(NodeInstaller node, long clusterId, String credential) {
    if (node.lastSetup().filter(last -> last.clusterId() == clusterId).isPresent()) {
      return;
    }
    if (node.setup().isPresent() && !node.isWaiting()) {
      throw new FailedException(
          "the %s is for another cluster than the one that this machine belongs to; to move the machine, first run: serf-handler leave --yes"
              .formatted(credential));
    }
    Settings settings = node.settings();
    LocalStore store = invocation.with(settings).configStore();
    List<String> stored =
        store.products().stream().filter(product -> !store.names(product).isEmpty()).toList();
    if ((!node.isMember() || node.isWaiting()) && !stored.isEmpty()) {
      throw new FailedException(
          "this machine stores configuration of %s from another cluster, which would spread to the new one; back it up with serf-handler config export if you need it, then move the directory %s away"
              .formatted(Names.of(stored), settings.confDir()));
    }
  }

  /** Returns whether one of the options that change a member is given. */
  static boolean hasChange(Invocation invocation) {
    return ALL.stream().anyMatch(one -> !one.equals(DRY_RUN) && invocation.given(one).isPresent());
  }

  /** Returns the Docker socket, and warns about it the first time; empty without the option. */
  Optional<DockerSocket> docker(NodeInstaller node) throws IOException {
    if (!invocation.value(DOCKER)) {
      return Optional.empty();
    }
    DockerSocket socket = node.dockerSocket();
    if (!node.hasDocker()) {
      invocation.warnOnce(
          "--docker gives the service and its scripts access to %s, which is equivalent to root access on this machine"
              .formatted(socket.path()));
    }
    return Optional.of(socket);
  }

  boolean isDryRun() {
    return invocation.value(DRY_RUN);
  }

  /** Prints the last line about the changes, and returns whether the machine is now set up. */
  boolean summarize(boolean hasChanges) {
    if (!hasChanges) {
      invocation.print("nothing to change");
    } else if (isDryRun()) {
      invocation.print("This was a dry run; the machine is unchanged.");
    }
    return !isDryRun();
  }

  void printNextSteps(Machine machine) {
    if (machine.isContainer()) {
      invocation.print("To check the cluster, run: docker exec CONTAINER serf-handler status");
      return;
    }
    invocation.print("");
    invocation.print("Next steps on this machine:");
    if (invocation.value(DOCKER)) {
      invocation.print(
          "  To announce a container, label it: docker run -d -p 80 -l SERVICE_NAME=web nginx");
    }
    invocation.print(
        "  To announce a service, add it to /etc/serf-handler/serf-handler.yml, and run: systemctl reload serf-handler");
    invocation.print(
        "  To make it a load balancer, run: serf-handler haproxy setup --bind 'SERVICE=*:80'");
    invocation.print("  To check the cluster, run: serf-handler status");
  }
}
