package io.github.serfhandler.app.commands;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.commands.config.ProductNodes;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.settings.ValueTypes;
import io.github.serfhandler.app.text.NodeReasons;
import io.github.serfhandler.app.wiring.Wiring;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.catalog.NaturalOrder;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfConnectionException;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.fleet.FleetQuery;
import io.github.serfhandler.fleet.FleetUses;
import io.github.serfhandler.fleet.UsersVerdict;
import io.github.serfhandler.fleet.UsesQuery;
import io.github.serfhandler.health.LocalServices;
import io.github.serfhandler.health.LocalTags;
import io.github.serfhandler.health.ServiceState;
import io.github.serfhandler.health.ServiceTags;
import io.github.serfhandler.health.UseQuery;
import io.github.serfhandler.util.Backoff;
import io.github.serfhandler.util.Connections;
import io.github.serfhandler.util.Names;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.AccessDeniedException;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;

/**
 * {@code drain} and {@code undrain}: take services of this node out of use, and bring them back.
 * Confined to one thread.
 *
 * <p>The systemd units of applications run these commands, and systemd stops an application when
 * its {@code ExecStartPost} fails. But discovery never decides whether an application runs. So
 * {@code undrain --wait} ends like this:
 *
 * <table>
 *   <caption>Exit status</caption>
 *   <tr><td>all nodes use the service again <td>0
 *   <tr><td>it works, but is not in use: Serf is away, the whole node is drained, it failed often,
 *     a node does not follow <td>0 and a warning
 *   <tr><td>its checks have no result since its start, or no {@code agent} runs <td>0 and a warning
 *   <tr><td>the application has ended, which systemd reports itself <td>0 at once
 *   <tr><td>its check fails until the timeout, so that a deployment has to stop <td>1 and the
 *     reason
 *   <tr><td>until the timeout none of its users reaches it, so that the next node would be no
 *     better <td>1 and the reason
 *   <tr><td>the same in a unit, unless it listens on loopback alone: it may still start, and the
 *     word of other nodes must not stop it <td>0 and a warning
 *   <tr><td>systemd has started the application by itself, at boot or after a crash. Nobody waits
 *     for an answer, which could only stop the application again <td>0 at once
 * </table>
 *
 * <p>{@code drain --wait} fails if a node still uses the service. In a unit, this and all other
 * faults, as a full disk, are only warnings: see {@link UnitCommand}.
 */
final class DrainCommands {
  private static final Setting<Boolean> WAIT =
      Setting.ofSwitch("--wait", "wait until all nodes have followed");
  private static final Setting<Duration> TIMEOUT =
      Setting.option("--timeout", ValueTypes.duration("1s", "1h"), "1m", "longest time for --wait");

  private static final Duration FIRST_PAUSE = Duration.ofMillis(100);
  private static final Duration MAX_PAUSE = Duration.ofSeconds(1);

  /** How long {@code undrain --wait} waits for a Serf agent that may be starting. */
  private static final Duration SERF_START = Duration.ofSeconds(5);

  /**
   * All instances of a service may be out of service only for a moment, while the tag of another
   * one is on its way.
   */
  private static final Duration KEPT_LIMIT = Duration.ofSeconds(10);

  private static final int MAX_LISTED = 10;

  /** What a query has space for. The other services of a node change with the same message. */
  private static final int MAX_NAMES_LENGTH = 600;

  private static final Pattern EVERY_PRODUCT = Pattern.compile("\\*");

  private final Invocation invocation;
  private final SerfClient client;
  private final boolean inUse;

  private final boolean isWaiting;

  private final Instant start = Instant.now();
  private final long begin = System.nanoTime();
  private final Backoff pauses = new Backoff(FIRST_PAUSE, MAX_PAUSE);
  private final Set<String> finished = new HashSet<>();

  /** The last reason of each node, which may miss a later question. */
  private final Map<String, String> reasons = new HashMap<>();

  /** The nodes where serf-handler has answered. */
  private final Set<String> answering = new HashSet<>();

  /** The instances that the last question was about. */
  private List<Instance> instances = List.of();

