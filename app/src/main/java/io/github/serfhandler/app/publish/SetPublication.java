package io.github.serfhandler.app.publish;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.Rows;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.config.Authorship;
import io.github.serfhandler.config.ChangeSet;
import io.github.serfhandler.config.ChangeSetId;
import io.github.serfhandler.config.ConfigStore.KeyState;
import io.github.serfhandler.config.EarlierSignatures;
import io.github.serfhandler.config.Entry;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.NextVersion;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateResult;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.publish.SetAnnouncement;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.rollout.CombinedUpdate;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Publishes the changes of several keys of one product as a {@link ChangeSet}. Used once, by one
 * thread.
 *
 * <p>The version numbers come from this node's copy if {@link SetTargets} shows that it is current,
 * and otherwise from a query for each key. The set is stored here and announced, and the other
 * nodes fetch it. Without a copy on this node, each key is a {@link Publication} of its own.
 */
public final class SetPublication implements AutoCloseable {
  private final Invocation invocation;
  private final String command;
  private final String product;
  private final SerfClient client;
  private final ProductNodes cluster;
  private final SetTargets targets;
  private final LocalReplica replica;
  private final Optional<SigningKey> signer;
  private final Authorship author;
  private final ChangeSet set;
  private final boolean isRolling;

  /** The names of the keys in the output. */
  private final Map<Key, String> names = new HashMap<>();

  /** The first key that changes, in case it remains the only one. */
  private @Nullable ImportedKey first;

  private boolean hasUnchanged;
  private int deletions;

  /**
   * Queries the nodes of a product.
   *
   * @param command the command line for messages, to which an option can be appended
   */
  public SetPublication(Invocation invocation, SerfClient client, String command, String product)
      throws InterruptedException {
    this.isRolling = Publication.checkOptions(invocation);
    this.invocation = invocation;
    this.command = command;
    this.product = product;
    this.client = client;
    this.cluster = new ProductNodes(client, invocation);
    this.targets = new SetTargets(invocation, cluster, product);
    this.replica = Factories.replica(invocation.settings(), invocation.configStore());
    this.signer = targets.obstacle.isEmpty() ? cluster.signer(targets.answers) : Optional.empty();
    this.author =
        targets.obstacle.isEmpty() ? Publication.author(invocation, cluster) : Authorship.UNKNOWN;
    this.set = new ChangeSet(replica.store());
  }

  /**
   * Adds a change. Nothing is published yet, unless the keys must be published one by one.
   *
   * @throws FailedException if the key cannot be changed, which leaves it out
   */
  public void add(ImportedKey change) throws InterruptedException {
    Key key = change.key();
    names.put(key, change.name());
    if (!targets.obstacle.isEmpty()) {
      if (names.size() > 1) {
        warnOfParts(targets.obstacle);
      }
      Publication.runImport(invocation, command, change, targets.answers.silent());
      invocation.out().flush();
      return;
    }
    if (names.size() % 100 == 0) {
      cluster.showProgress("comparing the keys of %s: %d".formatted(product, names.size()));
    }
    Update update =
        targets.isCurrent
            ? plan(change)
            : Publication.planImport(
                invocation,
                command,
                change,
                targets.answers.silent(),
                client,
                this::printUnchanged);
    if (update != null) {
      if (invocation.value(DryRun.OPTION)) {
        targets.preview(update, change.name());
      }
      first = first == null ? change : first;
      deletions += update.isDeletion() ? 1 : 0;
      set.add(update);
    }
  }

  private void printUnchanged(Update update) {
    hasUnchanged = true;
    print(ResultTable.unchanged(name(update), update));
  }

  /** Returns whether this node has a copy of the product. */
  public boolean isStoredHere() {
    return targets.obstacle.isEmpty();
  }

  private void warnOfParts(String reason) {
    invocation.warnOnce(ChangeSet.split("the change of " + product, reason).message());
  }

  /** Returns the signed update for a change; null if the nodes already have its content. */
  private @Nullable Update plan(ImportedKey change) throws InterruptedException {
    Key key = change.key();
    KeyState state = replica.store().state(key);
    Entry entry =
        state.newest().isPresent() ? state.newest().get() : replica.store().entry(key).orElse(null);
    NextVersion next =
        NextVersion.of(replica.store(), key, Optional.ofNullable(entry).map(Entry::version));
    Update update =
        Update.of(key, Math.min(change.numberAfter(next), Version.MAX_NUMBER), change.content());
    boolean isSame = entry != null && entry.hasContentOf(update);
    if (entry != null) {
      if (isSame
          && !change.isNewerThan(entry.version())
          && state.drift().isEmpty()
          && isEverywhere(entry, update)) {
        printUnchanged(update.withNumber(entry.version().number()));
        return null;
      }
      change.checkReplaces(entry.version(), invocation);
      new KnownVersions(key, Optional.of(entry.version()), next, false).checkNewer(update);
      if (entry.isFromStore()) {
        invocation.warnOnce(
            "keys of %s are synced from a configuration source, which will overwrite this change; change them in the source"
                .formatted(product));
      }
    }
    if (!isSame && !isRolling && !invocation.value(Publication.ALL_AT_ONCE)) {
      Optional<String> node =
          replica.requiresRollout(key)
              ? Optional.of(cluster.self())
              : targets.requiringRollout(key);
      if (node.isPresent()) {
        throw new FailedException(
            "%s requires rolling updates; run: %s --rolling; in an emergency, use --all-at-once instead"
                .formatted(node.get(), command));
      }
    }
    Update signed = signed(update);
    if (!targets.servesPeers) {
      var unused = cluster.messageOf(signed); // Fails if the update is too long for gossip.
    }
    return signed;
  }

