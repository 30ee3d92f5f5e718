package io.github.serfhandler.app.publish;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.Rows;
import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.ValueTypes;
import io.github.serfhandler.app.text.NodeReasons;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.config.Authorship;
import io.github.serfhandler.config.ClusterIdentity;
import io.github.serfhandler.config.ConfigStatus;
import io.github.serfhandler.config.ConfigStatus.KeyStatus;
import io.github.serfhandler.config.EarlierSignatures;
import io.github.serfhandler.config.Entry;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.NextVersion;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Trust;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.kv.PlainPair;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.config.publish.VersionClaim;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.util.FreeText;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Builds the update that a command publishes: queries the nodes for their version, checks that the
 * change is allowed, and signs it. {@link InstantPublication} or {@link RollingPublication} sends
 * the update, or {@link DryRun} shows what it would do. Not thread-safe.
 */
public final class Publication {

  public static final Setting<Long> VERSION =
      Setting.option(
          "--version",
          ValueTypes.version(),
          null,
          "version number to publish (default: the newest plus one)");

  static final Setting<Boolean> ALL_AT_ONCE =
      Setting.ofSwitch(
          "--all-at-once", "change all nodes at once, even if config.rolling is required");

  private static final Setting<String> MESSAGE =
      Setting.option(
          "--message",
          ValueTypes.freeText("TEXT"),
          null,
          "reason for the change; config history shows its first line (short: -m)");

  /** Lets an import, or the rollback of a change set, replace newer values. */
  public static final Setting<Boolean> FORCE =
      Setting.ofSwitch("--force", "also overwrite values that were changed since");

  /** The options of an import. */
  public static final List<Setting<?>> IMPORT_OPTIONS =
      Stream.of(
              List.of(
                  FORCE,
                  DryRun.OPTION,
                  MESSAGE,
                  NodeResults.WAIT,
                  NodeResults.TIMEOUT,
                  ALL_AT_ONCE,
                  RollingPublication.ROLLING),
              RollingPublication.OPTIONS)
          .<Setting<?>>flatMap(List::stream)
          .toList();

  /** The options of a command that publishes. */
  public static final List<Setting<?>> OPTIONS =
      List.of(
          MESSAGE,
          VERSION,
          NodeResults.WAIT,
          NodeResults.TIMEOUT,
          NodeResults.WAIT_FOR,
          NodeResults.NODES,
          NodeResults.TAG,
          ALL_AT_ONCE,
          Rows.FORMAT);

  /** The options of a command that publishes and also supports rolling updates. */
  public static final List<Setting<?>> ROLLING_OPTIONS =
      Stream.of(OPTIONS, List.of(RollingPublication.ROLLING), RollingPublication.OPTIONS)
          .<Setting<?>>flatMap(List::stream)
          .toList();

  /**
   * Timeout of a second query when the command would otherwise fail for lack of a response. On a
   * busy machine, a daemon's first response can take longer than Serf's default timeout.
   */
  private static final Duration RETRY_TIMEOUT = Duration.ofSeconds(5);

  private final Invocation invocation;

  /** The command line to suggest in messages, without irrelevant options. */
  private final String command;

  private final Settings settings;
  private final ProductNodes cluster;
  private final LocalCopy local;

  /**
   * The version that the content was derived from, which must still be the newest; empty to replace
   * any version.
   */
  private final Optional<Version> base;

  /** The key that is being imported; null for other commands. */
  private @Nullable ImportedKey imported;

  /** Thrown when an update was published but some nodes have not confirmed it. */
  public static final class UnconfirmedException extends FailedException {
    UnconfirmedException(String message) {
      super(message);
    }
  }

  private Publication(
      Invocation invocation, String command, Optional<Version> base, SerfClient client) {
    this.invocation = invocation;
    this.command = command;
    this.base = base;
    this.settings = invocation.settings();
    this.cluster = new ProductNodes(client, invocation);
    this.local = new LocalCopy(invocation);
  }

