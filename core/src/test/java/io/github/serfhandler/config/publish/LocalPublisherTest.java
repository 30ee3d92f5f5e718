package io.github.serfhandler.config.publish;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.PurgeMarker;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.ReplicaTest;
import io.github.serfhandler.config.RollbackMarker;
import io.github.serfhandler.config.StagedVersion;
import io.github.serfhandler.config.Trust;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateValidator;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.nio.file.Path;
import java.time.Clock;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class LocalPublisherTest {
  private static final Key DB = new Key("shop", "db");

  @TempDir private Path folder;
  private final List<Key> sent = new ArrayList<>();
  private LocalReplica replica;
  private LocalPublisher publisher;

  @BeforeEach
  void create() {
    replica = replica(Trust.EVERYONE);
    publisher = publisher(replica, UnaryOperator.identity());
  }

  private LocalReplica replica(Trust trust) {
    FileStore files = new FileStore(Clock.systemUTC(), notice -> {});
    UpdateValidator validator =
        update ->
            update.content().filter(content -> content.member("bad").isPresent()).isPresent()
                ? Optional.of("bad is not allowed")
                : Optional.empty();
    LocalReplica created =
        new LocalReplica(
            new LocalStore(folder, files, Clock.systemUTC(), 3, notice -> {}), trust, validator);
    created.keep("shop");
    return created;
  }

  private LocalPublisher publisher(LocalReplica to, UnaryOperator<Update> signer) {
    return new LocalPublisher(
        to,
        new Broadcaster() {
          @Override
          public void requireSendable(Update update) {
            if (update.content().orElse(JsonObject.EMPTY).member("long").isPresent()) {
              throw new TooLongException("too long");
            }
          }

          @Override
          public void send(Key key) {
            sent.add(key);
          }
        },
        signer);
  }

  private boolean publish(String json) throws InterruptedException {
    return publisher.publish(DB, Optional.of(object(json)), newest -> true, "api");
  }

  private static JsonObject object(String json) {
    return JsonValue.parse(json).asObject();
  }

  private Version newest() throws InterruptedException {
    return replica.store().newest(DB).orElseThrow();
  }

  @Test
  void refusesAChangeThatRequiresARollingUpdate() throws Exception {
    publish("{\"a\": 1}");
    FileStore files = new FileStore(Clock.systemUTC(), notice -> {});
    LocalReplica strict =
        new LocalReplica(
            new LocalStore(folder, files, Clock.systemUTC(), 3, notice -> {}),
            Trust.EVERYONE,
            ReplicaTest.ROLLING);
    strict.keep("shop");
    publisher = publisher(strict, UnaryOperator.identity());
    // Publishing the same content is allowed, because it changes nothing.
    assertThat(publish("{\"a\": 1}")).isTrue();
    assertThatThrownBy(() -> publish("{\"a\": 2}"))
        .hasMessageEndingWith("run: serf-handler config publish shop db FILE --rolling");
    assertThatThrownBy(() -> publisher.publish(DB, Optional.empty(), newest -> true, "api"))
        .hasMessageEndingWith("run: serf-handler config delete shop db --all-at-once");
    assertThat(newest().number()).isEqualTo(1);
  }

  @Test
  void storesAndSendsTheNextVersion() throws Exception {
    assertThat(publish("{\"a\": 1}")).isTrue();
    assertThat(publish("{\"a\": 2}")).isTrue();
    assertThat(newest()).isEqualTo(Version.of(2, object("{\"a\": 2}")));
    assertThat(publish("{\"a\": 2}")).isTrue();
    assertThat(sent).hasSize(2); // The last call changed nothing, so nothing was sent.
    assertThat(publisher.publish(DB, Optional.empty(), newest -> true, "api")).isTrue();
    assertThat(publisher.publish(DB, Optional.empty(), newest -> true, "api")).isTrue();
    assertThat(newest()).isEqualTo(Version.ofDeletion(3));
    assertThat(sent).hasSize(3);
    assertThat(publish("{\"a\": 2}")).isTrue();
    assertThat(newest().number()).isEqualTo(4);
  }

  private void stage(long number) throws InterruptedException {
    Update update = Update.of(DB, number, object("{\"staged\": true}"));
    replica.facade().stage(update, new StagedVersion(update.version(), 1, "0", "web1"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"{\"a\": 1}", "{\"a\": 2}"})
  void anyWriteSupersedesAStagedVersion(String value) throws Exception {
    publish("{\"a\": 1}");
    stage(3);
    assertThat(publish(value)).isTrue();
    assertThat(newest()).isEqualTo(Version.of(4, object(value)));
    assertThat(replica.store().staged(DB)).isEmpty();
  }

  @Test
  void deletesAKeyThatIsOnlyStaged() throws Exception {
    stage(2);
    assertThat(publisher.publish(DB, Optional.empty(), newest -> true, "api")).isTrue();
    assertThat(newest()).isEqualTo(Version.ofDeletion(3));
  }

  @Test
  void writesAboveEveryNumberThatIsInUse() throws Exception {
    stage(3);
    replica.facade().giveBack(DB, "");
    publish("{\"after\": \"rollback\"}");
    assertThat(newest().number()).isEqualTo(4);

    replica.apply(RollbackMarker.of(DB, Version.ofDeletion(6)), "event");
    publish("{\"after\": \"rollback elsewhere\"}");
    assertThat(newest().number()).isEqualTo(7);

    replica.apply(new PurgeMarker(DB, 10).asUpdate(10), "event");
    publish("{\"after\": \"purge\"}");
    assertThat(newest().number()).isEqualTo(11);

    replica.missed(DB, Version.of(15, JsonObject.EMPTY), "cannot fetch it");
    publish("{\"after\": \"failed fetch\"}");
    assertThat(newest().number()).isEqualTo(16);

    replica.missed(DB, Version.of(Version.MAX_NUMBER - 1, JsonObject.EMPTY), "cannot fetch it");
    publish("{\"after\": \"implausible claim\"}");
    assertThat(newest().number()).isEqualTo(17);
  }

  @Test
  void publishesOnlyIfTheConditionIsMet() throws Exception {
    Optional<JsonObject> content = Optional.of(object("{}"));
    assertThat(publisher.publish(DB, content, Optional::isPresent, "api")).isFalse();
    assertThat(publisher.publish(DB, content, Optional::isEmpty, "api")).isTrue();
    assertThat(publisher.publish(DB, content, Optional::isEmpty, "api")).isFalse();
    assertThat(sent).hasSize(1);
  }

  @Test
  void testsTheConditionAgainIfAVersionArrivesMeanwhile() throws Exception {
    publish("{\"a\": 1}");
    Optional<Version> base = Optional.of(newest());
    Predicate<Optional<Version>> condition =
        newest -> {
          assertThatCode(() -> replica.apply(Update.ofDeletion(DB, 2), "query"))
              .doesNotThrowAnyException();
          return newest.equals(base);
        };
    assertThat(publisher.publish(DB, Optional.of(object("{}")), condition, "api")).isFalse();
    assertThat(newest()).isEqualTo(Version.ofDeletion(2));
  }

  @Test
  void storesNothingThatTheNodesWouldReject() throws Exception {
    assertThatThrownBy(() -> publish("{\"bad\": 1}")).hasMessage("bad is not allowed");
    assertThatThrownBy(() -> publish("{\"long\": 1}")).isInstanceOf(TooLongException.class);
    Key other = new Key("blog", "db");
    assertThatThrownBy(() -> publisher.publish(other, Optional.empty(), newest -> true, "api"))
        .hasMessageContaining("a node of blog");
    assertThat(replica.store().newest(DB)).isEmpty();
    assertThat(sent).isEmpty();
  }

  @Test
  void signsWhereTheNodesDemandIt() throws Exception {
    SigningKey.Pair pair = SigningKey.generate("ops");
    SigningKey key = SigningKey.parse(pair.text()).withoutCluster();
    assertThat(publish("{\"a\": 1}")).isTrue();
    replica = replica(Trust.of(List.of(pair.publicKey())));
    publisher = publisher(replica, UnaryOperator.identity());
    assertThatThrownBy(() -> publish("{\"a\": 2}")).isInstanceOf(RejectedException.class);
    publisher = publisher(replica, key::sign);
    // The same content is published again, because the nodes do not accept the unsigned version.
    assertThat(publish("{\"a\": 1}")).isTrue();
    assertThat(replica.newest(DB).orElseThrow().signature()).isPresent();
  }

  @Test
  void eachKeySignsAnUnchangedValueOnce() throws Exception {
    List<SigningKey.Pair> pairs =
        List.of(SigningKey.generate("a"), SigningKey.generate("b"), SigningKey.generate("c"));
    replica = replica(Trust.of(pairs.stream().map(SigningKey.Pair::publicKey).toList()));
    for (int i = 0; i < 9; i++) {
      publisher =
          publisher(replica, SigningKey.parse(pairs.get(i % 3).text()).withoutCluster()::sign);
      assertThat(publish("{}")).isTrue();
      assertThat(replica.newest(DB).orElseThrow().version().number()).isEqualTo(Math.min(i + 1, 3));
    }
  }
}
