package io.github.serfhandler.cluster;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.NaturalOrder;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.util.Addresses;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.BiPredicate;

/**
 * The other nodes that this one has seen in its cluster, and where they were. Immutable.
 *
 * <p>A Serf agent that starts knows nobody. With another key, or without an address to join, it
 * stays alone. If all others join web1 and web2, and these two restart at the same time, they find
 * each other and nobody else; web3 to web9 see that the two have left. Each side looks healthy. The
 * known nodes show it: who was a member and is none now, while Serf runs at its address, is apart.
 *
 * <p>Serf also forgets a node a day after its failure. If only the network was cut, the two sides
 * stay apart when it works again.
 *
 * <p>Such a node counts for a week, if serf-handler has answered there and Serf runs there now:
 * otherwise it was probably removed for good. Where only serf-handler was removed, the tag {@value
 * #REMOVED_TAG} of the node says so.
 *
 * @param self the name of this node
 * @param address its address; another machine with a copy of the file knows nobody
 * @param nodes by name, at most {@value #MAX_NODES}
 */
public record KnownNodes(String self, String address, SortedMap<String, Known> nodes) {
  /** The name of the file that has them. */
  public static final String FILE = "nodes.json";

  /** The tag of a node without serf-handler; its value is {@value #REMOVED}. */
  public static final String REMOVED_TAG = "serf_handler";

  private static final String REMOVED = "removed";

  /** No nodes. */
  public static final KnownNodes NONE = new KnownNodes("", "", new TreeMap<>());

  /** How long an agent that was restarted may need to join the others. */
  public static final long JOIN_MILLIS = 5_000;

  /** The number of other nodes that are remembered, and whose status is queried. */
  public static final int MAX_NODES = 1000;

  private static final int MAX_TRIED = 20;
  private static final long MIN_REAP_MILLIS = Duration.ofHours(23).toMillis();
  private static final long MAX_MISSING_MILLIS = Duration.ofDays(7).toMillis();

  /** What a connection to the Serf port of a node has shown. */
  public enum Port {
    /** Nobody has tried. */
    UNKNOWN,
    /** Serf runs there. */
    OPEN,
    /** It does not, or the network is cut. */
    CLOSED
  }

