package io.github.serfhandler.service.replication;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceMetadata;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.metadata.CatalogMetadata;
import io.github.serfhandler.config.metadata.PublishedMetadata;
import io.github.serfhandler.config.metadata.SharedMetadata;
import io.github.serfhandler.discovery.ChangeLogger;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.replication.RecordedService.State;
import io.github.serfhandler.service.tags.ServiceTags;
import io.github.serfhandler.testing.Damage;
import io.github.serfhandler.testing.HeardReleases;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

class NodeRecordsTest {
  private static final String SECRET = "secret";
  private static final long MINUTE = Duration.ofMinutes(1).toNanos();

  private long now = 1;
  private final NodeRecords records = new NodeRecords(() -> now);

  /**
   * A service record in which {@code web} also appears in the tags, while {@code db} and {@code
   * mail} do not fit there.
   */
  private final NodeRecord record =
      record(
          "shop/db:5432", service(State.FAILS, false),
          "shop/mail:25", service(State.WORKS, false),
          "shop/web:80", service(State.WORKS, true));

  private static RecordedService service(State state, boolean isInTags) {
    return new RecordedService(
        state,
        isInTags,
        state.isDown() ? "connection refused" : "",
        0,
        new InstanceMetadata(new ServiceMetadata(List.of("v1"), Map.of())));
  }

  private static NodeRecord record(Object... services) {
    SortedMap<String, String> texts = new TreeMap<>();
    for (int i = 0; i < services.length; i += 2) {
      texts.put((String) services[i], ((RecordedService) services[i + 1]).text());
    }
    return new NodeRecord("n1", NodeRecord.secretHash(SECRET), texts);
  }

  /** Returns what the catalog shows of a node with these tags, as {@code ENDPOINT STATE TAGS}. */
  private List<String> shown(String... tags) {
    Map<String, String> all = new HashMap<>();
    for (int i = 0; i < tags.length; i += 2) {
      all.put(tags[i], tags[i + 1]);
    }
    Member member =
        new Member("n1", InetAddress.getLoopbackAddress(), 7946, all, MemberStatus.ALIVE);
    List<String> shown = new ArrayList<>();
    records
        .apply(Catalog.of(List.of(member)))
        .nodes()
        .get(0)
        .services()
        .forEach(one ->
            shown.add(
                one
                    + (one.down() ? " down " + one.reason() : "")
                    + " "
                    + one.metadata().labels().tags()));
    return shown;
  }

  @Test
  void allServicesAreShownWhateverHasSpaceInTheTags() {
    assertThat(shown("svc", "shop/web:80", Node.RECORD, record.hash()))
        .containsExactly("shop/web:80 []");
    records.put(record);
    assertThat(shown("svc", "shop/web:80", Node.RECORD, record.hash()))
        .containsExactlyInAnyOrder(
            "shop/web:80 [v1]", "shop/mail:25 [v1]", "shop/db:5432 down connection refused [v1]");
  }

  @Test
  void theOwnServicesAreKnownWhileTheSerfAgentLeaves() {
    records.putOwn(record).run();
    Member self =
        new Member("n1", InetAddress.getLoopbackAddress(), 7946, Map.of(), MemberStatus.LEAVING);
    assertThat(records.apply(Catalog.of(List.of(self))).nodes().get(0).services()).hasSize(3);
  }

  /**
   * Published metadata is needed while a node is being upgraded, or after it has been downgraded.
   */
  @Test
  void whatANodeHasPublishedAppliesUntilItsRecordArrives() {
    CatalogMetadata published =
        new CatalogMetadata(
            new PublishedMetadata(
                Map.of(
                    new Key("shop", SharedMetadata.KEY_PREFIX + "web"),
                    new SharedMetadata(
                        new InstanceMetadata(new ServiceMetadata(List.of("v0"), Map.of())), true)),
                Map.of()));
    NodeRecord bare = record("shop/web:80", service(State.WORKS, true).with(InstanceMetadata.NONE));
    Map<String, String> tags = Map.of("svc", "shop/web:80", Node.RECORD, bare.hash());
    Catalog catalog =
        Catalog.of(
            List.of(
                new Member("n1", InetAddress.getLoopbackAddress(), 1, tags, MemberStatus.ALIVE)));
    Supplier<List<String>> labels =
        () ->
            published
                .apply(records.apply(catalog))
                .nodes()
                .get(0)
                .services()
                .get(0)
                .metadata()
                .labels()
                .tags();
    assertThat(labels.get()).containsExactly("v0");
    records.put(bare);
    assertThat(labels.get()).isEmpty();
    records.remove("n1");
    assertThat(labels.get()).containsExactly("v0");
  }

