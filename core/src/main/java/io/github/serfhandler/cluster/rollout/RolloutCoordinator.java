package io.github.serfhandler.cluster.rollout;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfConnectionException;
import io.github.serfhandler.cluster.ClusterQuery;
import io.github.serfhandler.cluster.Queries;
import io.github.serfhandler.cluster.SerfOnlyNodes;
import io.github.serfhandler.cluster.rollout.Rollout.Kind;
import io.github.serfhandler.cluster.rollout.Rollout.Member;
import io.github.serfhandler.cluster.rollout.Rollout.Step;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.publish.ConfigMessage;
import io.github.serfhandler.config.publish.Publisher;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.config.publish.TooLongException;
import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;

/**
 * Leads the rollout of one version through a Serf agent, for a command or a resident process: sends
 * the messages of a {@link Rollout} and passes on the answers. Not thread-safe.
 *
 * <pre>{@code
 * for (Optional<Duration> pause = lead.step(); pause.isPresent(); pause = lead.step()) {
 *   sleep(pause.get()); // Or end it with lead.fail("it was interrupted").
 * }
 * if (lead.rollout().failure().isEmpty()) {
 *   publish(lead.update());
 * }
 * }</pre>
 */
public final class RolloutCoordinator {
  /** The names of the nodes are a part of a query. */
  private static final int MAX_NAMES = 200;

  /** How much longer than the first question the next messages of a version can be. */
  private static final int MAX_GROWTH = 40;

  private static final int MAX_ATTEMPTS = 50;

  /** The nodes must hear of somebody else before they are free for another publisher. */
  private static final Duration MAX_PATIENCE = RolloutParticipant.SUCCESSION.minus(Rollout.ROUND);

  /** The node that leads, and how it reaches the others. */
  public interface Host {
    /** Returns the state of its Serf agent. */
    AgentStats stats();

    /** Returns the members of the cluster now. */
    List<io.github.serfhandler.client.Member> members();

    /** Returns the members with their services. */
    default Catalog catalog() {
      return Catalog.of(members());
    }

    /** Returns the members that have only Serf, see {@link SerfOnlyNodes}. */
    default Set<String> serfOnly(Catalog members) {
      return Set.of();
    }

    /**
     * Asks nodes and passes on the answers, see {@link ClusterQuery#all}.
     *
     * @param members the nodes whose answers count
     * @param expected the nodes to wait for
     */
    void query(
        QueryRequest.Builder question,
        Set<String> members,
        Set<String> expected,
        BiConsumer<String, Payload> answers);

    /**
     * Keeps an update on this node, so that others can fetch a content that fits no message; also
     * if it does already.
     *
     * @throws RejectedException if this node cannot
     */
    void offer(Update update) throws InterruptedException;

    /** Publishes a short update. */
    void publish(Update update);

    /** Returns the time as {@link System#nanoTime}. */
    default long nanoTime() {
      return System.nanoTime();
    }

