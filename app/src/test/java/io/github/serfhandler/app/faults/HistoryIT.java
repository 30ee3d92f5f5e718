package io.github.serfhandler.app.faults;

import static io.github.serfhandler.app.faults.HistoryClients.pick;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.service.tags.ServiceTags;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Checks that one daemon's keys and registrations are linearizable while its disk fails, its
 * settings are reloaded, it is killed and its power is cut. After each round, a second node and the
 * Serf tags must agree with it. The second node also publishes change sets, of which a template
 * must never see a part.
 *
 * <p>Every second kill is a power failure, which also kills the Serf agent and discards all
 * unsynced data. The clusters alternate between ext4 and XFS. Only this fault needs root.
 *
 * <p>{@code -Dfaults.operations=N} sets the length, with at least one kill and one disk fault per
 * 500 operations. To narrow down a failure, {@code -Dfaults.types=SERVICES,KILL} selects some of
 * the {@link Type}s. The seed chooses the settings, operations and faults, but not their timing.
 */
class HistoryIT {
  private static final int OPERATIONS_PER_FAULT = 500;
  private static final int CLIENTS_PER_API = 4;
  private static final int KILLS_PER_ROUND = 4;
  private static final int MAX_SECONDS_BEFORE_KILLS = 60;

  /** Parts of the content of any file, a directory, a registration, a drain and a key. */
  private static final List<String> SYNCED = List.of("", "DIRECTORY", "\"ID\"", "\"p/s", "value");

  private static final List<String> STATE_FILES =
      List.of("registrations.", "drained.json", "drain-", "/k0", "/kv.", "/change-set", "/member1");

  /** The kinds of clients and faults. */
  private enum Type {
    KEYS,
    SERVICES,
    COMMANDS,
    SETS,
    DISK,
    RELOAD,
    KILL,
    POWER
  }

  private interface Client {
    /** Performs an operation, and returns false if its result is not known. */
    boolean step(Random random) throws IOException;
  }

  @RegisterExtension final SerfCluster serf = SerfCluster.create();
  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path temp;

  private final Set<Type> types = types(System.getProperty("faults.types", ""));
  private final Map<String, Integer> completed = new TreeMap<>();
  private int operations;
  private int rounds;
  private int kills;
  private int powerFailures;
  private int reloads;

  private static Set<Type> types(String names) {
    return names.isEmpty()
        ? EnumSet.allOf(Type.class)
        : Stream.of(names.split(",")).map(Type::valueOf).collect(Collectors.toSet());
  }

  @Fault("concurrent clients during disk faults, reloads and SIGKILL")
  @Timeout(value = 2, unit = TimeUnit.HOURS)
  void keepsWhatItHasAcknowledged(Trial trial) throws Exception {
    int wanted = Integer.getInteger("faults.operations", trial.rounds(4_000, 25_000));
    InjectedFaults faults = new InjectedFaults(programs, temp);
    BooleanSupplier isDone =
        () ->
            operations >= wanted
                && (!types.contains(Type.KILL) || kills >= wanted / OPERATIONS_PER_FAULT)
                && (!types.contains(Type.DISK) || faults.hits() >= wanted / OPERATIONS_PER_FAULT);
    for (int number = 0;
        number < LoopDisk.FILE_SYSTEMS.size() || !isDone.getAsBoolean();
        number++) {
      try (LoopDisk disk = disk(number)) {
        Cluster cluster = new Cluster(number, disk, faults, new Random(trial.random().nextLong()));
        cluster.verify();
        cluster.cutPowerAfterAcknowledgement();
        cluster.cutPowerDuringSet();
        for (int i = 0; i < trial.rounds(1, 3) && !isDone.getAsBoolean(); i++) {
          cluster.runRound(wanted);
          cluster.verify();
          operations = cluster.operations();
        }
        cluster.stop();
      }
      trial.report(
          "%d operations %s, %d kills, %d power failures, %d disk faults, %d reloads; all histories linearizable",
          operations, completed, kills, powerFailures, faults.hits(), reloads);
      System.out.println(trial.result());
    }
  }

  /** Mounts the configuration directory of a cluster's first node; null without power failures. */
  private @Nullable LoopDisk disk(int number) throws IOException {
    String fileSystem = LoopDisk.FILE_SYSTEMS.get(number % LoopDisk.FILE_SYSTEMS.size());
    return types.contains(Type.POWER) ? new LoopDisk(temp.resolve("a" + number), fileSystem) : null;
  }

