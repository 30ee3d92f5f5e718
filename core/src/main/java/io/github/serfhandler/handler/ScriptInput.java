package io.github.serfhandler.handler;

import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberEvent;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.client.SerfEvent;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.json.JsonNull;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonText;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.util.Addresses;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The environment and standard input that a script receives for an event. Immutable.
 *
 * <p>The environment is that of {@code invokeEventScript} in Serf's {@code invoke.go} (0.9.4), plus
 * the configuration directory and an unambiguous encoding of the payload or the members. If two
 * tags map to the same variable, the one whose name sorts last takes precedence. NUL characters,
 * which an environment cannot hold, are replaced with U+FFFD.
 *
 * @param environment the variables that describe the event
 * @param stdin the standard input; the array is not copied
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
record ScriptInput(Map<String, String> environment, byte[] stdin) {
  /**
   * The maximum size of a value. Linux allows 128 KiB per variable ({@code MAX_ARG_STRLEN}), and
   * base64 adds a third.
   */
  private static final int MAX_VARIABLE = 64 * 1024;

  /** Replaces NULs. */
  ScriptInput {
    environment = new TreeMap<>(environment);
    environment.replaceAll((name, value) -> value.replace('\0', '\uFFFD'));
  }

  /**
   * Returns the input for an event, split over several runs if the event's members do not fit into
   * one variable.
   */
  static List<ScriptInput> of(SerfEvent event, Self self, Path confDir) {
    Map<String, String> variables = new TreeMap<>();
    for (Map.Entry<String, String> tag : new TreeMap<>(self.tags()).entrySet()) {
      variables.put("SERF_TAG_" + Self.environmentName(tag.getKey()), tag.getValue());
    }
    variables.put("SERF_SELF_NAME", self.name());
    variables.put("SERF_SELF_ROLE", self.tag("role"));
    variables.put("SERF_HANDLER_CONF_DIR", confDir.toAbsolutePath().toString());
    if (event instanceof MemberEvent change) {
      variables.put("SERF_EVENT", change.type().word());
      return ofMembers(change.members(), variables);
    }
    Payload payload = Payload.EMPTY;
    if (event instanceof UserEvent user) {
      payload = user.payload();
      variables.put("SERF_EVENT", "user");
      variables.put("SERF_USER_EVENT", user.name());
      variables.put("SERF_USER_LTIME", Long.toUnsignedString(user.ltime()));
    } else if (event instanceof QueryEvent query) {
      payload = query.payload();
      variables.put("SERF_EVENT", "query");
      variables.put("SERF_QUERY_NAME", query.name());
      variables.put("SERF_QUERY_LTIME", Long.toUnsignedString(query.ltime()));
    }
    if (payload.size() <= MAX_VARIABLE) {
      variables.put(
          "SERF_HANDLER_PAYLOAD_BASE64", Base64.getEncoder().encodeToString(payload.bytes()));
      String text = payload.text();
      if (text.indexOf('\0') < 0 && Payload.ofText(text).equals(payload)) {
        variables.put("SERF_HANDLER_PAYLOAD", text);
      }
    }
    return List.of(new ScriptInput(variables, withNewline(payload.bytes())));
  }

  private static List<ScriptInput> ofMembers(List<Member> members, Map<String, String> variables) {
    String json = Json.toArray(members, ScriptInput::json).compact();
    if (json.getBytes(StandardCharsets.UTF_8).length > MAX_VARIABLE && members.size() > 1) {
      int half = members.size() / 2;
      List<ScriptInput> inputs = new ArrayList<>(ofMembers(members.subList(0, half), variables));
      inputs.addAll(ofMembers(members.subList(half, members.size()), variables));
      return inputs;
    }
    variables.put("SERF_HANDLER_MEMBERS", json);
    StringBuilder lines = new StringBuilder();
    for (Member member : members) {
      appendLine(lines, member);
    }
    return List.of(new ScriptInput(variables, lines.toString().getBytes(StandardCharsets.UTF_8)));
  }

  private static JsonObject json(Member member) {
    JsonObject.Builder tags = JsonObject.builder();
    member.tags().forEach(tags::put);
    InetAddress address = member.addr();
    return JsonObject.builder()
        .put("addr", address == null ? JsonNull.NULL : new JsonText(Addresses.text(address)))
        .put("name", member.name())
        .put("port", member.port())
        .put("status", member.status().word())
        .put("tags", tags.build())
        .build();
  }

  /**
   * Appends a newline if one is missing, like {@code streamPayload} in Serf's {@code invoke.go}.
   */
  private static byte[] withNewline(byte[] bytes) {
    if (bytes.length == 0 || bytes[bytes.length - 1] == '\n') {
      return bytes;
    }
    byte[] line = Arrays.copyOf(bytes, bytes.length + 1);
    line[bytes.length] = '\n';
    return line;
  }

  /**
   * Formats a member like {@code memberEventStdin} in Serf's {@code invoke.go}, but with the tags
   * sorted by name.
   */
  private static void appendLine(StringBuilder out, Member member) {
    InetAddress address = member.addr();
    appendField(out, member.name());
    out.append('\t').append(address == null ? "<nil>" : Addresses.text(address)).append('\t');
    appendField(out, member.tag("role"));
    String before = "\t";
    for (Map.Entry<String, String> tag : new TreeMap<>(member.tags()).entrySet()) {
      out.append(before);
      appendField(out, tag.getKey() + "=" + tag.getValue());
      before = ",";
    }
    out.append(member.tags().isEmpty() ? "\t\n" : "\n");
  }

  /** Escapes tabs and newlines like {@code eventClean} in Serf's {@code invoke.go}. */
  private static void appendField(StringBuilder out, String text) {
    out.append(text.replace("\t", "\\t").replace("\n", "\\n"));
  }
}
