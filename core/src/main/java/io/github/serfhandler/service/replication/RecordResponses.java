package io.github.serfhandler.service.replication;

import static io.github.serfhandler.service.replication.RecordMessage.CURRENT_FORMAT;
import static io.github.serfhandler.service.replication.RecordMessage.FORMAT;
import static io.github.serfhandler.service.replication.RecordMessage.OTHERS;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.util.RateLimiter;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Queues the requests of other nodes for service records, and builds the responses. Any thread may
 * add a request, but only one at a time may send.
 */
final class RecordResponses {
  /** Maximum size of all records in a response that has several, in bytes. */
  private static final int MAX_BATCH_BYTES = NodeRecord.MAX_SIZE / 2;

  /** Compressing this many bytes takes as long as sending one byte. */
  private static final int TEXT_PER_BYTE = 8;

  /**
   * A request from another node that awaits its response, with the hash of the requester's copy.
   */
  record IncomingRequest(
      String node,
      String by,
      String id,
      String have,
      boolean needsTcp,
      boolean isCurrent,
      List<String> others) {}

  private final NodeRecords records;
  private final RateLimiter sending;
  private final UnaryOperator<String> tag;

  /** The latest unanswered request from each node. */
  @GuardedBy("this")
  private final Map<String, IncomingRequest> asked = new LinkedHashMap<>();

  /**
   * Creates an empty queue.
   *
   * @param sending the limit that responses share with all other messages
   * @param tag returns the hash in the tags of a node
   */
  RecordResponses(NodeRecords records, RateLimiter sending, UnaryOperator<String> tag) {
    this.records = records;
    this.sending = sending;
    this.tag = tag;
  }

  synchronized void add(IncomingRequest request) {
    asked.put(request.by(), request);
  }

  /** Passes each request with its response to a sender, until the rate limit is reached. */
  void send(long now, BiConsumer<IncomingRequest, byte[]> sender) {
    NodeRecord last = null;
    JsonObject json = JsonObject.EMPTY;
    while (sending.waitAt(now) == 0) {
      IncomingRequest question = nextAsked();
      if (question == null) {
        return;
      }
      NodeRecord record = records.get(question.node()).orElse(null);
      if (record == null) {
        continue;
      }
      JsonObject.Builder answer =
          JsonObject.builder().put("id", question.id()).put("node", record.node());
      if (!record.hash().equals(question.have())) {
        // Many nodes request the same record.
        json = last != null && record.equals(last) ? json : record.json();
        last = record;
        answer.put("record", json);
        sending.add(record.size() / TEXT_PER_BYTE, now);
      }
      if (question.isCurrent()) {
        answer.put(FORMAT, CURRENT_FORMAT);
        answer.put(OTHERS, copies(question.others(), MAX_BATCH_BYTES - record.size(), now));
      }
      sender.accept(question, RecordMessage.write(answer.build()));
    }
  }

  /** Returns those of the nodes' records that match their tags and fit into the given bytes. */
  private JsonArray copies(List<String> nodes, int maxBytes, long now) {
    List<JsonValue> found = new ArrayList<>();
    int room = maxBytes;
    for (String node : nodes) {
      NodeRecord copy = records.get(node).orElse(null);
      if (copy != null && copy.hash().equals(tag.apply(node)) && copy.size() <= room) {
        room -= copy.size();
        found.add(copy.json());
      }
    }
    sending.add((maxBytes - room) / TEXT_PER_BYTE, now);
    return JsonArray.of(found);
  }

  private synchronized @Nullable IncomingRequest nextAsked() {
    Iterator<IncomingRequest> all = asked.values().iterator();
    if (!all.hasNext()) {
      return null;
    }
    IncomingRequest next = all.next();
    all.remove();
    return next;
  }
}