  /** This happens when serf-handler is upgraded on a node whose tags are full. */
  @Test
  void aServiceThatGivesItsSpaceToTheFirstRecordStays() {
    assertThat(shown("svc", "shop/mail:25,shop/web:80")).hasSize(2);
    String[] tags = {"svc", "shop/web:80", Node.RECORD, record.hash()};
    assertThat(shown(tags)).containsExactlyInAnyOrder("shop/web:80 []", "shop/mail:25 []");
    now += Duration.ofSeconds(21).toNanos();
    // The node has not responded in time.
    assertThat(shown(tags)).containsExactly("shop/web:80 []");
    records.put(record);
    assertThat(shown(tags)).hasSize(3);
    records.remove("n1"); // The node has been downgraded to an older release.
    assertThat(shown(tags)).containsExactly("shop/web:80 []");
  }

  /** While serf-handler is not running on a node, its service record does not change. */
  @Test
  void manualChangesToTheTagsTakePrecedence() {
    records.put(record);
    assertThat(shown("svc", "shop/new:1", Node.RECORD, record.hash()))
        .contains("shop/new:1 []", "shop/mail:25 [v1]")
        .noneMatch(one -> one.contains("web"));
    assertThat(shown("svc", "shop/web:80", "down", "shop/web", Node.RECORD, record.hash()))
        .anyMatch(one -> one.startsWith("shop/web:80 down"));
  }

  @Test
  void aNewRecordAppliesBeforeTheTagsAreUpdated() {
    records.put(record);
    NodeRecord next = record("shop/web:80", service(State.FAILS, true));
    records.put(next);
    assertThat(shown("svc", "shop/web:80,shop/old:1", Node.RECORD, record.hash()))
        .containsExactly("shop/web:80 down connection refused [v1]");
  }

  @Test
  void aNodeThatLosesItsTagsKeepsItsServicesForSomeSeconds() {
    records.put(record);
    assertThat(shown("svc", "shop/web:80", Node.RECORD, record.hash())).hasSize(3);
    // The catalog was not read in the meantime, because nothing changed.
    now += Duration.ofHours(1).toNanos();
    assertThat(shown()).hasSize(3);
    now += Duration.ofSeconds(21).toNanos();
    assertThat(shown()).isEmpty();
  }

  /** The machine has rebooted, and its services have not been checked yet. */
  @ParameterizedTest
  @EnumSource(names = {"FAILED", "LEFT"})
  void aNodeThatReturnsWithoutItsTagsHasNoServices(MemberStatus away) {
    records.put(record);
    assertThat(shown("svc", "shop/web:80", Node.RECORD, record.hash())).hasSize(3);
    Map<String, String> tags = Map.of("svc", "shop/web:80", Node.RECORD, record.hash());
    Catalog unused =
        records.apply(
            Catalog.of(
                List.of(new Member("n1", InetAddress.getLoopbackAddress(), 7946, tags, away))));
    assertThat(shown("products", "shop")).isEmpty();
    assertThat(shown("svc", "shop/web:80", Node.RECORD, record.hash())).hasSize(3);
    assertThat(shown("products", "shop")).as("after a reload of Serf").hasSize(3);
  }

  @Test
  void afterAStartTheTagsKnowBetterWhatTheyName() {
    records.restore(record, List.of(), Instant.now());
    assertThat(shown("svc", "shop/web:80,shop/new:1", "down", "shop/web:80", Node.RECORD, "other"))
        .containsExactlyInAnyOrder(
            "shop/web:80 down  [v1]",
            "shop/new:1 []",
            "shop/mail:25 [v1]",
            "shop/db:5432 down connection refused [v1]");
    records.putOwn(record).run();
    assertThat(shown("svc", "shop/new:1", Node.RECORD, "other"))
        .hasSize(3)
        .contains("shop/web:80 [v1]");
  }

