package io.github.serfhandler.handler;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.config.Announcement;
import io.github.serfhandler.config.Authorship;
import io.github.serfhandler.config.ConfigStatus;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.Replica;
import io.github.serfhandler.config.Trust;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateValidator;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.publish.ConfigMessage;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.handler.HandlerCall.Outcome;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.problem.legacy.ResponseToken;
import io.github.serfhandler.testing.ShopNode;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests how {@code ConfigHandler} handles configuration events and queries. */
class ConfigMessagesTest {
  private static final SigningKey.Pair ALICE = SigningKey.generate("alice");

  @TempDir Path folder;

  private final List<String> lines = new ArrayList<>();
  private final List<String> seen = new ArrayList<>();
  private final ConfigHandler handler = new ConfigHandler();
  private ShopNode node;

  @BeforeEach
  void makeNode() {
    node = node(Trust.EVERYONE);
  }

  private ShopNode node(Trust trust) {
    Clock clock = Clock.systemUTC();
    LocalStore store =
        new LocalStore(folder, new FileStore(clock, lines::add), clock, 10, lines::add);
    return new ShopNode(
        folder,
        new LocalReplica(store, trust, UpdateValidator.ACCEPT_ALL),
        (level, text) -> lines.add(level + " " + text));
  }

  private HandlerCall event(String name, byte[] payload) {
    return HandlerCall.run(handler, new UserEvent(1, name, Payload.of(payload), false), node);
  }

  private String ask(String name, byte[] payload) {
    QueryEvent query = new QueryEvent(0, 0, 1, name, Payload.of(payload));
    Payload answer = HandlerCall.run(handler, query, node).answer();
    return answer.isEmpty() ? "none" : answer.text();
  }

  private static Update update(long version) {
    return Update.of(
        new Key("shop", "db"), version, JsonObject.builder().put("n", version).build());
  }

  private Path file() {
    return folder.resolve("shop/db.json");
  }

  @Test
  void ignoresOldUpdatesAfterADeletion() {
    assertThat(ask("config_updated", ConfigMessage.of(update(3), true, false))).isEqualTo("ok");
    Update deletion = Update.ofDeletion(new Key("shop", "db"), 4);
    assertThat(ask("config_deleted", ConfigMessage.of(deletion, true, false))).isEqualTo("ok");
    assertThat(file()).doesNotExist();
    assertThat(event("config_updated", ConfigMessage.of(update(3), true, false)).outcome())
        .isEqualTo(Outcome.HANDLED);
    assertThat(ask("config_updated", ConfigMessage.of(update(4), true, false))).isEqualTo("ok");
    assertThat(file()).as("a content wins over a deletion of its version").exists();
    assertThat(ask("config_deleted", ConfigMessage.of(deletion, true, false)))
        .isEqualTo(ResponseToken.CONFLICT);
    assertThat(file()).exists();
    Update later = Update.ofDeletion(new Key("shop", "db"), 5);
    assertThat(event("config_deleted", ConfigMessage.of(later, true, false)).outcome())
        .isEqualTo(Outcome.HANDLED);
    assertThat(file()).doesNotExist();
    assertThat(event("config_updated", ConfigMessage.of(update(4), true, false)).outcome())
        .isEqualTo(Outcome.HANDLED);
    assertThat(file()).doesNotExist();
  }

  /** Two publishers have sent different contents as the same version. */
  @Test
  void tellsThePublisherWhichContentIsKept() {
    Key key = new Key("shop", "db");
    Update one = Update.of(key, 3, JsonObject.EMPTY);
    Update other = update(3);
    boolean isNewer = one.version().isNewerThan(other.version());
    byte[] kept = ConfigMessage.of(isNewer ? one : other, true, false);
    byte[] lost = ConfigMessage.of(isNewer ? other : one, true, false);
    assertThat(ask("config_updated", lost)).isEqualTo("ok");
    assertThat(ask("config_updated", kept)).isEqualTo("ok");
    assertThat(ask("config_updated", lost)).isEqualTo(ResponseToken.CONFLICT).startsWith("ok\n");
    assertThat(ask("config_updated", ConfigMessage.of(update(2), true, false))).isEqualTo("ok");
  }

  @Test
  void sendsNoResponseIfNoneIsRequested() {
    assertThat(ask("config_updated", ConfigMessage.of(update(1), false, false))).isEqualTo("none");
    assertThat(file()).exists();
  }

  @Test
  void passesAnnouncementsAndDigestsToTheListener() {
    node.replica()
        .addListener(
            new Replica.Listener() {
              @Override
              public boolean announced(Announcement announcement) {
                return seen.add(announcement.toString());
              }

              @Override
              public void digestReceived(byte[] payload) {
                seen.add(new String(payload, StandardCharsets.UTF_8));
              }
            });
    assertThat(event("config_digest", "whatever".getBytes(StandardCharsets.UTF_8)).outcome())
        .isEqualTo(Outcome.HANDLED);
    assertThat(event("config_announced", announcement(2)).outcome()).isEqualTo(Outcome.HANDLED);
    assertThat(ask("config_updated", ConfigMessage.of(update(2), true, false))).isEqualTo("ok");
    // This version is stored already.
    assertThat(event("config_announced", announcement(2)).outcome()).isEqualTo(Outcome.HANDLED);
    assertThat(seen).containsExactly("whatever", "shop/db version 2");
  }

  @Test
  void reportsThatAnnouncementsAreNotFetched() {
    assertThat(event("config_announced", announcement(2)).outcome()).isEqualTo(Outcome.HANDLED);
    assertThat(lines).anyMatch(line -> line.contains("this process cannot fetch it from peers"));
  }

