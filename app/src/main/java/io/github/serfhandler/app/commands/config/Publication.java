package io.github.serfhandler.app.commands.config;

import io.github.serfhandler.advice.Nearest;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.Rows;
import io.github.serfhandler.app.cli.StandardStreams;
import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.ValueTypes;
import io.github.serfhandler.app.text.NodeReasons;
import io.github.serfhandler.app.wiring.Wiring;
import io.github.serfhandler.catalog.NaturalOrder;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.config.Authorship;
import io.github.serfhandler.config.ConfigMessage;
import io.github.serfhandler.config.ConfigStatus;
import io.github.serfhandler.config.ConfigStatus.KeyStatus;
import io.github.serfhandler.config.Entry;
import io.github.serfhandler.config.FleetIdentity;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Publisher;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Trust;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.fleet.FleetQuery;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.regex.PatternSyntaxException;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Publishes an update for a command: finds its version, signs and sends it, waits for the nodes and
 * prints the result. Not thread-safe.
 */
public final class Publication {
  private static final Setting<Long> VERSION =
      Setting.option(
          "--version",
          ConfigCommands.NUMBER,
          null,
          "version to publish (default: one more than the newest)");

  private static final Setting<Boolean> WAIT =
      Setting.ofSwitch("--wait", "wait for the results of the nodes of the product");

  private static final Setting<Duration> TIMEOUT =
      Setting.option(
          "--timeout",
          ValueTypes.duration("100ms", "1h"),
          null,
          "maximum time for --wait (default: as long as the nodes need)");

  private static final Setting<List<String>> WAIT_FOR =
      Setting.option(
          "--wait-for",
          ValueTypes.texts("NODE[,NODE...]", ","),
          null,
          "with --wait, wait only for these nodes; all others get the change, too");

  /** The former name of {@link #WAIT_FOR}. */
  private static final Setting<List<String>> NODES =
      Setting.option("--nodes", ValueTypes.texts("NODE[,NODE...]", ","), null, "as --wait-for");

  private static final Setting<List<String>> TAG =
      Setting.option(
          "--tag",
          ValueTypes.pairs("KEY=REGEX"),
          null,
          "with --wait, wait only for nodes with this tag; may be repeated");

  private static final Setting<Boolean> ALL_AT_ONCE =
      Setting.ofSwitch(
          "--all-at-once", "change all nodes at once, although config.rolling is required");

  private static final Setting<String> MESSAGE =
      Setting.option(
          "--message",
          ValueTypes.text("TEXT"),
          null,
          "the reason, for config history; short form: -m");

  /** Lets an import replace newer values. */
  static final Setting<Boolean> FORCE =
      Setting.ofSwitch("--force", "also replace values that were changed after the export");

  /** The options of an import. */
  static final List<Setting<?>> IMPORT_OPTIONS =
      List.of(FORCE, DryRun.OPTION, MESSAGE, WAIT, TIMEOUT, ALL_AT_ONCE);

  /** The options of a command that publishes. */
  static final List<Setting<?>> OPTIONS =
      List.of(MESSAGE, VERSION, WAIT, TIMEOUT, WAIT_FOR, NODES, TAG, ALL_AT_ONCE, Rows.FORMAT);

  /** The same for one that can also publish in turns. */
  static final List<Setting<?>> ROLLING_OPTIONS =
      Stream.concat(
              OPTIONS.stream(), Stream.of(RollingPublication.ROLLING, RollingPublication.SOAK))
          .toList();

  /** Enough for a node that works; who is silent may be starting. */
  private static final Duration SHORT = Duration.ofSeconds(5);

  /** For who restarts a program or waits for its turn; it ends by itself, or fails. */
  private static final Duration PLANNED = Duration.ofDays(1);

  /** Default maximum time until all nodes have fetched an update. */
  private static final Duration FETCH_TIMEOUT = Duration.ofSeconds(30);

  private static final Duration POLL_INTERVAL = Duration.ofMillis(500);