  @Test
  void onlyTheNodeCanChangeItsRecord() {
    NodeRecord next = record("shop/web:81", service(State.WORKS, true));
    JsonObject change = record.changeTo(next, SECRET);
    assertThat(record.isFollowedBy(change)).isTrue();
    assertThat(record.after(change)).isEqualTo(next);
    assertThat(record.isFollowedBy(record.changeTo(next, "guess"))).isFalse();
    assertThat(next.isFollowedBy(change)).isFalse();
    JsonObject forged = change.with("remove", JsonValue.parse("[\"shop/web:81\"]"));
    assertThatThrownBy(() -> record.after(forged)).hasMessageContaining("hash mismatch");
  }

  @Test
  void messagesAreReadAsTheyWereWritten() {
    byte[] message = RecordMessage.write(record.json());
    assertThat(NodeRecord.parse(RecordMessage.read(RecordMessage.text(message)))).isEqualTo(record);
    assertThatThrownBy(() -> RecordMessage.text(new byte[] {1, 2, 3}))
        .isInstanceOf(IllegalArgumentException.class);
    assertThatThrownBy(() -> RecordMessage.text(new byte[0])).hasMessageContaining("is truncated");
    byte[] bomb = RecordMessage.write(JsonObject.builder().put("a", "x".repeat(2 << 20)).build());
    assertThat(bomb).hasSizeLessThan(10_000);
    assertThatThrownBy(() -> RecordMessage.read(RecordMessage.text(bomb)))
        .hasMessageContaining("or more");
  }

  @Test
  void aRecordThatWouldBeTooLargeKeepsAllServicesAndTheShorterMetadata() {
    SortedMap<String, RecordedService> services = new TreeMap<>();
    for (int i = 0; i < 1_000; i++) {
      String tag = "x".repeat(i < 200 ? 8_000 : 10);
      services.put(
          "shop/s" + i,
          service(State.WORKS, true)
              .with(new InstanceMetadata(new ServiceMetadata(List.of(tag), Map.of()))));
    }
    NodeRecord sent =
        new LocalRecord(JsonObject.EMPTY, records, new Random(1))
            .update("n1", services)
            .orElseThrow();
    NodeRecord read =
        NodeRecord.parse(RecordMessage.read(RecordMessage.text(RecordMessage.write(sent.json()))));
    assertThat(read.services()).hasSize(1_000);
    assertThat(read.services().get("shop/s200")).contains("xxxxxxxxxx");
  }

  /**
   * A rolling update that used stale service records could restart the last healthy instance of a
   * service.
   */
  @Test
  void aCommandThatGoesOnSeesWhatTheAgentSavesLater(@TempDir Path folder) {
    FileStore store = new FileStore(Clock.systemUTC(), warning -> {});
    RecordFiles files = new RecordFiles(store, folder, System.getLogger("test"));
    NodeRecords command = NodeRecords.read(store, folder, true);
    Catalog tags =
        Catalog.of(
            List.of(
                new Member(
                    "n1",
                    InetAddress.getLoopbackAddress(),
                    7946,
                    Map.of("svc", "shop/web:80", Node.RECORD, "other"),
                    MemberStatus.ALIVE)));
    assertThat(command.apply(tags).nodes().get(0).services()).hasSize(1);
    records.put(record);
    files.write(records, Set.of("n1"));
    assertThat(command.apply(tags).nodes().get(0).services()).hasSize(3);
    assertThat(
            records.put(
                record("shop/web:80", service(State.FAILS, true)),
                "other",
                /* isFromOwner= */ true))
        .isTrue();
    files.write(records, Set.of("n1"));
    assertThat(command.apply(tags).nodes().get(0).services())
        .singleElement()
        .matches(one -> one.down());
  }

