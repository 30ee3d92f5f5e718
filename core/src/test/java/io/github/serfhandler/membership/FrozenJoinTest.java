package io.github.serfhandler.membership;

import static io.github.serfhandler.testing.FrozenMessages.FIFTH;
import static io.github.serfhandler.testing.FrozenMessages.SEVENTH;
import static io.github.serfhandler.testing.FrozenMessages.SIXTH;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.config.sync.MessageCipher;
import io.github.serfhandler.http.HttpServer;
import io.github.serfhandler.http.ServerResponse;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.testing.FrozenMessages;
import io.github.serfhandler.testing.FrozenMessages.Message;
import io.github.serfhandler.testing.PerRelease;
import io.github.serfhandler.util.Addresses;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.spec.PKCS8EncodedKeySpec;
import java.security.spec.X509EncodedKeySpec;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.UnaryOperator;
import javax.crypto.KeyAgreement;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Reads the join token in {@code compat/setup}, and replays both sides of the join exchange. */
@Timeout(60)
@ParameterizedClass
@EnumSource(value = FrozenMessages.class, from = "FIFTH")
class FrozenJoinTest {
  private static final System.Logger LOG = System.getLogger("test");
  private static final InetAddress LOOPBACK = InetAddress.getLoopbackAddress();
  private static final Member INVITER = member("m1", "192.0.2.1");
  private static final Member JOINER = member("second", "192.0.2.12");

  private final FrozenMessages release;
  private final JoinToken token;
  private final Keyring keyring;
  private final HttpServer released =
      new HttpServer(
          new HttpServer.Options(
              new InetSocketAddress(LOOPBACK, 0),
              Optional.empty(),
              2048,
              HttpServer.MAX_CONNECTIONS,
              HttpServer.TIMEOUT,
              Optional.empty()),
          LOG);
  private volatile JsonObject lastRequest = JsonObject.EMPTY;

  FrozenJoinTest(FrozenMessages release) {
    this.release = release;
    token = JoinToken.parse(release.readSetup("invitation.txt"));
    keyring = Keyring.parse(release.readSetup("init/etc/serf-handler/keyring.json"));
  }

  /** A captured HTTP request, with its decrypted content and that of the response. */
  private record Exchange(Message http, JsonObject request, JsonObject response) {}

  @AfterEach
  void stop() {
    released.close();
  }

  @Test
  void readsAndWritesTheToken() {
    assertThat(token.members()).containsExactly(new InetSocketAddress("192.0.2.1", 7947));
    assertThat(token.products()).containsExactly("shop", "blog");
    assertThat(token.expiry())
        .isEqualTo(
            Instant.parse(
                switch (release) {
                  case FIFTH -> "2026-12-29T05:44:49Z";
                  case SIXTH -> "2026-12-31T07:34:35Z";
                  case SEVENTH -> "2027-01-01T19:18:11Z";
                  case EIGHTH -> "2027-01-03T03:27:13Z";
                  default -> "2027-01-05T17:53:16Z";
                }));
    assertThat(release.readSetup("init/etc/serf-handler/cluster.json"))
        .contains("%016x".formatted(token.clusterId()));
    assertThat(token.isIssuedBy(keyring)).isTrue();
    assertThat(release.readSetup("invitation.txt").strip())
        .endsWith(tokenFor(token.members()).text());
  }

  @PerRelease(since = SEVENTH)
  void readsAndWritesATokenWithADnsName() {
    JoinToken named = tokenIn("invitation-host.txt", "init");
    assertThat(named.members()).isEqualTo(token.members());
    assertThat(named.hosts()).containsExactly(new JoinHost("serf.test", 7947));
    assertThat(named.signing()).isEmpty();
  }

  @PerRelease(since = SEVENTH)
  void readsAndWritesATokenWithTrustedKeys() {
    JoinToken trusting = tokenIn("invitation-trust.txt", "init-trust");
    String keys = release.readSetup("trusted-keys.txt").strip();
    assertThat(trusting.signing())
        .contains(SigningPolicy.parse(keys, "%016x".formatted(trusting.clusterId())));
    assertThat(trusting.members()).containsExactly(new InetSocketAddress("192.0.2.3", 7947));
    assertThat(trusting.hosts())
        .containsExactly(new JoinHost("serf.test", 7947), new JoinHost("lb.test", 8947));
  }

  /** Reads a token, and checks that its issuer accepts it and that its text stays the same. */
  private JoinToken tokenIn(String file, String issuer) {
    JoinToken read = JoinToken.parse(release.readSetup(file));
    Keyring keys = Keyring.parse(release.readSetup(issuer + "/etc/serf-handler/keyring.json"));
    assertThat(read.isIssuedBy(keys)).isTrue();
    assertThat(release.readSetup(file).strip()).endsWith(read.text());
    return read;
  }

