package io.github.serfhandler.rollout;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfConnectionException;
import io.github.serfhandler.cluster.ClusterQuery;
import io.github.serfhandler.cluster.SerfOnlyNodes;
import io.github.serfhandler.cluster.SerfReader;
import io.github.serfhandler.config.Authorship;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.NextVersion;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.RollbackMarker;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.publish.Publisher;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.config.publish.TooLongException;
import io.github.serfhandler.exec.FailureCause;
import io.github.serfhandler.haproxy.traffic.FailureRate;
import io.github.serfhandler.problem.legacy.ResponseToken;
import io.github.serfhandler.rollout.Rollout.FailureKind;
import io.github.serfhandler.rollout.Rollout.Kind;
import io.github.serfhandler.rollout.Rollout.Member;
import io.github.serfhandler.rollout.Rollout.Step;
import io.github.serfhandler.schedule.Scheduler;
import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Runs the rolling update of one version through a Serf agent, for a command or the daemon. It
 * sends the queries that a {@link Rollout} calls for and passes the responses back. Not
 * thread-safe.
 *
 * <pre>{@code
 * for (Optional<Duration> pause = lead.step(); pause.isPresent(); pause = lead.step()) {
 *   sleep(pause.get()); // Or abort with lead.fail("it was interrupted").
 * }
 * if (lead.rollout().failure().isEmpty()) {
 *   publish(lead.update());
 * }
 * }</pre>
 */
public final class RolloutCoordinator {
  /** Bytes reserved for the node filter, which counts toward the size of a query. */
  private static final int MAX_NAMES = 200;

  /** The number of bytes by which later messages for a version can exceed the initial query. */
  private static final int MAX_GROWTH = 40;

  private static final int MAX_ATTEMPTS = 50;

  /** How many incomplete queries in a row are attributed to packet loss. */
  private static final int TOLERATED_QUERIES = 2;

  private static final int MAX_JITTER_MILLIS = 500;

  /**
   * Upper bound for the query timeout. The nodes must receive the next query before they would let
   * another publisher take over.
   */
  private static final Duration MAX_QUERY_TIMEOUT =
      RolloutParticipant.TAKEOVER_DELAY.minus(Rollout.ROUND);

  /** The coordinating node and its access to the cluster. */
  public interface Host {
    /** Returns the state of the local Serf agent. */
    AgentStats stats();

    /** Returns the members with their services. */
    Catalog catalog();

    /** Returns the members that run only Serf; see {@link SerfOnlyNodes}. */
    Set<String> serfOnly(Catalog members);

    /** Returns which of these nodes run serf-handler; see {@link SerfOnlyNodes#running}. */
    Set<String> running(Set<String> nodes);

    /**
     * Sends a query and passes each response to {@code answers}; see {@link ClusterQuery#all}.
     *
     * @param members the nodes whose responses are accepted
     * @param expected the nodes to wait for
     */
    void query(
        QueryRequest.Builder question,
        Set<String> members,
        Set<String> expected,
        BiConsumer<String, Payload> answers);

    /**
     * Stores an update on this node so that other nodes can fetch content that is too long for a
     * message. May be called repeatedly for the same update.
     *
     * @throws RejectedException if this node cannot store the update
     */
    void offer(Update update) throws InterruptedException;

    /** Publishes an update that fits into a message. */
    void publish(Update update);

    /** Returns the source of time and workers. */
    Scheduler scheduler();

    /** Returns the monotonic time. */
    default long nanoTime() {
      return scheduler().nanoTime();
    }

    /**
     * Returns a host that uses the given Serf agent.
     *
     * @param services adds the services that the tags do not list
     * @param serfOnly see {@link #serfOnly}
     * @param offers see {@link #offer}
     */
    static Host of(
        Scheduler scheduler,
        SerfClient client,
        UnaryOperator<Catalog> services,
        Function<Catalog, Set<String>> serfOnly,
        Offers offers) {
      return new Host() {
        @Override
        public Scheduler scheduler() {
          return scheduler;
        }

        @Override
        public AgentStats stats() {
          return client.stats();
        }

        @Override
        public Catalog catalog() {
          return services.apply(Catalog.of(client.members()));
        }

        @Override
        public Set<String> serfOnly(Catalog members) {
          return serfOnly.apply(members);
        }

        @Override
        public Set<String> running(Set<String> nodes) {
          return SerfOnlyNodes.running(client, nodes);
        }

        @Override
        public void query(
            QueryRequest.Builder question,
            Set<String> members,
            Set<String> expected,
            BiConsumer<String, Payload> answers) {
          var unused =
              new ClusterQuery(SerfReader.of(client), members, answers).all(question, expected);
        }

        @Override
        public void offer(Update update) throws InterruptedException {
          offers.offer(update);
        }

        @Override
        public void publish(Update update) {
          Publisher publisher = new Publisher(client, Publisher.Limits.DEFAULT);
          Publisher.Message unused = publisher.send(update, "", /* servesPeers= */ false);
        }
      };
    }
  }

