package io.github.serfhandler.history;

import static io.github.serfhandler.catalog.Fixtures.member;
import static io.github.serfhandler.client.MemberStatus.ALIVE;
import static io.github.serfhandler.client.MemberStatus.FAILED;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.RetainedInstance;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.catalog.ZonePreference;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.ObservedTask;
import io.github.serfhandler.files.managed.GroupStatus;
import io.github.serfhandler.history.Change.Kind;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.testing.Sites;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class HistoryTest {
  private static final long START = 1_800_000_000_000L;

  @TempDir private Path folder;
  private final AtomicLong now = new AtomicLong(START);
  private final History history =
      new History(
          new Scheduler(
              ((InstantSource) () -> Instant.ofEpochMilli(now.get())).withZone(ZoneOffset.UTC),
              System::nanoTime));
  private final ChangeRecorder recorder = new ChangeRecorder(history);

  @AfterEach
  void close() {
    history.close();
  }

  private List<Change> saved() throws IOException {
    return new HistoryFiles(folder).last(Integer.MAX_VALUE, any -> true);
  }

  /** Stops the history, and returns what it has saved between its start and its stop. */
  private List<String> texts() {
    history.close();
    List<String> texts = new ArrayList<>();
    await()
        .untilAsserted(() ->
            assertThatCode(
                    () -> {
                      texts.clear();
                      saved().forEach(one -> texts.add(one.text()));
                      assertThat(texts).endsWith("serf-handler stopped");
                    })
                .doesNotThrowAnyException());
    return texts.subList(1, texts.size() - 1);
  }

  private void append(Stream<String> texts) throws IOException {
    new HistoryFiles(folder)
        .append(
            new ArrayDeque<>(
                texts.map(text -> Change.of(START - 9000, Kind.FILE, "", text)).toList()));
  }

  private Path firstFile() {
    return folder.resolve(".serf-handler/history/000000001");
  }

  private void show(Member member) {
    history.open(folder);
    Catalog catalog = Catalog.of(List.of(member, member("web2", ALIVE, "svc=shop/web:80")));
    recorder.snapshot(new Snapshot("web2", catalog, View.EMPTY, Map.of()));
  }

  @ParameterizedTest
  @CsvSource({
    "svc=shop/web:80 config_peer=1, svc=shop/web:80 config_peer=2, ''",
    "svc=shop/web:80, svc=shop/web:81, web1: shop/web:80 left rotation: it was deregistered; web1: shop/web:81 entered rotation: it was registered",
    "svc=shop/web:80, svc=shop/web:80 down=shop/web, web1: shop/web:80 left rotation: its node marks it as down",
    "svc=shop/web:80 down=shop/web, svc=shop/web:80, web1: shop/web:80 is out of rotation: its node marks it as down; web1: shop/web:80 entered rotation: it is no longer marked as down",
    "products=shop, products=search, web1 joined the product search; web1 left the product shop",
    "release=41, release=42, web1 changed release from 41 to 42",
    "a=1, role=db, web1 removed the tag a=1; web1 added the tag role=db",
    "a=1 b=1 c=1, a=2 b=2 c=2, 'web1 changed the tags a, b, c'"
  })
  void describesChanges(String before, String after, String text) {
    show(member("web1", ALIVE, before.split(" ")));
    show(member("web1", ALIVE, after.split(" ")));
    assertThat(String.join("; ", texts())).isEqualTo(text);
  }

  @Test
  void namesTheInstancesOfAFailedNode() {
    Stream.of(ALIVE, FAILED, FAILED, ALIVE)
        .forEach(status -> show(member("web1", status, "svc=shop/web:80")));
    assertThat(texts())
        .containsExactly(
            "web1 failed: it does not respond to Serf's probes",
            "web1: shop/web:80 left rotation: its node failed",
            "web1 rejoined",
            "web1: shop/web:80 entered rotation: its node is back");
  }

  /** Shows a member list, and optionally an instance of web1 that the mass-loss guard retains. */
  private void showRetained(boolean isRetained, Member... others) {
    history.open(folder);
    List<Member> members = new ArrayList<>(List.of(others));
    members.add(member("web2", ALIVE));
    Catalog announced = Catalog.of(List.of(member("web1", ALIVE, "svc=shop/web:80")));
    View view = announced.view(ProductSubscription.of(List.of("shop"), List.of()));
    RetainedInstance kept = new RetainedInstance("shop", "web", view.all().get(0), Instant.MAX);
    view = isRetained ? new View(view.products(), List.of(kept)) : View.EMPTY;
    recorder.snapshot(new Snapshot("web2", Catalog.of(members), view, Map.of()));
  }

  @ParameterizedTest
  @CsvSource({"false, false", "false, true", "true, false", "true, true"})
  void recordsARetainedInstanceAsInRotation(boolean isMember, boolean returns) {
    Member announcing = member("web1", ALIVE, "svc=shop/web:80");
    Member[] silent = isMember ? new Member[] {member("web1", ALIVE)} : new Member[0];
    showRetained(false, announcing);
    showRetained(true, silent);
    showRetained(true, silent);
    showRetained(false, returns ? new Member[] {announcing} : silent);
    assertThat(texts())
        .filteredOn(text -> text.contains("rotation"))
        .map(text -> text.replaceAll(".*:80 (.*) rotation.*", "$1"))
        .containsExactly("stays in", returns ? "stays in" : "left");
  }

  @Test
  void recordsNothingIfOnlyTheOwnTagsAreLost() {
    history.open(folder);
    Catalog tagged = Catalog.of(List.of(member("web2", ALIVE, "svc=shop/web:80")));
    View view = tagged.view(ProductSubscription.of(List.of("shop"), List.of()));
    Catalog untagged = Catalog.of(List.of(member("web2", ALIVE)));
    for (Catalog catalog : List.of(tagged, untagged, tagged)) {
      recorder.snapshot(new Snapshot("web2", catalog, view, Map.of()));
    }
    assertThat(texts()).isEmpty();
  }

  /** Blocks the history's task, as a stalled disk does, until the result is counted down. */
  private CountDownLatch stall() {
    CountDownLatch thaw = new CountDownLatch(1);
    history.open(folder);
    history.find(unused -> thaw.await());
    return thaw;
  }

  @Test
  void keepsTheChangesDuringALongStall() {
    CountDownLatch thaw = stall();
    Snapshot idle =
        new Snapshot(
            "web2",
            Catalog.of(List.of(member("web1", ALIVE), member("web2", ALIVE, "svc=shop/web:80"))),
            View.EMPTY,
            Map.of());
    for (int i = 0; i < 100; i++) {
      recorder.snapshot(idle);
    }
    show(member("web1", ALIVE, "release=1"));
    show(member("web1", ALIVE, "release=2"));
    thaw.countDown();
    assertThat(texts())
        .containsExactly("web1 added the tag release=1", "web1 changed release from 1 to 2");
  }

  @Test
  void marksTheGapIfAStallSkipsChanges() {
    CountDownLatch thaw = stall();
    for (int i = 0; i < 100; i++) {
      show(member("web1", ALIVE, "release=" + i));
    }
    CompletableFuture<Boolean> caughtUp = new CompletableFuture<>();
    history.find(unused -> caughtUp.complete(true));
    thaw.countDown();
    assertThat(caughtUp.join()).isTrue();
    show(member("web1", ALIVE, "release=100"));
    assertThat(texts())
        .filteredOn(text -> text.contains("only the result of the changes"))
        .hasSize(1);
  }

  @Test
  void namesAProbablePartition() {
    history.open(folder);
    MembershipRecorder membership = new MembershipRecorder(history, KnownNodes.NONE);
    KnownNodes first = next(KnownNodes.NONE, 0, member("web1", FAILED));
    Member[] both = {member("web1", FAILED), member("web3", FAILED)};
    membership.nodes(next(first, 3600, both));
    membership.nodes(next(first, 10, both));
    membership.nodes(next(first, 11, both));
    assertThat(texts()).singleElement().asString().contains("network partition");
  }

  private static KnownNodes next(KnownNodes known, int seconds, Member... others) {
    List<Member> members = new ArrayList<>(List.of(others));
    members.add(member("web2", "10.0.0.2", ALIVE));
    return known.next("web2", Catalog.of(members), false, START + seconds * 1000L);
  }

  @Test
  void recordsAddressesRemovalsKeysAndAdmissions() {
    history.open(folder);
    List<Member> before =
        List.of(member("web1", "10.0.0.1", ALIVE), member("web2", "10.0.0.8", ALIVE));
    KnownNodes saved = KnownNodes.NONE.next("web2", Catalog.of(before), false, START);
    MembershipRecorder membership = new MembershipRecorder(history, saved);
    KnownNodes moved = next(saved, 1, member("web1", "10.0.0.7", ALIVE));
    membership.nodes(moved);
    membership.nodes(moved.without("web1"));
    Stream.of("a", "a", "b").forEach(membership::key);
    membership.admitted("web3", InetAddress.getLoopbackAddress(), Instant.EPOCH);
    assertThat(texts())
        .containsExactly(
            "web2 changed its address from 10.0.0.8:7946 to 10.0.0.2:7946",
            "web1 changed its address from 10.0.0.1:7946 to 10.0.0.7:7946",
            "web1 at 10.0.0.7:7946 was removed from the cluster",
            "the gossip key was rotated; earlier join tokens are invalid",
            "web3 at 127.0.0.1 received the cluster's keys from this node, with a token that expires at 1970-01-01T00:00:00Z");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "b1; a1 b1 | ''",
        "a1 a2 b1; a1:failing a2 b1 | ''",
        "a1 b1; a1:down b1; b1 | shop/web failed over to other zones: zone a has no healthy instance",
        "a1 b1; a1:failing b1; a1 b1 | shop/web failed over to other zones: zone a has no healthy instance apart from a1, to which connections or requests have recently failed; shop/web no longer uses other zones"
      })
  void recordsOnlyRealFailovers(String steps, String expected) {
    ZonePreference zones = new ZonePreference(Set.of("*"), 1);
    history.open(folder);
    for (String step : steps.split("; ", -1)) {
      recorder.snapshot(Sites.prefer(zones, Sites.of(step)));
    }
    assertThat(
            String.join(
                "; ", texts().stream().filter(text -> text.contains("other zones")).toList()))
        .isEqualTo(expected);
  }

  private static Problem ofWeb(ProblemCode code, String text) {
    return Problem.warning(code, text).naming("shop/web");
  }

  @ParameterizedTest
  @CsvSource({"INSTANCE_OUTLIER", "REQUESTS_FAILING", "CHECK_UNSTABLE", "MULTIPLE_ACTIVE"})
  void recordsEachProblemOfAServiceOnceWhileItsCountsChange(ProblemCode code) throws IOException {
    Problem unhealthy = ofWeb(ProblemCode.INSTANCE_UNHEALTHY, "unhealthy");
    Problem first = ofWeb(code, "first");
    history.open(folder);
    recorder.problems(List.of(unhealthy, first.because("5 of 6")));
    recorder.problems(List.of(unhealthy, first.because("8 of 9"), ofWeb(code, "second")));
    recorder.problems(List.of(unhealthy));
    assertThat(texts())
        .containsExactly(
            "unhealthy", "first: 5 of 6", "second", "first – resolved", "second – resolved");
    assertThat(saved()).filteredOn(one -> one.subject().equals("shop/web")).hasSize(5);
  }

  @Test
  void recordsEachLostBackendBesideAFlappingProblem() {
    history.open(folder);
    for (int i = 0; i < 10; i++) {
      recorder.problems(List.of(ofWeb(ProblemCode.INSTANCE_OUTLIER, "outlier")));
      recorder.problems(List.of());
    }
    recorder.problems(List.of(ofWeb(ProblemCode.INSTANCE_UNREACHABLE, "reaches 2 of 3")));
    recorder.problems(List.of(ofWeb(ProblemCode.INSTANCE_UNREACHABLE, "reaches 1 of 3")));
    recorder.problems(List.of());
    assertThat(texts())
        .filteredOn(text -> text.startsWith("reaches"))
        .containsExactly("reaches 2 of 3", "reaches 1 of 3", "reaches 1 of 3 – resolved");
  }

  @Test
  void omitsOutputThatMayQuoteAValue() {
    history.open(folder);
    recorder.problems(
        List.of(
            Problem.critical(ProblemCode.RELOAD_FAILED, "a.cfg is\nout of date")
                .because("the reload failed: sh exited with status 3: bad password hunter2")));
    recorder.problems(List.of());
    assertThat(texts())
        .containsExactly(
            "a.cfg is out of date: the reload failed (exited with status 3)",
            "a.cfg is out of date – resolved");
  }

  @Test
  void continuesAfterATornWriteAndShowsTheGap() throws IOException {
    append(Stream.of("before"));
    Files.writeString(firstFile(), "12\t\0\0\0", StandardOpenOption.APPEND);
    Files.setLastModifiedTime(firstFile(), FileTime.fromMillis(START - 5000));
    history.open(folder);
    assertThat(texts()).singleElement().asString().contains("after a crash");
    assertThat(saved().get(1).since()).isEqualTo(START - 5000);
  }

  @Test
  void losesOnlyTheLinesWithADamagedByte() throws IOException {
    append(Stream.of("a", "b", "c", "d"));
    List<Change> all = saved();
    byte[] intact = Files.readAllBytes(firstFile());
    for (int i = 0; i < intact.length - 1; i++) {
      byte[] bytes = intact.clone();
      bytes[i] ^= 1;
      Files.write(firstFile(), bytes);
      HistoryFiles files = new HistoryFiles(folder);
      assertThat(files.last(4, any -> true)).hasSizeBetween(2, 3).isSubsetOf(all);
      assertThat(files.damaged()).containsExactly(firstFile());
    }
  }

  @Test
  void keepsItsSizeWhileAReaderMissesNothing() throws IOException {
    HistoryFiles reader = new HistoryFiles(folder);
    for (int round = 0; round < 30; round++) {
      List<String> texts = Collections.nCopies(9, round + "x".repeat(100_000));
      append(texts.stream());
      List<Change> read = new ArrayList<>();
      reader.readNew(any -> true, read::addAll);
      assertThat(read).map(Change::text).isEqualTo(texts);
    }
    assertThat(firstFile().resolveSibling("").toFile().listFiles())
        .hasSize(HistoryFiles.MAX_FILES)
        .allMatch(file -> file.length() <= HistoryFiles.MAX_FILE_BYTES);
  }

  @Test
  void keepsChangesInMemoryUntilItCanWrite() throws IOException {
    Path obstacle = Files.createDirectories(firstFile());
    history.open(folder);
    history.add(Kind.FILE, "", "meanwhile");
    await().untilAsserted(() -> assertThat(history.recent()).hasSize(2));
    assertThat(history.problems())
        .map(Problem::code)
        .containsExactly(ProblemCode.HISTORY_NOT_SAVED);
    Files.delete(obstacle);
    assertThat(texts()).containsExactly("meanwhile");
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 20, 120})
  void summarisesADayOfFlapping(int seconds) {
    List<Change> passed = new ArrayList<>();
    FlapFilter filter = new FlapFilter(passed::add);
    for (int i = 0; i <= 86_400 + 4 * seconds + 6; i++) {
      if (i % seconds == 0 && i <= 86_400) {
        filter.add(
            Change.of(START + i * 1000L, Kind.HEALTH, i == 6000 ? "db" : "web", "state " + i));
      }
      long unused = filter.flush(START + i * 1000L);
    }
    assertThat(passed)
        .hasSizeLessThan(160)
        .map(Change::text)
        .contains("state 6000", "state " + 9 * seconds + "; further changes are summarised")
        .anyMatch(text -> text.contains("flapping"));
    long unused = filter.flush(START + 87_001_000);
    assertThat(passed.get(passed.size() - 1).text()).startsWith("state 86400");
  }

  private static Change earlier(Kind kind, int port) {
    return new Change(1, 1, kind, "web1", "shop/web", "shop/web:" + port, "earlier");
  }

  @Test
  void recordsWhatChangedWhileItWasStopped() throws IOException {
    new HistoryFiles(folder)
        .append(
            new ArrayDeque<>(
                List.of(
                    earlier(Kind.HEALTH, 80),
                    earlier(Kind.HEALTH, 81),
                    earlier(Kind.HEALTHY, 81),
                    earlier(Kind.HEALTHY, 82),
                    earlier(Kind.GONE, 83),
                    earlier(Kind.HEALTH, 84))));
    show(member("web1", ALIVE, "svc=shop/web:80,shop/web:81"));
    Member complete = member("web1", ALIVE, "svc=shop/web:80,shop/web:81,shop/web:84");
    show(complete);
    now.set(START + 60_000);
    show(complete);
    show(complete);
    assertThat(texts())
        .filteredOn(text -> text.startsWith("web1"))
        .containsExactly(
            "web1: shop/web:80 is in rotation: it is healthy (noticed after serf-handler started)",
            "web1: shop/web:84 entered rotation: it was registered",
            "web1: shop/web:82 is no longer announced (noticed after serf-handler started)");
  }

  private static List<String> describe(Catalog before, Catalog after, Map<String, Node> lost) {
    Snapshot first = new Snapshot("web2", before, View.EMPTY, Map.of());
    Snapshot next = new Snapshot("web2", after, View.EMPTY, Map.of(), lost, first.subscription());
    List<String> texts = new ArrayList<>();
    new ClusterChanges(first, next, START, one -> texts.add(one.text())).describe();
    return texts;
  }

  @Test
  void doesNotClaimThatAForgottenNodeLeft() {
    Catalog before = Catalog.of(List.of(member("web1", ALIVE, "svc=shop/web:80", "down=shop/web")));
    assertThat(describe(before, Catalog.EMPTY, Map.of("web1", before.nodes().get(0))))
        .containsExactly(
            "web1: shop/web:80 is out of rotation: its node is no longer in the member list");
  }

  @Test
  void recordsAWeightOfZero() {
    Catalog normal = Catalog.of(List.of(member("web1", ALIVE, "svc=shop/web:80")));
    Catalog zero = normal.with(List.of(normal.nodes().get(0).with(one -> one.withWeight(0))));
    assertThat(describe(normal, zero, Map.of())).singleElement().asString().endsWith("weight is 0");
    assertThat(describe(zero, normal, Map.of())).singleElement().asString().endsWith("no longer 0");
  }

  @Test
  void recordsAFailedReloadOnceUntilItSucceeds() {
    history.open(folder);
    for (int[] counts : new int[][] {{0, 1}, {0, 2}, {1, 2}, {1, 3}}) {
      GroupStatus.Counters counters = new GroupStatus.Counters(0, 0, counts[0], counts[1], 0);
      recorder.work(
          List.of(
              new GroupStatus("a", List.of(), false, "", "", "", "", List.of(), false, counters)),
          List.of());
    }
    assertThat(texts())
        .containsExactly("a could not be reloaded", "a was reloaded", "a could not be reloaded");
  }

  @ParameterizedTest
  @CsvSource({
    "SERVICE_OVERLOADED, a:1, superseded: next",
    "REQUESTS_FAILING, b:1, superseded: next",
    "SERVICE_OVERLOADED, b:1, resolved"
  })
  void anUndoneEjectionResolvesNothing(ProblemCode code, String instance, String result) {
    history.open(folder);
    recorder.problems(List.of(ofWeb(ProblemCode.INSTANCE_OUTLIER, "outlier").at(List.of("a:1"))));
    recorder.problems(List.of(ofWeb(code, "next").at(List.of(instance))));
    assertThat(texts()).containsExactly("outlier", "outlier – " + result, "next");
  }

  @Test
  void recordsTheLastSkippedSnapshotWithoutAnotherChange() {
    CountDownLatch disk = new CountDownLatch(1);
    history.open(folder);
    history.find(unused -> disk.await());
    for (int i = 0; i < 40; i++) {
      show(member("web1", ALIVE));
    }
    Snapshot last =
        new Snapshot("web2", Catalog.of(List.of(member("web1", FAILED))), View.EMPTY, Map.of());
    ObservedTask<Snapshot> pass =
        new ObservedTask<>(() -> {
          recorder.snapshot(last);
          return last;
        });
    history.add(Kind.FILE, "", "recovered");
    disk.countDown();
    await().until(() -> history.recent().size() == 2);
    pass.after(Duration.ofSeconds(1));
    pass.after(Duration.ofSeconds(20));
    assertThat(pass.runs()).isEqualTo(2);
    assertThat(texts()).anyMatch(text -> text.startsWith("web1 failed"));
  }

  @Test
  void aSummaryIsDueAtTheReturnedTime() {
    List<Change> passed = new ArrayList<>();
    FlapFilter filter = new FlapFilter(passed::add);
    for (int i = 0; i < 12; i++) {
      filter.add(Change.of(START, Kind.HEALTH, "web", "state " + i));
    }
    long due = START + filter.flush(START);
    assertThat(filter.flush(due - 1)).isOne();
    assertThat(passed).hasSize(10);
    assertThat(filter.flush(due)).isEqualTo(Long.MAX_VALUE);
    assertThat(passed).hasSize(11);
  }
}
