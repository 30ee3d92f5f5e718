package io.github.serfhandler.client;

import io.github.serfhandler.client.LogStream.LogLevel;
import io.github.serfhandler.client.internal.ClientErrors;
import io.github.serfhandler.client.internal.CommandConnection;
import io.github.serfhandler.client.internal.CommandLock;
import io.github.serfhandler.client.internal.Deadline;
import io.github.serfhandler.client.internal.Replies;
import io.github.serfhandler.client.internal.RpcCommand;
import io.github.serfhandler.client.internal.StreamListener;
import io.github.serfhandler.client.internal.Texts;
import io.github.serfhandler.client.internal.Wire;
import io.github.serfhandler.client.internal.msgpack.MsgpackWriter;
import java.time.Duration;
import java.util.Base64;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiPredicate;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * A client for the RPC protocol of a Serf agent (protocol version 1; Serf 0.8 to 0.10).
 * Thread-safe.
 *
 * <p><b>Threads.</b> A command runs on the calling thread, which writes the request and reads the
 * reply. Commands that may take seconds (join, leave, force-leave, tags, keys) share one persistent
 * connection and all others share a second one, so that a slow join never delays {@link
 * #members()}. Commands on the same connection run sequentially. Each stream has its own connection
 * and daemon thread, and each query has its own connection.
 *
 * <p><b>Timeouts.</b> Every command completes within {@link SerfClientOptions#commandTimeout},
 * including the wait for other commands; some commands have a longer minimum, as documented there.
 * A query additionally waits for its responses. An interrupted thread returns from a command within
 * about 100 ms, or within the connect timeout during a TCP connect, and its interrupt flag stays
 * set. These timeouts do not cover host name resolution.
 *
 * <p><b>Lost connections.</b> A failed command closes its connection, unless the Serf agent itself
 * reported the error. The next command reconnects, even after a restart of the Serf agent. No
 * command is sent twice; {@link SerfException#retrySafe} says whether the caller may retry.
 *
 * <p><b>Errors.</b> Every command may throw {@link SerfConnectionException}, {@link
 * SerfAuthException}, {@link SerfInterruptedException}, {@link SerfClosedException} and, if the
 * Serf agent rejects it, {@link SerfCommandException}. An invalid argument or a request over 64 KiB
 * causes an {@link IllegalArgumentException} before anything is sent.
 */
public final class SerfClient implements AutoCloseable, EarlierCalls.Query {
  private final SerfClientOptions options;
  private final CommandConnection quick;
  private final CommandConnection slow;

  /**
   * The locks that serialize the start of queries, one per Serf agent address, shared by all
   * clients in this process. Two queries that start concurrently can get the same Lamport time, and
   * the responses to one of them are then lost ({@code Serf.Query} in {@code serf/serf.go} of 0.9.4
   * reads and advances the clock in two steps). Key commands take the lock too, because Serf
   * implements them as queries.
   */
  private static final Map<String, CommandLock> QUERY_STARTS = new ConcurrentHashMap<>();

  private final CommandLock queryStarts;

  private final Map<Object, Runnable> open = new ConcurrentHashMap<>();
  private volatile boolean closed;

  private SerfClient(SerfClientOptions options) {
    this.options = options;
    this.quick = new CommandConnection(options);
    this.slow = new CommandConnection(options);
    this.queryStarts =
        QUERY_STARTS.computeIfAbsent(Texts.address(options.address()), CommandLock::new);
  }

  /** Creates a client that connects on its first command. This method never fails. */
  public static SerfClient open(SerfClientOptions options) {
    return new SerfClient(options);
  }

  /** Creates a client and sends a first command, which checks the address and the auth key. */
  public static SerfClient connect(SerfClientOptions options) {
    SerfClient client = new SerfClient(options);
    AgentStats unused = client.stats();
    return client;
  }

  /** Returns the options of this client. */
  public SerfClientOptions options() {
    return options;
  }

  /**
   * Returns all members that the Serf agent knows, including those that have failed or left, in no
   * particular order.
   */
  public List<Member> members() {
    return quick.execute(RpcCommand.MEMBERS, SerfClient::noBody, Replies::members);
  }

  /**
   * Returns the members that match the filter.
   *
   * @throws SerfConnectionException also if the agent cannot compile an expression
   */
  public List<Member> members(MemberFilter filter) {
    Map<String, String> tags = new TreeMap<>(filter.tags());
    // Group each expression, because the Serf agent only adds ^ and $.
    tags.replaceAll((tag, regex) -> "(?:" + regex + ")");
    return members(tags, filter.statuses(), filter.name());
  }

  private List<Member> members(Map<String, String> tags, Set<MemberStatus> statuses, String name) {
    Set<String> words = new TreeSet<>();
    statuses.forEach(status -> words.add(status.word()));
    return quick.execute(
        RpcCommand.MEMBERS_FILTERED,
        w -> {
          w.map(3).string("Tags").strings(tags);
          w.string("Status").string(words.isEmpty() ? "" : "(?:" + String.join("|", words) + ")");
          w.string("Name").string(name.isEmpty() ? "" : "(?:" + name + ")");
        },
        Replies::members);
  }

  /** Returns the agent's statistics; cheap in clusters of any size. */
  public AgentStats stats() {
    return quick.execute(RpcCommand.STATS, SerfClient::noBody, Replies::stats);
  }

  /** Returns the network coordinate of a node; empty if the agent has none. */
  public Optional<Coordinate> coordinate(String node) {
    String name = notEmpty("node", node);
    return quick.execute(
        RpcCommand.GET_COORDINATE, w -> w.map(1).string("Node").string(name), Replies::coordinate);
  }

  /** Sends a user event without coalescing; see {@link #event(String, Payload, boolean)}. */
  public void event(String name, Payload payload) {
    event(name, payload, false);
  }

  /**
   * Sends a user event to the whole cluster, including the local node. Not idempotent. With Serf's
   * defaults, the name and payload together are limited to about 476 bytes, and gossip carries
   * about 10 such events per second.
   *
   * @param coalesce whether nodes may deliver only the newest of several events with this name that
   *     arrive within seconds, even if their payloads differ; this is the default of {@code serf
   *     event}
   * @throws SerfCommandException usually with {@link SerfCommandException.Reason#TOO_LARGE}
   */
  public void event(String name, Payload payload, boolean coalesce) {
    String event = notEmpty("the event's name", name);
    run(
        quick,
        RpcCommand.EVENT,
        w -> {
          w.map(3).string("Name").string(event).string("Payload").binary(payload.bytes());
          w.string("Coalesce").bool(coalesce);
        });
  }

  /**
   * Marks a failed node as left. The Serf agent waits up to 5 s for the broadcast. Not idempotent.
   * An unknown node is not an error, and a node that is alive rejoins automatically.
   *
   * @param prune whether to remove the node from the member list immediately instead of after a day
   */
  public void forceLeave(String node, boolean prune) {
    String name = notEmpty("node", node);
    run(
        slow,
        RpcCommand.FORCE_LEAVE,
        w -> w.map(2).string("Node").string(name).string("Prune").bool(prune));
  }

  /**
   * Joins other Serf agents. The local Serf agent tries the addresses in order, for up to 10 s
   * each. Idempotent.
   *
   * @param addresses one or more gossip addresses, as {@code host} or {@code host:port}
   * @param replay whether to receive user events from before the join
   * @return the number of Serf agents joined; failures for the others appear only in the Serf
   *     agent's log
   * @throws SerfJoinException if none was joined; its message has the reason for each address
   */
  public int join(List<String> addresses, boolean replay) {
    if (addresses.isEmpty()) {
      throw new IllegalArgumentException("join needs at least one address");
    }
    addresses.forEach(address -> notEmpty("an address to join", address));
    return slow.execute(
        RpcCommand.JOIN,
        RpcCommand.JOIN.deadline(options, addresses.size()),
        w -> w.map(2).string("Existing").strings(addresses).string("Replay").bool(replay),
        Replies::joined);
  }

  /**
   * Changes the tags of the local node. The Serf agent waits up to 5 s for the broadcast.
   * Idempotent. Two programs that change the tags of one Serf agent concurrently can undo each
   * other's changes. The Serf agent discards tags set this way on SIGHUP.
   *
   * @throws SerfCommandException with {@link SerfCommandException.Reason#TOO_LARGE} if all tags of
   *     the node together would encode to more than 512 bytes
   */
  public void setTags(TagChange change) {
    run(
        slow,
        RpcCommand.TAGS,
        w ->
            w.map(2)
                .string("Tags")
                .strings(change.set())
                .string("DeleteTags")
                .strings(change.delete()));
  }

  /** Makes the Serf agent leave the cluster gracefully and exit within seconds. Not idempotent. */
  public void leave() {
    run(slow, RpcCommand.LEAVE, SerfClient::noBody);
  }

  private static void noBody(MsgpackWriter writer) {}

  /** Executes a command whose reply has no body. */
  private static void run(CommandConnection on, RpcCommand command, Consumer<MsgpackWriter> body) {
    boolean unused = on.execute(command, body, reply -> true);
  }

  /**
   * Adds an encryption key to the keyring of every node. Idempotent.
   *
   * @param key base64 of 16, 24 or 32 bytes
   * @throws SerfKeyException if it did not succeed on every node
   */
  public KeyResponse installKey(String key) {
    return keys(RpcCommand.INSTALL_KEY, key);
  }

  /**
   * Makes every node encrypt with this key, which must be installed. The key format and errors are
   * those of {@link #installKey}.
   */
  public KeyResponse useKey(String key) {
    return keys(RpcCommand.USE_KEY, key);
  }

  /**
   * Removes this key, which must not be in use, from every keyring. The key format and errors are
   * those of {@link #installKey}.
   */
  public KeyResponse removeKey(String key) {
    return keys(RpcCommand.REMOVE_KEY, key);
  }

  /**
   * Returns the keys on the keyrings of all nodes.
   *
   * @throws SerfKeyException if a node did not respond, or gossip is not encrypted
   */
  public KeyResponse listKeys() {
    return keys(RpcCommand.LIST_KEYS, SerfClient::noBody);
  }

  private KeyResponse keys(RpcCommand command, String key) {
    int bytes;
    try {
      bytes = Base64.getDecoder().decode(key).length;
    } catch (IllegalArgumentException e) {
      // Omit the cause, whose message contains part of the key.
      throw new IllegalArgumentException("the key is not base64");
    }
    if (bytes != 16 && bytes != 24 && bytes != 32) {
      throw new IllegalArgumentException("the key must have 16, 24 or 32 bytes but has " + bytes);
    }
    return keys(command, w -> w.map(1).string("Key").string(key));
  }

  private KeyResponse keys(RpcCommand command, Consumer<MsgpackWriter> body) {
    Deadline deadline = command.deadline(options);
    queryStarts.lock(command, deadline);
    try {
      return slow.execute(command, deadline, body, Replies::keys);
    } finally {
      queryStarts.unlock();
    }
  }

  /** Sends a query and keeps all responses; see {@link #query(QueryRequest, BiPredicate)}. */
  @Override
  public QueryOutcome query(QueryRequest request) {
    return query(request, (node, answer) -> true);
  }

  /**
   * Sends a query to the cluster and waits until its {@link QueryEnd} condition is met or it times
   * out. Not idempotent. Unless the request names the expected nodes, this first reads the alive
   * members that match its filters. An interrupt or {@link #close} ends the wait, but the nodes
   * still handle the query.
   *
   * <p>Queries are started one at a time, and key commands run one at a time, because a Serf agent
   * that starts two at once can mix up their responses.
   *
   * @param filter receives each node's response on arrival and returns whether to keep it. A node
   *     whose response is dropped is treated as silent. Any member can send responses under any
   *     name, enough to exhaust the memory.
   */
  public QueryOutcome query(QueryRequest request, BiPredicate<String, Payload> filter) {
    Set<String> expected =
        request
            .expected()
            .orElseGet(() -> request.end() == QueryEnd.TIMEOUT ? Set.of() : matching(request));
    Wire wire = new Wire(options);
    track(wire, wire::close);
    try (wire) {
      return new RunningQuery(request, expected, filter, wire)
          .run(queryStarts, options.commandTimeout());
    } finally {
      open.remove(wire);
    }
  }

  /**
   * Returns the alive members that a query's filters select. Query filters match any part of a tag,
   * whereas members-filtered matches the whole tag, so each expression is padded with wildcards.
   */
  private Set<String> matching(QueryRequest request) {
    Map<String, String> tags = new TreeMap<>(request.filterTags());
    tags.replaceAll((tag, regex) -> "(?s:.*)(?:" + regex + ")(?s:.*)");
    Set<String> names = new HashSet<>();
    for (Member member : members(tags, Set.of(MemberStatus.ALIVE), "")) {
      names.add(member.name());
    }
    if (!request.filterNodes().isEmpty()) {
      names.retainAll(Set.copyOf(request.filterNodes()));
    }
    return names;
  }

  /**
   * Opens a stream of events. Open one and keep it; {@link EventStream} explains why.
   *
   * @return the stream; the caller closes it at the end of the program
   */
  public EventStream stream(EventFilter filter) {
    return stream(filter, IdleMoment.COMMAND_TIMEOUT);
  }

  /**
   * Opens a stream of events for serf-handler's daemon. This method is internal, like the type of
   * its listener, and may change in any release.
   */
  public EventStream stream(EventFilter filter, StreamListener<SerfEvent> listener) {
    IdleMoment idle = new IdleMoment(options, IdleMoment.COMMAND_TIMEOUT);
    return started(onClose -> {
      EventStream stream = new EventStream(options, filter, idle, onClose);
      stream.listen(listener);
      return stream;
    });
  }

  /**
   * Opens a stream of events, with a custom timeout for the commands that {@link IdleMoment} sends
   * when the stream is closed.
   */
  EventStream stream(EventFilter filter, Duration limit) {
    IdleMoment idle = new IdleMoment(options, limit);
    return started(onClose -> new EventStream(options, filter, idle, onClose));
  }

  /**
   * Opens a stream of the agent's log.
   *
   * @return the stream; the caller closes it
   */
  public LogStream monitor(LogLevel level) {
    return started(onClose -> new LogStream(options, level, onClose));
  }

  /**
   * Opens a stream of the agent's log.
   *
   * @deprecated Use {@link #monitor(LogLevel)}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public LogStream monitor(io.github.serfhandler.client.LogLevel level) {
    return monitor(LogLevel.valueOf(level.name()));
  }

  private <S extends SerfStream<?>> S started(Function<Runnable, S> factory) {
    Object ticket = new Object();
    S stream = factory.apply(() -> open.remove(ticket));
    track(ticket, stream::close);
    stream.start();
    return stream;
  }

  /** Registers a stream or query to be closed with this client. */
  private void track(Object ticket, Runnable close) {
    open.put(ticket, close);
    if (closed) {
      open.remove(ticket);
      throw ClientErrors.closed("the client");
    }
  }

  /**
   * Closes all connections, including those of open streams and queries. Running commands fail with
   * {@link SerfClosedException}. Idempotent; takes at most as long as {@link EventStream#close}.
   */
  @Override
  public void close() {
    closed = true;
    quick.close();
    slow.close();
    open.values().forEach(Runnable::run);
  }

  private static String notEmpty(String what, String value) {
    if (value.isEmpty()) {
      throw new IllegalArgumentException(what + " must not be empty");
    }
    return value;
  }
}