  /** Stores updates for other nodes to fetch; see {@link Host#offer}. */
  @FunctionalInterface
  public interface Offers {
    /** Stores an update. */
    void offer(Update update) throws InterruptedException;
  }

  /**
   * The options of a rolling update. Immutable.
   *
   * @param soak how long each batch must be healthy before the next one starts
   * @param timeout how long a node may take to become healthy
   * @param round the time between two steps from the first batch on; at most {@link Rollout#ROUND}
   * @param signer the key that signs the messages; empty for unsigned messages
   * @param verify the program and arguments that must succeed after each batch, within the timeout;
   *     empty for none
   */
  public record Options(
      Duration soak,
      Duration timeout,
      Duration round,
      Publisher.Limits limits,
      Optional<SigningKey> signer,
      List<String> verify,
      AcceptedEffects accepted) {
    public Options {
      verify = List.copyOf(verify);
    }
  }

  /** Receives progress events on the thread that calls {@link #step}. */
  public interface Observer {
    /** Called when the state of the rolling update may have changed. */
    default void changed(RolloutCoordinator lead) {}

    /** Called when the Serf agent does not respond. The next step retries. */
    default void unreachable(String reason) {}

    /** Called when a node sends a response that is not from serf-handler. */
    default void foreign(String node, Payload answer) {}

    /** Receives the last lines of a failed verification command, which may contain secrets. */
    default void verificationFailed(List<String> output) {}
  }

  private final Host host;
  private final Options options;
  private final Observer observer;
  private final AgentStats agent;
  private final String publisher = Integer.toString(new Random().nextInt(36 * 36 * 36), 36);

  /** Creates a new rollout for a retry with the next version number. */
  private final Supplier<Rollout> next;

  /** The product's nodes that have not left, by name. */
  private final Map<String, Member> members = new TreeMap<>();

  private final LoadBalancers balancers;
  private final CommandGate commandGate;
  private final RequestGate requestGate;
  private final ReachabilityGate reachabilityGate;
  private Update update;
  private Rollout rollout;
  private int attempts = 1;
  private long base = Long.MAX_VALUE;

  /** Whether an outage has ended an earlier attempt, and must not let this one pass unverified. */
  boolean needsRecovery;

  /**
   * The query timeout. The first query uses the Serf agent's default (zero here), and later queries
   * use twice the slowest response time.
   */
  private Duration queryTimeout = Duration.ZERO;

  /** The nodes that were wrongly assumed to run only Serf; null before the first step. */
  private @Nullable Set<String> running;

  /** Selects the nodes that get requests; null before the first step. */
  private @Nullable Predicate<String> hasTraffic;

  /** When the Serf agent last responded. */
  private long reachedAt;

  /** The number of consecutive queries to which an expected node did not respond. */
  private int incompleteQueries;

  /** Whether nodes fetch the content from this node because it does not fit into a message. */
  private boolean isOffered;

  private RolloutCoordinator(
      Host host, Options options, Observer observer, Update update, Supplier<Rollout> next) {
    this.host = host;
    this.options = options;
    this.observer = observer;
    this.agent = host.stats();
    this.balancers = new LoadBalancers(host, publisher, options.accepted());
    this.requestGate = new RequestGate(balancers, options);
    this.reachabilityGate = new ReachabilityGate(host, options, balancers);
    this.commandGate = new CommandGate(host.scheduler(), options, observer);
    this.update = update;
    this.next = next;
    this.rollout = next.get();
    this.reachedAt = host.nanoTime();
  }

