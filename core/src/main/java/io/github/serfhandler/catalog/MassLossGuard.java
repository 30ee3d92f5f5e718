package io.github.serfhandler.catalog;

import io.github.serfhandler.catalog.GuardState.Cause;
import io.github.serfhandler.catalog.GuardState.Join;
import io.github.serfhandler.catalog.GuardState.Loss;
import io.github.serfhandler.catalog.GuardState.Wave;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.schedule.Reactions;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Retains the last known instances of a service when they disappear from Serf but are probably
 * still running. Not thread-safe.
 *
 * <p>The guard looks for evidence of the first four cases below. In all other cases an instance is
 * removed immediately.
 *
 * <table>
 *   <caption>What is retained, and for how long</caption>
 *   <tr><th>Observation <th>Probable cause <th>Retained
 *   <tr><td>Most nodes, and at least two, have failed; or the local Serf agent has forgotten most
 *     nodes or knows only itself. <td>This node is partitioned from the network, or its Serf agent
 *     was restarted. <td>All instances of those nodes, for the hold time (10 min). If most nodes
 *     return, the others have one window (30 s) to follow.
 *   <tr><td>The local Serf agent has forgotten a node that was alive at the last pass. <td>It was
 *     restarted and has not yet found all nodes. <td>All instances of that node, for one window.
 *   <tr><td>All instances of a service, and at least two, have failed, but most nodes are alive.
 *     <td>A rack is partitioned or has lost power. <td>Those instances, for the hold time or until
 *     a new instance appears. If one of them returns, the others have the rest of the window.
 *   <tr><td>The last instance of a service has left gracefully or lost its tags. <td>Serf was
 *     restarted on all nodes at once, or has reloaded its configuration, which erases tags that
 *     were set at run time. <td>Each instance that disappeared in this way, for 10 s. If the local
 *     Serf agent then forgets their nodes, the first case applies.
 *   <tr><td>Some nodes have failed, and either other nodes run the same services or the service had
 *     only one instance. <td>A host has crashed. <td>Nothing.
 *   <tr><td>The node of a crashed host returns without its tags. <td>The machine has rebooted, and
 *     its services are still starting. <td>Nothing.
 *   <tr><td>A failed node whose instances are retained returns without its tags. <td>Serf or the
 *     machine was restarted. <td>For 10 s, those instances whose ports were not assigned
 *     dynamically, because another service may have such a port now.
 *   <tr><td>An instance has left or lost its tags, and either other instances remain or the tags
 *     show that it was removed. <td>The instance was stopped on purpose. <td>Nothing.
 *   <tr><td>An instance was {@code down} when it disappeared. <td>It was drained or unhealthy.
 *     <td>Nothing, but it counts as an instance of its service.
 * </table>
 *
 * <p><b>Grouping of losses.</b> Losses anywhere in the cluster form one {@link GuardState.Wave} as
 * long as each follows the previous one within the window. Instances that an earlier pass removed
 * are therefore restored if the evidence appears later.
 *
 * <p><b>Replacement.</b> Retention ends when an instance is replaced, even if the replacement is
 * still {@code down}. An instance is replaced by a new instance at the same address and port, or
 * when its own node is alive and announces a new service. In addition, each new instance in excess
 * of the count before the loss replaces one lost instance. The active instance of an active/standby
 * service replaces all others.
 *
 * <p><b>Reachability.</b> Serf reports failures one by one, and may report a dead node last. If
 * this node can connect to a lost instance but to none of the remaining ones, those count as failed
 * for the third case. An ejected instance does not count as remaining. {@link Rotation} afterwards
 * removes the instances to which this node cannot connect.
 *
 * <p><b>Local services</b> need no evidence; see {@link Own}.
 */
public final class MassLossGuard {
  /**
   * How long instances are retained for a possible restart of Serf. Serf needs 2 to 4 s to leave,
   * start and rejoin. serf-handler restores lost tags within 1 to 2 s, or up to 5 s after another
   * tag change.
   */
  static final Duration RESTART_GRACE = Duration.ofSeconds(10);

  /** The start of the range from which Linux and Docker assign ports, anew after each reboot. */
  private static final int FIRST_DYNAMIC_PORT = 32768;