  @Test
  void handsTheKeysToAReleasedMachine() {
    Exchange join = exchange("keyring");
    assertThat(join.http().text()).startsWith("POST " + JoinEndpoint.PATH + " ");
    assertThat(withoutKeys(respond(join, keyring, INVITER)))
        .isEqualTo(withoutKeys(join.response()));

    Exchange known = exchange("namesake");
    JsonObject response = respond(known, keyring, INVITER, JOINER);
    assertThat(withoutKeys(response)).isEqualTo(withoutKeys(known.response()));
    assertThat(keyringIn(response)).isEqualTo(keyringIn(known.response()));
  }

  @Test
  void obtainsTheKeysFromAReleasedMember() throws Exception {
    Exchange join = exchange("keyring");
    JoinClient client = clientOf(join, this::handOver);
    assertThat(client.requestKeys("second"))
        .isEqualTo(
            new JoinClient.Handover(keyring, INVITER, released.address(), Optional.of(JOINER)));
    assertThat(withoutKeys(lastRequest)).isEqualTo(withoutKeys(join.request()));
  }

  @Test
  void asksAReleasedMemberToProbeItsPorts() throws Exception {
    Exchange probe = exchange("blocked");
    JoinClient client = clientOf(probe, request -> probe.response());
    assertThat(
            client.blockedFrom(released.address(), new InetSocketAddress("192.0.2.12", 7946), 7947))
        .isEmpty();
    assertThat(lastRequest).isEqualTo(probe.request());
  }

  @PerRelease(since = SIXTH)
  void asksAndRespondsHowManyServicesAMemberKnows() throws Exception {
    Exchange count = exchange("services_of");
    JoinClient client = clientOf(count, request -> count.response());
    assertThat(client.servicesOf(released.address(), "second")).isZero();
    assertThat(lastRequest).isEqualTo(count.request());
    assertThat(respond(count, keyring, INVITER, JOINER)).isEqualTo(count.response());
  }

  @PerRelease(since = SIXTH)
  void looksUpANameAtFurtherMembers() throws Exception {
    Exchange free = exchange("lookup");
    Exchange taken = exchange("gone");
    Member gone =
        new Member("gone", Addresses.parse("192.0.2.2"), 7956, Map.of(), MemberStatus.FAILED);
    assertThat(respond(free, keyring, INVITER, gone)).isEqualTo(free.response());
    assertThat(respond(taken, keyring, INVITER, gone)).isEqualTo(taken.response());

    JoinClient unused =
        clientOf(
            free,
            request ->
                request.member("lookup").isPresent()
                    ? taken.response()
                    : handOver(request).without("namesake"));
    JoinToken twoMembers = tokenFor(List.of(released.address(), released.address()));
    JoinClient client =
        new JoinClient(
            twoMembers,
            clockOf(free.request()),
            Duration.ofSeconds(30),
            JoinHost::resolve,
            JoinClient::isOwn);
    assertThat(client.requestKeys("third").namesake()).contains(gone);
    assertThat(withoutKeys(lastRequest)).isEqualTo(withoutKeys(free.request()));
  }

  @ParameterizedTest
  @CsvSource({
    "CLOCK, init/etc/serf-handler/keyring.json, synchronise the clocks",
    "INVALID, init/etc/serf-handler/keyring.json, did not understand",
    "ROTATING, rotating-keyring.json, rotate-keys"
  })
  void writesAndReadsRefusals(String refusal, String keys, String message) throws IOException {
    Exchange refused = exchange(refusal);
    assertThat(respond(refused, Keyring.parse(release.readSetup(keys)), INVITER))
        .isEqualTo(refused.response());
    JoinClient client = clientOf(refused, request -> refused.response());
    assertThatExceptionOfType(JoinException.class)
        .isThrownBy(() -> client.requestKeys("second"))
        .withMessageContaining(message);
  }

  @Test
  void sendsOnlyRefusalsThatReleasedMachinesKnow() {
    assertThat(JoinEndpoint.Refusal.values())
        .extracting(JoinEndpoint.Refusal::name)
        .containsExactlyInAnyOrder("CLOCK", "EXPIRED", "ROTATING", "NOT_READY", "INVALID");
  }

  private static Member member(String name, String address) {
    return new Member(name, Addresses.parse(address), 7946, Map.of(), MemberStatus.ALIVE);
  }

  private JoinToken tokenFor(List<InetSocketAddress> members) {
    return JoinToken.issue(keyring, token.clusterId(), token.expiry(), members, token.products());
  }

