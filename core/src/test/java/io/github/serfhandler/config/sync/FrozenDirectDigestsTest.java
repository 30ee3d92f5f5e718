package io.github.serfhandler.config.sync;

import static io.github.serfhandler.testing.FrozenMessages.SIXTH;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.config.ConfigIndex;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.Trust;
import io.github.serfhandler.config.UpdateValidator;
import io.github.serfhandler.config.publish.Publisher;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.exec.SocketStore;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.testing.Budgets;
import io.github.serfhandler.testing.FrozenMessages.Message;
import io.github.serfhandler.testing.FrozenPeer;
import io.github.serfhandler.testkit.FakeAgent;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Replays the direct comparison of the configuration with which a released node starts. */
@Timeout(60)
class FrozenDirectDigestsTest {
  @TempDir Path confDir;

  /** Returns the message that m2 would send in place of one from m1. Neither has any keys. */
  private static JsonObject reversed(Message received) {
    JsonObject json = FrozenPeer.reversed(received);
    // A node names itself in a digest only if it has a peer port.
    String digest = json.required("body").asText().replace("\"n\":\"m1\",", "");
    return json.with("body", JsonValue.of(digest));
  }

  @Test
  void sendsTheSameRequestAndResponse() throws InterruptedException {
    Message request = SIXTH.find("node_peer", "direct", "\"topic\":\"digest_request\"");
    Message response = SIXTH.find("node_peer", "direct", "\"topic\":\"digest\"");
    List<Member> members =
        SIXTH.members().stream().filter(one -> one.name().matches("m[12]")).toList();
    FrozenPeer peer = new FrozenPeer("m2", members);
    Clock clock = Clock.systemUTC();
    FileStore files = new FileStore(clock, notice -> {});
    LocalStore store = new LocalStore(confDir, files, clock, 1, notice -> {});
    try (FakeAgent agent = FakeAgent.start();
        SerfClient client =
            SerfClient.open(SerfClientOptions.builder().address(agent.address()).build());
        ConfigSync sync =
            new ConfigSync(
                Scheduler.SYSTEM,
                new SyncSettings(
                    Duration.ofMinutes(1),
                    Publisher.Limits.DEFAULT,
                    Optional.empty(),
                    Optional.empty()),
                new PeerPort(new SocketStore()),
                new LocalReplica(store, Trust.EVERYONE, UpdateValidator.ACCEPT_ALL),
                new ConfigIndex(store.facade(), clock),
                client,
                Budgets.unlimited(),
                peer.messages(),
                () -> false,
                () -> false,
                files,
                confDir,
                System.getLogger("test"))) {
      ProductSubscription shop = ProductSubscription.of(List.of("shop"), List.of());
      Catalog catalog = Catalog.of(members);
      Snapshot snapshot = new Snapshot("m2", catalog, catalog.view(shop), Map.of(), Map.of(), shop);
      sync.passed(
          new PassResult(snapshot, List.of(), List.of(), List.of(), List.of(), Optional.empty()));
      assertThat(peer.nextSent()).isEqualTo(reversed(request));

      peer.receive(response);
      peer.receive(request);

      // The node repeats its request until it has processed the response.
      JsonObject sent = peer.nextSent();
      while (sent.equals(reversed(request))) {
        sent = peer.nextSent();
      }
      assertThat(sent).isEqualTo(reversed(response));
    }
  }
}
