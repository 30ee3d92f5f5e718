package io.github.serfhandler.membership;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.http.HttpServer;
import io.github.serfhandler.http.ServerResponse;
import io.github.serfhandler.membership.JoinClient.Handover;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.testing.RecordingLog;
import io.github.serfhandler.testkit.ManualClock;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BiFunction;
import java.util.function.Predicate;
import org.assertj.core.api.ThrowableAssertAlternative;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests {@link JoinClient} against a {@link JoinEndpoint} over HTTP. */
class JoinProtocolTest {
  private static final System.Logger LOG = System.getLogger("test");
  private static final InetAddress LOOPBACK = InetAddress.getLoopbackAddress();

  private final ManualClock clock = ManualClock.create();
  private final Keyring issuer = Keyring.generate();
  private volatile Keyring current = issuer;
  private volatile BiFunction<String, List<Member>, Optional<Member>> absent =
      (name, members) -> Optional.empty();
  private final RecordingLog log = new RecordingLog();
  private final List<String> admitted = new CopyOnWriteArrayList<>();
  private final JoinEndpoint endpoint =
      new JoinEndpoint(
          new Scheduler(clock, System::nanoTime),
          () -> current,
          (name, members) -> absent.apply(name, members),
          (name, address, expiry) -> admitted.add(name),
          log);
  private final HttpServer server =
      new HttpServer(
          new HttpServer.Options(
              new InetSocketAddress(LOOPBACK, 0),
              Optional.empty(),
              JoinEndpoint.MAX_BYTES,
              HttpServer.MAX_CONNECTIONS,
              HttpServer.TIMEOUT,
              Optional.empty()),
          LOG);

  private List<InetAddress> dns = List.of();
  private volatile byte[] lastRequest = {};
  private volatile byte[] lastResponse = {};

  @BeforeEach
  void start() throws IOException {
    endpoint.members(
        "web1", List.of(member("web1", MemberStatus.ALIVE), member("web2", MemberStatus.FAILED)));
    server.route(
        "POST",
        JoinEndpoint.PATH,
        request -> {
          lastRequest = request.body();
          byte[] response = endpoint.respond(request.body(), request.client());
          lastResponse = response == null ? new byte[0] : response;
          return new ServerResponse(response == null ? 403 : 200, "a/b", Map.of(), lastResponse)
              .now();
        });
    server.start();
  }

  @AfterEach
  void stop() {
    server.close();
  }

  private static Member member(String name, MemberStatus status) {
    return new Member(name, LOOPBACK, 7946, Map.of(), status);
  }

  private JoinToken token(InetSocketAddress... members) {
    return JoinToken.issue(
        issuer, 1, clock.instant().plusSeconds(3600), List.of(members), List.of("shop"));
  }

  private JoinClient client() {
    return new JoinClient(token(server.address()), clock);
  }

  private static ThrowableAssertAlternative<JoinException> assertRefused(JoinClient client) {
    return assertThatExceptionOfType(JoinException.class)
        .isThrownBy(() -> client.requestKeys("new"));
  }

  @Test
  void handsOverTheKeysAndNamesANodeWithTheSameName() throws Exception {
    Handover handover = client().requestKeys("new");
    assertThat(handover.keyring()).isEqualTo(issuer);
    assertThat(handover.member()).isEqualTo(member("web1", MemberStatus.ALIVE));
    assertThat(handover.namesake()).isEmpty();
    assertThat(client().requestKeys("web2").namesake())
        .contains(member("web2", MemberStatus.FAILED));
  }

  @Test
  void logsOnlyTheFirstUsesOfAnExpiredToken() throws Exception {
    JoinClient client = client();
    Handover unused = client.requestKeys("early");
    Instant ignored = clock.advance(Duration.ofHours(2));
    for (int i = 0; i < 20; i++) {
      assertRefused(client).withMessageContaining("expired");
    }
    assertThat(admitted).containsExactly("early");
    assertThat(log.lines()).hasSize(5).allMatch(line -> line.matches(".*127.0.0.1.*expired at.*"));
  }

  @Test
  void countsTheServicesThatItKnowsOfAnAliveNode() throws Exception {
    Map<String, String> tags = Map.of("products", "shop", "svc", "shop/web:80,shop/db:5432");
    endpoint.catalog(
        Catalog.of(
            List.of(
                new Member("up", LOOPBACK, 7946, tags, MemberStatus.ALIVE),
                new Member("down", LOOPBACK, 7947, tags, MemberStatus.FAILED))));

    assertThat(client().servicesOf(server.address(), "up")).isEqualTo(2);
    assertThat(client().servicesOf(server.address(), "down")).isNegative();
  }

  @Test
  void namesAnAbsentNodeThatSerfDoesNotList() throws Exception {
    absent = (name, members) -> Optional.of(member(name, MemberStatus.FAILED));
    assertThat(client().requestKeys("web9").namesake())
        .contains(member("web9", MemberStatus.FAILED));
    assertThat(client().requestKeys("web1").namesake())
        .contains(member("web1", MemberStatus.ALIVE));
  }

  @Test
  void asksTheOtherMembersOfTheTokenForANamesake() throws Exception {
    Member failed = member("web9", MemberStatus.FAILED);
    absent = (name, members) -> members.isEmpty() ? Optional.of(failed) : Optional.empty();
    JoinToken token = token(server.address(), server.address());
    assertThat(
            new JoinClient(
                    token, clock, Duration.ofMinutes(5), JoinHost::resolve, JoinClient::isOwn)
                .requestKeys("web9")
                .namesake())
        .contains(failed);
  }