  /** After this time, an event that another node sent at the same moment is here, too. */
  private static final Duration GOSSIP_TIME = Duration.ofSeconds(1);

  private final Invocation invocation;

  /** The command as somebody has typed it, without options that do not matter. */
  private final String command;

  private final Settings settings;
  private final ProductNodes fleet;
  private final LocalCopy local;

  /** The version that the content is made from, which must be the newest; empty for any. */
  private final Optional<Version> base;

  /** The version that an imported content had; null for other contents. */
  private @Nullable Version exported;

  /** The nodes with an earlier version of this program. */
  private Set<String> earlier = Set.of();

  /** Whether the nodes have this content already, so that nothing is sent. */
  private boolean isUnchanged;

  /** Whether it is said why this takes long. */
  private boolean isExplained;

  /** The nodes that have told their version before the update. */
  private Set<String> answering = Set.of();

  /** The results of the nodes that are waited for, by their names. */
  private final SortedMap<String, Result> results = new TreeMap<>(NaturalOrder.INSTANCE);

  /**
   * What a node did with the update: {@code applied}, {@code stored} if its files or programs do
   * not follow it yet, {@code rejected}, {@code silent}, or {@code absent} if the node has only
   * Serf.
   *
   * @param patience how long a command waits by default for another result
   */
  private record Result(String word, String reason, Duration patience) {
    static final Result NO_ANSWER = new Result("silent", "no answer in time", SHORT);
    static final Result APPLIED = new Result("applied", "", Duration.ZERO);
    static final Result ABSENT = new Result("absent", ProductNodes.NEVER_RAN, Duration.ZERO);
    static final Result CONFLICT = rejected("it has another content with the same version");

    static Result silent(String reason) {
      return new Result("silent", reason, SHORT);
    }

    /** Its handler is busy, and will take the update. */
    static Result busy(String reason) {
      return new Result("silent", "busy: " + reason, FETCH_TIMEOUT);
    }

    static Result rejected(String reason) {
      return new Result("rejected", reason, Duration.ZERO);
    }

    /** All goes as planned there, and the node knows how long that can take. */
    static Result planned(String reason) {
      return new Result("stored", "stored, but " + reason, PLANNED);
    }

    static Result stored(String reason) {
      return new Result("stored", "stored, but " + reason, FETCH_TIMEOUT);
    }

    /** Whether it can still change. */
    boolean isOpen() {
      return word.equals("silent") || word.equals("stored");
    }
  }

  /** An update is published, but some nodes have not confirmed it. */
  static final class UnconfirmedException extends FailedException {
    private static final long serialVersionUID = 1L;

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
    this.fleet = new ProductNodes(client, invocation);
    this.local = new LocalCopy(invocation);
  }

  /**
   * Publishes a content or a deletion.
   *
   * @param command the command line, to which an option can be added
   * @param content empty to delete the key
   * @param base the version that the content is made from; empty if it may replace any
   * @return the exit status
   * @throws OutdatedException if it is not the newest one; then nothing has changed
   * @throws UnconfirmedException if it is published, but not on all nodes that are waited for
   */
  static int run(
      Invocation invocation,
      String command,
      Key key,
      Optional<JsonObject> content,
      Optional<Version> base)
      throws InterruptedException {
    return run(invocation, command, key, content, base, List.of());
  }

  /** The same, which also prints lines about the content when it is clear that it can be sent. */
  static int run(
      Invocation invocation,
      String command,
      Key key,
      Optional<JsonObject> content,
      Optional<Version> base,
      List<String> lines)
      throws InterruptedException {
    boolean isRolling = checkOptions(invocation);
    try (SerfClient client = Wiring.client(invocation.settings())) {
      Publication publication = new Publication(invocation, command, base, client);
      Update update = publication.update(key, content);
      if (!invocation.value(Rows.FORMAT)) {
        lines.forEach(invocation::print);
        invocation.out().flush();
      }
      if (invocation.value(DryRun.OPTION)) {
        return publication.preview(update, lines.isEmpty());
      }
      return isRolling && !publication.isUnchanged
          ? RollingPublication.run(
              invocation, client, publication.fleet, update, invocation.given(TIMEOUT))
          : publication.send(update);
    }
  }

