package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.app.faults.HistoryNode.Reply;
import io.github.serfhandler.app.faults.OperationLog.Outcome;
import io.github.serfhandler.app.faults.OperationLog.Register;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BiConsumer;

/**
 * The random operations of the clients in {@link HistoryIT}. Every written value is unique, except
 * in deliberate repeats. Thread-safe.
 */
final class HistoryClients {
  /** The services in the settings, which the command {@code drain} takes out of rotation. */
  static final List<String> CONFIGURED = List.of("d0", "d1");

  /** Pairs and configuration that clients write through the API. */
  private static final List<String> KEYS = List.of("pair/0", "pair/1", "p/k0", "p/k1");

  /** The key that commands write too. */
  private static final String COMMAND_KEY = "p/k1";

  private static final List<String> SERVICES = List.of("s0", "s1", "s2");
  private static final Register NODE_MAINTENANCE = new Register("node maintenance", 0);
  private static final Register NODE_CHECK = new Register("node check", 0);
  private static final int MAINTENANCE = 1;
  private static final int CHECK = 2;

  /** The value of a key and its {@code ModifyIndex}. */
  private record Pair(String value, long index) {
    static final Pair ABSENT = new Pair("", 0);
  }

  /** A request that changes the registry. */
  private record Change(Register register, String value, String path, String body) {}

  private final HistoryNode node;
  private final OperationLog log;
  private final Path temp;
  private final AtomicInteger values = new AtomicInteger();
  private final Map<String, Integer> completed = new ConcurrentSkipListMap<>();
  private final Map<String, String> valueAtIndex = new ConcurrentHashMap<>();
  private final AtomicReference<Change> lastChange = new AtomicReference<>(deregistration("s0"));

  HistoryClients(HistoryNode node, OperationLog log, Path temp) {
    this.node = node;
    this.log = log;
    this.temp = temp;
  }

  static <T> T pick(List<T> all, Random random) {
    return all.get(random.nextInt(all.size()));
  }

  /** Returns the number of operations with a definite result, by kind. */
  Map<String, Integer> completed() {
    return completed;
  }

  int operations() {
    return completed.values().stream().mapToInt(Integer::intValue).sum();
  }

  private void count(String kind) {
    completed.merge(kind, 1, Integer::sum);
  }

  private String nextValue() {
    return "v" + values.incrementAndGet();
  }

  /** Returns whether a response has a definite result, and counts it if so. */
  private boolean isDefinite(String kind, Reply reply) {
    if (reply.status() > 0 && reply.status() < 500) {
      count(kind);
      return true;
    }
    return false;
  }

  /** Reads a key, and sometimes writes or deletes it. Returns false after an error. */
  boolean useKeys(Random random) {
    String key = pick(KEYS, random);
    Pair old = readKeys(random.nextInt(4) == 0 ? "" : key).get(key);
    if (old == null || random.nextBoolean()) {
      return old != null;
    }
    String value = random.nextInt(5) == 0 ? "" : nextValue();
    boolean isCas = random.nextInt(3) > 0 && !(value.isEmpty() && old.value().isEmpty());
    String path = "kv/" + key + (isCas ? "?cas=" + old.index() : "");
    long call = log.now();
    Reply reply =
        value.isEmpty() ? node.send("DELETE", path, "") : node.send("PUT", path, content(value));
    Outcome outcome = Outcome.UNKNOWN;
    if (isDefinite(isCas ? "cas" : "key writes", reply)) {
      outcome = reply.json().asBoolean() ? Outcome.OK : Outcome.REFUSED;
    }
    if (!isCas) {
      log.write(call, new Register(key, 0), value, outcome);
    } else {
      log.cas(call, new Register(key, 0), old.value(), value, outcome);
    }
    return outcome != Outcome.UNKNOWN;
  }

  private static String content(String value) {
    return JsonObject.builder().put("value", value).build().compact();
  }

  /** Reads one key, or all if the name is empty. The result is empty after an error. */
  private Map<String, Pair> readKeys(String name) {
    long call = log.now();
    Reply reply = node.get("kv/" + (name.isEmpty() ? "?recurse" : name));
    if (!isDefinite("reads", reply)) {
      return Map.of();
    }
    Map<String, Pair> found = pairs(reply);
    found.keySet().removeIf(key -> !key.startsWith(name));
    found.forEach((key, pair) -> {
      log.read(call, new Register(key, 0), pair.value());
      String version = key + " at ModifyIndex " + pair.index();
      assertThat(pair.value())
          .as(version)
          .isEqualTo(valueAtIndex.computeIfAbsent(version, unused -> pair.value()));
    });
    return found;
  }

