package io.github.serfhandler.history;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.RetainedInstance;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.Verdict;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.cluster.UserTags;
import io.github.serfhandler.cluster.status.NamedInstance;
import io.github.serfhandler.history.Change.Kind;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.service.DownReasons;
import io.github.serfhandler.util.Names;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Describes the differences between two snapshots. Used once. */
record ClusterChanges(Snapshot before, Snapshot after, long time, Consumer<Change> receiver) {
  /** If more tags than this change together, only their names are recorded. */
  private static final int MAX_VALUES = 2;

  private static final int MAX_VALUE_CHARS = 40;
  private static final String MISSED = " (noticed after serf-handler started)";

  /**
   * The state of an instance.
   *
   * @param cause what has to differ for a new entry; the output of a check alone does not
   * @param reason empty if the instance is healthy
   */
  private record State(String service, String name, boolean isIn, String cause, String reason) {
    Kind kind() {
      return isIn && cause.isEmpty() ? Kind.HEALTHY : Kind.HEALTH;
    }
  }

  /** Describes all changes. For the first snapshot, it describes only what is not normal. */
  @SuppressWarnings("ReferenceEquality") // An unchanged node is the same object.
  void describe() {
    Set<String> unlisted = new TreeSet<>();
    for (Snapshot one : List.of(before, after)) {
      one.allZones().retained().forEach(kept -> unlisted.add(kept.instance().node()));
    }
    boolean isGuarded =
        !unlisted.isEmpty() || !before.unreachable().isEmpty() || !after.unreachable().isEmpty();
    for (Node node : after.nodes()) {
      Node old = before.node(node.name()).orElse(null);
      if (before.lost().containsKey(node.name())
          && !after.lost().containsKey(node.name())
          && node.status() == MemberStatus.ALIVE) {
        add(Kind.JOINED, node, "rejoined");
      } else if (old != node) {
        describeNode(old, node);
      }
      // Other nodes decide whether an instance that is down fails open.
      if (old != node || isGuarded || !node.down().isEmpty()) {
        describeInstances(node.name());
      }
    }
    for (Node old : before.nodes()) {
      if (after.node(old.name()).isEmpty() && old.status() != MemberStatus.LEFT) {
        add(Kind.LEFT, old, "is no longer in the member list");
        unlisted.add(old.name());
      }
    }
    unlisted.stream().filter(name -> after.node(name).isEmpty()).forEach(this::describeInstances);
  }

  private boolean isFirst() {
    return before.self().isEmpty();
  }

  private void add(Kind kind, Node node, String what) {
    String subject = kind == Kind.TAGS ? "tags" : "";
    receiver.accept(
        new Change(time, time, kind, node.name(), subject, "", node.name() + " " + what));
  }

  private void describeNode(@Nullable Node old, Node node) {
    if (isFirst()) {
      if (node.status() == MemberStatus.FAILED) {
        add(Kind.FAILED, node, "has failed earlier");
      }
    } else if (old == null || old.status() != node.status()) {
      switch (node.status()) {
        case ALIVE -> add(Kind.JOINED, node, old == null ? "joined" : "rejoined");
        case FAILED -> add(Kind.FAILED, node, "failed: it does not respond to Serf's probes");
        case LEFT -> add(Kind.LEFT, node, "left");
        default -> {} // A node that is still leaving gets no entry.
      }
    } else {
      node.products().stream()
          .filter(one -> !old.products().contains(one))
          .forEach(one -> add(Kind.TAGS, node, "joined the product " + one));
      old.products().stream()
          .filter(one -> !node.products().contains(one))
          .forEach(one -> add(Kind.TAGS, node, "left the product " + one));
      describeTags(UserTags.of(old), UserTags.of(node), node);
    }
  }

  private void describeTags(Map<String, String> old, Map<String, String> now, Node node) {
    Set<String> changed = new TreeSet<>(old.keySet());
    changed.addAll(now.keySet());
    changed.removeIf(tag -> Objects.equals(old.get(tag), now.get(tag)));
    if (changed.size() > MAX_VALUES) {
      add(Kind.TAGS, node, "changed the tags " + Names.of(changed));
      return;
    }
    for (String tag : changed) {
      String from = SafeText.shorten(old.getOrDefault(tag, ""), MAX_VALUE_CHARS);
      String to = SafeText.shorten(now.getOrDefault(tag, ""), MAX_VALUE_CHARS);
      add(
          Kind.TAGS,
          node,
          to.isEmpty()
              ? "removed the tag " + tag + "=" + from
              : from.isEmpty()
                  ? "added the tag " + tag + "=" + to
                  : "changed %s from %s to %s".formatted(tag, from, to));
    }
  }

  private void describeInstances(String node) {
    Map<String, State> old = states(before, node);
    Map<String, State> now = states(after, node);
    String arrival = before.node(node).isPresent() ? "it was registered" : "its node has joined";
    boolean wasAlive =
        before.node(node).filter(one -> one.status() == MemberStatus.ALIVE).isPresent();
    String removal =
        after.node(node).isEmpty()
            ? "is gone with its node"
            : wasAlive ? "was deregistered" : "is not announced; its node has probably restarted";
    old.forEach((key, state) -> {
      if (!now.containsKey(key)) {
        String what = state.isIn ? "left rotation: it " + removal : removal;
        receiver.accept(change(Kind.GONE, node, key, state, what));
      }
    });
    now.forEach((key, state) -> {
      State last = old.get(key);
      boolean wasIn = isFirst() ? state.isIn : last != null && last.isIn;
      boolean isKnown =
          last == null
              ? isFirst() && (state.cause.isEmpty() || state.cause.equals("node"))
              : last.cause.equals(state.cause);
      if (wasIn != state.isIn || !isKnown) {
        String what = state.isIn ? wasIn ? "stays in" : "entered" : wasIn ? "left" : "is out of";
        String reason =
            !state.reason.isEmpty()
                ? state.reason
                : last == null
                    ? arrival
                    : switch (last.cause) {
                      case "node", "guard" -> "its node is back";
                      case "unreachable" -> "it is reachable again, or no other instance is";
                      case "check", "warning" -> "its checks pass";
                      case "weight" -> "its weight is no longer 0";
                      case "tag" -> "it is no longer marked as down";
                      default -> "it was undrained";
                    };
        receiver.accept(change(state.kind(), node, key, state, what + " rotation: " + reason));
      }
    });
  }