  private final GuardSettings settings;
  private GuardState state;
  private Reachability seen = Reachability.NONE;
  private List<RetainedInstance> added = List.of();

  /**
   * What the local node knows about its own services independently of Serf. Immutable.
   *
   * @param node the local node's name if {@code instances} is complete, in which case no local
   *     instance is retained merely because it lost its tag; otherwise empty
   * @param instances the local instances that are healthy but currently missing from the node's
   *     tags
   */
  public record Own(String node, List<Instance> instances) {
    /** Indicates that nothing is known about the local services. */
    public static final Own UNKNOWN = new Own("", List.of());

    public Own {
      instances = List.copyOf(instances);
    }
  }

  /** Creates a guard that resumes from a saved state, which another process may have written. */
  public MassLossGuard(GuardSettings settings, GuardState state) {
    this.settings = settings;
    this.state = state;
  }

  /**
   * Runs one pass and returns the view including retained instances. The same catalog may yield a
   * different view once the earliest {@link RetainedInstance#until} has passed.
   *
   * @param isOneShot whether this is a one-shot run, so that there may be no later pass to end a
   *     retention; if true, nothing is retained for a restart of Serf
   */
  public View pass(
      Catalog catalog, ProductSubscription subscription, Own own, boolean isOneShot, Instant time) {
    View current = with(catalog.view(subscription), own.instances(), subscription);
    added = List.of();
    if (!settings.enabled()) {
      state = GuardState.EMPTY;
      return current;
    }
    Pass pass =
        new Pass(
            catalog, current, subscription, own, isOneShot, time.truncatedTo(ChronoUnit.MILLIS));
    Map<String, Set<String>> withLosses = new HashMap<>();
    for (Loss loss : state.losses()) {
      withLosses.computeIfAbsent(loss.product(), name -> new HashSet<>()).add(loss.service());
    }
    for (String product : current.products().keySet()) {
      Set<String> services = new TreeSet<>(current.services(product).keySet());
      services.addAll(catalog.services(product));
      services.addAll(state.alive().services(product).keySet());
      services.addAll(withLosses.getOrDefault(product, Set.of()));
      for (String service : services) {
        if (subscription.sees(product, service)) {
          pass.queueIfChanged(product, service);
        }
      }
    }
    pass.changed.forEach(pass::check);
    state = new GuardState(current, pass.losses, pass.joins, pass.wave);
    added = pass.added;
    return current.retaining(pass.retained);
  }

  /**
   * Stops retaining the instances of nodes whose addresses belong to other machines now, and
   * returns the view of the last pass without them. They still count as lost, so that the other
   * instances of their services stay retained.
   */
  public View endRetention(Set<String> nodes, View view) {
    List<Loss> losses = new ArrayList<>(state.losses());
    losses.replaceAll(
        one -> one.retained() && nodes.contains(one.instance().node()) ? one.asReassigned() : one);
    state = new GuardState(state.alive(), losses, state.joins(), state.wave());
    Predicate<RetainedInstance> stays = one -> !nodes.contains(one.instance().node());
    added = added.stream().filter(stays).toList();
    return state.alive().retaining(view.retained().stream().filter(stays).toList());
  }

  /** Returns whether a time is in the past. Otherwise, a daemon makes another pass then. */
  private static boolean hasPassed(Instant time, Instant now) {
    return Reactions.isDue(TimeUnit.NANOSECONDS.convert(Duration.between(now, time).plusNanos(1)));
  }

  /** Sets the results of this node's connections for the following passes. */
  public void observe(Reachability connections) {
    seen = connections;
  }

  /** Returns the state that the next pass needs. */
  public GuardState state() {
    return state;
  }

  /** Returns whether several nodes have just been lost, so that Serf may report more. */
  public boolean suspectsMassLoss(Instant now) {
    Wave wave = state.wave();
    return wave.lost() + wave.forgotten() >= settings.minimum()
        && !hasPassed(wave.last().plus(settings.window()), now);
  }

  /** Returns the instances that the last pass began to retain. */
  public List<RetainedInstance> added() {
    return added;
  }