  @ParameterizedTest
  @CsvSource({
    "LEFT, false, false",
    "FAILED, true, false",
    "FAILED, false, true",
    "ALIVE, true, true"
  })
  void forgetsTheCopyOfARemovedNode(MemberStatus last, String ephemeral, boolean isKept) {
    InetAddress address = InetAddress.getLoopbackAddress();
    Catalog before =
        Catalog.of(List.of(new Member("n1", address, 1, Map.of("ephemeral", ephemeral), last)));
    Catalog after =
        Catalog.of(
            Stream.of("n2", "n3")
                .map(name -> new Member(name, address, 2, Map.of(), MemberStatus.ALIVE))
                .toList());
    records.put(record);
    records.forgetRemoved(before, before);
    assertThat(records.get("n1")).isPresent();
    records.forgetRemoved(before, after);
    assertThat(records.get("n1").isPresent()).isEqualTo(isKept);
  }

  /** The tags name a new record, which the daemon has not received or not saved yet. */
  @ParameterizedTest
  @CsvSource({"following, true, 3", "following, false, 1", "stopped, true, 1"})
  void aCommandUsesAnOldFileWhileTheDaemonReplicates(
      String state, boolean isReplicated, int services, @TempDir Path folder) throws IOException {
    FileStore store = new FileStore(Clock.systemUTC(), warning -> {});
    records.put(record);
    new RecordFiles(store, folder, System.getLogger("test")).write(records, Set.of("n1"));
    try (Stream<Path> files = Files.list(RecordFiles.folder(folder))) {
      Files.setLastModifiedTime(files.findFirst().orElseThrow(), FileTime.from(Instant.EPOCH));
    }
    new StateFile(store, folder, ChangeLogger.STATUS_FILE, System.getLogger("test"))
        .writeStatus(JsonObject.builder().put("state", state));
    Map<String, String> tags =
        Map.of("svc", "shop/web:80", "down", "shop/web:80", Node.RECORD, "newer");
    Member member =
        new Member("n1", InetAddress.getLoopbackAddress(), 7946, tags, MemberStatus.ALIVE);

    Catalog shown =
        NodeRecords.read(store, folder, isReplicated).apply(Catalog.of(List.of(member)));

    assertThat(shown.nodes().get(0).services())
        .hasSize(services)
        .anyMatch(one -> one.port() == 80 && one.down());
  }

  /** Tag updates are rate-limited, and a new daemon writes its files before it plans the tags. */
  @ParameterizedTest
  @CsvSource({"STARTING, WORKS", "WORKS, FAILS"})
  void aRestartKeepsAChangeThatHadNotReachedTheTags(
      State tagged, State last, @TempDir Path folder) {
    RecordFiles files =
        new RecordFiles(
            new FileStore(Clock.systemUTC(), warning -> {}), folder, System.getLogger("test"));
    String hash;
    try (RecordExchange first = exchange(new NodeRecords(() -> now), files)) {
      first.updateMembers("n1", Catalog.EMPTY);
      hash =
          first
              .local()
              .update(
                  new TreeMap<>(Map.of("shop/web:80", service(tagged, true))), true, Runnable::run);
      String unused =
          first
              .local()
              .update(
                  new TreeMap<>(Map.of("shop/web:80", service(last, true))), true, Runnable::run);
    }
    exchange(records, files).close();
    String down = tagged.isDown() ? "shop/web:80" : "";
    assertThat(shown("products", "shop"))
        .as("after a restart of Serf")
        .singleElement()
        .matches(one -> one.contains("down") == last.isDown());
    assertThat(shown("svc", "shop/web:80", "down", down, Node.RECORD, hash))
        .singleElement()
        .matches(one -> one.contains("down") == last.isDown());
  }

  private RecordExchange exchange(NodeRecords copies, RecordFiles files) {
    RecordExchange.Sender sender =
        new SimpleSender() {
          @Override
          public void send(Collection<Member> members, byte[] message) {}

          @Override
          public int maxPacket() {
            return 1000;
          }

          @Override
          public boolean isAvailable() {
            return true;
          }

          @Override
          public boolean hasFailed() {
            return false;
          }
        };
    return new RecordExchange(
        new Scheduler(Clock.systemUTC(), () -> now),
        sender,
        new HeardReleases(),
        copies,
        files,
        new Random(1));
  }