  /**
   * Publishes an exported version, with its number if the nodes have only lower ones.
   *
   * @throws OutdatedException if they have another content that is not older
   */
  static int runImport(Invocation invocation, String command, Update saved)
      throws InterruptedException {
    boolean unused = checkOptions(invocation);
    try (SerfClient client = Wiring.client(invocation.settings())) {
      Publication publication = new Publication(invocation, command, Optional.empty(), client);
      publication.exported = saved.version();
      Update update = publication.update(saved.key(), saved.content());
      return invocation.value(DryRun.OPTION)
          ? publication.preview(update, true)
          : publication.send(update);
    }
  }

  private int preview(Update update, boolean showsDifference) throws InterruptedException {
    return new DryRun(invocation, fleet, local).run(update, isUnchanged, showsDifference, earlier);
  }

  /**
   * Fails if a content that is made from a version could not be published now, as {@link #run}
   * does. For a command that asks somebody for the content first.
   */
  static void check(Invocation invocation, String command, Key key, Version base)
      throws InterruptedException {
    boolean isRolling = checkOptions(invocation);
    try (SerfClient client = Wiring.client(invocation.settings())) {
      Publication publication = new Publication(invocation, command, Optional.of(base), client);
      Known known = publication.ask(key);
      if (invocation.given(VERSION).isEmpty()) {
        long unused = known.next.number();
      }
      if (!isRolling) {
        publication.checkTurns(key, false, known.answers);
      }
    }
  }

  /** Checks that the options fit together, and returns whether to publish in turns. */
  private static boolean checkOptions(Invocation invocation) {
    boolean isRolling = invocation.value(RollingPublication.ROLLING);
    if (invocation.given(MESSAGE).orElse("").length() > Authorship.MAX_LENGTH) {
      throw new UsageException(
          "--message has more than %d characters; shorten it".formatted(Authorship.MAX_LENGTH));
    }
    for (Setting<?> option : List.of(TIMEOUT, WAIT_FOR, NODES, TAG)) {
      boolean isUsed = invocation.value(WAIT) || (isRolling && option.equals(TIMEOUT));
      if (!isUsed && invocation.given(option).isPresent()) {
        throw new UsageException(option + " needs --wait; add it, or leave this out");
      }
    }
    if (isRolling && invocation.value(WAIT)) {
      throw new UsageException("--rolling waits for all nodes; leave out --wait");
    }
    if (isRolling && invocation.value(ALL_AT_ONCE)) {
      throw new UsageException("--rolling and --all-at-once exclude each other; leave out one");
    }
    if (!isRolling && invocation.given(RollingPublication.SOAK).isPresent()) {
      throw new UsageException("--soak needs --rolling; add it, or leave this out");
    }
    return isRolling;
  }

  /**
   * What the nodes say about a key.
   *
   * @param next the version that can follow
   */
  private record Known(ProductNodes.Answers answers, NextVersion next) {}

  /** Asks the nodes for their version, and fails if that of the content is not the newest. */
  private Known ask(Key key) throws InterruptedException {
    SortedSet<String> nodes = fleet.of(key.product());
    if (nodes.isEmpty()) {
      invocation.warn(
          "no alive node belongs to %s by its tags; only nodes whose settings name it apply this%s"
              .formatted(
                  key.product(),
                  Nearest.hint(key.product(), List.copyOf(fleet.byProduct().keySet()))));
    }
    Optional<Version> own = local.store().newest(key);
    // All of them: the one that answers last may be the one that wants changes in turns.
    ProductNodes.Answers answers = fleet.askBeforeChange(key).knowing(own);
    NextVersion next = NextVersion.of(key, own, answers, Wiring.trust(settings), invocation::warn);
    warnOfStore(key, answers);
    if (base.isPresent()) {
      next.checkBase(base.get());
    }
    return new Known(answers, next);
  }