  private static View with(View view, List<Instance> own, ProductSubscription subscription) {
    List<Instance> missing = new ArrayList<>();
    for (Instance one : own) {
      ServiceRegistration service = one.source();
      if (subscription.sees(service.product(), service.service())
          && !view.instances(service.product(), service.service()).contains(one)) {
        missing.add(one);
      }
    }
    if (missing.isEmpty()) {
      return view;
    }
    SortedMap<String, SortedMap<String, List<Instance>>> products =
        View.mutableCopy(view.products());
    for (Instance one : missing) {
      View.add(products, one.source().product(), one.source().service(), List.of(one));
    }
    return new View(products, view.down(), view.retained());
  }

  /**
   * Returns the instances in {@code all} that are not in {@code without}. Both lists must be
   * sorted.
   */
  private static List<Instance> difference(List<Instance> all, List<Instance> without) {
    List<Instance> result = new ArrayList<>();
    int other = 0;
    for (Instance one : all) {
      int order = -1;
      while (other < without.size()
          && !one.equals(without.get(other))
          && (order = one.compareTo(without.get(other))) > 0) {
        other++;
      }
      if (other < without.size() && one.equals(without.get(other))) {
        other++;
      } else {
        result.add(one);
      }
    }
    return result;
  }

  /**
   * A service that has changed since the last pass or has recorded losses. Immutable.
   *
   * @param before the instances at the last pass
   * @param alive the current instances
   * @param joined the new instances, excluding lost instances that have returned
   * @param known the recorded losses by instance
   */
  private record Service(
      String product,
      String service,
      List<Instance> before,
      List<Instance> alive,
      List<Instance> joined,
      Map<Instance, Loss> known) {}

  /**
   * The conclusions of a pass about a service that has lost instances. Immutable.
   *
   * @param isPartition whether the local node or the whole service appears partitioned, so that the
   *     unreachable instances may still be healthy
   * @param isRestart whether Serf shows no instance at all, so that Serf may be restarting
   * @param isReplaced whether the service has a new instance
   */
  private record Evidence(boolean isPartition, boolean isRestart, boolean isReplaced) {}

  /** One pass over all services. */
  private final class Pass {
    final Catalog catalog;
    final View current;
    final ProductSubscription subscription;
    final Own own;
    final boolean isOneShot;
    final Instant now;
    final Wave wave;

    /** Whether the local node has lost contact with most nodes. */
    final boolean isPartitioned;

    /** Whether the local Serf agent knows no other node, as after a restart. */
    final boolean isAlone;

    final List<Loss> losses = new ArrayList<>();
    final List<Join> joins = new ArrayList<>();
    final List<RetainedInstance> added = new ArrayList<>();
    final List<RetainedInstance> retained = new ArrayList<>();

    /** The instances that joined before this pass, by service. */
    final Map<String, Set<Instance>> joinedEarlier = new HashMap<>();

    // What has been found out about a node, so that its services are examined once per pass.
    final Map<String, Set<Instance>> described = new HashMap<>();
    final Map<String, Boolean> hasNewService = new HashMap<>();

    /** The known losses by service. */
    final Map<String, Map<Instance, Loss>> known = new HashMap<>();

    final List<Service> changed = new ArrayList<>();

    /** The addresses and ports of the new instances of all services. */
    final Set<InetSocketAddress> used = new HashSet<>();

    Pass(
        Catalog catalog,
        View current,
        ProductSubscription subscription,
        Own own,
        boolean isOneShot,
        Instant now) {
      this.catalog = catalog;
      this.current = current;
      this.subscription = subscription;
      this.own = own;
      this.isOneShot = isOneShot;
      this.now = now;
      this.wave = lastWave().next(catalog, now, settings);
      this.isPartitioned = wave.isMostLost(settings) && !wave.isOver(now, settings);
      this.isAlone = catalog.nodes().size() <= 1 && catalog.failed() == 0;
      for (Loss one : state.losses()) {
        Loss loss = state.wave().alive() < 0 ? one.with(registered(one.instance())) : one;
        // A timestamp in the future means that the clock was set back.
        known
            .computeIfAbsent(loss.product() + "/" + loss.service(), service -> new HashMap<>())
            .put(loss.instance(), loss.at().isAfter(now) ? loss.with(loss.cause(), now) : loss);
      }
      for (Join join : state.joins()) {
        // Keep only joins whose instance still exists, so that short-lived machines use no memory.
        if (!join.at().isAfter(now)
            && !now.isAfter(join.at().plus(settings.window()))
            && state.alive().has(join.product(), join.service(), join.instance())) {
          joins.add(join);
          joinedEarlier
              .computeIfAbsent(join.product() + "/" + join.service(), service -> new HashSet<>())
              .add(join.instance());
        }
      }
    }

