package io.github.serfhandler.app.membership;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.SerfReader;
import io.github.serfhandler.cluster.status.NodeStatus;
import io.github.serfhandler.discovery.FailedMembers;
import io.github.serfhandler.membership.KeyRotation.Stage;
import io.github.serfhandler.membership.KeyringState;
import io.github.serfhandler.membership.KeyringState.Storage;
import io.github.serfhandler.membership.MembershipReport;
import io.github.serfhandler.util.Addresses;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiPredicate;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LockoutCheckTest {
  private static final KeyringState ROTATED = new KeyringState(Storage.FILE, 1, 0, 1);

  private final List<Member> members = new ArrayList<>();
  private final Map<String, Function<String, byte[]>> daemons = new HashMap<>();
  private final List<String> warnings = new ArrayList<>();
  private KnownNodes saved = KnownNodes.NONE;
  private final SerfReader cluster =
      new SerfReader() {
        @Override
        public String agentName() {
          return "self";
        }

        @Override
        public List<Member> members() {
          return members;
        }

        @Override
        public Map<String, Payload> query(
            QueryRequest request, BiPredicate<String, Payload> filter) {
          Map<String, Payload> all = new HashMap<>();
          daemons.forEach(
              (name, daemon) -> all.put(name, Payload.of(daemon.apply(request.payload().text()))));
          all.entrySet().removeIf(one -> !filter.test(one.getKey(), one.getValue()));
          return all;
        }

        @Override
        public void close() {}
      };
  private final LockoutCheck check = new LockoutCheck(cluster, () -> saved, warnings::add);

  private static Member member(String name, MemberStatus status) {
    return new Member(name, Addresses.parse("10.0.0.1"), 7946, Map.of(), status);
  }

  /** Returns the memory of a node whose Serf agent has restarted and forgotten these members. */
  private static KnownNodes missing(String... names) {
    List<Member> before =
        Stream.of(names)
            .map(name ->
                new Member(name, Addresses.parse("10.0.0.2"), 7946, Map.of(), MemberStatus.ALIVE))
            .toList();
    return KnownNodes.NONE
        .next("self", Catalog.of(before), false, 1)
        .afterAbsence("self", Catalog.of(List.of()), System.currentTimeMillis());
  }

  private void start(String name, KnownNodes known, KeyringState state) {
    members.add(member(name, MemberStatus.ALIVE));
    daemons.put(name, request -> MembershipReport.respond(request, known, key -> state));
  }

  private void startEarlierRelease(String name, FailedMembers failed) {
    members.add(member(name, MemberStatus.ALIVE));
    daemons.put(
        name,
        request ->
            new NodeStatus(
                    "1", List.of(), 0, failed, Map.of(), "", List.of(), false, Map.of(), Set.of())
                .payload());
  }

  private void assertStops(Stage stage, String... texts) {
    assertThatThrownBy(() -> check.verify(stage, "key"))
        .isInstanceOf(FailedException.class)
        .hasMessageContainingAll(texts);
  }

  @Test
  void stopsForANodeThatOnlyAnotherRemembersUntilItIsBack() {
    start("web1", missing("web2"), ROTATED);
    assertStops(Stage.NOTHING, "web2 would miss", "serf-handler remove web2");
    start("web2", missing(), ROTATED);
    check.verify(Stage.NOTHING, "key");
    assertThat(warnings).isEmpty();
  }

  @Test
  void stopsForAFailedNodeWhoseAddressAnotherMachineHas() {
    start("self", missing(), ROTATED);
    members.add(member("web2", MemberStatus.FAILED));
    assertStops(Stage.NOTHING, "remove web2");
  }

  @Test
  void onlyWarnsOfAFailedEphemeralNodeEvenIfAnEarlierReleaseReportsIt() {
    start("self", missing(), ROTATED);
    startEarlierRelease("old", new FailedMembers(List.of("spot"), false));
    members.add(
        new Member(
            "spot",
            Addresses.parse("10.0.0.3"),
            7946,
            Map.of("ephemeral", "true"),
            MemberStatus.FAILED));
    check.verify(Stage.NOTHING, "key");
    check.verify(Stage.NOTHING, "key");
    assertThat(warnings).filteredOn(text -> text.contains("spot")).hasSize(1);
  }

  @Test
  void usesTheSavedNodesOnlyWithoutTheDaemon() {
    saved = missing("web2");
    assertStops(Stage.NOTHING, "start serf-handler on this node", "remove web2");
    start("self", missing(), ROTATED);
    check.verify(Stage.NOTHING, "key");
  }

  @Test
  void aThousandAbsentNodesDoNotOverflowAResponse() {
    start(
        "web1",
        missing(IntStream.range(0, 1000).mapToObj(i -> "n" + i).toArray(String[]::new)),
        ROTATED);
    assertStops(Stage.NOTHING, "remove --failed");
    assertThat(MembershipReport.collect(cluster, Set.of(), "n999", "").values())
        .map(MembershipReport::absent)
        .containsExactly(List.of("n999"));
  }

  @Test
  void usesTheStatusOfEarlierReleases() {
    startEarlierRelease("old1", new FailedMembers(List.of(), true));
    assertStops(Stage.NOTHING, "known only to old1");
    startEarlierRelease("old2", new FailedMembers(List.of("web2"), false));
    assertStops(Stage.NOTHING, "remove web2");
  }

  @ParameterizedTest
  @CsvSource({
    "NOTHING, FIXED, -1, 0, encrypt_key",
    "NOTHING, DISK_FULL, -1, 0, is full",
    "NOTHING, UNREADABLE, -1, 0, damaged",
    "INSTALLED, FILE, -1, 1, does not follow",
    "SWITCHED, FILE, 1, 2, does not follow",
    "REMOVED, FILE, 0, 2, does not follow"
  })
  void stopsIfAMemberCouldLoseTheKey(
      Stage stage, Storage storage, int position, int keys, String cause) {
    start("web1", missing(), new KeyringState(storage, 1, position, keys));
    assertStops(stage, "web1 could lose", cause);
  }

  @Test
  void stopsIfSerfDoesNotWriteTheFile() {
    start("web1", missing(), ROTATED);
    check.verify(Stage.NOTHING, "key");
    assertStops(Stage.REWRITTEN, "cannot rotate the keys: web1", "same keyring_file");
  }

  @Test
  void warnsOnceAboutEachMemberThatCannotTell() {
    start("self", missing(), ROTATED);
    startEarlierRelease("old", new FailedMembers(List.of(), false));
    members.add(member("silent", MemberStatus.ALIVE));
    members.add(member("left", MemberStatus.LEFT));
    start("manual", missing(), KeyringState.of(Storage.UNKNOWN));
    check.verify(Stage.NOTHING, "key");
    check.verify(Stage.REMOVED, "key");
    assertThat(warnings)
        .map(line -> line.replaceFirst("cannot tell whether (.*?) will .*", "$1"))
        .containsExactlyInAnyOrder("old", "silent", "manual");
  }
}