  private Change change(Kind kind, String node, String key, State state, String what) {
    String endpoint = key.split(" ", 2)[0];
    String title = node + ": " + endpoint + (state.name.isEmpty() ? " " : " (" + state.name + ") ");
    String instance = state.name.isEmpty() ? endpoint : state.name;
    return new Change(time, time, kind, node, state.service, instance, title + what);
  }

  /**
   * Corrects the previous daemon's last entries, and removes those that it has compared.
   *
   * @param isSettled whether an instance that the snapshot lacks is regarded as gone
   */
  void describeMissed(Map<String, Change> earlier, boolean isSettled) {
    for (String node : earlier.values().stream().map(Change::node).distinct().toList()) {
      for (var one : states(after, node).entrySet()) {
        State state = one.getValue();
        String reason = state.reason.isEmpty() ? "it is healthy" : state.reason;
        String what = (state.isIn ? "is in" : "is out of") + " rotation: " + reason + MISSED;
        Change now = change(state.kind(), node, one.getKey(), state, what);
        Change last = earlier.remove(now.key());
        earlier.remove(node + "\t" + state.service + "\t" + one.getKey()); // From before its ID.
        if (last != null && last.kind() != now.kind()) {
          receiver.accept(now);
        }
      }
    }
    if (isSettled) {
      for (Change old : earlier.values()) {
        String text = old.node() + ": " + old.instance() + " is no longer announced" + MISSED;
        receiver.accept(
            new Change(time, time, Kind.GONE, old.node(), old.subject(), old.instance(), text));
      }
      earlier.clear();
    }
  }

  /** Returns the states of a node's instances by endpoint, and by ID where they share one. */
  private static Map<String, State> states(Snapshot snapshot, String node) {
    Map<String, State> states = new LinkedHashMap<>();
    for (Instance instance : instances(snapshot, node)) {
      ServiceRegistration service = instance.source();
      List<NamedInstance> ids = NamedInstance.of(node, service);
      NamedInstance only = ids.size() == 1 ? ids.get(0) : new NamedInstance("", "", Reason.NONE);
      states.putIfAbsent(service.toString(), state(snapshot, instance, only));
      if (ids.size() > 1) {
        ids.forEach(
            id -> states.putIfAbsent(service + " " + id.name(), state(snapshot, instance, id)));
      }
    }
    return states;
  }

  /** Returns what a node announces, and then what stays in rotation without an announcement. */
  private static List<Instance> instances(Snapshot snapshot, String name) {
    List<Instance> all = new ArrayList<>();
    snapshot
        .node(name)
        .ifPresent(node -> node.services().forEach(one -> all.add(node.instance(one))));
    Stream<Instance> kept =
        name.equals(snapshot.self())
            ? snapshot.allZones().all().stream()
            : snapshot.allZones().retained().stream().map(RetainedInstance::instance);
    kept.filter(one -> one.node().equals(name)).forEach(all::add);
    return all;
  }

  private static State state(Snapshot snapshot, Instance instance, NamedInstance id) {
    ServiceRegistration service = instance.source();
    String name = service.path();
    Verdict verdict = snapshot.verdict(instance);
    boolean isIn = verdict.isPassing();
    Reason reason =
        id.isDown()
            ? id.reason()
            : DownReasons.NONE
                .of(service.product(), service.service(), instance)
                .orElse(Reason.NONE);
    if (verdict.rule() == Verdict.Rule.UNREACHABLE) {
      return new State(name, id.name(), isIn, "unreachable", "this node cannot connect to it");
    } else if (verdict.status() == Verdict.Status.HELD) {
      return new State(name, id.name(), true, "guard", "the mass-loss guard retains it");
    } else if (verdict.rule() == Verdict.Rule.NODE_GONE) {
      String what =
          switch (snapshot.node(instance.node()).map(Node::status).orElse(MemberStatus.NONE)) {
            case FAILED -> "failed";
            case LEAVING, LEFT -> "left";
            default -> "is no longer in the member list";
          };
      return new State(name, id.name(), false, "node", "its node " + what);
    } else if (!service.down() && !id.isDown()) {
      if (service.metadata().isWarning()) {
        String output = reason.isEmpty() ? "" : ": " + reason.text();
        return new State(name, id.name(), isIn, "warning", "a check warns" + output);
      }
      return service.weight() == 0
          ? new State(name, id.name(), isIn, "weight", "its weight is 0")
          : new State(name, id.name(), isIn, "", "");
    }
    boolean failsOpen = isIn && service.down();
    String cause =
        switch (reason.code()) {
          case DRAINED, SHUTDOWN, AWAITING_CHECK -> reason.text();
          default ->
              reason.equals(Reason.NONE) || reason.code() == Reason.Code.SET_BY_HAND
                  ? "tag"
                  : "check";
        };
    String text = reason.equals(Reason.NONE) ? "its node marks it as down" : reason.text();
    return new State(
        name,
        id.name(),
        failsOpen,
        cause,
        (service.isStandby() ? "it is on standby; " : "")
            + text
            + (failsOpen ? "; no instance is healthy (fail-open)" : ""));
  }
}
