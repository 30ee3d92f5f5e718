package io.github.serfhandler.config.sync;

import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.config.ConfigIndex;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.Trust;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateValidator;
import io.github.serfhandler.exec.SocketStore;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.testing.RecordingLog;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Clock;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * A test node that stores the configuration of the product {@code shop} in a directory, with a peer
 * server and client.
 */
final class PeerNode {
  static final PeerSecret SECRET = PeerSecret.of("correct horse battery");

  final LocalReplica replica;
  final ConfigIndex index;
  final CurrentKeys keys;
  final RecordingLog log = new RecordingLog();

  PeerNode(Path directory, UpdateValidator validator) {
    this(directory, validator, Trust.EVERYONE);
  }

  PeerNode(Path directory, UpdateValidator validator, Trust trust) {
    Clock clock = Clock.systemUTC();
    FileStore files = new FileStore(clock, notice -> {});
    LocalStore store = new LocalStore(directory, files, clock, 1, notice -> {});
    replica = new LocalReplica(store, trust, validator);
    index = new ConfigIndex(store.facade(), clock);
    keys = new CurrentKeys(replica, index);
    replica.share(Set.of("shop"));
  }

  static Update update(String key, long version, int length) {
    JsonObject content = JsonObject.builder().put("text", "x".repeat(length)).build();
    return Update.of(new Key("shop", key), version, content);
  }

  void store(Update... updates) throws InterruptedException {
    var unused = replica.facade().applyAll(List.of(updates), "test");
    refresh();
  }

  void refresh() throws InterruptedException {
    keys.refresh();
    ConfigIndex.Refreshed unused = index.refresh(Set.of("shop"));
  }

  /** Returns the keys and versions. */
  List<String> versions() throws InterruptedException {
    refresh();
    List<String> versions = new ArrayList<>();
    index.keys("shop").forEach((key, entry) -> versions.add(key + " " + entry.version().get()));
    return versions;
  }

  PeerServer serve() {
    InetSocketAddress any = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    PeerServer server =
        new PeerServer(
            Scheduler.SYSTEM,
            Scheduler.SYSTEM.loop(Activity.CONFIG_SYNC, log),
            new PeerPort(new SocketStore()),
            any,
            SECRET,
            replica,
            index,
            keys,
            log);
    return server;
  }

  PeerFetcher fetcher(PeerServer... servers) {
    PeerFetcher fetcher =
        new PeerFetcher(
            Scheduler.SYSTEM, replica, keys, new PeerClient(SECRET), (product, problem) -> {}, log);
    List<Member> members = new ArrayList<>();
    for (PeerServer server : servers) {
      members.add(member("node" + members.size(), "" + server.address().getPort()));
    }
    fetcher.members(members, "self", "");
    return fetcher;
  }

  static Member member(String name, String port) {
    return new Member(
        name,
        InetAddress.getLoopbackAddress(),
        7946,
        Map.of("config_peer", port, "products", "shop"),
        MemberStatus.ALIVE);
  }
}