  private boolean isEverywhere(Entry entry, Update same) throws InterruptedException {
    return !targets.mayMissKeys
        && (!replica.requiresSignature() || replica.isAccepted(same.key()))
        && signer.filter(key -> EarlierSignatures.isNewSigner(entry, same, key::sign)).isEmpty();
  }

  private Update signed(Update update) {
    if (signer.isEmpty() && replica.requiresSignature()) {
      return cluster.sign(update, targets.answers); // Fails with the remedy.
    }
    return signer.map(key -> key.sign(update)).orElse(update).with(author);
  }

  /**
   * Publishes the changes, and waits for the nodes if the options say so.
   *
   * @param leftOut receives the name of each key that this node rejects, and the reason
   */
  public void publish(BiConsumer<String, String> leftOut) throws InterruptedException {
    cluster.showProgress("");
    if (invocation.value(DryRun.OPTION)) {
      if (set.keys().size() > 1) {
        print(
            "would publish %d keys of %s as one change set%s (dry run)"
                .formatted(
                    set.keys().size(),
                    product,
                    deletions == 0 ? "" : ", deleting " + deletions + " of them"));
        targets.inParts().ifPresent(this::warnOfParts);
      }
    } else if (first != null
        && set.keys().size() == 1
        && !(isRolling && first.content().isEmpty())) {
      Publication.runImport(invocation, command, first, targets.answers.silent());
    } else if (first != null && isRolling) {
      roll(leftOut);
    } else if (first != null) {
      store(leftOut);
    } else if (hasUnchanged) {
      confirm(nodeResults(ChangeSetId.random(0).asUpdate(product)), "", List.of());
    }
  }

  private void roll(BiConsumer<String, String> leftOut) throws InterruptedException {
    List<Update> updates = new ArrayList<>();
    long bytes = 0;
    long number = 1;
    long base = 0;
    for (Update update : set) {
      bytes += CombinedUpdate.size(update);
      if (bytes > CombinedUpdate.MAX_BYTES || updates.size() == CombinedUpdate.MAX_KEYS) {
        throw new FailedException(
            "the change of %s exceeds the %d keys or 1 MiB of one rolling update; split it, or omit --rolling"
                .formatted(product, CombinedUpdate.MAX_KEYS));
      }
      Optional<String> rejection = replica.rejection(update);
      if (rejection.isPresent()) {
        leftOut.accept(name(update), "this node rejects it: " + rejection.get());
        continue;
      }
      updates.add(update);
      number = Math.max(number, update.version().number());
      base += replica.store().newest(update.key()).map(Version::number).orElse(-1L);
    }
    set.keys().clear();
    if (!updates.isEmpty()) {
      Update combined = new CombinedUpdate(updates).asUpdate(number).with(author);
      RollingPublication.run(
          invocation,
          client,
          cluster,
          combined,
          base,
          staged -> {
            updates.forEach(one -> set.add(signed(one.withNumber(staged.version().number()))));
            store(leftOut);
          });
    }
  }

  private void store(BiConsumer<String, String> leftOut) throws InterruptedException {
    NodeResults unused =
        nodeResults(set.iterator().next()); // Fails if there is no node to wait for.
    cluster.showProgress("storing %d keys of %s".formatted(set.keys().size(), product));
    ChangeSet.Result result = replica.publish(set, "publish");
    cluster.showProgress("");
    Update subject = result.id().map(id -> id.asUpdate(product)).orElse(null);
    if (result.id().isPresent()) {
      new SetAnnouncement(product, result.id().get(), cluster.self()).send(client);
    }
    List<String> stored = new ArrayList<>();
    for (Update update : set) {
      UpdateResult one = Objects.requireNonNull(result.keys().get(update.key()));
      if (one.isError() || !one.stored().equals(update.version())) {
        leftOut.accept(
            name(update),
            one.isError()
                ? one.notice().orElse("")
                : "this node has received " + one.stored() + " in the meantime");
        continue;
      }
      if (subject == null) { // All other keys were left out.
        subject = update;
        var unusedMessage = cluster.send(update);
      }
      stored.add(update.key().name());
      print(
          "%s %s version %d"
              .formatted(
                  update.isDeletion() ? "deleted" : "published",
                  name(update),
                  update.version().number()));
    }
    if (subject != null && !stored.isEmpty()) {
      targets.storage.warnIfOnlyEphemeral(subject);
      String id = result.id().map(ChangeSetId::name).orElse("");
      if (!id.isEmpty()) {
        print(
            "published change set %s with %d keys; to undo it, run: serf-handler config rollback %s --set=%1$s"
                .formatted(id, stored.size(), product));
        targets.inParts().ifPresent(this::warnOfParts);
      }
      confirm(nodeResults(subject), id, stored);
    }
  }

  private NodeResults nodeResults(Update subject) {
    return new NodeResults(invocation, cluster, subject);
  }

  private void confirm(NodeResults results, String id, List<String> keys)
      throws InterruptedException {
    invocation.out().flush();
    results.await(results.start(targets.answers.statuses().keySet()));
    results.explainSilence();
    if (invocation.value(Rows.FORMAT)) {
      invocation.printData(
          JsonObject.builder()
              .put("product", product)
              .put("set", id)
              .put("state", keys.isEmpty() ? "unchanged" : "published")
              .put("keys", JsonArray.ofTexts(keys))
              .put("nodes", results.json())
              .build()
              .compact());
    } else {
      results.print(/* isSent= */ !keys.isEmpty());
    }
    results.check(/* isStored= */ true);
  }

  private String name(Update update) {
    return Objects.requireNonNull(names.get(update.key()));
  }

  private void print(String line) {
    if (!invocation.value(Rows.FORMAT)) {
      invocation.print(line);
    }
  }

  @Override
  public void close() {
    set.close();
  }
}