  @Test
  void aLeakedTokenDoesNotDecryptTheKeysInARecordedResponse() throws Exception {
    JoinToken token = token(server.address());
    assertThat(new JoinClient(token, clock).requestKeys("new").keyring()).isEqualTo(issuer);
    byte[] sealed = Arrays.copyOfRange(lastRequest, JoinToken.HEADER_BYTES, lastRequest.length);
    byte[] content = Objects.requireNonNull(token.cipher().openReply(lastResponse, sealed));
    assertThat(new String(content, UTF_8)).contains("keyring").doesNotContain(issuer.keys().get(0));
  }

  /** Returns a client whose token has a name at the server's port, with the records in dns. */
  private JoinClient clientWithName(InetSocketAddress member, Predicate<InetAddress> isOwn) {
    return new JoinClient(
        token(member).withHosts(List.of(new JoinHost("serf.test", server.address().getPort()))),
        Clock.fixed(clock.instant(), clock.getZone()),
        Duration.ofMinutes(5),
        host -> CompletableFuture.completedFuture(dns),
        isOwn);
  }

  private InetSocketAddress gone() {
    return new InetSocketAddress("127.0.0.2", server.address().getPort());
  }

  @Test
  void resolvesTheNameAtEachAttemptAndTriesAllItsAddresses() throws Exception {
    JoinClient client = clientWithName(gone(), address -> false);
    assertRefused(client)
        .withMessageContainingAll("serf.test", "does not resolve", "127.0.0.2")
        .matches(JoinException::isTemporary);
    dns = List.of(InetAddress.getByName("127.0.0.3"), LOOPBACK);
    assertThat(client.requestKeys("new").keyring()).isEqualTo(issuer);
  }

  @Test
  void usesTheMembersIfTheNameDoesNotResolve() throws Exception {
    assertThat(clientWithName(server.address(), address -> false).requestKeys("new").keyring())
        .isEqualTo(issuer);
  }

  @Test
  void doesNotJoinItselfThroughANameOrALoadBalancer() {
    dns = List.of(LOOPBACK);
    assertRefused(clientWithName(gone(), LOOPBACK::equals))
        .withMessageContaining("resolves only to this machine");
    assertThat(lastRequest).isEmpty();

    InetAddress own = gone().getAddress();
    endpoint.members("new", List.of(new Member("new", own, 7946, Map.of(), MemberStatus.ALIVE)));
    assertRefused(clientWithName(gone(), own::equals))
        .withMessageContaining("leads to this machine itself")
        .matches(JoinException::isTemporary);
  }

  @Test
  void keepsTryingIfAnAddressBelongsToAnotherCluster() {
    current = Keyring.generate();
    assertRefused(clientWithName(server.address(), address -> false))
        .withMessageContainingAll("does not resolve", "another cluster")
        .matches(JoinException::isTemporary);
  }

  @Test
  void stopsAtAnAuthenticRefusalBehindAName() {
    dns = List.of(LOOPBACK);
    JoinClient client = clientWithName(gone(), address -> false);
    clock.advance(Duration.ofHours(2));
    assertRefused(client).withMessageContaining("expired").matches(e -> !e.isTemporary());
  }

  @Test
  void triesTheNextMemberIfTheInviterIsGone() throws Exception {
    InetSocketAddress gone = new InetSocketAddress("127.0.0.2", server.address().getPort());
    assertThat(new JoinClient(token(gone, server.address()), clock).requestKeys("new").peerPort())
        .isEqualTo(server.address());
    assertRefused(new JoinClient(token(gone), clock))
        .withMessageContaining("127.0.0.2 port " + gone.getPort() + "/tcp (connection refused)")
        .matches(JoinException::isTemporary);
  }

  @Test
  void refusesAnExpiredTokenEvenIfTheJoiningClockIsSetBack() {
    JoinClient client =
        new JoinClient(token(server.address()), Clock.fixed(clock.instant(), clock.getZone()));
    clock.advance(Duration.ofSeconds(3601));
    assertRefused(client)
        .withMessageStartingWith("the token expired at")
        .matches(e -> !e.isTemporary());
  }

  @Test
  void rejectsATokenWhoseExpiryWasChanged() throws Exception {
    assertThat(client().requestKeys("new").keyring()).isEqualTo(issuer);
    byte[] request = lastRequest.clone();
    ByteBuffer.wrap(request).putLong(Long.BYTES, Long.MAX_VALUE);
    assertThat(endpoint.respond(request, LOOPBACK)).isNull();
  }

  @Test
  void reportsASkewedClockInsteadOfAnExpiredToken() throws Exception {
    JoinToken token = token(server.address());
    for (Duration skew : List.of(Duration.ofDays(2), Duration.ofMinutes(-6))) {
      assertRefused(new JoinClient(token, Clock.offset(clock, skew)))
          .withMessageContaining("this machine's clock shows");
    }
    JoinClient slightlyOff = new JoinClient(token, Clock.offset(clock, Duration.ofMinutes(4)));
    assertThat(slightlyOff.requestKeys("new").keyring()).isEqualTo(issuer);
  }

  @Test
  void anOldTokenNeverObtainsTheNewKey() {
    Keyring next = Keyring.generate();
    current = new Keyring(List.of(issuer.keys().get(0), next.keys().get(0)));
    assertRefused(client()).withMessageStartingWith("a key rotation is in progress");
    current = next;
    assertRefused(client()).withMessageContaining("rejected the token");
  }

  @Test
  void asksToRetryWhileTheSerfAgentIsUnavailable() {
    endpoint.members("", List.of());
    assertRefused(client()).matches(JoinException::isTemporary);
  }

  @Test
  void doesNotRespondToRandomBytes() {
    Random random = new Random(1);
    for (int length = 0; length < 200; length++) {
      byte[] request = new byte[length];
      random.nextBytes(request);
      assertThat(endpoint.respond(request, LOOPBACK)).isNull();
    }
  }
}
