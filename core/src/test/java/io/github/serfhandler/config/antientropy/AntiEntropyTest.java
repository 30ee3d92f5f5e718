package io.github.serfhandler.config.antientropy;

import static io.github.serfhandler.config.antientropy.Revisions.revision;
import static io.github.serfhandler.config.antientropy.Simulation.SECOND;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.antientropy.KeyTable.KeySum;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests how a single node reacts to anti-entropy messages. */
class AntiEntropyTest implements PlainNetwork {
  private static final String PRODUCT = "product1";

  private final AntiEntropy convergence =
      new AntiEntropy(AntiEntropySettings.DEFAULT, this, new SplittableRandom(1));
  private final List<Digest> digests = new ArrayList<>();
  private final List<byte[]> payloads = new ArrayList<>();
  private final List<String> repairs = new ArrayList<>();
  private final List<String> pulls = new ArrayList<>();
  private boolean failing;
  private boolean hasPeers;
  private int directRequests;
  private String self = "";
  private long now = 100 * SECOND;

  AntiEntropyTest() {
    convergence.clusterSize(3);
    convergence.subscribe(Set.of(PRODUCT), now);
  }

  @Test
  void sendsDigestsLessAndLessOften() {
    holds("a", revision(1, "x"));
    pass(150);
    assertThat(digests).hasSizeBetween(7, 8);
    assertThat(digests.get(0)).isEqualTo(list(line("a", revision(1, "x"))));
  }

  @Test
  void sendsNoDigestIfAnotherNodeSendsTheSame() {
    holds("a", revision(1, "x"));
    for (int i = 0; i < 100; i++) {
      receive(list(line("a", revision(1, "x"))));
      pass(0.3);
    }
    assertThat(digests).isEmpty();
    assertThat(isOutOfSync()).isFalse();
  }

  @Test
  void pullsWhatItMissedWithoutABroadcast() {
    holds("a", revision(1, "x"));
    byte[] newer = direct(line("a", revision(2, "y")));
    respondToNextRequest(newer);
    assertThat(pulls).containsExactly("peer");

    holds("a", revision(2, "y"));
    respondToNextRequest(newer);
    pass(20);

    assertThat(digests).isEmpty();
    assertThat(pulls).hasSize(1);
  }

  @ParameterizedTest
  @CsvSource({"3, 1, 0", "3, 100, 1", "1000, 100, 0"})
  void asksOthersToPullOnlyABacklogThatIsWorthIt(int nodes, int changes, int requests) {
    self = "me";
    convergence.clusterSize(nodes);
    for (int i = 0; i < changes; i++) {
      holds("k" + i, revision(1, "x"));
      convergence.broadcast(PRODUCT, "k" + i, now);
    }
    pass(60);
    assertThat(digests).filteredOn(digest -> digest.items().isEmpty()).hasSize(requests);
    assertThat(repairs).as("nodes without a peer port need gossip").hasSize(changes);
  }

  @Test
  void pullsTheBacklogOfAnotherNode() {
    receive(new Digest(PRODUCT, "peer", false, List.of()));
    assertThat(pulls).containsExactly("peer");
  }

  @Test
  void usesGossipIfThePullHasNoEffect() {
    holds("a", revision(1, "x"));
    byte[] newer = direct(line("a", revision(2, "y")));
    respondToNextRequest(newer);
    respondToNextRequest(newer);
    pass(2);

    assertThat(pulls).hasSize(1);
    assertThat(digests).contains(list(line("a", revision(1, "x"))));
  }

  @Test
  void doesNotPullFromANodeThatIsBehind() {
    holds("a", revision(2, "y"));
    holds("b", revision(1, "x"));
    respondToNextRequest(direct(line("a", revision(1, "x"))));

    assertThat(pulls).isEmpty();
    assertThat(isOutOfSync()).isTrue();
  }

  @Test
  void learnsFromADirectRequestThatAnotherNodeHasCaughtUp() {
    holds("a", revision(2, "y"));
    receive(list());
    assertThat(convergence.digestRequested(direct())).isPresent();
    assertThat(isOutOfSync()).isTrue();

    assertThat(convergence.digestRequested(direct(line("a", revision(2, "y"))))).isPresent();

    assertThat(isOutOfSync()).isFalse();
  }

  private void respondToNextRequest(byte[] response) {
    hasPeers = true;
    int before = directRequests;
    for (int i = 0; i < 100 && directRequests == before; i++) {
      pass(0.1);
    }
    assertThat(directRequests).isEqualTo(before + 1);
    convergence.directDigestReceived(response, now, (product, hasAll) -> {});
  }

