package io.github.serfhandler.app.drain;

import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.ProgressThrottle;
import io.github.serfhandler.app.cli.UnitCommand;
import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.control.LocalInstance;
import io.github.serfhandler.app.publish.ProductNodes;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.text.NodeReasons;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.NaturalOrder;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.cluster.ClusterQuery;
import io.github.serfhandler.cluster.ProgressWait;
import io.github.serfhandler.cluster.Queries;
import io.github.serfhandler.cluster.reachability.ConsumerReports;
import io.github.serfhandler.cluster.reachability.ConsumerVerdict;
import io.github.serfhandler.cluster.reachability.DependencyQuery;
import io.github.serfhandler.cluster.status.InstanceState;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.Reason.Code;
import io.github.serfhandler.problem.legacy.ResponseToken;
import io.github.serfhandler.schedule.Backoff;
import io.github.serfhandler.service.DrainAckQuery;
import io.github.serfhandler.service.DrainTimeout;
import io.github.serfhandler.service.OpenConnections;
import io.github.serfhandler.service.registry.LocalServices;
import io.github.serfhandler.service.tags.ServiceTags;
import io.github.serfhandler.util.ConnectProbe;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Implements {@code --wait} for {@code DrainCommands}, which documents the exit statuses. It polls
 * the nodes until all have applied the change. The timeout starts on construction. Confined to one
 * thread.
 */
public final class DrainWait {
  private static final Duration FIRST_PAUSE = Duration.ofMillis(100);
  private static final Duration MAX_PAUSE = Duration.ofSeconds(1);

  /**
   * How long {@code undrain --wait} waits for the Serf agent or the daemon, which may be starting.
   */
  private static final Duration STARTUP_GRACE = Duration.ofSeconds(5);

  /**
   * How long to wait while nodes fail open. All instances may appear to be down only briefly, while
   * another instance's tag is still propagating.
   */
  private static final Duration FAIL_OPEN_TIMEOUT = Duration.ofSeconds(10);

  private static final Pattern EVERY_PRODUCT = Pattern.compile("\\*");

  private final Invocation invocation;
  private final SerfClient client;
  private final AgentClient agent;
  private final boolean inUse;
  private final ProgressWait wait;

  /** Has no default limit in a unit, because the user has chosen the drain timeout. */
  private final ProgressWait connectionWait;

  private final Instant start = Instant.now();
  private final long begin = System.nanoTime();
  private final Backoff pauses = new Backoff(FIRST_PAUSE, MAX_PAUSE);

  /**
   * The last {@link DrainAckQuery} response of each queried node. Later silence does not clear it.
   * The value is empty for a node that has never responded, which may not run serf-handler.
   */
  private final Map<String, String> answers = new HashMap<>();

  /** The name of this node; empty before the first query. */
  private String self = "";

  private @Nullable DrainAckQuery lastQuery;

  /** The instances that the last query covered. */
  private List<Instance> instances = List.of();

  /** The products of the awaited services. */
  private final Set<String> products = new HashSet<>();

  /** The services that the last query left out because they are standbys. */
  private final Set<String> standbys = new TreeSet<>();

  public DrainWait(
      Invocation invocation,
      SerfClient client,
      AgentClient agent,
      boolean inUse,
      Optional<Duration> timeout) {
    this.invocation = invocation;
    this.client = client;
    this.agent = agent;
    this.inUse = inUse;
    this.wait = ProgressThrottle.start(invocation, limit(timeout, System.getenv()));
    this.connectionWait = ProgressThrottle.start(invocation, timeout);
  }

  /**
   * In a unit, progress does not extend the wait: after 90 s, systemd would stop the application.
   */
  static Optional<Duration> limit(Optional<Duration> timeout, Map<String, String> environment) {
    return timeout.isEmpty() && UnitCommand.isInUnit(environment)
        ? Optional.of(ProgressThrottle.DEFAULT_TIMEOUT)
        : timeout;
  }

  public boolean isOverdue() {
    return wait.isOver(ProgressThrottle.DEFAULT_TIMEOUT);
  }

  /** Returns whether the Serf agent or the daemon has had enough time to start. */
  public boolean isStartOverdue() {
    return hasPassed(STARTUP_GRACE);
  }

  private boolean hasPassed(Duration time) {
    return System.nanoTime() - begin >= time.toNanos();
  }

  /** Sleeps until the next attempt, with backoff. */
  public void pause() throws InterruptedException {
    wait.pause(pauses.next());
  }

  private void showProgress(Map<String, Reason> open) {
    wait.show("%d of %d; %s".formatted(confirmed(), confirmed() + open.size(), text(open)));
  }

