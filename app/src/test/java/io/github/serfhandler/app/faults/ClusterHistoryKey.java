package io.github.serfhandler.app.faults;

import static io.github.serfhandler.app.faults.ClusterHistoryNode.ABSENT;
import static io.github.serfhandler.app.faults.HistoryClients.pick;

import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.app.faults.ClusterHistory.Violation;
import io.github.serfhandler.app.faults.ClusterHistoryNode.Reply;
import io.github.serfhandler.json.JsonValue;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The only writer of a key, which therefore knows what the nodes must end up with. Used by one
 * thread at a time.
 *
 * <p>After an acknowledged write, only its value is allowed. After an error, both the previous and
 * the new value are allowed, because the write may still take effect.
 */
final class ClusterHistoryKey {
  /** The time after a write from which the next write must take precedence. */
  private static final Duration WRITE_INTERVAL = Duration.ofSeconds(5);

  /** An acknowledged write is lost if no node has shown it for this long. */
  private static final Duration FINAL_AGREEMENT = Duration.ofSeconds(30);

  /** The ways to write a key. */
  enum Operation {
    PUT,
    CAS,
    DELETE,
    SET_COMMAND,
    DELETE_COMMAND
  }

  /** An operation and the value that it leaves. */
  record Write(Operation operation, String value) {}

  final String name;
  final Random random;
  private final boolean isPair;
  private final int commandPercentage;
  private final ClusterHistoryNodes nodes;
  private final ClusterHistory history;
  private final Set<String> allowed = new HashSet<>(Set.of(ABSENT));

  /** The values since the last purge. */
  private final List<String> values = new ArrayList<>();

  /** The operation of the last write, if that write was acknowledged and is not yet judged. */
  private @Nullable String unjudged;

  private long nextWriteAt = System.nanoTime();
  private int sequence;

  /** Whether the key may have been absent before the last write. */
  private boolean isNew;

  ClusterHistoryKey(
      String name,
      boolean isPair,
      int commandPercentage,
      ClusterHistoryNodes nodes,
      Random random) {
    this.name = name;
    this.isPair = isPair;
    this.commandPercentage = commandPercentage;
    this.nodes = nodes;
    this.history = nodes.history;
    this.random = random;
  }

  /** Writes on random nodes as often as the rule allows. */
  void writeWhile(BooleanSupplier isRunning) throws InterruptedException {
    nextWriteAt = System.nanoTime() + random.nextLong(WRITE_INTERVAL.toNanos());
    awaitInterval();
    while (isRunning.getAsBoolean()) {
      ClusterHistoryNode node = nodes.reserve(random);
      try {
        if (random.nextInt(4) == 0) {
          checkExistence(node);
        }
        Write write = nextWrite();
        boolean isAcknowledged = attempt(node, write);
        history.countAttempt(write.operation().name(), isAcknowledged);
        if (!isAcknowledged) { // The rule applies only after an acknowledgement.
          write(node, write);
        }
        awaitInterval();
        judgeOrOverwrite();
      } finally {
        nodes.release(node);
      }
    }
  }

  private void judgeOrOverwrite() throws InterruptedException {
    Map<String, String> found = nodes.read(name);
    // A read on a running node may be stale, so it need not find a key that was just created.
    if (!isNew) {
      found.forEach(this::checkRead);
    }
    if (ClusterHistoryNodes.agree(found, allowed)) {
      countJudged();
    } else if (random.nextBoolean()) {
      judge(Violation.WRITE_LOST);
    } else {
      // A client that always waited for the nodes to agree would never write on a stale node.
      history.log("%s: the next write does not wait for %s".formatted(name, found));
      writeOnAnyNode();
    }
  }

  private void writeOnAnyNode() throws InterruptedException {
    ClusterHistoryNode node = nodes.reserve(random);
    try {
      write(node, nextWrite());
      awaitInterval();
      judge(Violation.WRITE_LOST);
    } finally {
      nodes.release(node);
    }
  }

  void awaitInterval() throws InterruptedException {
    TimeUnit.NANOSECONDS.sleep(nextWriteAt - System.nanoTime());
  }

  /** Returns a value that is not part of any other value. */
  String newValue() {
    String value = name + "-" + ++sequence + "-value";
    values.add(value);
    return value;
  }

  Write nextWrite() {
    boolean isCommand = !isPair && random.nextInt(100) < commandPercentage;
    if (exists() && random.nextInt(6) == 0) {
      return new Write(isCommand ? Operation.DELETE_COMMAND : Operation.DELETE, ABSENT);
    }
    // A node that still has an earlier value could mistake a write of that value for a repetition.
    String value = !values.isEmpty() && random.nextInt(10) == 0 ? pick(values, random) : newValue();
    Operation request = random.nextInt(3) == 0 ? Operation.CAS : Operation.PUT;
    return new Write(isCommand ? Operation.SET_COMMAND : request, value);
  }

