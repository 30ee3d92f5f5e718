package io.github.serfhandler.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.config.ConfigStatus.KeyStatus;
import io.github.serfhandler.config.UpdateResult.Result;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

public class ReplicaTest implements Replica.Listener {
  @TempDir Path confDir;
  private final List<String> changes = new ArrayList<>();

  private LocalReplica replica(Trust trust, UpdateValidator gate) {
    FileStore files = new FileStore(Clock.systemUTC(), notice -> {});
    LocalReplica replica =
        new LocalReplica(
            new LocalStore(confDir, files, Clock.systemUTC(), 3, notice -> {}), trust, gate);
    replica.addListener(this);
    return replica;
  }

  private static Update update(long version) {
    return Update.of(new Key("shop", "db"), version, JsonObject.EMPTY);
  }

  private static Optional<KeyStatus> status(LocalReplica replica) throws InterruptedException {
    return replica.status("shop/db", Set.of("shop")).orElseThrow().key();
  }

  @Override
  public void received(Key key, Version version) {
    changes.add("received " + version.number());
  }

  @Override
  public void changed(Key key, Version version) {
    changes.add("changed to " + version.number());
  }

  @Override
  public void rejected(Key key, Version version, String reason) {
    changes.add("rejected " + version.number() + ": " + reason);
  }

  /**
   * A validator that accepts every update and requires rolling updates for keys named {@code db}.
   */
  public static final UpdateValidator ROLLING =
      new UpdateValidator() {
        @Override
        public Optional<String> rejection(Update update) {
          return Optional.empty();
        }

        @Override
        public boolean requiresRollout(Key key) {
          return key.name().equals("db");
        }
      };

  @Test
  void reportsWhetherItRequiresRollingUpdatesButAcceptsAllUpdates() throws Exception {
    LocalReplica replica = replica(Trust.EVERYONE, ROLLING);
    for (String key : List.of("shop/db", "shop/web")) {
      ConfigStatus status = replica.status(key, Set.of("shop")).orElseThrow();
      assertThat(ConfigStatus.parse(status.payload())).isEqualTo(status);
      assertThat(status.isRolling()).isEqualTo(key.equals("shop/db"));
      assertThat(status.knowing(Version.ofDeletion(1))).isEqualTo(status);
    }
    assertThat(replica.apply(update(2), "event").changed()).isTrue();
  }

  @Test
  void notifiesListenersOfReceivedUpdatesAndChanges() throws Exception {
    LocalReplica replica = replica(Trust.EVERYONE, UpdateValidator.ACCEPT_ALL);
    assertThat(replica.received(update(2), "event").changed()).isTrue();
    assertThat(replica.received(update(1), "event").changed()).isFalse();
    assertThat(replica.apply(update(3), "store").changed()).isTrue();
    assertThat(changes).containsExactly("received 2", "changed to 2", "received 1", "changed to 3");
  }

  @Test
  void validatesOnlyNewUpdatesAndRemembersRejections() throws Exception {
    List<Long> asked = new ArrayList<>();
    LocalReplica replica =
        replica(
            Trust.EVERYONE,
            update -> {
              asked.add(update.version().number());
              return update.version().number() > 2 ? Optional.of("too new") : Optional.empty();
            });
    replica.apply(update(2), "event");
    replica.apply(update(2), "event");
    assertThatThrownBy(() -> replica.apply(update(3), "event"))
        .isInstanceOf(RejectedException.class)
        .hasMessage("too new");
    assertThat(replica.facade().applyAll(List.of(update(3), update(1)), "peer").values())
        .extracting(UpdateResult::result)
        .containsExactlyInAnyOrder(Result.REJECTED, Result.OLDER_OR_EQUAL);
    assertThat(asked).containsExactly(2L, 3L, 3L);
    assertThat(changes).contains("rejected 3: too new").doesNotContain("changed to 3");
    assertThat(status(replica)).flatMap(KeyStatus::version).map(Version::number).hasValue(2L);
    assertThat(status(replica).flatMap(KeyStatus::rejected)).hasValue(3L);
    assertThat(status(replica).map(KeyStatus::reason)).hasValue("too new");
  }

  @Test
  void reportsALongVersionThatItCannotFetchAsRejected() throws Exception {
    LocalReplica replica = replica(Trust.EVERYONE, UpdateValidator.ACCEPT_ALL);
    Update update = update(4);
    Announcement announcement =
        new Announcement(
            update.key(), update.version(), 2000, Optional.empty(), "node1", Authorship.UNKNOWN);
    assertThatThrownBy(() -> replica.announced(announcement))
        .isInstanceOf(RejectedException.class)
        .hasMessageContaining("peer.secret_file");
    assertThat(status(replica).flatMap(KeyStatus::rejected)).hasValue(4L);
    replica.apply(update, "peer");
    assertThat(status(replica).flatMap(KeyStatus::rejected)).isEmpty();
    assertThat(status(replica).flatMap(KeyStatus::previous)).isEmpty();
    replica.apply(
        Update.of(update.key(), 6, JsonObject.EMPTY.with("port", JsonValue.of(1))), "peer");
    assertThat(status(replica).flatMap(KeyStatus::previous)).hasValue(4L);
  }

