package io.github.serfhandler.cluster.reachability;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.cluster.ClusterQuery;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Problem.Kind;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.legacy.LegacyReasons;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * Which services the nodes use and reach: their answers to the Serf query {@link DependencyQuery}.
 * Immutable.
 *
 * <pre>{@code
 * {"uses": [["shop/web", "HAProxy", 3, 2, "", {"no answer": ["web2"]}], …], "more": true}
 * }</pre>
 *
 * @param uses by the name of the node that has answered
 * @param cut the nodes that use more services than their answer has room for
 * @param pending the nodes that are silent, or still connect for a proof
 */
public record ConsumerReports(
    Map<String, List<ConsumerReport>> uses, Set<String> cut, Set<String> pending) {
  /** The name of the query. */
  public static final String QUERY = "service_uses";

  /** Before the first question. */
  public static final ConsumerReports NONE = new ConsumerReports(Map.of(), Set.of(), Set.of());

  /** Serf allows 1,024 with the name of the node and some numbers. */
  private static final int MAX_BYTES = 860;

  /** For the names of the nodes in one entry, and of the services in a question. */
  static final int MAX_NAME_BYTES = 300;

  /** How old a connection may be that speaks against what another user sees. */
  private static final long DISPUTED_SECONDS = 60;

  private static final int MAX_TEXT = 80;
  private static final String USES = "uses";
  private static final String CONNECTING = "connecting";
  private static final String GUESS = "g";
  private static final String DOUBT = "d";

  public ConsumerReports {
    uses = Map.copyOf(uses);
    cut = Set.copyOf(cut);
    pending = Set.copyOf(pending);
  }

  /**
   * Asks nodes which services they use.
   *
   * @param question a request of {@code Queries.DEPENDENCIES}
   * @throws io.github.serfhandler.client.SerfException if the Serf agent does not answer
   */
  public static ConsumerReports ask(
      ClusterQuery nodes, Set<String> asked, QueryRequest.Builder question) {
    Map<String, Payload> answers = nodes.only(question, asked).answers();
    ConsumerReports found = parse(answers);
    Set<String> open = new HashSet<>(asked);
    open.removeAll(answers.keySet());
    open.addAll(found.pending);
    return new ConsumerReports(found.uses, found.cut, open);
  }

  static List<String> fitting(Collection<String> names, int bytes) {
    List<String> fitting = new ArrayList<>();
    int room = bytes;
    for (String name : names) {
      room -= JsonValue.of(name).compact().getBytes(UTF_8).length + 1;
      if (room >= 0) {
        fitting.add(name);
      }
    }
    return fitting;
  }

  /**
   * Returns the answer of a node: first what is wrong, then what is asked for, then the rest.
   *
   * @param isConnecting whether it still lacks connections for the proof that was asked for
   */
  public static byte[] answer(List<ConsumerReport> own, Set<String> first, boolean isConnecting) {
    List<ConsumerReport> ordered = new ArrayList<>(own);
    ordered.sort(
        Comparator.comparing((ConsumerReport use) -> use.isWell() || use.isGuess())
            .thenComparing(use -> !first.contains(use.service()))
            .thenComparing(use -> use.isWell() && !use.isInDoubt()));
    List<JsonValue> entries = new ArrayList<>();
    int room = MAX_BYTES;
    for (ConsumerReport use : ordered) {
      JsonValue entry = json(use);
      room -= entry.compact().getBytes(UTF_8).length + 1;
      if (room < 0) {
        break;
      }
      entries.add(entry);
    }
    JsonObject.Builder answer = JsonObject.builder().put(USES, JsonArray.of(entries));
    if (isConnecting) {
      answer.put(CONNECTING, true);
    }
    return (room < 0 ? answer.put("more", true) : answer).build().compact().getBytes(UTF_8);
  }

  private static JsonValue json(ConsumerReport use) {
    List<JsonValue> values = new ArrayList<>();
    values.add(JsonValue.of(use.service()));
    values.add(JsonValue.of(use.program()));
    values.add(JsonValue.of((long) use.instances()));
    if (!use.isWell() || use.isInDoubt()) {
      values.add(JsonValue.of((long) use.reached()));
      values.add(JsonValue.of((use.isGuess() ? GUESS : "") + (use.isInDoubt() ? DOUBT : "")));
      JsonObject.Builder reasons = JsonObject.builder();
      List<Map.Entry<Reason, List<String>>> first =
          use.byReason().entrySet().stream().limit(3).toList();
      for (Map.Entry<Reason, List<String>> one : first) {
        reasons.put(
            SafeText.shorten(LegacyReasons.write(one.getKey()), MAX_TEXT),
            JsonArray.ofTexts(fitting(one.getValue(), MAX_NAME_BYTES / first.size())));
      }
      values.add(reasons.build());
    }
    return JsonArray.of(values);
  }

  /** Reads answers, which any member can have sent; leaves out those that are none. */
  public static ConsumerReports parse(Map<String, Payload> answers) {
    Map<String, List<ConsumerReport>> uses = new HashMap<>();
    Set<String> cut = new HashSet<>();
    Set<String> pending = new HashSet<>();
    answers.forEach(
        (node, answer) -> {
          try {
            JsonValue json = JsonValue.parseMessage(answer.bytes());
            List<ConsumerReport> found = new ArrayList<>();
            json.required(USES).asArray().forEach(one -> found.add(use(node, one)));
            uses.put(node, List.copyOf(found));
            if (json.member("more").isPresent()) {
              cut.add(node);
            }
            if (json.member(CONNECTING).isPresent()) {
              pending.add(node);
            }
          } catch (JsonException | IllegalArgumentException | ArithmeticException e) {
            return; // Another program answers there.
          }
        });
    return new ConsumerReports(uses, cut, pending);
  }

  private static ConsumerReport use(String node, JsonValue json) {
    List<JsonValue> values = json.asArray().elements();
    boolean isWell = values.size() == 3;
    if (!isWell && values.size() < 6) {
      throw new IllegalArgumentException("values are missing");
    }
    String service = values.get(0).asText();
    String[] names = service.split("/", -1);
    int instances = Math.toIntExact(values.get(2).asLong());
    int reached = isWell ? instances : Math.toIntExact(values.get(3).asLong());
    if (names.length != 2
        || !NameRules.isLegal(names[0])
        || !NameRules.isLegal(names[1])
        || reached < 0
        || reached > instances) {
      throw new IllegalArgumentException("not the use of a service");
    }
    String marks = isWell ? "" : values.get(4).asText();
    SortedMap<String, Reason> unreached = new TreeMap<>();
    (isWell ? JsonObject.EMPTY : values.get(5).asObject())
        .members()
        .forEach(
            (reason, nodes) ->
                nodes
                    .asArray()
                    .forEach(
                        name ->
                            unreached.put(
                                text(name.asText()), LegacyReasons.readFailure(text(reason)))));
    return new ConsumerReport(
        node,
        text(values.get(1).asText()),
        service,
        instances,
        reached,
        unreached,
        marks.contains(GUESS),
        marks.contains(DOUBT));
  }

  /** Returns a text of another node as it may be shown. */
  static String text(String foreign) {
    return SafeText.shorten(SafeText.replace(foreign, ' '), MAX_TEXT);
  }

  /** Returns the same with what a node knows now, and without nodes that are not alive. */
  public ConsumerReports with(String self, List<ConsumerReport> own, Catalog members) {
    Map<String, List<ConsumerReport>> all = new HashMap<>(uses);
    all.keySet()
        .removeIf(
            name -> members.node(name).filter(one -> one.status() == MemberStatus.ALIVE).isEmpty());
    all.put(self, own);
    Set<String> others = new HashSet<>(cut);
    others.remove(self);
    return new ConsumerReports(all, others, pending);
  }

  /** Returns the uses of all nodes, by service and node. */
  public List<ConsumerReport> all() {
    return uses.values().stream()
        .flatMap(List::stream)
        .sorted(Comparator.comparing(ConsumerReport::service).thenComparing(ConsumerReport::node))
        .toList();
  }

  /** Returns the uses of a service, as in {@code shop/web}, by node. */
  public List<ConsumerReport> of(String service) {
    return all().stream().filter(use -> use.service().equals(service)).toList();
  }

  /** Returns whether it is known of each node that was asked whether it uses a service. */
  public boolean isComplete(String service) {
    return pending.isEmpty() && cut.stream().allMatch(node -> tellsOf(node, service));
  }

  /**
   * Returns the question that has users connect to the nodes that one of them does not reach, if
   * that is only a note because of them: their last connection may be from before the fault.
   */
  public Optional<ReachabilityQuery> disputed() {
    Map<String, Long> seconds = new HashMap<>();
    for (List<ConsumerReport> users : byService().values()) {
      for (ConsumerReport use : users) {
        if (!use.isWell() && !use.isGuess() && use.problem(users).isNote()) {
          use.unreached().keySet().forEach(node -> seconds.put(node, DISPUTED_SECONDS));
        }
      }
    }
    return seconds.isEmpty() ? Optional.empty() : Optional.of(ReachabilityQuery.of(seconds));
  }

  private Map<String, List<ConsumerReport>> byService() {
    return all().stream()
        .collect(Collectors.groupingBy(ConsumerReport::service, TreeMap::new, Collectors.toList()));
  }

  /** Returns the connections that have failed a moment ago, and are no problem yet. */
  public List<Problem> doubts() {
    Map<String, List<String>> users = new TreeMap<>();
    for (ConsumerReport use : all()) {
      if (use.isInDoubt() && !use.isGuess()) {
        users.computeIfAbsent(use.service(), service -> new ArrayList<>()).add(use.node());
      }
    }
    List<Problem> doubts = new ArrayList<>();
    users.forEach(
        (service, nodes) ->
            doubts.add(
                Problem.warning(
                        ProblemCode.CONNECTION_FAILED,
                        "a connection to " + service + " has just failed")
                    .because("an instance restarts, or its port is closed")
                    .fix("see which, there: serf-handler why " + service)
                    .naming(service)
                    .on(nodes)));
    return doubts;
  }

  /**
   * Returns problems with those of these uses. What a node says of its own use is weighed again, as
   * it does not know what other users see; it stays as it is where its answer lacks the service.
   */
  public List<Problem> judge(List<Problem> told) {
    Map<String, List<ConsumerReport>> users = byService();
    List<Problem> problems = new ArrayList<>();
    Map<List<String>, Long> since = new HashMap<>();
    for (Problem problem : told) {
      List<String> others = new ArrayList<>(problem.nodes());
      if (problem.kind() == Kind.REACH) {
        others.forEach(node -> since.put(List.of(node, problem.about()), problem.since()));
        others.removeIf(node -> tellsOf(node, problem.about()));
      }
      if (problem.kind() != Kind.REACH || !others.isEmpty()) {
        problems.add(problem.on(others));
      }
    }
    users.forEach(
        (service, all) -> {
          for (ConsumerReport use : all) {
            if (!use.isWell()) {
              long time = since.getOrDefault(List.of(use.node(), service), 0L);
              problems.add(use.problem(all).found(time));
            }
          }
        });
    return problems;
  }

  private boolean tellsOf(String node, String service) {
    List<ConsumerReport> own = uses.get(node);
    return own != null
        && (!cut.contains(node) || own.stream().anyMatch(use -> use.service().equals(service)));
  }
}