  /**
   * Creates a coordinator for an update. If nodes have already staged the version, their rolling
   * update is resumed.
   */
  public static RolloutCoordinator of(
      Host host, Options options, Observer observer, Update update) {
    return new RolloutCoordinator(
        host,
        options,
        observer,
        update,
        () -> new Rollout(update.key(), options.soak(), options.timeout()));
  }

  /** Creates a coordinator for a change in a source; see {@link Rollout#ofSource}. */
  static RolloutCoordinator ofSource(Host host, Options options, Update update, boolean isFirst) {
    return new RolloutCoordinator(
        host,
        options,
        new Observer() {},
        update,
        () -> Rollout.ofSource(update.key(), options.soak(), options.timeout(), isFirst));
  }

  /** Creates a coordinator that aborts the rolling update of a version, whoever started it. */
  public static RolloutCoordinator ofRollback(
      Host host, Options options, Observer observer, Key key, long number) {
    Update any = Update.ofDeletion(key, number); // A deletion matches any content with this number.
    return new RolloutCoordinator(host, options, observer, any, () -> Rollout.ofRollback(key));
  }

  /**
   * Returns the update with the version number that the nodes have seen. The number may have been
   * increased, because no node stages a number twice.
   */
  public Update update() {
    return update;
  }

  /**
   * Makes every later publication end this update, even one with a lower number.
   *
   * @param published the sum of the published version numbers of its keys, with -1 for a new key
   */
  public void follow(long published) {
    base = published;
  }

  /** Returns the state of the rolling update. */
  public Rollout rollout() {
    return rollout;
  }

  /** Returns the requests that load balancers sent to a batch during its health gate. */
  public FailureRate requests(Rollout.Batch batch) {
    return requestGate.summary(batch.number()).seen();
  }

  /** Returns the services of a batch whose requests all went to other instances. */
  public List<String> idleServices(Rollout.Batch batch) {
    return requestGate.summary(batch.number()).idle();
  }

  /** Returns what the batches have verified. */
  public Verification verification() {
    return Verification.of(rollout, requestGate, options);
  }

  /** Terminates the verification command if it is running. Any thread may call this. */
  public void stopCommand() {
    commandGate.close();
  }

  /** Returns whether {@link Host#offer} was called. */
  boolean isOffered() {
    return isOffered;
  }

  /** Aborts the rolling update. The nodes roll back to the published version. */
  public void fail(String reason) {
    rollout.fail(new RolloutFailure(FailureKind.NOT_NOW, reason));
  }

  /**
   * Sends the next query and waits for the responses.
   *
   * @return the delay until the next call; empty if the rolling update has ended
   * @throws TooLongException if the content does not fit into a message and nodes cannot fetch it
   *     from this node
   * @throws io.github.serfhandler.client.SerfException if the Serf agent has been unavailable for
   *     so long that the nodes roll back
   */
  public Optional<Duration> step() throws InterruptedException {
    long begin = host.nanoTime();
    try {
      Optional<Duration> pause = step(begin);
      reachedAt = host.nanoTime();
      return pause;
    } catch (SerfConnectionException e) { // The Serf agent may be restarting.
      if (begin - reachedAt > RolloutParticipant.PUBLISHER_TIMEOUT.toNanos()) {
        throw e;
      }
      observer.unreachable(String.valueOf(e.getMessage()));
      return Optional.of(Rollout.ROUND);
    }
  }

