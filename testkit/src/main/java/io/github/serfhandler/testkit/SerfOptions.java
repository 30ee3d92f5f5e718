package io.github.serfhandler.testkit;

import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Start options of a real agent. Defaults: profile {@code local} (detects a failure in about 3 s),
 * log level {@code INFO}, no tags, no key, no encryption, no snapshot. Immutable.
 *
 * <p>With profile {@code local} and 4 to 9 nodes, each node sends a change to only two others
 * ({@code RetransmitMult} 2 in memberlist's {@code config.go}). With four nodes, about one change
 * in 27 misses a node until the next push/pull, 15 s later or more. Tests with 4 to 9 nodes that do
 * not wait for a failure should use profile {@code lan}.
 *
 * @param name the node's name, unique in its cluster
 * @param tags its tags
 * @param settings more keys of the agent's configuration file, see {@link #withSetting}
 * @param snapshot whether the agent keeps a snapshot file
 */
public record SerfOptions(
    String name, Map<String, String> tags, Map<String, Object> settings, boolean snapshot) {

  /** Copies the maps. */
  public SerfOptions {
    tags = Map.copyOf(tags);
    settings = Map.copyOf(settings);
  }

  /** Returns the defaults. */
  public static SerfOptions named(String name) {
    return new SerfOptions(name, Map.of(), Map.of("profile", "local", "log_level", "INFO"), false);
  }

  /** Adds a tag. */
  public SerfOptions withTag(String key, String value) {
    Map<String, String> more = new TreeMap<>(tags);
    more.put(key, value);
    return new SerfOptions(name, more, settings, snapshot);
  }

  /** Adds tags. */
  public SerfOptions withTags(Map<String, String> others) {
    Map<String, String> more = new TreeMap<>(tags);
    more.putAll(others);
    return new SerfOptions(name, more, settings, snapshot);
  }

  /** Requires this key from clients. */
  public SerfOptions withAuthKey(String key) {
    return withSetting("rpc_auth", key);
  }

  /** Sets the gossip timing: {@code local}, {@code lan} or {@code wan}. */
  public SerfOptions withProfile(String profile) {
    return withSetting("profile", profile);
  }

  /** Encrypts gossip with this key: 32 bytes in base64. */
  public SerfOptions withEncryptKey(String base64) {
    return withSetting("encrypt_key", base64);
  }

  /** Adds an event handler, for example {@code user:deploy=/path/to/script}. */
  public SerfOptions withEventHandler(String handler) {
    List<String> more = new ArrayList<>();
    if (settings.get("event_handlers") instanceof List<?> list) {
      list.forEach(one -> more.add(String.valueOf(one)));
    }
    more.add(handler);
    return withSetting("event_handlers", List.copyOf(more));
  }

  /** Sets a duration, for example {@code reconnect_interval} or {@code tombstone_timeout}. */
  public SerfOptions withSetting(String key, Duration value) {
    return withSetting(key, value.toMillis() + "ms");
  }

  /**
   * Sets any key of the agent's JSON configuration ({@code config.go} in Serf's agent).
   *
   * @param value a text, number, boolean, or a list of these
   */
  public SerfOptions withSetting(String key, Object value) {
    Map<String, Object> more = new LinkedHashMap<>(settings);
    more.put(key, value);
    return new SerfOptions(name, tags, more, snapshot);
  }

  /** Enables the snapshot file, so that the Serf agent remembers its cluster across a restart. */
  public SerfOptions withSnapshot() {
    return new SerfOptions(name, tags, settings, true);
  }

  String authKey() {
    return String.valueOf(settings.getOrDefault("rpc_auth", ""));
  }
}