  private int confirmed() {
    return (int)
        answers.values().stream().filter(one -> OpenConnections.read(one).isPresent()).count();
  }

  /**
   * Waits until the services are out of rotation on all nodes.
   *
   * @param name how messages refer to the services
   * @param hasDaemon whether the daemon runs on this node and must therefore respond too
   * @throws FailedException at the timeout; the message names the nodes
   */
  public void awaitOutOfRotation(String name, List<String> awaited, boolean hasDaemon)
      throws InterruptedException {
    wait.poll(pauses, () -> isOutOfRotation(name, ask(awaited, hasDaemon)));
    boolean hasDrainTimeout = instances.stream().anyMatch(one -> DrainTimeout.of(one).isPresent());
    try {
      new ConnectionWait(invocation, name, answers)
          .await(connectionWait, hasDrainTimeout, this::askAgain);
    } finally {
      warnOfFailedNodes(name);
    }
  }

  /** Returns whether no node remains. Otherwise it shows the progress, or fails at the timeout. */
  private boolean isOutOfRotation(String name, SortedMap<String, Reason> open) {
    if (open.isEmpty()) {
      return true;
    }
    boolean isKept = open.values().stream().allMatch(reason -> reason.code() == Code.FAIL_OPEN);
    if (isOverdue() || (isKept && hasPassed(FAIL_OPEN_TIMEOUT))) {
      warnOfFailedNodes(name);
      throw new FailedException(
          "%s is still in rotation on some nodes: %s".formatted(name, text(open)));
    }
    showProgress(open);
    return false;
  }

  /** Returns whether one of the drained or undrained entries covers a service. */
  public static boolean covers(List<String> entries, ServiceRegistration service) {
    return entries.contains(LocalServices.ALL)
        || entries.stream().anyMatch(entry -> ServiceTags.matches(service.toString(), entry));
  }

  /** Repeats the last query for some nodes, and forgets those that have failed or left. */
  private void askAgain(Set<String> nodes) {
    ProductNodes cluster = new ProductNodes(client, invocation, connectionWait);
    SortedSet<String> alive = cluster.alive();
    answers.keySet().retainAll(alive);
    alive.retainAll(nodes);
    if (!alive.isEmpty()) {
      cluster.expect(alive);
      ask(cluster, Objects.requireNonNull(lastQuery), alive);
    }
  }

  /** Warns about failed nodes, which may still be running and do not learn of the drain. */
  private void warnOfFailedNodes(String name) {
    SortedSet<String> failed =
        products.isEmpty()
            ? new TreeSet<>()
            : new ProductNodes(client, invocation).failed(products);
    if (!failed.isEmpty()) {
      invocation.warn(
          "Serf reports %s as failed; programs that are still running there may keep sending requests to %s"
              .formatted(NodeReasons.names(failed), name));
    }
  }

  /** Waits until the services are in rotation on all nodes, and returns the exit status. */
  public int awaitInRotation(String name, List<String> awaited, boolean hasDaemon)
      throws InterruptedException {
    while (true) {
      SortedMap<String, Reason> open = new TreeMap<>();
      String fault = "";
      try {
        open = ask(awaited, hasDaemon);
        if (open.isEmpty()) {
          standbys.forEach(one ->
              invocation.note(one + " is a standby; it enters rotation when its check passes"));
          return ExitStatus.DONE;
        }
      } catch (SerfException e) {
        fault = String.valueOf(e.getMessage());
      }
      if (UnitCommand.hasEnded(System.getenv())) {
        warnNotInRotation(name, "the main process of its systemd unit has exited");
        return ExitStatus.DONE; // systemd reports the exit and its cause.
      }
      hasDaemon = hasDaemon || agent.isRunning();
      // Only the daemon announces services, and it does not start with invalid settings.
      boolean isStuck = !fault.isEmpty() || (!hasDaemon && open.containsKey(self));
      String failure = failure(awaited);
      if (isOverdue() && !failure.isEmpty()) {
        invocation.report(failure + "; for details, run: serf-handler checks");
        return ExitStatus.FAILED;
      } else if (isOverdue() || (isStuck && failure.isEmpty() && isStartOverdue())) {
        String unreachableInstance = fault.isEmpty() ? unreachableInstance(open) : "";
        if (!unreachableInstance.isEmpty()) {
          invocation.report(unreachableInstance);
          return ExitStatus.FAILED;
        }
        warnNotInRotation(name, fault.isEmpty() ? text(open) : fault);
        return ExitStatus.DONE;
      }
      if (fault.isEmpty()) {
        showProgress(open);
      }
      pause();
    }
  }