  /** The products of the services that it waits for. */
  private final Set<String> products = new HashSet<>();

  private DrainCommands(Invocation invocation, SerfClient client, boolean inUse)
      throws InterruptedException {
    this.invocation = invocation;
    this.client = client;
    this.inUse = inUse;
    this.isWaiting = invocation.value(WAIT) && !(inUse && UnitCommand.isStartedBySystemd());
  }

  static Command drain() {
    return command("drain", "takes services of this node out of use", /* inUse= */ false);
  }

  static Command undrain() {
    return command("undrain", "brings drained services of this node back", /* inUse= */ true);
  }

  private static Command command(String name, String summary, boolean inUse) {
    return new Command(name, summary, invocation -> run(invocation, inUse))
        .arguments("[SERVICE]")
        .options(WAIT, TIMEOUT)
        .settings("rpc conf_dir services")
        .optionalInUnits();
  }

  private static int run(Invocation invocation, boolean inUse)
      throws IOException, InterruptedException {
    return UnitCommand.run(
        invocation,
        () -> {
          try (SerfClient client = Wiring.client(invocation.settings())) {
            return new DrainCommands(invocation, client, inUse).run();
          }
        });
  }

  private int run() throws IOException, InterruptedException {
    Settings settings = invocation.settings();
    Path confDir = settings.value(SettingsTable.CONF_DIR);
    String fault = connect();
    boolean hasAgent = hasAgent(confDir);
    LocalServices services = new LocalServices(Clock.systemUTC());
    services.open(Wiring.store(invocation::warn), confDir);
    services.configure(settings.value(SettingsTable.SERVICES));
    services.adopt(new ServiceTags(fault.isEmpty() ? client.stats().tags() : Map.of()));
    String service =
        invocation.argument(0).isPresent()
            ? requireKnown(invocation.arguments().get(0), services, fault.isEmpty())
            : LocalServices.ALL;
    boolean isAll = service.equals(LocalServices.ALL);
    if (inUse && !isAll && services.isNodeDrained()) {
      if (!invocation.value(WAIT)) {
        throw new FailedException(
            "all services of this node are drained; bring all of them back, not one");
      }
      invocation.warn(
          SafeText.escape(service)
              + " stays out of use, as all services of this node are drained; to bring them back,"
              + " run: serf-handler undrain");
      return ExitStatus.DONE;
    }
    Set<String> before = drained(services);
    // Others need no undrain, and may fail their checks.
    Set<String> awaited = inUse && isAll ? before : Set.of(service);
    try {
      if (inUse && isAll) {
        services.undrainAll();
      } else if (inUse) {
        services.undrain(service);
      } else {
        services.drain(service, "by " + user());
      }
    } catch (IllegalArgumentException e) {
      throw new FailedException(String.valueOf(e.getMessage()));
    }
    String name = isAll ? "this node" : service;
    report(name, before, drained(services));
    if (!hasAgent) {
      invocation.warn(AgentLock.unused(confDir));
      if (fault.isEmpty()) {
        LocalTags.Change unused = services.announce(client);
      }
    }
    for (String one : inUse ? services.downByHand() : List.<String>of()) {
      if (isAll || one.equals(service) || ServiceTags.withoutPort(one).equals(service)) {
        invocation.warn(
            one
                + " stays out of use: it is in the tag down, set by hand; remove it from the"
                + " configuration of the Serf agent, and run: serf tags -delete down");
      }
    }
    if (!isWaiting) {
      if (!fault.isEmpty()) {
        warnNotUsed(name, fault);
      }
      return ExitStatus.DONE;
    } else if (inUse) {
      return awaitUse(name, awaited, hasAgent);
    }
    awaitEndOfUse(name, awaited, hasAgent);
    return ExitStatus.DONE;
  }

  /** Returns who takes the service out of use, for those who ask why. */
  private static String user() {
    return UnitCommand.isInUnit(System.getenv())
        ? "the systemd unit of the service"
        : Invocation.user();
  }

