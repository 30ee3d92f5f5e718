package io.github.serfhandler.testkit;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A real Serf agent on its own loopback address. Created by {@link SerfCluster}. Thread-safe.
 *
 * <p>Each wait has a timeout of two minutes, and then fails with an {@link AssertionError} that
 * shows the end of the agent's log.
 */
public final class SerfNode {

  private final Path serf;
  private volatile SerfOptions options;
  private final LoopbackAddress address;
  private final Path folder;
  private final ChildLog log;

  @GuardedBy("this")
  private @Nullable GuardedProcess process;

  SerfNode(Path serf, SerfOptions options, LoopbackAddress address, Path folder) {
    this.serf = serf;
    this.options = options;
    this.address = address;
    this.folder = folder;
    this.log = new ChildLog(folder.resolve("serf.log"), name(), name() + " (" + rpcAddr() + ")");
  }

  /** Returns the node's name. */
  public String name() {
    return options.name();
  }

  /** Returns its loopback address as text, as shown by {@code members}. */
  public String host() {
    return address.host();
  }

  /** Returns the Serf agent's RPC address. */
  public InetSocketAddress rpc() {
    return new InetSocketAddress(address.inet(), LoopbackAddress.RPC_PORT);
  }

  /** Returns the Serf agent's RPC address as {@code HOST:PORT}. */
  public String rpcAddr() {
    return host() + ":" + LoopbackAddress.RPC_PORT;
  }

  /** Returns its gossip address as {@code HOST:PORT}, for other nodes to join. */
  public String gossipAddr() {
    return host() + ":" + LoopbackAddress.GOSSIP_PORT;
  }

  /** Returns the process id of the agent. */
  public synchronized long pid() {
    return running().pid();
  }

  /** Whether the process exists, paused or not. */
  public synchronized boolean isRunning() {
    return process != null && process.isRunning();
  }

  /** Returns all output since the first start. */
  public String log() {
    return log.text();
  }

  /**
   * Joins these nodes and waits until Serf confirms it. Tries again after a timeout, because
   * profile {@code local} allows only one second.
   */
  public void join(SerfNode... others) {
    List<String> args = new ArrayList<>(List.of("join"));
    Arrays.stream(others).map(SerfNode::gossipAddr).forEach(args::add);
    log.await(
        name() + " to join",
        () -> {
          try {
            cli(args);
            return true;
          } catch (IllegalStateException e) {
            if (String.valueOf(e.getMessage()).contains("i/o timeout")) {
              return false;
            }
            throw e;
          }
        });
  }

  /** Sets a tag at run time, as {@code serf tags -set} does. */
  public void setTag(String key, String value) {
    tags(List.of("-set", key + "=" + value));
  }

  /** Sets several tags at run time with one command. */
  public void setTags(Map<String, String> tags) {
    List<String> args = new ArrayList<>();
    tags.forEach((key, value) -> {
      args.add("-set");
      args.add(key + "=" + value);
    });
    tags(args);
  }

  /** Deletes a tag at run time. */
  public void deleteTag(String key) {
    tags(List.of("-delete", key));
  }

  /**
   * Runs {@code serf tags} and ignores a broadcast timeout. On a busy machine, Serf reports that
   * timeout although it has set the tags, and other nodes receive them later.
   */
  private void tags(List<String> changes) {
    List<String> args = new ArrayList<>(List.of("tags"));
    args.addAll(changes);
    try {
      cli(args);
    } catch (IllegalStateException e) {
      if (!String.valueOf(e.getMessage()).contains("timeout waiting for update broadcast")) {
        throw e;
      }
    }
  }

  /** Sends a user event, without coalescing. */
  public void event(String name, String payload) {
    cli(List.of("event", "-coalesce=false", name, payload));
  }