  /**
   * Describes the first service whose check fails; empty if there is none. Results from before this
   * command are ignored, since the service may have been restarted.
   */
  private String failure(List<String> awaited) {
    for (LocalInstance service : LocalInstance.all(agent)) {
      for (LocalInstance.Failure check : service.failures()) {
        if (awaited.stream().anyMatch(service::is)
            && service.names().stream().noneMatch(standbys::contains)
            && isRecent(check)) {
          return "%s is %s: %s"
              .formatted(
                  SafeText.escape(service.endpoint()),
                  InstanceState.UNHEALTHY.word(),
                  check.output());
        }
      }
    }
    return "";
  }

  private boolean isRecent(LocalInstance.Failure check) {
    return !check.since().isBefore(start.truncatedTo(ChronoUnit.SECONDS));
  }

  /**
   * Finds the standbys of this node, which will not enter rotation however long the command waits.
   * A result from before the command applies only after some seconds, because the instance may have
   * been restarted as the active one.
   */
  private void findStandbys(Optional<Node> own, List<String> awaited) {
    standbys.clear();
    for (ServiceRegistration one : own.map(Node::services).orElse(List.of())) {
      if (one.isStandby() && covers(awaited, one)) {
        standbys.add(one.toString());
      }
    }
    if (!standbys.isEmpty() && !isStartOverdue() && !isOverdue()) {
      Set<String> checked = new HashSet<>();
      for (LocalInstance service : LocalInstance.all(agent)) {
        if (service.failures().stream().anyMatch(this::isRecent)) {
          checked.addAll(service.names());
        }
      }
      standbys.retainAll(checked);
    }
  }

  /**
   * Describes an instance that none of its consumers can reach; empty if there is no such instance.
   */
  private String unreachableInstance(Map<String, Reason> open) {
    if (open.values().stream().noneMatch(ConsumerVerdict::isUnreached)) {
      return "";
    }
    Set<String> names = new HashSet<>();
    instances.forEach(one -> names.add(one.source().product() + "/" + one.source().service()));
    Set<String> answering = new HashSet<>(answers.keySet());
    answering.removeIf(node -> answers.getOrDefault(node, "").isEmpty());
    ConsumerReports uses;
    try {
      uses =
          ConsumerReports.ask(
              new ClusterQuery(client, answering),
              answering,
              Queries.DEPENDENCIES.request(DependencyQuery.about(names)));
    } catch (SerfException e) {
      return ""; // Reachability is unknown.
    }
    boolean wouldBeStopped = UnitCommand.isInUnit(System.getenv());
    for (Instance instance : instances) {
      String failure = ConsumerVerdict.failure(instance, uses, open);
      if (!failure.isEmpty() && (!wouldBeStopped || listensOnLoopbackOnly(instance))) {
        return failure;
      }
    }
    return "";
  }

  /**
   * Returns whether a local instance accepts connections on the loopback address but not on its
   * announced address.
   */
  public static boolean listensOnLoopbackOnly(Instance instance) {
    Map<InetAddress, InetSocketAddress> endpoints = new HashMap<>();
    for (InetAddress address : List.of(instance.addr(), InetAddress.getLoopbackAddress())) {
      endpoints.put(address, new InetSocketAddress(address, instance.port()));
    }
    return endpoints.size() > 1
        && ConnectProbe.failures(endpoints, MAX_PAUSE).keySet().equals(Set.of(instance.addr()));
  }

  public void warnNotInRotation(String name, String reason) {
    invocation.warn("%s is not yet in rotation on all nodes: %s".formatted(name, reason));
  }

  /** Returns the services of this node that are in its service record but not in its tags. */
  private static List<ServiceRegistration> untagged(Optional<Node> own, ServiceTags tags) {
    Set<String> named = new HashSet<>();
    tags.node().services().forEach(one -> named.add(one.toString()));
    return own.map(Node::services).orElse(List.of()).stream()
        .filter(one -> !named.contains(one.toString()))
        .toList();
  }

