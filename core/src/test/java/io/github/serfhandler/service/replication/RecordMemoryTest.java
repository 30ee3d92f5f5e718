package io.github.serfhandler.service.replication;

import static io.github.serfhandler.catalog.Fixtures.member;
import static io.github.serfhandler.client.MemberStatus.ALIVE;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.service.replication.MissingRecords.Cause;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** Tests the memory limit and the compression of the copies in {@link NodeRecords}. */
class RecordMemoryTest {
  private static final String TAG = "é".repeat(2000);
  private static final long TEN_SERVICES = record("a", 10).memory();

  private static NodeRecord record(String node, int count) {
    SortedMap<String, String> services = new TreeMap<>();
    for (int i = 0; i < count; i++) {
      services.put(
          "shop/web:" + (1000 + i),
          "{\"detection\":7,\"state\":\"works\",\"tags\":[\"" + TAG + "\"]}");
    }
    return new NodeRecord(node, NodeRecord.secretHash("secret"), services);
  }

  /** Returns a store that is exactly full with the records of the nodes a, b and c. */
  private static NodeRecords full() {
    NodeRecords records = new NodeRecords(() -> 0, 3 * TEN_SERVICES);
    List.of("a", "b", "c").forEach(node -> records.put(record(node, 10)));
    return records;
  }

  private static List<String> nodes(NodeRecords records) {
    return records.all().stream().map(NodeRecord::node).sorted().toList();
  }

  @Test
  void refusesAFurtherNodeAndKeepsTheCopiesInUse() {
    NodeRecords records = full();
    records.put(record("d", 9));
    assertThat(nodes(records)).containsExactly("a", "b", "c");
    assertThat(records.refusal("d")).contains(Cause.NO_MEMORY);
  }

  @Test
  void aCopyInUseMayGrowALittleBeyondTheLimit() {
    NodeRecords records = full();
    records.put(record("a", 12));
    assertThat(records.get("a")).contains(record("a", 12));
    records.put(record("a", 19));
    assertThat(nodes(records)).containsExactly("b", "c");
  }

  @Test
  void aMuchLargerCopyMakesRoom() {
    NodeRecords records = new NodeRecords(() -> 0, TEN_SERVICES);
    records.put(record("a", 10));
    records.put(record("b", 2));
    assertThat(nodes(records)).containsExactly("b");
  }

  @Test
  void theOwnRecordIsKeptAtTheLimit() {
    NodeRecords records = full();
    records.putOwn(record("z", 10)).run();
    assertThat(nodes(records)).hasSize(3).contains("z");
  }

  @Test
  void savedRecordsAreSubjectToTheLimit() {
    NodeRecords records = new NodeRecords(() -> 0, 3 * TEN_SERVICES);
    for (String node : List.of("a", "b", "c", "d", "e")) {
      records.restore(record(node, 10), List.of(), Instant.EPOCH);
    }
    assertThat(nodes(records)).containsExactly("a", "b", "c");
    assertThat(records.refusal("e")).contains(Cause.NO_MEMORY);
  }

  @Test
  void aCompressedRecordHasTheSameContentAndAcceptsChanges() {
    for (int count : List.of(0, 1, 200)) {
      NodeRecord record = record("a", count);
      NodeRecord later = record("a", count + 1);
      NodeRecord compressed = record.compressed();
      assertThat(compressed.jsonText()).isEqualTo(record.jsonText());
      assertThat(compressed.after(record.changeTo(later, "secret"))).isEqualTo(later);
    }
  }

  private static Catalog see(NodeRecords records, Catalog members, String product) {
    Catalog catalog = records.apply(members);
    ProductSubscription subscription = ProductSubscription.of(List.of(product), List.of());
    records.useProductsOf(
        new Snapshot("lb", catalog, catalog.view(subscription), Map.of(), Map.of(), subscription));
    return records.apply(members);
  }

  private static Catalog cluster(NodeRecords records, int nodes, String ownTag) {
    List<Member> members = new ArrayList<>(List.of(member("lb", ALIVE, ownTag)));
    for (int i = 0; i < nodes; i++) {
      NodeRecord record = record("node" + i, 100);
      records.put(record);
      members.add(member(record.node(), ALIVE, "record=" + record.hash()));
    }
    return Catalog.of(members);
  }

  private static ServiceRegistration first(Catalog catalog) {
    return catalog.healthy("shop", "web").stream().map(Instance::source).findFirst().orElseThrow();
  }

  @Test
  void aLargeClusterOmitsTheDetailsOfAProductUntilThisNodeSeesIt() {
    NodeRecords records = new NodeRecords(() -> 0, Integer.MAX_VALUE);
    Catalog members = cluster(records, 4, "role=lb");
    Catalog unseen = see(records, members, "blog");
    assertThat(unseen.healthy("shop", "web")).hasSize(400);
    assertThat(first(unseen).metadata().labels().tags()).isEmpty();
    assertThat(first(unseen).metadata().checks().detectionSeconds()).isEqualTo(7);

    AtomicInteger refreshes = new AtomicInteger();
    records.onChange(refreshes::incrementAndGet);
    assertThat(first(see(records, members, "shop")).metadata().labels().tags())
        .containsExactly(TAG);
    assertThat(refreshes).hasValue(1);
  }

  @Test
  void detailsStayInASmallClusterAndForTheProductOfALocalService() {
    for (Map.Entry<Integer, String> one : Map.of(2, "role=lb", 4, "svc=shop/db:1").entrySet()) {
      NodeRecords records = new NodeRecords(() -> 0, Integer.MAX_VALUE);
      Catalog members = cluster(records, one.getKey(), one.getValue());
      assertThat(first(see(records, members, "blog")).metadata().labels().tags())
          .containsExactly(TAG);
    }
  }
}