  private Optional<Duration> step(long begin) throws InterruptedException {
    Catalog catalog = host.catalog();
    Set<String> serfOnly = new HashSet<>(host.serfOnly(catalog));
    if (running == null) {
      running = host.running(serfOnly);
    }
    serfOnly.removeAll(running);
    serfOnly.removeAll(SerfOnlyNodes.tagged(catalog));
    if (hasTraffic == null && !update.isDeletion()) {
      reachabilityGate.findLoadBalancers(catalog, serfOnly);
      hasTraffic = balancers.canaries(update);
    }
    if (hasTraffic != null) {
      rollout.preferCanaries(hasTraffic);
    }
    rollout.members(members(catalog), begin);
    rollout.serfOnly(serfOnly);
    Step step = rollout.step(begin);
    observer.changed(this);
    if (rollout.failure().isPresent()) {
      stopCommand();
    }
    if (step.kind() == Kind.ASK) {
      // If the Serf agent fails during this round, the verdict of the last one must not apply.
      rollout.hold(Optional.of("waiting for the Serf agent"));
      ask(step);
      reachabilityGate.verify(catalog, serfOnly, rollout);
      rollout.hold(verifyBatch(catalog));
      if (rollout.isAnswered()) {
        return Optional.of(Duration.ZERO);
      }
      Duration rest = interval().minusNanos(host.nanoTime() - begin);
      return Optional.of(rest.isNegative() ? Duration.ZERO : rest);
    }
    if (rollout.isNumberUsed() && attempts < MAX_ATTEMPTS) {
      attempts++;
      update =
          update.withNumber(NextVersion.FIRST.above(update.version().number()).rollingNumber());
      rollout = next.get();
      return Optional.of(Duration.ZERO);
    }
    if (rollout.isRolledBack()) {
      publishEnd();
      balancers.poll(update, RequestQuery.Phase.ROLLED_BACK);
    }
    return Optional.empty();
  }

  /** Returns why the batch must wait even if its nodes are healthy; empty if it need not. */
  private Optional<String> verifyBatch(Catalog catalog) {
    if (rollout.failure().isPresent()
        || update.isDeletion()
        || rollout.batch() == 0
        || rollout.latestNodes().isEmpty()) {
      return Optional.empty();
    }
    Optional<String> requests = requestGate.verify(update, rollout, host.nanoTime());
    Optional<String> experiment = rollout.experiment().verify(rollout, host.nanoTime());
    Optional<String> wait = requests.or(() -> experiment);
    boolean mayStart = wait.isEmpty() && rollout.isSoaked();
    if (needsRecovery && mayStart && (requestGate.isBlind || rollout.experiment().isBlind())) {
      fail(
          "the outage that made the last attempt inconclusive has not ended; to proceed anyway, publish the value with --rolling");
    }
    if (needsRecovery
        && rollout.batch() == 1
        && host.nanoTime() - rollout.startedAt() < options.timeout().toNanos()) {
      return Optional.of("observing the canary, because the last attempt was inconclusive");
    }

    Optional<String> command =
        commandGate.verify(update, rollout, catalog, mayStart && rollout.failure().isEmpty());
    return wait.or(() -> command);
  }

  /**
   * Returns the time between two steps. Silence makes the client repeat each query, so lasting
   * silence doubles the interval, with a jitter that differs between keys. The queries are also
   * heartbeats: two intervals must stay below {@link RolloutParticipant#TAKEOVER_DELAY}.
   */
  private Duration interval() {
    int jitter =
        Math.floorMod(update.key().toString().hashCode() * incompleteQueries, MAX_JITTER_MILLIS);
    // The queries before the first batch are counted, and must outlast the takeover delay.
    Duration round = rollout.batch() == 0 ? Rollout.ROUND : options.round();
    return incompleteQueries <= TOLERATED_QUERIES
        ? round
        : Rollout.ROUND.multipliedBy(2).plusMillis(jitter);
  }

  /**
   * Publishes a marker that prevents any node from staging the version again; see {@link
   * RollbackMarker}.
   */
  public void publishEnd() {
    Key first = CombinedUpdate.of(update).updates().get(0).key();
    Update end = RollbackMarker.of(first, update.version());
    options.signer().ifPresent(signer -> host.publish(signer.sign(end)));
  }

  /**
   * Returns the product's nodes as Serf currently sees them. A restarted Serf agent does not know
   * the other nodes for a few seconds, so unknown nodes are treated as failed, not as left.
   */
  private Collection<Member> members(Catalog catalog) {
    members.replaceAll((name, last) -> new Member(name, false, last.services(), last.down()));
    for (Node node : catalog.nodes()) {
      boolean isMember = node.products().contains(update.key().product());
      if (isMember && node.status() != MemberStatus.LEFT) {
        boolean isAlive = node.status() == MemberStatus.ALIVE;
        members.put(
            node.name(),
            new Member(node.name(), isAlive, services(node, false), services(node, true)));
      } else {
        members.remove(node.name());
      }
    }
    return members.values();
  }

