package io.github.serfhandler.catalog;

import io.github.serfhandler.catalog.GuardState.Cause;
import io.github.serfhandler.catalog.GuardState.Join;
import io.github.serfhandler.catalog.GuardState.Loss;
import io.github.serfhandler.catalog.GuardState.Wave;
import io.github.serfhandler.client.MemberStatus;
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
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Retains the last known instances of a service while the reason for their disappearance is
 * probably not that they ended. Not thread-safe.
 *
 * <p>It looks for evidence of four cases. Everything else disappears at once.
 *
 * <table>
 * <caption>What is retained, and until when</caption>
 * <tr><th>what this node sees</th><th>what has probably happened</th><th>what stays</th></tr>
 * <tr><td>Most nodes have failed, at least two; or its Serf agent no longer knows most nodes, or
 *     knows only itself</td>
 *     <td>This node has lost its network, or its Serf agent was restarted.</td>
 *     <td>All instances of these nodes, for the hold time (10 min). If most nodes return, the
 *     others have one window (30 s) to follow.</td></tr>
 * <tr><td>Its Serf agent no longer knows a node that was alive at the last pass</td>
 *     <td>The agent was restarted, and has found only some of the others yet.</td>
 *     <td>All instances of this node, for one window.</td></tr>
 * <tr><td>All instances of a service have failed, at least two; most nodes are alive</td>
 *     <td>A rack is cut off, or it has no power.</td>
 *     <td>These instances, for the hold time, until there is a new one. If one of them returns, the
 *     others have the rest of the window.</td></tr>
 * <tr><td>The last instance of a service has left in order, or lost its tags</td>
 *     <td>Serf was restarted on all nodes at once, or has read its settings again, which erases tags
 *     that were set at run time.</td>
 *     <td>All instances that disappeared like this within the last 10 s, until this time is
 *     over. If this node's Serf agent then forgets their nodes, the first case
 *     counts.</td></tr>
 * <tr><td>Some nodes have failed; others run the same services, or it was the only instance</td>
 *     <td>A host is dead.</td><td>Nothing.</td></tr>
 * <tr><td>The node of a dead host returns without its tags</td>
 *     <td>The machine has booted, and its services are still starting.</td><td>Nothing.</td></tr>
 * <tr><td>An instance has left or lost its tags; others stay, or the tags say that it was removed
 *     </td>
 *     <td>Somebody has ended it.</td><td>Nothing.</td></tr>
 * <tr><td>An instance was {@code down} when it disappeared</td>
 *     <td>It was drained, or did not work.</td><td>Nothing, but it counts as one of its
 *     service.</td></tr>
 * </table>
 *
 * <p><b>What counts together.</b> Losses anywhere in the cluster, while the next one follows within
 * the window: a {@link GuardState.Wave}. So instances that an earlier pass has removed come back if
 * the evidence appears later.
 *
 * <p><b>What replaces an instance</b> ends its retention, also while it is still {@code down}: an
 * instance at the same address and port; its own node, if that is alive and describes something
 * new; and each new instance beyond the number before the loss, for one of the others. The active
 * instance of an active/standby service replaces all others.
 *
 * <p><b>The services of this node</b> do not need evidence: see {@link Own}.
 */
public final class MassLossGuard {
  /**
   * Serf needs 2 to 4 s to leave, start and join again. The serf-handler of a node sets lost tags
   * again within a second or two, or up to 5 s after another change of the tags.
   */
  static final Duration RESTART = Duration.ofSeconds(10);

  private final GuardSettings settings;
  private GuardState state;
  private List<RetainedInstance> added = List.of();

  /**
   * What this node knows about its own services without Serf. Immutable.
   *
   * @param node its name, if all its services that work and have lost their tags are known: then
   *     none is retained for a lost tag; otherwise empty
   * @param instances its instances that work although its tags do not describe them now
   */
  public record Own(String node, List<Instance> instances) {
    /** Nothing. */
    public static final Own UNKNOWN = new Own("", List.of());

    public Own {
      instances = List.copyOf(instances);
    }
  }