  /** Prints what has changed, from the drained services before and after. */
  private void report(String name, Set<String> before, Set<String> after) {
    Set<String> changed = new TreeSet<>(inUse ? before : after);
    changed.removeAll(inUse ? after : before);
    changed.forEach(one -> invocation.note(one + (inUse ? " undrained" : " drained")));
    if (changed.isEmpty()) {
      invocation.note(SafeText.escape(name) + (inUse ? " is not drained" : " is drained"));
    }
  }

  /**
   * Returns why the Serf agent does not answer; empty if it does. Only {@code undrain} goes on
   * without: what it writes counts as soon as Serf is back.
   */
  private String connect() throws InterruptedException {
    while (true) {
      try {
        ChecksCommand.requireNode(client.stats().agentName(), invocation.settings());
        return "";
      } catch (SerfConnectionException e) {
        if (!inUse) {
          throw e;
        } else if (!isWaiting || passed().compareTo(SERF_START) >= 0 || isOverdue()) {
          return String.valueOf(e.getMessage());
        }
      }
      TimeUnit.NANOSECONDS.sleep(pauses.next().toNanos());
    }
  }

  private boolean isOverdue() {
    return passed().compareTo(invocation.value(TIMEOUT)) >= 0;
  }

  private Duration passed() {
    return Duration.ofNanos(System.nanoTime() - begin);
  }

  private static Set<String> drained(LocalServices services) {
    Set<String> drained = new TreeSet<>(services.drainedWithoutChecks().keySet());
    for (ServiceState state : services.services()) {
      if (state.drained()) {
        drained.add(state.service().toString());
      }
    }
    return drained;
  }

  private boolean hasAgent(Path confDir) throws IOException {
    try {
      return AgentLock.isHeld(confDir);
    } catch (AccessDeniedException e) {
      throw new FailedException(
          "cannot %s services: this user may not change %s; run it with sudo"
              .formatted(inUse ? "undrain" : "drain", confDir.toAbsolutePath()));
    }
  }

  /** Returns the service with its product; fails if this node does not have it. */
  private String requireKnown(String typed, LocalServices services, boolean hasSerf) {
    String legal = services.full(NameRules.withLegalService(typed));
    String service =
        services.services().stream()
                .anyMatch(one -> ServiceTags.withoutPort(one.service().toString()).equals(legal))
            ? legal
            : services.full(typed);
    if (!hasSerf || (inUse && invocation.value(WAIT))) {
      return service; // It may register itself later.
    }
    Node node = new ServiceTags(client.stats().tags()).node();
    Set<String> known = new TreeSet<>();
    node.services().forEach(one -> known.add(one.toString()));
    services.services().forEach(state -> known.add(state.service().toString()));
    if (known.stream()
        .noneMatch(one -> one.equals(service) || ServiceTags.withoutPort(one).equals(service))) {
      throw new FailedException(
          "this node has no service %s; it has %s"
              .formatted(
                  SafeText.quote(service),
                  known.isEmpty() ? "none" : Names.of(known, ", ", MAX_LISTED)));
    }
    return service;
  }

  /**
   * Waits until no node uses the services.
   *
   * @param name what the message calls the services
   * @param hasAgent whether {@code agent} runs on this node, so that it has to answer too
   * @throws FailedException at the timeout; the message names the nodes
   */
  private void awaitEndOfUse(String name, Set<String> awaited, boolean hasAgent)
      throws InterruptedException {
    SortedMap<String, String> open = ask(awaited, hasAgent);
    while (!open.isEmpty()) {
      boolean isKept = open.values().stream().allMatch(reason -> reason.endsWith(UseQuery.KEPT));
      if (isOverdue() || (isKept && passed().compareTo(KEPT_LIMIT) >= 0)) {
        warnOfFailedNodes(name);
        throw new FailedException(
            "some nodes still use %s: %s".formatted(name, NodeReasons.text(open)));
      }
      TimeUnit.NANOSECONDS.sleep(pauses.next().toNanos());
      open = ask(awaited, hasAgent);
    }
    warnOfFailedNodes(name);
  }