    /**
     * Returns the wave of the last pass. State written by an older release has no node counts. In
     * that case the nodes that ran services are counted, and the instances that were retained stay
     * retained for the rest of their time.
     */
    private Wave lastWave() {
      Wave last = state.wave();
      if (last.failed() < 0 || last.alive() >= 0) {
        return last;
      }
      Set<String> nodes = new HashSet<>();
      state.alive().all().forEach(instance -> nodes.add(instance.node()));
      int alive = Math.max(nodes.size(), catalog.alive() + catalog.failed() - last.failed());
      boolean isRetaining = state.losses().stream().anyMatch(Loss::retained);
      double most = alive * settings.fraction() / (1 - settings.fraction());
      int lost = isRetaining ? Math.max(settings.minimum(), (int) most + 1) : 0;
      return new Wave(
          last.failed(),
          last.start(),
          last.last(),
          last.growing(),
          alive,
          catalog.left(),
          lost,
          /* forgotten= */ 0);
    }

    /**
     * Returns the instance with the weight and check from its node's tags, which the oldest state
     * file format lacks.
     */
    private Instance registered(Instance instance) {
      return catalog
          .node(instance.node())
          .flatMap(node ->
              node.services().stream().map(node::instance).filter(instance::equals).findFirst())
          .orElse(instance);
    }

    /** Queues a service for {@link #check} if it has changed or has recorded losses. */
    void queueIfChanged(String product, String service) {
      List<Instance> before = state.alive().withDown(product, service);
      List<Instance> alive = current.withDown(product, service);
      Map<Instance, Loss> knownHere = known.getOrDefault(product + "/" + service, Map.of());
      if (knownHere.isEmpty() && before.equals(alive)) {
        return;
      }
      List<Instance> joined = difference(alive, before);
      joined.removeAll(knownHere.keySet());
      joined.forEach(instance -> used.add(instance.endpoint()));
      changed.add(new Service(product, service, before, alive, joined, knownHere));
    }

    /** Finds the losses and joins of a service. */
    void check(Service one) {
      List<Loss> found = lost(one);
      if (!found.isEmpty() && hasActiveInstance(one)) {
        found.clear();
      }
      List<Instance> more = withoutMoved(one);
      if (!found.isEmpty()) {
        List<Instance> shown = current.instances(one.product(), one.service());
        Evidence evidence =
            new Evidence(
                isPartitioned || isAlone || isMassLoss(found, shown),
                own.instances().containsAll(shown) && !isOneShot,
                more.stream().anyMatch(shown::contains));
        found.replaceAll(loss -> retain(loss, evidence));
        found.removeIf(loss -> hasPassed(expiryOf(loss, evidence).minusNanos(1), now));
        removeReplaced(found, one.alive().size());
        for (Loss loss : found) {
          if (loss.retained()) {
            Instant end = expiryOf(loss, evidence);
            RetainedInstance kept =
                new RetainedInstance(
                    one.product(), one.service(), loss.instance(), end, loss.cause());
            retained.add(kept);
            Loss last = one.known().get(loss.instance());
            if (last == null || !last.retained()) {
              added.add(kept);
            }
          }
        }
      }
      losses.addAll(found);
      if (!one.before().isEmpty()) {
        for (Instance instance : more) {
          joins.add(new Join(one.product(), one.service(), instance, now));
        }
      }
    }

    /** Returns whether a service is active/standby, and an instance of it is in rotation. */
    private boolean hasActiveInstance(Service one) {
      return current.instances(one.product(), one.service()).stream()
          .anyMatch(ZonePreference::isActiveStandby);
    }