  /** Runs {@code serf ARGS} for this agent and returns its output. */
  public String cli(List<String> args) {
    List<String> argv = new ArrayList<>(List.of(serf.toString()));
    argv.addAll(args.subList(0, 1));
    argv.add("-rpc-addr=" + rpcAddr());
    argv.addAll(args.subList(1, args.size()));
    return ShortCommand.run(argv, Map.of("SERF_RPC_AUTH", options.authKey()));
  }

  /** Returns the status of each member that this Serf agent sees, sorted by name. */
  public Map<String, String> members() {
    try (RawClient client = RawClient.open(rpc(), keyOrNull())) {
      Map<String, String> statuses = new TreeMap<>();
      if (client.ask("members").get("Members") instanceof List<?> members) {
        for (Object member : members) {
          if (member instanceof Map<?, ?> fields) {
            statuses.put(String.valueOf(fields.get("Name")), String.valueOf(fields.get("Status")));
          }
        }
      }
      return statuses;
    } catch (IOException e) {
      throw new UncheckedIOException("members of " + name(), e);
    }
  }

  /** Waits until this agent sees the other node with this status. */
  public void awaitStatus(SerfNode other, String status) {
    log.await(
        name() + " to see " + other.name() + " " + status,
        () -> status.equals(members().get(other.name())));
  }

  /** Waits until the agent has logged this text. */
  public void awaitLog(String text) {
    log.await("\"" + text + "\" in the log of " + name(), () -> log().contains(text));
  }

  /** Leaves the cluster, as {@code serf leave} does, and waits for the process to end. */
  public void leave() {
    cli(List.of("leave"));
    awaitEnd();
  }

  /** Kills the Serf agent and its event handlers with SIGKILL, and waits for their end. */
  public synchronized void kill() {
    running().close();
  }

  /**
   * Sends SIGSTOP and waits until every thread has stopped. The Serf agent stops responding, and
   * its sockets stay open.
   */
  public void pause() {
    GuardedProcess pausing;
    synchronized (this) {
      pausing = running();
    }
    pausing.signal("STOP");
    log.await(name() + " to stop", pausing::isStopped);
  }

  /** Sends SIGCONT. */
  public synchronized void resume() {
    running().signal("CONT");
  }

  /** Waits for the process to end. */
  public void awaitEnd() {
    log.await(name() + " to end", () -> !isRunning());
  }

  /** Like {@link #restart()}, but with other options. */
  public void restart(SerfOptions next) {
    options = next;
    restart();
  }

  /**
   * Restarts the Serf agent with the same address and options, and waits until its RPC port accepts
   * connections. Kills the agent first if it is running.
   */
  public void restart() {
    stop();
    launch();
    awaitReady();
  }

  /** Returns the last lines of the log, for messages. */
  String logTail() {
    return log.tail();
  }

  synchronized void launch() {
    try {
      Files.createDirectories(folder);
      Path config = folder.resolve("agent.json");
      Files.writeString(config, AgentFile.text(options, host(), folder.resolve("snapshot")));
      process =
          GuardedProcess.start(
              List.of(serf.toString(), "agent", "-config-file=" + config), folder, log.file());
    } catch (IOException e) {
      throw new UncheckedIOException("cannot prepare the folder of " + name(), e);
    }
  }

  void awaitReady() {
    log.await(
        name() + " to answer at " + rpcAddr(),
        () -> {
          if (!isRunning()) {
            throw new AssertionError(name() + " ended at once; " + log.tail());
          }
          return listens();
        });
  }

  synchronized void stop() {
    if (process != null) {
      process.close();
      process = null;
    }
  }

  /** Ends the process and releases the address. */
  void close() {
    stop();
    address.close();
  }

  @GuardedBy("this")
  private GuardedProcess running() {
    if (process == null || !process.isRunning()) {
      throw new IllegalStateException(name() + " does not run; " + log.tail());
    }
    return process;
  }

  private boolean listens() {
    try (Socket socket = new Socket()) {
      socket.connect(rpc(), (int) ChildLog.TIMEOUT.toMillis());
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  private @Nullable String keyOrNull() {
    return options.authKey().isEmpty() ? null : options.authKey();
  }
}
