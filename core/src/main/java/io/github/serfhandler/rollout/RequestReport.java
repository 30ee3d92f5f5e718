package io.github.serfhandler.rollout;

import static io.github.serfhandler.haproxy.traffic.RequestHistory.SECOND;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.cluster.MessageSize;
import io.github.serfhandler.haproxy.traffic.ClientResults;
import io.github.serfhandler.haproxy.traffic.FailureRate;
import io.github.serfhandler.haproxy.traffic.InstanceTraffic;
import io.github.serfhandler.haproxy.traffic.OutlierDetector;
import io.github.serfhandler.haproxy.traffic.OutlierDetector.Evidence;
import io.github.serfhandler.haproxy.traffic.RequestCounts;
import io.github.serfhandler.haproxy.traffic.ServiceTraffic;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.rollout.Finding.Kind;
import io.github.serfhandler.rollout.RequestQuery.Phase;
import io.github.serfhandler.rollout.RequestQuery.UpdatedNode;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * What load balancers have seen of one service during a batch of a rolling update. Immutable.
 *
 * <pre>{@code
 * [["shop/web", "web2", "outlier", 11, 12, 11, 12, 1, 1, 0, 200, 0, 30]]
 * }</pre>
 *
 * @param worst the updated node that looks worst, which may belong to an earlier batch
 * @param seen the requests to the batch since it applied the version
 * @param warm the requests to the batch since its warm-up ended, except at earlier outliers
 * @param past the requests to the batch in the minutes before it applied the version
 * @param others the requests to the other instances in the same period as {@code warm}
 */