  /** Returns the first exchange whose request or response contains a text. */
  private Exchange exchange(String part) {
    List<Message> all = release.duringSetup("join");
    for (int i = 0; i < all.size(); i += 2) {
      MessageCipher cipher = cipherOf(all.get(i).httpBody());
      byte[] sealed = withoutHeader(all.get(i).httpBody());
      JsonObject response =
          json(requireNonNull(cipher.openReply(all.get(i + 1).httpBody(), sealed)));
      JsonObject request = json(requireNonNull(cipher.openRequest(sealed)));
      if ((request.compact() + response.compact()).contains(part)) {
        return new Exchange(all.get(i), request, response);
      }
    }
    throw new AssertionError("no exchange with " + part);
  }

  /** Returns the response of the current code to a captured request. */
  private JsonObject respond(Exchange exchange, Keyring keys, Member... members) {
    JoinEndpoint endpoint =
        new JoinEndpoint(
            new Scheduler(clockOf(exchange.response()), System::nanoTime),
            () -> keys,
            (name, peers) -> Optional.empty(),
            (name, address, expiry) -> {},
            LOG);
    endpoint.members(INVITER.name(), List.of(members));
    endpoint.catalog(Catalog.of(List.of(members)));
    byte[] request = exchange.http().httpBody();
    byte[] response = requireNonNull(endpoint.respond(request, LOOPBACK));
    return json(requireNonNull(cipherOf(request).openReply(response, withoutHeader(request))));
  }

  /** Returns the captured keys, encrypted again, because each request has a new public key. */
  private JsonObject handOver(JsonObject request) {
    Exchange known = exchange("namesake");
    byte[] sealed = sharedWith(request).request(keyringIn(known.response()));
    return known
        .response()
        .with("public_key", known.request().required("public_key"))
        .with("keyring", JsonValue.of(Base64.getEncoder().encodeToString(sealed)));
  }

  /** Starts the server that stands in for a released member, and returns a client for it. */
  private JoinClient clientOf(Exchange exchange, UnaryOperator<JsonObject> responder)
      throws IOException {
    released.route(
        "POST",
        "/join",
        request -> {
          byte[] response =
              cipherOf(request.body())
                  .answer(
                      withoutHeader(request.body()),
                      content -> {
                        lastRequest = json(content);
                        return responder.apply(lastRequest).line();
                      });
          return new ServerResponse(200, "a/b", Map.of(), requireNonNull(response)).now();
        });
    released.start();
    return new JoinClient(tokenFor(List.of(released.address())), clockOf(exchange.request()));
  }

  private byte[] keyringIn(JsonObject response) {
    return requireNonNull(
        sharedWith(response).openRequest(decode(response.required("keyring").asText())));
  }

  /** Returns the cipher between the frozen private key and the sender of a message. */
  private MessageCipher sharedWith(JsonObject message) {
    try {
      KeyFactory keys = KeyFactory.getInstance("X25519");
      KeyAgreement agreement = KeyAgreement.getInstance("X25519");
      agreement.init(
          keys.generatePrivate(
              new PKCS8EncodedKeySpec(decode(release.readSetup("exchange-key.txt")))));
      byte[] other = decode(message.required("public_key").asText());
      var unused =
          agreement.doPhase(
              keys.generatePublic(new X509EncodedKeySpec(other)), /* lastPhase= */ true);
      return MessageCipher.derivedFrom(List.of(agreement.generateSecret()));
    } catch (GeneralSecurityException e) {
      throw new AssertionError(e);
    }
  }

  private static Clock clockOf(JsonObject message) {
    return Clock.fixed(Instant.ofEpochSecond(message.required("time").asLong()), ZoneOffset.UTC);
  }

  /** A request has the invitation's token, or one that a member has issued to itself. */
  private MessageCipher cipherOf(byte[] request) {
    ByteBuffer header = ByteBuffer.wrap(request);
    if (header.getLong() != 0) {
      assertThat(request).startsWith(token.header());
      return token.cipher();
    }
    Instant expiry = Instant.ofEpochSecond(header.getLong());
    return JoinToken.issue(keyring, /* clusterId= */ 0, expiry, List.of(), List.of()).cipher();
  }

  private static byte[] withoutHeader(byte[] request) {
    return Arrays.copyOfRange(request, JoinToken.HEADER_BYTES, request.length);
  }

  private static JsonObject withoutKeys(JsonObject message) {
    return message.without("public_key").without("keyring");
  }

  private static JsonObject json(byte[] content) {
    return JsonValue.parse(content).asObject();
  }

  private static byte[] decode(String base64) {
    return Base64.getDecoder().decode(base64.strip());
  }
}