  private Update update(Key key, Optional<JsonObject> content) throws InterruptedException {
    Known known = ask(key);
    ProductNodes.Answers answers = known.answers;
    answering = Set.copyOf(answers.statuses().keySet());
    earlier = answers.earlier();
    NextVersion next = known.next;
    Optional<Long> number = invocation.given(VERSION);
    if (content.isEmpty() && number.isEmpty() && next.newest().isEmpty() && !next.isUnknown()) {
      throw new FailedException(
          "cannot delete %s: no node has it; see: serf-handler config status %s"
              .formatted(key, key.product()));
    }
    Optional<Version> newest = next.newest();
    if (number.isEmpty()
        && newest.isPresent()
        && newest.get().equals(Update.of(key, newest.get().number(), content).version())
        && isEverywhere(Update.of(key, newest.get().number(), content), answers)) {
      isUnchanged = true;
      return Update.of(key, newest.get().number(), content);
    }
    if (exported != null && !invocation.value(FORCE)) {
      next.checkImport(exported);
    }
    if (!invocation.value(RollingPublication.ROLLING)) {
      checkTurns(key, content.isEmpty(), answers);
    }
    long version =
        number.isPresent()
            ? number.get()
            : Math.max(next.number(), exported == null ? 0 : exported.number());
    Update update = Update.of(key, Math.min(version, Version.MAX_NUMBER), content);
    next.checkNewer(update);
    try {
      return withAuthor(fleet.sign(update, answers));
    } catch (RejectedException e) {
      throw new FailedException("cannot publish " + update + ": " + e.reason(), e);
    }
  }

  /** Adds who publishes and why. If somebody has given a reason, says where it will be missing. */
  private Update withAuthor(Update signed) {
    String message = invocation.given(MESSAGE).orElse("");
    Update update = signed.with(new Authorship(Invocation.user() + "@" + fleet.self(), message));
    if (message.isEmpty()) {
      return update;
    }
    if (Authorship.of(JsonValue.parse(fleet.messageOf(update).payload().bytes()))
        .message()
        .isEmpty()) {
      invocation.warn(
          "the message has no room beside the content of %s, so other nodes do not get it; shorten one of them"
              .formatted(update.key()));
    } else if (!earlier.isEmpty()) {
      invocation.warn(
          "an older serf-handler keeps neither author nor message, on: "
              + NodeReasons.names(earlier));
    }
    return update;
  }

  /** Fails if this node, or one that has answered, wants changes of a key in turns. */
  private void checkTurns(Key key, boolean isDeletion, ProductNodes.Answers answers) {
    if (invocation.value(ALL_AT_ONCE)) {
      return;
    }
    Optional<String> node =
        Wiring.replica(settings, local.store()).requiresTurns(key)
            ? Optional.of(fleet.self())
            : answers.statuses().entrySet().stream()
                .filter(answer -> answer.getValue().isRolling())
                .map(Map.Entry::getKey)
                .findFirst();
    if (node.isPresent()) {
      String reason = "%s wants its changes to go from node to node".formatted(node.get());
      if (exported != null) {
        throw new FailedException(
            "%s was not imported: %s; publish it with --rolling, or run: %s --all-at-once"
                .formatted(key, reason, command));
      }
      throw new FailedException(
          isDeletion
              ? "%s was not deleted: %s, and a deletion cannot; to delete it on all nodes at once: %s --all-at-once"
                  .formatted(key, reason, command)
              : "%s was not published: %s; run: %s --rolling; or, if that takes too long, with --all-at-once"
                  .formatted(key, reason, command));
    }
  }

