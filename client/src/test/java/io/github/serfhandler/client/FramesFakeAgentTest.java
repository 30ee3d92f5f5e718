package io.github.serfhandler.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.testkit.Exchange;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import io.github.serfhandler.testkit.MsgpackValues;
import io.github.serfhandler.testkit.WireFormat;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;

/** Tests invalid and unusual responses. */
class FramesFakeAgentTest {

  private final FakeAgent agent =
      FakeAgent.start()
          .members(
              FakeMember.named("a").withTag("role", "web").withAddr("10.0.0.1"),
              FakeMember.named("b").withStatus("failed").withAddr("2001:db8::1"));
  private final SerfClient client = TestClients.open(agent);

  @AfterEach
  void closeBoth() {
    client.close();
    agent.close();
  }

  @Test
  void anIncompleteResponseIsALostConnection() {
    byte[] whole =
        MsgpackValues.encode(
            MsgpackValues.header(2, ""), MsgpackValues.map("Members", List.of(member("a"))));
    AtomicInteger keep = new AtomicInteger();
    agent.on("members", x -> x.truncate(whole, keep.get()));
    for (int i = 0; i < whole.length; i++) {
      keep.set(i);
      assertThatThrownBy(client::members)
          .as("%d bytes of %d", i, whole.length)
          .isInstanceOfSatisfying(
              SerfConnectionException.class, e -> assertThat(e.retrySafe()).isTrue());
    }
    agent.reset("members");
    assertThat(client.members()).hasSize(2);
  }

  @Test
  void readsAResponseThatArrivesByteByByte() {
    agent.on(
        "members",
        x -> x.drip(answer(x, MsgpackValues.map("Members", List.of(member("a"), member("b"))))));
    assertThat(client.members()).extracting(Member::name).containsExactly("a", "b");
  }

  static Stream<byte[]> bodiesWithExcessiveLengths() {
    int most = Integer.MAX_VALUE;
    byte[] members =
        MsgpackValues.concat(new byte[] {(byte) 0x81}, MsgpackValues.encode("Members"));
    byte[] oneMember = MsgpackValues.concat(members, new byte[] {(byte) 0x91});
    return Stream.of(
        MsgpackValues.claimedMap(most),
        MsgpackValues.claimedMap(-1),
        MsgpackValues.concat(members, MsgpackValues.claimedArray(most)),
        MsgpackValues.concat(members, MsgpackValues.claimedArray(-1)),
        MsgpackValues.concat(oneMember, MsgpackValues.claimedMap(-1)),
        MsgpackValues.concat(
            oneMember,
            new byte[] {(byte) 0x81},
            MsgpackValues.encode("Name"),
            MsgpackValues.claimedText(-1)),
        MsgpackValues.concat(oneMember, new byte[] {(byte) 0x81}, MsgpackValues.claimedText(most)),
        MsgpackValues.concat(
            oneMember,
            new byte[] {(byte) 0x81},
            MsgpackValues.encode("Addr"),
            MsgpackValues.claimedBytes(most)),
        MsgpackValues.concat(
            oneMember,
            new byte[] {(byte) 0x81},
            MsgpackValues.encode("Unknown"),
            MsgpackValues.claimedBytes(-1)),
        MsgpackValues.concat(
            oneMember,
            new byte[] {(byte) 0x81},
            MsgpackValues.encode("Unknown"),
            MsgpackValues.claimedArray(-1)));
  }

  @ParameterizedTest
  @MethodSource("bodiesWithExcessiveLengths")
  void rejectsAnExcessiveLengthWithoutWaiting(byte[] body) {
    agent.once("members", x -> x.raw(MsgpackValues.concat(header(x), body)));
    assertThatThrownBy(client::members)
        .isInstanceOf(SerfConnectionException.class)
        .hasMessageContaining(agent.rpcAddr())
        .hasMessageContaining("over the limit");
    assertThat(client.members()).hasSize(2);
  }