  /** Two nodes with random settings. Clients and faults affect only the first. */
  private final class Cluster {
    private final @Nullable LoopDisk disk;
    private final InjectedFaults faults;
    private final Random random;
    private final HistoryNode first;
    private final HistoryNode second;
    private final OperationLog log;
    private final HistoryClients clients;
    private final SetWitness witness;
    private final boolean usesSets;
    private final int earlierOperations = operations;
    private volatile boolean isRunning;
    private volatile int generation;

    Cluster(int number, @Nullable LoopDisk disk, InjectedFaults faults, Random random)
        throws IOException, InterruptedException {
      this.disk = disk;
      this.faults = faults;
      this.random = random;
      this.log = new OperationLog(programs, temp);
      String settings = "config.history: " + pick(List.of(0, 1, 10), random) + "\n";
      if (random.nextBoolean()) {
        SigningKey.Pair key = SigningKey.generate("ops");
        HistoryNode.writePrivate(temp.resolve("ops.key"), key.text());
        settings +=
            "config.fleet: history\nconfig.trusted: ['%s']\nconfig.signing_key_file: %s\n"
                .formatted(key.publicKey().text(), temp.resolve("ops.key"));
      }
      boolean usesJournal = number % 3 == 0; // Four clusters cover both modes on both disks.
      boolean hasSocket = random.nextInt(4) > 0;
      usesSets = types.contains(Type.SETS) && number % 3 != 1; // Sets need the peer port.
      witness = new SetWitness(temp, "a" + number);
      System.out.println(
          settings.replace("\n", ", ") + "journal: " + usesJournal + ", socket: " + hasSocket);
      List<SerfNode> nodes =
          serf.startJoined(
              Stream.of("a" + number, "b" + number)
                  .map(name ->
                      SerfOptions.named(name).withProfile("local").withTag("products", "p:s"))
                  .toList());
      String services =
          HistoryClients.CONFIGURED.stream()
              .map(name -> "{name: " + name + ", port: 80}")
              .collect(Collectors.joining(", ", "services: [", "]"));
      services += hasSocket ? "\napi.socket: " + temp.resolve("api.sock") : "";
      String own = settings + peer(nodes.get(0)) + witness.settings() + services;
      first = new HistoryNode(nodes.get(0), programs, temp, own, faults::preload);
      second =
          new HistoryNode(
              nodes.get(1), programs, temp, settings + peer(nodes.get(1)), process -> {});
      clients = new HistoryClients(first, log, temp);
      awaitStart();
      if (usesJournal) {
        registerLargeService();
      }
    }

    private String peer(SerfNode node) {
      return usesSets ? HistoryNode.peerSettings(node) : "";
    }

    /** Each set replaces all keys of the product, and adds or deletes some. */
    private int setSize() {
      return 20 + generation * 7 % 20;
    }

    private boolean publishSet(Random random) throws IOException {
      Moment.within(Duration.ofMillis(1000), random);
      generation++;
      Path file =
          Files.writeString(temp.resolve("backup.json"), SetWitness.backup(generation, setSize()));
      Run run = second.command("config", "import", file.toString(), "--force", "--delete");
      assertThat(run.status()).as(run.toString()).isZero();
      assertThat(run.out()).contains("published change set");
      return true;
    }

    /** Cuts the power when some files of a set have been replaced, and others have not. */
    void cutPowerDuringSet() throws IOException, InterruptedException {
      if (disk != null && usesSets) {
        boolean unused = publishSet(random);
        verify();
        faults.killAfterWriting("/s/member15.json");
        unused = publishSet(random);
        assertThat(first.daemon().process().waitFor(1, TimeUnit.MINUTES)).isTrue();
        killNow();
        cutPower(disk);
        first.start();
        awaitStart();
        verify();
      }
    }

    /** Makes the file of the registrations so large that changes go to its journal. */
    private void registerLargeService() {
      String body =
          """
          {"Name": "large", "Port": 80, "Meta": {%s}}
          """
              .formatted(
                  IntStream.range(0, 36)
                      .mapToObj(i -> "\"m%d\": \"%s\"".formatted(i, "x".repeat(500)))
                      .collect(Collectors.joining(",")));
      assertThat(first.send("PUT", "agent/service/register", body))
          .isEqualTo(new HistoryNode.Reply(200, ""));
    }

