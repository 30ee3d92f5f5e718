package io.github.serfhandler.app.upgrade;

import static io.github.serfhandler.app.upgrade.FrozenRelease.EIGHTH;
import static io.github.serfhandler.app.upgrade.FrozenRelease.FIFTH;
import static io.github.serfhandler.app.upgrade.FrozenRelease.FOURTH;
import static io.github.serfhandler.app.upgrade.FrozenRelease.NINTH;
import static io.github.serfhandler.app.upgrade.FrozenRelease.SEVENTH;
import static io.github.serfhandler.app.upgrade.FrozenRelease.SIXTH;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.app.LiveFiles;
import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.config.EarlierSignatures;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.PublicKey;
import io.github.serfhandler.config.Trust;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateValidator;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Opens the data that earlier releases stored on their nodes. Nothing may be lost, moved aside or
 * reported as damaged. There is data for every release, see {@code compat/make-data}. {@link
 * UpgradeIT} and {@link EarlierUpgradesIT} run these cases.
 */
@Timeout(600)
abstract class UpgradeCases {
  /**
   * The expected warnings: about edited or missing files, about a staged version whose publisher
   * has exited, about the instances of failed nodes and, because the data was moved, about
   * addresses and services that are not running.
   */
  private static final String EXPECTED =
      ".*(shop/(edited|broken|missing|unmanaged).json|rolled back shop/limits version 2|etcd http|logs/docker.sock|takes unreachable instances out of rotation|other nodes cannot reach the peer port|reaches 0 of|reaches . of .*connection refused).*";

  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path temp;
  private final FrozenRelease release;

  UpgradeCases(FrozenRelease release) {
    this.release = release;
  }

  @Test
  void readsWhatIsStoredWithoutAnAgent() throws IOException {
    for (String name : List.of("n1", "s1")) {
      try (OldNode node = new OldNode(programs, temp.resolve(name), release, name)) {
        assertContains(
            node.run("config", "list", "--format=json"),
            node.beside("expected/" + name + "-list.json"));
        assertContains(
            node.run("config", "history", "shop", "db", "--format=json"),
            node.beside("expected/" + name + "-history.json"));
        if (name.equals("n1")) {
          String unused = node.run("members");
          assertFilesAreTheSame(node);
        }
        assertThat(node.putAside()).isEmpty();
      }
    }
  }

  @Test
  void continuesWhatTheOldAgentsDid() throws IOException {
    try (OldNode signed = new OldNode(programs, temp.resolve("s1"), release, "s1");
        OldNode node = new OldNode(programs, temp.resolve("n1"), release, "n1")) {
      boolean hasTrial = Files.exists(signed.file(".serf-handler/config/shop/limits.turn"));
      PackagedProgram signedAgent = signed.startAgent();
      Files.delete(node.beside("tree/shop/t1.json"));
      Files.createFile(node.beside("may-reload"));
      Files.createFile(node.beside("may-run"));
      boolean hasPendingCommands = Files.exists(node.file(".serf-handler/pending-commands.json"));
      boolean hasReasons = Files.exists(node.file(".serf-handler/drain-reasons.json"));
      boolean hasServices = Files.exists(node.file(".serf-handler/registrations.json"));
      PackagedProgram agent = node.startAgent();

      Path content = Files.writeString(temp.resolve("gone.json"), "{\"x\": 2}");
      String key = "--signing-key=" + signed.beside("ops.key");
      String unused = signed.run("config", "publish", "shop", "gone", content.toString(), key);
      awaitText(signed.file("shop/gone.json"), "\"_version\": 3");
      if (hasTrial) { // The staged version is rolled back because its publisher has exited.
        awaitText(signed.file("shop/limits.json"), "\"x\": 1");
      }
      assertNothingWasReported(signedAgent, signed);

      awaitText(node.beside("reloaded"), "reloaded");
      Waiting.until("the deletion", () -> assertThat(node.file("shop/t1.json")).doesNotExist());
      // The key is kept while etcd is unavailable.
      assertThat(node.file("shop/fromEtcd.json")).exists();
      assertThat(node.file("shop/edited.json")).content().contains("77");
      assertThat(node.file("shop/unmanaged.json")).exists();
      assertFilesAreTheSame(node);
      assertServices(parsed(node.run("services", "--format=json")), node);
      if (hasPendingCommands) {
        awaitText(node.beside("runs.json"), "\"key\":\"db\"");
      }
      if (hasServices) {
        assertThat(node.run("checks")).containsPattern("shop/worker +drained").contains("app:9090");
      }
      if (hasReasons) {
        assertThat(node.run("checks")).contains("full:9091", "new disks", "the node");
      }
      assertNothingWasReported(agent, node);
    }
  }