  private static byte[] direct(KeyDigest... lines) {
    return new Digest(
            PRODUCT, false, Optional.of(KeySum.NONE), "peer", false, false, list(lines).items())
        .payload();
  }

  @Test
  void repairsMissingAndOldRevisionsOfOthers() {
    holds("a", revision(2, "x"));
    holds("b", Version.ofDeletion(2));
    pass(5);
    receive(list(line("a", revision(1, "y"))));
    assertThat(isOutOfSync()).isTrue();
    pass(2);
    assertThat(repairs).containsExactlyInAnyOrder("a", "b");
  }

  @Test
  void sendsARepairAgainOnRequestAfterAFailure() {
    holds("a", revision(2, "x"));
    pass(5);
    receive(list());
    failing = true;
    assertThatThrownBy(() -> pass(2)).hasMessage("no network");
    assertThat(convergence.nextDeadline()).isGreaterThan(now);
    failing = false;
    pass(2);
    assertThat(repairs).isEmpty();
    receive(list());
    pass(2);
    assertThat(repairs).containsExactly("a");
  }

  @Test
  void sendsARejectedRevisionLessAndLessOften() {
    holds("a", revision(2, "x"));
    pass(5);
    for (int i = 0; i < 30; i++) {
      receive(list(line("a", revision(1, "x"))));
      pass(1);
    }
    assertThat(repairs).hasSize(5);
  }

  /** After a restart, the other node may have different rules that accept the version. */
  @Test
  void sendsARejectedRevisionAgainWhenTheOtherNodeHasStarted() {
    holds("a", revision(2, "x"));
    pass(5);
    Digest old = list(line("a", revision(1, "x")));
    for (int i = 0; i < 30; i++) {
      receive(old);
      pass(1);
    }
    repairs.clear();
    Digest first =
        new Digest(
            PRODUCT, false, Optional.empty(), "", false, /* hasStarted= */ true, old.items());
    receive(first);
    pass(1);
    assertThat(repairs).containsExactly("a");
    // Another node has just sent the version, so the first digests trigger no repair.
    repairs.clear();
    for (int i = 0; i < 10; i++) {
      convergence.updateReceived(PRODUCT, "a", revision(2, "x"), now);
    }
    receive(first);
    pass(3);
    receive(old);
    pass(1);
    assertThat(repairs).containsExactly("a");
  }

  @Test
  void saysAFewTimesThatItHasStarted() {
    holds("a", revision(2, "x"));
    pass(1);
    assertThat(Digest.parse(payloads.get(0)).hasStarted()).isTrue();
    pass(10_000);
    assertThat(payloads.stream().filter(payload -> Digest.parse(payload).hasStarted())).hasSize(3);
  }

  @Test
  void repairsNothingThatAnotherNodeHasJustRepaired() {
    holds("a", revision(2, "x"));
    pass(5);
    receive(list());
    convergence.updateReceived(PRODUCT, "a", revision(2, "x"), now);
    pass(2);
    assertThat(repairs).isEmpty();
    // A later list in which the revision is still missing.
    receive(list());
    pass(2);
    assertThat(repairs).containsExactly("a");
  }

  @Test
  void doesNotCountAnOlderUpdateAsARepair() {
    holds("a", revision(2, "x"));
    pass(5);
    receive(list());
    convergence.updateReceived(PRODUCT, "a", revision(1, "x"), now);
    pass(2);
    assertThat(repairs).containsExactly("a");
  }

  @Test
  void aWriteOvertakesTheRepairsForAnEmptyNode() {
    IntStream.range(0, 100).forEach(i -> holds("key" + i, revision(1, "x")));
    pass(5);
    receive(list());
    pass(1);
    assertThat(repairs).hasSizeBetween(1, 20);

    holds("written", revision(1, "x"));
    convergence.broadcastFirst(PRODUCT, "written", now);
    pass(0.01);
    assertThat(repairs).contains("written");
  }

  @Test
  void broadcastsAKeyUnlessAnotherNodeDoes() {
    holds("a", revision(1, "x"));
    holds("b", revision(1, "x"));
    convergence.broadcast(PRODUCT, "a", now);
    convergence.broadcast(PRODUCT, "a", now);
    convergence.broadcast(PRODUCT, "b", now);
    convergence.broadcast(PRODUCT, "unknown", now);
    convergence.updateReceived(PRODUCT, "b", revision(1, "x"), now);
    pass(1);
    assertThat(repairs).containsExactly("a");
  }