    /**
     * Returns the new instances, excluding those that merely replace another instance on the same
     * node.
     */
    private static List<Instance> withoutMoved(Service one) {
      if (one.joined().isEmpty()) {
        return List.of();
      }
      Set<String> nodes = new HashSet<>();
      difference(one.before(), one.alive()).forEach(gone -> nodes.add(gone.node()));
      one.known().keySet().forEach(gone -> nodes.add(gone.node()));
      List<Instance> more = new ArrayList<>();
      for (Instance instance : one.joined()) {
        if (!nodes.remove(instance.node())) {
          more.add(instance);
        }
      }
      return more;
    }

    /** Returns the instances of a service that have disappeared and may return, in order. */
    private List<Loss> lost(Service one) {
      List<Loss> lost = new ArrayList<>();
      int most = 0;
      for (Loss loss : one.known().values()) {
        most = Math.max(most, loss.before());
        if (Collections.binarySearch(one.alive(), loss.instance()) < 0) {
          cause(loss.instance(), loss.cause())
              .filter(cause -> cause.isOutOfSight() || !isCrash(loss))
              .ifPresent(cause -> {
                boolean isBack = loss.cause().isOutOfSight() && !cause.isOutOfSight();
                lost.add(loss.with(cause, isBack ? now : loss.at()));
              });
        }
      }
      List<Instance> gone = difference(one.before(), one.alive());
      if (!gone.isEmpty()) {
        Set<Instance> joined =
            new HashSet<>(
                joinedEarlier.getOrDefault(one.product() + "/" + one.service(), Set.of()));
        joined.retainAll(new HashSet<>(one.before()));
        List<Instance> down = state.alive().down(one.product(), one.service());
        for (Instance instance : gone) {
          // Instances that joined recently are replacements and do not increase the size of the
          // service.
          int size = one.before().size() - (joined.contains(instance) ? 0 : joined.size());
          int count = Math.max(most, size);
          boolean isDown = Collections.binarySearch(down, instance) >= 0;
          cause(instance, null)
              .map(cause ->
                  new Loss(
                      one.product(), one.service(), instance, cause, now, count, false, isDown))
              .ifPresent(lost::add);
        }
      }
      // Comparator.comparing is avoided because its serializable lambda adds 60 ms to startup.
      lost.sort((a, b) -> a.instance().compareTo(b.instance()));
      return lost;
    }

    /**
     * Returns whether an instance was lost through an isolated node failure. If the node returns
     * without its tags, the machine has probably rebooted and will announce the service when it is
     * healthy again.
     */
    private static boolean isCrash(Loss loss) {
      return loss.cause() == Cause.FAILED && !loss.retained();
    }

    /**
     * Returns why an instance is missing; empty if it was stopped or replaced.
     *
     * @param last why the instance was missing at the last pass; null if it was present
     */
    private Optional<Cause> cause(Instance instance, @Nullable Cause last) {
      Node node = catalog.node(instance.node()).orElse(null);
      if (instance.port() > 0 && used.contains(instance.endpoint())) {
        return Optional.empty();
      } else if (last == Cause.REASSIGNED) {
        return cause(instance, Cause.FAILED)
            .filter(Cause::isOutOfSight)
            .map(any -> Cause.REASSIGNED);
      } else if (node == null) {
        // A running Serf agent forgets a node one day after the node failed.
        return last == Cause.FAILED && !isAlone ? Optional.empty() : Optional.of(Cause.FORGOTTEN);
      } else if (node.status() == MemberStatus.FAILED) {
        return describes(node, instance) ? Optional.of(Cause.FAILED) : Optional.empty();
      } else if (node.status() == MemberStatus.ALIVE) {
        boolean hasRecordTag = node.tags().containsKey(Node.RECORD);
        // The tags of a node that has just returned may not list all of its services.
        boolean awaitsRecord = last != null && hasRecordTag && !node.isRecorded();
        boolean hasLostPort =
            last == Cause.FAILED && !hasRecordTag && instance.port() >= FIRST_DYNAMIC_PORT;
        return node.name().equals(own.node())
                || (node.removesServicesExplicitly() && !awaitsRecord)
                || hasLostPort
                || hasNewService.computeIfAbsent(node.name(), name -> announcesNewService(node))
            ? Optional.empty()
            : Optional.of(last == Cause.LEFT ? Cause.LEFT : Cause.UNTAGGED);
      }
      return last == null || !last.isOutOfSight() ? Optional.of(Cause.LEFT) : Optional.empty();
    }