  /**
   * The other nodes are not running, so most services are known only from the stored service
   * records.
   */
  @PerRelease(since = FOURTH)
  void keepsRecordsAndCheckStates() throws IOException {
    try (OldNode node = new OldNode(programs, temp, release, "r1")) {
      Path expected = node.beside("expected/r1-services.json");
      assertThat(node.beside("expected/r1-members.json"))
          .as("the tags have no room for these services")
          .content()
          .doesNotContain("own-service-49", "other-service-49");
      assertContains(node.run("services", "--format=json"), expected);

      PackagedProgram agent = restart(node);

      assertChecks(node, "r1");
      assertThat(node.file("services.json"))
          .content()
          .contains("own-service-49", "other-service-49", "good", "warned")
          .doesNotContain("flaky", "failed", "repaired", "other-service-48", "store");
      String services = node.run("services", "--format=json");
      assertContains(services, expected);
      assertThat(services).contains("queue is full", "new disks", "kernel update");
      assertNothingWasReported(agent, node);
      assertThat(node.file(".serf-handler/record.json"))
          .as("the nodes that receive the changes of this node")
          .content()
          .contains("\"r2\"", "\"r3\"");
    }
  }

  @PerRelease(since = FOURTH)
  void keepsAFailedNodeCheckAndNodeMaintenance() throws IOException {
    try (OldNode node = new OldNode(programs, temp, release, "r3")) {
      PackagedProgram agent = restart(node);

      assertChecks(node, "r3");
      assertThat(node.file("services.json")).content().doesNotContain("store");
      assertNothingWasReported(agent, node);
    }
  }

  @PerRelease(since = FOURTH)
  void keepsAuthorsMessagesAndArchivedDeletions() throws IOException {
    try (OldNode node = new OldNode(programs, temp, release, "r1")) {
      String history = node.run("config", "history", "shop", "db", "--format=json");

      assertContains(history, node.beside("expected/r1-history.json"));
      assertThat(history).contains("root@r2", "first version", "root@r1", "move to the new server");
      assertThat(parsed(node.run("config", "history", "shop", "old", "--format=json")))
          .singleElement()
          .satisfies(row -> assertThat(row.required("version").asLong()).isEqualTo(2));
    }
  }

  /** Docker is not running, so the containers are known only from the saved registrations. */
  @PerRelease(since = FIFTH)
  void keepsTheJournalTtlReportsAndContainersAfterACrash() throws IOException {
    try (OldNode node = new OldNode(programs, temp, release, "r4")) {
      Path registrations = node.file(".serf-handler/registrations.json");
      assertThat(registrations).content().contains("bulk10").doesNotContain("moved", "\"late\"");
      Files.delete(node.file("services.json"));
      PackagedProgram agent = node.startAgent().awaitErr("HTTP API listening");
      awaitText(node.file("services.json"), "\"late\"", "syslog", "moved");

      assertRegistrations(node, "r4");
      assertThat(node.get("/v1/agent/checks"))
          .contains("reported before the crash", "_service_maintenance:r4:front:80");
      assertNothingWasReported(agent, node);
      assertThat(registrations).content().contains("moved", "\"late\"").doesNotContain("bulk10");
    }
  }

  /** Scripts read tables by position, so a new column must be the last. */
  @PerRelease(since = FIFTH)
  void keepsTheOrderOfColumns() throws IOException {
    try (OldNode node = new OldNode(programs, temp, release, "r1")) {
      PackagedProgram agent = restart(node);
      for (String command :
          List.of("services", "checks", "nodes", "config-list", "config-history-shop-db")) {
        String before = Files.readString(node.beside("expected/r1-" + command + ".txt"));
        assertThat(header(node.runWithAnyStatus(command.split("-", -1)).out()))
            .as(command)
            .startsWith(header(before));
      }
      assertNothingWasReported(agent, node);
    }
  }

  private static String[] header(String table) {
    return table.lines().findFirst().orElseThrow().strip().split(" +", -1);
  }