    /**
     * Returns the node of a Serf agent.
     *
     * @param services adds the services that the tags do not name
     * @param serfOnly see {@link #serfOnly}
     * @param offers see {@link #offer}
     */
    static Host of(
        SerfClient client,
        UnaryOperator<Catalog> services,
        Function<Catalog, Set<String>> serfOnly,
        Offers offers) {
      return new Host() {
        @Override
        public AgentStats stats() {
          return client.stats();
        }

        @Override
        public List<io.github.serfhandler.client.Member> members() {
          return client.members();
        }

        @Override
        public Catalog catalog() {
          return services.apply(Host.super.catalog());
        }

        @Override
        public Set<String> serfOnly(Catalog members) {
          return serfOnly.apply(members);
        }

        @Override
        public void query(
            QueryRequest.Builder question,
            Set<String> members,
            Set<String> expected,
            BiConsumer<String, Payload> answers) {
          var unused = new ClusterQuery(client, members, answers).all(question, expected);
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

  /** See {@link Host#offer}. */
  @FunctionalInterface
  public interface Offers {
    /** Keeps an update. */
    void offer(Update update) throws InterruptedException;
  }

  /**
   * How to lead. Immutable.
   *
   * @param soak how long each turn must work before the next
   * @param timeout how long a node may take until it works
   * @param signer signs the messages; empty for unsigned ones
   */
  public record Options(
      Duration soak, Duration timeout, Publisher.Limits limits, Optional<SigningKey> signer) {}

  /** Receives what happens, on the thread that calls {@link #step}. */
  public interface Observer {
    /** Something may have changed in the rollout. */
    default void changed(RolloutCoordinator lead) {}

    /** The agent does not answer; the next step tries again. */
    default void unreachable(String reason) {}

    /** A node has answered something that is not from serf-handler. */
    default void foreign(String node, Payload answer) {}
  }

  private final Host host;
  private final Options options;
  private final Observer observer;
  private final AgentStats agent;
  private final String publisher = Integer.toString(new Random().nextInt(36 * 36 * 36), 36);

  /** Creates a rollout for the next number. */
  private final Supplier<Rollout> next;

  /** The nodes of the product that have not left, by their names. */
  private final Map<String, Member> members = new TreeMap<>();

  private final ReachabilityGate users;
  private Update update;
  private Rollout rollout;
  private int attempts = 1;

  /**
   * How long to wait for silent nodes: as long as the Serf agent (zero) for the first question,
   * then twice as long as the slowest answer has taken.
   */
  private Duration patience = Duration.ZERO;

  /** When the agent has answered last. */
  private long reachedAt;

  /** Whether the nodes fetch the content from here, because no message has room for it. */
  private boolean isOffered;

  private RolloutCoordinator(
      Host host, Options options, Observer observer, Update update, Supplier<Rollout> next) {
    this.host = host;
    this.options = options;
    this.observer = observer;
    this.agent = host.stats();
    this.users = new ReachabilityGate(host, options.timeout());
    this.update = update;
    this.next = next;
    this.rollout = next.get();
    this.reachedAt = host.nanoTime();
  }

  /**
   * Prepares to lead the rollout of an update. If nodes have its version on trial already, this
   * continues.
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

  /** The same for a change in a store, see {@link Rollout#ofStore}. */
  static RolloutCoordinator ofStore(Host host, Options options, Update update, boolean isFirst) {
    return new RolloutCoordinator(
        host,
        options,
        new Observer() {},
        update,
        () -> Rollout.ofStore(update.key(), options.soak(), options.timeout(), isFirst));
  }

  /** Prepares to end the rollout of a version, whoever leads it. */
  public static RolloutCoordinator ofReturn(
      Host host, Options options, Observer observer, Key key, long number) {
    Update any = Update.ofDeletion(key, number); // Stands for any content.
    return new RolloutCoordinator(host, options, observer, any, () -> Rollout.ofReturn(key));
  }

  /**
   * Returns the update with the number that the nodes know. It can be higher than at the beginning,
   * because no node takes a number twice.
   */
  public Update update() {
    return update;
  }

  /** Returns how far it is. */
  public Rollout rollout() {
    return rollout;
  }

  /** Returns whether {@link Host#offer} was called. */
  boolean isOffered() {
    return isOffered;
  }

  /** Ends it: the nodes go back to the published version. */
  public void fail(String reason) {
    rollout.fail(reason);
  }

  /**
   * Sends the next message and waits for its answers.
   *
   * @return the time until the next call; empty if it has ended
   * @throws TooLongException if the content fits no message, and no node can fetch it from here
   * @throws io.github.serfhandler.client.SerfException if the agent has not answered for so long
   *     that the nodes go back
   */
  public Optional<Duration> step() throws InterruptedException {
    long begin = host.nanoTime();
    try {
      Optional<Duration> pause = step(begin);
      reachedAt = host.nanoTime();
      return pause;
    } catch (SerfConnectionException e) { // The agent restarts, perhaps.
      if (begin - reachedAt > RolloutParticipant.SILENCE.toNanos()) {
        throw e;
      }
      observer.unreachable(String.valueOf(e.getMessage()));
      return Optional.of(Rollout.ROUND);
    }
  }

  private Optional<Duration> step(long begin) throws InterruptedException {
    Catalog catalog = host.catalog();
    Set<String> serfOnly = host.serfOnly(catalog);
    rollout.members(members(catalog), begin);
    rollout.serfOnly(serfOnly);
    Step step = rollout.step(begin);
    observer.changed(this);
    if (step.kind() == Kind.ASK) {
      ask(step);
      users.prove(catalog, serfOnly, rollout);
      if (rollout.isAnswered()) {
        return Optional.of(Duration.ZERO);
      }
      Duration rest = Rollout.ROUND.minusNanos(host.nanoTime() - begin);
      return Optional.of(rest.isNegative() ? Duration.ZERO : rest);
    }
    if (rollout.isNumberUsed() && attempts < MAX_ATTEMPTS) {
      attempts++;
      update = update.withNumber(update.version().number() + 1);
      rollout = next.get();
      return Optional.of(Duration.ZERO);
    }
    if (rollout.isTakenBack()) {
      publishEnd();
    }
    return Optional.empty();
  }

  /** Makes sure that no node takes the version any more, see {@link RolloutEnd}. */
  public void publishEnd() {
    Update end = RolloutEnd.of(update.key(), update.version());
    options.signer().ifPresent(signer -> host.publish(signer.sign(end)));
  }

  /**
   * Returns the nodes of the product as Serf sees them now. An agent that has restarted does not
   * know the others for some seconds: they have failed until it does, not left.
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

  /** A standby counts as available: it can take over, and the active instance must not wait. */
  private static List<String> services(Node node, boolean down) {
    return node.services().stream()
        .filter(service -> (service.down() && !service.isStandby()) == down)
        .map(service -> service.product() + "/" + service.service())
        .toList();
  }

  private Payload message(Step step) {
    BatchQuery query =
        new BatchQuery(
            update.key(),
            update.version(),
            step.window().needsContent() && !isOffered ? update.content() : Optional.empty(),
            step.window(),
            step.turn(),
            agent.agentName(),
            publisher,
            options.timeout(),
            rollout.having().size(),
            rollout.nodes());
    return Payload.of(
        query.payload(
            options
                .signer()
                .map(key -> key.signTurn(query.key(), query.version(), query.signedText()))));
  }

  private void ask(Step step) throws InterruptedException {
    boolean isQuestion = step.window().equals(Window.QUESTION);
    Payload payload = message(step);
    int room =
        options.limits().roomInQuery(BatchQuery.NAME, agent.agentName())
            - MAX_NAMES
            - (isQuestion ? MAX_GROWTH : 0);
    if (payload.size() > room && !isOffered) {
      if (!agent.tags().containsKey(Publisher.PEER_TAG)) {
        throw new TooLongException(
            "cannot publish %s in turns: its message is %d bytes, and gossip takes %d; make it smaller, or turn the peer port on (peer.listen and peer.secret_file) here and on the nodes of the product"
                .formatted(update, payload.size(), room));
      }
      isOffered = true;
      payload = message(step);
    }
    if (isOffered && step.window().needsContent()) {
      host.offer(update); // Again, as another publisher may replace it.
    }
    boolean isForFew = isQuestion && String.join("   ", step.expected()).length() <= MAX_NAMES;
    QueryRequest.Builder question =
        Queries.Config.BATCH
            .request(payload)
            .timeout(patience)
            .filterNodes(isForFew ? step.expected() : List.of());
    long begin = host.nanoTime();
    host.query(
        question, members.keySet(), step.expected(), (node, text) -> take(node, text, begin));
    if (!step.expected().isEmpty()) {
      patience = Collections.max(List.of(patience, Rollout.ROUND));
    }
  }

  private void take(String node, Payload answer, long begin) {
    Duration twice = Duration.ofNanos(2 * (host.nanoTime() - begin));
    patience = Collections.max(List.of(patience, Collections.min(List.of(twice, MAX_PATIENCE))));
    if (answer.text().startsWith(ConfigMessage.BUSY)) {
      return; // It has to finish something first; the next message asks again.
    }
    Queries.Config.BATCH
        .response(node, answer)
        .ifPresentOrElse(
            response -> users.answered(node, response, begin, rollout),
            () -> observer.foreign(node, answer));
  }
}
