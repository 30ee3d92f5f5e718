package io.github.serfhandler.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonObject;
import java.nio.file.Path;
import java.time.Clock;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests which signatures a node accepts on updates. */
class TrustTest {
  private static final SigningKey.Pair ALICE = SigningKey.generate("alice");
  private static final SigningKey.Pair BOB = SigningKey.generate("bob");
  private static final SigningKey.Pair MALLORY = SigningKey.generate("mallory");
  private static final Trust TRUST = Trust.of(List.of(ALICE.publicKey(), BOB.publicKey()));

  private static Update update(long version, String user) {
    return Update.of(new Key("p", "k"), version, JsonObject.builder().put("user", user).build());
  }

  private static Update signed(SigningKey.Pair by, Update update) {
    return SigningKey.parse(by.text()).sign(update);
  }

  private static Optional<String> check(Trust trust, Update update) {
    return trust.check(update.key(), update.version(), update.signature());
  }

  @Test
  void acceptsUnsignedUpdatesWithoutKeys() {
    assertThat(check(Trust.EVERYONE, update(1, "x"))).isEmpty();
    assertThat(check(Trust.of(List.of()), signed(MALLORY, update(1, "x")))).isEmpty();
    assertThat(Trust.EVERYONE.requiresSignature()).isFalse();
  }

  @Test
  void returnsTheSigner() {
    assertThat(check(TRUST, signed(BOB, update(1, "x")))).contains("bob");
    assertThat(check(TRUST, signed(ALICE, Update.ofDeletion(new Key("p", "k"), 7))))
        .contains("alice");
  }

  /** Nodes trust both keys while the publisher rotates its signing key. */
  @Test
  void replacesAKeyWithoutRejectingUpdates() {
    Trust before = Trust.of(List.of(ALICE.publicKey()));
    Trust after = Trust.of(List.of(BOB.publicKey()));
    Update old = signed(ALICE, update(1, "x"));
    Update next = signed(BOB, update(2, "x"));
    assertThat(check(before, old)).contains("alice");
    assertThat(check(TRUST, old)).contains("alice");
    assertThat(check(TRUST, next)).contains("bob");
    assertThat(check(after, next)).contains("bob");
    assertThatThrownBy(() -> check(after, old)).isInstanceOf(RejectedException.class);
  }

  @Test
  void rejectsUnsignedUpdatesAndUnknownSigners() {
    assertThatThrownBy(() -> check(TRUST, update(1, "x")))
        .isInstanceOf(RejectedException.class)
        .hasMessageContaining("not signed, and this node accepts only");
    assertThatThrownBy(() -> check(TRUST, signed(MALLORY, update(1, "x"))))
        .isInstanceOf(RejectedException.class)
        .hasMessageContaining("not signed by a key that this node trusts");
  }

  @Test
  void rejectsTheSignatureOfAnotherUpdate() {
    Update update = signed(ALICE, update(5, "x"));
    String signature = update.signature().orElseThrow();
    List<Update> forged = new ArrayList<>();
    forged.add(update(6, "x").withSignature(signature));
    forged.add(update(5, "y").withSignature(signature));
    forged.add(Update.ofDeletion(new Key("p", "k"), 5).withSignature(signature));
    JsonObject content = update.content().orElseThrow();
    forged.add(Update.of(new Key("p", "k2"), 5, content).withSignature(signature));
    forged.add(Update.of(new Key("p2", "k"), 5, content).withSignature(signature));
    for (Update one : forged) {
      assertThatThrownBy(() -> check(TRUST, one)).isInstanceOf(RejectedException.class);
    }
  }

  @Test
  void rejectsAnUpdateSignedForAnotherCluster(@TempDir Path folder) {
    FileStore store = new FileStore(Clock.systemUTC(), notice -> {});
    SigningKey key = SigningKey.parse(ALICE.text());
    SigningKey production = key.forCluster(ClusterIdentity.of("production").known().orElseThrow());
    Update first = production.sign(update(1, "x"));
    Update staging =
        key.forCluster(ClusterIdentity.of("staging").known().orElseThrow()).sign(update(2, "y"));
    List<PublicKey> keys = List.of(ALICE.publicKey());
    Trust named = Trust.of(keys, ClusterIdentity.of("production"));
    Trust remembering = Trust.of(keys, ClusterIdentity.remembered(folder, store));
    // A new instance has the same state as after a restart.
    Trust restarted = Trust.of(keys, ClusterIdentity.remembered(folder, store));
    for (Trust trust : List.of(named, remembering, restarted)) {
      assertThat(check(trust, first)).contains("alice");
      assertThatThrownBy(() -> check(trust, staging))
          .isInstanceOf(RejectedException.class)
          .hasMessageContaining("signed for another cluster");
      assertThat(trust.cluster()).isEqualTo(ClusterIdentity.of("production").known());
    }
    // The signature also covers the cluster ID.
    String signature = staging.signature().orElseThrow();
    String forged = ClusterIdentity.of("production").known().orElseThrow() + signature.substring(8);
    assertThatThrownBy(() -> check(named, staging.withSignature(forged)))
        .hasMessageContaining("not signed by a key");
  }

