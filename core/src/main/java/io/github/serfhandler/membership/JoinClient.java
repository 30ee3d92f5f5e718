package io.github.serfhandler.membership;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.config.sync.MessageCipher;
import io.github.serfhandler.config.sync.PeerFetcher;
import io.github.serfhandler.http.BlockingHttpClient;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.memberlist.RemoteMembers;
import io.github.serfhandler.membership.JoinEndpoint.Refusal;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.ConnectProbe;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.nio.ByteBuffer;
import java.time.Clock;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A new machine's side of a join: exchanges a {@link JoinToken} for the cluster's keys. Immutable.
 *
 * <p>A request is the header of the token, followed by JSON that is encrypted with the key of the
 * token. The response is encrypted in the same way. Both contain the sender's {@code time}.
 *
 * <pre>{@code
 * {"name":"web2","public_key":"…"}
 *     {"public_key":"…","keyring":"…","member":{…},"namesake":{…}}    see EphemeralKey
 * {"name":"web2","public_key":"…","lookup":true}
 *     {"namesake":{…}}                         earlier releases respond as above
 * {"name":"","public_key":"…","lookup":true}
 *     {"member":{…}}                           earlier releases may omit the member
 * {"probe":{"address":"10.0.0.2","port":7946,"peer_port":7947}}
 *     {"blocked":["7946/udp"]}
 * {"services_of":"web2"}
 *     {"services":3}                           earlier releases refuse
 * }</pre>
 *
 * <p>Any response may be {@code {"refusal":"EXPIRED"}} instead.
 */
public final class JoinClient {
  private static final String NEW_TOKEN = "create a new token on any member: serf-handler invite";
  private static final int MAX_RESPONSE_BYTES = 16 * 1024;

  /** The number of seeds, and of addresses of each DNS name, that one attempt tries. */
  private static final int MAX_ADDRESSES = 16;

  /** Longer than a member needs to probe blocked ports. */
  private static final Duration TIMEOUT = Duration.ofSeconds(15);

  private static final Duration OWN_TOKEN_LIFE = Duration.ofHours(1);

  /** The time for all requests that only look for a namesake. */
  private static final Duration LOOKUP_TIMEOUT = Duration.ofSeconds(1);

  /**
   * What a member has handed over.
   *
   * @param peerPort the peer port of that member, or a load balancer in front of it
   * @param namesake the member that already has the requested name, in any state
   */
  public record Handover(
      Keyring keyring, Member member, InetSocketAddress peerPort, Optional<Member> namesake) {
    /** Returns the gossip port of the member. */
    public InetSocketAddress serfPort() {
      return new InetSocketAddress(member.addr(), member.port());
    }
  }

  private final JoinToken token;
  private final Clock clock;
  private final Duration lookupTimeout;
  private final Function<JoinHost, CompletableFuture<List<InetAddress>>> resolver;
  private final Predicate<InetAddress> isOwn;

  public JoinClient(JoinToken token, Clock clock) {
    this(token, clock, LOOKUP_TIMEOUT, JoinHost::resolve, JoinClient::isOwn);
  }

  JoinClient(
      JoinToken token,
      Clock clock,
      Duration lookupTimeout,
      Function<JoinHost, CompletableFuture<List<InetAddress>>> resolver,
      Predicate<InetAddress> isOwn) {
    this.lookupTimeout = lookupTimeout;
    this.token = token;
    this.clock = clock;
    this.resolver = resolver;
    this.isOwn = isOwn;
  }

  /** Returns a client with a token that the holder of the keys issues to itself. */
  public static JoinClient withKeys(Keyring keyring, Clock clock) {
    Instant expiry = clock.instant().plus(OWN_TOKEN_LIFE);
    // Any cluster ID is valid.
    return new JoinClient(
        JoinToken.issue(keyring, /* clusterId= */ 0, expiry, List.of(), List.of()), clock);
  }

