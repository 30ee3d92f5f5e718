package io.github.serfhandler.client;

import java.util.HashMap;
import java.util.Map;

/**
 * Statistics of a Serf agent. Immutable. A number that the Serf agent does not report is returned
 * as -1.
 *
 * @param sections all values as strings, by section ({@code agent}, {@code runtime}, {@code serf},
 *     {@code tags}, {@code event_handlers})
 */
public record AgentStats(Map<String, Map<String, String>> sections) {

  public AgentStats {
    Map<String, Map<String, String>> copy = new HashMap<>();
    sections.forEach((name, entries) -> copy.put(name, Map.copyOf(entries)));
    sections = Map.copyOf(copy);
  }

  /** Returns the entries of a section; empty if the agent has no such section. */
  public Map<String, String> section(String name) {
    return sections.getOrDefault(name, Map.of());
  }

  /** The local node's name; {@code ""} if missing. */
  public String agentName() {
    return section("agent").getOrDefault("name", "");
  }

  /** The local node's tags. */
  public Map<String, String> tags() {
    return section("tags");
  }

  /** Number of members in any state, including the agent itself. */
  public long members() {
    return number("members");
  }

  public long failed() {
    return number("failed");
  }

  public long left() {
    return number("left");
  }

  /** The agent's own health score; 0 is healthy, higher is worse. */
  public long healthScore() {
    return number("health_score");
  }

  /** The Lamport clock of joins and leaves. */
  public long memberTime() {
    return number("member_time");
  }

  /** The Lamport clock of user events. */
  public long eventTime() {
    return number("event_time");
  }

  /** The Lamport clock of queries. */
  public long queryTime() {
    return number("query_time");
  }

  /** Number of join and leave messages queued for broadcast. */
  public long intentQueue() {
    return number("intent_queue");
  }

  /** Number of user events queued for broadcast. Publishers should slow down while it grows. */
  public long eventQueue() {
    return number("event_queue");
  }

  /** Number of queries queued for broadcast. */
  public long queryQueue() {
    return number("query_queue");
  }

  /** Whether gossip is encrypted. */
  public boolean encrypted() {
    return "true".equals(section("serf").get("encrypted"));
  }

  private long number(String key) {
    String text = section("serf").get(key);
    try {
      return text == null ? -1 : Long.parseUnsignedLong(text);
    } catch (NumberFormatException e) {
      return -1;
    }
  }
}