  @Test
  void skipsUnknownFields() {
    Map<String, @Nullable Object> member = member("a");
    Map<String, @Nullable Object> news =
        MsgpackValues.map(
            "deep", List.of(MsgpackValues.map("a", List.of(1, 2.5, true)), "x"), "nil", null);
    member.put("Zone", news);
    member.put("Name2", "b");
    Map<String, @Nullable Object> body =
        MsgpackValues.map("Epoch", news, "Members", List.of(member));
    agent.on(
        "members",
        x -> {
          Map<String, @Nullable Object> header = MsgpackValues.header(x.request().seq(), "");
          header.put("Trace", news);
          x.raw(x.encode(header, body));
        });
    assertThat(client.members()).extracting(Member::name).containsExactly("a");
  }

  @Test
  void skipsDeeplyNestedUnknownFields() {
    byte[] nest = new byte[200_000];
    Arrays.fill(nest, (byte) 0x91);
    nest[nest.length - 1] = (byte) 0xc0;
    byte[] body =
        MsgpackValues.concat(
            new byte[] {(byte) 0x82},
            MsgpackValues.encode("Nest"),
            nest,
            MsgpackValues.encode("Members", List.of(member("a"))));
    agent.on("members", x -> x.raw(MsgpackValues.concat(header(x), body)));
    assertThat(client.members()).hasSize(1);
  }

  @Test
  void readsNilAsEmpty() {
    Map<String, @Nullable Object> member = member("a");
    member.put("Tags", null);
    member.put("Addr", null);
    agent.memberMaps(List.of(member));
    assertThat(client.members())
        .singleElement()
        .satisfies(m -> assertThat(m.tags()).isEmpty())
        .satisfies(m -> assertThat(m.addr()).isNull());

    agent.once("members", x -> x.reply(MsgpackValues.map("Members", null)));
    assertThat(client.members()).isEmpty();
    agent.once("members", x -> x.reply(MsgpackValues.map()));
    assertThat(client.members()).isEmpty();
    agent.once("members", x -> x.reply(null));
    assertThat(client.members()).isEmpty();
    agent.once("stats", x -> x.reply(MsgpackValues.map("tags", null, "serf", MsgpackValues.map())));
    assertThat(client.stats().tags()).isEmpty();
    agent.once("list-keys", x -> x.reply(MsgpackValues.map("Keys", null, "Messages", null)));
    assertThat(client.listKeys().keys()).isEmpty();
    agent.once("get-coordinate", x -> x.reply(MsgpackValues.map("Ok", true, "Coord", null)));
    assertThat(client.coordinate("a")).hasValueSatisfying(c -> assertThat(c.vec()).isEmpty());
  }

  @ParameterizedTest
  @EnumSource(WireFormat.class)
  void readsEveryEncodingOfTextAndBytes(WireFormat format) {
    String longTag = "y".repeat(200);
    agent.format(format).members(FakeMember.named("a").withTag("long", longTag));
    assertThat(client.members())
        .singleElement()
        .satisfies(m -> assertThat(m.tag("long")).isEqualTo(longTag))
        .satisfies(m -> assertThat(m.addr()).hasToString("/127.0.0.1"));
    assertThat(client.stats().agentName()).isEqualTo("a");
    assertThat(client.listKeys().keys()).hasSize(1);
    assertThat(client.coordinate("a")).isPresent();
  }

  @Test
  void acceptsOrOmitsAddressesOfAnyLength() {
    byte[] mapped = new byte[16];
    mapped[10] = (byte) 0xff;
    mapped[11] = (byte) 0xff;
    mapped[15] = 7;
    agent.memberMaps(
        List.of(
            withAddr("v4", new byte[] {10, 0, 0, 1}),
            withAddr("mapped", mapped),
            withAddr("v6", new byte[16]),
            withAddr("odd", new byte[] {1, 2, 3})));
    assertThat(client.members())
        .extracting(m -> String.valueOf(m.addr()))
        .containsExactly("/10.0.0.1", "/0.0.0.7", "/0:0:0:0:0:0:0:0", "null");
  }

  @Test
  void readsAnUnknownStatusAsNone() {
    agent.members(FakeMember.named("a").withStatus("dormant"));
    assertThat(client.members()).extracting(Member::status).containsExactly(MemberStatus.NONE);
  }