  /** Returns the nodes that have not yet applied the change, each with the reason. */
  private SortedMap<String, Reason> ask(List<String> awaited, boolean hasDaemon) {
    SortedMap<String, Reason> open = new TreeMap<>(NaturalOrder.INSTANCE);
    ServiceTags tags = new ServiceTags(client.stats().tags());
    ProductNodes cluster = new ProductNodes(client, invocation, wait);
    self = cluster.self();
    boolean isAll = awaited.contains(LocalServices.ALL);
    List<ServiceRegistration> services = new ArrayList<>();
    Optional<Node> own = Factories.catalog(invocation.settings(), client.members()).node(self);
    List<ServiceRegistration> untagged = untagged(own, tags);
    if (inUse) {
      findStandbys(own, awaited);
    }
    for (String entry : awaited) {
      List<ServiceRegistration> found =
          new ArrayList<>(isAll ? tags.node().services() : tags.services(entry));
      for (ServiceRegistration one : untagged) {
        if (isAll || ServiceTags.matches(one.toString(), entry)) {
          found.add(one);
        }
      }
      if (inUse && found.isEmpty()) {
        String reason = LocalInstance.reason(agent, entry);
        open.put(
            self,
            Reason.other(
                entry + " is not announced yet" + (reason.isEmpty() ? "" : ": " + reason)));
        return open;
      }
      found.removeIf(one -> standbys.contains(one.toString()));
      if (inUse && found.stream().anyMatch(ServiceRegistration::down)) {
        // Check locally, because other nodes fail open if all instances are down.
        open.put(self, Reason.other(entry + " is still out of rotation"));
        return open;
      }
      services.addAll(found);
    }
    services.forEach(one -> products.add(one.product()));
    if (services.isEmpty()) {
      return open;
    }
    instances =
        own.filter(node -> node.addr() != null)
            .map(node -> services.stream().map(node::instance).toList())
            .orElse(List.of());
    boolean namesNone = isAll && standbys.isEmpty(); // A query without names means all services.
    List<String> names =
        namesNone ? List.of() : services.stream().map(ServiceRegistration::toString).toList();
    DrainAckQuery query = new DrainAckQuery(self, names, inUse, /* countsConnections= */ !inUse);
    lastQuery = query;
    SortedSet<String> expected = cluster.alive();
    expected.removeIf(node -> answers.containsKey(node) && reasonOf(node).isEmpty());
    // These nodes have responded before, so wait for them.
    cluster.expect(expected.stream().filter(answers::containsKey).toList());
    ask(cluster, query, expected);
    // Nodes of other products may not run serf-handler, or another program may respond there.
    SortedSet<String> users = cluster.matching(ServiceTags.PRODUCTS, EVERY_PRODUCT);
    services.stream()
        .map(ServiceRegistration::product)
        .distinct()
        .forEach(product -> users.addAll(cluster.of(product)));
    if (!hasDaemon) {
      users.remove(self);
    }
    Set<String> silent = new HashSet<>(expected);
    silent.retainAll(users);
    silent.removeAll(answers.keySet());
    SortedMap<String, String> silence = cluster.explainMissingAnswers(silent);
    silent.removeIf(node -> !ProductNodes.OLDER.equals(silence.get(node)));
    silent.removeAll(cluster.legacyNodes(silent, services.get(0).product()));
    // Retry: these nodes responded to the status query, so they may just have been busy.
    if (!silent.isEmpty()) {
      ask(cluster, query, silent);
    }
    silence.keySet().removeAll(answers.keySet());
    for (String node : expected) {
      reasonOf(node).ifPresent(reason -> open.put(node, reason));
      answers.putIfAbsent(node, "");
    }
    wait.done(confirmed());
    if (!silence.isEmpty()) {
      invocation.warn(
          NodeReasons.text(silence)
              + (inUse
                  ? "; continuing without confirmation"
                  : "; consumers there may get errors when the service stops")
              + (silence.containsValue(ProductNodes.NO_AGENT)
                  ? ". If serf-handler should run there, start it"
                  : ""));
    }
    return open;
  }

  private void ask(ProductNodes cluster, DrainAckQuery query, Set<String> expected) {
    List<DrainAckQuery> parts = query.split();
    Map<String, List<String>> responses = new HashMap<>();
    for (DrainAckQuery part : parts) {
      cluster
          .query(Queries.DRAIN_ACK.request(part), expected, /* isForAll= */ answers.isEmpty())
          .answers()
          .forEach((node, answer) -> {
            String text = answer.text();
            if (expected.contains(node)
                && (OpenConnections.read(text).isPresent()
                    || ResponseToken.NOT_YET.read(text).isPresent())) {
              responses.computeIfAbsent(node, any -> new ArrayList<>()).add(text);
            }
          });
    }
    responses.forEach((node, texts) -> answers.put(node, DrainAckQuery.merge(texts, parts.size())));
  }

  /**
   * Returns why a node has not yet applied the change; empty if there is no need to wait for it.
   */
  private Optional<Reason> reasonOf(String node) {
    return DrainAckQuery.pending(answers.getOrDefault(node, ""));
  }

  private static String text(Map<String, Reason> reasons) {
    SortedMap<String, String> texts = new TreeMap<>(NaturalOrder.INSTANCE);
    reasons.forEach((node, reason) -> texts.put(node, reason.text()));
    return NodeReasons.text(texts);
  }
}
