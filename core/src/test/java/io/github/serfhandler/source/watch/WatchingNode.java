package io.github.serfhandler.source.watch;

import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.config.Entry;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.KeyLimit;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.Trust;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateValidator;
import io.github.serfhandler.config.publish.Broadcaster;
import io.github.serfhandler.config.publish.Publisher;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.rollout.AcceptedEffects;
import io.github.serfhandler.rollout.Rollout;
import io.github.serfhandler.rollout.RolloutCoordinator;
import io.github.serfhandler.rollout.RolloutQueue;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.source.ConfigSource;
import io.github.serfhandler.source.DeletePolicy;
import io.github.serfhandler.source.SourceEntry;
import io.github.serfhandler.source.SourceException;
import io.github.serfhandler.source.ValueFormat;
import io.github.serfhandler.testing.RecordingLog;
import io.github.serfhandler.testkit.ManualClock;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.BiFunction;

/**
 * A test node that watches a source and has its own copy of the configuration. Its clock is manual
 * and it sends nothing.
 */
final class WatchingNode implements AutoCloseable {
  final LocalReplica replica;
  final SourceWatcher follower;
  private final Optional<RolloutQueue> rollouts;
  private final BiFunction<ConfigSource, List<SourceWatcher>, SourceWatcher> opener;

  private final List<SourceWatcher> watchers = new ArrayList<>();

  /** The keys that were sent. */
  final List<Key> sent = new ArrayList<>();

  private final RecordingLog log = new RecordingLog();
  final List<String> lines = log.lines();
  private final SerfClient client = SerfClient.open(SerfClientOptions.builder().build());
  private final ManualClock clock = ManualClock.create();
  private long now;

  /** The key limit for watchers that are created after this field is set. */
  int maxKeys = KeyLimit.inMemory();

  WatchingNode(Path directory, ConfigSource source, DeletePolicy deletes) {
    this(directory, source, deletes, UpdateValidator.ACCEPT_ALL, Optional.empty());
  }

  /**
   * Creates a node.
   *
   * @param signer signs the updates, and is the only one that the node trusts
   */
  WatchingNode(
      Path directory,
      ConfigSource source,
      DeletePolicy deletes,
      UpdateValidator rules,
      Optional<SigningKey.Pair> signer) {
    this(directory, source, deletes, rules, signer, Optional.empty());
  }

  /**
   * Creates a node that can publish changes as rolling updates.
   *
   * @param host coordinates the rolling updates; empty to publish to all nodes at once
   */
  WatchingNode(
      Path directory,
      ConfigSource source,
      DeletePolicy deletes,
      UpdateValidator rules,
      Optional<SigningKey.Pair> signer,
      Optional<RolloutCoordinator.Host> host) {
    this(
        directory,
        source,
        deletes,
        rules,
        signer,
        host,
        Trust.of(signer.stream().map(SigningKey.Pair::publicKey).toList()));
  }

  WatchingNode(
      Path directory,
      ConfigSource source,
      DeletePolicy deletes,
      UpdateValidator rules,
      Optional<SigningKey.Pair> signer,
      Optional<RolloutCoordinator.Host> host,
      Trust trust) {
    FileStore files = new FileStore(Clock.systemUTC(), lines::add);
    LocalStore store = new LocalStore(directory, files, clock, 2, lines::add);
    replica = new LocalReplica(store, trust, rules);
    Optional<SigningKey> key =
        signer.map(pair -> SigningKey.parse(pair.text()).forCluster("cluster1"));
    rollouts =
        host.map(leader ->
            new RolloutQueue(
                Scheduler.SYSTEM,
                leader,
                new RolloutCoordinator.Options(
                    Rollout.SOAK,
                    Rollout.TIMEOUT,
                    Rollout.ROUND,
                    Publisher.Limits.DEFAULT,
                    key,
                    List.of(),
                    AcceptedEffects.NONE),
                Duration.ofSeconds(1),
                replica));
    WorkerThread worker = Scheduler.SYSTEM.worker(Activity.FILES);
    Sources.PublishSettings settings = new Sources.PublishSettings(deletes, key, rollouts);
    Publisher publisher = new Publisher(client, Publisher.Limits.DEFAULT);
    Broadcaster broadcaster =
        new Broadcaster() {
          @Override
          public void requireSendable(Update update) {
            var unused = publisher.messageOf(update, "node1", false);
          }

          @Override
          public void send(Key key) {
            sent.add(key);
          }
        };
    opener =
        (other, preferred) -> {
          Path file =
              directory.resolve("watch/" + (preferred.isEmpty() ? "memory" : "other") + ".json");
          SourceSnapshot snapshot = new SourceSnapshot(other.name(), files, file, maxKeys);
          snapshot.load().ifPresent(lines::add);
          SourceWatcher opened =
              new SourceWatcher(
                  new Scheduler(Clock.systemUTC(), () -> now),
                  other,
                  snapshot,
                  replica,
                  broadcaster,
                  worker,
                  settings,
                  preferred,
                  log);
          replica.addListener(opened);
          watchers.add(opened);
          return opened;
        };
    follower = opener.apply(source, List.of());
  }