  @Test
  void rejectsTheResponseToAnotherRequest() {
    agent.once(
        "stats",
        x -> x.raw(x.encode(MsgpackValues.header(x.request().seq() - 1, ""), MsgpackValues.map())));
    agent.once(
        "stats",
        x -> x.raw(x.encode(MsgpackValues.header(x.request().seq() + 1, ""), MsgpackValues.map())));
    assertThatThrownBy(client::stats).isInstanceOf(SerfConnectionException.class);
    assertThatThrownBy(client::stats).isInstanceOf(SerfConnectionException.class);
    assertThat(client.stats().agentName()).isEqualTo("a");
    assertThat(agent.accepted()).isEqualTo(3);
  }

  static Stream<byte[]> malformedFrames() {
    return Stream.of(
        MsgpackValues.encode((Object) null),
        MsgpackValues.encode(7),
        MsgpackValues.encode("hello"),
        MsgpackValues.encode(List.of("Seq", 2)),
        MsgpackValues.encode(MsgpackValues.map("Error", "")),
        MsgpackValues.encode(MsgpackValues.map("Seq", "two", "Error", "")),
        MsgpackValues.encode(MsgpackValues.map("Seq", -2, "Error", "")),
        MsgpackValues.encode(MsgpackValues.map("Seq", 2, "Error", 5)),
        new byte[] {(byte) 0xc1},
        new byte[] {(byte) 0xc7, 1, 5, 0});
  }

  @ParameterizedTest
  @MethodSource("malformedFrames")
  void aMalformedHeaderIsAProtocolError(byte[] frame) {
    agent.once("members", x -> x.raw(frame));
    assertThatThrownBy(client::members)
        .isInstanceOf(SerfConnectionException.class)
        .hasMessageContaining(agent.rpcAddr());
    assertThat(client.members()).hasSize(2);
  }

  @Test
  void rejectsAMalformedBody() {
    List<@Nullable Object> bodies =
        List.of(
            List.of(),
            "text",
            MsgpackValues.map("Members", "none"),
            MsgpackValues.map("Members", List.of("a")),
            MsgpackValues.map("Members", List.of(MsgpackValues.map("Name", 1))),
            MsgpackValues.map("Members", List.of(MsgpackValues.map("Name", "a", "Port", 70_000))),
            MsgpackValues.map(
                "Members", List.of(MsgpackValues.map("Name", "a", "Tags", List.of("x")))));
    for (Object body : bodies) {
      agent.once("members", x -> x.reply(body));
      assertThatThrownBy(client::members)
          .as("%s", body)
          .isInstanceOf(SerfConnectionException.class);
    }
    assertThat(client.members()).hasSize(2);
  }

  @Test
  void garbageAfterAResponseFailsAtMostTheNextCommand() {
    agent.once(
        "members",
        x -> {
          x.raw(
              MsgpackValues.concat(
                  answer(x, MsgpackValues.map("Members", null)), MsgpackValues.encode("rubbish")));
        });
    assertThat(client.members()).isEmpty();
    assertThatThrownBy(client::members).isInstanceOf(SerfConnectionException.class);
    assertThat(client.members()).hasSize(2);
  }

  @Test
  void recognisesAServerThatIsNotSerf() {
    agent.on(
        "handshake",
        x -> {
          x.raw("HTTP/1.1 400 Bad Request\r\n\r\n".getBytes(StandardCharsets.US_ASCII));
          x.close();
        });
    assertThatThrownBy(client::members)
        .isInstanceOf(SerfConnectionException.class)
        .hasMessageContaining("is not a Serf RPC port")
        .hasMessageContaining("HTTP/1.1")
        .hasMessageContaining("7373");
  }

  private static Map<String, @Nullable Object> member(String name) {
    return FakeMember.named(name).withTag("role", "web").toMap();
  }

  private static Map<String, @Nullable Object> withAddr(String name, byte[] addr) {
    Map<String, @Nullable Object> member = member(name);
    member.put("Addr", addr);
    return member;
  }

  private static byte[] header(Exchange x) {
    return x.encode(MsgpackValues.header(x.request().seq(), ""));
  }

  private static byte[] answer(Exchange x, Object body) {
    return x.encode(MsgpackValues.header(x.request().seq(), ""), body);
  }
}