public record RequestReport(
    String service,
    NodeState worst,
    FailureRate seen,
    FailureRate warm,
    FailureRate past,
    FailureRate others) {
  /** Serf's limit of 1,024 bytes includes the node name and some header fields. */
  private static final int MAX_BYTES = 800;

  private static final long MAX_COUNT = 1L << 40;
  static final int FIELDS = 13;
  static final List<Integer> PAST_SECONDS = List.of(300, 60, 15, 3);

  /** The {@link FailureRate#evidenceAbove evidence} that an outlier is worse than it used to be. */
  private static final double STRONG = 12;

  /** The requests that say something about an instance, for example in a trial. */
  private static final int MIN_REQUESTS = 3;

  static final Comparator<RequestReport> WORST_FIRST =
      Comparator.comparing(RequestReport::worst, NodeState.ORDER)
          .thenComparingLong(one -> one.seen.total())
          .reversed();

  /** A load balancer's verdict on an updated instance, from best to worst. */
  public enum State {
    NORMAL,
    /** The instance responds to nothing, or is an outlier from before that is yet to be retried. */
    UNDECIDED,
    /** The instance became an outlier during its warm-up, and has not been cleared. */
    SUSPECT,
    /** The instance became an outlier with the update, and was still one after its warm-up. */
    OUTLIER
  }

  /** The state of an instance, and its requests since its node applied the version. Immutable. */
  public record NodeState(String node, State state, FailureRate rate) {
    static final NodeState NONE = new NodeState("", State.NORMAL, FailureRate.NONE);
    private static final Comparator<NodeState> ORDER =
        Comparator.comparing(NodeState::state).thenComparingLong(one -> one.rate.failed());

    NodeState worse(NodeState other) {
      return !node.isEmpty() && ORDER.compare(this, other) >= 0 ? this : other;
    }
  }

  /**
   * Applies the query of a coordinator of an earlier release, and sums up the histories of the
   * instances.
   */
  static RequestReport of(ServiceTraffic traffic, RequestQuery query, long now) {
    return traffic.inspect(
        (instances, clients) -> of(traffic.service(), instances, clients, query, now));
  }

  private static RequestReport of(
      String service,
      Collection<InstanceTraffic> instances,
      ClientResults clients,
      RequestQuery query,
      long now) {
    // Unless the service is failing, unanswered requests may be long polls.
    Function<RequestCounts, FailureRate> failures =
        clients.isFailing() ? RequestCounts::withUnanswered : RequestCounts::completed;
    NodeState worst = NodeState.NONE;
    FailureRate seen = FailureRate.NONE;
    FailureRate warm = FailureRate.NONE;
    FailureRate past = FailureRate.NONE;
    List<InstanceTraffic> peers = new ArrayList<>();
    long period = 0;
    for (InstanceTraffic one : instances) {
      UpdatedNode node = query.nodes().get(one.instance().node());
      if (node == null) {
        peers.add(one);
        continue;
      }
      node.applyTo(one, now);
      NodeState found = nodeState(one, node, past(one, node, RequestCounts::completed, now), now);
      if (node.phase() != Phase.CURRENT) {
        if (isVerified(one, node, query, now)) {
          peers.add(one);
        }
        worst = found.state == State.OUTLIER ? worst.worse(found) : worst;
        continue;
      }
      worst = worst.worse(found);
      seen = seen.plus(failures.apply(one.history.between(node.stagedAt(now), now)));
      if (!wasOutlier(one, node, now)) {
        warm = warm.plus(failures.apply(one.history.between(node.warmAt(now), now)));
        past = past.plus(past(one, node, failures, now));
        period = Math.max(period, now - node.warmAt(now));
      }
    }
    FailureRate others = FailureRate.NONE;
    for (InstanceTraffic one : peers) {
      others = others.plus(failures.apply(one.history.between(now - period, now)));
    }
    return new RequestReport(service, worst, seen, warm, past, others);
  }

  /**
   * Returns whether an instance of an earlier batch had requests before the current batch began. If
   * it had none, for example because it is in another zone, the update may be the cause of its
   * errors, and they do not show a shared outage.
   */
  private static boolean isVerified(
      InstanceTraffic one, UpdatedNode node, RequestQuery query, long now) {
    return one.history.between(node.warmAt(now), query.batchStart(now)).withUnanswered().total()
        > 0;
  }

  /** Prefers a shorter period if errors began in it, because the average would hide them. */
  private static FailureRate past(
      InstanceTraffic one,
      UpdatedNode node,
      Function<RequestCounts, FailureRate> failures,
      long now) {
    long end = node.stagedAt(now);
    return PAST_SECONDS.stream()
        .map(seconds -> failures.apply(one.history.between(end - seconds * SECOND, end)))
        .reduce(
            (longer, recent) -> recent.failed() > 1 && recent.isFarAbove(longer) ? recent : longer)
        .orElseThrow();
  }

  private static boolean wasOutlier(InstanceTraffic one, UpdatedNode node, long now) {
    return one.wasOutlierAt(node.stagedAt(now));
  }

  static NodeState nodeState(InstanceTraffic one, UpdatedNode node, FailureRate past, long now) {
    FailureRate rate = one.history.between(node.stagedAt(now), now).withUnanswered();
    return new NodeState(one.instance().node(), state(one, node, past, now), rate);
  }

  private static State state(InstanceTraffic one, UpdatedNode node, FailureRate past, long now) {
    Evidence evidence = one.evidence();
    if (evidence == null) {
      RequestCounts warm = one.history.between(node.warmAt(now), now);
      return one.isHanging() && warm.succeeded() == 0 ? State.UNDECIDED : State.NORMAL;
    }

    boolean isNew =
        !wasOutlier(one, node, now)
            && evidence.own().isFarAbove(past)
            && (past.failed() == 0 || evidence.own().evidenceAbove(past) >= STRONG);
    if (one.lastVerdictAt() - node.warmAt(now) > 0
        && one.history.between(node.warmAt(now), now).withUnanswered().failed() > 0) {
      // Peers that were idle may still turn out to fail alike.
      State found = evidence.peers().isEmpty() ? State.SUSPECT : State.OUTLIER;
      return isNew ? found : State.NORMAL;
    } else if (!one.awaitsTrial()
        && one.last(OutlierDetector.LONGEST_WINDOW, now).succeeded() >= MIN_REQUESTS) {
      return State.NORMAL;
    }
    return isNew ? State.SUSPECT : State.UNDECIDED;
  }

  /** Combines the reports of two load balancers about the same service. */
  public RequestReport plus(RequestReport other) {
    return new RequestReport(
        service,
        worst.worse(other.worst),
        seen.plus(other.seen),
        warm.plus(other.warm),
        past.plus(other.past),
        others.plus(other.others));
  }

  /** Returns what these counts show without any history. */
  List<Finding> findings() {
    List<Finding> found = new ArrayList<>();
    FailureRate all = warm.plus(others);
    if (all.isFarAbove(FailureRate.NONE)
        && all.failed() >= MIN_REQUESTS
        && past.evidenceAbove(warm) < Effect.STRONG) {
      found.add(finding(Kind.EARLIER_ERRORS, warm, past));
    }
    boolean failedInWarmUp = warm.total() < MIN_REQUESTS && seen.evidenceAbove(past) >= Effect.WEAK;
    if (worst.state == State.OUTLIER) {
      found.add(finding(Kind.OUTLIER, worst.rate, past));
    } else if (worst.state == State.SUSPECT) {
      found.add(finding(Kind.SUSPECT, worst.rate, past));
    } else if (worst.state == State.UNDECIDED || failedInWarmUp) {
      found.add(finding(Kind.UNDECIDED, worst.rate, past));
    }
    return found;
  }

  Finding finding(Kind kind, FailureRate own, FailureRate before) {
    Optional<String> node = Optional.of(worst.node);
    return new Finding(kind, service, Effect.ERRORS, node, own, before, others, !others.isEmpty());
  }

  /** Encodes as many reports as fit, worst first. */
  public static byte[] payload(List<RequestReport> reports) {
    List<RequestReport> ordered = reports.stream().sorted(WORST_FIRST).toList();
    List<RequestReport> fitting = MessageSize.fitting(ordered, RequestReport::json, MAX_BYTES);
    return Json.toArray(fitting, RequestReport::json).compact().getBytes(UTF_8);
  }

  JsonValue json() {
    List<JsonValue> values = new ArrayList<>();
    values.add(JsonValue.of(service));
    values.add(JsonValue.of(worst.node));
    values.add(JsonValue.of(worst.state.name().toLowerCase(Locale.ROOT)));
    for (FailureRate rate : List.of(worst.rate, seen, warm, past, others)) {
      values.add(JsonValue.of(rate.failed()));
      values.add(JsonValue.of(rate.total()));
    }
    return JsonArray.of(values);
  }

  /**
   * Parses a response, which any member may have sent.
   *
   * @throws JsonException if it is invalid
   */
  public static List<RequestReport> parse(byte[] payload) {
    return TrafficReport.rows(JsonValue.parseMessage(payload), FIELDS)
        .map(RequestReport::parseRow)
        .toList();
  }

  static RequestReport parseRow(List<JsonValue> values) {
    State state =
        Stream.of(State.values())
            .filter(one -> one.name().equalsIgnoreCase(values.get(2).asText()))
            .findAny()
            .orElse(State.NORMAL);
    return new RequestReport(
        SafeText.replace(values.get(0).asText(), ' '),
        new NodeState(values.get(1).asText(), state, rate(values, 3)),
        rate(values, 5),
        rate(values, 7),
        rate(values, 9),
        rate(values, 11));
  }

  static FailureRate rate(List<JsonValue> values, int index) {
    long total = Math.max(0, Math.min(MAX_COUNT, values.get(index + 1).asLong()));
    return new FailureRate(Math.max(0, Math.min(total, values.get(index).asLong())), total);
  }
}