  @PerRelease(since = FIFTH)
  void writesTheSameBackup() throws IOException {
    try (OldNode node = new OldNode(programs, temp, release, "r4")) {
      assertContains(node.run("config", "export"), node.beside("expected/r4-backup.json"));
    }
  }

  @PerRelease(since = SIXTH)
  void readsAndContinuesTheHistory() throws IOException {
    try (OldNode node = new OldNode(programs, temp, release, "r5")) {
      List<JsonValue> printed = parsed(Files.readString(node.beside("expected/r5-changes.json")));
      // The last entry is not stored. It says that the daemon is not running.
      List<JsonValue> stored = printed.subList(0, printed.size() - 1);
      assertThat(stored)
          .extracting(change -> change.required("kind").asText())
          .contains(
              "joined", "failed", "left", "health", "tags", "config", "file", "agent", "problem",
              "solved", "rollout", "guard", "zone");
      assertHistoryStartsWith(node, stored);

      PackagedProgram agent = node.startAgent().awaitErr("HTTP API listening");
      assertNothingWasReported(agent, node);

      assertHistoryStartsWith(node, stored);
      assertThat(parsed(node.run("history", "--format=json"))).hasSizeGreaterThan(printed.size());
    }
  }

  private static void assertHistoryStartsWith(OldNode node, List<JsonValue> stored) {
    Run history = node.runWithAnyStatus("history", "--format=json");
    assertThat(history.err()).as("the warnings about damaged lines").isEmpty();
    assertRows(parsed(history.out()).subList(0, stored.size()), stored);
  }

  /** The node prefers Berlin, where the mass-loss guard retains only unreachable web instances. */
  @PerRelease(since = SIXTH)
  void keepsZonesAndUnreachableInstances() throws IOException {
    try (OldNode node = new OldNode(programs, temp, release, "r5")) {
      Path services = node.file("services.json");
      Files.delete(services);
      String unused = node.run("members");
      assertThat(services).hasSameTextualContentAs(node.beside("expected/r5-rotation.json"));
      assertContains(
          node.run("services", "--format=json"), node.beside("expected/r5-services.json"));
      for (String table : List.of("services", "nodes")) {
        String before = Files.readString(node.beside("expected/r5-" + table + ".txt"));
        assertThat(header(node.runWithAnyStatus(table).out())).startsWith(header(before));
      }
      assertThat(node.runWithAnyStatus("nodes").out()).containsPattern("r6 .* paris");
      assertThat(node.putAside()).isEmpty();

      Files.delete(node.file(".serf-handler/reachability.json"));
      assertThat(node.run("services"))
          .as("without the saved results")
          .containsPattern("z1 .* retained");
    }
  }

  @PerRelease(since = SIXTH)
  void keepsTheReasonsOfDrainsAndTheOptionsForHaproxy() throws IOException {
    try (OldNode node = new OldNode(programs, temp, release, "r5")) {
      Files.delete(node.beside("r5-haproxy.cfg"));
      PackagedProgram agent = restart(node, "cache");

      assertChecks(node, "r5");
      assertThat(node.run("services"))
          .containsPattern("worker +r5 .* by root: new disks")
          .containsPattern("queue +r6 .* by root: kernel update");
      awaitText(node.beside("r5-haproxy.cfg"), "uri /health", "127.0.0.16:8080 weight 30");
      assertNothingWasReported(agent, node);
    }
  }

  /** The original is not running, so only the saved identity shows that the node is a clone. */
  @PerRelease(since = SIXTH)
  void remembersACloneADamagedFileAndAnExhaustedHeap() throws IOException {
    try (OldNode node = new OldNode(programs, temp, release, "r7")) {
      Path problems = node.file(".serf-handler/problems.json");
      Files.delete(problems);
      PackagedProgram agent = node.startAgent();

      awaitText(
          problems,
          "two machines have the node name r6",
          "damaged state files: pending-commands.json",
          "ran out of memory");
      assertThat(agent.terminate()).isZero();
      assertThat(node.putAside()).isEmpty();
    }
  }

  @PerRelease(only = SEVENTH)
  void continuesAfterTheSavedKeyIndex() throws IOException {
    try (OldNode node = applicationNode()) {
      PackagedProgram agent = node.startAgent().awaitErr("HTTP API listening");

      JsonValue before = parsed(Files.readString(node.beside("expected/r8-key.json"))).get(0);
      JsonValue now = parsed(node.get("/v1/kv/shop/db")).get(0);
      assertThat(now.required("Value")).isEqualTo(before.required("Value"));
      assertThat(now.required("ModifyIndex").asLong()).isGreaterThan(OldNode.KEY_INDEX);
      assertNothingWasReported(agent, node);
    }
  }

