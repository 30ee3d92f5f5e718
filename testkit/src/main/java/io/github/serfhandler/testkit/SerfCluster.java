package io.github.serfhandler.testkit;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionTimeoutException;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.LifecycleMethodExecutionExceptionHandler;
import org.junit.jupiter.api.extension.TestExecutionExceptionHandler;

/**
 * Real Serf agents for tests. Thread-safe.
 *
 * <p>In a static field with {@code @RegisterExtension} the agents run until the end of the test
 * class, in an instance field until the end of the test method. Without JUnit, close it. The agents
 * also end when the JVM is killed. When a test fails, the ends of the agents' logs are added to its
 * error.
 *
 * <p>Each agent has its own loopback address with Serf's usual ports, so tests can run in parallel.
 * The agents form a cluster only if a test joins them.
 */
public final class SerfCluster
    implements BeforeAllCallback,
        AfterAllCallback,
        AfterEachCallback,
        LifecycleMethodExecutionExceptionHandler,
        TestExecutionExceptionHandler,
        AutoCloseable {

  private final List<SerfNode> nodes = new CopyOnWriteArrayList<>();
  private volatile boolean forClass;

  @GuardedBy("this")
  private @Nullable Path root;

  private SerfCluster() {}

  /** Creates a cluster without agents. */
  public static SerfCluster create() {
    return new SerfCluster();
  }

  /** Starts a Serf agent with the defaults and waits until its RPC port accepts connections. */
  public SerfNode start(String name) {
    return start(SerfOptions.named(name));
  }

  /** Starts a Serf agent and waits until its RPC port accepts connections. */
  public SerfNode start(SerfOptions options) {
    return startAll(List.of(options)).get(0);
  }

  /**
   * Starts a Serf agent from the given binary, such as another version, instead of the {@code serf}
   * on the {@code PATH}. Waits until its RPC port accepts connections.
   */
  public SerfNode start(SerfOptions options, Path serf) {
    return startAll(List.of(options), serf).get(0);
  }

  /**
   * Starts Serf agents in parallel and waits until all accept RPC connections. They are not joined.
   */
  public List<SerfNode> startAll(List<SerfOptions> options) {
    return startAll(options, ShortCommand.find("serf", "apt-get install -y serf"));
  }

  private List<SerfNode> startAll(List<SerfOptions> options, Path serf) {
    List<SerfNode> started = new ArrayList<>();
    for (SerfOptions each : options) {
      SerfNode node = new SerfNode(serf, each, LoopbackAddress.lease(), newFolder());
      nodes.add(node);
      node.launch();
      started.add(node);
    }
    started.forEach(SerfNode::awaitReady);
    return started;
  }

  /**
   * Starts agents {@code node1}, {@code node2} and so on, joins them, and waits until each sees all
   * others alive.
   */
  public List<SerfNode> startJoined(int count) {
    return startJoined(
        IntStream.rangeClosed(1, count).mapToObj(i -> SerfOptions.named("node" + i)).toList());
  }

  /**
   * Starts Serf agents with the given options, joins them, and waits until each sees all others
   * alive.
   */
  public List<SerfNode> startJoined(List<SerfOptions> options) {
    List<SerfNode> started = startAll(options);
    SerfNode first = started.get(0);
    started.stream().skip(1).forEach(node -> node.join(first));
    awaitAllAlive(started.toArray(SerfNode[]::new));
    return started;
  }

  /** Waits until each agent sees all others alive, two minutes at most. */
  public void awaitAllAlive(SerfNode... of) {
    List<String> names = Arrays.stream(of).map(SerfNode::name).toList();
    try {
      Awaitility.await()
          .atMost(ChildLog.TIMEOUT)
          .pollDelay(Duration.ZERO)
          .pollInterval(ChildLog.POLL)
          .until(() -> Arrays.stream(of).allMatch(node -> seesAlive(node, names)));
    } catch (ConditionTimeoutException e) {
      throw new AssertionError("not all of " + names + " see each other; " + logs(), e);
    }
  }

  /** Returns all agents that were started, including those that have ended. */
  public List<SerfNode> nodes() {
    return List.copyOf(nodes);
  }

  /** Ends all agents and deletes their files. */
  @Override
  public void close() {
    List<SerfNode> all = List.copyOf(nodes);
    nodes.clear();
    RuntimeException failure = null;
    for (SerfNode node : all) {
      try {
        node.close();
      } catch (RuntimeException e) {
        failure = e;
      }
    }
    deleteFolders();
    if (failure != null) {
      throw failure;
    }
  }

  @Override
  public void beforeAll(ExtensionContext context) {
    forClass = true;
  }

  @Override
  public void afterEach(ExtensionContext context) {
    if (!forClass) {
      close();
    }
  }

  @Override
  public void afterAll(ExtensionContext context) {
    close();
  }

  @Override
  public void handleTestExecutionException(ExtensionContext context, Throwable thrown)
      throws Throwable {
    if (!nodes.isEmpty()) {
      thrown.addSuppressed(new AgentLogs(logs()));
    }
    throw thrown;
  }

  @Override
  public void handleBeforeAllMethodExecutionException(ExtensionContext context, Throwable thrown)
      throws Throwable {
    handleTestExecutionException(context, thrown);
  }

  @Override
  public void handleBeforeEachMethodExecutionException(ExtensionContext context, Throwable thrown)
      throws Throwable {
    handleTestExecutionException(context, thrown);
  }

  @Override
  public void handleAfterEachMethodExecutionException(ExtensionContext context, Throwable thrown)
      throws Throwable {
    handleTestExecutionException(context, thrown);
  }

  // The directories are numbered, because a node's name may contain any characters.
  private synchronized Path newFolder() {
    try {
      if (root == null) {
        root = Files.createTempDirectory("serf-cluster");
      }
      return Files.createDirectory(root.resolve(String.valueOf(nodes.size())));
    } catch (IOException e) {
      throw new UncheckedIOException("cannot make a folder for an agent", e);
    }
  }

  private synchronized void deleteFolders() {
    if (root == null) {
      return;
    }
    try (Stream<Path> files = Files.walk(root)) {
      for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
        Files.delete(file);
      }
      root = null;
    } catch (IOException e) {
      throw new UncheckedIOException("cannot remove the agents' folder", e);
    }
  }

  private static boolean seesAlive(SerfNode node, List<String> names) {
    var members = node.members();
    return names.stream().allMatch(name -> "alive".equals(members.get(name)));
  }

  private String logs() {
    return nodes.stream().map(SerfNode::logTail).collect(Collectors.joining("\n"));
  }

  /** Adds the logs to the report of a failed test. */
  private static final class AgentLogs extends Exception {
    private static final long serialVersionUID = 1;

    AgentLogs(String logs) {
      super(logs, null, false, false);
    }
  }
}