  @Test
  void appliesAnAnnouncedVersionThatItHasFetchedBefore() throws Exception {
    node.replica().store().offer(update(2));
    assertThat(event("config_announced", announcement(2)).outcome()).isEqualTo(Outcome.HANDLED);
    assertThat(lines).anyMatch(line -> line.endsWith("shop/db version 2 applied"));
    assertThat(node.replica().store().newest(update(2).key())).hasValue(update(2).version());
  }

  private static byte[] announcement(long version) {
    Version revision = update(version).version();
    return ConfigMessage.of(
        new Announcement(
            new Key("shop", "db"), revision, 7, Optional.empty(), "holder", Authorship.UNKNOWN));
  }

  @Test
  void reportsPendingEffectsOnlyToPublishersThatSupportThem() {
    node.replica().effects((key, timeout) -> "the reload failed");
    assertThat(ask("config_updated", ConfigMessage.of(update(1), true, false))).isEqualTo("ok");
    assertThat(ask("config_updated", ConfigMessage.withEffects(update(2))))
        .isEqualTo("ok\npending: the reload failed");
  }

  /**
   * If a restart is only slow, a command that waits for the node keeps waiting and does not suggest
   * a rollback.
   */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void distinguishesASlowRestartFromAFailure(boolean hasFailed) {
    node.replica()
        .effects(
            new Replica.Effects() {
              @Override
              public String await(Key key, Duration timeout) {
                return "waiting for the reload of a.cfg";
              }

              @Override
              public boolean isStuck(Key key) {
                return hasFailed;
              }
            });
    assertThat(ask("config_updated", ConfigMessage.of(update(7), true, false))).isEqualTo("ok");
    byte[] question = "shop/db".getBytes(StandardCharsets.UTF_8);
    ConfigStatus answer =
        ConfigStatus.parse(ask("config_status", question).getBytes(StandardCharsets.UTF_8));
    assertThat(answer.key().orElseThrow().isPlanned()).isEqualTo(!hasFailed);
  }

  @Test
  void reportsTheStatusOfItsOwnProductsOnly() {
    assertThat(ask("config_updated", ConfigMessage.of(update(7), true, false))).isEqualTo("ok");
    byte[] question = "shop/db".getBytes(StandardCharsets.UTF_8);
    ConfigStatus answer =
        ConfigStatus.parse(ask("config_status", question).getBytes(StandardCharsets.UTF_8));
    assertThat(answer.key().orElseThrow().version()).contains(update(7).version());
    assertThat(answer.key().orElseThrow().fromStore()).isFalse();
    assertThat(ask("config_updated", ConfigMessage.of(update(8), true, true))).isEqualTo("ok");
    answer = ConfigStatus.parse(ask("config_status", question).getBytes(StandardCharsets.UTF_8));
    assertThat(answer.key().orElseThrow().fromStore()).isTrue();
    for (String other : List.of("other", "other/db", "{\"p\":\"other\"}")) {
      assertThat(ask("config_status", other.getBytes(StandardCharsets.UTF_8))).isEqualTo("none");
    }
    ConfigStatus all =
        ConfigStatus.parse(ask("config_status", new byte[0]).getBytes(StandardCharsets.UTF_8));
    assertThat(all.products()).hasSize(1);
    for (String invalid : List.of("shop/../db", "{\"p\":\"shop\",\"k\":\"../db\"}", "{\"p\":")) {
      assertThat(ask("config_status", invalid.getBytes(StandardCharsets.UTF_8)))
          .startsWith("error: ");
    }
  }

  @Test
  void aReplayOfAnOldSignedUpdateChangesNothing() {
    node = node(Trust.of(List.of(ALICE.publicKey())));
    SigningKey key = SigningKey.parse(ALICE.text());
    byte[] old = ConfigMessage.of(key.sign(update(1)), true, false);
    byte[] newest = ConfigMessage.of(key.sign(update(2)), true, false);
    assertThat(ask("config_updated", old)).isEqualTo("ok");
    assertThat(ask("config_updated", newest)).isEqualTo("ok");
    assertThat(ask("config_updated", old)).isEqualTo("ok");
    assertThat(file()).content().contains("\"_version\": 2");
    assertThat(
            ask(
                "config_deleted",
                ConfigMessage.of(Update.ofDeletion(new Key("shop", "db"), 9), true, false)))
        .startsWith("error: not signed");
    assertThat(file()).content().contains("\"_version\": 2");
  }

  @Test
  void logsARepeatedRejectionOnce() {
    for (int i = 0; i < 10; i++) {
      assertThat(ask("config_updated", "{}".getBytes(StandardCharsets.UTF_8)))
          .isEqualTo("error: p is missing");
    }
    assertThat(lines.stream().filter(line -> line.startsWith("WARNING"))).hasSize(1);
    assertThat(handler.rejected()).isEqualTo(10);
  }

  @Test
  void logsEachRejectedVersionOnce() {
    node = node(Trust.of(List.of(ALICE.publicKey())));
    for (int i = 0; i < 3; i++) {
      event("config_updated", ConfigMessage.of(update(1), true, false));
      event("config_updated", ConfigMessage.of(update(2), true, false));
      event("config_announced", announcement(3));
    }
    assertThat(lines.stream().filter(line -> line.startsWith("WARNING")))
        .extracting(line -> line.split(", ", 2)[0])
        .containsExactly(
            "WARNING ConfigHandler: config_updated shop/db version 1 rejected: not signed",
            "WARNING ConfigHandler: config_updated shop/db version 2 rejected: not signed",
            "WARNING ConfigHandler: config_announced shop/db version 3 rejected: not signed");
  }
}
