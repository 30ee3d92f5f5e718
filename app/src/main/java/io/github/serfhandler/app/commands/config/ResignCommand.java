package io.github.serfhandler.app.commands.config;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.Rows;
import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.publish.ProductNodes;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.settings.validation.UnusableKeys;
import io.github.serfhandler.app.text.NodeReasons;
import io.github.serfhandler.catalog.NaturalOrder;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.config.ClusterIdentity;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.PublicKey;
import io.github.serfhandler.config.StoredSignatures.Signed;
import io.github.serfhandler.config.Trust;
import io.github.serfhandler.config.kv.PlainPair;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.config.sync.PeerFetcher;
import io.github.serfhandler.config.sync.PeerSecret;
import io.github.serfhandler.config.sync.Resigner;
import io.github.serfhandler.config.sync.Resigner.Finding;
import io.github.serfhandler.util.Names;
import java.net.InetSocketAddress;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * {@code config resign}: signs everything that the nodes store with another key; see {@link
 * Resigner}. It succeeds only if every node reports the new signatures afterwards. Used once, by
 * one thread.
 */
final class ResignCommand {
  private static final Setting<Boolean> DRY_RUN =
      Setting.ofSwitch("--dry-run", "only list the signatures, and the nodes that are not ready");

  private final Invocation invocation;
  private final Settings settings;
  private final Trust trust;

  /** Why nodes cannot take part, by name. */
  private final SortedMap<String, String> notReady = new TreeMap<>(NaturalOrder.INSTANCE);

  private boolean isIncomplete;

  private ResignCommand(Invocation invocation) {
    this.invocation = invocation;
    this.settings = invocation.settings();
    this.trust = Factories.trust(settings);
  }

  static Command command() {
    return new Command(
            "config resign",
            "signs all keys again, to rotate a signing key",
            invocation -> new ResignCommand(invocation).run())
        .options(DRY_RUN)
        .settings(
            "rpc conf_dir config.trusted config.fleet config.signing_key_file keyring_file peer.secret peer.secret_file");
  }

  private int run() throws InterruptedException {
    UnusableKeys.rejectOption(settings);
    boolean isDryRun = invocation.value(DRY_RUN);
    Optional<SigningKey> key = Factories.signingKey(settings);
    if (key.isEmpty() && !isDryRun) {
      throw new UsageException("the new key is missing; specify --signing-key=FILE");
    }
    Optional<PublicKey> own = key.flatMap(one -> one.publicKeyIn(trust));
    if (!trust.requiresSignature() || key.isPresent() != own.isPresent()) {
      throw new FailedException(
          "cannot sign again: this node does not list %s in config.trusted; on every member, run: serf-handler join --trust OLD --trust NEW"
              .formatted(key.map(one -> "the public key for " + one).orElse("any key")));
    }
    try (SerfClient client = Factories.client(settings)) {
      Resigner resigner = open(client);
      List<Finding> found = resigner.read();
      Set<String> blocked = own.isPresent() ? checkNodes(resigner, own.get()) : Set.of();
      List<Finding> open = own.isPresent() ? needing(found, own.get(), blocked) : List.of();
      if (isDryRun) {
        printTable(resigner, found);
        own.ifPresent(
            one -> invocation.print("would sign %s with %s".formatted(count(open), label(one))));
      } else {
        if (!open.isEmpty()) {
          resigner.sign(open, key.orElseThrow());
          found = resigner.read();
        }
        invocation.print("signed %s with %s".formatted(count(open), label(own.orElseThrow())));
        report(
            keys(needing(found, own.orElseThrow(), blocked)),
            "another key has signed a change in the meantime; give its publisher the new key");
      }
      reportObstacles(resigner, found);
    }
    if (isIncomplete) {
      throw new FailedException(
          "some configuration may still depend on the old key; correct the errors above, and run this command again");
    }
    if (!isDryRun) {
      invocation.print("all nodes have confirmed that their configuration depends on no other key");
    }
    return ExitStatus.DONE;
  }

  private Resigner open(SerfClient client) {
    PeerSecret secret =
        Factories.peerSecret(settings)
            .orElseThrow(() ->
                new FailedException(
                    "cannot read the nodes' signatures without the peer port; set peer.listen and peer.secret_file on all nodes"));
    ProductNodes cluster = new ProductNodes(client, invocation);
    Optional<String> identity = cluster.identity(ProductNodes.Answers.NONE);
    return new Resigner(
        secret, peerPorts(client, cluster), one -> signer(one, identity), cluster::showProgress);
  }

  /** Verifies a signature as a node does, but never adopts the cluster identity that it names. */
  private Optional<PublicKey> signer(Signed one, Optional<String> identity) {
    Optional<String> named = one.signature().flatMap(ClusterIdentity::ofSignature);
    boolean isOfCluster =
        named.isPresent()
            ? named.equals(identity)
            : settings.get(SettingsTable.CONFIG_FLEET).isEmpty();
    return isOfCluster ? trust.signer(one.key(), one.version(), one.signature()) : Optional.empty();
  }

