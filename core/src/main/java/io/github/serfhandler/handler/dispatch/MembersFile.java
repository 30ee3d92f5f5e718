package io.github.serfhandler.handler.dispatch;

import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.files.Checksum;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.util.Addresses;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;

/**
 * Persists the members last delivered to each handler, so that the next process can deliver the
 * changes that happened in between. Confined to one thread.
 */
public final class MembersFile {
  public static final String NAME = "members.json";
  private static final Duration RETRY = Duration.ofSeconds(1);

  private final FileStore store;
  private final Path confDir;
  private final Logger log;
  private Map<String, Map<String, Member>> written = Map.of();
  private long nextWrite = System.nanoTime();

  MembersFile(FileStore store, Path confDir, Logger log) {
    this.store = store;
    this.confDir = confDir;
    this.log = log;
  }

  /** Returns the members by handler; empty at the first start, or if the file is unreadable. */
  Map<String, Map<String, Member>> read() {
    return new StateFile(store, confDir, NAME, log).read(Map.of(), MembersFile::parse);
  }

  private static Map<String, Map<String, Member>> parse(JsonValue json) {
    Map<String, Map<String, Member>> all = new HashMap<>();
    for (JsonValue state : json.asArray()) {
      Map<String, Member> members = new HashMap<>();
      members(state, "members").forEach((name, value) -> members.put(name, parse(name, value)));
      for (JsonValue handler : state.required("handlers").asArray()) {
        all.put(handler.asText(), members);
      }
    }
    return all;
  }

  private static Map<String, JsonValue> members(JsonValue json, String name) {
    return json.required(name).asObject().members();
  }

  private static Member parse(String name, JsonValue json) {
    Map<String, String> tags = new HashMap<>();
    members(json, "tags").forEach((key, value) -> tags.put(key, value.asText()));
    return new Member(
        name,
        Addresses.parse(json.required("addr").asText()),
        (int) json.required("port").asLong(),
        tags,
        MemberStatus.ofWord(json.required("status").asText()));
  }

  /**
   * Writes the file if anything has changed. Writes are throttled to at most 2% of a core, even in
   * a large cluster that changes constantly.
   *
   * @param known the members by handler; all handlers that are up to date share the same map object
   * @param last whether to bypass the throttle because the process is exiting
   */
  void write(Map<String, Map<String, Member>> known, boolean last) {
    long start = System.nanoTime();
    if (known.isEmpty()) { // The map is empty before the first pass.
      return;
    }
    if (known.equals(written)) {
      written = known; // Keeping the same objects makes the next comparison fast.
      return;
    }
    if (!last && !Reactions.isDue(nextWrite - start)) {
      return;
    }
    IdentityHashMap<Map<String, Member>, List<String>> handlers = new IdentityHashMap<>();
    known.forEach(
        (name, members) -> handlers.computeIfAbsent(members, m -> new ArrayList<>()).add(name));
    List<JsonObject> states = new ArrayList<>();
    handlers.forEach(
        (members, names) ->
            states.add(
                JsonObject.builder()
                    .put("handlers", JsonArray.ofTexts(names))
                    .put("members", json(members))
                    .build()));
    try {
      Path file = confDir.resolve(StateFile.FOLDER).resolve(NAME);
      String text = Checksum.add(JsonArray.of(states).compact() + "\n");
      store.write(file, text.getBytes(StandardCharsets.UTF_8));
      Reactions.resultChanged();
      written = known;
      nextWrite = System.nanoTime() + 50 * (System.nanoTime() - start);
    } catch (StoreException e) {
      log.log(Level.DEBUG, String.valueOf(e.getMessage()));
      Reactions.pollIn(RETRY);
    }
  }

  private static JsonObject json(Map<String, Member> members) {
    JsonObject.Builder all = JsonObject.builder();
    for (Member member : members.values()) {
      JsonObject.Builder tags = JsonObject.builder();
      member.tags().forEach(tags::put);
      InetAddress address = member.addr();
      all.put(
          member.name(),
          JsonObject.builder()
              .put("addr", address == null ? "" : Addresses.text(address))
              .put("port", member.port())
              .put("status", member.status().word())
              .put("tags", tags.build())
              .build());
    }
    return all.build();
  }
}