  /**
   * Publishes new content or a deletion.
   *
   * @param command the command line for messages, to which an option can be appended
   * @param content empty to delete the key
   * @param base the version that the content was derived from; empty to replace any version
   * @return the exit status
   * @throws OutdatedException if {@code base} is not the newest version; nothing has changed in
   *     that case
   * @throws UnconfirmedException if the update was published but not confirmed by all awaited nodes
   */
  public static int run(
      Invocation invocation,
      String command,
      Key key,
      Optional<JsonObject> content,
      Optional<Version> base)
      throws InterruptedException {
    return run(invocation, command, key, content, base, List.of());
  }

  /**
   * Publishes new content or a deletion, and prints {@code lines}, which describe the change, once
   * the update has passed its checks.
   */
  public static int run(
      Invocation invocation,
      String command,
      Key key,
      Optional<JsonObject> content,
      Optional<Version> base,
      List<String> lines)
      throws InterruptedException {
    boolean unused = checkOptions(invocation);
    if (content.isPresent()) {
      requireNoPair(invocation, key);
    }
    try (SerfClient client = Factories.client(invocation.settings())) {
      Publication publication = new Publication(invocation, command, base, client);
      Plan plan = publication.plan(key, content);
      if (!invocation.value(Rows.FORMAT)) {
        lines.forEach(invocation::print);
        invocation.out().flush();
      }
      return publication.run(plan, lines.isEmpty(), client);
    }
  }

  /**
   * Publishes an imported key. The caller adds the name of the key to error messages.
   *
   * @param silent the nodes that have not responded about the import's product
   * @throws OutdatedException if the nodes have a value that only {@code --force} replaces
   */
  static void runImport(
      Invocation invocation, String command, ImportedKey saved, Set<String> silent)
      throws InterruptedException {
    try (SerfClient client = Factories.client(invocation.settings())) {
      Publication publication = ofImport(invocation, command, saved, silent, client);
      int unused = publication.run(publication.plan(saved.key(), saved.content()), true, client);
    }
  }

  private static Publication ofImport(
      Invocation invocation,
      String command,
      ImportedKey saved,
      Set<String> silent,
      SerfClient client) {
    Publication publication = new Publication(invocation, command, Optional.empty(), client);
    publication.imported = saved;
    publication.cluster.knownSilent.addAll(silent);
    return publication;
  }

  /** Returns the update for an imported key; null if it is unchanged, as the consumer is told. */
  static @Nullable Update planImport(
      Invocation invocation,
      String command,
      ImportedKey saved,
      Set<String> silent,
      SerfClient client,
      Consumer<Update> unchanged)
      throws InterruptedException {
    Publication publication = ofImport(invocation, command, saved, silent, client);
    Plan plan = publication.plan(saved.key(), saved.content());
    if (plan.isUnchanged) {
      unchanged.accept(plan.update);
    }
    return plan.isUnchanged ? null : plan.update;
  }

  private int run(Plan plan, boolean showsDifference, SerfClient client)
      throws InterruptedException {
    if (invocation.value(DryRun.OPTION)) {
      return preview(plan, showsDifference);
    } else if (plan.isUnchanged || !invocation.value(RollingPublication.ROLLING)) {
      return send(plan);
    } else if (imported != null && plan.update.isDeletion()) {
      throw new FailedException(
          "only a node that stores the product can delete a key with --rolling");
    }
    return RollingPublication.run(invocation, client, cluster, plan.update);
  }

  /** Returns the deletion that {@link #run} would publish, after the same checks. */
  static Update deletion(Invocation invocation, String command, Key key, SerfClient client)
      throws InterruptedException {
    return new Publication(invocation, command, Optional.empty(), client)
        .plan(key, Optional.empty())
        .update;
  }

  private int preview(Plan plan, boolean showsDifference) throws InterruptedException {
    plan.known.storage.requireReceiver();
    plan.known.storage.warnIfOnlyEphemeral(plan.update);
    return new DryRun(invocation, cluster, local, name(plan), new HashMap<>())
        .run(plan.update, plan.isUnchanged, showsDifference, plan.known.answers);
  }

  /** Returns the name of the key for the output. */
  private String name(Plan plan) {
    return imported == null ? plan.update.key().toString() : imported.name();
  }