  private static Map<String, Pair> pairs(Reply reply) {
    Map<String, Pair> found = new TreeMap<>();
    KEYS.forEach(key -> found.put(key, Pair.ABSENT));
    for (JsonValue one : reply.status() == 404 ? JsonArray.EMPTY : reply.json().asArray()) {
      byte[] content = Base64.getDecoder().decode(one.required("Value").asText());
      found.computeIfPresent(
          one.required("Key").asText(),
          (key, absent) ->
              new Pair(
                  JsonValue.parse(content).required("value").asText(),
                  one.required("ModifyIndex").asLong()));
    }
    return found;
  }

  /** Returns the values of all keys on a node. */
  static Map<String, String> keysOf(HistoryNode node) {
    Map<String, String> found = new TreeMap<>();
    pairs(node.get("kv/?recurse")).forEach((key, pair) -> found.put(key, pair.value()));
    return found;
  }

  /** Runs {@code config publish}. Only one client may call this. */
  boolean publish(Random random) throws IOException {
    Moment.within(Duration.ofMillis(600), random);
    String value = nextValue();
    String file = Files.writeString(temp.resolve("value.json"), content(value)).toString();
    long call = log.now();
    Run run = node.command("config", "publish", "p", "k1", file, "--wait", "--timeout=3s");
    assertThat(run.status()).as(run.toString()).isIn(0, 1);
    boolean isDone = run.status() == 0;
    log.write(call, new Register(COMMAND_KEY, 0), value, isDone ? Outcome.OK : Outcome.GOSSIPED);
    if (isDone) {
      count("publish commands");
    }
    return isDone;
  }

  /** Runs {@code drain} or {@code undrain}. */
  boolean drain(Random random) {
    Moment.within(Duration.ofMillis(300), random);
    String service = pick(CONFIGURED, random);
    String value = random.nextBoolean() ? "" : nextValue();
    long call = log.now();
    Run run =
        value.isEmpty()
            ? node.command("undrain", service)
            : node.command("drain", service, "--reason=" + value);
    assertThat(run.status()).as(run.toString()).isIn(0, 1);
    boolean isDone = run.status() == 0 && !run.err().contains("warning");
    // A command that cannot use the socket writes a file, which the daemon loads a moment later.
    Waiting.until(
        "the drain of " + service + " after " + run,
        () -> {
          if (isDone) {
            assertThat(notes(node.get("agent/checks")).getOrDefault(service + ":maintenance", ""))
                .isEqualTo(value);
          } else {
            awaitDisk();
          }
        });
    log.write(call, new Register(service, 0), value, isDone ? Outcome.OK : Outcome.UNSAVED);
    if (isDone) {
      count("drain commands");
    }
    return isDone;
  }

  /** Reads or changes a registration, a check or a maintenance mode. */
  boolean useServices(Random random) {
    if (random.nextBoolean()) {
      return random.nextBoolean() ? readServices() : readChecks();
    }
    Change change = random.nextInt(3) == 0 ? lastChange.get() : nextChange(random);
    lastChange.set(change);
    return send(change);
  }

  private boolean send(Change change) {
    long call = log.now();
    Reply reply = node.send("PUT", "agent/" + change.path(), change.body());
    Outcome outcome = Outcome.UNSAVED;
    if (isDefinite("registry changes", reply)) {
      assertThat(reply.status()).as(reply.body()).isIn(200, 400, 404);
      Outcome rejected = change.path().contains("deregister") ? Outcome.ABSENT : Outcome.REFUSED;
      outcome = reply.status() == 200 ? Outcome.OK : rejected;
    }
    log.write(call, change.register(), change.value(), outcome);
    return outcome != Outcome.UNSAVED;
  }