  private Map<String, InetSocketAddress> peerPorts(SerfClient client, ProductNodes cluster) {
    KnownNodes known = new AgentClient(settings).knownNodes();
    Set<String> down = new HashSet<>(known.nodes().keySet());
    down.removeIf(name -> known.failedFor(name, System.currentTimeMillis()).isZero());
    down.addAll(known.lost().keySet());
    Map<String, InetSocketAddress> ports = new HashMap<>();
    for (Member member : client.members()) {
      InetSocketAddress port = PeerFetcher.address(member);
      if (member.status() == MemberStatus.FAILED) {
        down.add(member.name());
      } else if (member.status() == MemberStatus.ALIVE) {
        down.remove(member.name());
        if (port != null) {
          ports.put(member.name(), port);
        } else if (!cluster.isSerfOnly(member.name())) {
          notReady.put(
              member.name(), "no peer port; run serf-handler agent with peer.listen there");
        }
      }
    }
    if (ports.isEmpty()) {
      throw new FailedException(
          "cannot read the nodes' signatures: no node has a peer port; run serf-handler agent with peer.listen on all nodes");
    }
    down.removeIf(known::isEphemeral);
    down.forEach(name -> notReady.put(name, "the node is down; start or remove it"));
    return ports;
  }

  /** Returns the products that must keep their signatures, because a node would reject new ones. */
  private Set<String> checkNodes(Resigner resigner, PublicKey own) {
    Set<String> blocked = new TreeSet<>();
    SortedMap<String, String> signers = new TreeMap<>(NaturalOrder.INSTANCE);
    resigner
        .responses()
        .forEach((name, node) -> {
          if (!node.trusted().isEmpty()
              && node.trusted().stream().noneMatch(one -> one.key().equals(own.key()))) {
            notReady.put(
                name,
                "the key %s is not trusted yet, or was mistyped; run there: serf-handler join --trust OLD --trust NEW"
                    .formatted(label(own)));
            blocked.addAll(node.products());
          }
          node.signer()
              .filter(one -> !one.key().equals(own.key()))
              .ifPresent(one -> signers.put(name, label(one)));
        });
    NodeReasons.group(signers)
        .forEach((signer, nodes) ->
            invocation.warn(
                "%s: the daemon signs with %s; before you distrust that key, replace config.signing_key_file there and reload"
                    .formatted(names(nodes), signer)));
    report(blocked, "skipping the product, because some of its nodes do not trust the new key");
    return blocked;
  }

  private static List<Finding> needing(List<Finding> found, PublicKey own, Set<String> blocked) {
    return found.stream()
        .filter(one -> one.needsSignature(own) && !blocked.contains(one.stored().key().product()))
        .toList();
  }

  private void reportObstacles(Resigner resigner, List<Finding> found) {
    notReady.putAll(resigner.failures());
    NodeReasons.group(notReady).forEach((reason, nodes) -> report(nodes, reason));
    report(
        resigner.responses().values().stream()
            .flatMap(node -> node.staged().stream())
            .distinct()
            .sorted()
            .toList(),
        "a rolling update is in progress, which may use the old key; wait until it ends");
    // A deletion from before signatures were required depends on no key, and no new node needs it.
    List<Finding> unverified =
        found.stream()
            .filter(one -> one.target().isEmpty())
            .filter(
                one -> one.stored().signature().isPresent() || !one.stored().version().deleted())
            .toList();
    report(
        keys(unverified),
        "skipping a version without a trusted signature; if its key was distrusted too early, add --trusted=OLD --trusted=NEW, or else review the value and publish or delete it");
  }

  private void report(Collection<?> subjects, String reason) {
    if (!subjects.isEmpty()) {
      isIncomplete = true;
      invocation.report(names(subjects) + ": " + reason);
    }
  }

  private void printTable(Resigner resigner, List<Finding> found) throws InterruptedException {
    LocalStore store = invocation.configStore();
    Rows rows = new Rows("key", "version", "state", "signer", "nodes", "pair").optional("pair");
    for (Finding one :
        found.stream().sorted(Comparator.comparing(each -> each.stored().key())).toList()) {
      Signed stored = one.stored();
      rows.add(
          stored.key().toString(),
          stored.version().number(),
          stored.version().deleted() ? "deleted" : "published",
          one.signer()
              .map(this::label)
              .orElse(stored.signature().isPresent() ? "(untrusted)" : "(unsigned)"),
          Names.of(resigner.nodes(one)),
          PlainPair.name(store, stored.key()).orElse(null));
    }
    rows.printTable(invocation.out());
  }

  /** Returns the name of a key, or its whole text if another trusted key has the same name. */
  private String label(PublicKey key) {
    return trust.keys().stream().anyMatch(one -> one.name().equals(key.name()) && !one.equals(key))
        ? key.text()
        : key.name();
  }

  private static String names(Collection<?> subjects) {
    return SafeText.escape(Names.of(subjects, ", ", 100));
  }

  private static List<Key> keys(List<Finding> findings) {
    return findings.stream().map(one -> one.stored().key()).distinct().sorted().toList();
  }

  private static String count(List<Finding> findings) {
    int count = keys(findings).size();
    return count + (count == 1 ? " key" : " keys");
  }
}