  /**
   * One of the nodes. Immutable.
   *
   * @param address where its Serf agent is, {@code 10.0.0.2:7946}
   * @param status its last state in the member list
   * @param isListed whether it still is in that list
   * @param since when it left the cluster or the list, in milliseconds since 1970; 0 before that
   * @param failedAt when this node saw it fail, in milliseconds since 1970; 0 if it has not failed
   * @param hasHandler whether serf-handler has ever answered there how it is
   * @param hasAnswered whether anything has ever answered {@link SerfOnlyDetector} there
   * @param silentUntil until when it counts as a node with only Serf, in milliseconds since 1970; 0
   *     if nothing has shown that
   * @param port whether Serf runs there; known only of nodes that failed, left or are missing
   */
  public record Known(
      String address,
      MemberStatus status,
      boolean isListed,
      long since,
      long failedAt,
      boolean hasHandler,
      boolean hasAnswered,
      long silentUntil,
      Port port) {

    private static Known of(Node node, long now) {
      long failedAt = node.status() == MemberStatus.FAILED ? now : 0;
      return new Known(
          addressOf(node), node.status(), true, 0, failedAt, false, false, 0, Port.UNKNOWN);
    }

    private boolean hasLeft() {
      return status != MemberStatus.ALIVE && status != MemberStatus.FAILED;
    }

    /** Returns whether it has left, or the agent does not know it. */
    private boolean isAbsent() {
      return !isListed || hasLeft();
    }

    private boolean hasFailed() {
      return status == MemberStatus.FAILED;
    }

    /** Returns whether Serf has dropped it by itself, which it does a day after the failure. */
    private boolean wasReaped() {
      return !isListed && failedAt > 0 && since - failedAt >= MIN_REAP_MILLIS;
    }

    private boolean isOutdated(long now) {
      return since > 0 && now - since > MAX_MISSING_MILLIS;
    }

    /** Returns whether it is no member, and has had enough time to become one again. */
    private boolean isGone(long now) {
      return since > 0 && now - since >= JOIN_MILLIS;
    }

    /** Returns the same node as the agent lists it now. */
    private Known as(Node node, long now) {
      Known next = of(node, now);
      boolean stays = next.hasLeft() ? hasLeft() : next.hasFailed() && hasFailed();
      long left = !next.hasLeft() ? 0 : stays ? since : now;
      boolean runs = !isRemoved(node);
      // A machine that comes back may have been installed anew.
      boolean isSame = next.status == MemberStatus.ALIVE && next.address.equals(address);
      return new Known(
          next.address,
          next.status,
          true,
          left,
          stays && failedAt > 0 ? failedAt : next.failedAt,
          hasHandler && runs,
          hasAnswered && runs,
          isSame ? silentUntil : 0,
          stays ? port : Port.UNKNOWN);
    }

    private Known missing(MemberStatus last, long now) {
      return new Known(
          address,
          last,
          false,
          since > 0 ? since : now,
          failedAt,
          hasHandler,
          hasAnswered,
          0,
          port);
    }

    private Known answering() {
      return new Known(address, status, isListed, since, failedAt, true, hasAnswered, 0, port);
    }

    private Known asked(boolean answers, long until) {
      return new Known(
          address, status, isListed, since, failedAt, hasHandler, answers, until, port);
    }

    private Known with(Port found) {
      return new Known(
          address, status, isListed, since, failedAt, hasHandler, hasAnswered, silentUntil, found);
    }

    /** Returns whether it is alive, and nothing has ever answered there. */
    boolean isSilent() {
      return isListed && status == MemberStatus.ALIVE && !hasHandler && !hasAnswered;
    }

    private JsonObject json() {
      JsonObject.Builder json = JsonObject.builder();
      if (failedAt > 0) {
        json.put("failed_at", failedAt);
      }
      return json.put("address", address)
          .put("status", status.word())
          .put("listed", isListed)
          .put("since", since)
          .put("handler", hasHandler)
          .put("answered", hasAnswered)
          .put("silent_until", silentUntil)
          .build();
    }

    private static Known parse(JsonValue json) {
      return new Known(
          json.required("address").asText(),
          MemberStatus.ofWord(json.required("status").asText()),
          json.required("listed").asBoolean(),
          json.required("since").asLong(),
          json.member("failed_at").map(JsonValue::asLong).orElse(0L),
          json.required("handler").asBoolean(),
          json.member("answered").map(JsonValue::asBoolean).orElse(false),
          json.member("silent_until").map(JsonValue::asLong).orElse(0L),
          Port.UNKNOWN);
    }
  }

  public KnownNodes {
    SortedMap<String, Known> copy = new TreeMap<>(NaturalOrder.INSTANCE);
    copy.putAll(nodes);
    nodes = Collections.unmodifiableSortedMap(copy);
  }

