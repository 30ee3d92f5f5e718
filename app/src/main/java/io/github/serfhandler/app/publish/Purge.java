package io.github.serfhandler.app.publish;

import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.Rows;
import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.text.NodeReasons;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.catalog.NaturalOrder;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.cluster.ClusterQuery;
import io.github.serfhandler.config.Authorship;
import io.github.serfhandler.config.Entry;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.PurgeMarker;
import io.github.serfhandler.config.Purges;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.metadata.NodeMetadata;
import io.github.serfhandler.config.publish.ConfigMessage;
import io.github.serfhandler.config.publish.Publisher;
import io.github.serfhandler.files.managed.Progress;
import io.github.serfhandler.problem.legacy.ResponseToken;
import io.github.serfhandler.rollout.FailureMarker;
import io.github.serfhandler.schedule.Backoff;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * {@code config delete --purge}: publishes a deletion and a {@link PurgeMarker}, and collects each
 * node's confirmation. Used once, by one thread.
 *
 * <p>All nodes must confirm, because the tags do not show which of them watch a source, subscribe
 * in their settings, or once belonged to the product.
 */
public final class Purge {
  public static final Setting<Boolean> OPTION =
      Setting.ofSwitch(
          "--purge", "also erase the earlier values, and wait until all nodes confirm");