  @PerRelease(since = SEVENTH)
  void repeatsOnlyTheFailedCallOfAJavaHandler() throws IOException {
    try (OldNode node = applicationNode()) {
      Path calls = Files.writeString(node.beside("changes.txt"), "");
      PackagedProgram agent = node.startAgent();

      awaitText(calls, "retried 1");
      assertNothingWasReported(agent, node);
      assertThat(calls).hasContent("retried 1");
    }
  }

  @PerRelease(since = SEVENTH)
  void keepsACheckThatCannotRun() throws IOException {
    try (OldNode node = applicationNode()) {
      PackagedProgram agent = restart(node, "cache");

      assertChecks(node, "r8");
      assertThat(node.file("services.json")).content().doesNotContain("odd");
      assertNothingWasReported(agent, node);
    }
  }

  @PerRelease(since = SEVENTH)
  void remembersThatAFailedNodeIsEphemeral() throws IOException {
    try (OldNode node = applicationNode()) {
      String saved = Files.readString(node.file(".serf-handler/" + KnownNodes.FILE));
      assertThat(KnownNodes.parse(JsonValue.parse(saved)).isEphemeral("e1")).isTrue();
    }
  }

  @PerRelease(since = SEVENTH)
  void endsTheDrainOfAShutdown() throws IOException {
    try (OldNode node = applicationNode()) {
      for (String file : List.of("drained.json", "drain-owners.json", "drain-reasons.json")) {
        Files.write(
            node.file(".serf-handler/" + file),
            Files.readAllBytes(release.setup("shutdown/" + file)));
      }
      PackagedProgram agent = restart(node, "cache");

      assertThat(node.runWithAnyStatus("checks").out()).contains("cache").doesNotContain("drained");
      assertNothingWasReported(agent, node);
    }
  }

  @PerRelease(since = EIGHTH)
  void keepsTheIndexesOfKeysAfterACrash() throws IOException {
    try (OldNode node = new OldNode(programs, temp, release, "r11")) {
      PackagedProgram agent = node.startAgent().awaitErr("HTTP API listening");

      assertContains(node.get("/v1/kv/shop/k1?recurse"), node.beside("expected/r11-keys.json"));
      assertThat(agent.terminate()).isZero();
      assertThat(node.putAside()).isEmpty();
    }
  }

  @PerRelease(since = EIGHTH)
  void keepsPurgeMarkersAndReplacedSignatures() throws Exception {
    try (OldNode node = new OldNode(programs, temp, release, "r9")) {
      LocalStore store = store(node);
      String settings = Files.readString(node.beside("r9.yml"));
      Trust onlyNew =
          Trust.of(List.of(PublicKey.parse(settings.replaceFirst("(?s).*(new:[\\w-]+).*", "$1"))));
      LocalReplica replica = new LocalReplica(store, onlyNew, UpdateValidator.ACCEPT_ALL);

      Update resigned = replica.newest(Key.parse("shop/resigned")).orElseThrow();
      assertThat(onlyNew.hasSigned(resigned.key(), resigned.version(), resigned.signature()))
          .isTrue();
      assertThat(store.entry(Key.parse("shop/twice")).orElseThrow().earlier().signatures())
          .extracting(EarlierSignatures.Numbered::number)
          .containsExactly(1L);
      assertThatThrownBy(
              () -> store.offer(Update.of(Key.parse("shop/leaked"), 1, JsonObject.EMPTY)))
          .hasMessageContaining("purged up to version 2");
    }
  }

  @PerRelease(since = EIGHTH)
  void remembersThatAValueFailedItsVerification() throws IOException {
    try (OldNode node = new OldNode(programs, temp, release, "r9")) {
      PackagedProgram agent =
          node.startAgent().awaitErr("the verification command exited with status 3");

      assertThat(agent.terminate()).isZero();
      assertThat(node.beside("variables.txt")).as("the output of the command").doesNotExist();
    }
  }

  @PerRelease(since = EIGHTH)
  void reportsAFailedRunWithoutTheDaemon() throws IOException {
    try (OldNode node = new OldNode(programs, temp, release, "r10")) {
      assertThat(node.runWithAnyStatus("status", "--format=json").out())
          .contains("run_failed", "deploy");
    }
  }

