package io.github.serfhandler.network.metrics;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.Verdict;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.files.managed.ManagedFiles;
import io.github.serfhandler.util.MetricSink;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The metrics of this process. Thread-safe: the thread that polls the Serf agent updates the state,
 * and any thread may read it.
 *
 * <p>This class measures the cluster and the files. Other packages add their own metrics.
 */
public final class Metrics implements SnapshotListener {
  private static final Duration MAX_PAUSE = Duration.ofMinutes(5);

  /** For how long the Serf agent has not responded; null if only passes confirm the state. */
  private volatile @Nullable Supplier<Duration> silence;

  /** The last discovery pass and its time. */
  private record Last(PassResult result, Instant time) {}

  private final Clock clock;
  private final Instant started;
  private final LongSupplier nanoTime;
  private final Map<String, Consumer<MetricSink>> sources = new ConcurrentSkipListMap<>();
  private volatile long heartbeatAt;
  private volatile @Nullable Last last;
  private volatile @Nullable Snapshot latest;
  private volatile boolean reachable;
  private final AtomicLong losses = new AtomicLong();
  private final AtomicLong updates = new AtomicLong();
  private final AtomicLong retained = new AtomicLong();

  /**
   * Creates the metrics with all counters at zero.
   *
   * @param nanoTime a monotonic clock in nanoseconds
   */
  public Metrics(Clock clock, LongSupplier nanoTime) {
    this.clock = clock;
    this.started = clock.instant();
    this.nanoTime = nanoTime;
    this.heartbeatAt = nanoTime.getAsLong();
  }

  /**
   * Writes the metrics of the managed files, including those of the files that discovery writes.
   */
  public void collectFiles(ManagedFiles files, MetricSink sink) {
    Last now = last;
    files.collect(now == null ? 0 : now.result().failures().size(), updates.get(), sink);
  }

  /**
   * Registers the metrics of another package, replacing any earlier source with the same name.
   *
   * @param source called on the thread that reads the metrics
   */
  public void source(String name, Consumer<MetricSink> source) {
    sources.put(name, source);
  }

  /** Records that no part of the daemon hangs. */
  public void heartbeat() {
    heartbeatAt = nanoTime.getAsLong();
  }

  /** Returns whether there was a heartbeat within the last 5 minutes. */
  boolean isLive() {
    return nanoTime.getAsLong() - heartbeatAt < MAX_PAUSE.toNanos();
  }

  /** Returns the latest snapshot; empty before the Serf agent's first response. */
  Optional<Snapshot> snapshot() {
    return Optional.ofNullable(latest);
  }

  @Override
  public void reached() {
    reachable = true;
  }

  @Override
  public void lost(SerfException reason, boolean wasReachable) {
    reachable = false;
    losses.addAndGet(wasReachable ? 1 : 0);
  }

  /** Lets each response of the Serf agent confirm the state, even if it causes no pass. */
  public void follow(Supplier<Duration> silence) {
    this.silence = silence;
  }

  @Override
  public void read(Snapshot snapshot) {
    latest = snapshot;
    reachable = true;
  }

  @Override
  public void readDuringOutage(Snapshot snapshot) {
    latest = snapshot;
  }

  @Override
  public void passed(PassResult result) {
    last = new Last(result, clock.instant());
    updates.addAndGet(result.updated().size());
    retained.addAndGet(result.retained().size());
  }

  /** Returns all metrics in the text format of Prometheus, UTF-8. */
  public byte[] text() {
    return text(/* usual= */ true);
  }

  /**
   * Returns the metrics for a node_exporter text file. The standard {@code process_} metrics are
   * omitted, because node_exporter exports those names itself.
   */
  byte[] textForNodeExporter() {
    return text(/* usual= */ false);
  }

  private byte[] text(boolean usual) {
    PrometheusText out = new PrometheusText();
    Last now = last;
    ProcessMetrics.write(started, usual, out);
    out.gauge(
        "serf_handler_agent_up",
        "Whether the local Serf agent responds (1) or not (0).",
        reachable ? 1 : 0);
    out.counter(
        "serf_handler_agent_losses_total",
        "Number of times that the Serf agent stopped responding.",
        losses.get());
    if (now != null) {
      out.gauge(
          "serf_handler_snapshot_timestamp_seconds",
          "Time when the Serf agent last confirmed the state of the cluster, in seconds since the Unix epoch.",
          seconds(silence == null ? now.time() : clock.instant().minus(silence.get())));
    }
    Snapshot snapshot = latest; // As in DNS and the API, even while the disk is stalled.
    if (snapshot != null) {
      cluster(snapshot, out);
    }
    out.counter(
        "serf_handler_guard_held_total",
        "Failed instances that the mass-loss guard retained in rotation.",
        retained.get());
    sources.values().forEach(source -> source.accept(out));
    return out.bytes();
  }

  private static double seconds(Instant time) {
    return time.toEpochMilli() / 1000.0;
  }

  private static void cluster(Snapshot snapshot, MetricSink out) {
    Map<MemberStatus, Integer> counts = new EnumMap<>(MemberStatus.class);
    for (Member member : snapshot.catalog().members()) {
      counts.merge(member.status(), 1, Integer::sum);
    }
    for (MemberStatus status : MemberStatus.values()) {
      if (status != MemberStatus.NONE || counts.containsKey(status)) {
        out.gauge(
            "serf_handler_members",
            "Members of the cluster by status.",
            counts.getOrDefault(status, 0),
            "status",
            status.word());
      }
    }
    out.gauge(
        "serf_handler_tag_errors",
        "Errors in the tags of all nodes; the services that they describe are missing.",
        snapshot.catalog().problems().size());
    Optional<Node> self = snapshot.catalog().node(snapshot.self());
    if (self.isPresent()) {
      out.gauge(
          "serf_handler_tags_bytes",
          "Encoded size of the tags of this node.",
          Node.encodedSize(self.get().tags()));
      out.gauge(
          "serf_handler_tags_limit_bytes",
          "Maximum encoded size of the tags of a node.",
          Node.MAX_TAG_BYTES);
    }
    snapshot
        .withFailed()
        .products()
        .forEach((product, services) ->
            services.forEach((service, all) ->
                instances(product, service, all.stream().map(snapshot::verdict).toList(), out)));
  }

  private static void instances(String product, String service, List<Verdict> all, MetricSink out) {
    for (Verdict.Status status : Verdict.Status.values()) {
      out.gauge(
          "serf_handler_instances",
          "Instances by state; alive means healthy, and others can also be in rotation.",
          (double) all.stream().filter(one -> one.status() == status).count(),
          "product",
          product,
          "service",
          service,
          "state",
          status.word());
    }
    out.gauge(
        "serf_handler_instances_in_rotation",
        "Instances that the files, DNS and API of this node offer to clients.",
        (double) all.stream().filter(Verdict::isInRotation).count(),
        "product",
        product,
        "service",
        service);
  }
}