  static boolean isOwn(InetAddress address) {
    try {
      return address.isLoopbackAddress() || NetworkInterface.getByInetAddress(address) != null;
    } catch (SocketException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Asks the current addresses of the token's DNS names and then its members for the keys, until
   * one hands them over.
   *
   * @param name the node name of this machine
   */
  public Handover requestKeys(String name) throws JoinException, InterruptedException {
    List<String> reasons = new ArrayList<>();
    List<InetSocketAddress> all =
        Stream.concat(resolve(token.hosts(), reasons).stream(), token.members().stream()).toList();
    Map<InetSocketAddress, String> unreachable = probe(all);
    List<JoinException> failures = new ArrayList<>();
    List<InetSocketAddress> remaining = new ArrayList<>(all);
    remaining.removeAll(unreachable.keySet());
    while (!remaining.isEmpty()) {
      InetSocketAddress next = remaining.remove(0);
      try {
        Handover first = requestKeys(next, name);
        if (!token.members().contains(next) && isOwn.test(first.serfPort().getAddress())) {
          reasons.add("%s leads to this machine itself".formatted(Addresses.text(next)));
          continue;
        }
        List<InetSocketAddress> others =
            remaining.stream().distinct().limit(JoinToken.MAX_MEMBERS - 1).toList();
        return first.namesake().isPresent()
            ? first
            : new Handover(
                first.keyring(),
                first.member(),
                first.peerPort(),
                lookUp(name, others, lookupTimeout));
      } catch (JoinException e) {
        failures.add(e);
        remaining.removeIf(next::equals);
      }
    }
    if (token.hosts().isEmpty()) {
      // An address may belong to another cluster by now, so a temporary failure takes precedence.
      throw failures.stream()
          .filter(JoinException::isTemporary)
          .findFirst()
          .or(() -> failures.stream().findFirst())
          .orElseGet(() -> noMember(all, unreachable));
    }
    // A name may lead elsewhere at the next attempt, so only an authentic refusal is final.
    for (JoinException failure : failures) {
      if (!failure.isTemporary()) {
        throw failure;
      }
    }
    JoinException last = failures.isEmpty() ? noMember(all, unreachable) : failures.get(0);
    if (!failures.isEmpty() && !unreachable.isEmpty()) {
      reasons.add("cannot connect to " + describe(all, unreachable));
    }
    reasons.add(String.valueOf(last.getMessage()));
    throw new JoinException(String.join("; ", reasons), last.isTemporary());
  }

  /** Returns the addresses of the DNS names, and adds a reason for each name that has none. */
  private List<InetSocketAddress> resolve(List<JoinHost> all, List<String> reasons) {
    List<JoinHost> hosts = sample(all, MAX_ADDRESSES);
    List<CompletableFuture<List<InetAddress>>> lookups = hosts.stream().map(resolver).toList();
    List<InetSocketAddress> found = new ArrayList<>();
    for (int i = 0; i < lookups.size(); i++) {
      JoinHost host = hosts.get(i);
      List<InetAddress> addresses = new ArrayList<>(lookups.get(i).join());
      // At another port, this machine may be the load balancer.
      boolean isPeerPort = token.members().stream().anyMatch(one -> one.getPort() == host.port());
      boolean hasOwn = isPeerPort && addresses.removeIf(isOwn);
      if (addresses.isEmpty()) {
        reasons.add(
            "the name %s %s; check its DNS record with: getent ahosts %s"
                .formatted(
                    host,
                    hasOwn ? "resolves only to this machine" : "does not resolve",
                    host.name()));
      }
      sample(addresses, MAX_ADDRESSES)
          .forEach(address -> found.add(new InetSocketAddress(address, host.port())));
    }
    return found;
  }

  /** Chooses at random, so that the next attempt may try those beyond the limit. */
  private static <T> List<T> sample(List<T> all, int limit) {
    List<T> shuffled = new ArrayList<>(all);
    Collections.shuffle(shuffled);
    return shuffled.subList(0, Math.min(all.size(), limit));
  }

  /** Returns the current addresses of some of the hosts. */
  public List<InetSocketAddress> resolve(List<JoinHost> hosts) {
    return resolve(hosts, new ArrayList<>());
  }

  /**
   * Returns the peer port of the member that has responded, for further requests. A load balancer
   * could forward them to another member, or to this machine once it has started.
   */
  public InetSocketAddress directPort(Handover handover) {
    if (token.members().contains(handover.peerPort())) {
      return handover.peerPort();
    }
    try {
      return RemoteMembers.read(handover.serfPort(), handover.keyring().decoded())
          .find(handover.member().name())
          .map(PeerFetcher::address)
          .orElse(handover.peerPort());
    } catch (IOException e) {
      return handover.peerPort(); // Serf's attempt to join this member reports the cause.
    }
  }

  /**
   * Looks for a few members behind seeds or DNS names. Each address is asked for its member,
   * because it may be a load balancer.
   *
   * @param known the addresses of the members that need not be found
   * @param gossipPort the port to assume at an address that does not name its member
   */
  public MemberSearch findMembers(List<JoinHost> hosts, Set<InetAddress> known, int gossipPort)
      throws InterruptedException {
    List<String> failures = new ArrayList<>();
    List<InetSocketAddress> all = resolve(hosts, failures);
    // At another port, a member may be the load balancer.
    all.removeIf(one -> one.getPort() == JoinHost.DEFAULT_PORT && known.contains(one.getAddress()));
    List<InetSocketAddress> members = new ArrayList<>();
    List<InetSocketAddress> assumed = new ArrayList<>();
    List<String> rejecting = new ArrayList<>();
    for (InetSocketAddress peer : reachable(all, failures)) {
      try {
        members.add(
            send(
                peer,
                lookupRequest(""),
                PortCheck.TIMEOUT,
                response -> NameClaim.gossipPort(member(response.required("member")))));
      } catch (JoinException e) {
        assumed.add(new InetSocketAddress(peer.getAddress(), gossipPort));
        if (e.isRejected) {
          rejecting.add(host(peer));
        } else {
          failures.add(String.valueOf(e.getMessage()).replace("; " + NEW_TOKEN, ""));
        }
      }
    }
    return new MemberSearch(members, assumed, rejecting, failures);
  }

  /** Asks a few of these peer ports for a member that has a name; empty if none knows one. */
  public Optional<Member> findNamesake(String name, List<InetSocketAddress> peers)
      throws InterruptedException {
    return lookUp(name, reachable(peers, new ArrayList<>()), PortCheck.TIMEOUT);
  }

  /** Returns a few addresses that accept a connection, and adds a reason for each that does not. */
  private static List<InetSocketAddress> reachable(
      List<InetSocketAddress> all, List<String> reasons) {
    Map<InetSocketAddress, String> unreachable = probe(all);
    for (InetSocketAddress one : unreachable.keySet()) {
      reasons.add("cannot connect to " + describe(List.of(one), unreachable));
    }
    return sample(
        all.stream().distinct().filter(one -> !unreachable.containsKey(one)).toList(),
        JoinToken.MAX_MEMBERS);
  }

  /** Returns the reason for each address that accepts no connection. */
  private static Map<InetSocketAddress, String> probe(List<InetSocketAddress> all) {
    return ConnectProbe.failures(
        all.stream().distinct().collect(Collectors.toMap(one -> one, one -> one)),
        PortCheck.TIMEOUT);
  }

  private static JsonObject.Builder lookupRequest(String name) {
    return JsonObject.builder()
        .put("name", name)
        .put("public_key", new EphemeralKey().publicKey())
        .put("lookup", true);
  }

  /** Asks further members for a namesake, because earlier releases do not tell each other. */
  private Optional<Member> lookUp(String name, List<InetSocketAddress> members, Duration timeout)
      throws InterruptedException {
    for (InetSocketAddress member : members) {
      try {
        Optional<Member> namesake =
            send(
                member,
                lookupRequest(name),
                timeout.dividedBy(members.size()),
                response -> response.member("namesake").map(JoinClient::member));
        if (namesake.isPresent()) {
          return namesake;
        }
      } catch (JoinException e) {
        System.getLogger(JoinClient.class.getName())
            .log(System.Logger.Level.DEBUG, "cannot check the node name: " + e.getMessage());
      }
    }
    return Optional.empty();
  }

  private static String describe(
      List<InetSocketAddress> all, Map<InetSocketAddress, String> unreachable) {
    return all.stream()
        .distinct()
        .filter(unreachable::containsKey)
        .map(one -> "%s port %d/tcp (%s)".formatted(host(one), one.getPort(), unreachable.get(one)))
        .collect(Collectors.joining(", "));
  }

  private JoinException noMember(
      List<InetSocketAddress> all, Map<InetSocketAddress, String> unreachable) {
    String reasons = describe(all, unreachable);
    return clock.instant().isAfter(token.expiry())
        ? new JoinException(
            "the token expired at %s by this machine's clock, and no member responds at %s; %s"
                .formatted(token.expiry(), reasons, NEW_TOKEN),
            /* isTemporary= */ false)
        : new JoinException(
            "cannot connect to a member at %s; open this port in the firewall and check that serf-handler is running there, or %s"
                .formatted(reasons, NEW_TOKEN),
            /* isTemporary= */ true);
  }

  private Handover requestKeys(InetSocketAddress member, String name)
      throws JoinException, InterruptedException {
    EphemeralKey own = new EphemeralKey();
    return send(
        member,
        JsonObject.builder().put("name", name).put("public_key", own.publicKey()),
        TIMEOUT,
        response -> {
          byte[] content =
              own.sharedWith(response.required("public_key").asText())
                  .openRequest(Base64.getDecoder().decode(response.required("keyring").asText()));
          Keyring keyring = Keyring.parse(content == null ? "" : new String(content, UTF_8));
          // Another holder of the token could pose as a member, but does not know the gossip key.
          if (keyring.isRotating() || !token.isIssuedBy(keyring)) {
            throw new IllegalArgumentException("the keys do not match the token");
          }
          return new Handover(
              keyring,
              member(response.required("member")),
              member,
              response.member("namesake").map(JoinClient::member));
        });
  }

  private static Member member(JsonValue json) {
    return new Member(
        json.required("name").asText(),
        Addresses.parse(json.required("address").asText()),
        (int) json.required("port").asLong(),
        Map.of(),
        MemberStatus.ofWord(json.required("status").asText()));
  }

  /**
   * Asks a member which ports of this machine it cannot reach; see {@link PortCheck#blocked}.
   *
   * @param member the peer port of the member
   */
  public List<String> blockedFrom(InetSocketAddress member, InetSocketAddress serf, int peerPort)
      throws JoinException, InterruptedException {
    JsonObject target =
        JsonObject.builder()
            .put("address", host(serf))
            .put("port", serf.getPort())
            .put("peer_port", peerPort)
            .build();
    return send(
        member,
        JsonObject.builder().put("probe", target),
        TIMEOUT,
        response -> Json.texts(response.required("blocked")));
  }

  /** Asks a member for {@link JoinEndpoint#servicesOf} in its catalog. */
  public long servicesOf(InetSocketAddress member, String name)
      throws JoinException, InterruptedException {
    return send(
        member,
        JsonObject.builder().put("services_of", name),
        PortCheck.TIMEOUT,
        response -> response.required("services").asLong());
  }

  private <T> T send(
      InetSocketAddress member,
      JsonObject.Builder request,
      Duration timeout,
      Function<JsonValue, T> parser)
      throws JoinException, InterruptedException {
    MessageCipher cipher = token.cipher();
    byte[] sealed =
        cipher.request(request.put("time", clock.instant().getEpochSecond()).build().line());
    byte[] content = cipher.openReply(post(member, sealed, timeout), sealed);
    try {
      if (content == null) {
        throw new IllegalArgumentException("it is not encrypted with the token");
      }
      JsonValue response = JsonValue.parse(content);
      Optional<JsonValue> refusal = response.member("refusal");
      if (refusal.isPresent()) {
        Instant time = Instant.ofEpochSecond(response.required("time").asLong());
        throw refused(Refusal.valueOf(refusal.get().asText()), host(member), time);
      }
      return parser.apply(response);
    } catch (JsonException | IllegalArgumentException | DateTimeException e) {
      throw new JoinException(
          "invalid response from %s: %s; %s".formatted(host(member), e.getMessage(), NEW_TOKEN),
          /* isTemporary= */ !token.hosts().isEmpty());
    }
  }

  private byte[] post(InetSocketAddress member, byte[] sealed, Duration timeout)
      throws JoinException, InterruptedException {
    byte[] body =
        ByteBuffer.allocate(JoinToken.HEADER_BYTES + sealed.length)
            .put(token.header())
            .put(sealed)
            .array();
    try {
      return new BlockingHttpClient(MAX_RESPONSE_BYTES, timeout)
          .send(member, Addresses.text(member), "POST", JoinEndpoint.PATH, body);
    } catch (BlockingHttpClient.StatusException e) {
      if (e.isForbidden) {
        throw new JoinException(
            "the member at %s rejected the token: it is for another cluster, or the keys have been rotated since it was created; %s"
                .formatted(host(member), NEW_TOKEN),
            /* isTemporary= */ !token.hosts().isEmpty(),
            /* isRejected= */ true);
      }
      throw new JoinException(
          e.isRateLimited
              ? "the member at %s has rejected too many requests from this address; try again in a minute"
                  .formatted(host(member))
              : "the program at %s port %d/tcp does not accept join tokens; %s"
                  .formatted(host(member), member.getPort(), NEW_TOKEN),
          /* isTemporary= */ true);
    } catch (IOException e) {
      throw new JoinException(
          "no response from the member at %s port %d/tcp: %s; check the firewall and the MTU of the network"
              .formatted(host(member), member.getPort(), e.getMessage()),
          /* isTemporary= */ true);
    }
  }

  private JoinException refused(Refusal refusal, String member, Instant memberTime) {
    Instant now = clock.instant().truncatedTo(ChronoUnit.SECONDS);
    String message =
        switch (refusal) {
          case EXPIRED ->
              "the token expired at %s, and the clock of the member at %s shows %s; %s"
                  .formatted(token.expiry(), member, memberTime, NEW_TOKEN);
          case CLOCK ->
              "this machine's clock shows %s, but that of the member at %s shows %s, and they may differ by at most %d minutes; synchronise the clocks, for example with systemd-timesyncd"
                  .formatted(now, member, memberTime, JoinEndpoint.MAX_SKEW.toMinutes());
          case ROTATING ->
              "a key rotation is in progress or was interrupted; complete it on a member with serf-handler rotate-keys, then "
                  + NEW_TOKEN;
          case NOT_READY ->
              "the Serf agent of the member at %s does not respond; run serf-handler status there"
                  .formatted(member);
          case INVALID ->
              "the member at %s did not understand the request; install the same version of serf-handler on both machines"
                  .formatted(member);
        };
    return new JoinException(message, refusal == Refusal.NOT_READY);
  }

  private static String host(InetSocketAddress address) {
    return Addresses.text(address.getAddress());
  }
}