  /**
   * Returns the nodes to remember after a look at the members; this object if they are the same.
   *
   * @param agent the name of this node
   * @param isOtherAgent whether its Serf agent may have been restarted since the last look
   * @param now in milliseconds since 1970
   */
  public KnownNodes next(String agent, Catalog catalog, boolean isOtherAgent, long now) {
    String here = catalog.node(agent).map(KnownNodes::addressOf).orElse("");
    SortedMap<String, Known> next = new TreeMap<>();
    if (agent.equals(self) || (!here.isEmpty() && here.equals(address))) {
      nodes.forEach(
          (name, known) -> {
            if (catalog.node(name).isPresent()) {
              next.put(name, known.as(catalog.node(name).get(), now));
            } else if (isOtherAgent || !known.isListed || known.status == MemberStatus.ALIVE) {
              next.put(name, known.missing(known.status, now));
            } else if (known.hasFailed()) {
              next.put(name, known.missing(MemberStatus.LEFT, now)); // Or it was removed for good.
            }
          });
    }
    for (Node node : catalog.nodes()) {
      if (next.size() < MAX_NODES && !Known.of(node, now).hasLeft()) {
        next.putIfAbsent(node.name(), Known.of(node, now));
      }
    }
    next.remove(agent);
    // Agents on loopback addresses are trials, unless this one is a part of them.
    next.values()
        .removeIf(
            known ->
                known.address.isEmpty()
                    || known.isOutdated(now)
                    || (isLoopback(known.address) && !isLoopback(here)));
    if (next.values().stream().anyMatch(Known::isAbsent)) {
      Set<String> used = new HashSet<>();
      for (Node node : catalog.nodes()) {
        if (!Known.of(node, now).hasLeft()) {
          used.add(addressOf(node));
        }
      }
      next.values().removeIf(known -> known.isAbsent() && used.contains(known.address)); // Renamed.
    }
    KnownNodes result = new KnownNodes(agent, here, next);
    return result.equals(this) ? this : result;
  }

  /**
   * The same for somebody who looks for the first time. Nobody knows how long nodes are missing, so
   * this does not wait for them.
   */
  public KnownNodes afterAbsence(String agent, Catalog catalog, long now) {
    return next(agent, catalog, /* isOtherAgent= */ true, now - JOIN_MILLIS);
  }

  /** Returns whether the tags of a node say that serf-handler was removed there. */
  public static boolean isRemoved(Node node) {
    return REMOVED.equals(node.tags().get(REMOVED_TAG));
  }

  public static String addressOf(Node node) {
    if (node.addr() == null) {
      return "";
    }
    String host = Addresses.text(node.addr());
    return (host.contains(":") ? "[" + host + "]" : host) + ":" + node.member().port();
  }

  private static boolean isLoopback(String address) {
    return address.startsWith("127.") || address.startsWith("[::1]");
  }

  /** Returns the same, knowing that serf-handler runs on these nodes. */
  public KnownNodes answering(Collection<String> names) {
    if (names.stream().allMatch(this::hasHandler)) {
      return this;
    }
    SortedMap<String, Known> next = new TreeMap<>(nodes);
    names.forEach(name -> next.computeIfPresent(name, (same, known) -> known.answering()));
    return next.equals(nodes) ? this : new KnownNodes(self, address, next);
  }

  /**
   * Returns the same with what {@link SerfOnlyDetector} has found.
   *
   * @param until how long the silence counts, in milliseconds since 1970
   */
  public KnownNodes asked(Collection<String> answered, Collection<String> silent, long until) {
    SortedMap<String, Known> next = new TreeMap<>(nodes);
    for (String name : answered) {
      next.computeIfPresent(name, (same, known) -> known.asked(true, 0));
    }
    for (String name : silent) {
      next.computeIfPresent(
          name, (same, known) -> known.isSilent() ? known.asked(false, until) : known);
    }
    return next.equals(nodes) ? this : new KnownNodes(self, address, next);
  }

  /** Returns the same with what was found at the addresses of {@link #toTry}. */
  public KnownNodes with(Map<String, Port> found) {
    SortedMap<String, Known> next = new TreeMap<>(nodes);
    found.forEach((name, port) -> next.computeIfPresent(name, (same, known) -> known.with(port)));
    return next.equals(nodes) ? this : new KnownNodes(self, address, next);
  }

  /** Returns whether no node is missing, so that time changes nothing. */
  public boolean isComplete() {
    return nodes.values().stream().allMatch(known -> known.since == 0);
  }

  /** Returns whether nodes had failed before the Serf agent restarted, which then forgot them. */
  public boolean hasForgottenFailures() {
    return nodes.values().stream().anyMatch(known -> known.hasFailed() && !known.isListed);
  }

  /** Returns whether serf-handler has ever answered on a node. */
  public boolean hasHandler(String name) {
    Known known = nodes.get(name);
    return known != null && known.hasHandler;
  }

