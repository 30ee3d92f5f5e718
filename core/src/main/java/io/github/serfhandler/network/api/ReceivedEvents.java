package io.github.serfhandler.network.api;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.network.api.IndexedData.IndexedPart;
import io.github.serfhandler.schedule.Scheduler;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;

/**
 * The most recent user events of the cluster, oldest first. Thread-safe.
 *
 * <p>Serf events have no ID, and the sender does not learn their Lamport time. The ID is therefore
 * derived from the event as it is received, which gives the same ID on all nodes. A sender waits
 * until it receives its own event.
 */
final class ReceivedEvents implements AutoCloseable {
  private static final int MAX_EVENTS = 256;
  private static final int MAX_PAYLOAD_BYTES = 256 * 1024;
  private static final long ECHO_TIMEOUT_SECONDS = 5;

  /**
   * The name of the {@link IndexedData} part that covers all events. Each other part covers the
   * events with one name.
   */
  private static final String ALL = "";

  /** An event with its ID. Immutable. */
  record Received(UserEvent event, UUID id) {
    static Received of(UserEvent event) {
      byte[] name = event.name().getBytes(UTF_8);
      byte[] payload = event.payload().bytes();
      ByteBuffer all = ByteBuffer.allocate(Long.BYTES + name.length + 1 + payload.length);
      all.putLong(event.ltime()).put(name).put((byte) 0).put(payload);
      UUID hash = UUID.nameUUIDFromBytes(all.array());
      long low = hash.getLeastSignificantBits();
      // Clients XOR the two halves of the ID to get the index, which must be a positive number.
      long index = ((hash.getMostSignificantBits() ^ low) >>> 5) | 1;
      return new Received(event, new UUID(low ^ index, low));
    }

    long index() {
      return id.getMostSignificantBits() ^ id.getLeastSignificantBits();
    }
  }

  /** An event that this process has sent and not received yet. */
  private record Sent(String name, Payload payload, CompletableFuture<Received> received) {}

  private final IndexedData<List<Received>> data;
  private final Queue<Sent> sent = new ConcurrentLinkedQueue<>();

  /** Creates an empty list. The executor completes blocking queries. */
  ReceivedEvents(Scheduler scheduler, Executor executor) {
    data = new IndexedData<>(List.of(), scheduler.clock().millis(), executor);
  }

  void add(UserEvent event) {
    Received received = Received.of(event);
    Runnable wakeQueries;
    synchronized (this) {
      List<Received> events = new ArrayList<>(data.read(ALL).data());
      events.add(received);
      int bytes = events.stream().mapToInt(one -> one.event().payload().size()).sum();
      while (events.size() > MAX_EVENTS || (bytes > MAX_PAYLOAD_BYTES && events.size() > 1)) {
        bytes -= events.remove(0).event().payload().size();
      }
      Map<String, Object> parts = new HashMap<>();
      events.forEach(one -> parts.put(one.event().name(), one.id()));
      parts.put(ALL, received.id());
      wakeQueries = data.replace(List.copyOf(events), parts);
    }
    wakeQueries.run();
    for (Sent one : sent) {
      if (one.name.equals(event.name())
          && one.payload.equals(event.payload())
          && one.received.complete(received)) {
        return;
      }
    }
  }

  /**
   * Returns a future that completes when this node receives the given event, or fails after 5 s.
   * Call this before sending the event.
   */
  CompletableFuture<Received> expect(String name, Payload payload) {
    Sent one = new Sent(name, payload, new CompletableFuture<>());
    sent.add(one);
    return one.received
        .orTimeout(ECHO_TIMEOUT_SECONDS, TimeUnit.SECONDS)
        .whenComplete((received, error) -> sent.remove(one));
  }

  /**
   * Returns the events with the given name, or all events for {@code ""}. If the client already has
   * the current index, waits until they change.
   */
  CompletionStage<List<Received>> await(String name, BlockingQuery query) {
    IndexedPart<List<Received>> now = data.read(name);
    boolean isKnown = query.index() == index(named(name, now.data()));
    return data.await(name, query.withIndex(isKnown ? now.index() : 0))
        .thenApply(version -> named(name, version.data()));
  }

  /** Returns the index of a list of events, by which clients identify its last event. */
  static long index(List<Received> events) {
    return events.isEmpty() ? 1 : events.get(events.size() - 1).index();
  }

  private static List<Received> named(String name, List<Received> events) {
    return name.equals(ALL)
        ? events
        : events.stream().filter(one -> one.event().name().equals(name)).toList();
  }

  /** Wakes all blocking queries. */
  @Override
  public void close() {
    data.close();
  }
}