  /** Continues from a state, perhaps of another process. */
  public MassLossGuard(GuardSettings settings, GuardState state) {
    this.settings = settings;
    this.state = state;
  }

  /** Returns the view to show now, in a process that stays and knows no service of its own. */
  public View pass(Catalog catalog, ProductSubscription subscription, Instant time) {
    return pass(catalog, subscription, Own.UNKNOWN, /* isOnce= */ false, time);
  }

  /**
   * Returns the view to show now. The same catalog may give another view when the first {@link
   * RetainedInstance#until} has passed.
   *
   * @param isOnce whether nobody may look again when that time has passed: then nothing is retained
   *     for a restart of Serf
   */
  public View pass(
      Catalog catalog, ProductSubscription subscription, Own own, boolean isOnce, Instant time) {
    View current = with(catalog.view(subscription), own.instances(), subscription);
    added = List.of();
    if (!settings.enabled()) {
      state = GuardState.EMPTY;
      return current;
    }
    Pass pass =
        new Pass(catalog, current, subscription, own, isOnce, time.truncatedTo(ChronoUnit.MILLIS));
    for (String product : current.products().keySet()) {
      Set<String> services = new TreeSet<>(current.services(product).keySet());
      services.addAll(catalog.services(product));
      services.addAll(state.alive().services(product).keySet());
      for (Loss loss : state.losses()) {
        if (loss.product().equals(product)) {
          services.add(loss.service());
        }
      }
      for (String service : services) {
        if (subscription.sees(product, service)) {
          pass.compare(product, service);
        }
      }
    }
    pass.changed.forEach(pass::check);
    state = new GuardState(current, pass.losses, pass.joins, pass.wave);
    added = pass.added;
    return pass.withRetained();
  }