  private int send(Plan plan) throws InterruptedException {
    try (VersionClaim claim = new VersionClaim(local.store())) {
      InstantPublication publication =
          new InstantPublication(
              invocation, cluster, claimed(plan, claim), name(plan), plan.known.storage);
      return plan.isUnchanged
          ? publication.confirm()
          : publication.send(base, plan.known.answers.statuses().keySet());
    }
  }

  /** Returns the planned update, under a higher number if another publisher has taken its own. */
  private Update claimed(Plan plan, VersionClaim claim) throws InterruptedException {
    Update update = plan.update;
    // A daemon that has not responded may be restarting.
    boolean isStoredHere =
        plan.known.answers.responding().contains(cluster.self())
            || local.stores(update.key().product(), cluster);
    if (plan.isUnchanged
        || invocation.given(VERSION).isPresent()
        || !isStoredHere
        || !Files.isDirectory(local.store().folder().resolve(StateFile.FOLDER))) {
      return update;
    }
    while (true) {
      Optional<Version> taken = claim.acquire(update, StorageCheck.TIMEOUT);
      if (taken.isEmpty()) {
        return update;
      }
      KnownVersions versions = KnownVersions.of(local.store(), update.key());
      base.ifPresent(versions::checkBase);
      if (imported != null) {
        imported.checkReplaces(taken.get(), invocation);
      }
      update = cluster.sign(update.withNumber(versions.next().number()), plan.known.answers);
    }
  }

  /**
   * Fails, as {@link #run} would, if content derived from {@code base} could not be published.
   * Meant for commands that must check this before they prompt for the content.
   */
  public static void check(Invocation invocation, String command, Key key, Version base)
      throws InterruptedException {
    boolean isRolling = checkOptions(invocation);
    try (SerfClient client = Factories.client(invocation.settings())) {
      Publication publication = new Publication(invocation, command, Optional.of(base), client);
      Known known = publication.ask(key);
      if (invocation.given(VERSION).isEmpty()) {
        NextVersion unused = known.versions.requireNext();
      }
      if (!isRolling) {
        publication.checkRollingNotRequired(key, false, known.answers);
      }
    }
  }

  /** Fails if a new configuration key would hide a pair of the same name from Consul's clients. */
  private static void requireNoPair(Invocation invocation, Key key) {
    Path confDir = invocation.settings().confDir();
    if (!Files.exists(key.file(confDir))
        && Files.exists(PlainPair.key(key.product(), key.toString()).file(confDir))) {
      throw new FailedException(
          "cannot publish %s: a key in the Consul KV API has the same name; change it with consul kv put, or delete it first: %s"
              .formatted(key, LocalCopy.command("delete", key)));
    }
  }

  /** Checks the options for conflicts, and returns whether a rolling update was requested. */
  public static boolean checkOptions(Invocation invocation) {
    boolean isRolling = invocation.value(RollingPublication.ROLLING);
    for (Setting<?> option :
        List.of(NodeResults.TIMEOUT, NodeResults.WAIT_FOR, NodeResults.NODES, NodeResults.TAG)) {
      boolean isUsed =
          invocation.value(NodeResults.WAIT) || (isRolling && option.equals(NodeResults.TIMEOUT));
      if (!isUsed && invocation.given(option).isPresent()) {
        throw new UsageException(option + " requires --wait; add --wait, or omit this option");
      }
    }
    if (isRolling && invocation.value(NodeResults.WAIT)) {
      throw new UsageException("--rolling already waits for all nodes; omit --wait");
    }
    if (isRolling && invocation.value(ALL_AT_ONCE)) {
      throw new UsageException(
          "--rolling and --all-at-once are mutually exclusive; omit one of them");
    }
    RollingPublication.checkOptions(invocation);
    return isRolling;
  }

  /** What the nodes report about a key. */
  private record Known(
      ProductNodes.Answers answers, KnownVersions versions, StorageCheck storage) {}