  /**
   * Returns the addresses where Serf may run although this node does not see it, by name. Only
   * those where serf-handler has answered: any member can claim any address.
   */
  public Map<String, InetSocketAddress> toTry(long now) {
    return places(
        (name, known) ->
            known.hasHandler && (known.isGone(now) || known.hasFailed() || !known.isListed));
  }

  /** Returns the addresses of some nodes where serf-handler has answered before, by name. */
  public Map<String, InetSocketAddress> places(Collection<String> names) {
    Set<String> wanted = Set.copyOf(names);
    return places((name, known) -> known.hasHandler && wanted.contains(name));
  }

  private Map<String, InetSocketAddress> places(BiPredicate<String, Known> filter) {
    List<Map.Entry<String, String>> all = new ArrayList<>(addresses(filter).entrySet());
    Collections.shuffle(all);
    Map<String, InetSocketAddress> places = new HashMap<>();
    for (Map.Entry<String, String> node : all.subList(0, Math.min(MAX_TRIED, all.size()))) {
      String address = node.getValue();
      int colon = address.lastIndexOf(':');
      InetAddress host = Addresses.parse(address.substring(0, colon).replaceAll("[\\[\\]]", ""));
      if (host != null) {
        int port = Integer.parseInt(address.substring(colon + 1));
        places.put(node.getKey(), new InetSocketAddress(host, port));
      }
    }
    return places;
  }

  /** Returns for how long a node has been failed; zero if it has not, or if that is unknown. */
  public Duration failedFor(String name, long now) {
    Known known = nodes.get(name);
    return Duration.ofMillis(known == null || known.failedAt == 0 ? 0 : now - known.failedAt);
  }

  /** Returns whether Serf runs on a node that this one does not see. */
  public boolean isOpen(String name) {
    Known known = nodes.get(name);
    return known != null && known.port == Port.OPEN;
  }

  /** Returns the addresses of the nodes that are no members although Serf runs there, by name. */
  public Map<String, String> apart(long now) {
    return addresses((name, known) -> known.isGone(now) && known.port == Port.OPEN);
  }

  /**
   * Returns the addresses of the nodes that have disappeared without leaving, by name. On this
   * machine, nothing keeps them from being found if they exist.
   */
  public Map<String, String> lost() {
    return addresses(
        (name, known) ->
            !known.isListed
                && (!known.hasLeft() || known.wasReaped())
                && (known.port == Port.OPEN || !isLoopback(known.address)));
  }

  private Map<String, String> addresses(BiPredicate<String, Known> filter) {
    Map<String, String> addresses = new LinkedHashMap<>();
    nodes.forEach(
        (name, known) -> {
          if (filter.test(name, known)) {
            addresses.put(name, known.address);
          }
        });
    return addresses;
  }

  /** Returns when the first of some nodes was lost, in milliseconds since 1970. */
  public long since(Collection<String> names) {
    return nodes.entrySet().stream()
        .filter(node -> names.contains(node.getKey()))
        .mapToLong(node -> node.getValue().since)
        .min()
        .orElse(0);
  }

  /** Returns the text of the file. */
  public JsonObject json() {
    JsonObject.Builder all = JsonObject.builder();
    nodes.forEach((name, known) -> all.put(name, known.json()));
    return JsonObject.builder()
        .put("self", self)
        .put("address", address)
        .put("nodes", all.build())
        .build();
  }

  /**
   * Reads what {@link #json} has written.
   *
   * @throws io.github.serfhandler.json.JsonException if it is something else
   */
  public static KnownNodes parse(JsonValue json) {
    Map<String, Known> nodes = new HashMap<>();
    json.required("nodes")
        .asObject()
        .members()
        .forEach((name, known) -> nodes.put(name, Known.parse(known)));
    return new KnownNodes(
        json.required("self").asText(), json.required("address").asText(), new TreeMap<>(nodes));
  }
}
