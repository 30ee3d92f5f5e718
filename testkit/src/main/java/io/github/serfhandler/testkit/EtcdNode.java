package io.github.serfhandler.testkit;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A real single-node etcd cluster that uses the standard ports on its own loopback address.
 * Thread-safe. Closing it ends the process, which also ends when the JVM is killed.
 *
 * <p>Each wait has a timeout of two minutes, and then fails with an {@link AssertionError} that
 * shows the end of the log.
 */
public final class EtcdNode implements AutoCloseable {
  /**
   * The log message that signals readiness. It appears in both the text log (etcd 3.4) and the JSON
   * log (3.5 and newer).
   */
  private static final String SERVES = "ready to serve client requests";

  private static final int CLIENT_PORT = 2379;
  private static final int PEER_PORT = 2380;

  private final Path etcd;
  private final Path etcdctl;
  private final LoopbackAddress address;
  private final Path folder;
  private final ChildLog log;

  @GuardedBy("this")
  private EtcdOptions options = EtcdOptions.DEFAULT;

  @GuardedBy("this")
  private @Nullable GuardedProcess process;

  @GuardedBy("this")
  private Optional<String> user = Optional.empty();

  private EtcdNode(Path folder) {
    this.etcd = ShortCommand.find("etcd", "apt-get install -y etcd-server");
    this.etcdctl = ShortCommand.find("etcdctl", "apt-get install -y etcd-client");
    this.folder = folder;
    this.address = LoopbackAddress.lease();
    this.log = new ChildLog(folder.resolve("etcd.log"), "etcd", "etcd (" + address.host() + ")");
  }

  /**
   * Reserves an address without starting etcd.
   *
   * @param folder an existing folder, for the data and the log
   */
  public static EtcdNode in(Path folder) {
    return new EtcdNode(folder);
  }

  /** Starts etcd with the default options. */
  public static EtcdNode start(Path folder) {
    EtcdNode node = in(folder);
    node.start(EtcdOptions.DEFAULT);
    return node;
  }

  /** Returns the address as text. */
  public String host() {
    return address.host();
  }

  /** Returns the URL for clients. */
  public synchronized URI endpoint() {
    return URI.create(options.scheme() + "://" + host() + ":" + CLIENT_PORT);
  }

  /** Whether the process exists, paused or not. */
  public synchronized boolean isRunning() {
    return process != null && process.isRunning();
  }

  /** Starts etcd and waits until it serves requests. */
  public void start(EtcdOptions with) {
    synchronized (this) {
      options = with;
    }
    restart();
  }

  /** Starts etcd again on the same ports and data. Kills it first if it is running. */
  public void restart() {
    int starts = starts();
    launch();
    log.await("etcd to serve requests", () -> serves(starts));
  }

  /** Sends SIGTERM and waits for the process to end. */
  public void stop() {
    end("TERM");
  }

  /** Sends SIGKILL and waits for the process to end. */
  public void kill() {
    end("KILL");
  }

  /** Sends SIGSTOP and waits until every thread has stopped. The sockets stay open. */
  public void pause() {
    GuardedProcess pausing;
    synchronized (this) {
      pausing = running();
    }
    pausing.signal("STOP");
    log.await("etcd to stop", pausing::isStopped);
  }

  /** Sends SIGCONT. */
  public synchronized void resume() {
    running().signal("CONT");
  }