  /** Returns what the next pass needs to know. */
  public GuardState state() {
    return state;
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
      View.add(
          products.computeIfAbsent(one.source().product(), name -> new TreeMap<>()),
          one.source().service(),
          List.of(one));
    }
    return new View(products, view.down(), view.retained());
  }

  /** Returns the instances of the first sorted list that the second one does not have. */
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
   * A service that has changed, or that has losses. Immutable.
   *
   * @param before its instances at the last pass
   * @param alive those of now
   * @param joined the new ones, without those that return
   * @param known its losses by instance
   */
  private record Service(
      String product,
      String service,
      List<Instance> before,
      List<Instance> alive,
      List<Instance> joined,
      Map<Instance, Loss> known) {}

  /**
   * What a pass finds out about a service that has lost instances. Immutable.
   *
   * @param isNetwork those out of sight may work: this node, or the whole service, is cut off
   * @param isRestart Serf shows no instance any more, so that it may be restarting
   * @param isReplaced there is a new instance
   */
  private record Evidence(boolean isNetwork, boolean isRestart, boolean isReplaced) {}

  /** One pass over all services. */
  private final class Pass {
    final Catalog catalog;
    final View current;
    final ProductSubscription subscription;
    final Own own;
    final boolean isOnce;
    final Instant now;
    final Wave wave;

    /** Whether this node has lost sight of most nodes. */
    final boolean isCutOff;

    /** Whether its Serf agent was restarted and knows no other node yet. */
    final boolean isAlone;

    final List<Loss> losses = new ArrayList<>();
    final List<Join> joins = new ArrayList<>();
    final List<RetainedInstance> added = new ArrayList<>();
    final List<RetainedInstance> retained = new ArrayList<>();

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
        boolean isOnce,
        Instant now) {
      this.catalog = catalog;
      this.current = current;
      this.subscription = subscription;
      this.own = own;
      this.isOnce = isOnce;
      this.now = now;
      this.wave = lastWave().next(catalog, now, settings);
      this.isCutOff = wave.isMost(settings) && !wave.isOver(now, settings);
      this.isAlone = catalog.nodes().size() <= 1 && catalog.failed() == 0;
      for (Loss one : state.losses()) {
        Loss loss = state.wave().alive() < 0 ? one.with(registered(one.instance())) : one;
        // A time in the future comes from a clock that was set back.
        known
            .computeIfAbsent(loss.product() + "/" + loss.service(), service -> new HashMap<>())
            .put(loss.instance(), loss.at().isAfter(now) ? loss.with(loss.cause(), now) : loss);
      }
      for (Join join : state.joins()) {
        // Only those that are still there, so that machines which come and go take no memory.
        if (!join.at().isAfter(now)
            && !now.isAfter(join.at().plus(settings.window()))
            && state.alive().has(join.product(), join.service(), join.instance())) {
          joins.add(join);
        }
      }
    }

    /**
     * Returns the wave of the last pass. An older version did not count the nodes: then those that
     * ran services count, and what it retained has evidence for the rest of its time.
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

    /** Returns an instance with the weight and check in its tags, which the first format lacks. */
    private Instance registered(Instance instance) {
      return catalog
          .node(instance.node())
          .flatMap(
              node ->
                  node.services().stream().map(node::instance).filter(instance::equals).findFirst())
          .orElse(instance);
    }

    /** Finds out whether a service needs a {@link #check}. */
    void compare(String product, String service) {
      List<Instance> before = state.alive().withDown(product, service);
      List<Instance> alive = current.withDown(product, service);
      Map<Instance, Loss> knownHere = known.getOrDefault(product + "/" + service, Map.of());
      if (knownHere.isEmpty() && before.equals(alive)) {
        return;
      }
      List<Instance> joined = difference(alive, before);
      joined.removeAll(knownHere.keySet());
      joined.forEach(instance -> used.add(place(instance)));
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
        boolean isEmpty = shown.isEmpty();
        Evidence evidence =
            new Evidence(
                isCutOff || isAlone || (isEmpty && isMassLoss(found)),
                own.instances().containsAll(shown) && !isOnce,
                more.stream().anyMatch(shown::contains));
        found.replaceAll(loss -> retain(loss, evidence));
        found.removeIf(loss -> !now.isBefore(endOf(loss, evidence)));
        removeReplaced(found, one.alive().size());
        for (Loss loss : found) {
          if (loss.retained()) {
            Instant end = endOf(loss, evidence);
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
          .anyMatch(
              shown -> ServiceMetadata.isActiveStandby(shown.source().metadata().labels().meta()));
    }

    /** Returns the new instances, without those that only follow another one of their node. */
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
              .ifPresent(
                  cause -> {
                    boolean isBack = loss.cause().isOutOfSight() && !cause.isOutOfSight();
                    lost.add(loss.with(cause, isBack ? now : loss.at()));
                  });
        }
      }
      List<Instance> gone = difference(one.before(), one.alive());
      if (!gone.isEmpty()) {
        Set<Instance> joined = new HashSet<>();
        for (Join join : joins) {
          if (join.product().equals(one.product()) && join.service().equals(one.service())) {
            joined.add(join.instance());
          }
        }
        joined.retainAll(new HashSet<>(one.before()));
        List<Instance> down = state.alive().down(one.product(), one.service());
        for (Instance instance : gone) {
          // Those that joined just now are its replacements, and do not add to the service.
          int size = one.before().size() - (joined.contains(instance) ? 0 : joined.size());
          int count = Math.max(most, size);
          boolean isDown = Collections.binarySearch(down, instance) >= 0;
          cause(instance, null)
              .map(
                  cause ->
                      new Loss(
                          one.product(), one.service(), instance, cause, now, count, false, isDown))
              .ifPresent(lost::add);
        }
      }
      // Not Comparator.comparing: its serializable lambda slows down the start by 60 ms.
      lost.sort((a, b) -> a.instance().compareTo(b.instance()));
      return lost;
    }

    /**
     * Returns whether an instance is gone because its node failed alone. If the node returns
     * without its tags, the machine has probably booted, and says itself when the service works
     * again.
     */
    private static boolean isCrash(Loss loss) {
      return loss.cause() == Cause.FAILED && !loss.retained();
    }

    /**
     * Returns why an instance is missing now; empty if it has ended or was replaced.
     *
     * @param last why it was missing at the last pass; null if it was there
     */
    private Optional<Cause> cause(Instance instance, @Nullable Cause last) {
      Node node = catalog.node(instance.node()).orElse(null);
      if (instance.port() > 0 && used.contains(place(instance))) {
        return Optional.empty();
      } else if (node == null) {
        // A running agent forgets a node a day after it failed.
        return last == Cause.FAILED && !isAlone ? Optional.empty() : Optional.of(Cause.FORGOTTEN);
      } else if (node.status() == MemberStatus.FAILED) {
        return describes(node, instance) ? Optional.of(Cause.FAILED) : Optional.empty();
      } else if (node.status() == MemberStatus.ALIVE) {
        return node.name().equals(own.node()) || node.hasRemoved() || describesOthers(node)
            ? Optional.empty()
            : Optional.of(last == Cause.LEFT ? Cause.LEFT : Cause.UNTAGGED);
      }
      return last == null || !last.isOutOfSight() ? Optional.of(Cause.LEFT) : Optional.empty();
    }

    private static InetSocketAddress place(Instance instance) {
      return new InetSocketAddress(instance.addr(), instance.port());
    }

    private static boolean describes(Node node, Instance instance) {
      return node.services().stream().anyMatch(one -> node.instance(one).equals(instance));
    }

    /** Returns whether a node has a service that it did not have before. */
    private boolean describesOthers(Node node) {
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

    /** Retains a loss if there is evidence for it. */
    private Loss retain(Loss loss, Evidence evidence) {
      boolean isEvident =
          switch (loss.cause()) {
            case FAILED -> evidence.isNetwork() && isRecent(loss);
            // Serf does not forget a node that was alive just now, unless it restarts.
            case FORGOTTEN ->
                evidence.isNetwork()
                    || (!isOnce
                        && state.alive().has(loss.product(), loss.service(), loss.instance()));
            case LEFT, UNTAGGED -> evidence.isRestart();
          };
      return isEvident && !loss.down() ? loss.asRetained() : loss;
    }

    /** Returns whether enough instances are out of sight; those of a service without others. */
    private boolean isMassLoss(List<Loss> lost) {
      long count =
          lost.stream()
              .filter(loss -> loss.cause().isOutOfSight() && (loss.retained() || isRecent(loss)))
              .count();
      return count >= settings.minimum();
    }

    private boolean isRecent(Loss loss) {
      boolean isInWave = !loss.at().isBefore(wave.start()) && !wave.isOver(now, settings);
      return isInWave || !now.isAfter(loss.at().plus(settings.window()));
    }

    /** Returns when a loss is forgotten. */
    private Instant endOf(Loss loss, Evidence evidence) {
      Instant end = loss.at().plus(settings.hold());
      Instant soon =
          switch (loss.cause()) {
            case LEFT, UNTAGGED -> isOnce ? now : loss.at().plus(RESTART);
            case FAILED, FORGOTTEN -> {
              if (!loss.retained()) {
                yield isRecent(loss) ? end : now;
              } else if (evidence.isNetwork()) {
                yield end;
              }
              // Others are returning: it has some time to follow.
              yield evidence.isReplaced() ? now : wave.last().plus(settings.window());
            }
          };
      return soon.isBefore(end) ? soon : end;
    }

    /** Removes the oldest loss for each instance beyond the number before the loss. */
    private void removeReplaced(List<Loss> lost, int alive) {
      int before = lost.stream().mapToInt(Loss::before).max().orElse(0);
      int replaced = Math.min(lost.size() + alive - before, lost.size());
      if (replaced > 0) {
        List<Loss> order = new ArrayList<>(lost);
        order.sort(Comparator.comparing(Loss::at));
        lost.removeAll(new HashSet<>(order.subList(0, replaced)));
      }
    }

    View withRetained() {
      if (retained.isEmpty()) {
        return current;
      }
      SortedMap<String, SortedMap<String, List<Instance>>> products =
          View.mutableCopy(current.products());
      for (RetainedInstance one : retained) {
        View.add(
            products.computeIfAbsent(one.product(), name -> new TreeMap<>()),
            one.service(),
            List.of(one.instance()));
      }
      return new View(products, current.down(), retained);
    }
  }
}