  /**
   * The signatures were made by commit 67d2ff01 with the private key that matches the public key in
   * this test.
   */
  @Test
  void acceptsLegacySignaturesUnlessTheClusterHasAName(@TempDir Path folder) {
    List<PublicKey> ops =
        List.of(PublicKey.parse("ops:v0MFjGQrHDrOwNk4kwSWvOiAqj8RXnlFuBPaX0v8cKk"));
    Key key = new Key("shop", "db");
    Update content =
        Update.of(key, 3, JsonObject.builder().put("port", 5432).build())
            .withSignature(
                "tF2q-5auXwkm5dDQpqrk_0l1FDsuzS_iqpsNofhEoQ3v_ouv1RqMgd8Gfl_kIGUJSxNAqaL4sTKNJySLBVF0BQ");
    Update deletion =
        Update.ofDeletion(key, 4)
            .withSignature(
                "-yR9QVflw1tJ5_Cdw9nfeepio90A4njyoORjNaPSQCnccKNhLxTW2uXQ2-DQkq2WbMF4UdfnfiD-LvEhtyvoCQ");
    ClusterIdentity remembered = ClusterIdentity.remembered(folder, Updates.files());
    ClusterIdentity knowsItsCluster =
        ClusterIdentity.remembered(folder.resolve("2"), Updates.files());
    assertThat(knowsItsCluster.accepts(ClusterIdentity.random())).isTrue();
    for (Update update : List.of(content, deletion)) {
      assertThat(check(Trust.of(ops), update)).contains("ops");
      assertThat(check(Trust.of(ops, remembered), update)).contains("ops");
      assertThat(check(Trust.of(ops, knowsItsCluster), update)).contains("ops");
      // The update could come from any cluster that trusts the key.
      assertThatThrownBy(() -> check(Trust.of(ops, ClusterIdentity.of("production")), update))
          .isInstanceOf(RejectedException.class)
          .hasMessageContaining("signed without a cluster name");
    }
    assertThat(remembered.known()).isEmpty();
    Update forged = content.withNumber(5).withSignature(content.signature());
    assertThatThrownBy(() -> check(Trust.of(ops, remembered), forged))
        .hasMessageContaining("not signed by a key");
  }

  @Test
  void signsInTheFirstFormat() {
    Update update = SigningKey.parse(ALICE.text()).withoutCluster().sign(update(1, "x"));
    assertThat(update.signature().orElseThrow()).hasSize(86);
    assertThat(check(TRUST, update)).contains("alice");
    // A cluster ID can neither be added to a signature of the first format nor removed from a
    // signature that has one.
    String cluster = ClusterIdentity.of("production").known().orElseThrow();
    Update named = update.withSignature(cluster + update.signature().orElseThrow());
    assertThatThrownBy(() -> check(TRUST, named)).hasMessageContaining("not signed by a key");
    Update signed = signed(ALICE, update(1, "x"));
    Update shortened = signed.withSignature(signed.signature().orElseThrow().substring(8));
    assertThatThrownBy(() -> check(TRUST, shortened)).hasMessageContaining("not signed by a key");
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "a", "=", "...", "\n"})
  void rejectsMalformedSignatures(String text) {
    assertThatThrownBy(() -> update(1, "x").withSignature(text))
        .isInstanceOf(RejectedException.class)
        .hasMessageContaining("not a valid signature");
  }

  @Test
  void rejectsInvalidSignatures() {
    for (String letter : List.of("A", "_", "9")) {
      Update update = update(1, "x").withSignature(letter.repeat(94));
      assertThatThrownBy(() -> check(TRUST, update)).isInstanceOf(RejectedException.class);
    }
  }

  @Test
  void readsWhatItWrites() {
    PublicKey key = PublicKey.parse(ALICE.publicKey().text());
    assertThat(key.text()).isEqualTo(ALICE.publicKey().text()).startsWith("alice:").hasSize(6 + 43);
    assertThat(check(Trust.of(List.of(key)), signed(ALICE, update(1, "x")))).contains("alice");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"", "alice", ":", "alice:", "alice:AAAA", "..:AAAA", "alice:!", "a b:AAAA"})
  void rejectsInvalidPublicKeys(String text) {
    assertThatThrownBy(() -> PublicKey.parse(text))
        .isInstanceOfAny(IllegalArgumentException.class, RejectedException.class);
  }

  @Test
  void rejectsAnInvalidPrivateKeyWithoutShowingIt() {
    String secret = ALICE.text().substring(ALICE.text().indexOf(':') + 1).strip();
    for (String text :
        List.of("", "x", secret, "serf-handler private key\nalice" + secret, ALICE.text() + "x")) {
      assertThatThrownBy(() -> SigningKey.parse(text))
          .isInstanceOf(IllegalArgumentException.class)
          .hasNoCause()
          .hasMessageNotContaining(secret.substring(0, 8));
    }
    assertThat(SigningKey.parse(ALICE.text())).hasToString("the private key alice");
    assertThat(ALICE.toString()).isEqualTo("alice");
  }
}