  /** Docker is not running, and the host name no longer resolves. */
  @PerRelease(since = NINTH)
  void keepsResolvedAddressesContainerAddressesAndDrainTimeouts() throws IOException {
    try (OldNode node = new OldNode(programs, temp, release, "r12")) {
      PackagedProgram agent = restart(node, "stream").awaitErr("HTTP API listening");

      awaitText(
          node.file("services.json"), "192.0.2.43", "\"serf_handler_drain_timeout\": \"1m30s\"");
      assertRegistrations(node, "r12");
      assertThat(agent.terminate()).isZero();
      assertThat(node.putAside()).isEmpty();
    }
  }

  @PerRelease(since = NINTH)
  void remembersACrashedContainer() throws IOException {
    try (OldNode node = new OldNode(programs, temp, release, "r12")) {
      Path problems = node.file(".serf-handler/problems.json");
      Files.delete(problems);
      PackagedProgram agent = node.startAgent();

      awaitText(problems, "container_crashing");
      assertThat(agent.terminate()).isZero();
    }
  }

  /** Both instances are critical, so the service would fail open if they had ever been healthy. */
  @PerRelease(since = NINTH)
  void remembersThatChecksHaveNeverPassed() throws IOException {
    try (OldNode node = new OldNode(programs, temp, release, "r12")) {
      PackagedProgram agent = restart(node, "stream").awaitErr("HTTP API listening");
      node.put("/v1/agent/check/fail/unready1?note=after+the+upgrade");
      assertThat(agent.terminate()).isZero();

      assertThat(node.file("services.json")).content().doesNotContain("unready");
      assertThat(LiveFiles.below(node.file(".serf-handler/ttl-checks"), name -> true))
          .anySatisfy(report ->
              assertThat(report).content().contains("after the upgrade", "\"never_healthy\":true"));
    }
  }

  @PerRelease(since = NINTH)
  void blamesNoChangeForAServiceThatIsRemovedDuringTheUpgrade() throws IOException {
    try (OldNode node = new OldNode(programs, temp, release, "r12")) {
      Path changes = node.file(".serf-handler/recent-changes.json");
      assertThat(changes).content().contains("shop/retired");
      Path settings = node.beside("r12.yml");
      Files.writeString(settings, Files.readString(settings).replaceFirst(".*retired.*\n", ""));

      assertThat(restart(node, "stream").terminate()).isZero();

      assertThat(changes)
          .content()
          .contains("\"key\":\"shop/db\"", "shop/stream")
          .doesNotContainPattern("shop/retired[^}]*\"since\":[1-9]");
    }
  }

  @PerRelease(since = NINTH)
  void keepsTheSourceTimeOfAVersion() throws Exception {
    try (OldNode node = new OldNode(programs, temp, release, "r12")) {
      assertThat(store(node).entry(Key.parse("shop/dated")).orElseThrow().authorship().sourceTime())
          .isEqualTo(1_700_000_000);
    }
  }

  private static LocalStore store(OldNode node) {
    Clock clock = Clock.systemUTC();
    return new LocalStore(
        node.file(""), new FileStore(clock, notice -> {}), clock, 5, notice -> {});
  }

  /** Compares the services in the HTTP API with those before. Additional fields are allowed. */
  private static void assertRegistrations(OldNode node, String name) throws IOException {
    JsonObject before =
        JsonValue.parse(Files.readString(node.beside("expected/" + name + "-registered.json")))
            .asObject();
    JsonObject now = JsonValue.parse(node.get("/v1/agent/services")).asObject();
    assertThat(now.members()).containsOnlyKeys(before.members().keySet());
    before
        .members()
        .forEach((id, service) ->
            assertThat(now.required(id).asObject().members())
                .containsAllEntriesOf(service.asObject().members()));
  }

  /** Returns the node r8, and lets its handler ({@code compat/ChangeLog.java}) succeed. */
  private OldNode applicationNode() throws IOException {
    OldNode node = new OldNode(programs, temp, release, "r8");
    Files.createFile(node.beside("may-change"));
    return node;
  }

  private static PackagedProgram restart(OldNode node) throws IOException {
    return restart(node, "other-service-10");
  }

