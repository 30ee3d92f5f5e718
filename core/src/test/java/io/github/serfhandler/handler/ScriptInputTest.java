package io.github.serfhandler.handler;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberEvent;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.client.SerfEvent;
import io.github.serfhandler.client.UserEvent;
import java.nio.file.Path;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import org.junit.jupiter.api.Test;

class ScriptInputTest {
  private static final Path CONF = Path.of("/conf");
  private static final Self SELF = Self.of("n1", Map.of("role", "web:db", "a.b-c", "ä=\"x\""));

  @Test
  void passesAUserEventAsSerfDoes() {
    assertThat(variables(new UserEvent(-1, "deploy", Payload.ofText("v2\n"), true)))
        .containsExactlyInAnyOrderEntriesOf(
            Map.of(
                "SERF_EVENT", "user",
                "SERF_SELF_NAME", "n1",
                "SERF_SELF_ROLE", "web:db",
                "SERF_TAG_ROLE", "web:db",
                "SERF_TAG_A_B_C", "ä=\"x\"",
                "SERF_USER_EVENT", "deploy",
                "SERF_USER_LTIME", "18446744073709551615",
                "SERF_HANDLER_CONF_DIR", "/conf",
                "SERF_HANDLER_PAYLOAD", "v2\n",
                "SERF_HANDLER_PAYLOAD_BASE64", "djIK"));
  }

  @Test
  void setsThePayloadOnlyIfAVariableCanHoldIt() {
    for (byte[] bytes : new byte[][] {{'a', 0}, {(byte) 0xff}}) {
      assertThat(variables(new UserEvent(1, "e", Payload.of(bytes), false)))
          .doesNotContainKey("SERF_HANDLER_PAYLOAD")
          .containsEntry("SERF_HANDLER_PAYLOAD_BASE64", Base64.getEncoder().encodeToString(bytes));
    }
    assertThat(variables(Events.user("e", "x".repeat(70_000))))
        .doesNotContainKeys("SERF_HANDLER_PAYLOAD", "SERF_HANDLER_PAYLOAD_BASE64");
  }

  @Test
  void setsTheMembersAsJson() {
    assertThat(variables(Events.join(List.of(Events.member("a,b", Map.of("x", "1,y=2"))))))
        .containsEntry(
            "SERF_HANDLER_MEMBERS",
            "[{\"addr\":\"127.0.0.2\",\"name\":\"a,b\",\"port\":7946,\"status\":\"alive\","
                + "\"tags\":{\"x\":\"1,y=2\"}}]");
  }

  @Test
  void splitsMembersThatOneVariableCannotHold() {
    List<Member> members = Events.members(1000);
    List<ScriptInput> inputs = ScriptInput.of(Events.join(members), SELF, CONF);
    assertThat(inputs).hasSize(2);
    StringBuilder lines = new StringBuilder();
    for (ScriptInput input : inputs) {
      String json = input.environment().get("SERF_HANDLER_MEMBERS");
      String stdin = new String(input.stdin(), UTF_8);
      assertThat(json).hasSizeLessThanOrEqualTo(64 * 1024);
      assertThat(json.split("\"name\"", -1)).hasSize((int) stdin.lines().count() + 1);
      lines.append(stdin);
    }
    assertThat(lines.toString().lines()).hasSize(1000).doesNotHaveDuplicates();
  }

  @Test
  void passesAQueryAndMembersAsSerfDoes() {
    assertThat(variables(new QueryEvent(1, 2, 3, "load", Payload.EMPTY)))
        .containsEntry("SERF_EVENT", "query")
        .containsEntry("SERF_QUERY_NAME", "load")
        .containsEntry("SERF_QUERY_LTIME", "3")
        .doesNotContainKeys("SERF_USER_EVENT", "SERF_USER_LTIME");
    assertThat(variables(new MemberEvent(MemberEvent.Type.REAP, List.of())))
        .containsEntry("SERF_EVENT", "member-reap");
  }

  @Test
  void replacesANulSoThatNamesStayDifferent() {
    assertThat(variables(new UserEvent(1, "dep\0loy", Payload.EMPTY, false)))
        .containsEntry("SERF_USER_EVENT", "dep\ufffdloy");
  }

  @Test
  void setsTheSameTagsFromTheAgentAndTheEnvironment() {
    Self forked = Self.of("n1", Map.of("ROLE", "web:db", "A_B_C", "ä=\"x\""));
    SerfEvent event = new UserEvent(1, "e", Payload.EMPTY, false);
    assertThat(variables(event, forked)).isEqualTo(variables(event));
  }

  @Test
  void usesTheLastOfTwoTagsWithTheSameVariable() {
    Self self = Self.of("n1", Map.of("a.b", "1", "a_b", "3", "a/b", "2"));
    assertThat(variables(new UserEvent(1, "e", Payload.EMPTY, false), self))
        .containsEntry("SERF_TAG_A_B", "3");
  }

  /**
   * Serf applies {@code sanitizeTagRegexp} after {@code strings.ToUpper}, which converts each
   * character separately.
   */
  @Property
  void namesTagVariablesAsSerfDoes(@ForAll("names") String tag) {
    String upper =
        tag.codePoints()
            .map(Character::toUpperCase)
            .mapToObj(Character::toString)
            .collect(Collectors.joining());
    assertThat(Self.environmentName(tag)).isEqualTo(upper.replaceAll("[^A-Z0-9_]", "_"));
  }

  @Provide
  Arbitrary<String> names() {
    return Arbitraries.strings()
        .ascii()
        .withChars('ß', 'ı', 'ſ', 'ä', 'ﬁ', 'ŉ', '\u00e9', '٣')
        .ofMaxLength(12)
        .map(text -> text + (text.length() % 3 == 0 ? "\ud83d\ude00" : ""));
  }

  private static Map<String, String> variables(SerfEvent event) {
    return variables(event, SELF);
  }

  private static Map<String, String> variables(SerfEvent event, Self self) {
    return ScriptInput.of(event, self, CONF).get(0).environment();
  }

  @Test
  void writesMemberLinesAsSerfDoes() {
    List<Member> members =
        List.of(
            Events.member("a\tb\nc", Map.of("role", "w\te\nb", "x", "1,2=3")),
            Events.member("plain", Map.of()),
            new Member("none", null, 0, Map.of(), MemberStatus.NONE),
            new Member(
                "six",
                Events.address("fe80:0:0:0:1:0:0:1"),
                1,
                Map.of("b", "2", "a", "1"),
                MemberStatus.LEFT));
    ScriptInput input = ScriptInput.of(Events.join(members), SELF, CONF).get(0);
    assertThat(new String(input.stdin(), UTF_8))
        .isEqualTo(
            "a\\tb\\nc\t127.0.0.2\tw\\te\\nb\trole=w\\te\\nb,x=1,2=3\n"
                + "plain\t127.0.0.2\t\t\n"
                + "none\t<nil>\t\t\n"
                + "six\tfe80::1:0:0:1\t\ta=1,b=2\n");
  }
}