  /** Watches an additional source. The first source takes precedence. */
  SourceWatcher follow(ConfigSource other) {
    return opener.apply(other, List.of(follower));
  }

  /** Lists the source. */
  void list() throws SourceException, InterruptedException {
    Duration unused = follower.listAndWatch();
  }

  /** Reports changes, as a source with change notifications does. */
  void report(SourceEntry... changes) throws InterruptedException {
    follower.changes().found(List.of(changes));
  }

  void advance(Duration time) {
    now += time.toNanos();
    var unused = clock.advance(time);
  }

  /** Advances the time until all pending keys are compared. */
  void settle() throws InterruptedException {
    for (int i = 0; i < 20; i++) {
      advance(Duration.ofMinutes(11));
      recheck();
    }
  }

  /** Compares the keys that are due now. */
  void recheck() throws InterruptedException {
    for (int i = 0; i < 10; i++) {
      long unused = follower.recheck(1);
    }
  }

  /** Runs the queued rolling updates until none is left. */
  void leadRollouts() throws InterruptedException {
    for (long wait = 0; wait < WorkerThread.NEVER; ) {
      wait = rollouts.orElseThrow().step();
    }
  }

  long count(String counter) {
    return follower.status().json().member(counter).map(JsonValue::asLong).orElse(0L);
  }

  /** Receives an update that another node published. */
  void receive(String name, long version, String json) throws InterruptedException {
    Key configKey = Key.parse(name);
    byte[] bytes = json.getBytes(StandardCharsets.UTF_8);
    var unused =
        replica.apply(Update.of(configKey, version, ValueFormat.JSON.parse(bytes)), "event");
  }

  /** Receives a deletion that another node published. */
  void receiveDeletion(String name, long version) throws InterruptedException {
    var unused = replica.apply(Update.of(Key.parse(name), version, Optional.empty()), "event");
  }

  /** Receives the newest version of a key from another node that watches a source. */
  void receive(String name, WatchingNode from) throws InterruptedException {
    for (Update update : from.newest(name).stream().toList()) {
      var unused = replica.apply(update, Entry.STORE + "event");
    }
  }

  /** Returns the newest version of a key; empty if there is none. */
  Optional<Update> newest(String name) throws InterruptedException {
    Key configKey = Key.parse(name);
    return replica.newest(configKey);
  }

  /** Returns the content as compact JSON; {@code ""} if the key is deleted or was never there. */
  String content(String name) throws InterruptedException {
    return newest(name).flatMap(Update::content).map(content -> content.compact()).orElse("");
  }

  boolean isDeleted(String name) throws InterruptedException {
    return newest(name).map(Update::isDeletion).orElse(false);
  }

  long version(String name) throws InterruptedException {
    return newest(name).map(update -> update.version().number()).orElse(-1L);
  }

  /** Returns the logged warnings. */
  List<String> warnings() {
    List<String> found = new ArrayList<>();
    for (String line : lines) {
      if (line.startsWith("WARNING ")) {
        found.add(line.substring("WARNING ".length()));
      }
    }
    return found;
  }

  @Override
  public void close() {
    watchers.forEach(SourceWatcher::releaseThread);
    client.close();
  }
}