  /** Writes a new value on a random node. */
  void put() throws InterruptedException {
    write(pick(nodes.running(), random), new Write(Operation.PUT, newValue()));
  }

  /** Repeats a write until the node acknowledges it. */
  void write(ClusterHistoryNode node, Write write) throws InterruptedException {
    awaitInterval();
    nodes.repeatUntilAccepted(
        "%s: %s on %s".formatted(name, write, node), () -> attempt(node, write));
  }

  private boolean attempt(ClusterHistoryNode node, Write write) {
    history.log("%s: %s %s on %s".formatted(name, write.operation(), write.value(), node));
    boolean isAcknowledged =
        switch (write.operation()) {
          case PUT -> send(node, "PUT", "", body(write.value())).is("true");
          case CAS -> compareAndSet(node, write.value());
          case DELETE -> send(node, "DELETE", "", "").is("true");
          case SET_COMMAND -> run(node, "config", "set", "p", name, "v=" + write.value());
          case DELETE_COMMAND -> run(node, "config", "delete", "p", name);
        };
    recordWrite(write.operation().name(), write.value(), isAcknowledged);
    return isAcknowledged;
  }

  private boolean compareAndSet(ClusterHistoryNode node, String value) {
    Reply read = send(node, "GET", "", "");
    if (read.status() == 404) {
      return create(node, value).is("true");
    }
    if (read.status() != 200) {
      return false;
    }
    JsonValue pair = JsonValue.parse(read.body()).asArray().elements().get(0);
    return send(node, "PUT", "?cas=" + pair.required("ModifyIndex").asLong(), body(value))
        .is("true");
  }

  private Reply create(ClusterHistoryNode node, String value) {
    Reply reply = send(node, "PUT", "?cas=0", body(value));
    if (reply.is("true") && exists()) {
      history.report(
          Violation.EXISTING_KEY_CREATED,
          "%s: cas=0 succeeded on %s despite %s".formatted(name, node, allowed));
    }
    return reply;
  }

  /** If the key exists, checks that a read finds it, or that {@code cas=0} does not replace it. */
  void checkExistence(ClusterHistoryNode node) throws InterruptedException {
    if (random.nextBoolean()) {
      node.read(name).ifPresent(value -> checkRead(node.toString(), value));
    } else if (exists() && create(node, "default").is("true")) {
      // The violation is reported, and its consequences must not be reported again.
      recordWrite(Operation.CAS.name(), "default", /* isAcknowledged= */ false);
      awaitInterval();
    }
  }

  private void checkRead(String node, String value) {
    if (value.equals(ABSENT) && exists()) {
      history.report(
          Violation.EXISTING_KEY_REPORTED_ABSENT,
          "%s: status 404 on %s despite %s".formatted(name, node, allowed));
    }
  }

  /** Erases all values of the key, if it exists. */
  void purge(ClusterHistoryNode node, ClusterHistoryPurges purges) throws InterruptedException {
    if (exists()) {
      awaitInterval();
      recordWrite("PURGE", ABSENT, purges.purge(node, isPair ? "p/" + name : name, values));
      values.clear();
    }
  }

  void recordWrite(String operation, String value, boolean isAcknowledged) {
    isNew = !exists();
    if (isAcknowledged) {
      allowed.clear();
    }
    allowed.add(value);
    unjudged = isAcknowledged ? operation : null;
    nextWriteAt = System.nanoTime() + WRITE_INTERVAL.toNanos();
  }

  /** Checks what the nodes end up with. After a violation, their values are allowed too. */
  void judge(Violation otherwise) {
    allowed.addAll(nodes.expect(name, allowed, FINAL_AGREEMENT, otherwise));
    countJudged();
  }

  private void countJudged() {
    if (unjudged != null) {
      history.countJudged(unjudged);
      unjudged = null;
    }
  }

  private boolean exists() {
    return !allowed.contains(ABSENT);
  }

  private String body(String value) {
    return isPair ? value : "{\"v\": \"%s\"}".formatted(value);
  }

  private Reply send(ClusterHistoryNode node, String method, String query, String body) {
    Reply reply = node.send(method, "kv/p/" + name + query, body);
    history.log("%s: %s%s on %s: %s".formatted(name, method, query, node, reply));
    return reply;
  }

  private boolean run(ClusterHistoryNode node, String... words) {
    Run run = node.command(words);
    history.log("%s: command on %s: %s".formatted(name, node, run));
    // "sent" means that no node has confirmed the write.
    return run.status() == 0 && run.out().lines().noneMatch(line -> line.startsWith("sent "));
  }
}