    private boolean describes(Node node, Instance instance) {
      return described
          .computeIfAbsent(
              node.name(),
              name -> new HashSet<>(node.services().stream().map(node::instance).toList()))
          .contains(instance);
    }

    /** Returns whether a node has a service that it did not have before. */
    private boolean announcesNewService(Node node) {
      for (ServiceRegistration one : node.services()) {
        String product = one.product();
        String service = one.service();
        Instance instance = node.instance(one);
        if (subscription.sees(product, service)
            && !known.getOrDefault(product + "/" + service, Map.of()).containsKey(instance)
            && !state.alive().has(product, service, instance)) {
          return true;
        }
      }
      return false;
    }

    /** Returns the loss marked as retained if the evidence justifies it, otherwise unchanged. */
    private Loss retain(Loss loss, Evidence evidence) {
      boolean isEvident =
          switch (loss.cause()) {
            case FAILED -> evidence.isPartition() && isRecent(loss);
            // Serf only forgets a node that was just alive if the Serf agent restarts.
            case FORGOTTEN ->
                evidence.isPartition()
                    || (!isOneShot
                        && state.alive().has(loss.product(), loss.service(), loss.instance()));
            case LEFT, UNTAGGED -> evidence.isRestart();
            case REASSIGNED -> false;
          };
      return isEvident && !loss.down() ? loss.asRetained() : loss;
    }

    /**
     * Returns whether a service has no usable instance left, and has lost enough for a mass loss.
     */
    private boolean isMassLoss(List<Loss> lost, List<Instance> remaining) {

      long count =
          lost.stream()
              .filter(loss -> loss.cause().isOutOfSight() && (loss.wasRetained() || isRecent(loss)))
              .count();
      return reachesOnlyLost(lost, remaining)
          ? count + remaining.size() >= settings.minimum()
          : count >= settings.minimum() && remaining.stream().allMatch(this::isEjected);
    }

    private boolean isEjected(Instance one) {
      return seen.ejected().getOrDefault(one.source().path(), Set.of()).contains(one.endpoint());
    }

    private boolean reachesOnlyLost(List<Loss> lost, List<Instance> remaining) {
      return remaining.stream().allMatch(one -> seen.unreachable().contains(one.endpoint()))
          && lost.stream().anyMatch(one -> seen.reachable().contains(one.instance().endpoint()));
    }

    private boolean isRecent(Loss loss) {
      boolean isInWave = !loss.at().isBefore(wave.start()) && !wave.isOver(now, settings);
      return isInWave || !hasPassed(loss.at().plus(settings.window()), now);
    }

    /** Returns when the record of a loss expires. */
    private Instant expiryOf(Loss loss, Evidence evidence) {
      Instant end = loss.at().plus(settings.hold());
      Instant soon =
          switch (loss.cause()) {
            case LEFT, UNTAGGED -> isOneShot ? now : loss.at().plus(RESTART_GRACE);
            case FAILED, FORGOTTEN, REASSIGNED -> {
              if (!loss.wasRetained()) {
                yield isRecent(loss) ? end : now;
              } else if (evidence.isPartition()) {
                yield end;
              }
              // Other nodes are returning, so this instance gets one window to follow.
              yield evidence.isReplaced() ? now : wave.last().plus(settings.window());
            }
          };
      return soon.isBefore(end) ? soon : end;
    }

    /**
     * Removes one loss, oldest first, for each instance in excess of the service's size before the
     * loss.
     */
    private void removeReplaced(List<Loss> lost, int alive) {
      int before = lost.stream().mapToInt(Loss::before).max().orElse(0);
      int replaced = Math.min(lost.size() + alive - before, lost.size());
      if (replaced > 0) {
        List<Loss> order = new ArrayList<>(lost);
        order.sort(Comparator.comparing(Loss::at));
        lost.removeAll(new HashSet<>(order.subList(0, replaced)));
      }
    }
  }
}