    int operations() {
      return earlierOperations + clients.operations();
    }

    void runRound(int wanted) throws Exception {
      List<Client> all = new ArrayList<>(List.<Client>of(clients::observe));
      if (types.contains(Type.KEYS)) {
        all.addAll(Collections.<Client>nCopies(CLIENTS_PER_API, clients::useKeys));
      }
      if (types.contains(Type.SERVICES)) {
        all.addAll(Collections.<Client>nCopies(CLIENTS_PER_API, clients::useServices));
      }
      if (types.contains(Type.COMMANDS)) {
        all.addAll(List.<Client>of(clients::publish, clients::drain));
      }
      if (usesSets) {
        all.add(this::publishSet);
      }
      ExecutorService threads = Executors.newCachedThreadPool();
      List<Future<?>> running = new ArrayList<>();
      isRunning = true;
      try {
        for (Client client : all) {
          Random own = new Random(random.nextLong());
          running.add(threads.submit(() -> run(client, own)));
        }
        // A JVM that has just started is slow, so most operations precede the first kill.
        Random early = new Random(random.nextLong());
        int target = Math.min(wanted, ++rounds * OPERATIONS_PER_FAULT * KILLS_PER_ROUND);
        for (int i = 0; i < MAX_SECONDS_BEFORE_KILLS && operations() < target; i++) {
          disturbDisk(List.of(0, 20, 100), early);
          Moment.after(Duration.ofSeconds(1));
          for (Future<?> failed : running.stream().filter(Future::isDone).toList()) {
            failed.get();
          }
        }
        for (int i = KILLS_PER_ROUND; i > 0; i--) {
          causeFaults(/* isLast= */ i == 1);
        }
      } finally {
        isRunning = false;
        threads.shutdown();
      }
      for (Future<?> client : running) {
        client.get();
      }
    }