  @Test
  void saysWhyItDoesNotHaveAVersionYet() throws Exception {
    LocalReplica replica = replica(Trust.EVERYONE, UpdateValidator.ACCEPT_ALL);
    replica.missed(update(4).key(), update(4).version(), "the secret is wrong");
    assertThat(status(replica))
        .hasValueSatisfying(key -> {
          assertThat(key.reason()).isEqualTo("the secret is wrong");
          assertThat(key.rejected()).isEmpty();
          assertThat(key.drift()).isEqualTo("missing");
        });
    assertThat(product(replica)).isEqualTo("db version 4: the secret is wrong");
    replica.apply(update(4), "peer");
    assertThat(status(replica).map(KeyStatus::reason)).hasValue("");
    assertThat(product(replica)).isEmpty();
  }

  @Test
  void namesAKeyOfAProductThatIsNotInEffect() throws Exception {
    LocalReplica replica =
        replica(
            Trust.EVERYONE,
            update -> update.version().number() > 4 ? Optional.of("too new") : Optional.empty());
    replica.apply(update(4), "event");
    replica.effects((key, timeout) -> "the reload of a.cfg failed");
    assertThat(product(replica)).isEqualTo("db: the reload of a.cfg failed");
    assertThatThrownBy(() -> replica.apply(update(5), "event"))
        .isInstanceOf(RejectedException.class);
    assertThat(product(replica)).isEqualTo("db version 5: too new");
  }

  private static String product(LocalReplica replica) throws InterruptedException {
    byte[] answer = replica.answerStatus("shop", Set.of("shop")).orElseThrow();
    return ConfigStatus.parse(answer).products().get(0).reason();
  }

  @Test
  void rejectsUnsignedUpdatesFromEventsAndPeers() throws Exception {
    SigningKey.Pair pair = SigningKey.generate("ops");
    LocalReplica replica = replica(Trust.of(List.of(pair.publicKey())), UpdateValidator.ACCEPT_ALL);
    assertThatThrownBy(() -> replica.apply(update(1), "event"))
        .isInstanceOf(RejectedException.class);
    assertThat(replica.facade().applyAll(List.of(update(1)), "peer").values())
        .allMatch(UpdateResult::isError);
    assertThat(changes).isEmpty();
    assertThat(status(replica).map(KeyStatus::reason).orElse("")).startsWith("not signed");
    assertThat(product(replica)).isEmpty();
    Update signed = SigningKey.parse(pair.text()).sign(update(1));
    assertThat(replica.facade().applyAll(List.of(signed), "peer").values())
        .allMatch(UpdateResult::changed);
    assertThat(status(replica).map(KeyStatus::reason)).hasValue("");
  }

  @Test
  void readsTheStatusFromFilesNotFromTheIndex() throws Exception {
    LocalReplica replica = replica(Trust.EVERYONE, UpdateValidator.ACCEPT_ALL);
    replica.useIndex(new ConfigIndex(replica.store().facade(), Clock.systemUTC()));
    assertThat(status(replica)).isEmpty();
    replica.apply(update(7), "event");
    assertThat(status(replica)).flatMap(KeyStatus::version).map(Version::number).hasValue(7L);
  }

  @Test
  @SuppressWarnings("try") // The body does not reference the lock.
  void reportsAFetchWhileItsChangeSetLocksTheIndexOut() throws Exception {
    FileStore files = new FileStore(Clock.systemUTC(), notice -> {});
    LocalStore impatient =
        new LocalStore(
            new ConfigFiles(confDir, files, OptionalInt.empty()),
            Duration.ofMillis(20),
            KeyLimit.MAX,
            Clock.systemUTC(),
            3,
            notice -> {});
    LocalReplica replica = new LocalReplica(impatient, Trust.EVERYONE, UpdateValidator.ACCEPT_ALL);
    ConfigIndex index = new ConfigIndex(impatient.facade(), Clock.systemUTC());
    replica.useIndex(index);
    replica.apply(update(1), "event");
    try (ConfigLock held = new ConfigLock(confDir, files, ConfigLock.TIMEOUT).acquire()) {
      Files.write(confDir.resolve("shop/db.json"), update(2).fileBytes());
      var refresh = new FutureTask<>(() -> index.refresh(Set.of("shop")));
      new Thread(refresh).start();
      assertThat(refresh.get().problems()).singleElement().asString().contains("cannot lock");
    }
    Update set = ChangeSetId.random(2).asUpdate("shop");
    assertThatThrownBy(() -> replica.status("shop", Set.of("shop")))
        .hasMessageContaining("cannot lock");
    replica.useFetches(
        List.of(
            new Announcement(
                set.key(), set.version(), 2, Optional.empty(), "peer", Authorship.UNKNOWN)));
    assertThat(replica.status(set.key().toString(), Set.of("shop")).orElseThrow().key())
        .hasValueSatisfying(key -> assertThat(key.isFetching()).isTrue());
  }

  @Test
  void reportsTheVersionOfAFileWithoutARecord() throws Exception {
    LocalReplica replica = replica(Trust.EVERYONE, UpdateValidator.ACCEPT_ALL);
    Files.createDirectories(confDir.resolve("shop"));
    Files.write(confDir.resolve("shop/db.json"), update(12).fileBytes());
    assertThat(status(replica))
        .hasValueSatisfying(key -> {
          assertThat(key.version()).contains(update(12).version());
          assertThat(key.drift()).isEqualTo("unmanaged");
        });
  }
}