  /**
   * Starts the daemon and waits until it has replaced the services and checks that the old daemon
   * wrote.
   */
  private static PackagedProgram restart(OldNode node, String service) throws IOException {
    Path checks = node.file(".serf-handler/checks.json");
    assertThat(checks).content().contains("\"stopped\"");
    Files.delete(node.file("services.json"));
    PackagedProgram agent = node.startAgent();
    awaitText(node.file("services.json"), service);
    Waiting.until(
        "the check states of the new agent",
        () -> assertThat(checks).content().doesNotContain("\"stopped\""));
    return agent;
  }

  /** Compares the states of the services and their checks with those before the restart. */
  private static void assertChecks(OldNode node, String name) throws IOException {
    String before = Files.readString(node.beside("expected/" + name + "-checks.json"));
    assertThat(states(node.runWithAnyStatus("checks", "--format=json").out()))
        .containsExactlyInAnyOrderElementsOf(states(before));
  }

  private static List<String> states(String checks) {
    List<String> states = new ArrayList<>();
    for (JsonValue service : parsed(checks)) {
      states.add(state(service, "service"));
      for (JsonValue check : service.required("checks").asArray()) {
        // A restart restores the output with its secrets masked.
        String output = check.required("output").asText().replace("not-a-secret", "***");
        states.add(state(check, "id") + ": " + output);
      }
    }
    return states;
  }

  /** Returns the name and the status, and its start time unless it is passing. */
  private static String state(JsonValue row, String name) {
    String status = row.required("status").asText();
    String since = status.equals("passing") ? "" : " since " + row.required("since").asText();
    return row.required(name).asText() + " " + status + since;
  }

  /**
   * Compares all files with those that the old daemon left. The mass-loss guard keeps the instances
   * of three failed nodes.
   */
  private static void assertFilesAreTheSame(OldNode node) {
    for (Path expected :
        LiveFiles.below(node.beside("expected"), name -> !name.matches("[nrs][0-9].*"))) {
      String name = expected.getFileName().toString();
      Path file = Files.exists(node.file(name)) ? node.file(name) : node.beside(name);
      assertThat(file).hasSameTextualContentAs(expected);
    }
  }

  /**
   * Checks that all services of the old release are still listed. The node may have announced more
   * of its own services since.
   */
  private static void assertServices(List<JsonValue> now, OldNode node) throws IOException {
    for (JsonValue before : parsed(Files.readString(node.beside("expected/n1-services.json")))) {
      assertThat(now).anySatisfy(row -> assertService(row, before));
    }
  }

  /** Compares a row of {@code services}, or one of its instances. Additional fields are allowed. */
  private static void assertService(JsonValue now, JsonValue before) {
    // The reason is text for humans and may change.
    assertThat(now.asObject().members())
        .containsAllEntriesOf(before.asObject().without("reason").without("instances").members());
    for (JsonValue instance :
        before.member("instances").map(all -> all.asArray().elements()).orElse(List.of())) {
      assertThat(now.required("instances").asArray().elements())
          .anySatisfy(one -> assertService(one, instance));
    }
  }

  /** Compares JSON output with what the old release printed. Additional fields are allowed. */
  private static void assertContains(String json, Path expected) throws IOException {
    assertRows(parsed(json), parsed(Files.readString(expected)));
  }

  private static void assertRows(List<JsonValue> now, List<JsonValue> before) {
    assertThat(now).hasSameSizeAs(before);
    for (int i = 0; i < before.size(); i++) {
      JsonObject row = now.get(i).asObject();
      before
          .get(i)
          .asObject()
          .without("reason") // The reason is text for humans and may change.
          .members()
          .forEach((name, value) -> assertThat(row.member(name)).as(name).contains(value));
    }
  }

  private static List<JsonValue> parsed(String json) {
    return JsonValue.parse(json.getBytes(StandardCharsets.UTF_8)).asArray().elements();
  }

  private static void awaitText(Path file, String... texts) {
    Waiting.until(
        file + " with " + List.of(texts), () -> assertThat(file).content().contains(texts));
  }

  /** Checks that no file was moved aside, and that the daemon exits without unexpected warnings. */
  private static void assertNothingWasReported(PackagedProgram agent, OldNode node) {
    assertThat(agent.terminate()).isZero();
    assertThat(agent.logged("ERROR")).isEmpty();
    assertThat(agent.logged("WARN")).allMatch(line -> line.matches(EXPECTED), EXPECTED);
    assertThat(node.putAside()).isEmpty();
  }
}