  @Test
  void whoWasFirstBroadcastsTheNextChangesAtOnceAndInOrder() {
    broadcastsFirst();
    List<String> names = IntStream.range(0, 16).mapToObj(i -> "key" + i).toList();
    names.forEach(name -> holds(name, revision(1, "x")));
    names.forEach(name -> convergence.broadcast(PRODUCT, name, now));
    convergence.broadcast(PRODUCT, "key0", now);
    pass(0.01);
    assertThat(repairs).isEqualTo(names);
  }

  @Test
  void limitsTheRateOfManyChanges() {
    broadcastsFirst();
    for (int i = 0; i < 100; i++) {
      holds("key" + i, revision(1, "x"));
      convergence.broadcast(PRODUCT, "key" + i, now);
    }
    pass(5);
    assertThat(repairs)
        .hasSizeBetween(16 + 4 * AntiEntropySettings.RATE, 17 + 5 * AntiEntropySettings.RATE);
  }

  @Test
  void waitsForTheOthersAgainAfterAnotherNodeHasSentTheSame() {
    broadcastsFirst();
    holds("a", revision(2, "x"));
    convergence.broadcast(PRODUCT, "a", now);
    pass(0.01);
    assertThat(repairs).containsExactly("a");
    receivesBack("a", revision(2, "x"));
    convergence.updateReceived(PRODUCT, "a", revision(2, "x"), now);
    holds("a", revision(3, "x"));
    convergence.broadcast(PRODUCT, "a", now);
    convergence.updateReceived(PRODUCT, "a", revision(3, "x"), now);
    pass(1);
    assertThat(repairs).containsExactly("a");
  }

  private void broadcastsFirst() {
    holds("a", revision(1, "x"));
    convergence.broadcast(PRODUCT, "a", now);
    pass(1);
    receivesBack("a", revision(1, "x"));
    repairs.clear();
  }

  private void receivesBack(String key, Version revision) {
    assertThat(repairs).contains(key);
    convergence.updateReceived(PRODUCT, key, revision, now);
  }

  @Test
  void requestsMissingRevisions() {
    holds("a", revision(1, "x"));
    pass(200);
    digests.clear();
    receive(list(line("a", revision(2, "x"))));
    pass(0.6);
    assertThat(digests).containsExactly(list(line("a", revision(1, "x"))));
    assertThat(repairs).isEmpty();
  }

  @Test
  void respondsToAHashWithTheHashesOfItsParts() {
    for (int i = 0; i < 200; i++) {
      holds("key" + i, revision(1, "x"));
    }
    pass(200);
    assertThat(digests.get(0).items()).hasSize(1);
    assertThat(digests.get(0).items().get(0).lines()).isEmpty();
    digests.clear();
    receive(sum(17, 199));
    pass(3);
    assertThat(digests.stream().flatMap(digest -> digest.items().stream()).map(Digest.Item::prefix))
        .contains(HashPrefix.parse("0"), HashPrefix.parse("7"), HashPrefix.parse("f"));
    assertThat(payloads).allMatch(payload -> payload.length <= 440);
  }

  @Test
  void ignoresItsOwnDigests() {
    holds("a", revision(1, "x"));
    while (payloads.isEmpty()) {
      pass(0.1);
    }
    receive(list());
    convergence.digestReceived(payloads.get(0), now);
    assertThat(isOutOfSync()).isTrue();
    // An identical digest from another node is not ignored.
    convergence.digestReceived(payloads.get(0), now);
    assertThat(isOutOfSync()).isFalse();
  }

  @Test
  void pullsManyKeysAndSearchesIfThatHasNoEffect() {
    self = "me";
    for (int i = 0; i < 200; i++) {
      holds("key" + i, revision(1, "x"));
    }
    pass(100);
    digests.clear();
    Digest ahead = new Digest(PRODUCT, "peer", false, sum(1, 900).items());
    receive(ahead);
    pass(2);
    assertThat(pulls).containsExactly("peer");
    assertThat(digests).allMatch(digest -> digest.items().size() == 1);
    pass(12);
    receive(ahead);
    pass(3);
    assertThat(pulls).hasSize(1);
    assertThat(digests).anyMatch(digest -> digest.items().size() > 1);
  }

  @Test
  void letsOthersPullNewerKeys() {
    self = "me";
    for (int i = 0; i < 200; i++) {
      holds("key" + i, revision(1, "x"));
    }
    pass(100);
    Digest mine = digests.get(digests.size() - 1);
    receive(new Digest(PRODUCT, "peer", false, list().items()));
    receive(new Digest(PRODUCT, "other", false, mine.items()));
    pass(30);
    assertThat(pulls).isEmpty();
    assertThat(repairs).isEmpty();
  }