  /** Queries the nodes for their version, and fails if the base version is not the newest. */
  private Known ask(Key key) throws InterruptedException {
    KnownVersions stored = KnownVersions.of(local.store(), key);
    Optional<Version> own = stored.newest();
    // Wait for all nodes, because the last to respond may be the one that requires rolling updates.
    ProductNodes.Answers answers = cluster.queryBeforeChange(key, Duration.ZERO).knowing(own);
    if (own.isEmpty()
        && answers.statuses().isEmpty()
        && !answers.silent().isEmpty()
        && invocation.given(VERSION).isEmpty()) {
      answers = cluster.queryBeforeChange(key, RETRY_TIMEOUT);
    }
    boolean knowsVersion =
        own.isPresent() || imported != null || invocation.given(VERSION).isPresent();
    StorageCheck storage = new StorageCheck(invocation, cluster, key, answers, knowsVersion);
    storage.requireProduct();
    KnownVersions versions = stored.with(answers, Factories.trust(settings), invocation::warn);
    if (!invocation.value(Purge.OPTION)) {
      warnIfFromSource(key, answers);
    }
    if (base.isPresent()) {
      versions.checkBase(base.get());
    }
    return new Known(answers, versions, storage);
  }

  /**
   * The update to publish.
   *
   * @param isUnchanged whether the nodes already have this content, so that nothing is sent
   */
  private record Plan(Update update, boolean isUnchanged, Known known) {}

  private Plan plan(Key key, Optional<JsonObject> content) throws InterruptedException {
    Known known = ask(key);
    ProductNodes.Answers answers = known.answers;
    KnownVersions versions = known.versions;
    Optional<Long> number = invocation.given(VERSION);
    if (content.isEmpty()
        && number.isEmpty()
        && versions.newest().isEmpty()
        && !versions.isUnknown()
        && versions.next().staged() < 0) {
      throw new FailedException(
          "cannot delete %s: no node has it; see: serf-handler config status %s"
              .formatted(key, key.product()));
    }
    Optional<Version> newest = versions.newest();
    boolean isSame =
        number.isEmpty()
            && newest.isPresent()
            && (imported == null || !imported.isNewerThan(newest.get()))
            && newest.get().equals(Update.of(key, newest.get().number(), content).version())
            && isEverywhere(Update.of(key, newest.get().number(), content), answers);
    if (isSame) {
      Update same = Update.of(key, newest.orElseThrow().number(), content);
      if (!hasNewKey(same, answers)) {
        return new Plan(same, true, known);
      }
    }
    if (imported != null && newest.isPresent()) {
      imported.checkReplaces(newest.get(), invocation);
    }
    if (!isSame && !invocation.value(RollingPublication.ROLLING)) {
      checkRollingNotRequired(key, content.isEmpty(), answers);
    }
    long version = number.isPresent() ? number.get() : number(versions.requireNext());
    Update update = Update.of(key, Math.min(version, Version.MAX_NUMBER), content);
    versions.checkNewer(update);
    try {
      return new Plan(withAuthor(cluster.sign(update, answers), answers.earlier()), false, known);
    } catch (RejectedException e) {
      throw new FailedException("cannot publish " + update + ": " + e.reason(), e);
    }
  }

  private long number(NextVersion next) {
    if (imported != null) {
      return imported.numberAfter(next);
    }
    return invocation.value(RollingPublication.ROLLING) ? next.rollingNumber() : next.number();
  }

  /** Returns the author and the message of a change, and warns if the message is truncated. */
  static Authorship author(Invocation invocation, ProductNodes cluster) {
    String subject = FreeText.firstLine(invocation.given(MESSAGE).orElse("")).strip();
    String message = FreeText.truncate(subject, Authorship.MAX_LENGTH);
    if (!message.equals(subject)) {
      invocation.warnOnce(
          "the history keeps only the first %d characters of the message"
              .formatted(Authorship.MAX_LENGTH));
    }
    return new Authorship(Invocation.user() + "@" + cluster.self(), message);
  }

  /** Adds the authorship to an update, and warns if a message will not reach all nodes. */
  private Update withAuthor(Update signed, Set<String> earlier) {
    Update update = signed.with(author(invocation, cluster));
    if (update.authorship().message().isEmpty()) {
      return update;
    }
    if (Authorship.of(JsonValue.parse(cluster.messageOf(update).payload().bytes()))
        .message()
        .isEmpty()) {
      invocation.warn(
          "the message and the content of %s are too large to send together, so other nodes do not receive the message; shorten one of them"
              .formatted(update.key()));
    } else if (!earlier.isEmpty()) {
      invocation.warn(
          "these nodes run an older serf-handler, which stores neither author nor message: "
              + NodeReasons.names(earlier));
    }
    return update;
  }