  private Change nextChange(Random random) {
    String id = pick(SERVICES, random);
    String value = random.nextBoolean() ? "" : nextValue();
    return switch (random.nextInt(12)) {
      case 0, 1 -> deregistration(id);
      case 2, 3, 4 ->
          maintenance(new Register(id, MAINTENANCE), "service/maintenance/" + id, value);
      case 5 -> maintenance(NODE_MAINTENANCE, "maintenance", random.nextBoolean() ? "" : value);
      case 6 -> check(new Register(id, CHECK), id, value);
      case 7 -> check(NODE_CHECK, "", value);
      default -> registration(id, 8000 + random.nextInt(3), 1 + random.nextInt(9), nextValue());
    };
  }

  private static Change registration(String id, int port, int weight, String tag) {
    String body =
        """
        {"Name": "%s", "Port": %d, "Weights": {"Passing": %d, "Warning": 1}, "Tags": ["%s"]}
        """
            .formatted(id, port, weight, tag);
    return new Change(
        new Register(id, 0), describe(JsonValue.parse(body)), "service/register", body);
  }

  /** Returns the port, weight and tags of a service. */
  static String describe(JsonValue service) {
    return service.required("Port").asLong()
        + "/"
        + service.required("Weights").required("Passing").asLong()
        + "/"
        + service.required("Tags").compact().replaceAll("\\W", "");
  }

  private static Change deregistration(String id) {
    return new Change(new Register(id, 0), "", "service/deregister/" + id, "");
  }

  private static Change maintenance(Register register, String path, String reason) {
    return new Change(
        register, reason, path + "?enable=" + !reason.isEmpty() + "&reason=" + reason, "");
  }

  private static Change check(Register register, String service, String notes) {
    String body =
        """
        {"Name": "ttl%1$s", "ServiceID": "%1$s", "Notes": "%2$s", "TTL": "1h", "Status": "passing"}
        """
            .formatted(service, notes);
    return notes.isEmpty()
        ? new Change(register, "", "check/deregister/ttl" + service, "")
        : new Change(register, notes, "check/register", body);
  }

  private boolean readServices() {
    long call = log.now();
    Reply reply = node.get("agent/services");
    if (!isDefinite("reads", reply)) {
      return false;
    }
    JsonValue all = reply.json();
    for (String id : SERVICES) {
      log.read(call, new Register(id, 0), all.member(id).map(HistoryClients::describe).orElse(""));
    }
    return true;
  }

  private boolean readChecks() {
    long call = log.now();
    Reply reply = node.get("agent/checks");
    if (!isDefinite("reads", reply)) {
      return false;
    }
    Map<String, String> notes = notes(reply);
    BiConsumer<Register, String> read =
        (register, name) -> log.read(call, register, notes.getOrDefault(name, ""));
    read.accept(NODE_MAINTENANCE, ":maintenance");
    read.accept(NODE_CHECK, ":ttl");
    CONFIGURED.forEach(name -> read.accept(new Register(name, 0), name + ":maintenance"));
    for (String id : SERVICES) {
      read.accept(new Register(id, MAINTENANCE), id + ":maintenance");
      read.accept(new Register(id, CHECK), id + ":ttl");
    }
    return true;
  }

  /** Returns the notes of the checks by {@code SERVICE:TYPE}. */
  private static Map<String, String> notes(Reply reply) {
    Map<String, String> notes = new HashMap<>();
    for (JsonValue check : reply.json().asObject().members().values()) {
      // The reason of a drain begins with the user's name.
      notes.put(
          check.required("ServiceName").asText() + ":" + check.required("Type").asText(),
          check.required("Notes").asText().replaceFirst(".*: ", ""));
    }
    return notes;
  }

  /** Only reads, and therefore continues while the other clients wait for the disk. */
  boolean observe(Random random) {
    return readServices() && readChecks() && !readKeys(pick(KEYS, random)).isEmpty();
  }

  /** Registers every service anew, so that the last changes are appended if there is a journal. */
  void registerAll() {
    for (String id : SERVICES) {
      assertThat(send(registration(id, 8000, 1, nextValue()))).isTrue();
    }
  }

  /** Reads every object, and makes sure that the registry has saved what was read. */
  void readAll() {
    awaitDisk();
    assertThat(readServices() && readChecks()).isTrue();
    assertThat(readKeys("")).isNotEmpty();
  }

  private void awaitDisk() {
    assertThat(node.send("PUT", "agent/service/deregister/unknown", "").status()).isEqualTo(404);
  }
}