  @Test
  void forgetsProductsThatTheNodeHasLeft() {
    holds("a", revision(1, "x"));
    convergence.subscribe(Set.of("other"), now);
    assertThat(convergence.outOfSync()).containsOnlyKeys("other");
    receive(list());
    holds("a", revision(2, "x"));
    pass(100);
    assertThat(repairs).isEmpty();
    assertThat(digests).allMatch(digest -> digest.product().equals("other"));
    convergence.subscribe(Set.of(), now);
    assertThat(convergence.nextDeadline()).isEqualTo(Long.MAX_VALUE);
  }

  @Test
  void forgetsRemovedKeys() {
    holds("a", revision(1, "x"));
    pass(5);
    receive(list());
    convergence.removed(PRODUCT, "a", now);
    pass(5);
    assertThat(repairs).isEmpty();
  }

  @Test
  void sendsADigestSoonAfterAReconnection() {
    holds("a", revision(1, "x"));
    pass(300);
    digests.clear();
    convergence.compareSoon(now);
    pass(1.1);
    assertThat(digests).hasSize(1);
  }

  @Test
  void acceptsNegativeTimes() {
    now = Long.MIN_VALUE / 2;
    AntiEntropy early = new AntiEntropy(AntiEntropySettings.DEFAULT, this, new SplittableRandom(1));
    early.subscribe(Set.of(PRODUCT), now);
    early.stored(PRODUCT, "a", revision(1, "x"), now);
    now += 10 * SECOND;
    early.digestReceived(list().payload(), now);
    for (long end = now + 10 * SECOND; early.nextDeadline() <= end; ) {
      now = Math.max(now, early.nextDeadline());
      early.run(now);
    }
    assertThat(repairs).containsExactly("a");
    assertThat(digests).hasSizeBetween(1, 10);
  }

  @Test
  void rejectsIllegalProductNames() {
    assertThatThrownBy(() -> convergence.subscribe(Set.of("../a"), now))
        .isInstanceOf(IllegalArgumentException.class);
    assertThat(convergence.outOfSync()).containsOnlyKeys(PRODUCT);
  }

  @Test
  void rejectsSettingsOutOfRange() {
    assertThatThrownBy(() -> new AntiEntropySettings(Duration.ZERO, 440))
        .hasMessageContaining("imax");
    assertThatThrownBy(() -> new AntiEntropySettings(Duration.ofSeconds(60), 255))
        .hasMessage("payload 255 is not between 256 and 4096");
  }

  private void holds(String key, Version revision) {
    convergence.stored(PRODUCT, key, revision, now);
  }

  private void receive(Digest digest) {
    convergence.digestReceived(digest.payload(), now);
  }

  private void pass(double seconds) {
    long end = now + (long) (seconds * SECOND);
    while (convergence.nextDeadline() <= end) {
      now = Math.max(now, convergence.nextDeadline());
      convergence.run(now);
    }
    now = end;
  }

  private boolean isOutOfSync() {
    return Objects.requireNonNull(convergence.outOfSync().get(PRODUCT));
  }

  private static KeyDigest line(String key, Version revision) {
    return KeyDigest.of(KeyDigest.keyHash(key), revision);
  }

  private static Digest list(KeyDigest... lines) {
    return new Digest(
        PRODUCT, "", false, List.of(Digest.Item.ofLines(HashPrefix.ALL, List.of(lines))));
  }

  private static Digest sum(long hash, int count) {
    return new Digest(
        PRODUCT, "", false, List.of(Digest.Item.ofSum(HashPrefix.ALL, new KeySum(hash, count))));
  }

  @Override
  public void digest(byte[] payload) {
    payloads.add(payload);
    Digest sent = Digest.parse(payload);
    digests.add(
        new Digest(
            sent.product(),
            sent.ofOrders(),
            sent.orders(),
            sent.node(),
            sent.archives(),
            /* hasStarted= */ false,
            sent.items()));
  }

  @Override
  public void repair(String product, String key) {
    if (failing) {
      throw new IllegalStateException("no network");
    }
    repairs.add(key);
  }

  @Override
  public boolean canPull(String node) {
    return true;
  }

  @Override
  public boolean requestDigests(String product, byte[] digest) {
    directRequests++;
    return hasPeers;
  }

  @Override
  public void pull(String product, String node) {
    pulls.add(node);
  }

  @Override
  public String self() {
    return self;
  }
}