  /** Kills etcd, deletes its data, and starts it again on the same ports. */
  public void rebuild() {
    synchronized (this) {
      endProcess();
      user = Optional.empty();
    }
    try (Stream<Path> files = Files.walk(data())) {
      for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
        Files.delete(file);
      }
    } catch (IOException e) {
      throw new UncheckedIOException("deleting the data of etcd", e);
    }
    restart();
  }

  /** Puts a value, with {@code etcdctl put}. */
  public void put(String key, String value) {
    put(key, value.getBytes(StandardCharsets.UTF_8));
  }

  /** Puts any bytes, with {@code etcdctl put}. */
  public void put(String key, byte[] value) {
    // etcdctl reads long or binary values from standard input, but not an empty one.
    String unused =
        value.length == 0 ? ctl("put", "--", key, "") : run(List.of("put", "--", key), value);
  }

  /** Deletes a key, with {@code etcdctl del}. */
  public void delete(String key) {
    String unused = ctl("del", "--", key);
  }

  /** Returns the store's revision. */
  public long revision() {
    String json = ctl("endpoint", "status", "--write-out=json");
    String name = "\"revision\":";
    int start = json.indexOf(name) + name.length();
    int end = start;
    while (Character.isDigit(json.charAt(end))) {
      end++;
    }
    return Long.parseLong(json.substring(start, end));
  }

  /** Compacts the history up to the newest revision. */
  public void compact() {
    String unused = ctl("compact", "--physical", String.valueOf(revision()));
  }

  /** Creates the user {@code root} and enables authentication. */
  public void enableAuth(String rootPassword) {
    addUser("root", rootPassword, "root");
    String unused = ctl("auth", "enable");
    synchronized (this) {
      user = Optional.of("root:" + rootPassword);
    }
  }

  /** Creates a user with one role. */
  public void addUser(String name, String password, String role) {
    String unused = ctl("user", "add", name + ":" + password);
    unused = ctl("user", "grant-role", name, role);
  }

  /** Creates a role, or adds a permission to it: read, write or readwrite. */
  public void allow(String role, String permission, String prefix) {
    if (!ctl("role", "list").lines().toList().contains(role)) {
      String unused = ctl("role", "add", role);
    }
    String unused = ctl("role", "grant-permission", role, permission, "--prefix=true", prefix);
  }

  /**
   * Runs {@code etcdctl ARGS} with API version 2 and without a user, and returns its output.
   *
   * @see EtcdOptions#withV2
   */
  public String ctlV2(String... args) {
    return runV2(List.of(args), new byte[0]);
  }

  /**
   * Sets a value of one or more bytes, with {@code etcdctl set} of API version 2.
   *
   * @see EtcdOptions#withV2
   */
  public void setV2(String key, byte[] value) {
    String unused = runV2(List.of("set", "--", key), value);
  }

  private String runV2(List<String> args, byte[] input) {
    List<String> argv = new ArrayList<>(List.of(etcdctl.toString(), "--endpoints=" + endpoint()));
    argv.addAll(List.of("--timeout=30s", "--total-timeout=30s"));
    argv.addAll(args);
    return ShortCommand.run(argv, Map.of("ETCDCTL_API", "2"), input);
  }

  /** Runs {@code etcdctl ARGS} with API version 3 and returns its output. */
  public String ctl(String... args) {
    return run(List.of(args), new byte[0]);
  }

  private String run(List<String> args, byte[] input) {
    List<String> argv = new ArrayList<>(List.of(etcdctl.toString()));
    argv.addAll(List.of("--dial-timeout=30s", "--command-timeout=30s"));
    synchronized (this) {
      argv.add("--endpoints=" + endpoint());
      argv.addAll(options.clientFlags());
      user.ifPresent(who -> argv.add("--user=" + who));
    }
    argv.addAll(args);
    return ShortCommand.run(argv, Map.of("ETCDCTL_API", "3"), input);
  }

  /** Returns all output since the first start. */
  public String log() {
    return log.text();
  }

  /** Ends the process and releases the address. The data stays. */
  @Override
  public synchronized void close() {
    endProcess();
    address.close();
  }

  private synchronized void launch() {
    endProcess();
    String peer = "http://" + host() + ":" + PEER_PORT;
    List<String> argv = new ArrayList<>(List.of(etcd.toString(), "--data-dir=" + data()));
    argv.add("--listen-client-urls=" + endpoint());
    argv.add("--advertise-client-urls=" + endpoint());
    argv.add("--listen-peer-urls=" + peer);
    argv.add("--initial-advertise-peer-urls=" + peer);
    argv.add("--initial-cluster=default=" + peer);
    argv.addAll(options.argv());
    process = GuardedProcess.start(argv, folder, log.file());
  }

  private void end(String signal) {
    synchronized (this) {
      running().signal(signal);
    }
    log.await("etcd to end", () -> !isRunning());
  }

  @GuardedBy("this")
  private void endProcess() {
    if (process != null) {
      process.close();
      process = null;
    }
  }

  /**
   * Whether the log reports readiness. An open port is not enough, because etcd listens before it
   * can respond.
   */
  private boolean serves(int starts) {
    if (!isRunning()) {
      throw new AssertionError("etcd ended at once; " + log.tail());
    }
    return starts() > starts;
  }

  private int starts() {
    return (int) log().lines().filter(line -> line.contains(SERVES)).count();
  }

  @GuardedBy("this")
  private GuardedProcess running() {
    if (process == null || !process.isRunning()) {
      throw new IllegalStateException("etcd does not run; " + log.tail());
    }
    return process;
  }

  private Path data() {
    return folder.resolve("data");
  }
}