  /** A command trusts service records that the daemon wrote a moment ago. */
  @Test
  void aFileFromTheFutureIsNotNew(@TempDir Path folder) throws IOException {
    FileStore store = new FileStore(Clock.systemUTC(), warning -> {});
    records.put(record);
    new RecordFiles(store, folder, System.getLogger("test")).write(records, Set.of("n1"));
    Member member =
        new Member(
            "n1",
            InetAddress.getLoopbackAddress(),
            7946,
            Map.of("svc", "shop/web:80", Node.RECORD, "other"),
            MemberStatus.ALIVE);
    Catalog tags = Catalog.of(List.of(member));
    assertThat(NodeRecords.read(store, folder, true).apply(tags).nodes().get(0).services())
        .hasSize(3);
    Path file;
    try (Stream<Path> files = Files.list(folder.resolve(".serf-handler/records"))) {
      file = files.findFirst().orElseThrow();
    }
    Files.setLastModifiedTime(file, FileTime.from(Instant.now().plus(Duration.ofHours(1))));
    assertThat(NodeRecords.read(store, folder, true).apply(tags).nodes().get(0).services())
        .hasSize(1);
  }

  @Test
  void aDamagedFileIsIntactOrReported(@TempDir Path folder) throws Exception {
    FileStore store = new FileStore(Clock.systemUTC(), warning -> {});
    Supplier<RecordFiles> files = () -> new RecordFiles(store, folder, System.getLogger("test"));
    LocalRecord own = files.get().restore(new NodeRecords(System::nanoTime), new Random(1));
    records.put(
        own.update("n1", new TreeMap<>(Map.of("shop/web:80", service(State.WORKS, true))))
            .orElseThrow());
    files.get().keep(own, /* isUrgent= */ false);
    files.get().write(records, Set.of("n1"));
    Damage.assertIntactOrReported(
        folder,
        "record.json",
        () -> files.get().restore(new NodeRecords(System::nanoTime), new Random(1)).text());
    Damage.assertIntactOrReported(
        folder,
        "records",
        () -> {
          NodeRecords read = new NodeRecords(() -> now);
          files.get().read(read);
          return read.get("n1").map(NodeRecord::jsonText);
        });
  }

  private void fail() {
    Member member =
        new Member(
            "n1",
            InetAddress.getLoopbackAddress(),
            7946,
            Map.of(Node.RECORD, record.hash()),
            MemberStatus.FAILED);
    assertThat(records.apply(Catalog.of(List.of(member))).nodes()).hasSize(1);
  }

  @Test
  void olderTagsNeverReviveAnInstanceButLaterEditsApply() {
    String both = "shop/web:80,shop/api:81";
    NodeRecord first =
        record(
            "shop/web:80", service(State.WORKS, true), "shop/api:81", service(State.WORKS, true));
    records.put(first);
    assertThat(shown("svc", both, Node.RECORD, first.hash())).hasSize(2);
    records.put(
        record(
            "shop/web:80", service(State.FAILS, true), "shop/api:81", service(State.WORKS, true)));
    now += 60 * MINUTE;
    assertThat(records.put(first, first.hash(), /* isFromOwner= */ false)).isTrue();

    assertThat(shown("svc", both, Node.RECORD, first.hash()))
        .containsExactlyInAnyOrder("shop/web:80 down connection refused [v1]", "shop/api:81 [v1]");
    assertThat(shown("svc", both, "down", "shop/api:81", Node.RECORD, first.hash()))
        .hasSize(2)
        .allMatch(one -> one.contains(" down"));
  }

  @Test
  void anOwnerMayReturnToTheRecordThatItHadSaved() {
    records.put(record);
    records.put(record("shop/web:80", service(State.FAILS, true)));
    now += MINUTE;
    records.put(record);
    assertThat(shown("svc", "shop/web:80", Node.RECORD, record.hash()))
        .contains("shop/web:80 [v1]");
  }

