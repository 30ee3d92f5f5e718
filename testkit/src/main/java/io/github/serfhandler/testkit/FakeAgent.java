package io.github.serfhandler.testkit;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;

/**
 * A scriptable Serf agent on a real loopback socket. Thread-safe.
 *
 * <p>It uses msgpack-core and shares no code with the client, so it checks the client's encoding
 * independently. Without a script, it responds to every command of Serf's {@code ipc.go} (0.9.4)
 * like a healthy Serf agent with one node named {@code fake}: it returns the same errors, performs
 * its checks in the same order, and closes the connection in the same cases. A test can replace the
 * response to a command with {@link #on} or {@link #once}, change the members and push records to
 * open streams.
 *
 * <p>Each fake agent has its own loopback address and uses Serf's standard port. No outgoing
 * connection can take that port while the agent is stopped, and a client that reconnects meanwhile
 * cannot connect to itself.
 */
public final class FakeAgent implements AutoCloseable {

  private static final Duration TIMEOUT = Duration.ofMinutes(2);
  private static final Duration POLL = Duration.ofMillis(2);

  private final LoopbackAddress address = LoopbackAddress.lease();
  private final FakeCluster cluster = new FakeCluster();
  private final Answers answers = new Answers(this);
  private final List<Request> requests = new CopyOnWriteArrayList<>();
  private final List<FakeConnection> connections = new CopyOnWriteArrayList<>();
  private final List<FakeStream> streams = new CopyOnWriteArrayList<>();
  private final List<String> notes = new CopyOnWriteArrayList<>();
  private final AtomicInteger accepted = new AtomicInteger();
  private final AtomicInteger refusals = new AtomicInteger();
  private final ScheduledExecutorService timer =
      Executors.newSingleThreadScheduledExecutor(task -> {
        Thread thread = new Thread(task, "fake-agent-timer");
        thread.setDaemon(true);
        return thread;
      });

  private volatile @Nullable String authKey;
  private volatile WireFormat format = WireFormat.MODERN;

  @GuardedBy("this")
  private @Nullable ServerSocket listener;

  @GuardedBy("this")
  private @Nullable Thread accepting;

  private FakeAgent() {
    members(FakeMember.named("fake"));
  }

  /** Starts an agent without an auth key. Its only member is itself, {@code fake}. */
  public static FakeAgent start() {
    FakeAgent agent = new FakeAgent();
    agent.restart();
    return agent;
  }

  /** Returns the address it listens on, which never changes. */
  public InetSocketAddress address() {
    return new InetSocketAddress(address.inet(), LoopbackAddress.RPC_PORT);
  }

  /** Returns {@code HOST:PORT}, for command line options. */
  public String rpcAddr() {
    return address.host() + ":" + LoopbackAddress.RPC_PORT;
  }

  /** Requires this key from new connections; null (the default) for none. */
  public FakeAgent authKey(@Nullable String key) {
    authKey = key;
    return this;
  }

  /** Sets the encoding of responses and stream records. */
  public FakeAgent format(WireFormat next) {
    format = next;
    return this;
  }

  /** Sets the members. The first is the agent itself; {@code stats} shows its tags. */
  public FakeAgent members(FakeMember... members) {
    return memberMaps(Records.maps(members));
  }

  /** Sets the members as raw maps, which need not be well-formed. */
  public FakeAgent memberMaps(List<Map<String, @Nullable Object>> members) {
    cluster.members(members);
    return this;
  }

  /** Sets a value in the {@code serf} part of {@code stats}, independent of the members. */
  public FakeAgent serfStat(String key, String value) {
    cluster.serfStat(key, value);
    return this;
  }

  /** Scripts the response to every request for the given command. */
  public FakeAgent on(String command, Answer answer) {
    answers.always(command, answer);
    return this;
  }

  /**
   * Scripts the response to the next request for the given command. Repeated calls queue one
   * response each.
   */
  public FakeAgent once(String command, Answer answer) {
    answers.next(command, answer);
    return this;
  }

  /** Removes the scripts for this command. */
  public FakeAgent reset(String command) {
    answers.reset(command);
    return this;
  }

  /** Closes the next connections as soon as they are accepted. */
  public FakeAgent closeAtAccept(int times) {
    refusals.set(times);
    return this;
  }

  /** Returns all requests so far, in order of arrival. */
  public List<Request> requests() {
    return List.copyOf(requests);
  }

  /** Returns all requests for this command so far. */
  public List<Request> requests(String command) {
    return requests.stream().filter(r -> r.command().equals(command)).toList();
  }

  /** Waits up to two minutes for this number of requests for this command, and returns the last. */
  public Request awaitRequest(String command, int count) {
    Awaitility.await("request " + count + " for " + command)
        .atMost(TIMEOUT)
        .pollInterval(POLL)
        .until(() -> requests(command).size() >= count);
    return requests(command).get(count - 1);
  }

  /** Returns the number of accepted connections, including those closed at once. */
  public int accepted() {
    return accepted.get();
  }

  /** Returns the number of open connections. */
  public int connected() {
    return connections.size();
  }

