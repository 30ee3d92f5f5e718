package io.github.serfhandler.handler.dispatch;

import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.util.Addresses;
import java.lang.System.Logger;
import java.net.InetAddress;
import java.nio.file.Path;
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

  private final Scheduler scheduler;
  private final StateFile file;
  private Map<String, Map<String, Member>> written = Map.of();
  private long nextWrite;

  MembersFile(Scheduler scheduler, FileStore store, Path confDir, Logger log) {
    this.scheduler = scheduler;
    this.nextWrite = scheduler.nanoTime();
    this.file = new StateFile(store, confDir, NAME, log);
  }

  /** Returns the members by handler; empty at the first start, or if the file is unreadable. */
  Map<String, Map<String, Member>> read() {
    return file.read(Map.of(), MembersFile::parse);
  }

  private static Map<String, Map<String, Member>> parse(JsonValue json) {
    Map<String, Map<String, Member>> all = new HashMap<>();
    for (JsonValue state : json.asArray()) {
      Map<String, Member> members = new HashMap<>();
      JsonObject saved = state.required("members").asObject();
      saved.members().forEach((name, value) -> members.put(name, parse(name, value)));
      for (JsonValue handler : state.required("handlers").asArray()) {
        all.put(handler.asText(), members);
      }
    }
    return all;
  }

  private static Member parse(String name, JsonValue json) {
    return new Member(
        name,
        Addresses.parse(json.required("addr").asText()),
        (int) json.required("port").asLong(),
        Json.toMap(json.required("tags"), JsonValue::asText),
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
    long start = scheduler.nanoTime();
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
    handlers.forEach((members, names) ->
        states.add(
            JsonObject.builder()
                .put("handlers", JsonArray.ofTexts(names))
                .put("members", Json.toObject(members, MembersFile::json))
                .build()));
    file.write(JsonArray.of(states).compact() + "\n");
    if (file.isWritten()) {
      written = known;
      nextWrite = scheduler.nanoTime() + 50 * (scheduler.nanoTime() - start);
    }
  }

  private static JsonObject json(Member member) {
    InetAddress address = member.addr();
    return JsonObject.builder()
        .put("addr", address == null ? "" : Addresses.text(address))
        .put("port", member.port())
        .put("status", member.status().word())
        .put("tags", Json.toObject(member.tags(), JsonValue::of))
        .build();
  }
}