  /** A node that Serf does not reach may go on, and then it does not hear of the drain. */
  private void warnOfFailedNodes(String name) {
    SortedSet<String> failed =
        products.isEmpty()
            ? new TreeSet<>()
            : new ProductNodes(client, invocation).failed(products);
    if (!failed.isEmpty()) {
      invocation.warn(
          "Serf does not reach %s; what still runs there may send requests to %s until it stops"
              .formatted(NodeReasons.names(failed), name));
    }
  }

  /** Waits until all nodes use the services, and returns the exit status of the table above. */
  private int awaitUse(String name, Set<String> awaited, boolean hasAgent)
      throws InterruptedException {
    Path confDir = invocation.settings().value(SettingsTable.CONF_DIR);
    while (true) {
      SortedMap<String, String> open = new TreeMap<>();
      String fault = "";
      try {
        open = ask(awaited, hasAgent);
        if (open.isEmpty()) {
          return ExitStatus.DONE;
        }
      } catch (SerfException e) {
        fault = String.valueOf(e.getMessage());
      }
      if (UnitCommand.hasEnded(System.getenv())) {
        warnNotUsed(name, "the main process of its unit has ended");
        return ExitStatus.DONE; // systemd says so, and why.
      }
      ServiceHealth health = ServiceHealth.read(confDir, awaited, start);
      if (isOverdue() && !health.failure().isEmpty()) {
        invocation.report(health.failure() + "; see: serf-handler checks");
        return ExitStatus.FAILED;
      } else if (isOverdue()
          || (!fault.isEmpty()
              && health.failure().isEmpty()
              && passed().compareTo(SERF_START) >= 0)) {
        String unserved = fault.isEmpty() ? unserved(open) : "";
        if (!unserved.isEmpty()) {
          invocation.report(unserved);
          return ExitStatus.FAILED;
        }
        warnNotUsed(name, fault.isEmpty() ? NodeReasons.text(open) : fault);
        return ExitStatus.DONE;
      }
      TimeUnit.NANOSECONDS.sleep(pauses.next().toNanos());
    }
  }

  /** Returns why an instance serves none of its users; empty if each may serve one. */
  private String unserved(Map<String, String> open) {
    if (open.values().stream().noneMatch(UsersVerdict::isUnreached)) {
      return "";
    }
    Set<String> names = new HashSet<>();
    instances.forEach(one -> names.add(one.source().product() + "/" + one.source().service()));
    FleetUses uses;
    try {
      uses =
          FleetUses.ask(
              new FleetQuery(client, answering), answering, UsesQuery.about(names).request());
    } catch (SerfException e) {
      return ""; // Nothing is known.
    }
    boolean wouldBeStopped = UnitCommand.isInUnit(System.getenv());
    for (Instance instance : instances) {
      String failure = UsersVerdict.failure(instance, uses, open);
      if (!failure.isEmpty() && (!wouldBeStopped || listensOnLoopbackAlone(instance))) {
        return failure;
      }
    }
    return "";
  }

  /** Returns whether this node itself sees why no other can reach one of its instances. */
  static boolean listensOnLoopbackAlone(Instance instance) {
    Map<InetAddress, InetSocketAddress> places = new HashMap<>();
    for (InetAddress address : List.of(instance.addr(), InetAddress.getLoopbackAddress())) {
      places.put(address, new InetSocketAddress(address, instance.port()));
    }
    return places.size() > 1
        && Connections.failures(places, MAX_PAUSE).keySet().equals(Set.of(instance.addr()));
  }

  private void warnNotUsed(String name, String reason) {
    invocation.warn("not all nodes use %s yet: %s".formatted(name, reason));
  }

  /** Returns the services of this node that only its record has. */
  private static List<ServiceRegistration> untagged(Optional<Node> self, ServiceTags tags) {
    Set<String> named = new HashSet<>();
    tags.node().services().forEach(one -> named.add(one.toString()));
    return self.map(Node::services).orElse(List.of()).stream()
        .filter(one -> !named.contains(one.toString()))
        .toList();
  }

