package io.github.serfhandler.membership;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.memberlist.SerfPing;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.RateLimiter;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiFunction;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A member's side of a join: gives the cluster's keys to the holder of a {@link JoinToken}.
 * Thread-safe. {@link JoinClient} describes the messages.
 */
public final class JoinEndpoint {
  /** The path of the route at the peer port. */
  public static final String PATH = "/join";

  /** The maximum size of a request. */
  public static final int MAX_BYTES = 2048;

  /** The largest accepted difference between two clocks. It also limits replays of a request. */
  static final Duration MAX_SKEW = Duration.ofMinutes(5);

  private static final Duration PING_TIMEOUT = Duration.ofSeconds(1);
  private static final Duration LOG_INTERVAL = Duration.ofMinutes(1);
  private static final int LOG_BURST = 5;

  /** Why a member refuses a request that is authentic. */
  enum Refusal {
    CLOCK,
    EXPIRED,
    ROTATING,
    NOT_READY,
    INVALID
  }

  /** Receives each machine that has obtained the keys. It must not block. */
  public interface Listener {
    void admitted(String name, InetAddress address, Instant tokenExpiry);
  }

  private record Members(Member self, List<Member> all) {}

  private final Scheduler scheduler;
  private final Supplier<Keyring> keyring;
  private final BiFunction<String, List<Member>, Optional<Member>> absent;
  private final Listener listener;
  private final Logger log;

  /** An expired token or a recorded request must not flood the log. */
  @GuardedBy("this")
  private final RateLimiter logLimit;

  private final AtomicLong unlogged = new AtomicLong();

  /** Null while the Serf agent is unavailable. */
  private volatile @Nullable Members members;

  private volatile Catalog catalog = Catalog.EMPTY;

  /**
   * Creates an endpoint.
   *
   * @param absent finds a member that the Serf agent does not list; see {@link NamesakeFinder#find}
   */
  public JoinEndpoint(
      Scheduler scheduler,
      Supplier<Keyring> keyring,
      BiFunction<String, List<Member>, Optional<Member>> absent,
      Listener listener,
      Logger log) {
    this.scheduler = scheduler;
    this.listener = listener;
    this.logLimit = RateLimiter.every(LOG_INTERVAL.toNanos(), LOG_BURST, 0, scheduler.nanoTime());
    this.absent = absent;
    this.keyring = keyring;
    this.log = log;
  }

  /** Sets the current members; an empty list while the Serf agent is unavailable. */
  public void members(String self, List<Member> all) {
    members =
        all.stream()
            .filter(member -> member.name().equals(self))
            .findAny()
            .map(own -> new Members(own, all))
            .orElse(null);
  }

  /** Sets the nodes with all the services that this node knows of them. */
  public void catalog(Catalog next) {
    catalog = next;
  }

  /** Returns the encrypted response to a request; null if the request is not authentic. */
  public byte @Nullable [] respond(byte[] request, InetAddress client) {
    if (request.length <= JoinToken.HEADER_BYTES) {
      return null;
    }
    Keyring keys = keyring.get();
    byte[] header = Arrays.copyOf(request, JoinToken.HEADER_BYTES);
    return JoinToken.cipher(keys, header)
        .answer(
            Arrays.copyOfRange(request, header.length, request.length),
            content ->
                respond(content, JoinToken.expiryOf(header), keys, client)
                    .put("time", scheduler.clock().instant().getEpochSecond())
                    .build()
                    .line());
  }