    private void run(Client client, Random own) {
      try {
        boolean isUp = true;
        while (isRunning) {
          // Each write to a dead daemon would be one more that the checker has to place.
          isUp = isUp ? client.step(own) : first.get("agent/services").status() == 200;
          Moment.within(Duration.ofMillis(isUp ? 5 : 100), own);
        }
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }

    private void disturbDisk(List<Integer> stalls, Random random) throws IOException {
      faults.disarm();
      if (types.contains(Type.DISK)) {
        Duration stall = Duration.ofMillis(pick(stalls, random));
        boolean fails = random.nextInt(3) > 0 || stall.isZero();
        faults.disturbSyncs(1 + random.nextInt(2), pick(SYNCED, random), stall, fails);
      }
    }

    private void causeFaults(boolean isLast) throws IOException, InterruptedException {
      // After a second, tag updates stop waiting for the disk.
      disturbDisk(List.of(0, 20, 100, 1500), random);
      Moment.within(Duration.ofMillis(800), random);
      if (types.contains(Type.RELOAD) && random.nextInt(6) == 0) {
        first.reload();
        reloads++;
        Moment.within(Duration.ofMillis(500), random);
      }
      if (types.contains(Type.KILL)) {
        if (disk != null && kills % 2 == 1) {
          killAndCutPower(disk);
        } else {
          kill();
        }
        isRunning = !isLast; // Later writes could hide what the kill has lost.
        first.start();
        awaitStart();
      }
      faults.disarm();
    }

    /** Commands run in this JVM and would outlive the power failure, so they finish first. */
    private void killAndCutPower(LoopDisk disk) throws IOException, InterruptedException {
      Lock commands = first.commandLock();
      commands.lock();
      try {
        kill();
        cutPower(disk);
      } finally {
        commands.unlock();
      }
    }

    private void cutPower(LoopDisk disk) throws IOException {
      disk.cutPower();
      first.serf.restart();
      first.serf.join(second.serf);
      powerFailures++;
    }

    /** Finds a missing fsync regardless of the timing of the random faults. */
    void cutPowerAfterAcknowledgement() throws IOException {
      if (disk != null) {
        clients.registerAll();
        Map<String, JsonValue> before = first.get("agent/services").json().asObject().members();
        killNow();
        cutPower(disk);
        first.start();
        awaitStart();
        assertThat(first.get("agent/services").json().asObject().members().keySet())
            .as("the services after the power failure")
            .isEqualTo(before.keySet());
        verify();
      }
    }

    private void kill() throws IOException, InterruptedException {
      if (random.nextInt(4) > 0) {
        faults.killAfterWriting(
            random.nextInt(3) == 0 ? "announced.json" : pick(STATE_FILES, random));
        boolean unused = first.daemon().process().waitFor(1200, TimeUnit.MILLISECONDS);
      }
      killNow();
      kills++;
    }

    private void killNow() throws IOException {
      PackagedProgram daemon = first.daemon();
      daemon.process().destroyForcibly();
      assertThat(daemon.status()).isEqualTo(137);
      assertThat(daemon.err()).doesNotContain("internal error", "was not written by serf-handler");
      log.killed();
      faults.disarm();
    }

    private void awaitStart() {
      Waiting.until(
          "the daemon",
          () -> {
            reviveSerf();
            assertThat(first.get("kv/?keys").status()).isEqualTo(200);
          });
    }

    /** The Serf agent can crash when a client of its event stream is killed. */
    private void reviveSerf() {
      if (!first.serf.isRunning()) {
        assertThat(first.serf.log()).contains("send on closed channel");
        first.serf.restart();
        first.serf.join(second.serf);
      }
    }

    void verify() throws IOException {
      Waiting.until(
          "the agreement of both nodes and the tags",
          () -> {
            reviveSerf();
            assertServicesAgree();
            assertThat(HistoryClients.keysOf(second)).isEqualTo(HistoryClients.keysOf(first));
            assertThat(second.valueFiles()).isEqualTo(first.valueFiles());
            assertThat(generation == 0 || witness.hasLoaded(generation, setSize()))
                .as("set %d has been loaded", generation)
                .isTrue();
          });
      assertThat(witness.partialLoads()).as("parts of sets that the template saw").isEmpty();
      clients.readAll();
      log.assertLinearizable();
    }

    private void assertServicesAgree() {
      Map<String, String> registered = new TreeMap<>();
      Set<String> entries = new TreeSet<>();
      Set<String> down = new TreeSet<>();
      for (JsonValue service : first.get("agent/services").json().asObject().members().values()) {
        String name = service.required("Service").asText();
        // After a drain, a service returns to rotation only with its next report.
        var unused = first.send("PUT", "agent/check/pass/ttl" + name, "");
        boolean isUp = first.get("agent/health/service/name/" + name).status() == 200;
        String entry = "p/" + name + ":" + service.required("Port").asLong();
        registered.put(name, HistoryClients.describe(service) + (isUp ? "" : " down"));
        entries.add(entry);
        if (!isUp) {
          down.add(entry);
        }
      }
      assertThat(tag("svc")).as("the tag svc").isEqualTo(entries);
      assertThat(tag("down"))
          .as(() -> "the tag down, with " + first.get("agent/checks"))
          .isEqualTo(down);
      assertThat(catalog(first)).as("the first node's catalog").isEqualTo(registered);
      assertThat(catalog(second)).as("the second node's catalog").isEqualTo(registered);
    }

    private Set<String> tag(String name) {
      try (SerfClient client =
          SerfClient.open(SerfClientOptions.builder().address(first.serf.rpc()).build())) {
        return new TreeSet<>(new ServiceTags(client.stats().tags()).entries(name));
      }
    }

    private Map<String, String> catalog(HistoryNode node) {
      Map<String, String> found = new TreeMap<>();
      for (String name : node.get("catalog/services").json().asObject().members().keySet()) {
        for (JsonValue one : node.get("health/service/" + name).json().asArray()) {
          String state = one.required("Checks").compact().contains("\"critical\"") ? " down" : "";
          found.merge(
              name, HistoryClients.describe(one.required("Service")) + state, String::concat);
        }
      }
      return found;
    }

    void stop() {
      clients.completed().forEach((kind, count) -> completed.merge(kind, count, Integer::sum));
      for (HistoryNode node : List.of(first, second)) {
        assertThat(node.daemon().terminate()).isZero();
        node.serf.kill();
      }
    }
  }
}