  /** Returns the nodes that have not followed yet, each with the reason. */
  private SortedMap<String, String> ask(Set<String> awaited, boolean hasAgent) {
    SortedMap<String, String> open = new TreeMap<>(NaturalOrder.INSTANCE);
    ServiceTags tags = new ServiceTags(client.stats().tags());
    ProductNodes fleet = new ProductNodes(client, invocation);
    boolean isAll = awaited.contains(LocalServices.ALL);
    List<ServiceRegistration> services = new ArrayList<>();
    Optional<Node> self =
        Wiring.records(invocation.settings())
            .apply(Catalog.of(client.members()))
            .node(fleet.self());
    List<ServiceRegistration> untagged = untagged(self, tags);
    for (String entry : awaited) {
      List<ServiceRegistration> found =
          new ArrayList<>(isAll ? tags.node().services() : tags.services(entry));
      for (ServiceRegistration one : untagged) {
        String place = one.toString();
        if (isAll || place.equals(entry) || ServiceTags.withoutPort(place).equals(entry)) {
          found.add(one);
        }
      }
      if (inUse && found.isEmpty()) {
        Path confDir = invocation.settings().value(SettingsTable.CONF_DIR);
        String reason = ChecksCommand.reason(entry, confDir);
        open.put(
            fleet.self(),
            entry + " is not announced yet" + (reason.isEmpty() ? "" : ": " + reason));
        return open;
      } else if (inUse && found.stream().anyMatch(ServiceRegistration::down)) {
        // Others use it nevertheless if all instances are out of service.
        open.put(fleet.self(), entry + " is still out of service");
        return open;
      }
      services.addAll(found);
    }
    services.forEach(one -> products.add(one.product()));
    if (services.isEmpty()) {
      return open;
    }
    instances =
        self.filter(node -> node.addr() != null)
            .map(node -> services.stream().map(node::instance).toList())
            .orElse(List.of());
    List<String> names = new ArrayList<>();
    for (ServiceRegistration one : isAll ? List.<ServiceRegistration>of() : services) {
      if (String.join("...", names).length() < MAX_NAMES_LENGTH) {
        names.add(one.toString());
      }
    }
    UseQuery query = new UseQuery(fleet.self(), names, inUse);
    SortedSet<String> expected = fleet.alive();
    expected.removeAll(finished);
    Map<String, String> answers = new HashMap<>();
    fleet
        .query(
            QueryRequest.builder(UseQuery.NAME).payload(Payload.of(query.payload())),
            expected,
            /* isForAll= */ true)
        .answers()
        .forEach((node, answer) -> answers.put(node, answer.text()));
    // Nodes of other products may run no serf-handler, or another program that answers.
    SortedSet<String> users = fleet.matching(ServiceTags.PRODUCTS, EVERY_PRODUCT);
    services.forEach(one -> users.addAll(fleet.of(one.product())));
    if (!hasAgent) {
      users.remove(fleet.self());
    }
    List<String> ignored = new ArrayList<>();
    for (String node : expected) {
      String answer = answers.getOrDefault(node, "");
      Optional<String> reason = UseQuery.reason(answer);
      if (reason.isPresent() || answer.equals(UseQuery.DONE)) {
        answering.add(node);
      }
      if (reason.isPresent()) {
        open.put(node, reason.get());
        reasons.put(node, reason.get());
      } else if (!answer.equals(UseQuery.DONE) && reasons.containsKey(node)) {
        open.put(node, reasons.get(node)); // Silence takes nothing back.
      } else { // One that has never answered may run no serf-handler.
        finished.add(node);
        if (!answer.equals(UseQuery.DONE) && users.contains(node)) {
          ignored.add(node);
        }
      }
    }
    if (!ignored.isEmpty()) {
      SortedMap<String, String> silence = fleet.explainMissingAnswers(ignored);
      invocation.warn(
          NodeReasons.text(silence)
              + (inUse
                  ? "; not waiting for it"
                  : "; what still uses the service there fails when the service stops")
              + (silence.containsValue(ProductNodes.NO_AGENT)
                  ? ". If serf-handler should run there, start it"
                  : ""));
    }
    return open;
  }
}