  private JsonObject.Builder respond(
      byte[] content, long expiry, Keyring keys, InetAddress client) {
    long now = scheduler.clock().instant().getEpochSecond();
    Members current = members;
    try {
      JsonValue request = JsonValue.parse(content);
      long time = request.required("time").asLong();
      if (now > expiry) {
        return refuse(
            Refusal.EXPIRED,
            client,
            "its token expired at "
                + Instant.ofEpochSecond(expiry)
                + "; create a new one: serf-handler invite");
      } else if (time < now - MAX_SKEW.toSeconds() || time > now + MAX_SKEW.toSeconds()) {
        return refuse(Refusal.CLOCK, client, "its clock differs too much; synchronise the clocks");
      } else if (keys.isRotating()) {
        // Otherwise a token of the old key would obtain the new key.
        return refuse(Refusal.ROTATING, client, "a key rotation is incomplete");
      } else if (current == null) {
        return refuse(Refusal.NOT_READY, client, "the local Serf agent does not respond");
      }
      Optional<JsonValue> probe = request.member("probe");
      if (probe.isPresent()) {
        return probe(probe.get(), keys);
      }
      Optional<String> node = request.member("services_of").map(JsonValue::asText);
      if (node.isPresent()) {
        return JsonObject.builder().put("services", servicesOf(node.get(), catalog));
      }
      String name = request.required("name").asText();
      boolean isLookup = request.member("lookup").isPresent();
      JsonObject.Builder response =
          isLookup ? JsonObject.builder() : handOver(request, keys, current);
      if (isLookup && name.isEmpty()) {
        return response.put("member", json(current.self));
      }
      current.all.stream()
          .filter(member -> member.name().equals(name))
          .findAny()
          .map(namesake -> isReplaceable(namesake, keys) ? asLeft(namesake) : namesake)
          .or(() -> absent.apply(name, isLookup ? List.of() : current.all))
          .ifPresent(namesake -> response.put("namesake", json(namesake)));
      if (!isLookup) {
        listener.admitted(name, client, Instant.ofEpochSecond(expiry));
      }
      return response;
    } catch (JsonException | IllegalArgumentException | ArithmeticException e) {
      return refuse(Refusal.INVALID, client, "the request is invalid");
    }
  }

  /**
   * Returns whether a member is ephemeral and does not respond. If Serf still lists it as alive,
   * the successor's {@link NameClaim} waits until the members have detected the failure.
   */
  private static boolean isReplaceable(Member namesake, Keyring keys) {
    return Node.isEphemeral(namesake)
        && namesake.status() != MemberStatus.LEFT
        && !SerfPing.overUdp(
            NameClaim.gossipPort(namesake), namesake.name(), keys.primary(), PING_TIMEOUT);
  }

  private static Member asLeft(Member member) {
    return new Member(member.name(), member.addr(), member.port(), Map.of(), MemberStatus.LEFT);
  }

  private synchronized boolean mayLog() {
    long now = scheduler.nanoTime();
    boolean hasRoom = logLimit.waitAt(now) <= 0;
    if (hasRoom) {
      logLimit.add(1, now);
    }
    return hasRoom;
  }

  private JsonObject.Builder refuse(Refusal refusal, InetAddress client, String why) {
    if (mayLog()) {
      long earlier = unlogged.getAndSet(0);
      log.log(
          Level.WARNING,
          "refused a join from %s%s: %s"
              .formatted(
                  Addresses.text(client),
                  earlier == 0 ? "" : " (and " + earlier + " earlier ones that were not logged)",
                  why));
    } else {
      unlogged.incrementAndGet();
    }
    return JsonObject.builder().put("refusal", refusal.name());
  }

  /** Returns the number of a node's instances, healthy or not; -1 unless the node is alive. */
  public static int servicesOf(String name, Catalog catalog) {
    return catalog
        .node(name)
        .filter(node -> node.status() == MemberStatus.ALIVE)
        .map(node -> node.services().size())
        .orElse(-1);
  }

  private static JsonObject.Builder handOver(JsonValue request, Keyring keys, Members members) {
    EphemeralKey own = new EphemeralKey();
    byte[] sealed =
        own.sharedWith(request.required("public_key").asText())
            .request(keys.json().getBytes(UTF_8));
    return JsonObject.builder()
        .put("public_key", own.publicKey())
        .put("keyring", Base64.getEncoder().encodeToString(sealed))
        .put("member", json(members.self));
  }

  private static JsonObject json(Member member) {
    InetAddress address = member.addr();
    return JsonObject.builder()
        .put("name", member.name())
        .put("address", address == null ? "" : Addresses.text(address))
        .put("port", member.port())
        .put("status", member.status().word())
        .build();
  }

  private static JsonObject.Builder probe(JsonValue target, Keyring keys) {
    InetAddress address = Addresses.parse(target.required("address").asText());
    if (!Addresses.isUsable(address)) {
      throw new IllegalArgumentException("invalid address");
    }
    var serf = new InetSocketAddress(address, Math.toIntExact(target.required("port").asLong()));
    int peerPort = Math.toIntExact(target.required("peer_port").asLong());
    return JsonObject.builder()
        .put("blocked", JsonArray.ofTexts(PortCheck.blocked(serf, peerPort, keys)));
  }
}
