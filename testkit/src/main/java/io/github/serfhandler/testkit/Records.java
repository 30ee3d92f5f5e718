package io.github.serfhandler.testkit;

import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Creates stream records as an agent sends them. Each map is new and may be changed. Stateless. */
public final class Records {

  private Records() {}

  /** A user event. */
  public static Map<String, @Nullable Object> user(long ltime, String name, byte[] payload) {
    return MsgpackValues.map(
        "Event", "user", "LTime", ltime, "Name", name, "Payload", payload, "Coalesce", false);
  }

  /** A query, to be answered by {@code respond} with this ID on the same connection. */
  public static Map<String, @Nullable Object> query(
      long id, long ltime, String name, byte[] payload) {
    return MsgpackValues.map(
        "Event", "query", "ID", id, "LTime", ltime, "Name", name, "Payload", payload);
  }

  /** A member event, for example {@code member-join}. */
  public static Map<String, @Nullable Object> member(String event, FakeMember... members) {
    return MsgpackValues.map("Event", event, "Members", maps(members));
  }

  /** A line of the agent's log. */
  public static Map<String, @Nullable Object> log(String line) {
    return MsgpackValues.map("Log", line);
  }

  /** Creates the record that reports that a node has acknowledged the client's query. */
  public static Map<String, @Nullable Object> ack(String from) {
    return MsgpackValues.map("Type", "ack", "From", from, "Payload", null);
  }

  /** Creates the record that carries a node's response to the client's query. */
  public static Map<String, @Nullable Object> response(String from, byte[] payload) {
    return MsgpackValues.map("Type", "response", "From", from, "Payload", payload);
  }

  /** Creates the record that reports the end of the client's query. */
  public static Map<String, @Nullable Object> done() {
    return MsgpackValues.map("Type", "done", "From", "", "Payload", null);
  }

  static List<Map<String, @Nullable Object>> maps(FakeMember... members) {
    return Arrays.stream(members).map(FakeMember::toMap).toList();
  }
}
