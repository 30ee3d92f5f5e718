package io.github.serfhandler.handler.dispatch;

import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberEvent;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.client.SerfEvent;
import io.github.serfhandler.client.UnknownEvent;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.handler.Self;
import io.github.serfhandler.util.Addresses;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * An event as Serf passes it to an event handler process, in the environment and on standard input
 * ({@code invokeEventScript} in {@code invoke.go}, 0.9.4). Immutable.
 *
 * <p>Serf's format loses information:
 *
 * <ul>
 *   <li>The payload {@code "a\n"} cannot be distinguished from {@code "a"}, so one trailing newline
 *       is removed.
 *   <li>Tag names are in upper case, with {@code _} for special characters; see {@link Self#tag}.
 *   <li>Members have no port, status or versions, so the status is derived from the event type.
 *       Tags are ambiguous: a part without {@code =} is appended to the preceding value, and {@code
 *       \t} and {@code \n} in names and tags are read as a tab and a newline. For exact member
 *       data, ask the Serf agent.
 * </ul>
 *
 * @param event the event; an {@link UnknownEvent} for a type that this version does not know
 * @param self the local node; its name is empty if the environment has none
 * @param notes problems found in the input, one line each
 */
public record ForkedEvent(SerfEvent event, Self self, List<String> notes) {
  /** The maximum size of a payload, in bytes; Serf sends at most 9 KiB. */
  public static final int MAX_PAYLOAD = 64 * 1024;

  /** The maximum size of the list of members, in bytes; about 10,000 members. */
  static final int MAX_MEMBERS = 4 * 1024 * 1024;

  private static final String TAG = "SERF_TAG_";

  public ForkedEvent {
    notes = List.copyOf(notes);
  }

  /**
   * Reads an event.
   *
   * @param environment all variables of the process
   * @param input standard input, which Serf closes at once
   * @throws IllegalArgumentException if {@code SERF_EVENT} is not set, a user event or query has no
   *     name, or its payload is longer than {@link #MAX_PAYLOAD}
   */
  public static ForkedEvent read(Map<String, String> environment, InputStream input) {
    String type = environment.getOrDefault("SERF_EVENT", "");
    if (type.isEmpty()) {
      throw new IllegalArgumentException(
          "SERF_EVENT is not set: Serf sets it when it runs an event handler; add this "
              + "command to the Serf agent's event_handlers, or set the variables manually");
    }
    List<String> notes = new ArrayList<>();
    Self self = self(environment, notes);
    MemberEvent.Type members = MemberEvent.Type.ofWord(type);
    SerfEvent event;
    if (type.equals("user")) {
      String name = required(environment, "SERF_USER_EVENT", type);
      long ltime = ltime(environment, "SERF_USER_LTIME");
      event = new UserEvent(ltime, name, payload(input, notes), false);
    } else if (type.equals("query")) {
      String name = required(environment, "SERF_QUERY_NAME", type);
      long ltime = ltime(environment, "SERF_QUERY_LTIME");
      event = new QueryEvent(0, 0, ltime, name, payload(input, notes));
    } else if (members != null) {
      event = new MemberEvent(members, members(members, input, notes));
    } else {
      event = new UnknownEvent(type);
    }
    return new ForkedEvent(event, self, notes);
  }

  private static Self self(Map<String, String> environment, List<String> notes) {
    Map<String, String> tags = new HashMap<>();
    for (Map.Entry<String, String> variable : environment.entrySet()) {
      if (variable.getKey().startsWith(TAG)) {
        tags.put(variable.getKey().substring(TAG.length()), variable.getValue());
      }
    }
    String role = environment.getOrDefault("SERF_SELF_ROLE", "");
    if (!role.isEmpty()) {
      // Prefer SERF_SELF_ROLE, because SERF_TAG_ROLE may come from a tag named ROLE or Role.
      tags.put("role", role);
    }
    String name = environment.getOrDefault("SERF_SELF_NAME", "");
    if (name.isEmpty()) {
      notes.add("SERF_SELF_NAME is not set; the name of this node is unknown");
    }
    return Self.of(name, tags);
  }

  private static String required(Map<String, String> environment, String variable, String type) {
    String name = environment.get(variable);
    if (name == null) {
      throw new IllegalArgumentException(
          "SERF_EVENT is "
              + type
              + ", but "
              + variable
              + " is not set; set it to the name of the event or query");
    }
    return name;
  }

  /** Parses a Lamport time as an unsigned number; 0 if the variable is missing or invalid. */
  private static long ltime(Map<String, String> environment, String variable) {
    try {
      return Long.parseUnsignedLong(environment.getOrDefault(variable, "0"));
    } catch (NumberFormatException e) {
      return 0;
    }
  }

  private static Payload payload(InputStream input, List<String> notes) {
    byte[] bytes = read(input, MAX_PAYLOAD + 2, notes);
    int length = bytes.length;
    if (length > 0 && bytes[length - 1] == '\n') {
      length--;
    }
    if (length > MAX_PAYLOAD || bytes.length > MAX_PAYLOAD + 1) {
      throw new IllegalArgumentException(
          "the payload on standard input is longer than " + MAX_PAYLOAD + " bytes");
    }
    return Payload.of(length == bytes.length ? bytes : Arrays.copyOf(bytes, length));
  }

  private static byte[] read(InputStream input, int max, List<String> notes) {
    try {
      return input.readNBytes(max);
    } catch (IOException e) {
      notes.add("cannot read standard input, so it is treated as empty: " + e.getMessage());
      return new byte[0];
    }
  }

  /** Reads lines {@code NAME<TAB>ADDRESS<TAB>ROLE<TAB>K=V,K2=V2}; invalid ones are skipped. */
  private static List<Member> members(
      MemberEvent.Type type, InputStream input, List<String> notes) {
    MemberStatus status =
        switch (type) {
          case JOIN, UPDATE -> MemberStatus.ALIVE;
          case LEAVE -> MemberStatus.LEFT;
          case FAILED -> MemberStatus.FAILED;
          case REAP -> MemberStatus.NONE;
        };
    byte[] bytes = read(input, MAX_MEMBERS, notes);
    String text = new String(bytes, StandardCharsets.UTF_8);
    if (bytes.length == MAX_MEMBERS) {
      text = text.substring(0, text.lastIndexOf('\n') + 1); // The last line may be incomplete.
      notes.add("standard input is longer than " + MAX_MEMBERS + " bytes; the rest is ignored");
    }
    List<Member> members = new ArrayList<>();
    int invalid = 0;
    for (String line : text.split("\n", -1)) {
      Member member = member(line, status);
      if (member != null) {
        members.add(member);
      } else if (!line.isEmpty()) {
        invalid++;
      }
    }
    if (invalid > 0) {
      notes.add(invalid + " lines of standard input are not members and are ignored");
    }
    return members;
  }

  private static @Nullable Member member(String line, MemberStatus status) {
    String[] fields = line.split("\t", -1);
    if (fields.length != 4 || fields[0].isEmpty()) {
      return null;
    }
    Map<String, String> tags = tags(fields[3]);
    if (tags == null) {
      return null;
    }
    if (!fields[2].isEmpty()) {
      // The role field is unambiguous, unlike the list of tags.
      tags.put("role", unescaped(fields[2]));
    }
    return new Member(unescaped(fields[0]), Addresses.parse(fields[1]), 0, tags, status);
  }

  /** Parses a list of tags; null if the text does not begin with {@code KEY=VALUE}. */
  private static @Nullable Map<String, String> tags(String text) {
    Map<String, String> tags = new HashMap<>();
    if (text.isEmpty()) {
      return tags;
    }
    String key = null;
    for (String part : text.split(",", -1)) {
      int equals = part.indexOf('=');
      if (equals >= 0) {
        key = unescaped(part.substring(0, equals));
        tags.put(key, unescaped(part.substring(equals + 1)));
      } else if (key == null) {
        return null;
      } else {
        tags.put(key, tags.get(key) + "," + unescaped(part));
      }
    }
    return tags;
  }

  /** Reverts {@code eventClean} in {@code invoke.go}. */
  private static String unescaped(String text) {
    return text.replace("\\t", "\t").replace("\\n", "\n");
  }

  @Override
  public String toString() {
    return event + " on " + self;
  }
}