  /** Fails if this node or any responding node requires rolling updates for the key. */
  private void checkRollingNotRequired(Key key, boolean isDeletion, ProductNodes.Answers answers) {
    if (invocation.value(ALL_AT_ONCE)) {
      return;
    }
    Optional<String> node =
        Factories.replica(settings, local.store()).requiresRollout(key)
            ? Optional.of(cluster.self())
            : answers.requiringRollout();
    if (node.isPresent()) {
      String reason = "%s requires rolling updates".formatted(node.get());
      if (imported != null) {
        throw new FailedException(
            "%s; run: %s --rolling; in an emergency, use --all-at-once instead"
                .formatted(reason, command));
      }
      throw new FailedException(
          isDeletion
              ? "%s was not deleted: %s, which cannot delete a key; to delete it on all nodes at once, run: %s --all-at-once"
                  .formatted(key, reason, command)
              : "%s was not published: %s; run: %s --rolling; in an emergency, use --all-at-once instead"
                  .formatted(key, reason, command));
    }
  }

  /**
   * Returns whether there is nothing to publish, because every responding node has this version
   * with the same field order and a signature that is still valid.
   */
  private boolean isEverywhere(Update update, ProductNodes.Answers answers) {
    Trust trust = Factories.trust(settings);
    boolean isSigned = trust.requiresSignature() || Factories.signingKey(settings).isPresent();
    // Without a list of trusted keys, only a signature by this command's own key is known to be
    // valid.
    Optional<String> own =
        isSigned && !trust.requiresSignature()
            ? cluster.sign(update, answers).signature()
            : Optional.empty();
    for (ConfigStatus status : answers.statuses().values()) {
      KeyStatus known = status.key().orElse(KeyStatus.NONE);
      if (!known.version().equals(Optional.of(update.version()))
          || !known.drift().isEmpty()
          || !(isSigned || known.order().orElse(update.order()).equals(update.order()))
          || (isSigned && !isSignedForCluster(known.signature(), answers))
          || (own.isPresent() && !own.equals(known.signature()))) {
        return false;
      }
      try {
        Optional<String> unused = trust.check(update.key(), update.version(), known.signature());
      } catch (RejectedException e) {
        return false;
      }
    }
    return !answers.statuses().isEmpty();
  }

  /**
   * Returns whether a signature is for the current cluster identity. After config.fleet changes,
   * each value must be published again.
   */
  private boolean isSignedForCluster(Optional<String> signature, ProductNodes.Answers answers) {
    return signature.isPresent()
        && signature.flatMap(ClusterIdentity::ofSignature).equals(cluster.identity(answers));
  }

  /** Returns whether an unchanged value must be signed again; see {@link EarlierSignatures}. */
  private boolean hasNewKey(Update same, ProductNodes.Answers answers) throws InterruptedException {
    SigningKey signer = cluster.signer(answers).orElse(null);
    if (signer == null) {
      return false;
    }
    Optional<String> own = signer.sign(same).signature();
    if (answers.statuses().values().stream()
        .allMatch(status -> status.key().flatMap(KeyStatus::signature).equals(own))) {
      return false;
    }
    Optional<Entry> stored =
        local.store().entry(same.key()).filter(entry -> entry.version().equals(same.version()));
    if (stored.isEmpty() || EarlierSignatures.isNewSigner(stored.get(), same, signer::sign)) {
      return true;
    }
    invocation.warn(
        "%s keeps the signature of another trusted key, which has replaced that of this key; to sign it again, run: serf-handler config resign"
            .formatted(same.key()));
    return false;
  }

  private void warnIfFromSource(Key key, ProductNodes.Answers answers) {
    if (answers.keys().anyMatch(KeyStatus::fromStore)) {
      invocation.warn(
          "%s is synced from a configuration source, which will overwrite this change; change the value in the source"
              .formatted(key));
    }
  }
}