  /**
   * Returns a node's available or unavailable services. A standby counts as available, because it
   * can take over and the active instance need not wait for it. Nor is a service waited for that
   * the update is meant to stop.
   */
  private List<String> services(Node node, boolean down) {
    return node.services().stream()
        .filter(service -> (service.down() && !service.isStandby()) == down)
        .map(service -> service.product() + "/" + service.service())
        .filter(name -> !down || !options.accepted().stoppedServices().contains(name))
        .toList();
  }

  /** Returns the message, with the author or the cause of a rollback as far as there is room. */
  private Payload message(Step step, int room) {
    BatchQuery query =
        new BatchQuery(
            update.key(),
            update.version(),
            step.window().needsContent() && !isOffered ? update.content() : Optional.empty(),
            step.window(),
            step.batch(),
            agent.agentName(),
            publisher,
            options.timeout(),
            rollout.stagedNodes().size(),
            rollout.nodes(),
            step.window().needsContent() ? options.accepted().stoppedServices() : List.of(),
            rollout.experiment().isCauseUnclear());
    Optional<String> signature =
        options
            .signer()
            .map(key -> key.signBatch(query.key(), query.version(), query.signedText()));
    String cause =
        rollout
            .failedBatch()
            .map(batch ->
                "it failed on " + batch.node() + ": " + FailureCause.withoutOutput(batch.reason()))
            .or(() -> rollout.failure().map(FailureCause::withoutOutput))
            .orElse(step.isDirected() ? "only on this node, for comparison" : "");
    Authorship note = step.window().isRollback() ? new Authorship("", cause) : update.authorship();
    return Payload.of(
        note.shorterForms().stream()
            .map(form -> query.payload(signature, form, base))
            .filter(bytes -> bytes.length <= room)
            .findFirst()
            .orElseGet(() -> query.payload(signature, Authorship.UNKNOWN, base)));
  }

  private void ask(Step step) throws InterruptedException {
    boolean isStatusRequest = step.window().equals(Window.STATUS_REQUEST);

    int room =
        options.limits().roomInQuery(BatchQuery.NAME, agent.agentName())
            - MAX_NAMES
            - (isStatusRequest ? MAX_GROWTH : 0);
    Payload payload = message(step, room);
    if (payload.size() > room && !isOffered) {
      if (!agent.tags().containsKey(Publisher.PEER_TAG)) {
        throw new TooLongException(
            "cannot publish %s as a rolling update: its message is %d bytes, and the gossip limit is %d; make the value smaller, or enable the peer port (peer.listen and peer.secret_file) on this node and the product's nodes"
                .formatted(update, payload.size(), room));
      }
      isOffered = true;
      payload = message(step, room);
    }
    if (isOffered && step.window().needsContent()) {
      host.offer(update); // Offer it every time, because another publisher may have replaced it.
    }
    boolean isForFew =
        isStatusRequest
            && String.join("   ", step.expected()).getBytes(UTF_8).length
                <= MAX_NAMES - Math.max(0, payload.size() - room);
    QueryRequest.Builder question =
        RolloutQueries.BATCH
            .request(payload)
            .timeout(queryTimeout)
            .filterNodes(isForFew || step.isDirected() ? step.expected() : List.of());
    long begin = host.nanoTime();
    Set<String> silent = new HashSet<>(step.expected());
    host.query(
        question,
        members.keySet(),
        step.expected(),
        (node, text) -> {
          silent.remove(node);
          handleResponse(node, text, begin);
        });
    incompleteQueries = silent.isEmpty() ? 0 : incompleteQueries + 1;
    if (!step.expected().isEmpty()) {
      queryTimeout = Collections.max(List.of(queryTimeout, Rollout.ROUND));
    }
  }

  private void handleResponse(String node, Payload answer, long begin) {
    Duration twice = Duration.ofNanos(2 * (host.nanoTime() - begin));
    queryTimeout =
        Collections.max(List.of(queryTimeout, Collections.min(List.of(twice, MAX_QUERY_TIMEOUT))));
    if (ResponseToken.BUSY.read(answer.text()).isPresent()) {
      return; // The node is busy, and the next query asks it again.
    }
    Optional<BatchResponse> response = RolloutQueries.BATCH.response(node, answer);
    if (response.isEmpty()) {
      observer.foreign(node, answer);
      return;
    }
    requestGate.answered(node, response.get(), host.nanoTime());
    reachabilityGate.answered(node, response.get(), begin, rollout);
  }
}