  /** Returns the open streams and monitors. */
  public List<FakeStream> streams() {
    return List.copyOf(streams);
  }

  /**
   * Waits up to two minutes for an open {@code stream} or {@code monitor}, and returns the newest.
   */
  public FakeStream awaitStream(String command) {
    Awaitility.await("an open " + command)
        .atMost(TIMEOUT)
        .pollInterval(POLL)
        .until(() -> streams.stream().anyMatch(s -> s.command().equals(command)));
    List<FakeStream> open = streams.stream().filter(s -> s.command().equals(command)).toList();
    return open.get(open.size() - 1);
  }

  /**
   * Sends a record to every open {@code stream} whose filter accepts it, and returns their number.
   * Blocks while a client does not read; skips disconnected clients.
   */
  public int push(Map<String, @Nullable Object> record) {
    int count = 0;
    for (FakeStream stream : streams) {
      if (stream.command().equals("stream") && StreamFilter.accepts(stream.type(), record)) {
        if ("query".equals(record.get("Event")) && record.get("ID") instanceof Number id) {
          stream.connection().expectResponse(id.longValue());
        }
        try {
          stream.send(record);
          count++;
        } catch (UncheckedIOException e) {
          note("a record found no client: " + e.getCause());
        }
      }
    }
    return count;
  }

  /** Returns what the agent would log: closed connections and the reasons. */
  public List<String> notes() {
    return List.copyOf(notes);
  }

  /** Closes all open connections; clients may connect again. */
  public void killConnections() {
    connections.forEach(FakeConnection::close);
  }

  /** Resets all open connections, as a firewall or a crashed machine does. */
  public void resetConnections() {
    connections.forEach(FakeConnection::reset);
  }

  /** Closes all connections and stops listening: new connections are refused. */
  public synchronized void stop() {
    ServerSocket open = listener;
    Thread thread = accepting;
    listener = null;
    accepting = null;
    try {
      if (open != null && thread != null) {
        open.close();
        // The kernel keeps listening until the thread has returned from accept.
        thread.join(TIMEOUT.toMillis());
      }
    } catch (IOException e) {
      throw new UncheckedIOException("closing the listener of the fake agent", e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    killConnections();
  }

  /** Listens again at the same address. Keeps the members, scripts and recorded requests. */
  public synchronized void restart() {
    stop();
    try {
      ServerSocket open = new ServerSocket();
      open.bind(address());
      Thread thread = new Thread(() -> accept(open), "fake-agent-" + rpcAddr());
      thread.setDaemon(true);
      thread.start();
      listener = open;
      accepting = thread;
    } catch (IOException e) {
      throw new UncheckedIOException("the fake agent cannot listen on " + rpcAddr(), e);
    }
  }

  @Override
  public void close() {
    stop();
    timer.shutdownNow();
    address.close();
  }

  Answers answers() {
    return answers;
  }

  FakeCluster cluster() {
    return cluster;
  }

  WireFormat format() {
    return format;
  }

  boolean needsAuth() {
    return authKey != null;
  }

  /**
   * Whether the token matches the auth key. Without a key, the empty token is valid, as in {@code
   * handleAuth} of ipc.go.
   */
  boolean isKey(String token) {
    String key = authKey;
    return token.equals(key == null ? "" : key);
  }

  void record(Request request) {
    requests.add(request);
  }

  void note(String line) {
    notes.add(line);
  }

  void forget(FakeConnection connection) {
    // Remove the streams first, so that no stale stream remains once the connection is gone.
    streams.removeIf(stream -> stream.connection() == connection);
    connections.remove(connection);
  }

  void openStream(FakeStream stream) {
    streams.add(stream);
  }

  void closeStream(FakeConnection connection, long seq) {
    streams.removeIf(stream -> stream.connection() == connection && stream.seq() == seq);
  }

  boolean hasMonitor(FakeConnection connection) {
    return streams.stream()
        .anyMatch(s -> s.connection() == connection && s.command().equals("monitor"));
  }

  boolean hasStream(FakeConnection connection, long seq) {
    return streams.stream()
        .anyMatch(
            s -> s.connection() == connection && s.command().equals("stream") && s.seq() == seq);
  }

  void later(long nanos, LateAnswer answer) {
    ScheduledFuture<?> unused =
        timer.schedule(
            () -> {
              try {
                answer.send();
              } catch (IOException e) {
                note("a late answer found no client: " + e);
              }
            },
            nanos,
            TimeUnit.NANOSECONDS);
  }

  /** An action to run after a delay. */
  interface LateAnswer {
    void send() throws IOException;
  }

  private void accept(ServerSocket open) {
    while (!open.isClosed()) {
      try {
        Socket socket = open.accept();
        if (open.isClosed()) {
          socket.close();
          return;
        }
        FakeConnection connection = new FakeConnection(this, accepted.incrementAndGet(), socket);
        if (refusals.getAndUpdate(n -> Math.max(0, n - 1)) > 0) {
          connection.close();
        } else {
          connections.add(connection);
          connection.start();
        }
      } catch (IOException e) {
        if (!open.isClosed()) {
          note("accepting failed: " + e);
        }
      }
    }
  }
}
