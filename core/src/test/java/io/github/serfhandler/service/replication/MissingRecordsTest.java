package io.github.serfhandler.service.replication;

import static io.github.serfhandler.catalog.Fixtures.member;
import static io.github.serfhandler.client.MemberStatus.ALIVE;
import static io.github.serfhandler.client.MemberStatus.FAILED;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.SerfConnectionException;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Problem.Severity;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.service.replication.MissingRecords.Cause;
import io.github.serfhandler.testing.RecordingLog;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class MissingRecordsTest {
  /** A memory limit that fits one large service record and several small ones. */
  private static final int MEMORY = 45_000;

  private long now = 1;
  private Cause likelyCause = Cause.NO_RESPONSE;
  private final RecordingLog log = new RecordingLog();
  private final NodeRecords records = new NodeRecords(() -> now, MEMORY);
  private final MissingRecords missing =
      new MissingRecords(records, () -> likelyCause, MissingRecords.GRACE_PERIOD, () -> now, log);

  private static NodeRecord record(String node, int bytes) {
    SortedMap<String, String> services = new TreeMap<>();
    services.put("shop/web:80", "{\"tags\":[\"" + "x".repeat(bytes) + "\"]}");
    return new NodeRecord(node, "next", services);
  }

  private static Member owner(NodeRecord record) {
    return member(record.node(), "10.0.0.2", ALIVE, "record=" + record.hash());
  }

  private static Node node(NodeRecord record) {
    return Catalog.of(List.of(owner(record))).nodes().get(0);
  }

  private void see(Member... members) {
    missing.read(new Snapshot("lb1", Catalog.of(List.of(members)), View.EMPTY, Map.of()));
  }

  private List<Problem> after(int seconds) {
    now += Duration.ofSeconds(seconds).toNanos();
    return missing.problems();
  }

  @Test
  void reportsARecordAfter30SecondsUntilItArrives() {
    NodeRecord record = record("web1", 1);
    see(owner(record));
    assertThat(after(29)).isEmpty();
    assertThat(after(1))
        .singleElement()
        .returns(ProblemCode.RECORD_MISSING, Problem::code)
        .asString()
        .contains("incomplete service data from web1", "allow TCP and UDP");
    assertThat(after(1)).extracting(Problem::severity).containsExactly(Severity.WARNING);
    assertThat(log.visibleLines()).hasSize(1);
    records.put(record);
    assertThat(after(0)).isEmpty();
  }

  @Test
  void reportsAnOutdatedCopyEvenIfTheTagKeepsChanging() {
    records.put(record("web1", 1));
    for (int version = 2; version <= 4; version++) {
      assertThat(after(0)).isEmpty();
      see(owner(record("web1", version)));
      now += Duration.ofSeconds(10).toNanos();
    }
    assertThat(after(0)).hasSize(1);
  }

  @Test
  void acceptsARecordThatKeepsChangingAndAlwaysArrives() {
    for (int version = 1; version <= 10; version++) {
      NodeRecord record = record("web1", version);
      see(owner(record));
      assertThat(after(20)).isEmpty();
      records.put(record);
      see(owner(record));
    }
  }

  @Test
  void ignoresFailedMembersAndMembersWithoutARecord() {
    see(
        member("failed", "10.0.0.2", FAILED, "record=abc"),
        member("plain", "10.0.0.3", ALIVE, "svc=shop/web:80"));
    assertThat(after(60)).isEmpty();
  }

  @Test
  void startsOverAfterTheSerfAgentWasUnavailable() {
    Member web1 = owner(record("web1", 1));
    see(web1);
    missing.lost(new SerfConnectionException("refused", true, null), true);
    assertThat(after(60)).isEmpty();
    see(web1);
    assertThat(after(29)).isEmpty();
    assertThat(after(1)).hasSize(1);
  }

  @Test
  void isCriticalIfServicesProbablyHadNoRoomInTheTags() {
    likelyCause = Cause.NOT_REQUESTED;
    see(owner(record("web1", 1)));
    assertThat(after(30)).extracting(Problem::severity).containsExactly(Severity.NOTE);
    see(member("web1", "10.0.0.2", ALIVE, "record=abc", "other=" + "x".repeat(400)));
    assertThat(after(0)).extracting(Problem::severity).containsExactly(Severity.CRITICAL);
  }

  @Test
  void groupsMembersByCause() {
    NodeRecord huge = record("huge", MEMORY);
    records.put(huge);
    records.reject("invalid");
    likelyCause = Cause.LOCAL_AGENT;
    see(owner(huge), owner(record("invalid", 1)), owner(record("a", 1)), owner(record("b", 1)));
    assertThat(after(0)).as("the records that arrived and were not kept").hasSize(2);
    assertThat(after(30).stream().map(Problem::toString))
        .satisfiesExactly(
            local -> assertThat(local).contains("from a, b:", "event_handlers"),
            memory -> assertThat(memory).contains("from huge:", "SERF_HANDLER_HEAP"),
            rejected -> assertThat(rejected).contains("from invalid:", "exceeds the limits"));
  }

  @Test
  void requestsADroppedRecordAgainOnlyIfItHasChangedOrFits() {
    NodeRecord kept = record("kept", 9_000);
    NodeRecord dropped = record("dropped", 10_000);
    records.put(kept);
    records.put(dropped);
    assertThat(records.isOutdated(node(dropped))).isTrue();
    assertThat(records.isMissing(node(dropped))).isFalse();
    assertThat(records.isMissing(node(record("dropped", 1)))).isTrue();
    records.remove("kept");
    assertThat(records.isMissing(node(dropped))).isTrue();
    records.put(dropped);
    assertThat(records.refusal("dropped")).isEmpty();
  }

  @Test
  void runsOnlyWhileARecordIsMissing() {
    List<List<Problem>> runs = new ArrayList<>();
    Reactions tasks = new Reactions(() -> now, () -> {});
    tasks.add(
        "missing", Duration.ZERO, missing.problemChanges(), () -> runs.add(missing.problems()));
    assertThat(tasks.run()).isEqualTo(Reactions.COMPARISON.toNanos());
    see(member("plain", "10.0.0.3", ALIVE, "svc=shop/web:80"));
    long unused = tasks.run();
    assertThat(runs).hasSize(1);

    see(owner(record("web1", 1)));
    now += tasks.run();
    records.reject("web1");
    unused = tasks.run();

    assertThat(now).isLessThan(Reactions.COMPARISON.toNanos());
    assertThat(runs.get(2)).hasSize(1);
  }
}