  /**
   * Returns whether all nodes that have answered have a version, in the same order and with a
   * signature that still counts, so that there is nothing to publish.
   */
  private boolean isEverywhere(Update update, ProductNodes.Answers answers) {
    Trust trust = Wiring.trust(settings);
    boolean isSigned = trust.requiresSignature() || Wiring.signingKey(settings).isPresent();
    // Who does not know which keys the nodes trust now can only rely on the own one.
    Optional<String> own =
        isSigned && !trust.requiresSignature()
            ? fleet.sign(update, answers).signature()
            : Optional.empty();
    for (ConfigStatus status : answers.statuses().values()) {
      KeyStatus known = status.key().orElse(KeyStatus.NONE);
      if (!known.version().equals(Optional.of(update.version()))
          || !known.drift().isEmpty()
          || !(isSigned || known.order().orElse(update.order()).equals(update.order()))
          || (isSigned && !isSignedForFleet(known.signature(), answers))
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

  /** After a change of config.fleet, each value has to be published once more. */
  private boolean isSignedForFleet(Optional<String> signature, ProductNodes.Answers answers) {
    return signature.isPresent()
        && signature.flatMap(FleetIdentity::ofSignature).equals(fleet.identity(answers));
  }

  private void warnOfStore(Key key, ProductNodes.Answers answers) {
    if (answers.statuses().values().stream()
        .anyMatch(status -> status.key().map(KeyStatus::fromStore).orElse(false))) {
      invocation.warn(
          "%s comes from a followed store, which will publish its own value again; change it there"
              .formatted(key));
    }
  }

  private int send(Update update) throws InterruptedException {
    boolean waits = invocation.value(WAIT);
    if (isUnchanged && !waits) {
      return report(update, "none", 0, 0);
    }
    for (String node : waits ? expected(update.key().product()) : ProductNodes.names()) {
      results.put(node, fleet.runsNone(node) ? Result.ABSENT : Result.NO_ANSWER);
    }
    if (waits && results.isEmpty()) {
      throw new FailedException(
          "nothing was published: --wait has no node to wait for, because no alive node %sbelongs to %s; see: serf-handler nodes"
              .formatted(
                  invocation.given(TAG).isPresent() ? "with this tag " : "",
                  update.key().product()));
    }
    if (isUnchanged) {
      waitUntilApplied(update, System.nanoTime());
      return report(update, "none", 0, 0);
    }
    checkStillNewest(update.key());
    Payload payload = Payload.of(ConfigMessage.withEffects(update));
    int room = Wiring.limits(settings).roomInQuery(Publisher.nameOf(update), fleet.self());
    if (waits && payload.size() <= room) {
      long start = System.nanoTime();
      query(update, payload, start);
      waitUntilApplied(update, start);
      checkKept(update, start);
      return report(update, "query", payload.size(), room);
    }
    Publisher.Message message = fleet.send(update);
    long sent = System.nanoTime();
    if (waits) {
      waitUntilApplied(update, sent);
    } else if (message.way() != Publisher.Way.ANNOUNCED) { // This node has a copy of long ones.
      checkStored(update, sent);
    }
    checkKept(update, sent);
    String way = message.way().name().toLowerCase(Locale.ROOT);
    return message.way() == Publisher.Way.ANNOUNCED
        ? report(update, way, update.content().orElseThrow().canonical().length, 0)
        : report(update, way, message.payload().size(), message.room());
  }

  /** Fails if a newer version has come to this node since the others were asked. */
  private void checkStillNewest(Key key) throws InterruptedException {
    if (base.isPresent()) {
      new NextVersion(key, local.store().newest(key), -1, false).checkBase(base.get());
    }
  }

  /**
   * Fails if no node has stored an update, and each one has a reason, as a full disk: Serf forgets
   * the message. The own node is asked first, since it gets the message before the question.
   */
  private void checkStored(Update update, long sent) throws InterruptedException {
    Set<String> others = new HashSet<>(answering);
    boolean isHere = others.remove(fleet.self());
    String reason = isHere ? missing(update, Set.of(fleet.self())) : "";
    if (!others.isEmpty() && (!isHere || !reason.isEmpty())) {
      reason = missing(update, others);
      while (!reason.isEmpty() && System.nanoTime() - sent < GOSSIP_TIME.toNanos()) {
        TimeUnit.MILLISECONDS.sleep(100); // What they say may be older than the message.
        reason = missing(update, others);
      }
    }
    if (!reason.isEmpty()) {
      throw new FailedException(
          "%s was not published: no node has stored it; %s".formatted(update, reason));
    }
  }

  /** Returns why none of these nodes has an update; empty if one has it, or may get it. */
  private String missing(Update update, Set<String> nodes) {
    String reason = "";
    Map<String, ConfigStatus> statuses = fleet.ask(update.key(), nodes, Duration.ZERO).statuses();
    for (String node : nodes) {
      ConfigStatus status = statuses.get(node);
      KeyStatus key = status == null ? KeyStatus.NONE : status.key().orElse(KeyStatus.NONE);
      boolean isOlder = key.version().map(update.version()::isNewerThan).orElse(true);
      if (!isOlder || key.reason().isEmpty()) {
        return "";
      }
      reason = SafeText.escape(node) + ": " + key.reason();
    }
    return reason;
  }

  /**
   * Fails if somebody else has published another content of the same version at the same moment,
   * and the nodes keep that one. Without a coordinator, only what arrives afterwards shows it.
   */
  private void checkKept(Update update, long sent) throws InterruptedException {
    if (base.isEmpty() || fleet.alive().size() < 2) {
      return;
    }
    long rest = sent + GOSSIP_TIME.toNanos() - System.nanoTime();
    TimeUnit.NANOSECONDS.sleep(Math.max(0, rest));
    for (Entry entry : local.store().history(update.key())) {
      Version kept = entry.version();
      if (kept.number() == update.version().number()) {
        if (!kept.equals(update.version())) {
          throw new OutdatedException(conflict(update), kept);
        }
        return;
      }
    }
  }

  private static String conflict(Update update) {
    return "another content was published as %s at the same time, and the nodes keep that one; publish again"
        .formatted(update);
  }

  /** Returns the nodes to wait for. */
  private Collection<String> expected(String product) {
    List<String> nodes =
        invocation.given(WAIT_FOR).or(() -> invocation.given(NODES)).orElse(List.of());
    for (String node : nodes) {
      if (!fleet.alive().contains(node)) {
        throw new FailedException(
            "--wait-for: no alive node is called %s; see: serf-handler nodes"
                .formatted(SafeText.quote(node)));
      }
    }
    fleet.expect(nodes);
    SortedSet<String> expected = ProductNodes.names();
    expected.addAll(nodes.isEmpty() ? fleet.of(product) : nodes);
    for (String tag : invocation.given(TAG).orElse(List.of())) {
      String[] parts = tag.split("=", 2);
      try {
        expected.retainAll(fleet.matching(parts[0], Pattern.compile(parts[1])));
      } catch (PatternSyntaxException e) {
        throw new UsageException(
            "--tag: %s is not a regular expression: %s"
                .formatted(SafeText.quote(parts[1]), e.getDescription()));
      }
    }
    return expected;
  }

  /** Sends the update as a query that the nodes answer with their result. */
  private void query(Update update, Payload payload, long start) {
    FleetQuery.Answers found =
        fleet.query(
            QueryRequest.builder(Publisher.nameOf(update)).payload(payload).timeout(limit(start)),
            results.keySet().stream().filter(node -> !fleet.runsNone(node)).toList(),
            /* isForAll= */ true);
    found
        .answers()
        .forEach(
            (node, answer) -> {
              String text = answer.text();
              Result result =
                  text.equals(ConfigMessage.CONFLICT)
                      ? Result.CONFLICT
                      : text.startsWith(ConfigMessage.PENDING)
                          ? Result.stored(text.substring(ConfigMessage.PENDING.length()))
                          : result(node, ProductNodes.firstLine(answer));
              results.computeIfPresent(node, (name, silent) -> result);
            });
    found.busy().forEach((node, reason) -> results.put(node, Result.busy(reason)));
  }

  private Result result(String node, String answer) {
    if (answer.equals("ok")) {
      return Result.APPLIED;
    }
    if (answer.startsWith(ProductNodes.ERROR)) {
      return Result.rejected(answer.substring(ProductNodes.ERROR.length()));
    }
    fleet.warnIfForeign(node, answer);
    return Result.silent("it answered: " + answer);
  }

  /** Asks the nodes for their status until all have the update, or have had their time. */
  private void waitUntilApplied(Update update, long start) throws InterruptedException {
    Set<String> missing = missing(start);
    while (!missing.isEmpty()) {
      ask(update, missing, start);
      missing = missing(start);
      if (!missing.isEmpty()) {
        String node = missing.iterator().next();
        Result result = Objects.requireNonNull(results.get(node));
        int done = results.size() - missing.size();
        String text = "%d of %d; %s: %s".formatted(done, results.size(), node, result.reason());
        fleet.showProgress(text);
        if (!isExplained && result.patience().equals(PLANNED) && !StandardStreams.errIsTerminal()) {
          isExplained = true; // For the log of a pipeline.
          invocation.note(SafeText.escape(text));
        }
        TimeUnit.NANOSECONDS.sleep(POLL_INTERVAL.toNanos());
      }
    }
  }

  /** Returns the nodes that still have time to apply the update. */
  private Set<String> missing(long start) {
    Duration passed = Duration.ofNanos(System.nanoTime() - start);
    Set<String> missing = ProductNodes.names();
    results.forEach(
        (node, result) -> {
          Duration patience = invocation.given(TIMEOUT).orElse(result.patience());
          if (result.isOpen() && patience.compareTo(passed) > 0) {
            missing.add(node);
          }
        });
    return missing;
  }

  /** Returns how long a question may last: 0 for as long as the Serf agent waits. */
  private Duration limit(long start) {
    Duration left =
        invocation.given(TIMEOUT).orElse(Duration.ZERO).minusNanos(System.nanoTime() - start);
    return invocation.given(TIMEOUT).isEmpty() || left.compareTo(SHORT) > 0
        ? Duration.ZERO
        : left.isNegative() ? Duration.ofMillis(1) : left;
  }

  private void ask(Update update, Set<String> nodes, long start) {
    ProductNodes.Answers answers =
        fleet
            .ask(update.key().toString(), nodes, limit(start))
            .knowing(Optional.of(update.version()));
    for (String node : nodes) { // Others have answered before.
      ConfigStatus status = answers.statuses().get(node);
      String error = answers.errors().getOrDefault(node, "");
      String work = answers.busy().get(node);
      if (status != null) {
        results.put(node, result(update, status.key()));
      } else if (work != null) {
        results.put(node, Result.busy(work));
      } else if (!error.isEmpty()) {
        results.put(node, Result.silent(error));
      }
    }
  }

  private static Result result(Update update, Optional<KeyStatus> key) {
    if (key.isEmpty()) {
      return Result.silent("it does not have the key yet");
    }
    Optional<Version> version = key.get().version();
    if (version.isPresent() && update.version().losesConflictWith(version.get())) {
      return Result.CONFLICT;
    }
    String reason = key.get().reason();
    if (version.isPresent() && !update.version().isNewerThan(version.get())) {
      return reason.isEmpty() || key.get().rejected().isPresent()
          ? Result.APPLIED
          : key.get().isPlanned() ? Result.planned(reason) : Result.stored(reason);
    }
    return key.get().rejected().orElse(-1L) == update.version().number()
        ? Result.rejected(reason.isEmpty() ? "see its log" : reason)
        : Result.silent(
            reason.isEmpty()
                ? "it has " + version.map(Version::toString).orElse("no version")
                : reason);
  }

  /** Returns a row for each node with the update, and then one for each reason. */
  private Rows table() {
    Rows rows = new Rows("node", "result", "reason");
    Map<Result, List<String>> others = new LinkedHashMap<>();
    results.forEach(
        (node, result) -> {
          if (result.equals(Result.APPLIED)) {
            rows.add(node, result.word(), "");
          } else {
            others.computeIfAbsent(result, same -> new ArrayList<>()).add(node);
          }
        });
    others.forEach(
        (result, nodes) -> rows.add(NodeReasons.names(nodes), result.word(), result.reason()));
    return rows;
  }

  /** Says that the other nodes get the update, too: {@code --nodes} sounds as if they did not. */
  private void explainSelection(Update update) {
    SortedSet<String> others = ProductNodes.names();
    others.addAll(fleet.of(update.key().product()));
    others.removeAll(results.keySet());
    boolean isSelection = invocation.given(NODES).isPresent() || invocation.given(TAG).isPresent();
    if (isSelection && !others.isEmpty() && !isUnchanged) {
      invocation.print(
          "the other nodes of %s get it, too: %s%s"
              .formatted(
                  update.key().product(),
                  SafeText.escape(NodeReasons.names(others)),
                  update.isDeletion() ? "" : "; to try it on one node first, use --rolling"));
    }
  }

  private int report(Update update, String way, int size, int room) {
    List<String> silent =
        results.keySet().stream()
            .filter(node -> Result.NO_ANSWER.equals(results.get(node)))
            .toList();
    fleet
        .explainSilence(silent)
        .forEach((node, reason) -> results.replace(node, Result.silent(reason)));
    String state = isUnchanged ? "unchanged" : update.isDeletion() ? "deleted" : "published";
    Rows rows = new Rows("node", "result", "reason");
    results.forEach((node, result) -> rows.add(node, result.word(), result.reason()));
    if (invocation.value(Rows.FORMAT)) {
      invocation.printData(
          JsonObject.builder()
              .put("product", update.key().product())
              .put("key", update.key().name())
              .put("version", update.version().number())
              .put("state", state)
              .put("way", way)
              .put("bytes", size)
              .put("room", room)
              .put("nodes", rows.json())
              .build()
              .indented());
    } else {
      invocation.print(
          isUnchanged
              ? "unchanged " + update + ": the nodes have this content"
              : "%s %s version %d (%s, %d%s bytes)"
                  .formatted(
                      state,
                      update.key(),
                      update.version().number(),
                      way,
                      size,
                      room > 0 ? " of " + room : ""));
      if (!results.isEmpty()) {
        table().printTable(invocation.out());
        explainSelection(update);
      }
    }
    Set<Result> done =
        results.containsValue(Result.APPLIED)
            ? Set.of(Result.APPLIED, Result.ABSENT)
            : Set.of(Result.APPLIED);
    long open = results.values().stream().filter(result -> !done.contains(result)).count();
    if (open == 0) {
      return ExitStatus.DONE;
    }
    if (results.containsValue(Result.CONFLICT)) {
      throw new FailedException(conflict(update));
    }
    if (results.values().stream()
        .allMatch(one -> done.contains(one) || one.patience().equals(PLANNED))) {
      throw new UnconfirmedException(
          "%d of %d nodes have not applied it yet, and go on without this command; see: %s; or give it a longer --timeout"
              .formatted(open, results.size(), LocalCopy.command("status", update.key())));
    }
    boolean hasFailed =
        results.values().stream()
            .anyMatch(one -> one.word().equals("stored") && !one.patience().equals(PLANNED));
    throw new UnconfirmedException(
        "%d of %d nodes have not confirmed it; fix what the reasons say, start serf-handler agent on silent nodes, then run: %s%s"
            .formatted(
                open,
                results.size(),
                LocalCopy.command("status", update.key()),
                hasFailed ? "; or go back: " + LocalCopy.command("rollback", update.key()) : ""));
  }
}
