package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Records the operations of concurrent clients, and checks with Porcupine that they are
 * linearizable for each object. The model is in {@code src/test/history/checker}. Thread-safe.
 */
final class OperationLog {
  /** What a client knows about its operation. */
  enum Outcome {
    OK,
    /** The precondition did not hold. */
    REFUSED,
    /** There was nothing to remove, which must still be true after a kill. */
    ABSENT,
    /** The write may have taken effect. Once it is read, it must last. */
    UNKNOWN,
    /** Like {@link #UNKNOWN}, but another node may still pass the write on. */
    GOSSIPED,
    /** The write may have applied in memory, so a kill can lose it even after it was read. */
    UNSAVED
  }

  /** A field of an object. Field 0 is its value, and the others exist only while it has one. */
  record Register(String object, int field) {}

  private final Programs programs;
  private final Path folder;
  private final long begin = System.nanoTime();
  private final List<String> lines = new ArrayList<>();
  private final Map<Register, String> lastReads =
      new TreeMap<>(Comparator.comparing(Register::object).thenComparingInt(Register::field));

  OperationLog(Programs programs, Path folder) throws InterruptedException {
    this.programs = programs;
    this.folder = folder;
    PackagedProgram compiler =
        programs.shell(
            Path.of("src/test/history/checker"),
            "PATH=$PATH:/usr/local/go/bin; go build -buildvcs=false -o '" + folder + "/checker'");
    // The first build also compiles Go's standard library, which takes minutes on a busy machine.
    assertThat(compiler.awaitStatus()).as(compiler.toString()).isZero();
  }

  /** Returns the time to pass as {@code call} when the operation that begins now has ended. */
  long now() {
    return System.nanoTime() - begin;
  }

  /** Records a read. As in all operations, the empty value means absent. */
  synchronized void read(long call, Register register, String value) {
    lastReads.put(register, value);
    add(call, register, "read", "", value, Outcome.OK);
  }

  void write(long call, Register register, String value, Outcome outcome) {
    add(call, register, "write", "", value, outcome);
  }

  void cas(long call, Register register, String expected, String value, Outcome outcome) {
    add(call, register, "cas", expected, value, outcome);
  }

  /** Records that the daemon is dead. */
  synchronized void killed() {
    lastReads.keySet().stream()
        .filter(register -> register.field() == 0)
        .forEach(register -> add(now(), register, "kill", "", "", Outcome.OK));
  }

  private synchronized void add(
      long call, Register register, String action, String expected, String value, Outcome outcome) {
    lines.add(
        JsonObject.builder()
            .put("Object", register.object())
            .put("Field", register.field())
            .put("Action", action)
            .put("Expected", expected)
            .put("Value", value)
            .put("Outcome", outcome.name())
            .put("Call", call)
            .put("Return", now())
            .build()
            .compact());
  }

  /** Checks the round, and begins the next one with the values that were read last. */
  synchronized void assertLinearizable() throws IOException {
    Files.write(folder.resolve("history.json"), lines);
    PackagedProgram checker = programs.shell(folder, "./checker history.json");
    assertThat(checker.status()).withFailMessage(() -> checker.out() + checker.err()).isZero();
    lines.clear();
    lastReads.forEach((register, value) -> {
      if (!value.isEmpty()) {
        write(now(), register, value, Outcome.OK);
      }
    });
  }
}