  @Test
  void tagsOfAnUnknownRecordReviveAnInstanceOnlyIfThatRecordDoesNotArrive() {
    records.put(record);
    assertThat(shown("svc", "shop/web:80", Node.RECORD, record.hash()))
        .contains("shop/web:80 [v1]");
    records.put(record("shop/web:80", service(State.FAILS, true)));
    assertThat(shown("svc", "shop/web:80", Node.RECORD, "skipped"))
        .singleElement()
        .asString()
        .contains(" down");
    now += MINUTE;
    assertThat(shown("svc", "shop/web:80", Node.RECORD, "skipped"))
        .containsExactly("shop/web:80 [v1]");
  }

  @Test
  void aNodeThatHasRebootedHasNoneOfItsOldPorts() {
    records.put(record);
    assertThat(shown("svc", "shop/web:80", Node.RECORD, record.hash())).hasSize(3);
    fail();
    assertThat(shown("svc", "shop/web:81", Node.RECORD, "new")).containsExactly("shop/web:81 []");
  }

  @Test
  void aSavedCopyKnowsWhichTagsAreOlder(@TempDir Path folder) {
    NodeRecords before = new NodeRecords(() -> now);
    before.put(record);
    before.put(record("shop/web:80", service(State.FAILS, true)));
    files(folder, "boot").write(before, Set.of("n1"));
    files(folder, "boot").read(records);
    now += MINUTE;
    assertThat(shown("svc", "shop/web:80", Node.RECORD, record.hash()))
        .singleElement()
        .asString()
        .contains(" down");
  }

  /** The daemon and the Serf agents of both nodes restart, so that the tags are missing. */
  @ParameterizedTest
  @CsvSource({"first, 3", "second, 0"})
  void copiesOutlastARestartOfAllUnitsButNotAReboot(
      String boot, int services, @TempDir Path folder) {
    NodeRecords before = new NodeRecords(() -> now);
    before.put(record);
    Member member =
        new Member(
            "n1",
            InetAddress.getLoopbackAddress(),
            7946,
            Map.of(Node.RECORD, record.hash()),
            MemberStatus.ALIVE);
    assertThat(before.apply(Catalog.of(List.of(member))).nodes().get(0).isRecorded()).isTrue();
    RecordFiles files = files(folder, "first");
    files.write(before, Set.of("n1"));
    files.keepAtStop(new LocalRecord(JsonObject.EMPTY, records, new Random(1)), before);

    assertThat(files(folder, boot).restore(records, new Random(1)).exists()).isFalse();

    assertThat(shown("products", "shop")).hasSize(services);
  }

  @ParameterizedTest
  @CsvSource({"first, 1", "second, 0"})
  void aNodeKnowsItsServicesAfterARestartOfSerfButNotAfterAReboot(
      String boot, int services, @TempDir Path folder) {
    LocalRecord own = new LocalRecord(JsonObject.EMPTY, records, new Random(1));
    assertThat(own.update("n1", new TreeMap<>(Map.of("shop/web:80", service(State.WORKS, true)))))
        .isPresent();
    files(folder, "first").keep(own, /* isUrgent= */ true);

    LocalRecord restored = files(folder, boot).restore(records, new Random(2));

    assertThat(restored.record().orElseThrow().services()).hasSize(services);
    Node untagged = new ServiceTags(Map.of("products", "shop")).node();
    assertThat(records.withUntagged("n1", untagged).services()).hasSize(services);
  }

  private static RecordFiles files(Path folder, String boot) {
    return new RecordFiles(
        new FileStore(Clock.systemUTC(), warning -> {}), folder, boot, System.getLogger("test"));
  }

  @Test
  void theEndOfAGracePeriodSchedulesASnapshot() {
    assertThat(shown("svc", "shop/mail:25,shop/web:80")).hasSize(2);
    List<Integer> sizes = new ArrayList<>();
    Reactions tasks = new Reactions(() -> now, () -> {});
    tasks.add(
        "snapshot",
        Duration.ZERO,
        () -> sizes.add(shown("svc", "shop/web:80", Node.RECORD, record.hash()).size()));

    now += tasks.run();
    long unused = tasks.run();

    assertThat(now).isLessThan(Reactions.COMPARISON.toNanos());
    assertThat(sizes).containsExactly(2, 1);
  }
}