  /** How long the command waits by default after the last confirmation. */
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);

  /** How far a marker's version may exceed its number, after replacing an invalid marker. */
  private static final int MAX_RENEWALS = 1000;

  private record Result(String word, String reason) implements ResultTable.Result {
    static final Result ERASED = new Result("erased", "");
    static final Result OLDER =
        new Result("unsupported", "the node runs an older serf-handler; upgrade it");
  }

  private final Invocation invocation;
  private final SerfClient client;
  private final ProductNodes cluster;
  private final Key key;
  private final String command;
  private final SortedMap<String, Result> results = new TreeMap<>(NaturalOrder.INSTANCE);

  private Purge(Invocation invocation, SerfClient client, Key key) {
    this.invocation = invocation;
    this.client = client;
    this.cluster = new ProductNodes(client, invocation);
    this.key = key;
    this.command = LocalCopy.command("delete", key) + " --purge";
  }

  public static int run(Invocation invocation, Key key) throws InterruptedException {
    for (Setting<?> option :
        List.of(DryRun.OPTION, NodeResults.WAIT_FOR, NodeResults.NODES, NodeResults.TAG)) {
      if (invocation.given(option).isPresent()) {
        throw new UsageException(
            "--purge and " + option + " are mutually exclusive; omit one of them");
      }
    }
    if (NodeMetadata.isKey(key.name())) {
      throw new UsageException("cannot purge " + key + ": it is an internal key; omit --purge");
    }
    try (SerfClient client = Factories.client(invocation.settings())) {
      new Purge(invocation, client, key).purge();
      return ExitStatus.DONE;
    } catch (RejectedException e) {
      throw new FailedException("cannot purge " + key + ": " + e.reason(), e);
    }
  }

  private void purge() throws InterruptedException {
    ProductNodes.Answers answers = cluster.queryBeforeChange(key, Duration.ZERO);
    KnownVersions versions = versions(key, answers);
    Optional<Version> newest = versions.newest();
    long last = newest.map(Version::number).orElse(-1L);
    Optional<Long> given = invocation.given(Publication.VERSION);
    boolean isStaged = versions.next().staged() > last;
    long number = given.orElse(isStaged ? versions.next().number() : Math.max(0, last));
    boolean isDeleted = newest.map(Version::deleted).orElse(isStaged);
    List<Entry> history = invocation.configStore().history(key);
    requireNoLaterCopy(history, number);
    Update deletion = Update.ofDeletion(key, number);
    if (number >= last && !isDeleted) {
      deletion = Publication.deletion(invocation, command, key, client);
      number = Math.max(number, deletion.version().number());
    }
    // These times replace the history as the means to recognise an outdated source.
    long sourceTime =
        history.stream().mapToLong(one -> one.authorship().sourceTime()).max().orElse(0);
    deletion = deletion.with(deletion.authorship().at(sourceTime == 0 ? 0 : sourceTime + 1));
    Update marker =
        cluster
            .sign(marker(number), answers)
            .with(Authorship.UNKNOWN.at(Instant.now().getEpochSecond()));
    if (number >= last) {
      Publisher.Message unused = cluster.send(cluster.sign(deletion.withNumber(number), answers));
    }
    for (Update verdict : FailureMarker.deletions(invocation.configStore(), key.product())) {
      Publisher.Message unused = cluster.send(cluster.sign(verdict, answers));
    }
    // Serf replays events but not queries, so a node to which it replays a value needs this event.
    Publisher.Message unused = cluster.send(marker);
    confirm(marker);
    addUnavailable();
    report(number);
  }

  private KnownVersions versions(Key subject, ProductNodes.Answers answers)
      throws InterruptedException {
    KnownVersions own = KnownVersions.of(invocation.configStore(), subject);
    return own.with(
        answers.knowing(own.newest()), Factories.trust(invocation.settings()), invocation::warn);
  }

  /** Fails if the value of the last purged version would survive in a later version. */
  private void requireNoLaterCopy(List<Entry> history, long number) {
    List<Version> values =
        history.stream().map(Entry::version).filter(one -> !one.deleted()).toList();
    Optional<Version> purged = values.stream().filter(one -> one.number() == number).findFirst();
    for (Version later : values) {
      if (later.number() > number && purged.filter(later::hasContentOf).isPresent()) {
        throw new FailedException(
            "cannot purge %s up to version %d: %s has the same value; publish another value if that is the current one, and run: %s --version=%d"
                .formatted(key, number, later, command, later.number()));
      }
    }
  }

  /** Returns the existing marker if it covers the number, since a lower one must not replace it. */
  private Update marker(long number) throws InterruptedException {
    Key internal = PurgeMarker.keyFor(key);
    KnownVersions versions = versions(internal, cluster.queryBeforeChange(internal, Duration.ZERO));
    Optional<Version> known = versions.newest();
    long version = known.map(Version::number).orElse(-1L);
    // Nodes report only the hash of a content.
    for (long n = version; n >= Math.max(number, version - MAX_RENEWALS); n--) {
      Update candidate = new PurgeMarker(key, n).asUpdate(version);
      if (known.equals(Optional.of(candidate.version()))) {
        return candidate;
      }
    }
    return new PurgeMarker(key, number).asUpdate(versions.next().atLeast(number).number());
  }

  /** Sends the marker as a query until each alive node has a final result, or the time is up. */
  private void confirm(Update marker) throws InterruptedException {

    Set<String> open = cluster.alive();
    Set<String> unused = cluster.recheckSerfOnly(open);
    cluster.expect(cluster.of(key.product()));
    // A slow event handler can be mistaken for a plain Serf agent, so it gets one full timeout.
    List<String> skipped = new ArrayList<>(open.stream().filter(cluster::isSerfOnly).toList());
    cluster.expect(skipped);
    cluster.progress().restart();
    cluster
        .progress()
        .poll(new Backoff(POLL_INTERVAL, POLL_INTERVAL), () -> round(marker, open, skipped));
    if (!skipped.isEmpty()) {
      invocation.warn(
          "the erasure was not checked on %s, where serf-handler has never responded; if it runs there, repeat the purge"
              .formatted(NodeReasons.names(skipped)));
    }
    open.removeAll(results.keySet());
    // Earlier releases respond too if they belong to the product.
    Set<String> members = cluster.of(key.product());
    cluster
        .explainMissingAnswers(open)
        .forEach((node, reason) ->
            results.put(
                node,
                reason.equals(ProductNodes.OLDER) && !members.contains(node)
                    ? Result.OLDER
                    : new Result(
                        "silent", reason.replace(ProductNodes.OLDER, "no response in time"))));
  }

  /** Queries the open nodes, updates both collections, and returns whether the wait is over. */
  private boolean round(Update marker, Set<String> open, List<String> skipped) {
    Payload payload = Payload.of(ConfigMessage.withEffects(marker));
    QueryRequest.Builder request = QueryRequest.builder(Publisher.nameOf(marker)).payload(payload);
    ClusterQuery.Answers found = cluster.query(request, open, /* isForAll= */ false);
    found.busy().forEach((node, why) -> results.put(node, new Result("silent", "busy: " + why)));
    for (Map.Entry<String, Payload> response : found.answers().entrySet()) {
      results.put(response.getKey(), result(response.getValue()));
      if (ResponseToken.PENDING.read(response.getValue().text()).isEmpty()) {
        open.remove(response.getKey());
      }
    }
    skipped.removeAll(results.keySet());
    skipped.forEach(open::remove);
    cluster.progress().done(cluster.alive().size() - open.size());
    return open.isEmpty() || cluster.progress().isOver(TIMEOUT);
  }

  private static Result result(Payload answer) {
    String line = ProductNodes.firstLine(answer);
    Optional<String> pending = ResponseToken.PENDING.read(answer.text());
    if (pending.isPresent()) {
      return new Result("pending", Progress.decode(pending.get()).text());
    }
    return switch (line) {
      case Purges.ERASED -> Result.ERASED;
      case ResponseToken.OK -> Result.OLDER;
      default ->
          new Result(
              "error", ResponseToken.ERROR.read(line).orElse("unexpected response: " + line));
    };
  }

  /** Adds the nodes that have failed or are missing, and those of the product that have left. */
  private void addUnavailable() {
    Catalog catalog = Catalog.of(client.members());
    for (Node node : catalog.nodes()) {
      List<String> products = NameRules.names(node.tags().getOrDefault("products", ""));
      boolean isOfProduct =
          node.products().contains(key.product()) || products.contains(ProductSubscription.ALL);
      if (node.status() == MemberStatus.FAILED
          || (node.status() != MemberStatus.ALIVE && isOfProduct)) {
        String status = node.status().word();
        results.putIfAbsent(node.name(), new Result(status, "Serf reports the node as " + status));
      }
    }
    new AgentClient(invocation.settings())
        .knownNodes()
        .afterAbsence(cluster.self(), catalog, System.currentTimeMillis())
        .nodes()
        .forEach((node, known) -> {
          if (!known.isListed() && known.status() != MemberStatus.LEFT) {
            results.putIfAbsent(
                node, new Result("failed", "the node is missing from Serf's member list"));
          }
        });
  }

  private void report(long number) {
    Rows rows = ResultTable.byNode(results);
    List<String> open =
        results.keySet().stream().filter(node -> !Result.ERASED.equals(results.get(node))).toList();
    boolean isComplete = open.isEmpty() && !results.isEmpty();
    if (invocation.value(Rows.FORMAT)) {
      invocation.printData(
          ResultTable.json(Update.ofDeletion(key, number), isComplete ? "purged" : "unconfirmed")
              .put("nodes", rows.json())
              .build()
              .indented());
    } else {
      invocation.print(
          "%s %s up to version %d"
              .formatted(isComplete ? "purged" : "requested a purge of", key, number));
      rows.printTable(invocation.out());
    }
    if (!isComplete) {
      throw new FailedException(
          "the erasure of %s was not confirmed by %s; correct any reported error, or wait until the nodes return, then check again: %s --version=%d"
              .formatted(
                  key, open.isEmpty() ? "any node" : NodeReasons.names(open), command, number));
    }
  }
}
