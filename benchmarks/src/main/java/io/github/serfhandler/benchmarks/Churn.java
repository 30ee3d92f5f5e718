package io.github.serfhandler.benchmarks;

import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import io.github.serfhandler.testkit.MsgpackValues;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * A fake Serf agent whose members change at a steady rate. Each change moves a service of one
 * member to another port and counts as a join in {@code stats}. Members are encoded when they
 * change, not for each response, so that the fake agent uses little CPU time. Thread-safe.
 */
final class Churn implements AutoCloseable {
  private final FakeAgent fake;
  private final byte[][] members;
  private final AtomicInteger changes = new AtomicInteger();
  private final AtomicInteger reads = new AtomicInteger();
  private final ScheduledExecutorService clock = Executors.newSingleThreadScheduledExecutor();

  /** Creates the members of a {@link LocalCluster}; none of them changes yet. */
  Churn(int size) {
    fake = LocalCluster.agent(size);
    members = new byte[size][];
    for (int i = 0; i < size; i++) {
      members[i] = MsgpackValues.encode(LocalCluster.member(i).toMap());
    }
    fake.on("stats", x -> x.reply(LocalCluster.stats(size, changes.get())));
    fake.on("members", x -> x.raw(answer(x.encode(MsgpackValues.header(x.request().seq(), "")))));
  }

  String rpcAddr() {
    return fake.rpcAddr();
  }

  /** Returns how often the members were read so far. */
  int reads() {
    return reads.get();
  }

  /** Returns the number of changes so far. */
  int changes() {
    return changes.get();
  }

  /** Starts this number of changes per second. */
  void begin(int perSecond) {
    Object unused =
        clock.scheduleAtFixedRate(
            this::change, 0, TimeUnit.SECONDS.toMicros(1) / perSecond, TimeUnit.MICROSECONDS);
  }

  /**
   * Stops the changes and returns the port of the last one, which the files must show in the end.
   */
  int end() throws InterruptedException {
    clock.shutdown();
    if (!clock.awaitTermination(10, TimeUnit.SECONDS)) {
      throw new IllegalStateException("the changes did not end");
    }
    return port(changes.get());
  }

  private static int port(int change) {
    return 1024 + change % 60_000;
  }

  private void change() {
    int change = changes.incrementAndGet();
    int which = (int) (change * 7919L % members.length);
    Map<String, String> tags = new HashMap<>(LocalCluster.tags(which));
    tags.put("svc", "product" + which % 10 + "/public:" + port(change));
    FakeMember now = LocalCluster.member(which).withTags(tags);
    synchronized (members) {
      members[which] = MsgpackValues.encode(now.toMap());
    }
  }

  private byte[] answer(byte[] header) {
    reads.incrementAndGet();
    List<byte[]> parts = new ArrayList<>(members.length + 4);
    parts.add(header);
    parts.add(new byte[] {(byte) 0x81}); // A map of one entry.
    parts.add(MsgpackValues.encode("Members"));
    parts.add(MsgpackValues.claimedArray(members.length));
    synchronized (members) {
      parts.addAll(List.of(members));
    }
    return MsgpackValues.concat(parts.toArray(new byte[0][]));
  }

  @Override
  public void close() {
    clock.shutdownNow();
    fake.close();
  }
}
